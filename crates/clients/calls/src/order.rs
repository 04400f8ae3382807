//! An execution order: the right to make one call, its lease, and its report.
//!
//! Invariant: a result that the gate cannot store does not lose the report.

use std::time::Duration;

use client::{Backoff, Client, Error, Request};
use serde_json::Value;
use serde_json::value::RawValue;
use tokio::time::{Instant, sleep, sleep_until};
use traces::TraceContext;

use crate::gate::{Gate, not_a_gate, parse};
use crate::json::{Object, Raw, raw};
use crate::limits::{ORDER_LIFE, RESULT_BYTES_MAX};

/// What the gate stores of a call that has run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keep {
    /// Its outcome and what the tool returned.
    Result,
    /// Only whether it succeeded.
    Outcome,
}

/// The right to make one call.
pub struct Order {
    /// The intent's id.
    pub intent: String,
    /// As approved.
    pub arguments: Value,
    /// Whether a reviewer changed them.
    pub is_revised: bool,
    /// The context that is stored with its intent.
    pub trace: Option<TraceContext>,
    /// What its target recognises a repeat by, if the gate has stored that.
    pub target_key: Option<String>,
    /// Whether an earlier attempt is in doubt. A failure of this one says nothing about that.
    pub follows_a_doubt: bool,
    id: String,
    /// With the order's token, which stays valid if the agent is suspended meanwhile.
    client: Client,
    lease: Duration,
    ends: Instant,
    keep: Keep,
}

/// What a call changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The call succeeded.
    Done,
    /// The call is known to have changed nothing.
    Nothing,
    /// In doubt: an equal call is not carried out until a person resolves it.
    Unknown,
    /// The tool answered with an error. Its caller may correct the cause and call again.
    Failed,
}

/// What is reported. In `result`, `value` and `error` are the tool's words, and `message` is ours.
pub struct Outcome {
    /// What the call changed.
    pub effect: Effect,
    /// What the gate stores.
    pub result: Object,
}

impl Outcome {
    /// An outcome whose result has one member.
    pub fn new(effect: Effect, member: &str, value: &RawValue) -> Self {
        Self { effect, result: Object::default().with(member, value) }
    }

    /// A call that changed nothing.
    pub fn not_done(why: &str) -> Self {
        Self::new(Effect::Nothing, "message", &raw(why))
    }

    /// A call that is in doubt.
    pub fn unknown(why: &str) -> Self {
        Self::new(Effect::Unknown, "message", &raw(why))
    }

    /// A call that has ended, of which nobody can say what it changed.
    pub fn unconfirmed(why: &str) -> Self {
        Self::new(Effect::Failed, "message", &raw(why))
    }

    /// The result without the tool's words.
    fn without_output(&self) -> Object {
        let rest = self.result.clone().without("value").without("error");
        match rest.has("message") {
            true => rest,
            false => rest.with("message", "The tool's output was not stored (--keep outcome)."),
        }
    }
}

impl Order {
    pub(crate) fn of(
        gate: &Gate,
        intent: &str,
        claimed: &api::ClaimedOrder,
    ) -> Result<Self, Error> {
        let api::ClaimedOrder { order, payload, revision, .. } = claimed;
        // Revisions start at 1, so 0 means that the gate sent none.
        let is_valid = order.intent_id == intent && *revision > 0;
        let Some(token) = order.execution_token.as_deref().filter(|_| is_valid) else {
            return Err(not_a_gate("an order without its intent, token or revision"));
        };
        Ok(Self {
            intent: intent.to_owned(),
            arguments: parse(payload)?,
            is_revised: *revision > 1,
            trace: order.traceparent.as_deref().and_then(TraceContext::parse),
            target_key: order.target_key.clone(),
            follows_a_doubt: order.attempt > 1,
            id: order.execution_id.clone(),
            client: gate.client.with_key(token)?,
            keep: gate.keep,
            lease: gate.lease.unwrap_or(ORDER_LIFE),
            ends: Instant::now() + ORDER_LIFE,
        })
    }

    /// The approved arguments; in the caller's spelling if they are its own, since the gate sorts
    /// keys and some tools depend on their order.
    pub fn arguments_like(&self, asked: Option<&RawValue>) -> Raw {
        let is_approved = |asked: &&RawValue| {
            serde_json::from_str::<Value>(asked.get()).is_ok_and(|asked| asked == self.arguments)
        };
        asked.filter(is_approved).map_or_else(|| raw(&self.arguments), RawValue::to_owned)
    }

    /// Sends one heartbeat, and returns whether the order is still open.
    pub(crate) async fn renew(&self) -> Result<bool, Error> {
        match self.client.post(&["v1", "executions", &self.id, "heartbeat"], &api::Empty {}).await {
            Err(Error::Refused(refusal)) if matches!(refusal.status, 401 | 409) => Ok(false),
            answer => answer.map(|_| true),
        }
    }

    /// Sends heartbeats, and returns when the order is over. While the gate does not answer the
    /// call continues: a late report settles the doubt.
    pub async fn over(&self) {
        let beats = async {
            loop {
                sleep(self.lease / 4).await;
                if matches!(self.renew().await, Ok(false)) {
                    return;
                }
            }
        };
        tokio::select! {
            () = beats => {}
            () = sleep_until(self.ends) => {}
        }
    }

    /// Reports, and returns whether the gate has answered.
    pub async fn report(&self, outcome: &Outcome) -> bool {
        let (status, effect) = match outcome.effect {
            Effect::Done => (api::OrderStatus::Succeeded, None),
            Effect::Nothing => (api::OrderStatus::Failed, Some(api::Effect::None)),
            Effect::Unknown => (api::OrderStatus::InDoubt, None),
            Effect::Failed => (api::OrderStatus::Failed, Some(api::Effect::Unknown)),
        };
        // The result is added afterwards, so that the tool's JSON keeps its bytes.
        let body = Object::of(&api::ReportRequest { effect, ..api::ReportRequest::new(status) });
        let kept = (self.keep == Keep::Outcome).then(|| outcome.without_output());
        for result in forms(kept.as_ref().unwrap_or(&outcome.result)) {
            let request = Request::post(&["v1", "executions", &self.id, "report"], &Value::Null)
                .json_text(body.clone().with("result", &result).to_string());
            match self.client.send(request).await {
                Ok(_) => return true,
                Err(Error::Refused(refusal)) if matches!(refusal.status, 400 | 413) => {}
                Err(Error::Refused(refusal)) if refusal.status < 429 => {
                    tracing::warn!(intent = self.intent, %refusal, "the report was refused");
                    return true;
                }
                Err(error) => {
                    tracing::warn!(intent = self.intent, %error, "the report was not accepted");
                    return false;
                }
            }
        }
        false
    }

    /// Reports an order that ended before its call was sent. An earlier doubt remains.
    pub(crate) async fn report_unused(&self) {
        if !self.follows_a_doubt {
            self.report(&Outcome::not_done("the order ended before the call was sent")).await;
        }
    }

    /// Repeats a report until the gate answers, at most as long as an order lasts.
    pub async fn report_again(&self, outcome: &Outcome) {
        let (mut backoff, ends) = (Backoff::default(), Instant::now() + ORDER_LIFE);
        while Instant::now() < ends && !self.report(outcome).await {
            sleep(backoff.pause()).await;
        }
    }
}

/// A result as it is, then as text for what the gate refuses as JSON (NUL, deep nesting), then a
/// note in its place.
fn forms(result: &Object) -> impl Iterator<Item = Object> {
    let text = result.to_string();
    let note = format!("The result of {} bytes was too large to be stored.", text.len());
    let whole = (text.len() <= RESULT_BYTES_MAX)
        .then(|| [result.clone(), Object::default().with("json", &text)]);
    whole.into_iter().flatten().chain([Object::default().with("message", &note)])
}

/// A stored result as it was before [`forms`].
pub(crate) fn unpacked(stored: Value) -> Value {
    stored["json"].as_str().and_then(|text| serde_json::from_str(text).ok()).unwrap_or(stored)
}
