//! The state from which histories start. It is prepared once, and copied for each history.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cluster_keys::seal::DataKey;
use cluster_log::Log as _;
use gate::keys::ApiKey;
use gate::{Caller, DocumentChecks, Gate, NewPrincipal, Settings};
use ledger::query;
use memory_log::{MemoryLog, State};
use types::{LogIndex, LogTime, Role};

use super::{Principals, System, Target, answered, kinds_in, yaml};
use crate::scenario::{Group, PeopleChange, Policy, Reviewer, STARTER};

/// The year 2100, so that a deadline which the gate compared with the wall clock would be noticed.
const START: LogTime = LogTime(4_102_444_800_000);

#[derive(Clone)]
pub(crate) struct Snapshot {
    state: State,
    kinds: BTreeSet<&'static str>,
    principals: Arc<Principals>,
    epoch: LogIndex,
    pub(crate) policy: Policy,
}

impl Snapshot {
    /// A new cluster at this feature level, with its people and destinations.
    pub(crate) async fn new(level: u32) -> Self {
        let (gate, log) = start_gate(State::new(START), DataKey::draw());
        let key = ApiKey::draw();
        answered(gate.bootstrap_at(level, &log.status().cluster_id, &key).await);
        let principals = Arc::new(register_everybody(&gate, &key).await);
        let destinations = yaml::DESTINATIONS.map(|(name, text)| (name.into(), text.into()));
        answered(gate.apply_destinations(&principals.admin, destinations.into(), None).await);
        let epoch = answered(gate.take_over().await);

        let policy = Policy::default();
        let (state, kinds) = (log.state.read().clone(), kinds_in(&log));
        let mut system = Self { state, kinds, principals, epoch, policy }.start();
        for group in [Group::Finance, Group::Security] {
            system.change_people(&PeopleChange::SetMembers(group, group.first_members())).await;
        }
        // A key that is as new as an intent counts as possibly made for approving it.
        system.wait(1);
        system.into_snapshot()
    }

    pub(crate) async fn with_policy(&self, policy: Policy) -> Self {
        let system = self.start();
        answered(system.send_policy(&policy).await);
        Self { policy, ..system.into_snapshot() }
    }

    pub(crate) fn start(&self) -> System {
        let (gate, log) = start_gate(self.state.clone(), DataKey::draw());
        let target = Arc::new(Target::default());
        gate.read_lookups_with(target.clone());
        System {
            gate,
            log,
            earlier_kinds: self.kinds.clone(),
            target,
            principals: self.principals.clone(),
            policy: self.policy.clone(),
            epoch: self.epoch,
            intents: BTreeMap::new(),
            standing: BTreeMap::new(),
            delegations: Vec::new(),
            freeze: None,
            backup: None,
            first_leaf: query::tree_size(&self.state.rows).expect("the state is readable"),
            audit: Vec::new(),
            events: Vec::new(),
        }
    }
}

impl System {
    fn into_snapshot(self) -> Snapshot {
        let (state, kinds) = (self.log.state.read().clone(), self.kinds());
        let Self { principals, epoch, policy, .. } = self;
        Snapshot { state, kinds, principals, epoch, policy }
    }
}

pub(super) fn start_gate(state: State, data_key: DataKey) -> (Arc<Gate>, Arc<MemoryLog>) {
    let node = state.leader;
    let log = MemoryLog::new(state);
    let settings = Settings {
        open_registration: false,
        data_key,
        documents: DocumentChecks::default(),
        witnesses: Vec::new(),
    };
    (Gate::new(log.clone(), node, settings), log)
}

async fn register_everybody(gate: &Gate, admin_key: &ApiKey) -> Principals {
    let admin = answered(gate.authenticate(admin_key.reveal()));
    let register = async |name: &str, role: Role, owner: Option<&str>| {
        register(gate, &admin, name, role, owner).await
    };
    let worker = register("worker", Role::Worker, None).await;
    let mut agents = vec![
        register("agent-0", Role::Agent, Some("Owner")).await,
        register("agent-1", Role::Agent, None).await,
    ];
    let mut reviewers = Vec::new();
    for who in Reviewer::ALL {
        let owner = (who == Reviewer::AnnAgain).then_some("Ann");
        reviewers.push(register(&format!("{who:?}"), Role::Reviewer, owner).await);
    }
    agents.push(reviewers[STARTER as usize].clone());
    Principals { admin, worker, agents, reviewers }
}

pub(super) async fn register(
    gate: &Gate,
    admin: &Caller,
    name: &str,
    role: Role,
    owner: Option<&str>,
) -> Caller {
    let principal = NewPrincipal {
        name: name.into(),
        owner: owner.map(String::from),
        framework: None,
        risk_tier: "standard".into(),
        role,
        allowed_policies: Vec::new(),
        allowed_destinations: Vec::new(),
        verifies_users: false,
        metadata: None,
        request_key: None,
    };
    let key = answered(gate.register(Some(admin), &principal).await).key;
    answered(gate.authenticate(key.reveal()))
}
