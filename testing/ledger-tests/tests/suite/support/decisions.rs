//! Commands that decide an intent.

use ledger::forms::Command;
use ledger::forms::intents::Reject;
use types::{Digest, IntentId};

/// A plain rejection, as a node below feature level 11 sends it.
pub fn rejection(intent: IntentId, digest: Option<Digest>, reason: Option<String>) -> Command {
    let (guard, channel, requests_changes) = (None, None, None);
    Command::Reject(Reject { intent, digest, reason, guard, channel, requests_changes })
}
