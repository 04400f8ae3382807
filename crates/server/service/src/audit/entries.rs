//! Entries of the audit log: one per leaf, whether or not it belongs to an intent.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::audit::LeafBody;
use ledger::query::{JoinedFields, LeafEntry};
use serde_json::value::to_raw_value;

use crate::response::redaction::redaction_view;
use crate::response::times::iso;

/// The entries of a page.
pub(crate) fn entry_rows(entries: &[(LeafEntry, JoinedFields)]) -> Vec<api::AuditEntry> {
    entries.iter().map(entry).collect()
}

fn entry((entry, joined): &(LeafEntry, JoinedFields)) -> api::AuditEntry {
    let (LeafEntry { leaf, detail, bytes }, intent) = (entry, joined.intent.as_ref());
    let metadata = |body: &LeafBody| {
        to_raw_value(&audit_json::metadata(body)).expect("it has only string keys")
    };
    api::AuditEntry {
        sequence: leaf.sequence,
        event_type: leaf.body.kind().into(),
        created_at: iso(leaf.time),
        index: leaf.index.0,
        namespace: leaf.namespace.0,
        actor: joined.actor.clone(),
        actor_id: leaf.actor.map(|id| id.to_string()),
        intent_id: leaf.intent.map(|id| id.to_string()),
        reason: gate::shown_reason(leaf, detail).map(Into::into),
        metadata: metadata(&leaf.body),
        resource: intent.map(|intent| intent.resource.clone()),
        title: None,
        agent_id: intent.map(|intent| intent.agent.to_string()),
        agent: intent.and_then(|intent| joined.names.get(&intent.agent)).cloned(),
        submitted_at: intent.map(|intent| iso(intent.submitted_at)),
        submitted_with: joined.origin.key.map(|key| key.to_string()),
        submitted_from: joined.origin.address.map(|address| address.to_string()),
        node_id: joined.origin.node.map(|node| node.0),
        revision: intent.map(|intent| intent.revision),
        preview_number: detail.preview,
        record_count: intent.and_then(|intent| intent.records),
        trace_id: intent.and_then(|intent| intent.trace).map(|trace| trace.trace_id_hex()),
        previous: joined.previous.as_ref().map(metadata),
        approver_ids: joined.approvers.iter().map(ToString::to_string).collect(),
        names: joined.names.iter().map(|(id, name)| (id.to_string(), name.clone())).collect(),
        leaf: BASE64_STANDARD.encode(bytes),
        redacted: detail.redacted.as_ref().map(redaction_view),
    }
}
