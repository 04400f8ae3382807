//! The titles of the intents on a page of the audit log.
//!
//! Invariant: an entry has the title of the payload that its intent had at that moment.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use gate::{Audience, describe, judging_policies};
use ledger::forms::Fault;
use ledger::query::{self, JoinedFields, LeafEntry, Read};
use types::limits::LIST_DESCRIBED_BYTES_MAX;

use crate::access::reader::Reader;
use crate::audit::entries::entry_rows;

/// The entries of a page, with titles until the page has used up its bytes for payloads.
pub(super) fn titled_rows(
    state: &dyn Read,
    reader: &Reader,
    entries: &[(LeafEntry, JoinedFields)],
) -> Result<Vec<api::AuditEntry>, Fault> {
    let (namespace, viewer) = (reader.namespace, reader.viewer(state)?);
    let policies = query::policy_set(state, namespace)?;
    let mut bytes_left = LIST_DESCRIBED_BYTES_MAX;
    let mut titles = HashMap::new();
    let mut rows = entry_rows(entries);
    for (row, (entry, _)) in rows.iter_mut().zip(entries) {
        let (Some(id), Some(revision)) = (entry.leaf.intent, row.revision) else { continue };
        if let Entry::Vacant(title) = titles.entry((id, revision))
            && bytes_left > 0
            && let Some(head) = query::head(state, namespace, id)?
            && viewer.sight(&head)?.has_content()
        {
            let (content, payload) = query::content_and_payload(state, namespace, id, revision)?;
            bytes_left = bytes_left.saturating_sub(payload.as_ref().map_or(0, Vec::len));
            let judged_by = judging_policies(state, namespace, &content)?;
            let description =
                describe(&content, payload.as_deref(), &policies, &judged_by, Audience::List);
            title.insert(description.title);
        }
        row.title = titles.get(&(id, revision)).cloned();
    }
    Ok(rows)
}
