//! The variable `sql` of conditions.

use serde_json::Value;

use crate::payload::View;

/// The value of `sql`, or why it is unknown.
pub(crate) fn variable(_view: &View<'_>) -> Result<Value, String> {
    Err("`sql` is not available".into())
}
