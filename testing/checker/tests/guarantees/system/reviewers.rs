//! The calls of reviewers.

use gate::{DecideRequest, GateError, GrantRequest, ReviseRequest, StandingTerms};
use ledger::forms::people::{PeopleRefusal, StandingBounds, StandingLimits, StandingTotal};
use ledger::forms::{Refusal, Reply};
use policy::budgets::Quantity;
use types::limits::GRANT_KEPT_MS;

use super::{NS, Submitted, System, accepted, answered, json};
use crate::scenario::*;

impl System {
    pub(super) async fn approve(
        &mut self,
        name: Name,
        mut vote: Vote,
        channel: Channel,
    ) -> Option<()> {
        let Submitted { id, first_digest, .. } = *self.intents.get(&name)?;
        let current = self.head(name)?.approval.digest;
        if vote.digest == NamedDigest::Outdated && first_digest == current {
            vote.digest = NamedDigest::Current;
        }
        if channel != Channel::Key {
            vote.on_behalf_of = None;
        }
        let digest = match vote.digest {
            NamedDigest::Current => Some(current),
            NamedDigest::Outdated => Some(first_digest),
            NamedDigest::Absent => None,
        };
        let (gate, caller) = (&self.gate, self.reviewer(vote.by));
        let request = DecideRequest { digest, ..self.decision(vote) };
        let answer = match channel {
            Channel::Key => gate.approve(caller, id, request).await,
            Channel::Slack => gate.decide_in_slack(NS, caller.agent.id, id, true, request).await,
            Channel::Link => {
                let issued = answered(gate.approval_link(caller, id).await).answer.reply;
                let Reply::Link(link) = issued else { return None };
                gate.decide_by_link(&link, true, request).await
            }
        };
        self.voted(&[name], vote, channel, accepted(answer).is_some())
    }

    pub(super) async fn approve_many(&mut self, names: &[Name], vote: Vote) -> Option<()> {
        let heads = names.iter().filter_map(|name| self.head(*name));
        let selected: Vec<_> = heads.map(|head| (head.id, head.approval.digest)).collect();
        let (caller, request) = (self.reviewer(vote.by), self.decision(vote));
        let reply = accepted(self.gate.decide_many(caller, true, &selected, request).await);
        let vote = Vote { digest: NamedDigest::Current, ..vote };
        self.voted(names, vote, Channel::Key, reply.is_some())
    }

    fn decision(&self, vote: Vote) -> DecideRequest {
        let on_behalf_of = vote.on_behalf_of.map(|who| self.reviewer(who).agent.id.to_string());
        DecideRequest { on_behalf_of, ..DecideRequest::default() }
    }

    fn voted(
        &mut self,
        names: &[Name],
        vote: Vote,
        channel: Channel,
        is_accepted: bool,
    ) -> Option<()> {
        let views = names.iter().filter_map(|name| self.view(*name)).collect();
        self.emit(Event::Voted { vote, channel, is_accepted, views })
    }

    pub(super) async fn revise(&mut self, name: Name, by: Reviewer, fields: Fields) -> Option<()> {
        let Submitted { id, request, .. } =
            *self.intents.get(&name).filter(|old| old.request.fields != fields)?;
        let revision = ReviseRequest {
            intent: id,
            digest: Some(self.head(name)?.approval.digest),
            payload: json::payload(&Request { fields, ..request }),
            record_count: None,
            reason: None,
            request_key: None,
            body_bytes: 0,
        };
        accepted(self.gate.revise(self.reviewer(by), revision).await.map(|(reply, _)| reply))?;
        self.intents.get_mut(&name)?.request.fields = fields;
        let view = self.view(name)?;
        self.emit(Event::Revised { by, fields, view })
    }

    pub(super) async fn end(&mut self, name: Name, ending: Ending) -> Option<()> {
        let (gate, head) = (&self.gate, self.head(name)?);
        let request = DecideRequest { digest: Some(head.approval.digest), ..Default::default() };
        let answer = answered(match ending {
            Ending::Reject(by) => gate.reject(self.reviewer(by), head.id, request).await,
            Ending::CancelReview(by) => {
                gate.cancel(self.reviewer(by), head.id, false, request).await
            }
            Ending::Withdraw { agent } => {
                gate.cancel(&self.principals.agents[agent], head.id, true, request).await
            }
        });
        if matches!(answer.reply, Reply::Refused(Refusal::People(PeopleRefusal::Hidden(..)))) {
            return None;
        }
        self.emit(Event::Ended(name, ending))
    }

    pub(super) async fn create_standing(
        &mut self,
        standing: Name,
        sample: Name,
        by: Reviewer,
        limits: Limits,
    ) -> Option<()> {
        let (head, amount) = (self.head(sample)?, self.policy.amount());
        let condition = limits.amount.map(|max| format!("{amount} <= {max}"));
        let max = limits.total.map(|max| Quantity::from_whole(max.into()));
        let total = max.map(|max| StandingTotal { sum: amount.into(), max });
        let has_bounds = condition.is_some() || total.is_some();
        let (intents, until) = (limits.intents as u64, self.time_in(WINDOW));
        let records = limits.records.map(|max| max as u64);
        let terms = StandingTerms {
            limits: StandingLimits { intents, records, until },
            bounds: has_bounds.then_some(StandingBounds { condition, total }),
            is_for_run: limits.is_for_run,
        };
        let (like, request) = ((head.id, head.approval.digest), GrantRequest::default());
        let creating = self.gate.create_standing(self.reviewer(by), like, terms, request);
        let Reply::Standing(row) = accepted(creating.await)? else { return None };
        self.standing.insert(standing, (row.id, until));
        self.emit(Event::StandingCreated { standing, sample, limits });
        self.emit(Event::StandingApproved(standing, by))
    }

    pub(super) async fn approve_standing(&mut self, name: Name, by: Reviewer) -> Option<()> {
        let ((id, ends_at), request) = (*self.standing.get(&name)?, GrantRequest::default());
        let may_be_forgotten = ends_at.plus_ms(GRANT_KEPT_MS) <= self.time_in(0);
        match self.gate.approve_standing(self.reviewer(by), id, request).await {
            Err(GateError::NotFound(_)) if may_be_forgotten => return None,
            answer => accepted(answer)?,
        };
        self.emit(Event::StandingApproved(name, by))
    }

    pub(super) async fn revoke_standing(&mut self, name: Name) -> Option<()> {
        let ((id, ends_at), request) = (*self.standing.get(&name)?, GrantRequest::default());
        accepted(self.gate.revoke_standing(&self.principals.admin, id, request).await)?;
        self.standing.insert(name, (id, ends_at.min(self.time_in(0))));
        self.emit(Event::StandingRevoked(name))
    }
}
