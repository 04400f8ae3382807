//! The real ledger in memory, with a clock that the test moves.
//!
//! Invariant: state changes only by the commands that a gate would commit, so a test cannot pass
//! by a rule that works differently in production.

use std::collections::BTreeMap;

use gate::{Acting, Candidates, History, Nominator};
use ledger::forms::access::{AgentRow, RegisterAgent};
use ledger::forms::cluster::{Bootstrap, FirstKey};
use ledger::forms::intents::Identities;
use ledger::forms::people::{ChangeGroup, GroupRow};
use ledger::forms::rules::{ApplyPolicies, PolicySet};
use ledger::forms::{BatchHeader, Command, Envelope, Fault, Reply, encode_batch, encode_command};
use ledger::query::{self, MapState, Roster};
use ledger::session::Session;
use payloads::text::person_name;
use policy::{Facts, GroupNeed};
use policy_compiler::test_file::{Cast, TestAgent};
use types::levels::FEATURE_LEVEL;
use types::{
    AgentId, Digest, IntentId, KeyId, LogIndex, LogTime, NamespaceId, NodeId, Proposal, Role,
};

/// Where every test happens.
pub(super) const NAMESPACE: NamespaceId = NamespaceId::DEFAULT;

const ADMIN: u64 = 1;

/// Why a step could not be carried out.
#[derive(Debug)]
pub(super) struct StepError(pub(super) String);

impl From<Fault> for StepError {
    fn from(fault: Fault) -> Self {
        Self(fault.to_string())
    }
}

/// One ledger.
pub(super) struct Sandbox {
    pub(super) state: MapState,
    now: LogTime,
    entries: u64,
    last_id: u64,
    /// Agents and reviewers by name. The key of each has the number of its id.
    principals: BTreeMap<String, AgentRow>,
}

impl Sandbox {
    /// A ledger with these policies in force, and with these agents and groups.
    pub(super) fn new(set: &PolicySet, cast: &Cast, now: LogTime) -> Result<Self, StepError> {
        let (state, principals) = (MapState::default(), BTreeMap::new());
        let mut sandbox = Self { state, now, entries: 0, last_id: ADMIN, principals };
        let (cluster_id, admin) = ("0".repeat(32), first_key(ADMIN, "policy test"));
        let first = Bootstrap { cluster_id, admin, node: None, level: Some(FEATURE_LEVEL) };
        sandbox.send(None, Command::Bootstrap(first))?;
        for (name, agent) in &cast.agents {
            sandbox.register(name, Role::Agent, agent.clone())?;
        }
        for (name, members) in &cast.groups {
            let members =
                members.iter().map(|name| Ok(sandbox.principal(name, Role::Reviewer)?.id));
            let mut members = members.collect::<Result<Vec<_>, StepError>>()?;
            members.sort_unstable();
            members.dedup();
            let group = GroupRow {
                name: name.clone(),
                members,
                claims: Vec::new(),
                claims_max_age_seconds: None,
            };
            let command = Command::ChangeGroup(Box::new(ChangeGroup::Set(group)));
            sandbox.administer(&format!("the group `{name}`"), command)?;
        }
        let (sources, compiled) = (Vec::new(), set.clone());
        let apply = ApplyPolicies { if_version: None, sources, compiled, origin: None };
        sandbox.administer("the policies", Command::ApplyPolicies(Box::new(apply)))?;
        Ok(sandbox)
    }

    pub(super) fn now(&self) -> LogTime {
        self.now
    }

    /// A number that nothing else in this ledger has.
    pub(super) fn new_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// The principal of this name. A new one is registered with this role.
    pub(super) fn principal(&mut self, name: &str, role: Role) -> Result<AgentRow, StepError> {
        match self.principals.get(name) {
            Some(known) => Ok(known.clone()),
            None => self.register(name, role, TestAgent::default()),
        }
    }

    /// Finds the approvers that data names, as a gate does. A name that the test has not given to
    /// anybody, or to a group, becomes that of a new reviewer.
    pub(super) fn find_approvers(
        &mut self,
        set: &PolicySet,
        agent: AgentId,
        proposal: &Proposal,
        facts: &mut Facts,
    ) -> Result<(), StepError> {
        for name in facts.nominations().flat_map(|one| &one.names) {
            let is_known = Roster::new(&self.state, NAMESPACE).group(name)?.is_some()
                || self.principals.keys().any(|known| person_name(known) == person_name(name));
            if !is_known {
                self.register(name, Role::Reviewer, TestAgent::default())?;
            }
        }
        let intent = Nominator { agent, proposal, history: &History::default() };
        Candidates::new(NAMESPACE)
            .complete(&self.state, set, intent, facts)
            .map_err(|error| StepError(error.to_string()))
    }

    /// The names of the people and groups who can give an approval.
    pub(super) fn names_in(&self, need: &GroupNeed) -> Vec<String> {
        let people = self.principals.iter().filter(|(_, row)| need.people().contains(&row.id));
        people.map(|(name, _)| name).chain(need.groups()).cloned().collect()
    }

    /// What a gate would tell the ledger about a person who approves an intent.
    pub(super) fn identities(
        &self,
        person: AgentId,
        intent: IntentId,
    ) -> Result<Identities, StepError> {
        let acting = Acting { namespace: NAMESPACE, person, key: KeyId(person.0), delegator: None };
        acting.who(&self.state, Some(intent)).map_err(|error| StepError(error.to_string()))
    }

    /// Moves the clock, and processes everything at the time when it falls due.
    pub(super) fn advance(&mut self, to: LogTime) -> Result<(), StepError> {
        while let Some(due) = query::next_due(&self.state)?.filter(|due| *due <= to) {
            self.now = self.now.max(due);
            let reply = self.send(None, Command::Tick)?;
            if !matches!(reply, Reply::Ticked { .. }) {
                return Err(unexpected(&reply));
            }
        }
        self.now = to;
        Ok(())
    }

    /// Commits one command of a principal, or of the gate itself.
    pub(super) fn send(
        &mut self,
        by: Option<AgentId>,
        command: Command,
    ) -> Result<Reply, StepError> {
        self.entries += 1;
        let envelope = Envelope {
            request: u128::from(self.entries).to_be_bytes(),
            credential: by.map(|id| KeyId(id.0)),
            namespace: NAMESPACE,
            request_key: None,
            command,
        };
        let header = BatchHeader { level: FEATURE_LEVEL, time: self.now, proposer: NodeId(1) };
        let entry = encode_batch(&header, &[encode_command(&envelope)]);
        let mut session = Session::open(&self.state)?;
        let reply = session.apply(LogIndex(self.entries), &entry)?.pop();
        let writes = session.finish()?;
        self.state.write(&writes);
        reply.ok_or_else(|| StepError("the ledger gave no reply".into()))
    }

    fn register(
        &mut self,
        name: &str,
        role: Role,
        agent: TestAgent,
    ) -> Result<AgentRow, StepError> {
        let command = Command::RegisterAgent(Box::new(RegisterAgent {
            first: first_key(self.new_id(), name),
            owner: agent.owner,
            framework: agent.framework,
            risk_tier: agent.risk_tier.unwrap_or_else(|| "standard".into()),
            role,
            allowed_policies: Vec::new(),
            allowed_destinations: Vec::new(),
            metadata: agent.metadata,
            open: false,
            // A test says in each submit whether its user is verified.
            verifies_users: Some(true),
        }));
        match self.administer(&format!("`{name}`"), command)? {
            Reply::Agent(row) => {
                self.principals.insert(name.into(), (*row).clone());
                Ok(*row)
            }
            other => Err(unexpected(&other)),
        }
    }

    fn administer(&mut self, what: &str, command: Command) -> Result<Reply, StepError> {
        match self.send(Some(AgentId(ADMIN)), command)? {
            Reply::Refused(refusal) => Err(StepError(format!("cannot set up {what}: {refusal}"))),
            reply => Ok(reply),
        }
    }
}

/// The error for a reply that the command should never get.
pub(super) fn unexpected(reply: &Reply) -> StepError {
    StepError(format!("the ledger gave an unexpected reply, which is a bug in qgate: {reply:?}"))
}

fn first_key(id: u64, name: &str) -> FirstKey {
    let key_hash = Digest::of(&id.to_be_bytes());
    FirstKey { agent: AgentId(id), name: name.into(), key: KeyId(id), key_hash }
}
