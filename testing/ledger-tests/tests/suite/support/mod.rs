//! A ledger in memory, driven with real commands, real policies and real facts.
#![allow(unreachable_pub, reason = "the tests have it as a module")]

pub mod crm;
pub mod decisions;
mod effects;
mod hints;
mod old_facts;
pub mod phone;
pub mod revising;
mod settings;
pub mod worker;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use ledger::forms::access::{RegisterAgent, SetAgentStatus};
use ledger::forms::cluster::{Bootstrap, FirstKey, NewNode};
use ledger::forms::execution::{AttemptEnd, Claim, ReportAttempt, TakeOver};
use ledger::forms::intents::{Approve, Head, Reject, ReplayGuard, Submit};
use ledger::forms::outward::{ApplyChannels, ApplyDestinations};
use ledger::forms::rules::{ApplyPolicies, PolicySet, SourceFile};
use ledger::forms::{BatchHeader, Command, Envelope, Refusal, Reply, encode_batch};
use ledger::query::{self, Direction, MapState, Read};
use ledger::session::Session;
use payloads::{Payload, Subject};
use policy_compiler::Engine;
use serde_json::Value;
use types::codec::encode;
use types::*;

pub use self::effects::untrue_no_effect;
pub use self::settings::*;

/// The `default` namespace, where everything here happens.
pub const NS: NamespaceId = NamespaceId::DEFAULT;
/// The admin's key.
pub const ADMIN: KeyId = KeyId(1);
/// Where log time begins.
pub const START: LogTime = LogTime(1_800_000_000_000);

/// The state of one node with a log that remembers every entry.
pub struct Node {
    pub state: MapState,
    pub entries: Vec<Vec<u8>>,
    pub now: LogTime,
    /// The leader.
    pub proposer: NodeId,
    /// What look-ups find, by their first key.
    pub records: BTreeMap<String, LookupResult>,
    next: u64,
}

impl Node {
    /// A cluster with its first admin.
    pub fn new() -> Self {
        Self::made_by(None)
    }

    /// A cluster that this node created.
    pub fn made_by(first: Option<NewNode>) -> Self {
        let mut node = Self {
            state: MapState::default(),
            entries: Vec::new(),
            now: START,
            proposer: NodeId(1),
            records: BTreeMap::new(),
            next: 100,
        };
        let admin = FirstKey {
            agent: AgentId(1),
            name: "admin".into(),
            key: ADMIN,
            key_hash: Digest::of(b"admin"),
        };
        let first = Bootstrap { cluster_id: "c".repeat(32), admin, node: first, level: None };
        assert_eq!(node.send(None, Command::Bootstrap(first)), Reply::Done);
        node
    }

    /// A cluster with these policies in force.
    pub fn with_policies(files: &[(&str, &str)]) -> Self {
        let mut node = Self::new();
        node.apply_policies(files);
        node
    }

    pub fn draw(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    /// Commits one entry of envelopes.
    pub fn commit(&mut self, envelopes: &[Envelope]) -> Vec<Reply> {
        let commands: Vec<Vec<u8>> = envelopes.iter().map(encode).collect();
        let header = BatchHeader { level: 1, time: self.now, proposer: self.proposer };
        self.entries.push(encode_batch(&header, &commands));
        let index = LogIndex(self.entries.len() as u64);
        let mut session = Session::open(&self.state).unwrap().checked();
        let replies = session.apply(index, self.entries.last().unwrap()).unwrap();
        let hinted = session.take_effects();
        let writes = session.finish().unwrap();
        hints::assert_new_work_is_hinted(&writes, &hinted);
        let first_leaf = query::tree_size(&self.state).unwrap();
        let held = query::held(&self.state, NS, None, Direction::Descending, 8).unwrap();
        let rows = |state: &_, id| (query::head(state, NS, id), query::preview(state, NS, id));
        let before: Vec<_> = held.iter().map(|id| rows(&self.state, *id)).collect();
        self.state.write(&writes);
        // The queue of a node follows the leaves.
        for (id, before) in held.into_iter().zip(before) {
            if before != rows(&self.state, id) {
                let leaves = first_leaf..query::tree_size(&self.state).unwrap();
                let changed = query::intents_changed(&self.state, NS, leaves).unwrap();
                assert!(changed.is_none_or(|all| all.contains(&id)), "{id} changed without a leaf");
            }
        }
        replies
    }

    pub fn envelope(&mut self, key: Option<KeyId>, command: Command) -> Envelope {
        let mut request = [0; 16];
        request[8..].copy_from_slice(&self.draw().to_be_bytes());
        Envelope { request, credential: key, namespace: NS, request_key: None, command }
    }

    pub fn send(&mut self, key: Option<KeyId>, command: Command) -> Reply {
        let envelope = self.envelope(key, command);
        self.commit(&[envelope]).remove(0)
    }

    /// Registers a principal whose key has the same number as its id.
    pub fn register(&mut self, name: &str, role: Role, owner: Option<&str>) -> KeyId {
        let id = self.draw();
        let first = FirstKey {
            agent: AgentId(id),
            name: name.into(),
            key: KeyId(id),
            key_hash: Digest::of(name.as_bytes()),
        };
        let command = Command::RegisterAgent(Box::new(RegisterAgent {
            first,
            owner: owner.map(Into::into),
            framework: None,
            risk_tier: "standard".into(),
            role,
            allowed_policies: vec![],
            allowed_destinations: vec![],
            metadata: None,
            open: false,
            verifies_users: None,
        }));
        assert!(matches!(self.send(Some(ADMIN), command), Reply::Agent(_)));
        KeyId(id)
    }

    pub fn apply_policies(&mut self, files: &[(&str, &str)]) -> Reply {
        let sources: Vec<policy_compiler::SourceFile> = files
            .iter()
            .map(|(name, text)| policy_compiler::SourceFile {
                name: (*name).into(),
                bytes: text.as_bytes().to_vec(),
            })
            .collect();
        let compiled = policy_compiler::compile(&sources).unwrap().set;
        let sources =
            sources.into_iter().map(|f| SourceFile { name: f.name, bytes: f.bytes }).collect();
        let command = Command::ApplyPolicies(Box::new(ApplyPolicies {
            if_version: None,
            sources,
            compiled,
            origin: None,
        }));
        self.send(Some(ADMIN), command)
    }

    pub fn engine(&self) -> Engine {
        let head = query::policy_head(&self.state, NS).unwrap();
        match head {
            Some(head) => Engine::new(self.state.compiled(NS, head.version).unwrap(), head.version),
            None => Engine::new(Arc::new(PolicySet::empty()), 0),
        }
    }

    /// A submit of `{resource, payload, …}` with facts for the version in force.
    pub fn submission(&mut self, request: &Value) -> Submit {
        let payload = Payload::Json(request["payload"].clone());
        let text = |field: &str| request[field].as_str().map(str::to_owned);
        let proposal = Proposal {
            destination: text("resource").unwrap(),
            action: text("resource").unwrap(),
            trigger: text("trigger"),
            policy: text("policy"),
            payload_kind: payload.kind(),
            payload_digest: payload.digest(),
            payload_type: None,
            record_count_claim: request["recordCount"].as_u64(),
            value_usd_micros: None,
            sensitivity_tags: vec![],
            idempotency_key: text("idempotency_key"),
            on_behalf_of: text("on_behalf_of"),
            expires_in_ms: request["expires_in_ms"].as_u64().unwrap_or(3_600_000),
            metadata: None,
            profile: None,
            peer_spelling: false,
            undoes: None,
            on_behalf_of_verified: request["on_behalf_of_verified"].as_bool(),
        };
        let id = self.draw();
        Submit {
            intent: IntentId(id),
            request_digest: Digest::of(&id.to_be_bytes()),
            salt: Salt([7; 32]),
            payload: payload.canonical_bytes().map(|bytes| bytes.into_owned()),
            facts: self.facts(&proposal, &payload, false),
            shadow: self.shadow_facts(&proposal, &payload),
            proposal,
            joins: request["join"].as_bool(),
            claim: None,
            refuses_twins: request["refuses_twins"].as_bool(),
            continues: None,
            run_start: None,
            labels: None,
            identity: None,
            address: request["address"].as_str().map(|text| text.parse::<IpAddr>().unwrap().into()),
            repeats: None,
            context: request.get("context").map(Value::to_string),
            trace: request["traceparent"].as_str().and_then(TraceContext::parse),
        }
    }

    pub fn submit(&mut self, key: KeyId, request: &Value) -> Reply {
        let submit = self.submission(request);
        self.send(Some(key), Command::Submit(Box::new(submit)))
    }

    /// Approves with fresh facts when they are asked for, as the gate does.
    pub fn approve(&mut self, key: KeyId, intent: IntentId, digest: Option<Digest>) -> Reply {
        self.approve_with(key, intent, digest, None)
    }

    pub fn approve_with(
        &mut self,
        key: KeyId,
        intent: IntentId,
        digest: Option<Digest>,
        guard: Option<&ReplayGuard>,
    ) -> Reply {
        let command = |facts| {
            Command::Approve(Box::new(Approve {
                intent,
                digest,
                facts,
                reason: None,
                guard: guard.cloned(),
                on_behalf_of: None,
                who: None,
                channel: None,
            }))
        };
        let reply = self.send(Some(key), command(None));
        if !matches!(reply, Reply::FactsNeeded { .. }) {
            return reply;
        }
        let facts = self.facts_of(intent);
        self.send(Some(key), command(Some(facts)))
    }

    /// Facts of a stored intent for the version in force.
    pub fn facts_of(&self, intent: IntentId) -> policy::Facts {
        let head = self.head(intent);
        let content = query::content(&self.state, NS, intent, head.revision).unwrap();
        let bytes = query::payload(&self.state, NS, intent, head.revision).unwrap();
        let payload = Payload::Json(serde_json::from_slice(&bytes.unwrap()).unwrap());
        self.facts(&content.proposal, &payload, false)
    }

    /// The same with this payload, whose `before` was read at the target.
    pub fn facts_with_rows(&self, intent: IntentId, payload: Value) -> policy::Facts {
        let revision = self.head(intent).revision;
        let content = query::content(&self.state, NS, intent, revision).unwrap();
        self.facts(&content.proposal, &Payload::Json(payload), true)
    }

    fn shadow_facts(&self, proposal: &Proposal, payload: &Payload) -> Option<Box<policy::Facts>> {
        let inputs = payloads::Inputs { now: self.now, ..Default::default() };
        let subject =
            Subject { namespace: NS, proposal, payload, metadata: None, has_rows: false, inputs };
        let facts = self.engine().shadow_facts(&subject, None)?;
        Some(Box::new(old_facts::at_level(facts, &self.state)))
    }

    pub fn facts(&self, proposal: &Proposal, payload: &Payload, has_rows: bool) -> policy::Facts {
        let settings = query::settings_head(&self.state, NS).unwrap();
        let version = settings.destinations.map(|head| head.version);
        let set = version.map(|version| self.state.destinations(NS, version).unwrap());
        let serving = set.as_ref().and_then(|set| destination::serving(set, &proposal.destination));
        let declared = serving.and_then(|found| found.environment.clone());
        let engine = self.engine();
        let mut answers = Vec::new();
        let mut facts = loop {
            let inputs =
                payloads::Inputs { now: self.now, answers: &answers, ..Default::default() };
            let subject =
                Subject { namespace: NS, proposal, payload, metadata: None, has_rows, inputs };
            let facts = engine.facts_in(&subject, declared.as_deref());
            let Some(request) = facts.wanted().first().cloned() else { break facts };
            let result = self.records.get(&request.keys[0]).cloned();
            answers
                .push(LookupAnswer { request, result: result.unwrap_or(LookupResult::NotFound) });
        };
        facts.destinations_version = version;
        let path = serving.and_then(|found| found.order_by.as_deref());
        facts.order_key =
            path.map(|path| Digest::of(payload.key_at(path).unwrap_or_default().as_bytes()));
        old_facts::at_level(facts, &self.state)
    }

    /// Brings destinations into force.
    pub fn apply_destinations(&mut self, destinations: Vec<Destination>) -> Reply {
        let command = ApplyDestinations { if_version: None, destinations };
        self.send(Some(ADMIN), Command::ApplyDestinations(Box::new(command)))
    }

    /// Brings channels into force.
    pub fn apply_channels(&mut self, channels: Vec<Channel>) -> Reply {
        let command = ApplyChannels { if_version: None, channels };
        self.send(Some(ADMIN), Command::ApplyChannels(Box::new(command)))
    }

    /// An executor begins, and processes what another left open.
    pub fn take_over(&mut self) -> LogIndex {
        let mut begun = None;
        loop {
            let command = Command::TakeOver(TakeOver { node: NodeId(1), epoch: begun });
            match self.send(None, command) {
                Reply::TookOver { epoch, more: true } => begun = Some(epoch),
                Reply::TookOver { epoch, .. } => return epoch,
                other => panic!("no epoch: {other:?}"),
            }
        }
    }

    /// The executor claims, with fresh facts when they are asked for.
    pub fn claim(&mut self, epoch: LogIndex, intent: IntentId) -> Reply {
        let execution = ExecutionId(self.draw());
        self.claim_as(epoch, intent, execution)
    }

    /// The executor claims under this id; that of a waiting order begins it.
    pub fn claim_as(&mut self, epoch: LogIndex, intent: IntentId, execution: ExecutionId) -> Reply {
        let command = |facts| Command::Claim(Box::new(Claim { intent, execution, epoch, facts }));
        let reply = self.send(None, command(None));
        if !matches!(reply, Reply::FactsNeeded { .. }) {
            return reply;
        }
        let facts = self.facts_of(intent);
        self.send(None, command(Some(facts)))
    }

    /// The executor reports how an attempt ended.
    pub fn report_attempt(&mut self, execution: ExecutionId, ended: AttemptEnd) -> Reply {
        let why = (ended != AttemptEnd::Succeeded).then(|| "why".into());
        let report = ReportAttempt { execution, ended, result: Some("{}".into()), why };
        self.send(None, Command::ReportAttempt(Box::new(report)))
    }

    pub fn set_status(&mut self, agent: KeyId, status: AgentStatus) {
        let command = SetAgentStatus { agent: AgentId(agent.0), status };
        let reply = self.send(Some(ADMIN), Command::SetAgentStatus(command));
        assert!(matches!(reply, Reply::Agent(_)), "{reply:?}");
    }

    pub fn reject(&mut self, key: KeyId, intent: IntentId) -> Reply {
        let reason = Some("bad data".into());
        self.send(
            Some(key),
            Command::Reject(Reject {
                intent,
                digest: None,
                reason,
                guard: None,
                channel: None,
                requests_changes: None,
            }),
        )
    }

    pub fn tick(&mut self) -> Reply {
        self.send(None, Command::Tick)
    }

    pub fn wait_ms(&mut self, span: u64) {
        self.now = self.now.plus_ms(span);
    }

    /// Lets time pass, and processes all that is due then.
    pub fn pass(&mut self, span: u64) {
        self.wait_ms(span);
        while query::next_due(&self.state).unwrap().is_some_and(|at| at <= self.now) {
            self.tick();
        }
    }

    pub fn head(&self, intent: IntentId) -> Head {
        query::head(&self.state, NS, intent).unwrap().unwrap()
    }

    pub fn kinds(&self, intent: IntentId) -> Vec<&'static str> {
        let trail = query::trail(&self.state, NS, intent, None, 1_000).unwrap();
        trail.entries.iter().map(|(leaf, _)| leaf.body.kind()).collect()
    }
}

/// The state that a log gives, divided into sessions of this many entries.
pub fn replay(entries: &[Vec<u8>], session_length: usize) -> MapState {
    let mut state = MapState::default();
    for (number, chunk) in entries.chunks(session_length).enumerate() {
        let mut session = Session::open(&state).unwrap();
        for (offset, entry) in chunk.iter().enumerate() {
            let index = LogIndex((number * session_length + offset) as u64 + 1);
            session.apply(index, entry).unwrap();
        }
        let writes = session.finish().unwrap();
        state.write(&writes);
    }
    state
}

/// Leaves of these namespaces after a sequence, oldest first.
pub fn leaves(
    state: &dyn Read,
    namespaces: &[NamespaceId],
    after: Option<u64>,
    limit: usize,
) -> query::FoundLeaves {
    let search = query::LeafSearch {
        namespaces,
        terms: &[],
        intent: None,
        from: after.map_or(0, |after| after + 1),
        to: u64::MAX,
        order: Direction::Ascending,
        limit,
    };
    query::search(state, search).unwrap()
}

/// The id of an accepted intent.
pub fn accepted(reply: &Reply) -> IntentId {
    match reply {
        Reply::Submitted(head, _) => head.id,
        other => panic!("not accepted: {other:?}"),
    }
}

/// A short name for each reply.
pub fn word(reply: &Reply) -> String {
    match reply {
        Reply::Submitted(head, _) => head.phase.name().into(),
        Reply::Duplicate(_) => "duplicate".into(),
        Reply::Joined(open) => format!("joined {}", open.phase.name()),
        Reply::Revised(open) => format!("revision {}", open.revision),
        Reply::VoteRecorded { votes, required, .. } => format!("vote {votes} of {required}"),
        Reply::Approved { already, .. } => if *already { "already" } else { "approved" }.into(),
        Reply::Ended { phase, .. } => phase.name().into(),
        Reply::Refused(refusal) => format!("refused: {}", name_of(refusal)),
        Reply::Replayed(first) => format!("replayed {}", word(first)),
        Reply::PolicyChanged { .. } => "policy changed".into(),
        other => format!("{other:?}"),
    }
}

fn name_of(refusal: &Refusal) -> String {
    let debug = format!("{refusal:?}");
    debug.split([' ', '{', '(']).next().unwrap_or_default().to_owned()
}
