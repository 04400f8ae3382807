//! Who may stand behind a vote, because they could have kept a copy of its API key.

use ledger::forms::access::KeyRow;
use ledger::forms::intents::{Exclusion, Head};
use types::AgentId;

/// Who may have a copy of a key: its maker, and whose key has made it since the request.
pub(super) fn key_holders(key: Option<&KeyRow>, head: &Head) -> [Option<AgentId>; 2] {
    key.map_or([None; 2], |key| {
        [key.made_by, key.through.filter(|_| head.submitted_at <= key.created_at)]
    })
}

/// The holders of a key whose exclusion also excludes the key. An admin has made most keys, so for
/// anybody but a reviser only keys made since the request count.
pub(super) fn excluded_holders(
    key: Option<&KeyRow>,
    head: &Head,
    why: Exclusion,
) -> [Option<AgentId>; 2] {
    let counts = |key: &&KeyRow| why == Exclusion::Revised || head.submitted_at <= key.created_at;
    key_holders(key.filter(counts), head)
}
