//! `environments`: overlays that replace rules of the same list, for intents of the named
//! environment.
//!
//! Promise: an overlay replaces every rule whose key it names and keeps the rest; the reasons
//! always say that it applied.

use alloc::format;

use super::result::RuleResult;
use crate::set::Environment;
use types::Outcome;

/// The key in a document.
pub const KEY: &str = "environments";

/// The reason for every overlay in force: it may allow more, and an agent may have chosen it.
pub(crate) fn judge(environment: &Environment) -> RuleResult {
    let message = format!("Environment '{}' is laid over these rules", environment.name);
    RuleResult::new(Outcome::Allow, message)
}
