//! Submitting and deciding. Facts are extracted for the active policy version; if it changes, or an
//! id is in use, the command is retried, unseen by the caller.

use std::sync::Arc;

use failpoints::Bug;
use ledger::decide::{self, Answer};
use ledger::forms::intents::{Approve, Cancel, Reject, ReplayGuard};
use ledger::forms::{Command, Refusal, Reply, RequestKey};
use ledger::query;
use traces::logs::note_intent;
use types::{Digest, IntentId, NamespaceId};

use crate::errors::GateError;
use crate::fleet::turns;
use crate::handle::Gate;
use crate::intents::attempts::{TRIES_MAX, needs_facts};
use crate::intents::candidate::{Candidate, SubmitRequest};
use crate::intents::open_intent::Answers;
use crate::intents::stored::History;
use crate::people::caller::{Caller, CommandReply, Queued};
use crate::people::nominees::Nominator;
use crate::read::Freshness;

/// A submit after one attempt.
pub(crate) enum Turn<T> {
    /// It was judged, or failed.
    Done(T),
    /// It must be retried: with another id, with facts for another policy version, or compared by
    /// the body as it was sent.
    Again(Box<Candidate>),
}

/// A person's parsed decision.
#[derive(Debug, Clone, Default)]
pub struct DecideRequest {
    /// The digest of what the person saw.
    pub digest: Option<Digest>,
    /// The person's reason.
    pub reason: Option<String>,
    /// Protects against replays.
    pub guard: Option<ReplayGuard>,
    /// The principal on whose behalf the person decides.
    pub on_behalf_of: Option<String>,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
    /// The channel that the client stated.
    pub channel: ledger::forms::intents::VoteChannel,
    /// A rejection asks the agent for changes.
    pub requests_changes: bool,
    /// How fresh the people and intents must be that the command describes. [`Freshness::LOCAL`] is
    /// only for a request that has already made a linearizable read.
    pub freshness: Freshness,
}

impl Gate {
    /// Submits an intent.
    ///
    /// # Errors
    /// [`GateError`]; a block, a hold, a duplicate and a refusal are answers.
    pub async fn submit(
        &self,
        caller: &Caller,
        request: SubmitRequest,
    ) -> Result<CommandReply, GateError> {
        self.submit_in_turn(caller, Box::new(request), None).await
    }

    /// The same for a caller that has waited for its turn. The turn is given up while look-ups are
    /// read, and taken again afterwards.
    ///
    /// # Errors
    /// As [`Gate::submit`].
    pub async fn submit_in_turn(
        &self,
        caller: &Caller,
        mut request: Box<SubmitRequest>,
        mut turn: Option<&mut turns::Turn>,
    ) -> Result<CommandReply, GateError> {
        if Bug::RequestKeyDropped.is_planted() {
            request.request_key = None;
        }
        let now = self.known_time().await?;
        self.check_daily_quotas(caller, request.request_key.as_ref(), Some(&request.identity))?;
        let in_force = self.engines.in_force(self.log.as_ref(), caller.namespace)?;
        let (id, from, bytes) = (IntentId(self.ids.next()), caller.clone(), request.body_bytes);
        let trace = traces::current();
        let make =
            move || Box::new(Candidate::new(id, &from, *request, &in_force, trace, now)).encoded();
        let (mut candidate, mut command) = self.pool().run(bytes, make).await?;
        for _ in 0..TRIES_MAX {
            note_intent(candidate.intent());
            candidate.check()?;
            if candidate.is_incomplete() {
                turn.iter_mut().for_each(|turn| turn.leave());
                // Boxed, so that the futures of submits without look-ups stay small.
                (candidate, command) =
                    Box::pin(self.with_lookups(caller, (candidate, command))).await?;
                if let Some(turn) = turn.as_deref_mut() {
                    *turn = self.turns().single(caller.who(), bytes).await;
                }
            }
            let queued = self.queue_submit(candidate.envelope(), command);
            let again = match self.turn(candidate, queued).await {
                Turn::Done(answer) => return answer,
                Turn::Again(again) => again,
            };
            let in_force = self.engines.in_force(self.log.as_ref(), caller.namespace)?;
            let again = move || again.made_again(&in_force).encoded();
            (candidate, command) = self.pool().run(bytes, again).await?;
        }
        candidate.end();
        Err(GateError::PolicyMoving)
    }

    /// What the reply to a submit means for its caller now.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn answer_to_submit(
        &self,
        namespace: NamespaceId,
        reply: &Reply,
    ) -> Result<Answer, GateError> {
        // Most submits are new, and need no view of the state.
        if matches!(reply, Reply::Submitted(..)) {
            return Ok(Answer::New);
        }
        Ok(self.look(|state, _| Ok(decide::answer(state, namespace, reply)?))?.0)
    }

    /// Those of these intents that were not submitted with the caller's API key.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn submitted_with_other_keys(
        &self,
        caller: &Caller,
        ids: &[IntentId],
    ) -> Result<Vec<IntentId>, GateError> {
        self.select_intents(caller.namespace, ids, |head| head.credential != caller.key)
    }

    /// Those of these open intents for which no `Gate-Call-Metadata` is stored.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn submitted_without_call_metadata(
        &self,
        namespace: NamespaceId,
        ids: &[IntentId],
    ) -> Result<Vec<IntentId>, GateError> {
        self.select_intents(namespace, ids, |head| head.stated_join_key.is_none())
    }

    /// Those of these intents that pass the test, or can no longer be read.
    fn select_intents(
        &self,
        namespace: NamespaceId,
        ids: &[IntentId],
        test: impl Fn(&ledger::forms::intents::Head) -> bool,
    ) -> Result<Vec<IntentId>, GateError> {
        let (selected, _) = self.look(|state, _| {
            let mut selected = Vec::new();
            for id in ids {
                let head = query::head(state, namespace, *id)?;
                selected.extend(head.is_none_or(|head| test(&head)).then_some(*id));
            }
            Ok(selected)
        })?;
        Ok(selected)
    }

    /// The compiled policies that judge submits in a view of the state.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn engine_in_view(
        &self,
        state: &dyn query::Read,
        namespace: NamespaceId,
    ) -> Result<Arc<policy_compiler::Engine>, GateError> {
        self.engines.engine_in_view(state, namespace)
    }

    /// Reads the look-ups that the rules of a submit want, extracts its facts with them, and finds
    /// the approvers that they name.
    pub(crate) async fn with_lookups(
        &self,
        caller: &Caller,
        (mut candidate, mut command): (Box<Candidate>, Vec<u8>),
    ) -> Result<(Box<Candidate>, Vec<u8>), GateError> {
        if !candidate.is_incomplete() {
            return Ok((candidate, command));
        }
        let in_force = self.engines.in_force(self.log.as_ref(), caller.namespace)?;
        let known = candidate.facts().answers().to_vec();
        let mut lookups = self.lookups_after(caller.namespace, &in_force, known);
        while lookups.read(candidate.asker(), candidate.wanted()).await {
            let (in_force, answers) = (in_force.clone(), lookups.answers());
            let bytes = candidate.bytes + lookups.bytes();
            let again = move || candidate.with_answers(&in_force, &answers).encoded();
            (candidate, command) = self.pool().run(bytes, again).await?;
        }
        let is_marked = lookups.mark_passing_faults(candidate.proposal_and_facts().1);
        if is_marked || candidate.facts().nominations().next().is_some() {
            let (proposal, facts) = candidate.proposal_and_facts();
            let (history, _) =
                self.look(|state, _| History::at_submit(state, caller.namespace, proposal))?;
            let intent = Nominator { agent: caller.agent.id, proposal, history: &history };
            self.find_approvers(caller.namespace, intent, facts)?;
            return Ok(self.pool().run(candidate.bytes, move || candidate.encoded()).await?);
        }
        Ok((candidate, command))
    }

    /// Waits for the result of one attempt.
    pub(crate) async fn turn(
        &self,
        mut candidate: Box<Candidate>,
        queued: Queued,
    ) -> Turn<Result<CommandReply, GateError>> {
        match self.answer(queued).await {
            Ok(CommandReply { reply: Reply::IdTaken, .. }) => {
                candidate.take_id(IntentId(self.ids.next()));
                Turn::Again(candidate)
            }
            Ok(answer) if needs_facts(&answer.reply) => Turn::Again(candidate),
            Ok(CommandReply { reply: Reply::Refused(Refusal::RequestKeyReused), .. })
                if candidate.takes_body_as_sent() =>
            {
                Turn::Again(candidate)
            }
            answer => {
                candidate.end();
                Turn::Done(answer)
            }
        }
    }

    /// Approves a held intent.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn approve(
        &self,
        caller: &Caller,
        intent: IntentId,
        request: DecideRequest,
    ) -> Result<CommandReply, GateError> {
        let acting = caller.acting(request.on_behalf_of.as_deref());
        let who = self.who_acts(acting, Some(intent), request.freshness).await?;
        let send = |facts| {
            let command = Command::Approve(Box::new(Approve {
                intent,
                digest: request.digest,
                facts,
                reason: request.reason.clone(),
                guard: request.guard.clone(),
                on_behalf_of: request.on_behalf_of.clone(),
                who: Some(who.clone()),
                channel: Some(request.channel),
            }));
            self.command(caller, request.request_key, command)
        };
        self.send_until_judged(caller.namespace, intent, Answers::Stored, send).await
    }

    /// Rejects a held intent.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn reject(
        &self,
        caller: &Caller,
        intent: IntentId,
        request: DecideRequest,
    ) -> Result<CommandReply, GateError> {
        let (channel, requests_changes) =
            (Some(request.channel), request.requests_changes.then_some(true));
        let DecideRequest { digest, reason, guard, request_key, .. } = request;
        let reject = Reject { intent, digest, reason, guard, channel, requests_changes };
        self.command(caller, request_key, Command::Reject(reject)).await
    }

    /// Cancels the approval request of a held intent; with `withdraws` the intent itself, also
    /// while it is allowed and not started.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn cancel(
        &self,
        caller: &Caller,
        intent: IntentId,
        withdraws: bool,
        request: DecideRequest,
    ) -> Result<CommandReply, GateError> {
        let DecideRequest { reason, guard, request_key, .. } = request;
        let withdraws = withdraws.then_some(true);
        let command = Command::Cancel(Cancel { intent, reason, guard, withdraws });
        self.command(caller, request_key, command).await
    }
}
