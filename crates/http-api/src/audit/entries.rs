//! Entries of the audit log: one per leaf, whether or not it belongs to an intent.

use ledger::query::LeafEntry;
use serde_json::Value;

use crate::response::redaction::redaction_view;

/// The entries of a page.
pub(crate) fn entry_rows(entries: &[LeafEntry]) -> Vec<Value> {
    entries.iter().map(entry).collect()
}

fn entry(entry: &LeafEntry) -> Value {
    let mut view = audit_json::show(entry);
    view["reason"] = gate::shown_reason(&entry.leaf, &entry.detail).into();
    if let Some(redaction) = &entry.detail.redacted {
        view["redacted"] = redaction_view(redaction);
    }
    view
}
