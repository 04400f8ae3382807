//! Submitting and deciding. A block and a duplicate are decisions, not errors.

use api::legacy::SubmitHead;
use api::{OrderStatus, Status};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::answer::{ApiResponse, TypedBody};
use crate::error::{Error, Refusal};
use crate::request::Request;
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

/// The whole answer to a submit.
#[derive(Debug, Clone)]
pub enum Submission {
    /// An intent was created or joined.
    Intent(Box<api::SubmitAnswer>),
    /// The submit was refused as a duplicate.
    Duplicate(Box<api::DuplicateAnswer>),
}

impl Submitted {
    /// Reads the whole answer.
    ///
    /// # Errors
    /// [`Error::NotAGate`] if it is incomplete.
    pub fn read(&self) -> Result<Submission, Error> {
        if self.verdict == Verdict::Duplicate && !self.answer.is_success() {
            return self.answer.read().map(Submission::Duplicate);
        }
        let mut answer: Box<api::SubmitAnswer> = self.answer.read()?;
        // A flattened option hides a missing member. Reading the part alone reports it.
        if !answer.intent.joined && answer.intent.created.is_none() {
            answer.intent.created = Some(self.answer.read()?);
        }
        Ok(Submission::Intent(answer))
    }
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
    pub fn of_intent(status: &Status) -> Option<Self> {
        match status {
            Status::Scheduled
            | Status::InDoubt
            | Status::Succeeded
            | Status::Delivered
            | Status::Failed => Some(Self::Allowed),
            Status::Expired => Some(Self::Blocked),
            status => Self::of_status(status),
        }
    }

    /// Reads the `status` of the response to a submit.
    #[must_use]
    pub fn of_status(status: &Status) -> Option<Self> {
        match status {
            Status::Approved => Some(Self::Allowed),
            Status::PendingApproval => Some(Self::Held),
            Status::Blocked => Some(Self::Blocked),
            // The last two are of a submit that joined an intent which has started.
            Status::DuplicateBlocked | Status::Scheduled | Status::InDoubt => Some(Self::Duplicate),
            _ => None,
        }
    }
}

impl Client {
    /// Submits an intent. Retries with the same `key` return the first answer.
    ///
    /// # Errors
    /// As [`Client::send`]; a block and a duplicate are not errors.
    pub async fn submit(
        &self,
        intent: &impl Serialize,
        key: Option<&str>,
    ) -> Result<Submitted, Error> {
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
    pub fn submit_request(&self, request: Request) -> BoxFuture<'_, Result<Submitted, Error>> {
        Box::pin(async move {
            let answer = self.send_raw(request).await?;
            let object = answer.body.as_object();
            let head = object.and_then(|all| SubmitHead::deserialize(all).ok()).unwrap_or_default();
            // An intent that was joined may be running already.
            let read = if head.joined { Verdict::of_intent } else { Verdict::of_status };
            let verdict = head.status.as_ref().and_then(read);
            let id = head.intent_id.map(str::to_owned);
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
        })
    }

    /// Reads an intent.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn intent(&self, id: &str) -> Result<ApiResponse, Error> {
        let answer = self.get(&["v1", "intents", id]).await?;
        read_intent(&answer)?;
        Ok(answer)
    }

    /// Reads an intent with a custom request, such as a long poll.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn whole(&self, request: Request) -> Result<TypedBody<api::Intent>, Error> {
        Ok(self.whole_with_index(request).await?.0)
    }

    /// As [`Client::whole`], with the log index that the answer reflects.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn whole_with_index(
        &self,
        request: Request,
    ) -> Result<(TypedBody<api::Intent>, Option<u64>), Error> {
        let answer = self.send(request).await?;
        let index = answer.index();
        Ok((TypedBody { data: read_intent(&answer)?, body: answer.body }, index))
    }

    /// Approves an intent.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn approve(&self, id: &str, decision: &Decision) -> Result<ApiResponse, Error> {
        self.decide(id, "approve", &decision.body(), &[Status::Approved, Status::PendingApproval])
            .await
    }

    /// Rejects an intent.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn reject(&self, id: &str, decision: &Decision) -> Result<ApiResponse, Error> {
        self.decide(id, "reject", &decision.body(), &[Status::Blocked]).await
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
        let body = api::DecideRequest { request_changes: Some(true), ..decision.body() };
        self.decide(id, "reject", &body, &[Status::Blocked]).await
    }

    /// Requests the execution order of an allowed intent; where a connector serves it, starts it.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn execute(&self, id: &str, mode: Option<&str>) -> Result<ApiResponse, Error> {
        let body = api::ExecuteRequest { mode: mode.map(str::to_owned), lease: None };
        let answer = self.post(&["v1", "intents", id, "execute"], &body).await?;
        answer.read::<api::Order>()?;
        Ok(answer)
    }

    /// Resolves an intent in doubt.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn resolve(&self, id: &str, resolution: &Resolution) -> Result<ApiResponse, Error> {
        let request = Request::post(&["v1", "intents", id, "resolve"], &resolution.body());
        let answer = self.send(request).await?;
        let api::Resolved { status, .. } = answer.read()?;
        check_status(&answer, &status, |status| {
            matches!(status, Status::Succeeded | Status::Failed)
        })?;
        Ok(answer)
    }

    /// Withdraws an intent that is held, or allowed and not started. Its own agent, reviewers and
    /// admins may do so.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn cancel(&self, id: &str, decision: &Decision) -> Result<ApiResponse, Error> {
        self.decide(id, "cancel", &decision.body(), &[Status::Blocked, Status::Failed]).await
    }

    async fn decide(
        &self,
        id: &str,
        verb: &str,
        body: &api::DecideRequest,
        statuses: &[Status],
    ) -> Result<ApiResponse, Error> {
        let answer = self.post(&["v1", "intents", id, verb], body).await?;
        let api::DecideAnswer { status, .. } = answer.read()?;
        check_status(&answer, &status, |status| statuses.contains(status))?;
        Ok(answer)
    }
}

/// Checks that the `status` is one that the request can have: a status of a later version is an
/// error, not a guess.
fn check_status(
    answer: &ApiResponse,
    status: &Status,
    is_known: impl Fn(&Status) -> bool,
) -> Result<(), Error> {
    if is_known(status) {
        return Ok(());
    }
    let what = format!("unknown `status` {:?}", status.as_str());
    Err(Error::NotAGate { endpoint: answer.endpoint.clone(), what })
}

fn read_intent(answer: &ApiResponse) -> Result<api::Intent, Error> {
    let intent: api::Intent = answer.read()?;
    check_status(answer, &intent.summary.status, |status| Verdict::of_intent(status).is_some())?;
    Ok(intent)
}

impl Decision {
    fn body(&self) -> api::DecideRequest {
        api::DecideRequest {
            digest: self.digest.clone(),
            reason: self.reason.clone(),
            repeat: self.repeat.then_some(true),
            on_behalf_of_principal: self.on_behalf_of.clone(),
            ..Default::default()
        }
    }
}

impl Resolution {
    fn body(&self) -> api::ResolveRequest {
        api::ResolveRequest {
            outcome: if self.succeeded { OrderStatus::Succeeded } else { OrderStatus::Failed },
            effect: self.effect.as_deref().map(Into::into),
            reason: self.reason.clone(),
        }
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
            assert_eq!(serde_json::to_string(&resolution.body()).unwrap(), expected);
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
            assert_eq!(serde_json::to_string(&decision.body()).unwrap(), expected);
        }
    }
}
