//! The commands of the archive. The checker's test `guarantees` mixes them into random histories.

mod commands;
mod pins;

use std::collections::BTreeMap;

use ledger::decide;
use ledger::forms::access::SetRole;
use ledger::forms::archive::{
    ArchiveCommand, AuditSegment, Bundle, IntentSegment, ObjectRef, SEAL_ALIGNMENT,
};
use ledger::forms::audit::{Checkpoint, EndorseKey, KeepCheckpoint, SigningKey, origin};
use ledger::forms::retention::Redact;
use ledger::forms::{Command, Envelope, Refusal, Reply};
use ledger::query::{self, archive};
use ledger::session::Session;
use serde_json::{Value, json};
use types::{AgentId, Digest, Feature, IntentId, KeyId, LogIndex, Role, Salt};

use crate::support::{ADMIN, NS, Node, accepted};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
const OUTDATED: Reply = Reply::Refused(Refusal::ArchiveOutdated);
const BLOCKING: &str = "gate: { default_policy: { block_if_terms: [zebulon] } }";

/// A ledger whose archive has a single intent segment.
struct Scene {
    node: Node,
    agent: KeyId,
    uploaded: BTreeMap<IntentId, Bundle>,
}

impl Scene {
    fn new(policy: &str) -> Self {
        let mut scene = Self::at_first_level(policy);
        scene.raise_level();
        scene
    }

    fn at_first_level(policy: &str) -> Self {
        let mut node = Node::with_policies(&[("gate.yaml", policy)]);
        let agent = node.register("bot", Role::Agent, None);
        node.send(None, Command::EndorseKey(EndorseKey { public: signing_key().public() }));
        Self { node, agent, uploaded: BTreeMap::new() }
    }

    fn raise_level(&mut self) {
        self.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Archive.level()));
    }

    fn submission(&mut self, request: &Value) -> Envelope {
        let submit = self.node.submission(request);
        self.node.envelope(Some(self.agent), Command::Submit(Box::new(submit)))
    }

    fn blocked(&mut self) -> IntentId {
        accepted(&self.node.submit(self.agent, &request("zebulon")))
    }

    fn redact(&mut self, intent: IntentId) -> Reply {
        let redact = Redact { intent, reason: "on request".into(), salt: Salt([9; 32]) };
        self.node.send(Some(ADMIN), Command::Redact(redact))
    }

    /// Adds and signs enough leaves to seal all earlier ones, and returns their segment.
    fn fill_segment(&mut self) -> AuditSegment {
        let node = &mut self.node;
        let size = query::tree_size(&node.state).unwrap();
        let end = size.next_multiple_of(SEAL_ALIGNMENT);
        let agent = AgentId(node.register(&format!("filler {end}"), Role::Agent, None).0);
        let roles = (size..end).zip([Role::Auditor, Role::Agent].into_iter().cycle());
        let changes = roles.map(|(_, role)| Command::SetRole(SetRole { agent, role }));
        let changes: Vec<_> = changes.map(|change| node.envelope(Some(ADMIN), change)).collect();
        node.commit(&changes);
        self.sign();
        let from = archive::state(&self.node.state).unwrap().sealed_to;
        AuditSegment { from, end, last_time: self.node.now, object: self.object() }
    }

    fn sign(&mut self) {
        let cluster = query::cluster(&self.node.state).unwrap().unwrap();
        let (size, root) = query::tree(&self.node.state).unwrap();
        let text = Checkpoint { origin: origin(&cluster), size, root: root.0 }.text();
        let signed = KeepCheckpoint { size, root, signature: signing_key().sign(&text) };
        assert_eq!(self.node.send(None, Command::KeepCheckpoint(Box::new(signed))), Reply::Done);
    }

    fn seal(&mut self) {
        let segment = self.fill_segment();
        let seal = ArchiveCommand::Seal { step: self.step(), segment, order_slots: Vec::new() };
        assert_eq!(self.send(&seal), Reply::Done);
    }

    /// Uploads all that can move, and returns the command that moves it.
    fn upload(&mut self) -> ArchiveCommand {
        let (first, last) = (IntentId(0), IntentId(1_000_000));
        let bundles = archive::movable(&self.node.state, NS, first..=last, self.node.now).unwrap();
        let old = archive::last_intent_segment(&self.node.state, NS).unwrap();
        let segment = IntentSegment {
            namespace: NS,
            first,
            last,
            version: old.map_or(0, |old| old.version),
            object: Some(self.object()),
            oldest_unredacted: None,
            has_stale_copies: false,
        };
        let intents = bundles.iter().map(|bundle| bundle.intent).collect();
        let digest = archive::digest(&bundles);
        self.uploaded.extend(bundles.into_iter().map(|bundle| (bundle.intent, bundle)));
        ArchiveCommand::Move { step: self.step(), segment, intents, digest }
    }

    fn move_all(&mut self) {
        let command = self.upload();
        assert_eq!(self.send(&command), Reply::Done);
    }

    fn recall_of(&self, intent: IntentId) -> ArchiveCommand {
        let find = |_: &IntentSegment, id: IntentId| Ok(self.uploaded.get(&id).cloned());
        decide::recalls(&self.node.state, NS, &[intent], find).unwrap().remove(0)
    }

    fn recall(&mut self, intent: IntentId) {
        assert_eq!(self.send(&self.recall_of(intent)), Reply::Done);
    }

    fn send(&mut self, command: &ArchiveCommand) -> Reply {
        self.node.send(None, Command::Archive(Box::new(command.clone())))
    }

    /// The reply, and whether nodes have to erase their files afterwards.
    fn send_for_erasure(&mut self, command: &ArchiveCommand) -> (Reply, bool) {
        let mut session = Session::open(self.node.state.clone()).unwrap();
        let reply = self.send(command);
        let entries = &self.node.entries;
        session.apply(LogIndex(entries.len() as u64), entries.last().unwrap()).unwrap();
        (reply, session.finish().unwrap().chores.erasure)
    }

    fn is_live(&self, intent: IntentId) -> bool {
        query::head(&self.node.state, NS, intent).unwrap().is_some()
    }

    fn step(&self) -> u64 {
        archive::state(&self.node.state).unwrap().step
    }

    fn object(&mut self) -> ObjectRef {
        let name = self.node.draw().to_string();
        ObjectRef { hash: Digest::of(name.as_bytes()), name, bytes: 1, key: [2; 32] }
    }
}

fn request(name: &str) -> Value {
    json!({ "resource": "crm", "payload": { "name": name } })
}

fn signing_key() -> SigningKey {
    SigningKey::of_seed(&[1; 32])
}
