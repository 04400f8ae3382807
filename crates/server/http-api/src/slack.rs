//! Receives the request that Slack sends for a click, and reads its signature.

use axum::body::to_bytes;
use axum::http::{HeaderMap, Method};
use futures::TryFutureExt;
use gate::ids::unix_ms;
use notifier::SlackSignature;
use service::{Answered, Call, Content, Operation, Permission, too_large};

use crate::routes::route::Route;
use crate::server::body::PendingBody;

/// Bytes of a request: it repeats the message, percent-encoded.
const BODY_BYTES_MAX: usize = 256 * 1024;

pub(crate) fn route() -> Route {
    let signed = Permission::other("a signature from a Slack app configured in the namespace");
    let path = "/v1/slack/{namespace}/interactions";
    let operation = Operation::new("handleSlackInteraction", Method::POST, path, signed)
        .summary("Receive a reviewer's decision from Slack")
        .section("Approvals");
    Route::json(operation, 200, click).body(Content::form::<api::SlackForm>())
}

async fn click(call: Box<Call>, pending: PendingBody) -> Answered<api::Empty> {
    let body = to_bytes(pending.body, BODY_BYTES_MAX).map_err(|_| too_large(BODY_BYTES_MAX));
    service::slack::click(&call, signature(&call.headers), Box::pin(body)).await
}

fn signature(headers: &HeaderMap) -> Option<SlackSignature> {
    let header = |name: &str| headers.get(name)?.to_str().ok();
    SlackSignature::of(
        header("x-slack-request-timestamp")?,
        header("x-slack-signature")?,
        unix_ms(),
    )
}
