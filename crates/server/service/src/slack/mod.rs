//! The buttons of Slack messages: the request that Slack sends for a click.
//!
//! Slack wants a 200 within three seconds and shows nothing of it, so the person is told by the
//! click's `response_url` (<https://docs.slack.dev/interactivity/handling-user-interaction>).
//! Invariant: a body is only parsed once its signature and its time have been checked.

mod decide;

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use gate::{ErrorCode, Freshness};
use ledger::query;
use notifier::{Context, Interaction, SlackSignature};
use tokio::time::{Instant, timeout, timeout_at};
use types::{KeyId, NamespaceId};

use crate::request::call::{Call, bounded};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::state::App;

/// Slack is answered by then, which leaves a second for the network.
const ACKNOWLEDGED_AFTER: Duration = Duration::from_secs(2);
/// After this long without an outcome the person is told so.
const PENDING_AFTER: Duration = Duration::from_millis(1_500);
/// After this long the outcome is called unknown.
const UNKNOWN_AFTER: Duration = Duration::from_secs(60);
/// The id under which clicks in flight are counted; no key has it.
const CLICKS: KeyId = KeyId(1);
/// Requests in flight that a click counts as: their bodies have 64 MiB in all.
const PLACES_OF_A_CLICK: usize = 16;

const PENDING: &str = "Your decision is not confirmed yet. Its outcome follows here.";
const UNREADABLE: &str =
    "Nothing was decided: the gate cannot read this button. Decide on the review page.";

/// Verifies a request of Slack, and makes the decision that its click asks for.
pub async fn click(
    call: &Call,
    signature: Option<SlackSignature>,
    body: BoxFuture<'_, Result<Bytes, Problem>>,
) -> Answered<api::Empty> {
    let acknowledged_at = Instant::now() + ACKNOWLEDGED_AFTER;
    let app = &call.app;
    let (signature, context) = signature.zip(app.outside.channels.clone()).ok_or_else(unsigned)?;
    // Anybody may send this, so it takes no room from the bodies of callers with a key.
    let mut place = app.enter(CLICKS).ok_or_else(busy)?;
    place.widen(PLACES_OF_A_CLICK).then_some(()).ok_or_else(busy)?;
    let body = timeout_at(acknowledged_at, body).await.map_err(|_| busy())??;
    let verified = signers(call, &context, &signature, &body);
    let (namespace, signers) =
        timeout_at(acknowledged_at, verified).await.map_err(|_| busy())??;
    // Other interactions of the app are acknowledged, or Slack would show an error.
    let Some(interaction) = Interaction::from_form(&body) else {
        return Ok(Answer::ok(&api::Empty {}));
    };
    if interaction.click.as_ref().is_some_and(|click| !signers.contains(&click.channel)) {
        return Err(unsigned());
    }
    let app = app.clone();
    // It outlives a request that has to be answered first, but not its deadline or the server.
    let answering = tokio::spawn(async move {
        answer(&app, &context, namespace, &interaction).await;
        drop(place);
    });
    _ = timeout_at(acknowledged_at, answering).await;
    Ok(Answer::ok(&api::Empty {}))
}

/// The namespace, and those of its channels whose secret has signed the body. They are read from
/// this node's own state, so that a click is answered also without a leader.
async fn signers(
    call: &Call,
    context: &Context,
    signature: &SlackSignature,
    body: &[u8],
) -> Result<(NamespaceId, Vec<String>), Problem> {
    let name = call.path("namespace");
    let read = call.app.gate.read(Freshness::LOCAL, |state, _| {
        let Some(namespace) = query::namespace_by_name(state, name)? else { return Ok(None) };
        let Some(set) = query::settings_head(state, namespace)?.channels else { return Ok(None) };
        Ok(Some((namespace, state.channels(namespace, set.version)?)))
    });
    let (namespace, channels) = bounded(read).await?.0.ok_or_else(unsigned)?;
    let signers = signature.signers(context, (name, &channels), body).await;
    if signers.is_empty() { Err(unsigned()) } else { Ok((namespace, signers)) }
}

/// Decides, and tells the person.
async fn answer(app: &App, context: &Context, namespace: NamespaceId, interaction: &Interaction) {
    let Some(click) = &interaction.click else {
        return interaction.answer(context, UNREADABLE).await;
    };
    let mut outcome = pin!(async {
        tokio::select! {
            words = decide::outcome(&app.gate, namespace, click) => words,
            () = tokio::time::sleep(UNKNOWN_AFTER) => decide::UNKNOWN.to_owned(),
            () = app.stopped() => decide::UNKNOWN.to_owned(),
        }
    });
    let words = match timeout(PENDING_AFTER, &mut outcome).await {
        Ok(words) => words,
        Err(_) => tokio::join!(outcome, interaction.answer(context, PENDING)).0,
    };
    interaction.answer(context, &words).await;
}

/// One answer for every cause, so that it shows nobody which namespaces and channels there are.
fn unsigned() -> Problem {
    let message = "the request is not signed by a Slack app of this namespace, or is more than \
                   five minutes old; check the channel's `signing_secret` and this node's clock";
    Problem::new(ErrorCode::Unauthorized, message)
}

fn busy() -> Problem {
    Problem::overloaded("the request could not be verified in time; click again")
}
