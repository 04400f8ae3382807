//! The connector for HTTP: one request for one intent.
//!
//! Only what proves that nothing happened makes a call failed: it could not be made, no connection
//! was established, or the target answered with a status that its document lists. Everything else
//! that is not a success is a doubt, also a success status with an error in the body. If the
//! document lists a status for retries, the same request is sent again after a back-off. The
//! answer to a [`Batch`] is judged item by item.

use futures::future::BoxFuture;
use outbound::{NotSent, OutboundAnswer, Redactor, SecretError, Secrets, SendError};
use templates::data::{self, VARIABLES};
use tokio::time::{Instant, sleep};
use types::{Effect, HttpTarget, StatusRange};

use crate::connectors::answer::{denial, says, throttled};
use crate::connectors::batch::Batch;
use crate::connectors::request::{self, Rendered, Unanswered, own_headers, shown};
use crate::connectors::retry::{CallGuard, Steps, pause_after};
use crate::connectors::transport::{Transport, remembers_key};
use crate::connectors::{Connector, Order, Outcome, failed, short};
use crate::context::Context;

/// The document's key that holds the request.
const REQUEST: &str = "request";

impl Connector for HttpTarget {
    fn check(&self) -> Result<(), String> {
        request::check(REQUEST, self, &VARIABLES)
    }

    fn check_secrets(&self, secrets: &Secrets) -> Result<(), String> {
        request::check_secrets(REQUEST, self, secrets)
    }

    fn ready<'a>(
        &'a self,
        namespace: &'a str,
        secrets: &'a Secrets,
    ) -> BoxFuture<'a, Result<(), SecretError>> {
        Box::pin(request::ready(self, namespace, secrets))
    }

    fn execute<'a>(
        &'a self,
        context: &'a Context,
        order: &'a Order<'a>,
        wanted: &'a dyn CallGuard,
    ) -> BoxFuture<'a, Outcome> {
        Box::pin(execute(self, context, order, wanted))
    }
}

/// Makes one call if it is still wanted once its connection is established, right before it is
/// written; if not, it ends as [`Outcome::NotReady`]. Failed connections, and answers that ask for
/// a retry, are retried with back-off.
async fn execute(
    target: &HttpTarget,
    context: &Context,
    order: &Order<'_>,
    wanted: &dyn CallGuard,
) -> Outcome {
    let steps = Steps::of(wanted);
    let way = Transport::for_write(context, order.namespace, &steps, remembers_key(target));
    match (send(target, order, &way).await, way.lost()) {
        (outcome @ (Outcome::Succeeded { .. } | Outcome::Doubt { .. }), _) | (outcome, None) => {
            outcome
        }
        (Outcome::Failed { answer, .. }, Some(why)) => Outcome::Doubt { why: why.into(), answer },
        (_, Some(why)) => Outcome::Doubt { why: why.into(), answer: None },
    }
}

/// The outcome by the last answer.
async fn send(target: &HttpTarget, order: &Order<'_>, way: &Transport<'_>) -> Outcome {
    let retries = way.context.retries;
    let Order { intent, fence, attempt, material, .. } = *order;
    let rendered = match Rendered::of(REQUEST, target, &data::context(material)) {
        Ok(rendered) => rendered,
        Err(why) => return failed(why),
    };
    let batch = match Batch::from_request(target, rendered.body()) {
        Ok(batch) => batch,
        Err(why) => return failed(why),
    };
    let key = order.derived_key.map_or_else(|| intent.to_string(), str::to_owned);
    let key = target.honours_idempotency_key.then_some(key);
    let mut redactor = Redactor::new();
    let own = own_headers(intent, fence, key);
    let (begun, mut tries) = (Instant::now(), 0);
    let result = loop {
        let result = match rendered.send(&own, way, &mut redactor).await {
            Ok(answer) => Ok(answer),
            Err(Unanswered::Send(error)) => Err(error),
            Err(Unanswered::Unfit(why)) => return failed(redactor.text(&why)),
            Err(Unanswered::Secret(error)) => {
                tracing::warn!(%intent, %error, "secret unavailable");
                return Outcome::NotReady { why: error.code().into() };
            }
        };
        let Ok(answer) = &result else { break result };
        let is_retried = StatusRange::any_holds(&target.retry, answer.status);
        let left = retries.within.saturating_sub(begun.elapsed());
        if let Some((why, retry_after)) = throttled(answer, target, is_retried, left) {
            return Outcome::Unavailable { why, retry_after };
        }
        if !is_retried {
            break result;
        }
        let pause = pause_after(answer, retries.first_pause, tries);
        if tries >= retries.tries_max || begun.elapsed() + pause > retries.within {
            break result;
        }
        tries += 1;
        sleep(pause).await;
    };
    if let Err(error) = &result {
        // Hosts and addresses are for this log alone: what is kept is shown to agents.
        let error = redactor.text(&error.to_string());
        tracing::info!(%intent, attempt, error, "request failed");
    }
    outcome(target, batch.as_ref(), result, &redactor)
}

fn outcome(
    target: &HttpTarget,
    batch: Option<&Batch<'_>>,
    result: Result<OutboundAnswer, SendError>,
    redactor: &Redactor,
) -> Outcome {
    let answer = match result {
        Ok(answer) => answer,
        Err(SendError::NotSent(NotSent::Cancelled)) => {
            return Outcome::NotReady { why: "cancelled before it was sent".into() };
        }
        Err(error @ SendError::NotSent(_)) => return failed(redactor.text(&error.public())),
        Err(error @ SendError::NotConnected { .. }) => {
            let why = short(redactor.text(&error.public()));
            return Outcome::Unreachable { why, answer: None };
        }
        Err(error @ SendError::Lost(_)) => {
            return Outcome::Doubt { why: short(redactor.text(&error.public())), answer: None };
        }
    };
    let (status, line) = (answer.status, answer.status_line());
    let listed = |ranges: &[StatusRange]| StatusRange::any_holds(ranges, status);
    let says_so = target.failed_when.is_empty() || says(&answer, &target.failed_when);
    if listed(&target.failed_without_effect) && says_so {
        let why = format!("the target answered {line}, which says that nothing was done");
        return Outcome::Failed {
            effect: Effect::None,
            why,
            answer: Some(shown(&answer, redactor)),
        };
    }
    if let Some(batch) = batch.filter(|_| listed(&target.success)) {
        return batch.outcome(&answer, redactor);
    }
    let denial = || denial(&answer, &target.success, target.success_when.as_deref());
    let denial = listed(&target.success).then(denial).flatten();
    let answer = shown(&answer, redactor);
    if let Some(denial) = denial {
        let why = short(redactor.text(&format!("the target answered {line}, but {denial}")));
        return Outcome::Doubt { why, answer: Some(answer) };
    }
    if listed(&target.success) {
        return Outcome::Succeeded { status, answer };
    }
    if listed(&target.retry) {
        let why = format!("the target kept answering {line}, and did nothing");
        return Outcome::Unreachable { why, answer: Some(answer) };
    }
    let why = format!("the target answered {line}, which does not say whether it was done");
    Outcome::Doubt { why, answer: Some(answer) }
}
