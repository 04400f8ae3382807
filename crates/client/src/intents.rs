//! Submitting and deciding. A block and a duplicate are decisions, not errors.

use serde_json::{Map, Value};

use crate::answer::ApiResponse;
use crate::error::{Error, Refusal};
use crate::request::{Request, Shape};
use crate::send::Client;

/// What was decided about an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// It may run.
    Allowed,
    /// Held until people decide.
    Held,
    /// It must not run.
    Blocked,
    /// The same intent was submitted before.
    Duplicate,
}

/// A submitted intent.
#[derive(Debug, Clone)]
pub struct Submitted {
    /// What was decided.
    pub verdict: Verdict,
    /// The intent; of a duplicate, the first one.
    pub id: String,
    /// The complete response.
    pub answer: ApiResponse,
}

/// A person's decision.
#[derive(Debug, Clone, Default)]
pub struct Decision {
    /// The digest of what the person saw.
    pub digest: Option<String>,
    /// In the person's words.
    pub reason: Option<String>,
    /// Whether an approval counts though an equal intent was approved meanwhile; else it does not.
    pub repeat: bool,
    /// The delegator in whose place an approval is given.
    pub on_behalf_of: Option<String>,
}

/// A person's resolution of an intent in doubt.
#[derive(Debug, Clone)]
pub struct Resolution {
    /// Whether it succeeded.
    pub succeeded: bool,
    /// The effect of a failure: `none`, `partial` or `unknown`.
    pub effect: Option<String>,
    /// How this was determined.
    pub reason: String,
}

impl Verdict {
    /// The name for people and scripts.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Allowed => "allowed",
            Self::Held => "held",
            Self::Blocked => "blocked",
            Self::Duplicate => "duplicate",
        }
    }

    /// Reads the current `status` of an intent: one that was executed still counts as allowed, and
    /// one that has expired must not run any more.
    #[must_use]
    pub fn of_intent(status: &str) -> Option<Self> {
        match status {
            "scheduled" | "in_doubt" | "succeeded" | "delivered" | "failed" => Some(Self::Allowed),
            "expired" => Some(Self::Blocked),
            status => Self::of_status(status),
        }
    }

    /// Reads the `status` of the response to a submit.
    #[must_use]
    pub fn of_status(status: &str) -> Option<Self> {
        match status {
            "approved" => Some(Self::Allowed),
            "pending_approval" => Some(Self::Held),
            "blocked" => Some(Self::Blocked),
            // The last two are of a submit that joined an intent which has started.
            "duplicate_blocked" | "scheduled" | "in_doubt" => Some(Self::Duplicate),
            _ => None,
        }
    }
}

impl Client {
    /// Submits an intent. Retries with the same `key` return the first answer.
    ///
    /// # Errors
    /// As [`Client::send`]; a block and a duplicate are not errors.
    pub async fn submit(&self, intent: &Value, key: Option<&str>) -> Result<Submitted, Error> {
        let mut request = Request::post(&["v1", "intents"], intent);
        if let Some(key) = key {
            request = request.idempotency_key(key);
        }
        self.submit_request(request).await
    }

    /// Submits the body of a request to `POST /v1/intents`.
    ///
    /// # Errors
    /// As [`Client::submit`].
    pub async fn submit_request(&self, request: Request) -> Result<Submitted, Error> {
        let answer = self.send_raw(request).await?;
        // An intent that was joined may be running already.
        let read =
            if answer.body["joined"] == true { Verdict::of_intent } else { Verdict::of_status };
        let verdict = answer.text("status").and_then(read);
        let id = answer.text("intentId").map(str::to_owned);
        match (verdict, id) {
            (Some(verdict), Some(id)) if answer.status == 200 || answer.status == 409 => {
                Ok(Submitted { verdict, id, answer })
            }
            _ if answer.is_success() => Err(Error::NotAGate {
                endpoint: answer.endpoint,
                what: "an intent without `intentId` and a known `status`".to_owned(),
            }),
            _ => Err(Error::Refused(Box::new(Refusal::of(&answer)))),
        }
    }

    /// Reads an intent.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn intent(&self, id: &str) -> Result<ApiResponse, Error> {
        self.whole(Request::get(&["v1", "intents", id])).await
    }

    /// Reads an intent with a custom request, such as a long poll.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn whole(&self, request: Request) -> Result<ApiResponse, Error> {
        let request = request.expecting(&[
            ("intentId", Shape::Text),
            ("phase", Shape::Text),
            ("approval_digest", Shape::Text),
        ]);
        let answer = self.send(request).await?;
        known_status(answer, |status| Verdict::of_intent(status).is_some())
    }

    /// Approves an intent.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn approve(&self, id: &str, decision: &Decision) -> Result<ApiResponse, Error> {
        let answer = self.decide(id, "approve", decision).await?;
        known_status(answer, |status| matches!(status, "approved" | "pending_approval"))
    }

    /// Rejects an intent.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn reject(&self, id: &str, decision: &Decision) -> Result<ApiResponse, Error> {
        let answer = self.decide(id, "reject", decision).await?;
        known_status(answer, |status| status == "blocked")
    }

    /// Rejects an intent and asks its agent for the changes that the decision's reason describes.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn request_changes(
        &self,
        id: &str,
        decision: &Decision,
    ) -> Result<ApiResponse, Error> {
        let mut body = decision.body();
        body["request_changes"] = true.into();
        let request = Request::post(&["v1", "intents", id, "reject"], &body);
        let request = request.expecting(&[("intentId", Shape::Text), ("phase", Shape::Text)]);
        known_status(self.send(request).await?, |status| status == "blocked")
    }

    /// Requests the execution order of an allowed intent; where a connector serves it, starts it.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn execute(&self, id: &str, mode: Option<&str>) -> Result<ApiResponse, Error> {
        let mut body = Map::new();
        body.extend(mode.map(|mode| ("mode".to_owned(), Value::from(mode))));
        let request = Request::post(&["v1", "intents", id, "execute"], &Value::Object(body));
        self.send(request.expecting(&[
            ("executionId", Shape::Text),
            ("status", Shape::Text),
            ("fence", Shape::Number),
        ]))
        .await
    }

    /// Resolves an intent in doubt.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn resolve(&self, id: &str, resolution: &Resolution) -> Result<ApiResponse, Error> {
        let request = Request::post(&["v1", "intents", id, "resolve"], &resolution.body());
        let answer = self.send(request.expecting(&[("intentId", Shape::Text)])).await?;
        known_status(answer, |status| matches!(status, "succeeded" | "failed"))
    }

    /// Withdraws an intent that is held, or allowed and not started. Its own agent, reviewers and
    /// admins may do so.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn cancel(&self, id: &str, decision: &Decision) -> Result<ApiResponse, Error> {
        let answer = self.decide(id, "cancel", decision).await?;
        known_status(answer, |status| status == "blocked")
    }

    async fn decide(
        &self,
        id: &str,
        verb: &str,
        decision: &Decision,
    ) -> Result<ApiResponse, Error> {
        let request = Request::post(&["v1", "intents", id, verb], &decision.body());
        self.send(request.expecting(&[("intentId", Shape::Text), ("phase", Shape::Text)])).await
    }
}

/// Checks that the `status` is one that the request can have: a status of a later version is an
/// error, not a guess.
fn known_status(answer: ApiResponse, known: impl Fn(&str) -> bool) -> Result<ApiResponse, Error> {
    let what = match answer.text("status") {
        Some(status) if known(status) => return Ok(answer),
        Some(status) => format!("unknown `status` {status:?}"),
        None => "no `status`".to_owned(),
    };
    Err(Error::NotAGate { endpoint: answer.endpoint, what })
}

impl Decision {
    fn body(&self) -> Value {
        let fields = [
            ("digest", &self.digest),
            ("reason", &self.reason),
            ("on_behalf_of_principal", &self.on_behalf_of),
        ];
        let given = fields.into_iter().filter_map(|(name, value)| {
            value.as_ref().map(|value| (name.to_owned(), Value::from(value.as_str())))
        });
        let repeat = self.repeat.then(|| ("repeat".to_owned(), true.into()));
        Value::Object(given.chain(repeat).collect::<Map<_, _>>())
    }
}

impl Resolution {
    fn body(&self) -> Value {
        let mut body = Map::new();
        let outcome = if self.succeeded { "succeeded" } else { "failed" };
        body.insert("outcome".to_owned(), outcome.into());
        body.extend(self.effect.as_deref().map(|word| ("effect".to_owned(), word.into())));
        body.insert("reason".to_owned(), self.reason.as_str().into());
        Value::Object(body)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_resolution_sends_what_was_said_only() {
        let cases = [
            (true,  None,         r#"{"outcome":"succeeded","reason":"seen"}"#),
            (false, None,         r#"{"outcome":"failed","reason":"seen"}"#),
            (false, Some("none"), r#"{"outcome":"failed","effect":"none","reason":"seen"}"#),
        ];
        for (succeeded, effect, expected) in cases {
            let effect = effect.map(str::to_owned);
            let resolution = Resolution { succeeded, effect, reason: "seen".into() };
            assert_eq!(resolution.body().to_string(), expected);
        }
    }

    #[test]
    fn a_decision_sends_what_was_said_only() {
        let digest = Some("ab".to_owned());
        let cases = [
            (Decision::default(), "{}"),
            (Decision { digest: digest.clone(), ..Decision::default() }, r#"{"digest":"ab"}"#),
            (
                Decision { digest, reason: Some("fine".into()), repeat: true, on_behalf_of: None },
                r#"{"digest":"ab","reason":"fine","repeat":true}"#,
            ),
        ];
        for (decision, expected) in cases {
            assert_eq!(decision.body().to_string(), expected);
        }
    }
}
