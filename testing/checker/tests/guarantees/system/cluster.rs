//! Upgrades, backups and restores, as an operator and a node carry them out.

use std::collections::BTreeMap;
use std::sync::Arc;

use ledger::forms::cluster::{CopyOf, NewNode, RestoreCluster, RestoreOptions};
use ledger::forms::{Command, Reply};
use ledger::query;
use memory_log::State;
use types::levels::FEATURE_LEVEL;
use types::{DelegationId, FreezeId, LogTime, NodeId, Salt, StandingId};

use super::setup::start_gate;
use super::views::phase;
use super::{NS, Principals, Submitted, System, accepted, answered};
use crate::scenario::*;

/// The log indexes that a restore skips, besides one for each millisecond of its copy's age.
const SKIPPED_INDEXES: u64 = 1 << 36;

/// A copy of the state, and what everybody around the gate knew when it was made.
#[derive(Clone)]
pub(super) struct Backup {
    state: State,
    principals: Arc<Principals>,
    policy: Policy,
    intents: BTreeMap<Name, Submitted>,
    standing: BTreeMap<Name, (StandingId, LogTime)>,
    delegations: Vec<DelegationId>,
    freeze: Option<FreezeId>,
    leaves: usize,
}

impl System {
    pub(super) async fn operate(&mut self, operation: Operation) -> Option<()> {
        let (gate, admin) = (&self.gate, &self.principals.admin);
        match operation {
            Operation::Upgrade => {
                (self.query(|state| query::feature_level(state)) < FEATURE_LEVEL).then_some(())?;
                let raised = accepted(gate.raise_feature_level(admin, FEATURE_LEVEL, None).await);
                raised.expect("an admin may raise the level");
                self.emit(Event::Upgraded)
            }
            Operation::BackUp => {
                self.backup = Some(self.copy());
                self.emit(Event::BackedUp)
            }
            Operation::Restore => self.restore(),
            Operation::TakeOver => self.take_over().await,
            Operation::EndPrecaution => {
                accepted(gate.end_precaution(admin, None).await)?;
                self.emit(Event::PrecautionEnded)
            }
        }
    }

    fn copy(&self) -> Backup {
        Backup {
            state: self.log.state.read().clone(),
            principals: self.principals.clone(),
            policy: self.policy.clone(),
            intents: self.intents.clone(),
            standing: self.standing.clone(),
            delegations: self.delegations.clone(),
            freeze: self.freeze,
            leaves: self.audit.len(),
        }
    }

    /// The restore takes a second, and so does the start of its node.
    fn restore(&mut self) -> Option<()> {
        let from = if self.backup.is_some() { CopyOf::Backup } else { CopyOf::Node };
        let copy = self.backup.clone().unwrap_or_else(|| self.copy());
        let age = (self.time_in(1).0 - copy.state.now.0) / 1_000;
        self.go_back_to(copy);
        self.emit(Event::ClusterLost);

        let mut digests = BTreeMap::new();
        for name in Vec::from_iter(self.intents.keys().copied()) {
            let (head, intent) = (self.head(name)?, self.intents.get_mut(&name)?);
            digests.insert(name, head.approval.digest);
            // Agents and workers outlive the cluster, and its executor does not.
            if intent.request.resource != Resource::Payout || !phase(&head).is_running() {
                intent.orphaned = head.execution;
            }
        }
        self.write_restore(from);
        let views = digests.keys().filter_map(|name| self.view(*name)).collect();
        digests.retain(|name, old| self.head(*name).is_some_and(|new| new.approval.digest == *old));
        self.emit(Event::Restored { age, views, same_digests: digests.into_keys().collect() });
        self.at_bank(|bank| bank.is_cut_off = true);
        self.wait(1)
    }

    /// Replaces the cluster with a new node that has this copy and the old data key.
    fn go_back_to(&mut self, copy: Backup) {
        let Backup { state, principals, policy, intents, standing, delegations, freeze, leaves } =
            copy;
        let leader = NodeId(self.log.state.read().leader.0 + 1);
        let cluster_id = format!("{:032x}", leader.0);
        let state = State { leader, cluster_id, now: self.time_in(1), ..state };
        self.earlier_kinds = self.kinds();
        (self.gate, self.log) = start_gate(state, self.gate.settings().data_key.clone());
        self.gate.read_lookups_with(self.target.clone());
        (self.principals, self.policy, self.intents) = (principals, policy, intents);
        (self.standing, self.delegations, self.freeze) = (standing, delegations, freeze);
        self.audit.truncate(leaves);
    }

    /// Applies the entries that `replica` writes into the data of a restored node.
    fn write_restore(&self, from: CopyOf) {
        let mut state = self.log.state.write();
        let restore = RestoreCluster {
            cluster_id: state.cluster_id.clone(),
            node: NewNode { id: state.leader, incarnation: [0; 16] },
            from,
            last_index: state.applied.index,
            by: "an operator".into(),
            reason: "the site is lost".into(),
            salt: Salt([0; 32]),
            options: Some(RestoreOptions::default()),
        };
        state.applied.index.0 += SKIPPED_INDEXES + (state.now.0 - state.applied.time.0);
        drop(state);
        assert_eq!(self.log.apply_own(NS, Command::RestoreCluster(Box::new(restore))), Reply::Done);
        while self.log.apply_own(NS, Command::DoubtAll) == (Reply::Ticked { more: true }) {}
    }

    /// A copy of a cluster that had not taken over has the freezes of both restores.
    async fn take_over(&mut self) -> Option<()> {
        self.executor().is_none().then_some(())?;
        for (_, id, _) in answered(self.gate.freeze_marks()) {
            if Some(id) != self.freeze {
                accepted(self.gate.unfreeze(&self.principals.admin, id, None, None).await);
            }
        }
        self.emit(Event::TookOver);
        self.at_bank(|bank| bank.is_cut_off = false);
        self.replace_executor().await.expect("the cluster has taken over");
        Some(())
    }
}
