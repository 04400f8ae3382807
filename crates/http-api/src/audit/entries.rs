//! Entries of the audit log: one per leaf, whether or not it belongs to an intent.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::query::LeafEntry;
use serde_json::value::to_raw_value;

use crate::response::redaction::redaction_view;
use crate::response::times::iso;

/// The entries of a page.
pub(crate) fn entry_rows(entries: &[LeafEntry]) -> Vec<api::AuditEntry> {
    entries.iter().map(entry).collect()
}

fn entry(LeafEntry { leaf, detail, bytes }: &LeafEntry) -> api::AuditEntry {
    api::AuditEntry {
        sequence: leaf.sequence,
        event_type: leaf.body.kind().into(),
        created_at: iso(leaf.time),
        index: leaf.index.0,
        namespace: leaf.namespace.0,
        actor: detail.actor_name.clone(),
        actor_id: leaf.actor.map(|id| id.to_string()),
        intent_id: leaf.intent.map(|id| id.to_string()),
        reason: gate::shown_reason(leaf, detail).map(Into::into),
        metadata: to_raw_value(&audit_json::metadata(&leaf.body)).expect("it has only string keys"),
        leaf: BASE64_STANDARD.encode(bytes),
        redacted: detail.redacted.as_ref().map(redaction_view),
    }
}
