//! The fields that all audit leaves share, and the readable side of a leaf.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{
    AgentId, Digest, ExecutionId, FreezeId, FreezeScope, IntentId, KeyId, LegalHoldId, LogIndex,
    LogTime, NamespaceId, NodeId, Outcome, Reason, RuleSource, Salt, SourceLocation,
};

use crate::forms::audit::body::LeafBody;
use crate::forms::execution::commands::AttemptEnd;
use crate::forms::intents::address::CallerAddress;
use crate::forms::previews::readings::DiffCounts;
use crate::forms::retention::{LegalScope, Redaction};

/// The leaf version written by this build.
pub(crate) const LEAF_VERSION: u8 = 2;

/// One audit entry.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Leaf {
    /// Version of the format.
    #[n(0)]
    pub version: u8,
    /// Position in the tree, from 0, without gaps.
    #[n(1)]
    pub sequence: u64,
    /// Raft log index of the entry.
    #[n(2)]
    pub index: LogIndex,
    /// Position of the command in its batch.
    #[n(3)]
    pub position: u32,
    /// Log time.
    #[n(4)]
    pub time: LogTime,
    /// Whose it is.
    #[n(5)]
    pub namespace: NamespaceId,
    /// Who did it; `None` for policy, time and the cluster.
    #[n(6)]
    pub actor: Option<AgentId>,
    /// The intent it is about.
    #[n(7)]
    pub intent: Option<IntentId>,
    /// What happened.
    #[n(8)]
    pub body: LeafBody,
    /// The previous leaf about the same intent; `None` for the first one. So a part of an intent's
    /// leaves cannot pass for all of them.
    #[n(9)]
    pub previous: Option<u64>,
}

/// The lists of a submit, as far as one leaf has room for them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct LeafLists {
    /// Rule by rule.
    #[n(0)]
    pub reasons: Vec<LeafReason>,
    /// Commitments to the fingerprints of the windows that it opens.
    #[n(1)]
    pub windows: Vec<Digest>,
}

/// The result of a rule, without the agent's texts.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafReason {
    /// Whose rule.
    #[n(0)]
    pub source: RuleSource,
    /// Its key.
    #[n(1)]
    pub rule: String,
    /// Its outcome.
    #[n(2)]
    pub outcome: Outcome,
    /// Its file and line.
    #[n(3)]
    pub place: SourceLocation,
}

/// The audit leaf of an objection that was not enforced.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafShadow {
    /// The most severe result.
    #[n(0)]
    pub outcome: Outcome,
    /// The rules that objected, most severe first, as far as one leaf has room for them.
    #[n(1)]
    pub reasons: Vec<LeafReason>,
}

/// A revision by a person: both payloads, and the judgement of the new one.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafRevision {
    /// The number of the new revision; the one before it was replaced.
    #[n(0)]
    pub revision: u32,
    /// Commitment to the digest of the replaced payload.
    #[n(1)]
    pub payload_before: Option<Digest>,
    /// Commitment to the digest of the new payload.
    #[n(2)]
    pub payload: Option<Digest>,
    /// Commitment to the complete new proposal.
    #[n(3)]
    pub proposal: Digest,
    /// The version in force.
    #[n(4)]
    pub policy_version: u64,
    /// Digest of the rules that matched.
    #[n(5)]
    pub rules_digest: Digest,
    /// Rules and windows; they continue as those of a submit do.
    #[n(6)]
    pub lists: LeafLists,
    /// What people approve from now on.
    #[n(7)]
    pub approval_digest: Digest,
    /// How many of them.
    #[n(8)]
    pub approvals_needed: u32,
    /// The key that was used.
    #[n(9)]
    pub credential: KeyId,
    /// Commitment to the reason.
    #[n(10)]
    pub reason: Option<Digest>,
}

/// The result of reading an intent's target.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafRows {
    /// Which reading it was.
    #[n(0)]
    pub number: u32,
    /// Commitment to the digest of the rows.
    #[n(1)]
    pub rows: Option<Digest>,
    /// What the intent would change in them.
    #[n(2)]
    pub counts: Option<DiffCounts>,
    /// Commitment to the reason why they could not be read.
    #[n(3)]
    pub fault: Option<Digest>,
    /// What policy says with the rows in view; `None` if it has not judged the intent again.
    #[n(4)]
    pub outcome: Option<Outcome>,
    /// What people approve from now on.
    #[n(5)]
    pub approval_digest: Option<Digest>,
}

/// What a freeze stops, and how it ends.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafFreeze {
    /// Which.
    #[n(0)]
    pub freeze: FreezeId,
    /// What it covers.
    #[n(1)]
    pub scope: FreezeScope,
    /// When it ends by itself.
    #[n(2)]
    pub until: Option<LogTime>,
    /// How many people it takes to end it.
    #[n(3)]
    pub persons: u32,
    /// Commitment to the reason.
    #[n(4)]
    pub reason: Digest,
    /// No claim was open: it was settled at once.
    #[n(5)]
    pub settled: bool,
}

/// A late report on an attempt without which the intent has continued.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafLate {
    /// Which order.
    #[n(0)]
    pub execution: ExecutionId,
    /// The fence of the attempt.
    #[n(1)]
    pub fence: LogIndex,
    /// The reported outcome.
    #[n(2)]
    pub ended: AttemptEnd,
    /// Commitment to the reason, where it did not succeed.
    #[n(3)]
    pub why: Option<Digest>,
}

/// A circuit breaker was opened or closed.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafBreaker {
    /// The name of its destination.
    #[n(0)]
    pub destination: String,
    /// When the next call is tried; `None` if it was closed.
    #[n(1)]
    pub probe_at: Option<LogTime>,
    /// How often it was opened in a row.
    #[n(2)]
    pub times: u32,
}

/// Events of the tree itself, other than its growth.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LeafTree {
    /// A node signs heads of the tree with this key from now on.
    #[n(0)]
    KeyEndorsed {
        /// Which.
        #[n(0)]
        node: NodeId,
        /// Its Ed25519 public key.
        #[cbor(n(1), with = "minicbor::bytes")]
        public: [u8; 32],
    },
    /// A node signed a head that this tree never had.
    #[n(1)]
    HeadRefused {
        /// Which.
        #[n(0)]
        node: NodeId,
        /// The size that it named.
        #[n(1)]
        size: u64,
    },
}

/// Events of redactions and legal holds.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LeafRetention {
    /// The payload of the leaf's intent is erased, with all texts about it.
    #[n(0)]
    Redacted {
        /// Commitment to the reason; `None` where policy did it.
        #[n(0)]
        reason: Option<Digest>,
    },
    /// Nothing that it covers is erased from now on.
    #[n(1)]
    HoldPlaced {
        /// Which.
        #[n(0)]
        hold: LegalHoldId,
        /// What it covers.
        #[n(1)]
        scope: LegalScope,
        /// Commitment to the reason.
        #[n(2)]
        reason: Digest,
    },
    /// Whatever it has kept may be erased.
    #[n(2)]
    HoldLifted {
        /// Which.
        #[n(0)]
        hold: LegalHoldId,
        /// Commitment to the reason.
        #[n(1)]
        reason: Digest,
    },
}

impl LeafLists {
    /// Bytes of them in one leaf. A submit's leaf has at most two long names besides, so that it
    /// stays below [`types::limits::LEAF_BYTES_MAX`].
    const BYTES_MAX: usize = 48 * 1024;
    /// Bytes of a commitment.
    const WINDOW_BYTES: usize = 34;

    /// The lists of the submit's own leaf, and of each leaf that continues it.
    pub(crate) fn divided(self) -> (Self, Vec<Self>) {
        let reasons = self.reasons.iter().map(LeafReason::bytes);
        let windows = self.windows.len().saturating_mul(Self::WINDOW_BYTES);
        if reasons.fold(windows, usize::saturating_add) <= Self::BYTES_MAX {
            return (self, Vec::new());
        }
        let (mut parts, mut taken) = (alloc::vec![Self::default()], 0);
        for reason in self.reasons {
            Self::room(&mut parts, &mut taken, reason.bytes()).reasons.push(reason);
        }
        for window in self.windows {
            Self::room(&mut parts, &mut taken, Self::WINDOW_BYTES).windows.push(window);
        }
        let behind = parts.split_off(1);
        (parts.pop().unwrap_or_default(), behind)
    }

    /// The part that has room for so many bytes more.
    fn room<'p>(parts: &'p mut Vec<Self>, taken: &mut usize, bytes: usize) -> &'p mut Self {
        *taken = taken.saturating_add(bytes);
        if *taken > Self::BYTES_MAX {
            parts.push(Self::default());
            *taken = bytes;
        }
        parts.last_mut().expect("there is a part from the beginning")
    }
}

impl From<&Reason> for LeafReason {
    fn from(Reason { source, rule, outcome, place, .. }: &Reason) -> Self {
        Self { source: source.clone(), rule: rule.clone(), outcome: *outcome, place: place.clone() }
    }
}

impl LeafReason {
    /// Bytes of what is not text in it, at most.
    const FRAME_BYTES: usize = 32;

    /// Bytes that it takes in a leaf, at most.
    fn bytes(&self) -> usize {
        let name = match &self.source {
            RuleSource::Gate(name) | RuleSource::Policy(name) => name.len(),
            RuleSource::Default | RuleSource::System => 0,
        };
        [name, self.rule.len(), self.place.file.len()]
            .into_iter()
            .fold(Self::FRAME_BYTES, usize::saturating_add)
    }
}

/// The readable side of a leaf: names and texts, erasable.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct LeafDetail {
    /// The actor's name at that time.
    #[n(0)]
    pub actor_name: Option<String>,
    /// The texts whose commitment the leaf holds.
    #[n(1)]
    pub reason: Option<String>,
    /// The salt of a commitment that no intent carries (that of a refused duplicate).
    #[n(2)]
    pub salt: Option<Salt>,
    /// Names of the voters so far.
    #[n(3)]
    pub voters: Vec<String>,
    /// Its texts are erased.
    #[n(4)]
    pub redacted: Option<Redaction>,
    /// The number of the preview that a decision had in view; from feature level 13 on.
    #[n(5)]
    pub preview: Option<u32>,
    /// The key of a refused duplicate; from feature level 18 on.
    #[n(6)]
    pub credential: Option<KeyId>,
    /// Where a join or a refused duplicate came from; from feature level 18 on.
    #[n(7)]
    pub address: Option<CallerAddress>,
}

impl LeafDetail {
    /// The same decision without its texts.
    pub(crate) fn without_words(&self, redaction: Redaction) -> Self {
        if self.reason.is_none() && self.salt.is_none() && self.address.is_none() {
            return self.clone();
        }
        Self { reason: None, salt: None, address: None, redacted: Some(redaction), ..self.clone() }
    }
}
