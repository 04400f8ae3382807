//! Audit leaves in readable form: the content of a leaf as JSON, wherever it is shown or checked.
//!
//! Pages of the log, the lines for sinks and the verifier of those lines share this code, so that
//! they agree. Invariant: an entry has what its leaf has and no more, except a name and texts that
//! can be erased; `leaf` is the bytes that the tree hashes.
#![forbid(unsafe_code)]

mod leaves;
mod members;
mod people;
pub mod times;
pub mod votes;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::LeafBody;
use ledger::query::LeafEntry;
use serde::Serialize;
use serde_json::Value;

use crate::members::Metadata;
use crate::times::iso;

/// Members of an entry that can be erased. The leaf does not prove them.
pub const ERASABLE: [&str; 2] = ["actor", "reason"];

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
    leaf: String,
}

/// A leaf as readers of the log see it.
#[must_use]
#[expect(clippy::missing_panics_doc, reason = "serializing an entry cannot fail")]
pub fn show(LeafEntry { leaf, detail, bytes }: &LeafEntry) -> Value {
    let entry = Entry {
        sequence: leaf.sequence,
        event_type: leaf.body.kind(),
        created_at: iso(leaf.time),
        index: leaf.index.0,
        namespace: leaf.namespace.0,
        actor: detail.actor_name.as_deref(),
        actor_id: leaf.actor.map(|id| id.to_string()),
        intent_id: leaf.intent.map(|id| id.to_string()),
        reason: detail.reason.as_deref(),
        metadata: Metadata::from(&leaf.body),
        leaf: BASE64_STANDARD.encode(bytes),
    };
    serde_json::to_value(entry).expect("an entry has only string keys")
}

/// The fields of a leaf, without its commitments. They serialize as a JSON object.
#[must_use]
pub fn metadata(body: &LeafBody) -> impl Serialize {
    Metadata::from(body)
}
