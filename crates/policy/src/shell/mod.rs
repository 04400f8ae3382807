//! The variable `shell` of conditions.

use serde_json::Value;

use crate::payload::View;

/// The value of `shell`, or why it is unknown.
pub(crate) fn variable(_view: &View<'_>) -> Result<Value, String> {
    Err("`shell` is not available".into())
}
