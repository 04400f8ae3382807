//! The audit log, its proofs, redaction and legal holds.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

/// A page of the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditEntries {
    /// The entries that match the filters.
    pub entries: Vec<AuditEntry>,
    /// The number of items in this answer.
    pub count: usize,
    /// When the oldest come first, send this as `after` to continue in the current tree.
    #[schema(required)]
    pub next: Option<u64>,
    /// Send this as `cursor` to get the next page. It is null on the last page.
    #[schema(required)]
    pub cursor: Option<String>,
    /// The number of leaves in the tree.
    pub size: u64,
    /// The index of the replicated log at which the tree was read.
    pub index: u64,
}

/// One leaf of the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// The sequence number of the audit leaf.
    pub sequence: u64,
    /// The kind of event.
    pub event_type: String,
    /// When it was recorded.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// The index of the entry in the replicated log.
    pub index: u64,
    /// The number of the namespace.
    pub namespace: u32,
    /// The name of whoever caused the event.
    #[schema(required)]
    pub actor: Option<String>,
    /// The id of that principal.
    #[schema(required)]
    pub actor_id: Option<String>,
    /// The id of the intent.
    #[schema(required)]
    pub intent_id: Option<String>,
    /// The reason or result that came with the event.
    #[schema(required)]
    pub reason: Option<String>,
    /// The details, whose members depend on `event_type`.
    #[schema(value_type = Object)]
    pub metadata: Box<RawValue>,
    /// The bytes that the tree hashes, in base64.
    pub leaf: String,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
}

/// The event `index`, which confirms how far a stream of the audit log is complete.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditProgress {
    /// The index of the replicated log that a majority has confirmed.
    pub index: u64,
    /// The number of leaves that the stream has covered.
    pub size: u64,
}

/// The current audit tree and its latest signed heads.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Checkpoint {
    /// The number of leaves in the tree.
    pub size: u64,
    /// The root hash of the tree, in hexadecimal.
    pub root: String,
    /// The index of the replicated log at which the tree was read.
    pub index: u64,
    /// The latest head that a node has signed.
    #[schema(required)]
    pub signed: Option<SignedHead>,
    /// The witnesses, if there are any.
    #[schema(required)]
    pub witnesses: Option<Witnesses>,
    /// The latest head that witnesses have cosigned.
    #[schema(required)]
    pub cosigned: Option<SignedHead>,
}

/// A signed head of the audit tree.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SignedHead {
    /// The number of leaves in the tree.
    pub size: u64,
    /// When it was signed.
    #[schema(format = DateTime)]
    pub at: String,
    /// The head as a signed note.
    pub note: String,
}

/// The witnesses of the latest cosigned head.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Witnesses {
    /// The names of those that have signed it.
    pub cosigned: Vec<String>,
    /// The names of those that have not.
    pub missing: Vec<String>,
}

/// The keys that sign the audit tree.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditKeys {
    /// The name of the log in signed notes.
    pub origin: String,
    /// The current and former keys.
    pub keys: Vec<AuditKey>,
    /// The number of items in this answer.
    pub count: usize,
}

/// The signing key of one node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditKey {
    /// The public key, as a verifier of signed notes.
    pub key: String,
    /// The id of the node.
    pub node_id: u64,
    /// The leaf at which the key became valid.
    pub since_leaf: u64,
    /// The leaf at which it stopped being valid.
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
    /// The number of leaves in the tree.
    pub size: u64,
    /// The root hash of the tree, in hexadecimal.
    pub root: String,
    /// The hash of the leaf, in base64.
    pub leaf_hash: String,
    /// The hashes of the proof, in base64.
    pub proof: Vec<String>,
    /// In the answer to a submit, the signed head of the tree.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub checkpoint: Option<String>,
}

/// A proof that a tree extends an earlier one.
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

/// The audit leaves of an intent with their proofs.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Receipt {
    /// The id of the intent.
    pub intent_id: String,
    /// The text that `qgate-verify` checks.
    pub receipt: String,
}

/// A page of an export that `qgate-verify` checks.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditExport {
    /// The header of an export that starts with this page.
    pub head: String,
    /// One line for each leaf.
    pub lines: Vec<String>,
    /// The size of the exported tree. Send it as `to` for later pages.
    pub to: u64,
    /// The signed head of that tree. Keep the one from the first page.
    #[schema(required)]
    pub note: Option<String>,
    /// Send this as `from` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<u64>,
}

/// When an intent's payload was erased, and by whom.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Redaction {
    /// When it happened.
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
    /// When it was erased, and by whom.
    pub redacted: Redaction,
    /// Where copies of the erased data remain.
    pub still_in: Vec<RemainingCopy>,
}

/// A place that still has erased data.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RemainingCopy {
    /// One of `log`, `state`, `snapshots`, `backups` and `intents`.
    pub place: String,
    /// What has the data.
    pub what: String,
    /// What must happen for the copy to disappear.
    pub until: String,
    /// The ids of related intents that have the data.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub intents: Option<Vec<String>>,
}

/// A new legal hold. It needs at least one member other than the reason.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LegalHoldRequest {
    /// The id of the intent to protect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub intent: Option<String>,
    /// The id of the agent whose intents to protect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
    /// The name or pattern of the resources to protect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// The start of the period to protect, as a date or a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// The end of that period.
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
    /// The end of that period.
    #[schema(required, format = DateTime)]
    pub until: Option<String>,
    /// The id of the legal hold.
    pub id: String,
    /// The reason, which is recorded in the audit log.
    pub reason: String,
    /// The id of the principal who did it.
    pub by: String,
    /// The name of that principal.
    pub by_name: String,
    /// When it was placed.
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
    /// The number of items in this answer.
    pub count: usize,
}
