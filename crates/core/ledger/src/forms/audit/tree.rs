//! The commands, events and rows of the audit tree's signed heads, of signing keys and of sinks.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use tlog::{Checkpoint, Cosignature, Note, NoteSignature, VerifierKey, WitnessKey, is_key_name};
use types::limits::WITNESS_NAME_BYTES_MAX;
use types::{Digest, LogIndex, LogTime, NodeId, Sink};

use crate::forms::cluster::nodes::ClusterRow;
use crate::forms::outward::SetHead;

/// See [`crate::forms::Command::EndorseKey`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct EndorseKey {
    /// Its Ed25519 public key.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub public: [u8; 32],
}

/// See [`crate::forms::Command::KeepCheckpoint`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepCheckpoint {
    /// Leaves that it covers.
    #[n(0)]
    pub size: u64,
    /// The root over them, as the signer has it.
    #[n(1)]
    pub root: Digest,
    /// Ed25519 over the checkpoint's text.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub signature: [u8; 64],
}

/// See [`crate::forms::Command::ApplySinks`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApplySinks {
    /// Refused unless this version is in force (0: none yet).
    #[n(0)]
    pub if_version: Option<u64>,
    /// The whole set.
    #[n(1)]
    pub sinks: Vec<Sink>,
}

/// See [`crate::forms::Command::ReportSink`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReportSink {
    /// Its name.
    #[n(0)]
    pub sink: String,
    /// Which of that name: see [`crate::forms::audit::SinkRow::since`].
    #[n(1)]
    pub since: LogIndex,
    /// The first leaf that it has not received.
    #[n(2)]
    pub next: u64,
    /// Why the last delivery failed; `None` if it succeeded.
    #[n(3)]
    pub fault: Option<String>,
}

/// Events of the audit tree other than its growth.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TreeEvent {
    /// A node signs with this key from now on.
    KeyEndorsed(NodeId, [u8; 32]),
    /// A signed head was stored. No leaf.
    Signed(Box<CheckpointRow>),
    /// Witnesses have cosigned a head. No leaf.
    Cosigned(Box<CosignedRow>),
    /// A node signed a head that this tree never had.
    Refused(NodeId, u64),
}

/// Events of sinks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SinkEvent {
    /// A set of them is in force.
    Applied(SetHead, Vec<Sink>),
    /// One has received more of the log, or fails in another way. No leaf.
    Reported(String, SinkRow),
}

/// The signing key of a node.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AuditKeyRow {
    /// Whose.
    #[n(0)]
    pub node: NodeId,
    /// Its public key.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub public: [u8; 32],
    /// The leaf that introduced it.
    #[n(2)]
    pub since: u64,
    /// When that was.
    #[n(3)]
    pub at: LogTime,
    /// The leaf that ended it: the node has another key since then, or was removed.
    #[n(4)]
    pub until: Option<u64>,
    /// The cluster that it signed for, if another one has continued the tree since then.
    #[n(5)]
    pub cluster_id: Option<String>,
}

impl AuditKeyRow {
    /// In the form that verifiers need.
    #[must_use]
    pub fn verifier(&self, cluster: &ClusterRow) -> VerifierKey {
        let name = origin_of(self.cluster_id.as_ref().unwrap_or(&cluster.id));
        VerifierKey { name, public: self.public }
    }

    /// Whether a head is signed with this key, and the key was valid for it.
    pub(crate) fn signs(&self, head: &CheckpointRow) -> bool {
        let is_over = self.until.is_some_and(|until| head.size > until);
        head.key == self.public && head.size > self.since && !is_over
    }
}

/// The newest signed head of the audit tree.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CheckpointRow {
    /// Leaves that it covers.
    #[n(0)]
    pub size: u64,
    /// The root over them.
    #[n(1)]
    pub root: Digest,
    /// Who signed it.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub key: [u8; 32],
    /// Ed25519 over its text.
    #[cbor(n(3), with = "minicbor::bytes")]
    pub signature: [u8; 64],
    /// When it was kept.
    #[n(4)]
    pub at: LogTime,
}

/// The name under which the nodes of a cluster sign.
#[must_use]
pub fn origin(cluster: &ClusterRow) -> String {
    origin_of(&cluster.id)
}

fn origin_of(cluster_id: &str) -> String {
    format!("quorum-gate/{cluster_id}")
}

impl CheckpointRow {
    /// The head as a signed note, which everybody can verify.
    #[must_use]
    pub fn note(&self, cluster: &ClusterRow) -> Note {
        self.signed(cluster).1
    }

    /// The key that claims to have signed it, and the note.
    pub(crate) fn signed(&self, cluster: &ClusterRow) -> (VerifierKey, Note) {
        let key = VerifierKey { name: origin(cluster), public: self.key };
        let head = Checkpoint { origin: key.name.clone(), size: self.size, root: self.root.0 };
        let bytes = self.signature.to_vec();
        let signature = NoteSignature { name: key.name.clone(), key: key.id(), bytes };
        (key, Note { text: head.text(), signatures: alloc::vec![signature] })
    }
}

/// A signed head with its cosignatures. Also the content of
/// [`crate::forms::Command::KeepCosigned`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CosignedRow {
    /// The head as a node signed it.
    #[n(0)]
    pub head: CheckpointRow,
    /// In the order of their names, then of their keys' ids.
    #[n(1)]
    pub witnesses: Vec<WitnessRow>,
}

/// The cosignature of one witness.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct WitnessRow {
    /// Its name.
    #[n(0)]
    pub name: String,
    /// Its Ed25519 public key.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub public: [u8; 32],
    /// When it cosigned, by its own clock, in seconds since the Unix epoch.
    #[n(2)]
    pub at: u64,
    /// Ed25519 over that time and the head's text.
    #[cbor(n(3), with = "minicbor::bytes")]
    pub signature: [u8; 64],
}

impl WitnessRow {
    /// The cosignature in the form of a note.
    #[must_use]
    pub fn of(key: &WitnessKey, cosignature: &Cosignature) -> Self {
        let Cosignature { at, signature } = *cosignature;
        Self { name: key.name.clone(), public: key.public, at, signature }
    }

    /// The verifier key of the witness.
    #[must_use]
    pub fn key(&self) -> WitnessKey {
        WitnessKey { name: self.name.clone(), public: self.public }
    }

    fn cosignature(&self) -> Cosignature {
        Cosignature { at: self.at, signature: self.signature }
    }

    /// Whether it is valid for this head, and can be in a note with the signature of the log.
    pub(crate) fn holds(&self, note: &Note, origin: &str) -> bool {
        let is_other = self.name != origin && self.name.len() <= WITNESS_NAME_BYTES_MAX;
        let has_name = is_other && is_key_name(&self.name);
        has_name && self.key().verifies(&note.text, &self.cosignature())
    }

    /// Its position in a note.
    pub(crate) fn place(&self) -> (&str, [u8; 4]) {
        (&self.name, self.key().id())
    }
}

impl CosignedRow {
    /// A head without cosignatures.
    #[must_use]
    pub fn alone(head: CheckpointRow) -> Self {
        Self { head, witnesses: Vec::new() }
    }

    /// Whether this witness has cosigned it.
    #[must_use]
    pub fn is_by(&self, witness: &WitnessKey) -> bool {
        self.witnesses.iter().any(|one| one.name == witness.name && one.public == witness.public)
    }

    /// The head as a note that everybody can verify: signed by the node, then by the witnesses.
    #[must_use]
    pub fn note(&self, cluster: &ClusterRow) -> Note {
        let mut note = self.head.note(cluster);
        let lines = self.witnesses.iter().map(|one| one.key().line(&one.cosignature()));
        note.signatures.extend(lines);
        note
    }
}

/// The progress of a sink.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SinkRow {
    /// Log index at which it came into force.
    #[n(0)]
    pub since: LogIndex,
    /// The first leaf that it has not received.
    #[n(1)]
    pub next: u64,
    /// When that, or the fault, last changed.
    #[n(2)]
    pub at: LogTime,
    /// Why the last delivery failed.
    #[n(3)]
    pub fault: Option<String>,
}
