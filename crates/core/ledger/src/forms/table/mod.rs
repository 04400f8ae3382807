//! Row keys. Every key is `namespace (4 bytes) ‖ table (1 byte) ‖ parts`, all integers big-endian,
//! so that one namespace is one range and a scan follows time or number.
//!
//! Invariant: a table's byte and its parts never change; a new shape is a new table.

pub(crate) mod due;
pub(crate) mod inline;
mod kinds;
pub(crate) mod outward;
pub(crate) mod retention;

use alloc::vec::Vec;

use types::{AgentId, Digest, ExecutionId, IntentId, KeyId, NamespaceId, Phase};

pub use crate::forms::table::due::{DueKind, due, due_range, parse_due};
pub use crate::forms::table::kinds::{Meta, Table};
pub use crate::forms::table::outward::{
    audit_key, breaker, channel_deliveries, channel_delivery, cosigned, delivery, freeze,
    freeze_mark, joinable, leaf_term, leaf_terms, node, oauth_tokens, parse_sink_cursor,
    pending_delivery, preview, preview_chunk, preview_chunks, rows_wanted, secret_wait,
    sink_cursor, sinks, turn, turn_end, turn_taken, webhook,
};
pub use crate::forms::table::retention::{legal_hold, pruning, replies_about, reply_about};

/// The refused sign-ins that a namespace has recorded lately.
pub(crate) fn recent_refusals(namespace: NamespaceId) -> Vec<u8> {
    prefix(namespace, Table::RecentRefusals)
}

/// The refused actions that a namespace has recorded lately, of known or of unknown callers.
pub(crate) fn recent_refused_actions(namespace: NamespaceId, are_known: bool) -> Vec<u8> {
    let mut key = prefix(namespace, Table::RecentRefusedActions);
    key.push(are_known.into());
    key
}

/// Present if the policy of a namespace has ever had `visible_to`.
pub(crate) fn uses_restrictions(namespace: NamespaceId) -> Vec<u8> {
    prefix(namespace, Table::UsesRestrictions)
}

/// Starts a key; the caller appends the parts.
#[must_use]
pub fn prefix(namespace: NamespaceId, table: Table) -> Vec<u8> {
    let mut key = Vec::with_capacity(48);
    key.extend_from_slice(&namespace.0.to_be_bytes());
    key.push(table as u8);
    key
}

/// The smallest key larger than every key that starts with `prefix`.
#[must_use]
pub fn end_of(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            return end;
        }
    }
    alloc::vec![u8::MAX; prefix.len() + 1]
}

pub(crate) fn with_u64(namespace: NamespaceId, table: Table, number: u64) -> Vec<u8> {
    let mut key = prefix(namespace, table);
    key.extend_from_slice(&number.to_be_bytes());
    key
}

pub(crate) fn with_digest(namespace: NamespaceId, table: Table, digest: &Digest) -> Vec<u8> {
    let mut key = prefix(namespace, table);
    key.extend_from_slice(&digest.0);
    key
}

fn with_revision(namespace: NamespaceId, table: Table, id: IntentId, revision: u32) -> Vec<u8> {
    let mut key = with_u64(namespace, table, id.0);
    key.extend_from_slice(&revision.to_be_bytes());
    key
}

/// Key of a [`Meta`] row.
#[must_use]
pub fn meta(row: Meta) -> Vec<u8> {
    inline::meta(row).to_vec()
}

/// Key of a namespace.
#[must_use]
pub fn namespace(id: NamespaceId) -> Vec<u8> {
    inline::namespace(id).to_vec()
}

/// Key of a namespace's name.
#[must_use]
pub fn namespace_name(name: &str) -> Vec<u8> {
    let mut key = prefix(NamespaceId::CLUSTER, Table::NamespaceNames);
    key.extend_from_slice(name.as_bytes());
    key
}

/// Key of an API key's row.
#[must_use]
pub fn key(id: KeyId) -> Vec<u8> {
    inline::key(id).to_vec()
}

/// Key of an API key's hash.
#[must_use]
pub fn key_hash(hash: &Digest) -> Vec<u8> {
    with_digest(NamespaceId::CLUSTER, Table::KeyHashes, hash)
}

/// Key of a reply.
#[must_use]
pub fn reply(request: &[u8; 16]) -> Vec<u8> {
    inline::reply(request).to_vec()
}

/// Key of an audit leaf.
#[must_use]
pub fn leaf(sequence: u64) -> Vec<u8> {
    inline::leaf(sequence).to_vec()
}

/// Key of a node of the audit tree.
#[must_use]
pub fn tree_node(level: u8, index: u64) -> Vec<u8> {
    let mut key = prefix(NamespaceId::CLUSTER, Table::TreeNodes);
    key.push(level);
    key.extend_from_slice(&index.to_be_bytes());
    key
}

/// Key of a principal.
#[must_use]
pub fn agent(namespace: NamespaceId, id: AgentId) -> Vec<u8> {
    inline::agent(namespace, id).to_vec()
}

/// Key of the number of active admins.
#[must_use]
pub fn admin_count(namespace: NamespaceId) -> Vec<u8> {
    prefix(namespace, Table::AdminCount)
}

/// Key of an agent's submit counter.
#[must_use]
pub fn submit_counter(namespace: NamespaceId, agent: AgentId) -> Vec<u8> {
    inline::submit_counter(namespace, agent).to_vec()
}

/// Key of the policy version in force.
#[must_use]
pub fn policy_head(namespace: NamespaceId) -> Vec<u8> {
    inline::policy_head(namespace).to_vec()
}

/// Key of compiled policies.
#[must_use]
pub fn policy_compiled(namespace: NamespaceId, version: u64) -> Vec<u8> {
    with_u64(namespace, Table::PolicyCompiled, version)
}

/// Key of policy sources.
#[must_use]
pub fn policy_source(namespace: NamespaceId, version: u64) -> Vec<u8> {
    with_u64(namespace, Table::PolicySource, version)
}

/// Key of an intent's head.
#[must_use]
pub fn intent(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    inline::intent(namespace, id).to_vec()
}

/// Key of an intent's content.
#[must_use]
pub fn content(namespace: NamespaceId, id: IntentId, revision: u32) -> Vec<u8> {
    inline::content(namespace, id, revision).to_vec()
}

/// Key of the first reply to an intent's submit.
#[must_use]
pub fn first_answer(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    with_u64(namespace, Table::FirstAnswers, id.0)
}

/// Key of a payload.
#[must_use]
pub fn payload(namespace: NamespaceId, id: IntentId, revision: u32) -> Vec<u8> {
    with_revision(namespace, Table::Payloads, id, revision)
}

/// Key of the list of windows that an intent holds.
#[must_use]
pub fn intent_windows(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    with_u64(namespace, Table::IntentWindows, id.0)
}

/// Key of a dedup window.
#[must_use]
pub fn window(namespace: NamespaceId, fingerprint: &Digest) -> Vec<u8> {
    inline::window(namespace, fingerprint).to_vec()
}

/// Key of a remembered `Idempotency-Key` header.
#[must_use]
pub fn request_key(namespace: NamespaceId, digest: &Digest) -> Vec<u8> {
    inline::request_key(namespace, digest).to_vec()
}

/// Key of a bound `idempotency_key`.
#[must_use]
pub fn idempotency_key(namespace: NamespaceId, digest: &Digest) -> Vec<u8> {
    with_digest(namespace, Table::IdempotencyKeys, digest)
}

/// Key of a used nonce.
#[must_use]
pub fn used_nonce(digest: &Digest) -> Vec<u8> {
    with_digest(NamespaceId::CLUSTER, Table::UsedNonces, digest)
}

/// Key of an agent's n-th submit, from 0.
#[must_use]
pub fn intent_by_agent(namespace: NamespaceId, agent: AgentId, number: u64) -> Vec<u8> {
    inline::intent_by_agent(namespace, agent, number).to_vec()
}

/// Key of an intent in its phase's list; `phase` is the CBOR number of the phase.
#[must_use]
pub fn intent_by_phase(namespace: NamespaceId, phase: u8, id: IntentId) -> Vec<u8> {
    inline::intent_by_phase(namespace, phase, id).to_vec()
}

/// Key of the count of a phase.
#[must_use]
pub fn phase_count(namespace: NamespaceId, phase: u8) -> Vec<u8> {
    inline::phase_count(namespace, phase).to_vec()
}

/// Key of the count of refused duplicates.
#[must_use]
pub fn duplicate_count(namespace: NamespaceId) -> Vec<u8> {
    prefix(namespace, Table::DuplicateCount)
}

/// Key of the total waiting time for approvals.
#[must_use]
pub fn approval_waits(namespace: NamespaceId) -> Vec<u8> {
    prefix(namespace, Table::ApprovalWaits)
}

/// Key of a leaf in its intent's trail.
#[must_use]
pub fn intent_leaf(namespace: NamespaceId, id: IntentId, sequence: u64) -> Vec<u8> {
    let mut key = with_u64(namespace, Table::IntentLeaves, id.0);
    key.extend_from_slice(&sequence.to_be_bytes());
    key
}

/// Key of a leaf's readable text.
#[must_use]
pub fn leaf_detail(namespace: NamespaceId, sequence: u64) -> Vec<u8> {
    with_u64(namespace, Table::LeafDetails, sequence)
}

/// Key of an approval link.
#[must_use]
pub fn link(token: &Digest) -> Vec<u8> {
    with_digest(NamespaceId::CLUSTER, Table::Links, token)
}

/// Key of a reviewer's newest approval link to an intent.
#[must_use]
pub fn intent_link(namespace: NamespaceId, id: IntentId, reviewer: AgentId) -> Vec<u8> {
    let mut key = with_u64(namespace, Table::IntentLinks, id.0);
    key.extend_from_slice(&reviewer.0.to_be_bytes());
    key
}

/// Key of an execution order.
#[must_use]
pub fn order(namespace: NamespaceId, id: ExecutionId) -> Vec<u8> {
    with_u64(namespace, Table::Orders, id.0)
}

/// Key of an execution order's namespace.
#[must_use]
pub fn order_namespace(id: ExecutionId) -> Vec<u8> {
    with_u64(NamespaceId::CLUSTER, Table::OrderNamespaces, id.0)
}

/// Key of the versions of destinations, channels and sinks in force.
#[must_use]
pub fn settings_head(namespace: NamespaceId) -> Vec<u8> {
    inline::settings_head(namespace).to_vec()
}

/// Key of a set of destinations.
#[must_use]
pub fn destinations(namespace: NamespaceId, version: u64) -> Vec<u8> {
    with_u64(namespace, Table::Destinations, version)
}

/// Key of a set of channels.
#[must_use]
pub fn channels(namespace: NamespaceId, version: u64) -> Vec<u8> {
    with_u64(namespace, Table::Channels, version)
}

/// Key of an intent that the executor is to claim.
#[must_use]
pub fn runnable(namespace: NamespaceId, id: IntentId) -> Vec<u8> {
    let mut key = prefix(NamespaceId::CLUSTER, Table::Runnable);
    key.extend_from_slice(&namespace.0.to_be_bytes());
    key.extend_from_slice(&id.0.to_be_bytes());
    key
}

/// Key of an order of the executor's without an outcome.
#[must_use]
pub fn executor_claim(id: ExecutionId) -> Vec<u8> {
    with_u64(NamespaceId::CLUSTER, Table::ExecutorClaims, id.0)
}

/// Key of an order that the executor has not begun.
#[must_use]
pub fn waiting_order(id: ExecutionId) -> Vec<u8> {
    with_u64(NamespaceId::CLUSTER, Table::WaitingOrders, id.0)
}

/// Parses the end of a key that ends with a namespace and a number.
#[must_use]
pub fn last_in_namespace(key: &[u8]) -> Option<(NamespaceId, u64)> {
    let tail = key.len().checked_sub(12)?;
    let namespace = u32::from_be_bytes(key.get(tail..tail + 4)?.try_into().ok()?);
    Some((NamespaceId(namespace), last_u64(key)?))
}

/// The last eight bytes of a key as a number.
#[must_use]
pub fn last_u64(key: &[u8]) -> Option<u64> {
    let tail = key.len().checked_sub(8)?;
    Some(u64::from_be_bytes(key.get(tail..)?.try_into().ok()?))
}

/// The byte of a phase in keys: its number in the durable form.
pub(crate) fn phase_byte(phase: Phase) -> u8 {
    let mut byte = [0];
    minicbor::encode(phase, byte.as_mut_slice()).map_or(0, |()| byte[0])
}
