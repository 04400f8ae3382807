//! Changes to the policy, to people and to freezes, and the passing of time.

use std::sync::Arc;
use std::time::Duration;

use gate::{DelegationTerms, FreezeRequest, GateError, GrantRequest, NewPolicies};
use ledger::forms::people::{ChangeGroup, GroupRow};
use ledger::forms::rules::SourceFile;
use ledger::forms::{Command, Reply};
use ledger::query;
use types::{AgentStatus, Feature, NamespaceId, Role};

use super::setup::register;
use super::{NS, System, accepted, answered};
use crate::scenario::*;

impl System {
    pub(super) async fn apply(&mut self, policy: Policy) -> Option<()> {
        // The gate refuses a policy whose groups are too small, or that needs a higher level.
        self.send_policy(&policy).await.ok()?;
        self.policy = policy.clone();
        self.emit(Event::PolicyChanged(policy))
    }

    pub(super) async fn send_policy(&self, policy: &Policy) -> Result<NewPolicies, GateError> {
        let file = SourceFile { name: "bank.yaml".into(), bytes: policy.to_string().into() };
        self.gate.apply_policies(&self.principals.admin, vec![file], None, None).await
    }

    pub(super) async fn change_people(&mut self, change: &PeopleChange) -> Option<()> {
        let (gate, principals) = (&self.gate, &self.principals);
        let admin = &principals.admin;
        let id = |who: Reviewer| principals.reviewers[who as usize].agent.id;
        match *change {
            PeopleChange::Suspend(who) => {
                accepted(gate.set_status(admin, id(who), AgentStatus::Suspended, None).await)?;
            }
            PeopleChange::Demote(who) => {
                accepted(gate.set_role(admin, id(who), Role::Auditor, None).await)?;
            }
            PeopleChange::Reinstate(who) => {
                accepted(gate.set_status(admin, id(who), AgentStatus::Active, None).await)?;
                accepted(gate.set_role(admin, id(who), Role::Reviewer, None).await)?;
            }
            PeopleChange::SetMembers(group, ref members) => {
                let row = GroupRow {
                    name: format!("{group:?}").to_lowercase(),
                    members: members.iter().copied().map(id).collect(),
                    claims: Vec::new(),
                    claims_max_age_seconds: None,
                };
                accepted(gate.change_group(admin, ChangeGroup::Set(row)).await)?;
            }
            PeopleChange::Delegate { from, to } => {
                let terms = self.delegation_to(to);
                let answer = gate.delegate(self.reviewer(from), terms, GrantRequest::default());
                let Reply::Delegation(row) = accepted(answer.await)? else { return None };
                self.delegations.push(row.id);
            }
            PeopleChange::Arrange { by, from, to, delay } => {
                self.query(|state| query::has_feature(state, Feature::ArrangedDelegations))
                    .then_some(())?;
                let (from, starts_at) = (Some(id(from)), Some(self.time_in(delay)));
                let terms = DelegationTerms { from, starts_at, ..self.delegation_to(to) };
                // The account is revoked at once, so that it never counts as an approver.
                let owner = format!("{by:?}");
                let arranger = register(gate, admin, "arranger", Role::Admin, Some(&owner)).await;
                let answer = gate.delegate(&arranger, terms, GrantRequest::default()).await;
                answered(
                    gate.set_status(admin, arranger.agent.id, AgentStatus::Revoked, None).await,
                );
                let Reply::Delegation(row) = accepted(answer)? else { return None };
                self.delegations.push(row.id);
            }
            PeopleChange::RevokeDelegations => {
                for id in std::mem::take(&mut self.delegations) {
                    answered(gate.revoke_delegation(admin, id, GrantRequest::default()).await);
                }
            }
            PeopleChange::SetAgent { agent, is_suspended } => {
                let status =
                    if is_suspended { AgentStatus::Suspended } else { AgentStatus::Active };
                let agent = principals.agents[agent].agent.id;
                accepted(gate.set_status(admin, agent, status, None).await)?;
            }
        }
        self.emit(Event::PeopleChanged(change.clone()))
    }

    fn delegation_to(&self, to: Reviewer) -> DelegationTerms {
        let (to, resources) = (self.reviewer(to).agent.id, vec!["bank.*".into()]);
        DelegationTerms { from: None, to, resources, starts_at: None, until: self.time_in(WINDOW) }
    }

    pub(super) async fn rotate_key(&mut self, agent: usize) -> Option<()> {
        let (admin, id) = (&self.principals.admin, self.principals.agents[agent].agent.id);
        // Nobody could sign in with the new key of a suspended agent.
        let row = self.query(|state| query::agent(state, NS, id))?;
        (row.status == AgentStatus::Active).then_some(())?;
        let new = answered(self.gate.rotate_key(admin, id, Duration::ZERO, None).await);
        accepted(Ok(new.answer))?;
        let caller = answered(self.gate.authenticate(new.key.reveal()));
        Arc::make_mut(&mut self.principals).agents[agent] = caller;
        self.emit(Event::KeyRotated)
    }

    /// Replaces the freeze in force, if there is one.
    pub(super) async fn freeze(&mut self, covered: FreezeScope) -> Option<()> {
        self.unfreeze().await;
        let (gate, principals) = (&self.gate, &self.principals);
        let scope = match covered {
            FreezeScope::Everything => types::FreezeScope::Namespace,
            FreezeScope::Agent(one) => types::FreezeScope::Agent(principals.agents[one].agent.id),
            FreezeScope::Resource(resource) => types::FreezeScope::Resource(resource.to_string()),
        };
        let request = FreezeRequest { scope, reason: "incident".into(), until: None };
        let settle = async {
            let epoch = self.executor()?;
            let unsettled = answered(gate.unsettled_freezes(epoch));
            Some(answered(gate.settle_freezes(epoch, unsettled, Vec::new()).await))
        };
        let freeze = gate.freeze(&principals.admin, request, None);
        let (frozen, _) = futures::future::join(freeze, settle).await;
        self.freeze = Some(answered(frozen).row?.id);
        self.emit(Event::FreezeChanged(Some(covered)))
    }

    pub(super) async fn unfreeze(&mut self) -> Option<()> {
        answered(self.gate.unfreeze(&self.principals.admin, self.freeze.take()?, None, None).await);
        self.emit(Event::FreezeChanged(None))
    }

    pub(super) async fn redact(&mut self, name: Name) -> Option<()> {
        let id = self.intents.get(&name)?.id;
        accepted(self.gate.redact(&self.principals.admin, id, "on request".into(), None).await)?;
        self.emit(Event::Redacted(name))
    }

    /// Advances the clock, and then processes what is due, as a leader does.
    pub(super) fn wait(&mut self, seconds: Seconds) -> Option<()> {
        let now = self.time_in(seconds);
        self.log.state.write().now = now;
        while self.query(|state| query::next_due(state)).is_some_and(|due| due <= now) {
            self.log.apply_own(NamespaceId::CLUSTER, Command::Tick);
        }
        self.emit(Event::Waited(seconds))
    }
}
