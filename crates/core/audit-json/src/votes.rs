//! How a reviewer sent an approval or a rejection.

use ledger::decide::NO_KEY;
use ledger::forms::intents::VoteOrigin;
use serde::Serialize;
use types::KeyId;

/// The origin of a decision. Leaves from before feature level 11 have none, and their entries leave
/// these members out, so that they stay as sinks have received them.
#[derive(Debug, Serialize)]
pub struct Origin {
    channel: &'static str,
    key_id: Option<String>,
    named_digest: bool,
}

impl Origin {
    /// Describes a decision that was made with this key.
    #[must_use]
    pub fn new(key: KeyId, origin: VoteOrigin) -> Self {
        Self {
            channel: origin.channel.name(),
            key_id: key_id(key),
            named_digest: origin.named_digest,
        }
    }
}

/// Returns the id of the key, if the reviewer used one.
pub(crate) fn key_id(key: KeyId) -> Option<String> {
    (key != NO_KEY).then(|| key.to_string())
}
