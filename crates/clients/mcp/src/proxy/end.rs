//! How a call ended: what is reported to the gate, and what its client is told.
//!
//! Invariant: whatever the server said about a call reaches the model.

use calls::json::Object;
use calls::{Effect, Keep, Order, Outcome, Phase, failed, in_doubt, revision};
use hyper::StatusCode;
use serde_json::Value;
use serde_json::value::RawValue;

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
    pub(super) fn for_client(&self, order: &Order) -> Object {
        let response = self.explained(order);
        match response.has("result") && !response.has("error") {
            true => {
                response.editing("result", |it| results::naming(it, &order.intent, self.phase()))
            }
            false => response,
        }
    }

    /// The server's response, with a note where the model must know more than it says.
    fn explained(&self, order: &Order) -> Object {
        let revised = order.is_revised.then(|| revision(&order.arguments));
        let Some(response) = self.response.clone() else {
            let why = self.outcome.result.text("message").unwrap_or_default();
            let mut text = match self.outcome.effect {
                Effect::Nothing => format!("Nothing was done: {why}. The call may be repeated."),
                _ => format!("{} Cause: {why}.", in_doubt(&order.intent)),
            };
            let said = self.outcome.result.raw("error");
            text.extend(said.map(|said| format!(" The server said: {said}")));
            text.extend(revised.map(|revised| format!(" {revised}")));
            let result = results::failure(&text).with("resultType", "complete");
            return message::result(&Value::Null, &result);
        };
        let has_failed = matches!(self.outcome.effect, Effect::Unknown | Effect::Failed);
        let notes = has_failed.then(|| failed(&order.intent)).into_iter().chain(revised);
        let note = notes.collect::<Vec<_>>().join(" ");
        if note.is_empty() {
            return response;
        }
        match response.has("error") {
            true => response.editing("error", |error| {
                let message = error.text("message").unwrap_or_default();
                error.with("message", &format!("{message} ({note})"))
            }),
            false => response.editing("result", |result| results::noting(result, &note)),
        }
    }
}
