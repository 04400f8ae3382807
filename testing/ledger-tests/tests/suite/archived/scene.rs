//! A varied history, and a leader that archives it to memory.

use std::ops::RangeInclusive;
use std::sync::Arc;

use ledger::decide;
use ledger::forms::archive::{ArchiveCommand, Bundle, Fetched, IntentSegment, ObjectRef};
use ledger::forms::audit::{Checkpoint, EndorseKey, KeepCheckpoint, SigningKey, origin};
use ledger::forms::intents::{Label, Labels};
use ledger::forms::retention::Redact;
use ledger::forms::{Command, Envelope, Fault, Reply};
use ledger::query;
use ledger::query::archive::{self, Draft, View};
use serde_json::{Value, json};
use types::Feature;
use types::codec::{decode, encode};
use types::*;

use crate::support::worker::token;
use crate::support::{ADMIN, NS, Node, accepted, word};

/// In every payload, and the name of every run.
pub(super) const WORD: &str = "Zebulon";

const GATES: &str = "gates:
  - { name: crm, resource: crm, policies: [{ require_approval_over: 1 }] }
  - { name: mails, resource: mail, policies: [{ block_if_terms: [zebulon] }] }
";
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

pub(super) struct Scene {
    pub(super) node: Node,
    pub(super) bucket: Fetched,
    pub(super) agent: KeyId,
    pub(super) person: KeyId,
    worker: KeyId,
    /// The oldest intent, which stays held.
    pub(super) held: IntentId,
    /// It was revised throughout the history, judged by another gate, and carried out.
    pub(super) long: IntentId,
}

impl Scene {
    /// Each round writes about 130 leaves. In the end, all pins have run out.
    pub(super) fn new(rounds: usize) -> Self {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Archive.level()));
        let agent = node.register("bot", Role::Agent, None);
        let person = node.register("rita", Role::Reviewer, None);
        let worker = node.register("hand", Role::Worker, None);
        let (held, long) = (IntentId(0), IntentId(0));
        let mut scene = Self { node, bucket: Fetched::new(), agent, person, worker, held, long };
        (scene.held, scene.long) = (scene.submit(2), scene.submit(3));
        for round in 0..rounds {
            if round % 2 == 0 {
                let reply = scene.node.revise(ADMIN, scene.long, &payload(round + 4));
                assert!(matches!(reply, Reply::Revised(_)), "{reply:?}");
            }
            scene.round(round);
        }
        scene.node.apply_policies(&[("gates.yaml", &GATES.replace("name: crm", "name: sales"))]);
        scene.node.revise(ADMIN, scene.long, &payload(50));
        scene.approve(scene.long);
        scene.carry_out(scene.long);
        scene.fill(256);
        scene.node.pass(100 * DAY_MS);
        scene.sign();
        scene
    }

    fn round(&mut self, round: usize) {
        let allowed = self.submit(1);
        let [approved, rejected] = [100, 101].map(|records| self.submit(records + 2 * round));
        self.node.wait_ms(10);
        self.fill(115);
        self.node.wait_ms(10);
        self.approve(approved);
        self.node.reject(self.person, rejected);
        self.carry_out(approved);
        self.carry_out(allowed);
        self.redact(allowed);
        let other = self.node.register(&format!("other-{round}"), Role::Agent, None);
        self.node.set_status(other, AgentStatus::Suspended);
        self.node.apply_policies(&[("gates.yaml", &format!("{GATES}# {round}\n"))]);
    }

    fn submit(&mut self, records: usize) -> IntentId {
        let envelope = self.submission("crm", records);
        accepted(&self.node.commit(&[envelope])[0])
    }

    /// Blocked intents in one log entry, so that they share the rows of their terms.
    pub(super) fn fill(&mut self, count: usize) {
        let envelopes: Vec<_> = (0..count).map(|_| self.submission("mail", 1)).collect();
        assert_eq!(word(&self.node.commit(&envelopes)[0]), "blocked");
    }

    fn submission(&mut self, resource: &str, records: usize) -> Envelope {
        let (payload, expiry) = (payload(records), 1_000 * DAY_MS);
        let request = json!({ "resource": resource, "payload": payload, "expires_in_ms": expiry });
        let mut submit = self.node.submission(&request);
        let fingerprints = vec![Label::Run(WORD).fingerprint()];
        submit.address = Some(std::net::IpAddr::from([192, 0, 2, 7]).into());
        submit.labels = Some(Box::new(Labels { fingerprints, run: Some(WORD.into()) }));
        self.node.envelope(Some(self.agent), Command::Submit(Box::new(submit)))
    }

    fn approve(&mut self, id: IntentId) -> Reply {
        self.node.approve(self.person, id, Some(self.node.head(id).approval.digest))
    }

    fn carry_out(&mut self, id: IntentId) {
        let order = self.node.order_for(self.worker, id, 60_000).id;
        self.node.report_order(None, order, Some(token(order)), true);
        assert_eq!(self.node.head(id).phase, Phase::Succeeded);
    }

    pub(super) fn redact(&mut self, intent: IntentId) {
        let redact = Redact { intent, reason: "request 17".into(), salt: Salt([9; 32]) };
        let reply = self.node.send(Some(ADMIN), Command::Redact(redact));
        assert!(matches!(reply, Reply::Redacted(_)), "{reply:?}");
    }

    pub(super) fn sign(&mut self) {
        let key = SigningKey::of_seed(&[7; 32]);
        self.node.tick();
        self.node.send(None, Command::EndorseKey(EndorseKey { public: key.public() }));
        let cluster = query::cluster(&self.node.state).unwrap().unwrap();
        let (size, root) = query::tree(&self.node.state).unwrap();
        let text = Checkpoint { origin: origin(&cluster), size, root: root.0 }.text();
        let keep = KeepCheckpoint { size, root, signature: key.sign(&text) };
        assert_eq!(self.node.send(None, Command::KeepCheckpoint(Box::new(keep))), Reply::Done);
    }

    /// Seals all signed tiles, each as a segment, and moves 50 intents at a time.
    pub(super) fn archive(&mut self) {
        let signed = query::checkpoint(&self.node.state).unwrap().unwrap().size;
        let sealed_to = archive::state(&self.node.state).unwrap().sealed_to;
        for from in (sealed_to..signed - 256).step_by(256) {
            self.store(archive::draft_seal(&self.node.state, from..from + 256).unwrap());
        }
        let now = self.node.now;
        while let Some((ids, _)) = archive::next_range(&self.node.state, NS, now, 50).unwrap() {
            self.rewrite(&ids);
        }
        assert_eq!(query::head(&self.node.state, NS, self.long), Ok(None));
    }

    pub(super) fn rewrite(&mut self, ids: &RangeInclusive<IntentId>) {
        let add = archive::movable(&self.node.state, NS, ids.clone(), self.node.now).unwrap();
        self.store(self.read(|view| archive::draft_move(view, NS, ids.clone(), add.clone())).0);
    }

    pub(super) fn recall(&mut self, id: IntentId) {
        let find = |_: &IntentSegment, id| Ok(self.bundle(id));
        let commands = decide::recalls(&self.node.state, NS, &[id], find).unwrap();
        commands.into_iter().for_each(|command| self.propose(command));
    }

    pub(super) fn bundle(&self, id: IntentId) -> Option<Bundle> {
        self.read(|view| Ok(view.bundle(NS, id)?.cloned())).0
    }

    /// Reads with a cold cache. Returns the number of fetched objects too.
    pub(super) fn read<T>(&self, read: impl Fn(&View<'_>) -> Result<T, Fault>) -> (T, usize) {
        let mut fetched = Fetched::new();
        loop {
            let view = View::new(&self.node.state, &fetched);
            let (result, missed) = (read(&view), view.missed());
            if missed.is_empty() {
                return (result.unwrap(), fetched.len());
            }
            assert!(result.is_err(), "it answered without {missed:?}");
            fetched.extend(missed.iter().map(|one| (one.hash, self.bucket[&one.hash].clone())));
        }
    }

    fn store(&mut self, draft: Draft) {
        let stored = draft.object.as_ref().map(encode).map(|bytes| {
            let hash = Digest::of(&bytes);
            self.bucket.insert(hash, Arc::new(decode(&bytes, "object").unwrap()));
            ObjectRef { name: self.node.draw().to_string(), hash, bytes: 1, key: [0; 32] }
        });
        self.propose(draft.command(stored));
    }

    fn propose(&mut self, command: ArchiveCommand) {
        let mut envelope = self.node.envelope(None, Command::Archive(Box::new(command)));
        envelope.namespace = NamespaceId::CLUSTER;
        assert_eq!(self.node.commit(&[envelope]), [Reply::Done]);
    }
}

fn payload(records: usize) -> Value {
    json!({ "records": Vec::from_iter((0..records).map(|id| json!({ "id": id, "name": WORD }))) })
}
