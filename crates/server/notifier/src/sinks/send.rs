//! Sending one part of the audit log to one sink.
//!
//! Promise: it succeeded only if the receiver has confirmed, as far as its protocol allows, that it
//! has the complete part. In all other cases the part is sent again.

use std::time::Duration;

use gate::SinkPart;
use gate::ids::unix_ms;
use outbound::{OutboundAnswer, OutboundRequest, Revealed};
use types::limits::{CAPTURE_BYTES_MAX, SINK_TIMEOUT_MS};
use types::{Sink, SinkTarget};

use crate::sinks::lines::{self, Line};
use crate::sinks::{SinkContext, file, otlp, syslog};
use crate::undelivered::Undelivered;
use crate::webhook;

/// How long a part may take.
pub(super) const TIMEOUT: Duration = Duration::from_millis(SINK_TIMEOUT_MS);

/// What is sent, and to whom.
pub(super) struct Part {
    pub(super) sink: Sink,
    /// The name of its namespace.
    pub(super) namespace: String,
    pub(super) lines: Vec<Line>,
    /// The first leaf after it.
    pub(super) next: u64,
}

impl Part {
    pub(super) fn of(part: SinkPart) -> Self {
        let lines = lines::of(&part);
        let next = part.size + part.leaves.len() as u64;
        Self { sink: part.sink, namespace: part.namespace, lines, next }
    }
}

/// Whether this node is still to send it: checked right before the first byte is written.
pub(super) type SendGuard<'w> = &'w (dyn Fn() -> bool + Send + Sync);

/// Sends once.
pub(super) async fn send(
    context: &SinkContext,
    part: &Part,
    wanted: SendGuard<'_>,
) -> Result<(), Undelivered> {
    match &part.sink.target {
        SinkTarget::Webhook { url, secret } => {
            post_lines(context, part, (url, secret.as_deref()), wanted).await
        }
        SinkTarget::Syslog { host, port, tls } => {
            let frames = syslog::frames(&part.lines);
            syslog::send(&context.client, (host, *port, *tls), &frames, wanted).await
        }
        SinkTarget::Otlp { url, headers } => {
            otlp::post(context, part, (url, headers), wanted).await
        }
        SinkTarget::File => file::append(context, part).await,
    }
}

/// Lines in the body of a request, signed as notifications are.
async fn post_lines(
    context: &SinkContext,
    part: &Part,
    (url, secret): (&str, Option<&str>),
    wanted: SendGuard<'_>,
) -> Result<(), Undelivered> {
    let (url, host) = resolved(context, part, url).await?;
    let body = lines::text(&part.lines).into_bytes();
    let mut headers = vec![("Content-Type".to_owned(), "application/x-ndjson".to_owned())];
    if let Some(secret) = secret {
        let secret = context.secrets.resolve(secret, &part.namespace, &host).await?;
        let signature = webhook::signature(secret.expose(), unix_ms(), &body);
        headers.push(("X-Gate-Signature".into(), signature));
    }
    post(context, &url, headers, body, wanted).await.map(drop)
}

/// A url with its secrets, and the host that it names.
pub(super) async fn resolved(
    context: &SinkContext,
    part: &Part,
    url: &str,
) -> Result<(Revealed, String), Undelivered> {
    let url = context.secrets.resolve_url(url, &part.namespace).await?;
    let host = outbound::host_of(url.expose()).map_err(|detail| Undelivered {
        detail: Some(detail),
        ..Undelivered::because("the sink's url is invalid or unsupported")
    })?;
    Ok((url, host))
}

/// Posts a body; returns the beginning of the answer if its status is 2xx.
pub(super) async fn post(
    context: &SinkContext,
    url: &Revealed,
    headers: Vec<(String, String)>,
    body: Vec<u8>,
    wanted: SendGuard<'_>,
) -> Result<OutboundAnswer, Undelivered> {
    let request = OutboundRequest {
        method: "POST".into(),
        url: url.expose().to_owned(),
        headers,
        body: body.into(),
        timeout: TIMEOUT,
        keeps: CAPTURE_BYTES_MAX,
    };
    let answer = context.client.send_if(request, wanted).await?;
    match answer.status {
        200..300 => Ok(answer),
        _ => Err(Undelivered::answered(&answer)),
    }
}
