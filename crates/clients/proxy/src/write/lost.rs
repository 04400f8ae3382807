//! Repeats a write whose answer was lost, if its service honours idempotency keys.
//!
//! Each repeat has an order of its own, so the ledger checks the key, the time, freezes and
//! restores, and nobody resolves the write meanwhile.
//! Invariant: only a success, or an answer that the service has stored, ends the doubt. Any other
//! answer to a repeat says nothing about the first attempt.

use std::pin::pin;
use std::time::Duration;

use calls::{Claim, Effect, Intent, Order, Outcome, Phase};
use tokio::time::{sleep, timeout};
use types::Digest;

use super::{Call, Next};
use crate::answer::{Refusal, Response};
use crate::limits::{REPEAT_PAUSES, RUNNING_WAIT};
use crate::upstream::Connecting;

/// The header with which a service marks the stored answer to an earlier request with the same key.
const REPLAYED: &str = "idempotent-replayed";

/// What a request can do about an intent in doubt.
pub(super) enum Repeat {
    /// It sends the write again.
    Now(Next),
    /// The intent is no longer in doubt, or another request is repeating it.
    Changed,
    /// The write cannot be repeated now, for this reason.
    Later(String),
    /// The intent stays in doubt.
    Never,
}

/// What came of one order.
struct Sent {
    outcome: Outcome,
    answer: Result<Response, Refusal>,
    /// Whether a repeat could learn more.
    is_lost: bool,
}

impl Call {
    /// Sends a write, and again while its answer is lost. The caller reports on the last order.
    pub(super) async fn send_until_answered(
        &self,
        mut order: Box<Order>,
        connecting: Connecting,
    ) -> (Box<Order>, Outcome, Result<Response, Refusal>) {
        let mut sent = self.send_under(&order, connecting).await;
        for pause in REPEAT_PAUSES {
            let Some(key) = order.target_key.as_deref().filter(|_| sent.is_lost) else { break };
            if timeout(RUNNING_WAIT, order.report_again(&sent.outcome)).await.is_err() {
                break;
            }
            sleep(pause).await;
            match self.claim_again(&order.intent, key).await {
                Ok(Claim::Granted(next)) => order = next,
                Ok(Claim::Deferred(why)) => {
                    sent.answer = Err(try_later(&order.intent, &not_now(&why)));
                    break;
                }
                Ok(Claim::Gone | Claim::RunByGate) | Err(_) => break,
            }
            sent = self.send_under(&order, Connecting::new()).await;
        }
        (order, sent.outcome, sent.answer)
    }

    /// Handles a request that has joined an intent in doubt. With `None`, it must submit again.
    pub(super) async fn retry_lost(&mut self, intent: &Intent) -> Result<Option<Next>, Refusal> {
        // With another key, it may be a second write, which must not get the first one's answer.
        match self.repeat_lost(intent, false).await {
            Repeat::Now(next) => Ok(Some(next)),
            Repeat::Changed => Ok(None),
            Repeat::Later(why) => Err(try_later(&intent.id, &why)),
            Repeat::Never => Err(self.stopped(intent)),
        }
    }

    /// Asks to repeat an intent in doubt. Unless the request is known to stand for that intent, it
    /// must have the same idempotency key.
    pub(super) async fn repeat_lost(&mut self, intent: &Intent, stands_for_it: bool) -> Repeat {
        self.try_repeat(intent, stands_for_it).await.unwrap_or_else(|error| {
            tracing::warn!(intent = intent.id, %error, "cannot ask to repeat a write");
            Repeat::Later(not_now("the gate is unavailable"))
        })
    }

    /// How long the request waits for an equal one that is running. If it could repeat that write,
    /// it outlasts the lease of a killed proxy.
    pub(super) fn running_wait(&self) -> Duration {
        let lease = self.caller.agent.gate.lease.filter(|_| self.write.target_key.is_some());
        RUNNING_WAIT + lease.unwrap_or_default()
    }

    async fn try_repeat(
        &mut self,
        intent: &Intent,
        stands_for_it: bool,
    ) -> Result<Repeat, client::Error> {
        let gate = &self.caller.agent.gate;
        let Some(own) = &self.write.target_key else { return Ok(Repeat::Never) };
        let stored = gate.target_key(intent).await?.unwrap_or_default();
        let first_key = own.key_in(&stored).filter(|_| stands_for_it || own.text == stored);
        if let Some(key) = first_key {
            match self.claim_again(&intent.id, &stored).await? {
                Claim::Granted(order) => {
                    let header = self.upstream.service.idempotency_header.clone();
                    self.write.outgoing.headers.insert(header, key.to_owned());
                    self.write.key_digest = Some(Digest::of(key.as_bytes()).to_string());
                    return Ok(Repeat::Now(Next::Send(order, Connecting::new())));
                }
                Claim::Deferred(why) => return Ok(Repeat::Later(not_now(&why))),
                Claim::Gone | Claim::RunByGate => {}
            }
        }
        let now = gate.read(&intent.id, Duration::ZERO).await?;
        let has_changed = now.is_some_and(|now| now.phase != Phase::InDoubt);
        Ok(if has_changed { Repeat::Changed } else { Repeat::Never })
    }

    async fn claim_again(&self, id: &str, target_key: &str) -> Result<Claim, client::Error> {
        if *self.stopping.borrow() {
            return Ok(Claim::Deferred("the proxy is stopping".into()));
        }
        // The service must still know the key when a slow request arrives.
        let service = &self.upstream.service;
        let within = service.honours_keys_for.saturating_sub(service.timeout);
        self.caller.agent.gate.claim_again(id, target_key, within).await
    }

    async fn send_under(&self, order: &Order, connecting: Connecting) -> Sent {
        let mut sending = pin!(self.send(order, connecting));
        let (outcome, answer) = tokio::select! {
            sent = &mut sending => sent,
            // A late report still settles the doubt.
            () = order.over() => sending.await,
        };
        if !order.follows_a_doubt {
            let is_lost = answer.is_err() && outcome.effect == Effect::Unknown;
            return Sent { outcome, answer, is_lost };
        }
        let mark = answer.as_ref().ok().and_then(|response| response.headers().get(REPLAYED));
        let is_stored = mark.is_some_and(|value| value == "true");
        if is_stored || outcome.effect == Effect::Done {
            return Sent { outcome, answer, is_lost: false };
        }
        let why = match answer {
            Ok(response) => format!("its repeat got status {}", response.status().as_u16()),
            Err(_) => {
                format!("its repeat failed: {}", outcome.result.text("message").unwrap_or_default())
            }
        };
        let answer = Err(try_later(&order.intent, &format!("is still in doubt, because {why}")));
        Sent { outcome: Outcome::unknown(&why), answer, is_lost: true }
    }
}

fn not_now(why: &str) -> String {
    format!("is in doubt, and cannot be repeated now: {}", why.trim_end_matches('.'))
}

fn try_later(id: &str, state: &str) -> Refusal {
    let advice = "It may have changed something. Send it again later with the same idempotency key";
    Refusal::new("in_doubt", format!("{id} {state}. {advice}.")).about(id)
}
