//! Groups, standing approvals and delegations: requests become commands.

use ledger::forms::people::{
    Arrangement, ChangeDelegation, ChangeGroup, ChangeStanding, NewDelegation, NewStanding,
    SaltedReason, StandingBounds, StandingLimits,
};
use ledger::forms::{Command, Reply, RequestKey};
use ledger::query;
use types::{AgentId, DelegationId, Digest, IntentId, LogTime, StandingId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::ids::salt;
use crate::intents::attempts::{Attempts, TRIES_MAX};
use crate::intents::open_intent::Answers;
use crate::people::caller::{Caller, CommandReply};
use crate::people::delegates::controls_delegate;
use crate::read::Freshness;

/// What every request about a standing approval or a delegation may have.
#[derive(Debug, Clone, Default)]
pub struct GrantRequest {
    /// The person's reason.
    pub reason: Option<String>,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
    /// The channel that the client stated.
    pub channel: ledger::forms::intents::VoteChannel,
}

/// What a new standing approval covers.
#[derive(Debug, Clone)]
pub struct StandingTerms {
    /// How much.
    pub limits: StandingLimits,
    /// Which values.
    pub bounds: Option<StandingBounds>,
    /// Whether it is bound to the run of its sample.
    pub is_for_run: bool,
}

/// What a new delegation covers.
#[derive(Debug, Clone)]
pub struct DelegationTerms {
    /// The delegator; the caller if there is none.
    pub from: Option<AgentId>,
    /// The delegate.
    pub to: AgentId,
    /// Patterns of resources.
    pub resources: Vec<String>,
    /// When it begins, if not at once.
    pub starts_at: Option<LogTime>,
    /// When it ends.
    pub until: LogTime,
}

impl GrantRequest {
    fn salted(&self) -> Option<SaltedReason> {
        self.reason.clone().map(|text| SaltedReason { text, salt: salt() })
    }
}

impl Gate {
    /// Sets or removes a group.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers. So for every function here.
    pub async fn change_group(
        &self,
        caller: &Caller,
        change: ChangeGroup,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, None, Command::ChangeGroup(Box::new(change))).await
    }

    /// Creates a standing approval for later intents of the kind of a held one, as it was seen.
    ///
    /// # Errors
    /// See [`Gate::change_group`].
    pub async fn create_standing(
        &self,
        caller: &Caller,
        like: (IntentId, Digest),
        StandingTerms { limits, bounds, is_for_run }: StandingTerms,
        request: GrantRequest,
    ) -> Result<CommandReply, GateError> {
        let channel = Some(request.channel);
        let mut attempts = Attempts::default();
        loop {
            let (acting, fresh) = (caller.acting(None), Freshness::default());
            let mut like = self.selected(acting, &[like], fresh).await?.1.remove(0);
            like.facts = self
                .facts_again(caller.namespace, like.intent, Answers::Stored)
                .await?
                .map(Box::new);
            let id = StandingId(self.ids.next());
            let (reason, bounds) = (request.salted(), bounds.clone());
            let new = NewStanding { id, like, limits, reason, bounds, channel, is_for_run };
            let answer =
                self.change_standing(caller, ChangeStanding::Create(new.into()), &request).await?;
            if attempts.is_judged(&answer)? {
                return Ok(answer);
            }
        }
    }

    /// Why an expression cannot be a bound of a standing approval, under the active policies.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn expression_fault(
        &self,
        caller: &Caller,
        source: &str,
    ) -> Result<Option<String>, GateError> {
        let in_force = self.engines.in_force(self.log.as_ref(), caller.namespace)?;
        Ok(in_force.engine.expression_fault(source))
    }

    /// Names a field that an expression reads, but that intents like this one cannot have.
    ///
    /// # Errors
    /// The ledger cannot be read.
    pub async fn forbidden_field(
        &self,
        caller: &Caller,
        like: IntentId,
        source: &str,
    ) -> Result<Option<String>, GateError> {
        let namespace = caller.namespace;
        let resource = self.before_deciding(|state| {
            let Some(head) = query::head(state, namespace, like)? else { return Ok(None) };
            Ok(Some(query::resource(state, namespace, &head)?))
        });
        let Some(resource) = resource.await? else { return Ok(None) };
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        Ok(in_force.engine.forbidden_field(&resource, source))
    }

    /// Adds the caller's approval to a standing approval.
    ///
    /// # Errors
    /// See [`Gate::change_group`].
    pub async fn approve_standing(
        &self,
        caller: &Caller,
        id: StandingId,
        request: GrantRequest,
    ) -> Result<CommandReply, GateError> {
        let all = self
            .before_deciding(|state| Ok(query::standing_approvals(state, caller.namespace, None)?));
        let like = all.await?.into_iter().find(|row| row.id == id).map(|row| row.like);
        let like = like.ok_or(GateError::NotFound("no such standing approval"))?;
        let who = self.who_acts(caller.acting(None), Some(like), Freshness::LOCAL);
        let who = who.await?;
        let channel = Some(request.channel);
        self.change_standing(caller, ChangeStanding::Approve(id, who, channel), &request).await
    }

    /// Revokes a standing approval.
    ///
    /// # Errors
    /// See [`Gate::change_group`].
    pub async fn revoke_standing(
        &self,
        caller: &Caller,
        id: StandingId,
        request: GrantRequest,
    ) -> Result<CommandReply, GateError> {
        self.change_standing(caller, ChangeStanding::Revoke(id, request.salted()), &request).await
    }

    async fn change_standing(
        &self,
        caller: &Caller,
        change: ChangeStanding,
        request: &GrantRequest,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, request.request_key, Command::ChangeStanding(change.into())).await
    }

    /// Lets another reviewer approve in the caller's place, or in that of somebody whom an admin
    /// names.
    ///
    /// # Errors
    /// See [`Gate::change_group`].
    pub async fn delegate(
        &self,
        caller: &Caller,
        DelegationTerms { from, to, resources, starts_at, until }: DelegationTerms,
        request: GrantRequest,
    ) -> Result<CommandReply, GateError> {
        let mut arrangement = None;
        if let Some(from) = from.filter(|from| *from != caller.agent.id) {
            let (namespace, admin) = caller.who();
            let found = self.before_deciding(|state| {
                controls_delegate(state, namespace, admin, to, self.now())
            });
            arrangement = Some(Arrangement { from, admin_controls_delegate: found.await? });
        }
        for _ in 0..TRIES_MAX {
            let (id, resources) = (DelegationId(self.ids.next()), resources.clone());
            let (reason, arrangement) = (request.salted(), arrangement.clone());
            let new = NewDelegation { id, to, resources, until, reason, starts_at, arrangement };
            let answer =
                self.change_delegation(caller, ChangeDelegation::Create(new), &request).await?;
            if answer.reply != Reply::IdTaken {
                return Ok(answer);
            }
        }
        Err(GateError::NoFreeId)
    }

    /// Revokes a delegation.
    ///
    /// # Errors
    /// See [`Gate::change_group`].
    pub async fn revoke_delegation(
        &self,
        caller: &Caller,
        id: DelegationId,
        request: GrantRequest,
    ) -> Result<CommandReply, GateError> {
        self.change_delegation(caller, ChangeDelegation::Revoke(id, request.salted()), &request)
            .await
    }

    async fn change_delegation(
        &self,
        caller: &Caller,
        change: ChangeDelegation,
        request: &GrantRequest,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, request.request_key, Command::ChangeDelegation(change.into())).await
    }
}
