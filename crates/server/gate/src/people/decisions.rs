//! Decisions on many intents at once, and decisions from Slack.

use ledger::decide::NO_KEY;
use ledger::forms::people::{DecideInSlack, DecideMany, PeopleRefusal, Selected};
use ledger::forms::{Command, Refusal, Reply};
use ledger::query;
use types::codec::encode;
use types::limits::BODY_BYTES_MAX;
use types::{AgentId, Digest, IntentId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::attempts::Attempts;
use crate::intents::open_intent::Answers;
use crate::intents::submit::DecideRequest;
use crate::people::approver::Relation;
use crate::people::caller::{Acting, Caller, CommandReply};
use crate::read::Freshness;

impl Gate {
    /// Approves or rejects exactly these intents, each with the digest that the person saw, or none
    /// of them. The request's own digest and guard are not used.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn decide_many(
        &self,
        caller: &Caller,
        approves: bool,
        intents: &[(IntentId, Digest)],
        request: DecideRequest,
    ) -> Result<CommandReply, GateError> {
        let (channel, requests_changes) =
            (Some(request.channel), request.requests_changes.then_some(true));
        let DecideRequest { reason, on_behalf_of, request_key, freshness, .. } = request;
        let acting = caller.acting(on_behalf_of.as_deref());
        let (same, intents) = self.selected(acting, intents, freshness).await?;
        let mut many =
            DecideMany { approves, intents, reason, on_behalf_of, same, channel, requests_changes };
        let mut attempts = Attempts::default();
        loop {
            let command = Command::DecideMany(Box::new(many.clone()));
            let answer = self.command(caller, request_key, command).await?;
            if attempts.is_judged(&answer)? {
                return Ok(answer);
            }
            if !self.add_facts(caller.namespace, &mut many.intents).await? {
                let why = "their rules must be evaluated again, and they are too large to be \
                           judged together; decide fewer at once";
                let refusal = Refusal::People(PeopleRefusal::Invalid("intents".into(), why.into()));
                return Ok(CommandReply { reply: Reply::Refused(refusal), ..answer });
            }
        }
    }

    /// Decides as the reviewer whose Slack user pressed a button. The caller has checked Slack's
    /// signature, and that the channel names this principal for that user.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn decide_in_slack(
        &self,
        namespace: NamespaceId,
        person: AgentId,
        intent: IntentId,
        approves: bool,
        request: DecideRequest,
    ) -> Result<CommandReply, GateError> {
        let acting = Acting { namespace, person, key: NO_KEY, delegator: None };
        // A button without a digest matches none.
        let digest = request.digest.unwrap_or(Digest([0; 32]));
        let (same, mut selected) =
            self.selected(acting, &[(intent, digest)], request.freshness).await?;
        let mut attempts = Attempts::default();
        loop {
            let (selected_one, reason, same) =
                (selected[0].clone(), request.reason.clone(), same.clone());
            let command = DecideInSlack { person, approves, selected: selected_one, reason, same };
            let answer =
                self.without_key(namespace, Command::DecideInSlack(command.into())).await?;
            if attempts.is_judged(&answer)? {
                return Ok(answer);
            }
            self.add_facts(namespace, &mut selected).await?;
        }
    }

    /// The other principals of a person, and the intents as a command names them, without facts.
    pub(crate) async fn selected(
        &self,
        acting: Acting,
        intents: &[(IntentId, Digest)],
        freshness: Freshness,
    ) -> Result<(Vec<AgentId>, Vec<Selected>), GateError> {
        let ids: Vec<IntentId> = intents.iter().map(|(id, _)| *id).collect();
        let (same, all) =
            self.before_deciding_at(freshness, |state| acting.identities(state, &ids)).await?;
        let selected = |(&(intent, digest), Relation { asked, may_confirm, arranged })| Selected {
            intent,
            digest,
            asked,
            facts: None,
            may_confirm,
            arranged,
        };
        Ok((same, intents.iter().zip(all).map(selected).collect()))
    }

    /// Adds facts for the policy in force to those that may need them; false if they are more than
    /// one command should carry.
    async fn add_facts(
        &self,
        namespace: NamespaceId,
        all: &mut [Selected],
    ) -> Result<bool, GateError> {
        let (mut bytes, is_one) = (0_usize, all.len() == 1);
        for selected in all {
            let (is_current, _) = self.look(|state, _| {
                let Some(head) = query::head(state, namespace, selected.intent)? else {
                    return Ok(true);
                };
                let content = query::content(state, namespace, head.id, head.revision)?;
                let version = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
                let serving = query::serving(state, namespace, &content.proposal.destination)?;
                let judged_by = (content.decision.policy_version, content.decision.destination);
                Ok(judged_by == (version, serving.map(|found| found.digest))
                    && !content.decision.grounds.as_ref().is_some_and(|old| old.lacks_accounts())
                    && !content.decision.retries_lookups()
                    && !content.decision.is_volatile())
            })?;
            if !is_current {
                selected.facts = self
                    .facts_again(namespace, selected.intent, Answers::Stored)
                    .await?
                    .map(Box::new);
                bytes = bytes.saturating_add(encode(&selected.facts).len());
            }
            if bytes > BODY_BYTES_MAX && !is_one {
                return Ok(false);
            }
            // Small payloads are read on this thread, which serves other requests too.
            tokio::task::yield_now().await;
        }
        Ok(true)
    }
}
