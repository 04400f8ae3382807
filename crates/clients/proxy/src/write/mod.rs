//! Takes a write through the gate: submit, wait, claim, send and report.
//!
//! The ledger decides whether a request is new, joins an open one or repeats one that has run, so
//! proxies share no state. A request that has waited for an equal one simply submits again.
//! Invariant: an approved write starts only for a client that is still waiting. Once it has
//! started, it is finished and reported whatever the client does.

mod in_job;
mod lost;
mod resumed;

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use calls::json::raw;
use calls::{Claim, Intent, Order, Outcome, Phase, Repeats, Submission, is_superseded};
use payloads::http::has_diverged;
use serde::Deserialize as _;
use serde_json::Value;
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::answer::{Refusal, Response, StoredAnswer, no_content, replayed, whole, with_intent};
use crate::clients::{Caller, FIRST_START};
use crate::limits::{REPORT_WAIT, RUNNING_WAIT, SUBMITS_MAX, TURN_WAIT};
use crate::plan::Write;
use crate::resume::{SUPERSEDED, Ticket, cannot_resume};
use crate::run_name;
use crate::upstream::{Connecting, Failure, Upstream};

const DECLARE_REPEATS: &str =
    "If a program makes equal writes on purpose, set `repeats: true` on their route.";

/// The longest single wait for a decision.
const LONG_POLL: Duration = Duration::from_secs(30);
/// The wait for a step that ends no long poll, such as a preview.
const SHORT_POLL: Duration = Duration::from_secs(1);

pub(crate) struct Call {
    pub(crate) write: Box<Write>,
    pub(crate) caller: Caller,
    pub(crate) upstream: Arc<Upstream>,
    pub(crate) stopping: watch::Receiver<bool>,
    /// Closed if the client has disconnected.
    pub(crate) reply: oneshot::Sender<Result<Response, Refusal>>,
    /// Set once a job has admitted it.
    pub(crate) ticket: Option<Ticket>,
}

/// How a request goes on if the gate has not stopped it.
enum Next {
    Send(Box<Order>, Connecting),
    Answer(Box<Response>),
}

impl Call {
    pub(crate) async fn run(mut self) {
        // If the start is unknown, `resume` refuses the write.
        if let Ok(Some(start)) = self.caller.resumed() {
            self.caller.start = Some(start.recorded.clone());
            if let Some(job) = &start.job {
                return Box::pin(self.run_in_job(&start, job)).await;
            }
        }
        let held_until = Instant::now() + self.upstream.service.wait;
        self.serve(held_until).await;
    }

    async fn serve(mut self, held_until: Instant) {
        let next = match self.caller.attempt {
            Some(_) => Box::pin(self.resume(held_until)).await,
            None => self.ask(held_until).await,
        };
        let answer = match next {
            // Boxed, so that a waiting call does not take up the memory for sending.
            Ok(Next::Send(order, connecting)) => {
                return Box::pin(self.carry_out(order, connecting)).await;
            }
            Ok(Next::Answer(response)) => Ok(*response),
            Err(refusal) => Err(refusal),
        };
        let _ = self.reply.send(answer);
    }

    async fn ask(&mut self, held_until: Instant) -> Result<Next, Refusal> {
        for _ in 0..SUBMITS_MAX {
            let turn = tokio::select! {
                turn = self.caller.agent.turns.acquire() => turn,
                () = self.reply.closed() => return Err(Refusal::busy()),
                () = sleep(TURN_WAIT) => return Err(Refusal::busy()),
            };
            self.note_intent(None);
            if let Some(run) = self.caller.run.as_ref().filter(|_| self.caller.start.is_none()) {
                self.caller.agent.attempts.check_is_newest(run, self.caller.attempt.as_deref())?;
            }
            let (write, agent) = (&self.write, &self.caller.agent);
            let waits = agent.waits_for(&write.resource);
            let submission = Submission {
                tool: &write.resource,
                arguments: &write.payload,
                key: None,
                origin: &write.metadata,
                origin_digest: None,
                context: None,
                claims: true,
                waits,
                user: None,
                trace: None,
                run: self.caller.run.as_deref(),
                action: Some(&write.action),
                repeats: Some(self.repeats()),
            };
            let was_granted = &agent.was_granted;
            let connecting = was_granted.load(Relaxed).then(|| self.upstream.clone().connect());
            let submitted = Box::pin(agent.gate.submit(submission)).await;
            let (intent, order) = submitted.map_err(|error| unanswered(error, waits))?;
            drop(turn);
            agent.note_writer(&write.resource, &intent);
            was_granted.store(order.is_some(), Relaxed);
            self.note_intent(
                (intent.is_own() && intent.phase != Phase::Duplicate).then_some(intent.id.as_str()),
            );
            if let Some(order) = order {
                return Ok(Next::Send(order, connecting.unwrap_or_default()));
            }
            drop(connecting);
            if Box::pin(self.withdraw_diverged(&intent)).await? {
                continue;
            }
            if let Some(next) = self.follow(intent, held_until).await? {
                return Ok(next);
            }
        }
        Err(Refusal::new("running", "Too many equal requests are running. This one did nothing."))
    }

    fn repeats(&self) -> Repeats<'_> {
        let start = self.caller.start.as_deref().unwrap_or(FIRST_START);
        Repeats { run_start: self.caller.run.as_ref().map(|_| start), ..self.write.repeats() }
    }

    /// Follows an intent until there is an answer. Returns `None` if the request must submit again.
    async fn follow(
        &mut self,
        mut intent: Intent,
        held_until: Instant,
    ) -> Result<Option<Next>, Refusal> {
        let (agent, joined_in) = (self.caller.agent.clone(), intent.joined_in);
        let is_own = intent.is_own();
        let patience = if is_own { self.upstream.service.timeout } else { self.running_wait() };
        // Giving up would close the start of a job.
        let patience = if self.ticket.is_some() {
            patience.max(self.upstream.service.timeout)
        } else {
            patience
        };
        let (submitted_at, mut running_since) = (Instant::now(), None);
        let (mut has_started, mut is_announced, mut has_waited) = (false, false, false);
        while !self.reply.is_closed() && !*self.stopping.borrow() {
            let left = held_until.saturating_duration_since(Instant::now());
            let wait = match intent.phase {
                Phase::Held if intent.awaits_preview => {
                    if left.is_zero() && submitted_at.elapsed() >= RUNNING_WAIT {
                        break;
                    }
                    SHORT_POLL
                }
                Phase::Held if !left.is_zero() => {
                    if !std::mem::replace(&mut is_announced, true) {
                        self.ticket.iter().for_each(Ticket::mark_held);
                        self.caller.notify("held", &intent.described(), Some(&intent.id));
                    }
                    left.min(LONG_POLL)
                }
                Phase::Allowed if intent.runs_on_approval && !has_waited => {
                    intent = Box::pin(agent.gate.carried_out(intent)).await;
                    has_waited = true;
                    continue;
                }
                Phase::Allowed | Phase::Claimed => {
                    if running_since.get_or_insert_with(Instant::now).elapsed() > patience {
                        break;
                    }
                    match Box::pin(self.claim(&intent)).await? {
                        Claim::Granted(order) => {
                            return Ok(Some(Next::Send(order, Connecting::new())));
                        }
                        Claim::RunByGate => has_started = true,
                        Claim::Gone => {}
                        Claim::Deferred(why) => return Err(deferred(&intent, &why)),
                    }
                    SHORT_POLL
                }
                Phase::Succeeded | Phase::Failed => {
                    // A write belongs to the request that started it. If the gate did, it belongs
                    // to the one that submitted it or waited for its approval.
                    let has_asked = joined_in.is_none() || (is_own && intent.is_reviewed);
                    return if has_started || (has_asked && !intent.was_requested) {
                        let response = Box::pin(self.run_by_gate(&intent)).await?;
                        Ok(Some(Next::Answer(Box::new(response))))
                    } else {
                        Ok(None)
                    };
                }
                Phase::InDoubt => return Box::pin(self.retry_lost(&intent)).await,
                Phase::Duplicate => return Box::pin(self.repeat(&intent)).await.map(Some),
                _ => break,
            };
            let changed = tokio::select! {
                changed = agent.follow(&intent, wait) => changed,
                () = self.reply.closed() => break,
                _ = self.stopping.changed() => break,
            };
            match changed {
                Ok(changed) => intent = changed,
                Err(error) => {
                    tracing::warn!(intent = intent.id, %error, "cannot read the intent");
                    break;
                }
            }
        }
        Err(self.stopped(&intent))
    }

    async fn claim(&self, intent: &Intent) -> Result<Claim, Refusal> {
        if intent.phase != Phase::Allowed {
            return Ok(Claim::Gone);
        }
        let (gate, run) = (&self.caller.agent.gate, self.caller.run.as_deref());
        let claim = gate.claim(&intent.id, run, Some(self.repeats())).await;
        claim.map_err(|error| {
            let mut refusal = Refusal::from(error).about(&intent.id);
            if intent.runs_on_approval {
                refusal.message = intent.may_still_run();
            }
            refusal
        })
    }

    /// The answer for a write that a destination has made. The gate keeps the service's own answer.
    async fn run_by_gate(&self, intent: &Intent) -> Result<Response, Refusal> {
        if intent.phase != Phase::Succeeded {
            let result = self.caller.agent.gate.result(intent).await.unwrap_or_default();
            let cause = result["error"].as_str().map(|why| format!(" Cause: {why}."));
            let message = intent.described() + &cause.unwrap_or_default();
            return Err(Refusal::new("failed", message).about(&intent.id));
        }
        Ok(with_intent(no_content(), &intent.id))
    }

    fn stopped(&self, intent: &Intent) -> Refusal {
        let (code, advice) = match intent.phase {
            Phase::Held if intent.runs_on_approval => ("held", " Do not repeat the request."),
            Phase::Held => ("held", " Once it is approved, repeat only this request to run it."),
            Phase::Allowed | Phase::Claimed => ("running", " Its outcome is not known yet."),
            Phase::Succeeded => ("duplicate", " Do not repeat it."),
            phase => (phase.name(), ""),
        };
        let mut message = intent.described() + advice;
        if intent.is_in_repeat_window {
            message = format!(
                "Refused as a repeat of {}: {}. This request did nothing. If it is a retry, stop. \
                 If you mean to write again, wait until then or send a new value in the header {}. \
                 {DECLARE_REPEATS}",
                intent.id, intent.rules, self.upstream.service.idempotency_header
            );
        } else if has_diverged(&self.write.metadata) {
            message = format!(
                "{message} If a field changes at each start, add it to the route's `ignore`. If \
                 the script skips what it has written, start it {}.",
                self.how_to_start_afresh()
            );
        } else if let Some(why) = self.write.metadata["http"]["why_unmapped"].as_str() {
            let is_told = message.contains(why);
            message.extend((!is_told).then(|| format!(" The request has no route: {why}.")));
        }
        let is_resumable = intent.phase == Phase::Held && self.ticket.is_none();
        if let Some(run) = self.caller.run.as_ref().filter(|_| is_resumable) {
            message = format!(
                "{message} To start a whole script again without repeating its earlier writes, \
                 use `qgate proxy run --resume {}`.",
                run_name::quoted(run)
            );
        }
        Refusal::new(code, message).about(&intent.id)
    }

    /// Answers a request that the gate has refused as a duplicate.
    async fn repeat(&self, duplicate: &Intent) -> Result<Next, Refusal> {
        let first = self.caller.agent.gate.read(&duplicate.id, Duration::ZERO).await;
        let Ok(Some(first)) = first else { return Err(self.stopped(duplicate)) };
        if first.phase == Phase::Undone {
            return Err(self.stopped(&first));
        }
        let response = self.replay(duplicate, &first).await;
        let response = response.ok_or_else(|| self.stopped(duplicate))?;
        Ok(Next::Answer(Box::new(with_intent(response, &first.id))))
    }

    /// The answer that the first request with this idempotency key got.
    async fn replay(&self, duplicate: &Intent, first: &Intent) -> Option<Response> {
        let (gate, key_digest) = (&self.caller.agent.gate, self.write.key_digest.as_ref()?);
        // A rule of the policy may take requests to different URLs or accounts for duplicates.
        if !duplicate.is_in_repeat_window && first.origin != self.write.metadata {
            return None;
        }
        let result = gate.result(first).await.ok()?;
        if let Ok(stored) = StoredAnswer::deserialize(&result["answer"]) {
            return stored.replay(key_digest);
        }
        // A repeat window matches only the same key, whereas a rule of the policy matches any.
        let is_own_success = duplicate.is_in_repeat_window && first.phase == Phase::Succeeded;
        (is_own_success && gate.is_run_by_gate(first).await.ok()?).then(|| replayed(no_content()))
    }

    async fn carry_out(self, order: Box<Order>, connecting: Connecting) {
        let (order, outcome, answer) = self.send_until_answered(order, connecting).await;
        // The client's next request should find the outcome, but must not wait for an election.
        let mut report = pin!(order.report_again(&outcome));
        let is_reported = timeout(REPORT_WAIT, &mut report).await.is_ok();
        let _ = self.reply.send(answer.map_err(|refusal| refusal.about(&order.intent)));
        if !is_reported {
            report.await;
        }
    }

    async fn send(
        &self,
        order: &Order,
        connecting: Connecting,
    ) -> (Outcome, Result<Response, Refusal>) {
        let (write, id) = (&self.write, &order.intent);
        // With ignored fields, this request may stand for an approved one that has other values.
        let is_other = write.metadata["http"]["ignored"].is_array()
            && serde_json::from_str::<Value>(write.payload.get()).ok().as_ref()
                != Some(&order.arguments);
        let is_rebuilt = write.target_key.as_ref().is_some_and(|key| key.rebuilds_body);
        let request = if order.is_revised || is_other || is_rebuilt {
            write.revised(&order.arguments)
        } else {
            Ok(write.outgoing.clone())
        };
        let sent = match request {
            Ok(request) => self.upstream.write(&request, connecting).await,
            Err(why) => Err(Failure::NotSent(format!("it was revised, but {why}"))),
        };
        match sent {
            Ok((head, body)) => {
                let effect = write.effect(&self.upstream.service, head.status, &body);
                let mut outcome = Outcome::new(effect, "status", &raw(&head.status));
                let key_digest = write.key_digest.as_deref().filter(|_| head.status < 400);
                if key_digest.is_some() || self.caller.run.is_some() {
                    let stored = StoredAnswer::new(key_digest.unwrap_or(""), head.clone(), &body);
                    outcome.result = outcome.result.with("answer", &stored);
                }
                (outcome, Ok(with_intent(head.apply_to(whole(body)), id)))
            }
            Err(Failure::NotSent(why)) => {
                let message = format!("{id} was not sent: {why}. A repeat is a new write.");
                (Outcome::not_done(&why), Err(Refusal::new("not_sent", message)))
            }
            Err(Failure::Lost(why)) => {
                let message = format!("{} Cause: {why}.", calls::in_doubt(id));
                (Outcome::unknown(&why), Err(Refusal::new("in_doubt", message)))
            }
        }
    }
}

impl From<client::Error> for Refusal {
    fn from(error: client::Error) -> Self {
        if is_superseded(&error) {
            return cannot_resume(SUPERSEDED);
        }
        if matches!(&error, client::Error::Refused(refusal) if refusal.status < 500) {
            return Self::new("gate_refused", calls::not_asked(error));
        }
        tracing::warn!(%error, "a write was refused: the gate is unavailable");
        let message = "The gate is unavailable, so the proxy has not sent this write. Repeat the \
                       same request later; do not work around the gate.";
        Self::new("gate_unavailable", message)
    }
}

/// The gate may have made the write while a submit waited for its outcome.
fn unanswered(error: client::Error, has_waited: bool) -> Refusal {
    let may_be_written = has_waited && error.open_key().is_some();
    let mut refusal = Refusal::from(error);
    if may_be_written {
        refusal.message = "Quorum Gate did not answer, and may make the write by itself or have \
                           made it. Do not repeat the request; tell the user."
            .into();
    }
    refusal
}

fn deferred(intent: &Intent, why: &str) -> Refusal {
    let advice = match intent.runs_on_approval {
        true => "The gate carries it out by itself once it can. Do not repeat the request.",
        false => "Repeat it later.",
    };
    let message = format!("{} cannot start: {}. {advice}", intent.id, intent.obstacle(why));
    Refusal::new("deferred", message).about(&intent.id)
}
