//! The audit log, its proofs, redaction and legal holds.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

/// The kinds whose names a trail also gives to other events, each with the value of the filter
/// `kind` that selects those events.
pub const TRAIL_KINDS: [(&str, &str); 2] =
    [("approved", "auto_approved"), ("execution_claimed", "auto_claimed")];

/// The values of the filter `kind` that together select all that trails show under a name.
pub fn kinds_shown_as(name: &str) -> impl Iterator<Item = &str> {
    let others = TRAIL_KINDS.iter().filter(move |(shown, _)| *shown == name);
    std::iter::once(name).chain(others.map(|(_, other)| *other))
}

/// A page of the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditEntries {
    /// The entries that match the filters.
    pub entries: Vec<AuditEntry>,
    /// The number of items in this response.
    pub count: usize,
    /// If entries are sorted oldest first, send this as `after` to get later entries, including
    /// those added since this page was read.
    #[schema(required)]
    pub next: Option<u64>,
    /// Send this as `cursor` to get the next page. It is null on the last page.
    #[schema(required)]
    pub cursor: Option<String>,
    /// The number of leaves (entries) in the audit tree.
    pub size: u64,
    /// The Raft log index at which the audit log was read.
    pub index: u64,
}

/// One entry of the audit log, which is a leaf of its Merkle tree.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// The sequence number of the entry in the audit log.
    pub sequence: u64,
    /// The kind of event.
    pub event_type: String,
    /// When the event was recorded.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// The index of the entry in the replicated log.
    pub index: u64,
    /// The numeric id of the namespace.
    pub namespace: u32,
    /// The name of whoever caused the event. If a standing approval was applied, the names of the
    /// people who gave it.
    #[schema(required)]
    pub actor: Option<String>,
    /// The id of the principal who caused the event.
    #[schema(required)]
    pub actor_id: Option<String>,
    /// The id of the intent.
    #[schema(required)]
    pub intent_id: Option<String>,
    /// The reason or result that came with the event.
    #[schema(required)]
    pub reason: Option<String>,
    /// The details, whose fields depend on `event_type`.
    #[schema(value_type = Object)]
    pub metadata: Box<RawValue>,
    /// The resource of the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub resource: Option<String>,
    /// With `titles=true`, the title of the intent as it was at this event. It is absent once
    /// the payloads of a page exceed the limit for lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub title: Option<String>,
    /// The id of the agent that submitted the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub agent_id: Option<String>,
    /// The name of the agent that submitted the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub agent: Option<String>,
    /// When the intent was submitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub submitted_at: Option<String>,
    /// The id of the API key that submitted the intent. The entry of a join or a refused duplicate
    /// has the key of its own submit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub submitted_with: Option<String>,
    /// The IP address from which that submit came, until it is erased. Only admins and auditors
    /// get it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub submitted_from: Option<String>,
    /// If the event is about the gate's attempt to carry out the write, the node that made it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub node_id: Option<u64>,
    /// The revision that has the intent's payload as it was at this event.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub revision: Option<u32>,
    /// For a vote, a rejection or the use of a standing approval: the number of the preview that
    /// the intent had at that moment. Pass it as `preview` when you read the intent's diff.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub preview_number: Option<u32>,
    /// The number of records in that payload: the larger of the gate's count and the agent's. It is
    /// absent if neither is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub record_count: Option<u64>,
    /// The id of the distributed trace in which the intent was submitted, if it had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub trace_id: Option<String>,
    /// The value that a change of a role, a group or configuration replaced, in the form of
    /// `metadata`. It is absent if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>, nullable = false)]
    pub previous: Option<Box<RawValue>>,
    /// If a standing approval was applied, the ids of the people who gave it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approver_ids: Vec<String>,
    /// The current names of the principals that the entry mentions, by id.
    #[serde(default)]
    pub names: BTreeMap<String, String>,
    /// The exact bytes of the entry that are hashed into the Merkle tree, in base64.
    pub leaf: String,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
}

/// The data of an `index` event, which reports the position up to which the stream has covered the
/// audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditProgress {
    /// The index of the replicated log that a majority has confirmed.
    pub index: u64,
    /// The number of audit entries that the stream has covered.
    pub size: u64,
}

/// The current size and root hash of the audit log's Merkle tree, and its latest signed
/// checkpoints.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Checkpoint {
    /// The number of leaves (entries) in the audit tree.
    pub size: u64,
    /// The root hash of the tree, in hexadecimal.
    pub root: String,
    /// The Raft log index at which the audit log was read.
    pub index: u64,
    /// The latest checkpoint that a node has signed.
    #[schema(required)]
    pub signed: Option<SignedHead>,
    /// Which witnesses have cosigned, if any are configured.
    #[schema(required)]
    pub witnesses: Option<Witnesses>,
    /// The latest checkpoint that witnesses have cosigned.
    #[schema(required)]
    pub cosigned: Option<SignedHead>,
}

/// A checkpoint: the signed size and root hash of the audit log's Merkle tree.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SignedHead {
    /// The number of leaves (entries) in the audit tree.
    pub size: u64,
    /// When the checkpoint was signed.
    #[schema(format = DateTime)]
    pub at: String,
    /// The checkpoint as text, in the C2SP signed note format.
    pub note: String,
}

/// Which witnesses have signed the latest cosigned checkpoint. A witness is an external server that
/// cosigns the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Witnesses {
    /// The names of the witnesses that have signed the checkpoint.
    pub cosigned: Vec<String>,
    /// The names of the witnesses that have not signed the checkpoint.
    pub missing: Vec<String>,
}

/// The keys that sign the audit tree.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditKeys {
    /// The name that identifies this audit log in its checkpoints.
    pub origin: String,
    /// The current and former keys.
    pub keys: Vec<AuditKey>,
    /// The number of items in this response.
    pub count: usize,
}

/// The signing key of one node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditKey {
    /// The public key, in the verifier key format of C2SP signed notes.
    pub key: String,
    /// The id of the node.
    pub node_id: u64,
    /// The sequence number of the audit entry at which the key became valid.
    pub since_leaf: u64,
    /// The sequence number of the audit entry at which the key stopped being valid.
    #[schema(required)]
    pub until_leaf: Option<u64>,
    /// When the key was recorded.
    #[schema(format = DateTime)]
    pub at: String,
}

/// A proof that a leaf is in the audit tree.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct InclusionProof {
    /// The sequence number of the leaf.
    pub leaf: u64,
    /// The number of leaves (entries) in the audit tree.
    pub size: u64,
    /// The root hash of the tree, in hexadecimal.
    pub root: String,
    /// The hash of the leaf, in base64.
    pub leaf_hash: String,
    /// The hashes of the proof, in base64.
    pub proof: Vec<String>,
    /// The signed checkpoint to verify the proof against. It is present only in the response to a
    /// submission.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub checkpoint: Option<String>,
}

/// A proof that a later version of the audit tree contains an earlier version unchanged.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ConsistencyProof {
    /// The size of the earlier tree.
    pub from: u64,
    /// The size of the later tree.
    pub to: u64,
    /// The root hash of the later tree, in hexadecimal.
    pub root: String,
    /// The hashes of the proof, in base64.
    pub proof: Vec<String>,
}

/// The audit entries of an intent, with proofs that they are in the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Receipt {
    /// The id of the intent.
    pub intent_id: String,
    /// The receipt as text. Save it to a file to check it with `qgate-verify`.
    pub receipt: String,
}

/// A page of an audit log export. You can check the complete export with `qgate-verify`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditExport {
    /// The header to write at the top of the export file, if this is the first page.
    pub head: String,
    /// The lines of the export file, one for each audit entry.
    pub lines: Vec<String>,
    /// The size of the exported tree. Send it as `to` for later pages.
    pub to: u64,
    /// The signed checkpoint of the exported tree. Use the value from the first page.
    #[schema(required)]
    pub note: Option<String>,
    /// Send this as `from` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<u64>,
}

/// When an intent's payload was erased, and by whom.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Redaction {
    /// When the redaction was recorded.
    #[schema(format = DateTime)]
    pub at: String,
    /// The id of the admin, or null if a retention policy erased it.
    #[schema(required)]
    pub by: Option<String>,
    /// The index of the entry in the replicated log.
    pub index: u64,
}

/// An intent whose payload was erased.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Redacted {
    /// The id of the intent.
    pub intent_id: String,
    /// When the payload was erased, and by whom.
    pub redacted: Redaction,
    /// Where copies of the erased data remain.
    pub still_in: Vec<RemainingCopy>,
}

/// A place where a copy of the erased data still exists.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RemainingCopy {
    /// One of `log`, `state`, `snapshots`, `backups`, `archive` or `intents`.
    pub place: String,
    /// A description of where the copy is stored.
    pub what: String,
    /// What must happen for the copy to disappear.
    pub until: String,
    /// The ids of related intents that have the data.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub intents: Option<Vec<String>>,
}

/// A request to protect intents from erasure. It must set at least one field other than `reason`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LegalHoldRequest {
    /// The id of the intent to protect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub intent: Option<String>,
    /// The id of the agent whose intents are to be protected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
    /// The name or pattern of the resources to protect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// The start of the period to protect, as a date or a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// The end of the period that the legal hold covers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// The reason, which is recorded in the audit log.
    pub reason: String,
}

/// A legal hold, which protects intents from redaction.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegalHold {
    /// The id of the protected intent.
    #[schema(required)]
    pub intent: Option<String>,
    /// The id of the agent whose intents are protected.
    #[schema(required)]
    pub agent: Option<String>,
    /// The name or pattern of the protected resources.
    #[schema(required)]
    pub resource: Option<String>,
    /// The start of the protected period.
    #[schema(required, format = DateTime)]
    pub since: Option<String>,
    /// The end of the period that the legal hold covers.
    #[schema(required, format = DateTime)]
    pub until: Option<String>,
    /// The id of the legal hold.
    pub id: String,
    /// The reason, which is recorded in the audit log.
    pub reason: String,
    /// The id of the principal responsible for the legal hold.
    pub by: String,
    /// The name of the principal responsible for the legal hold.
    pub by_name: String,
    /// When the legal hold was placed.
    #[schema(format = DateTime)]
    pub placed_at: String,
    /// The index of the entry in the replicated log.
    pub index: u64,
}

/// The active legal holds.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegalHoldList {
    /// The legal holds.
    pub legal_holds: Vec<LegalHold>,
    /// The number of items in this response.
    pub count: usize,
}
