//! Logs as a gate writes them, honest or not, and files made of them.
//!
//! Invariant: whatever a log says, its leaves are numbered, chained and signed correctly; any fault
//! in a file was put there by a test.

use std::convert::Infallible;

use ledger::forms::audit::{Leaf, LeafBody, LeafLists, LeafRestore, LeafRevision, Lineage};
use ledger::forms::cluster::CopyOf;
use tlog::{
    CHECKPOINT_LINE, Checkpoint, Edge, ExportHead, ExportedLeaf, Hash, LogKey, LogKeys, Nodes,
    Note, NoteSignature, ProvenLeaf, Receipt, SigningKey, VerifierKey, inclusion_proof, leaf_hash,
};
use types::codec::encode;
use types::{
    AgentId, Digest, ExecutionId, IntentId, KeyId, LogIndex, LogTime, NamespaceId, NodeId, Phase,
};

pub(crate) const ORIGIN: &str = "quorum-gate/c0";
/// Needs two approvals.
pub(crate) const HELD: IntentId = IntentId(0xa);
/// Allowed by policy.
pub(crate) const FREE: IntentId = IntentId(0xb);
/// The submitter of both.
pub(crate) const AGENT: AgentId = AgentId(1);
const WINDOW: Digest = Digest([7; 32]);
const DIGEST: Digest = Digest([8; 32]);

/// An event, before it has its position in the log.
#[derive(Clone)]
pub(crate) struct Step {
    pub(crate) intent: Option<IntentId>,
    pub(crate) actor: Option<AgentId>,
    pub(crate) body: LeafBody,
}

fn step(intent: IntentId, actor: Option<AgentId>, body: LeafBody) -> Step {
    Step { intent: Some(intent), actor, body }
}

pub(crate) fn made() -> Step {
    let (cluster_id, admin, key) = ("c0".into(), AgentId(9), KeyId(9));
    let body = LeafBody::Bootstrapped { cluster_id, admin, key, node: None };
    Step { intent: None, actor: None, body }
}

pub(crate) fn held(needed: u32, windows: usize) -> Step {
    submitted(HELD, Phase::Held, needed, windows)
}

pub(crate) fn submitted(intent: IntentId, phase: Phase, needed: u32, windows: usize) -> Step {
    let body = LeafBody::Submitted {
        phase,
        destination: "crm".into(),
        policy: None,
        payload: None,
        proposal: DIGEST,
        policy_version: 1,
        policy_digest: None,
        rules_digest: DIGEST,
        reasons: Vec::new(),
        approval_digest: DIGEST,
        approvals_needed: needed,
        windows: vec![WINDOW; windows],
        expires_at: LogTime(1 << 40),
        credential: KeyId(1),
    };
    step(intent, Some(AGENT), body)
}

pub(crate) fn continued(intent: IntentId) -> Step {
    let lists = LeafLists { reasons: Vec::new(), windows: vec![WINDOW] };
    step(intent, Some(AGENT), LeafBody::SubmissionContinued(Box::new(lists)))
}

/// The next vote, of this person, is in the place of another.
pub(crate) fn delegated(by: Option<AgentId>, from: Option<AgentId>) -> Step {
    let used =
        ledger::forms::people::LeafPeople::DelegationUsed(types::DelegationId(1), from.unwrap());
    step(HELD, by, LeafBody::People(used.into()))
}

/// The vote of a person, on a digest, and who answers for that person.
pub(crate) fn approved(by: u64, votes: u32, digest: u8, owner: Option<u8>) -> Step {
    let body = LeafBody::Approved {
        digest: Digest([digest; 32]),
        votes,
        required: 2,
        credential: KeyId(by),
        reason: None,
        owner: owner.map(|owner| Digest([owner; 32])),
        origin: None,
    };
    step(HELD, Some(AgentId(by)), body)
}

/// A revision to the digest that the sound log approves.
pub(crate) fn revised() -> Step {
    let revision = LeafRevision {
        revision: 2,
        payload_before: None,
        payload: None,
        proposal: DIGEST,
        policy_version: 1,
        rules_digest: DIGEST,
        lists: LeafLists::default(),
        approval_digest: Digest([5; 32]),
        approvals_needed: 2,
        credential: KeyId(2),
        reason: None,
    };
    step(HELD, Some(AgentId(2)), LeafBody::Revised(Box::new(revision)))
}

pub(crate) fn allowed() -> Step {
    step(HELD, None, LeafBody::Allowed)
}

pub(crate) fn claimed(intent: IntentId, execution: u64, fence: u64) -> Step {
    let body = LeafBody::OrderIssued {
        execution: ExecutionId(execution),
        attempt: 1,
        fence: LogIndex(fence),
        mode: "gate_exec".into(),
        expires_at: LogTime(1 << 40),
    };
    step(intent, None, body)
}

pub(crate) fn begun(intent: IntentId, execution: u64) -> Step {
    let (execution, epoch) = (ExecutionId(execution), LogIndex(1));
    step(
        intent,
        None,
        LeafBody::ExecutionClaimed { execution, epoch, expires_at: LogTime(1 << 40) },
    )
}

pub(crate) fn doubted(intent: IntentId, execution: u64) -> Step {
    step(intent, None, LeafBody::DoubtBegan { execution: ExecutionId(execution), why: None })
}

pub(crate) fn reported(intent: IntentId, execution: u64) -> Step {
    let body = LeafBody::Reported {
        execution: ExecutionId(execution),
        phase: Phase::Succeeded,
        effect: None,
        result: None,
        rules_out: None,
    };
    step(intent, None, body)
}

pub(crate) fn resolved(intent: IntentId) -> Step {
    let body = LeafBody::Resolved { phase: Phase::Succeeded, effect: None, reason: None };
    step(intent, Some(AgentId(2)), body)
}

pub(crate) fn cancelled(intent: IntentId) -> Step {
    step(
        intent,
        Some(AGENT),
        LeafBody::Ended { phase: Phase::Cancelled, reason: None, rejection: None },
    )
}

pub(crate) fn repeated(fingerprint: u8) -> Step {
    let (gate, fingerprint) = (Some("calls".into()), Digest([fingerprint; 32]));
    let body = LeafBody::DuplicateRefused { gate, fingerprint, payload: None };
    step(HELD, Some(AGENT), body)
}

/// Another cluster continues the tree of these steps.
pub(crate) fn restored_cluster(steps: &[Step]) -> Step {
    let tree = edge(&bytes(&leaves(steps)));
    let lineage = Lineage {
        cluster_id: "c0".into(),
        size: tree.size(),
        root: Digest(tree.root()),
        last_index: LogIndex(50),
        from: CopyOf::Backup,
        next_cluster_id: "c1".into(),
        node: NodeId(4),
        by: DIGEST,
        reason: DIGEST,
    };
    let body = LeafBody::Restored(Box::new(LeafRestore::Lineage(lineage)));
    Step { intent: None, actor: None, body }
}

pub(crate) fn outcome_unknown(intent: IntentId) -> Step {
    step(intent, None, LeafBody::Restored(Box::new(LeafRestore::OutcomeUnknown(DIGEST))))
}

/// An intent that two people approve, a duplicate of it, and one that is attempted twice.
#[rustfmt::skip]
pub(crate) fn sound() -> Vec<Step> {
    vec![
        made(),                                 // 0
        held(2, 1),                             // 1
        approved(2, 1, 5, Some(20)),            // 2
        approved(3, 2, 5, Some(30)),            // 3
        allowed(),                              // 4
        claimed(HELD, 1, 50),                   // 5
        reported(HELD, 1),                      // 6
        repeated(7),                            // 7
        submitted(FREE, Phase::Allowed, 0, 0),  // 8
        claimed(FREE, 2, 60),                   // 9
        doubted(FREE, 2),                       // 10
        claimed(FREE, 3, 61),                   // 11
        reported(FREE, 3),                      // 12
    ]
}

/// Gives each step its position.
pub(crate) fn leaves(steps: &[Step]) -> Vec<Leaf> {
    let mut leaves: Vec<Leaf> = Vec::new();
    for (sequence, Step { intent, actor, body }) in (0..).zip(steps) {
        let before = leaves.iter().rfind(|leaf| leaf.intent.is_some() && leaf.intent == *intent);
        leaves.push(Leaf {
            version: 2,
            sequence,
            index: LogIndex(100 + sequence),
            position: 0,
            time: LogTime(1_000 * (1 + sequence)),
            namespace: NamespaceId::DEFAULT,
            actor: *actor,
            intent: *intent,
            body: body.clone(),
            previous: before.map(|leaf| leaf.sequence),
        });
    }
    leaves
}

pub(crate) fn bytes(leaves: &[Leaf]) -> Vec<Vec<u8>> {
    leaves.iter().map(encode).collect()
}

/// A node's key, by its seed.
pub(crate) struct Node(pub(crate) u8, pub(crate) &'static str);

impl Node {
    fn key(&self) -> SigningKey {
        SigningKey::of_seed(&[self.0; 32])
    }

    pub(crate) fn verifier(&self) -> VerifierKey {
        VerifierKey { name: self.1.into(), public: self.key().public() }
    }

    /// The key list of a verifier who trusts this node alone, from the first leaf on.
    pub(crate) fn keys(&self) -> String {
        let key = LogKey { key: self.verifier(), since: 0, until: None };
        LogKeys::new(vec![key]).expect("one key").to_string()
    }

    /// The signed head of the tree with these leaves.
    pub(crate) fn sign(&self, leaves: &[Vec<u8>]) -> Note {
        let edge = edge(leaves);
        let text =
            Checkpoint { origin: self.1.into(), size: edge.size(), root: edge.root() }.text();
        let (key, bytes) = (self.verifier().id(), self.key().sign(&text).to_vec());
        Note { signatures: vec![NoteSignature { name: self.1.into(), key, bytes }], text }
    }
}

fn edge(leaves: &[Vec<u8>]) -> Edge {
    let mut edge = Edge::new();
    leaves.iter().for_each(|leaf| edge.append(leaf_hash(leaf), &mut |_, _| {}));
    edge
}

/// An export from a leaf on.
pub(crate) fn export(leaves: &[Vec<u8>], from: usize, note: &Note) -> String {
    let head = ExportHead { before: edge(&leaves[..from]), to: leaves.len() as u64 };
    let lines = (0..).zip(leaves).skip(from);
    let lines = lines.map(|(sequence, leaf)| ExportedLeaf::of(sequence, leaf.clone()).to_string());
    let lines: Vec<String> = [head.to_string()].into_iter().chain(lines).collect();
    format!("{}\n{CHECKPOINT_LINE}\n{note}", lines.join("\n"))
}

/// A receipt of some leaves, in this order.
pub(crate) fn receipt(leaves: &[Vec<u8>], shown: &[u64], note: &Note) -> String {
    let tree = Tree(leaves.iter().map(|leaf| leaf_hash(leaf)).collect());
    let proven = shown.iter().map(|sequence| {
        let proof = inclusion_proof(*sequence, leaves.len() as u64, &tree).expect("it is there");
        let bytes = leaves[usize::try_from(*sequence).expect("a small log")].clone();
        ProvenLeaf { sequence: *sequence, bytes, proof }
    });
    Receipt { leaves: proven.collect(), note: note.clone() }.to_string()
}

/// Nodes that are computed from all leaves.
struct Tree(Vec<Hash>);

impl Nodes for Tree {
    type Error = Infallible;

    fn node(&self, level: u8, index: u64) -> Result<Hash, Infallible> {
        let width = 1 << level;
        let begin = usize::try_from(index).expect("a small log") * width;
        let mut edge = Edge::new();
        self.0[begin..begin + width].iter().for_each(|leaf| edge.append(*leaf, &mut |_, _| {}));
        Ok(edge.root())
    }
}
