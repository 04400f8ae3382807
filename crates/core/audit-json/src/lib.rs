//! Audit leaves in readable form: the content of a leaf as JSON, wherever it is shown or checked.
//!
//! Pages of the log, the lines for sinks and the verifier of those lines share this code, so that
//! they agree. Invariant: an entry has what its leaf has and no more, except for the members in
//! [`UNPROVEN`]; `leaf` is the bytes that the tree hashes.
#![forbid(unsafe_code)]

pub mod disclosure;
mod leaves;
mod members;
mod people;
pub mod readable;
pub mod times;
pub mod votes;

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::audit::LeafBody;
use ledger::query::{JoinedFields, LeafEntry};
use serde::Serialize;
use serde_json::Value;

use crate::members::Metadata;
use crate::times::iso;

/// The members of an entry that its leaf does not prove, because they can be erased or are joined
/// when reading. Released verifiers refuse a sink's line that has any other, so the list is final.
#[rustfmt::skip]
pub const UNPROVEN: [&str; 13] = [
    "actor", "reason", "resource", "agent_id", "agent", "submitted_at", "revision", "record_count",
    "preview_number", "previous", "approver_ids", "names", "trace_id",
];

#[derive(Serialize)]
struct Entry<'a> {
    sequence: u64,
    event_type: &'a str,
    created_at: String,
    index: u64,
    namespace: u32,
    actor: Option<&'a str>,
    actor_id: Option<String>,
    intent_id: Option<String>,
    reason: Option<&'a str>,
    metadata: Metadata<'a>,
    #[serde(flatten)]
    intent: Option<IntentMembers<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    preview_number: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    previous: Option<Metadata<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    approver_ids: Vec<String>,
    names: BTreeMap<String, &'a str>,
    leaf: String,
}

#[derive(Serialize)]
struct IntentMembers<'a> {
    resource: &'a str,
    agent_id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    agent: Option<&'a String>,
    submitted_at: String,
    revision: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    record_count: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<String>,
}

/// A leaf as a sink gets it. Only the API adds the key, the address and the node of its origin.
#[must_use]
#[expect(clippy::missing_panics_doc, reason = "serializing an entry cannot fail")]
pub fn show(LeafEntry { leaf, detail, bytes }: &LeafEntry, joined: &JoinedFields) -> Value {
    let intent = joined.intent.as_ref().map(|intent| IntentMembers {
        resource: &intent.resource,
        agent_id: intent.agent.to_string(),
        agent: joined.names.get(&intent.agent),
        submitted_at: iso(intent.submitted_at),
        revision: intent.revision,
        record_count: intent.records,
        trace_id: intent.trace.map(|trace| trace.trace_id_hex()),
    });
    let entry = Entry {
        sequence: leaf.sequence,
        event_type: leaf.body.kind(),
        created_at: iso(leaf.time),
        index: leaf.index.0,
        namespace: leaf.namespace.0,
        actor: joined.actor.as_deref(),
        actor_id: leaf.actor.map(|id| id.to_string()),
        intent_id: leaf.intent.map(|id| id.to_string()),
        reason: detail.reason.as_deref(),
        metadata: Metadata::from(&leaf.body),
        intent,
        preview_number: detail.preview,
        previous: joined.previous.as_ref().map(Metadata::from),
        approver_ids: joined.approvers.iter().map(ToString::to_string).collect(),
        names: joined.names.iter().map(|(id, name)| (id.to_string(), name.as_str())).collect(),
        leaf: BASE64_STANDARD.encode(bytes),
    };
    serde_json::to_value(entry).expect("an entry has only string keys")
}

/// The fields of a leaf, without its commitments. They serialize as a JSON object.
#[must_use]
pub fn metadata(body: &LeafBody) -> impl Serialize {
    Metadata::from(body)
}
