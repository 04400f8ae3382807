//! How a call ended: what is reported to the gate, and what its client is told.
//!
//! Invariant: whatever the server said about a call reaches the model.

use calls::json::Object;
use calls::{Effect, Keep, Order, Outcome, Phase, failed, in_doubt, revision};
use hyper::StatusCode;
use serde_json::Value;
use serde_json::value::RawValue;

use super::caller::Caller;
use super::results;
use super::state::State;
use crate::wire::message::{self, HEADER_MISMATCH, PARSE_ERROR, UNSUPPORTED_VERSION};
use crate::wire::sse::Event;

pub(super) struct End {
    pub(super) outcome: Outcome,
    pub(super) status: StatusCode,
    pub(super) event: Event,
    /// Of the server, if it sent one.
    pub(super) response: Option<Object>,
}

impl End {
    pub(super) fn of(outcome: Outcome) -> Self {
        Self { outcome, status: StatusCode::OK, event: Event::new(String::new()), response: None }
    }

    pub(super) fn unknown(why: &str) -> Self {
        Self::of(Outcome::unknown(why))
    }

    /// Reads the server's last word on a call.
    pub(super) fn judged(response: Object, is_atomic: bool) -> Self {
        let failed = if is_atomic { Effect::Nothing } else { Effect::Failed };
        let outcome = match (response.raw("error"), response.raw("result")) {
            // Servers also use the other codes after the tool has run: for an invalid output, or to
            // pass on an error of the client's.
            (Some(error), _) => match response.object("error").get("code") {
                Some(PARSE_ERROR | HEADER_MISMATCH | UNSUPPORTED_VERSION) => {
                    Outcome::new(Effect::Nothing, "error", error)
                }
                _ => Outcome::new(failed, "error", error),
            },
            (None, Some(result)) => match Object::parse(result.get()) {
                Ok(members) if members.get("isError") == Some(true) => {
                    Outcome::new(failed, "value", result)
                }
                Ok(_) => Outcome::new(Effect::Done, "value", result),
                Err(_) => return Self::unknown("the server's result is not valid"),
            },
            (None, None) => return Self::unknown("the server's response has no result"),
        };
        Self { response: Some(response), ..Self::of(outcome) }
    }

    /// With what the server has said in place of a result.
    pub(super) fn quoting(mut self, error: Option<&RawValue>) -> Self {
        if let Some(error) = error {
            self.outcome.result = self.outcome.result.with("error", error);
        }
        self
    }

    /// Reports the outcome once, and returns whether the gate has answered.
    pub(super) async fn report(&self, state: &State, order: &Order) -> bool {
        if state.gate.keep == Keep::Outcome {
            state.kept.lock().insert(&order.intent, &self.outcome.result);
        }
        order.report(&self.outcome).await
    }

    /// The phase in which its report leaves the intent.
    pub(super) fn phase(&self) -> Phase {
        match self.outcome.effect {
            Effect::Done => Phase::Succeeded,
            Effect::Nothing | Effect::Failed => Phase::Failed,
            Effect::Unknown => Phase::InDoubt,
        }
    }

    /// The response for the client. If it has a result, that names the intent.
    pub(super) async fn for_client(
        &self,
        state: &State,
        caller: &Caller,
        tool: &str,
        order: &Order,
    ) -> Object {
        let revised = order.is_revised.then(|| revision(&order.arguments));
        let warning = matches!(self.outcome.effect, Effect::Unknown | Effect::Failed)
            .then(|| failed(&order.intent));
        let response = self.response.clone().unwrap_or_else(|| self.unanswered(order));
        if response.has("error") {
            let notes: Vec<String> = warning.into_iter().chain(revised).collect();
            return if notes.is_empty() { response } else { noting_error(response, &notes) };
        }
        let mut result = response.object("result");
        if let Some(warning) = warning.filter(|_| self.response.is_some()) {
            result = results::noting(result, &warning);
        }
        let result = results::annotated(state, caller, tool, result, revised.as_slice()).await;
        response.with("result", &results::naming(result, &order.intent, self.phase()))
    }

    /// The response that stands for the server's if that has sent none.
    fn unanswered(&self, order: &Order) -> Object {
        let why = self.outcome.result.text("message").unwrap_or_default();
        let mut text = match self.outcome.effect {
            Effect::Nothing => format!("Nothing was done: {why}. The call may be repeated."),
            _ => format!("{} Cause: {why}.", in_doubt(&order.intent)),
        };
        let said = self.outcome.result.raw("error");
        text.extend(said.map(|said| format!(" The server said: {said}")));
        message::result(&Value::Null, &results::failure(&text).with("resultType", "complete"))
    }
}

/// A response whose error has these notes at the end of its message.
fn noting_error(response: Object, notes: &[String]) -> Object {
    response.editing("error", |error| {
        let message = error.text("message").unwrap_or_default();
        error.with("message", &format!("{message} ({})", notes.join(" ")))
    })
}
