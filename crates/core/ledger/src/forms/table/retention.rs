//! Keys of what redactions need, and of legal holds. The rules are those of
//! [`crate::forms::table`].

use alloc::vec::Vec;

use types::{IntentId, LegalHoldId, NamespaceId};

use crate::forms::table::kinds::Table;
use crate::forms::table::{prefix, with_u64};

/// The start of the kept replies that have texts about an intent.
#[must_use]
pub fn replies_about(intent: IntentId) -> Vec<u8> {
    with_u64(NamespaceId::CLUSTER, Table::RepliesAbout, intent.0)
}

/// Key of a kept reply in the list of the intent that it has texts about.
#[must_use]
pub fn reply_about(intent: IntentId, reply: &[u8]) -> Vec<u8> {
    let mut key = replies_about(intent);
    key.extend_from_slice(reply);
    key
}

/// Key of the progress of pruning in a namespace.
#[must_use]
pub fn pruning(namespace: NamespaceId) -> Vec<u8> {
    prefix(namespace, Table::Prunings)
}

/// Key of a legal hold.
#[must_use]
pub fn legal_hold(namespace: NamespaceId, id: LegalHoldId) -> Vec<u8> {
    with_u64(namespace, Table::LegalHolds, id.0)
}
