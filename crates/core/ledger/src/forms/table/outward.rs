//! Keys of nodes, freezes, webhooks, notifications, previews and other rows about the outside. The
//! rules are those of [`crate::forms::table`].

use alloc::vec::Vec;

use types::{DeliveryId, Digest, FreezeId, IntentId, LogTime, NamespaceId, NodeId};

use crate::forms::audit::terms::Term;
use crate::forms::table::kinds::Table;
use crate::forms::table::{end_of, prefix, with_digest, with_u64};

/// Key of a node.
#[must_use]
pub fn node(id: NodeId) -> Vec<u8> {
    with_u64(NamespaceId::CLUSTER, Table::Nodes, id.0)
}

/// Key of a freeze.
#[must_use]
pub fn freeze(home: NamespaceId, id: FreezeId) -> Vec<u8> {
    with_u64(home, Table::Freezes, id.0)
}

/// Key of a freeze in the list of all freezes.
#[must_use]
pub fn freeze_mark(home: NamespaceId, id: FreezeId) -> Vec<u8> {
    let mut key = prefix(NamespaceId::CLUSTER, Table::FreezeMarks);
    key.extend_from_slice(&home.0.to_be_bytes());
    key.extend_from_slice(&id.0.to_be_bytes());
    key
}

/// Key of an intent's webhook.
#[must_use]
pub fn webhook(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    with_u64(namespace, Table::Webhooks, id.0)
}

/// Key of a notification.
#[must_use]
pub fn delivery(namespace: NamespaceId, id: DeliveryId) -> Vec<u8> {
    with_u64(namespace, Table::Deliveries, id.0)
}

/// Key of the messages whose buttons decide a held intent.
pub(crate) fn posted_messages(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    with_u64(namespace, Table::PostedMessages, id.0)
}

/// Key of a notification whose next attempt is due at a time.
#[must_use]
pub fn pending_delivery(at: LogTime, namespace: NamespaceId, id: DeliveryId) -> Vec<u8> {
    let mut key = with_u64(NamespaceId::CLUSTER, Table::PendingDeliveries, at.0);
    key.extend_from_slice(&namespace.0.to_be_bytes());
    key.extend_from_slice(&id.0.to_be_bytes());
    key
}

/// Key of a notification in its channel's list. Names never contain the separating zero byte.
#[must_use]
pub fn channel_delivery(namespace: NamespaceId, channel: &str, id: DeliveryId) -> Vec<u8> {
    let mut key = channel_deliveries(namespace, channel);
    key.extend_from_slice(&id.0.to_be_bytes());
    key
}

/// Prefix of a channel's list.
#[must_use]
pub fn channel_deliveries(namespace: NamespaceId, channel: &str) -> Vec<u8> {
    let mut key = prefix(namespace, Table::ChannelDeliveries);
    key.extend_from_slice(channel.as_bytes());
    key.push(0);
    key
}

/// Key of the state of the reading for an intent.
#[must_use]
pub fn preview(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    with_u64(namespace, Table::Previews, id.0)
}

/// Key of the earlier readings for an intent.
pub(crate) fn earlier_previews(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    with_u64(namespace, Table::EarlierPreviews, id.0)
}

/// Key of a chunk of what was read for an intent.
#[must_use]
pub fn preview_chunk(namespace: NamespaceId, id: IntentId, number: u32, chunk: u32) -> Vec<u8> {
    let mut key = preview_chunks(namespace, id);
    key.extend_from_slice(&number.to_be_bytes());
    key.extend_from_slice(&chunk.to_be_bytes());
    key
}

/// Prefix of everything that was read for an intent.
#[must_use]
pub fn preview_chunks(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    with_u64(namespace, Table::PreviewChunks, id.0)
}

/// Key of an intent whose target is to be read.
#[must_use]
pub fn rows_wanted(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    let mut key = prefix(NamespaceId::CLUSTER, Table::RowsWanted);
    key.extend_from_slice(&namespace.0.to_be_bytes());
    key.extend_from_slice(&id.0.to_be_bytes());
    key
}

/// Key of the intent that has the turn of an ordering key.
#[must_use]
pub fn turn_taken(namespace: NamespaceId, key: &Digest) -> Vec<u8> {
    let mut row = with_digest(namespace, Table::Turns, key);
    row.push(0);
    row
}

/// Key of an intent that waits for its turn, by the sequence of its first leaf; without one, the
/// start of the list of an ordering key.
#[must_use]
pub fn turn(namespace: NamespaceId, key: &Digest, first_leaf: Option<u64>) -> Vec<u8> {
    let mut row = with_digest(namespace, Table::Turns, key);
    row.push(1);
    row.extend(first_leaf.iter().flat_map(|sequence| sequence.to_be_bytes()));
    row
}

/// The end of the list of those that wait for the turn of an ordering key.
#[must_use]
pub fn turn_end(namespace: NamespaceId, key: &Digest) -> Vec<u8> {
    end_of(&turn(namespace, key, None))
}

/// Key of a destination's circuit breaker.
#[must_use]
pub fn breaker(namespace: NamespaceId, destination: &str) -> Vec<u8> {
    let mut key = prefix(namespace, Table::Breakers);
    key.extend_from_slice(destination.as_bytes());
    key
}

/// Key of a node's signing key, by the leaf that introduced it.
#[must_use]
pub fn audit_key(since: u64) -> Vec<u8> {
    with_u64(NamespaceId::CLUSTER, Table::AuditKeys, since)
}

/// Key of the newest head that witnesses have cosigned.
#[must_use]
pub fn cosigned() -> Vec<u8> {
    prefix(NamespaceId::CLUSTER, Table::Cosigned)
}

/// The start of the leaves that have a search term.
#[must_use]
pub fn leaf_terms(namespace: NamespaceId, term: &Term) -> Vec<u8> {
    let mut key = prefix(namespace, Table::LeafTerms);
    key.extend(term.bytes());
    key
}

/// Key of leaves that have a search term, by the last of them.
#[must_use]
pub fn leaf_term(namespace: NamespaceId, term: &Term, last: u64) -> Vec<u8> {
    let mut key = leaf_terms(namespace, term);
    key.extend_from_slice(&last.to_be_bytes());
    key
}

/// Key of a set of sinks.
#[must_use]
pub fn sinks(namespace: NamespaceId, version: u64) -> Vec<u8> {
    with_u64(namespace, Table::Sinks, version)
}

/// Key of the cursor of a sink; without a name, the start of those of its namespace.
#[must_use]
pub fn sink_cursor(namespace: NamespaceId, sink: &str) -> Vec<u8> {
    let mut key = prefix(NamespaceId::CLUSTER, Table::SinkCursors);
    key.extend_from_slice(&namespace.0.to_be_bytes());
    key.extend_from_slice(sink.as_bytes());
    key
}

/// Parses a key of [`sink_cursor`].
#[must_use]
pub fn parse_sink_cursor(key: &[u8]) -> Option<(NamespaceId, &str)> {
    let (namespace, name) = key.get(5..)?.split_first_chunk::<4>()?;
    let name = core::str::from_utf8(name).ok()?;
    Some((NamespaceId(u32::from_be_bytes(*namespace)), name))
}

/// Key of an open intent under its join key; without an intent, the prefix of all with that key.
#[must_use]
pub fn joinable(namespace: NamespaceId, join_key: &Digest, intent: Option<IntentId>) -> Vec<u8> {
    let mut key = with_digest(namespace, Table::Joinable, join_key);
    key.extend(intent.into_iter().flat_map(|id| id.0.to_be_bytes()));
    key
}

/// Key of the tokens of an OAuth grant.
#[must_use]
pub fn oauth_tokens(grant: &Digest) -> Vec<u8> {
    with_digest(NamespaceId::CLUSTER, Table::OAuthTokens, grant)
}

/// Key of the report that a destination waits for a secret.
#[must_use]
pub fn secret_wait(namespace: NamespaceId, destination: &str) -> Vec<u8> {
    let mut key = prefix(namespace, Table::SecretWaits);
    key.extend_from_slice(destination.as_bytes());
    key
}
