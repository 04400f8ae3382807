//! Requests to a service: credentials are added on the way there, and removed on the way back.
//!
//! Invariant: no credential leaves this module, except to the service's origin. A write has a new
//! connection, so a failure shows whether anything was sent.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use calls::Effect;
use futures::stream;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::{HeaderMap, StatusCode};
use outbound::{KeptConnection, OutboundRequest, Redactor, Secrets, SendError, Via};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use types::Digest;

use crate::answer::{Head, Refusal, Response};
use crate::limits::{
    ANSWER_BYTES_MAX, CONNECTION_LIFE, DROPPED_NAMES_MAX, IDLE_CONNECTIONS_MAX, PENDING_BYTES_MAX,
    UNUSED_LIFE,
};
use crate::plan::Outgoing;
use crate::service::Service;

/// Headers of an answer that concern only its connection, or that may give the client a session.
const DROPPED_HEADERS: [&str; 8] = [
    "alt-svc",
    "connection",
    "keep-alive",
    "proxy-authenticate",
    "set-cookie",
    "trailer",
    "transfer-encoding",
    "upgrade",
];
const USER_AGENT: &str = concat!("qgate-proxy/", env!("CARGO_PKG_VERSION"));

pub(crate) struct Upstream {
    pub(crate) service: Service,
    client: Arc<outbound::Client>,
    secrets: Secrets,
    idle: Mutex<Vec<KeptConnection>>,
    /// With the digest of the credentials that it knows. Building one costs more than a read.
    redactor: Mutex<Option<(Digest, Arc<Redactor>)>>,
    /// The names of the unlisted headers that were dropped from reads.
    dropped: Mutex<HashSet<String>>,
}

/// The task, if any, that opens the connection of a write. Dropping this ends it.
pub(crate) type Connecting = JoinSet<Option<KeptConnection>>;

/// Why there is no answer.
pub(crate) enum Failure {
    NotSent(String),
    /// The request may have arrived.
    Lost(String),
}

/// The body of an answer while it arrives.
struct Download {
    upstream: Arc<Upstream>,
    body: Incoming,
    /// `None` once the body has ended.
    connection: Option<KeptConnection>,
    redactor: Arc<Redactor>,
    pending: Vec<u8>,
}

impl Upstream {
    pub(crate) fn new(service: Service, client: Arc<outbound::Client>, secrets: Secrets) -> Self {
        let (idle, redactor, dropped) = Default::default();
        Self { service, client, secrets, idle, redactor, dropped }
    }

    /// Logs each unlisted header of a read, once, because it may change the answer.
    pub(crate) fn log_dropped(&self, headers: &HeaderMap) {
        for header in self.service.unlisted(headers) {
            let (service, mut dropped) = (&self.service.name, self.dropped.lock());
            if dropped.len() < DROPPED_NAMES_MAX && dropped.insert(header.to_owned()) {
                tracing::info!(service, header, "header dropped; `forward_headers` would keep it");
            }
        }
    }

    /// Sends a read, and streams its answer.
    pub(crate) async fn read(self: &Arc<Self>, request: &Outgoing) -> Result<Response, Refusal> {
        let kept = self.idle.lock().pop().filter(|kept| kept.opened().elapsed() < CONNECTION_LIFE);
        let (head, download) =
            self.send(request, kept.map_or(Via::New, Via::Kept)).await.map_err(|failure| {
                let (Failure::NotSent(why) | Failure::Lost(why)) = failure;
                Refusal::new(
                    "upstream_failed",
                    format!("Reading {} failed: {why}.", self.service.name),
                )
                .with_status(StatusCode::BAD_GATEWAY)
            })?;
        let frames = stream::try_unfold(download, |mut download| async move {
            let chunk = download.next_chunk().await?;
            Ok::<_, String>(chunk.map(|chunk| (Frame::data(Bytes::from(chunk)), download)))
        });
        Ok(head.apply_to(Response::new(StreamBody::new(frames).boxed_unsync())))
    }

    /// Begins to connect, so that the handshake and the submit of a write overlap.
    pub(crate) fn connect(self: Arc<Self>) -> Connecting {
        let (mut task, deadline) = (JoinSet::new(), Instant::now() + self.service.timeout);
        task.spawn(async move { self.client.connect(&self.service.origin, deadline).await.ok() });
        task
    }

    /// Sends a write, and reads its whole answer.
    pub(crate) async fn write(
        self: &Arc<Self>,
        request: &Outgoing,
        mut connecting: Connecting,
    ) -> Result<(Head, Bytes), Failure> {
        let unused = connecting.join_next().await.and_then(Result::ok).flatten();
        let (head, mut download) = self.send(request, unused.map_or(Via::New, Via::Unused)).await?;
        let (mut body, began) = (Vec::new(), Instant::now());
        while let Some(chunk) = download.next_chunk().await.map_err(Failure::Lost)? {
            body.extend(chunk);
            if body.len() > ANSWER_BYTES_MAX || began.elapsed() > self.service.timeout {
                return Err(Failure::Lost("the answer is too long or too slow".into()));
            }
        }
        Ok((head, body.into()))
    }

    /// Sends a request, and once more if an expired access token could be renewed.
    async fn send(
        self: &Arc<Self>,
        request: &Outgoing,
        via: Via,
    ) -> Result<(Head, Download), Failure> {
        let sent_at = Instant::now();
        let (head, download) = self.send_once(request, via).await?;
        if head.status == 401 {
            let texts: Vec<&str> = self.service.credentials.values().map(String::as_str).collect();
            let is_renewed = self.secrets.renew(texts.into_iter(), sent_at).await;
            if is_renewed && self.service.effect(head.status, &[]) == Effect::Nothing {
                return self.send_once(request, Via::New).await;
            }
        }
        Ok((head, download))
    }

    async fn send_once(
        self: &Arc<Self>,
        request: &Outgoing,
        via: Via,
    ) -> Result<(Head, Download), Failure> {
        let Outgoing { method, target, mut headers, body } = request.clone();
        headers.entry("user-agent".into()).or_insert_with(|| USER_AGENT.into());
        headers.insert("accept-encoding".into(), "identity".into());
        let mut headers = Vec::from_iter(headers);
        let redactor = self.add_credentials(&mut headers).await?;
        let (url, timeout) = (format!("{}{target}", self.service.origin), self.service.timeout);
        let message = OutboundRequest { method, url, headers, body, timeout, keeps: 0 };
        let via = match via {
            Via::Unused(old) if old.opened().elapsed() > UNUSED_LIFE => Via::New,
            via => via,
        };
        let (answer, connection) = self.client.stream(message, via).await.map_err(|error| {
            tracing::warn!(service = self.service.name, %error, "a request to a service failed");
            match error {
                SendError::Lost(_) => Failure::Lost(error.public()),
                _ => Failure::NotSent(error.public()),
            }
        })?;
        let (parts, body) = answer.into_parts();
        let mut head = Head { status: parts.status.as_u16(), headers: Vec::new() };
        for (name, value) in &parts.headers {
            let (name, value) = (name.as_str(), redactor.body(value.as_bytes(), false));
            let is_plain = matches!(&*value.to_ascii_lowercase(), "identity" | "chunked");
            if matches!(name, "content-encoding" | "transfer-encoding") && !is_plain {
                let why = "the answer is compressed, so credentials cannot be removed from it";
                return Err(Failure::Lost(why.into()));
            }
            let may_change = name == "content-length" && request.method != "HEAD";
            if !may_change && !DROPPED_HEADERS.contains(&name) {
                head.headers.push((redactor.text(name), value));
            }
        }
        let (upstream, connection) = (self.clone(), Some(connection));
        Ok((head, Download { upstream, body, connection, redactor, pending: Vec::new() }))
    }

    async fn add_credentials(
        &self,
        headers: &mut Vec<(String, String)>,
    ) -> Result<Arc<Redactor>, Failure> {
        let mut values = Vec::new();
        for (name, text) in &self.service.credentials {
            let value = self.secrets.resolve(text, "", &self.service.host.name).await;
            let value = value.map_err(|error| {
                tracing::warn!(service = self.service.name, %error, "secret unavailable");
                Failure::NotSent("a secret is unavailable; see the proxy's log".into())
            })?;
            headers.push((name.clone(), value.expose().to_owned()));
            values.push(value);
        }
        let digest = Digest::of_joined(values.iter().map(|value| value.expose()));
        let mut cached = self.redactor.lock();
        cached.take_if(|(known, _)| *known != digest);
        let (_, redactor) = cached.get_or_insert_with(|| {
            let mut redactor = Redactor::new();
            values.iter().for_each(|value| redactor.learn(value));
            (digest, Arc::new(redactor))
        });
        Ok(redactor.clone())
    }
}

impl Download {
    async fn next_chunk(&mut self) -> Result<Option<Vec<u8>>, String> {
        if self.connection.is_none() {
            return Ok(None);
        }
        if self.pending.len() > PENDING_BYTES_MAX {
            return Err("the answer could not be checked for credentials".into());
        }
        let frame = timeout(self.upstream.service.timeout, self.body.frame()).await;
        if let Some(frame) = frame.map_err(|_| "the answer timed out")? {
            let frame = frame.map_err(|error| format!("the answer was cut off: {error}"))?;
            self.pending.extend_from_slice(&frame.into_data().unwrap_or_default());
        } else {
            let mut idle = self.upstream.idle.lock();
            idle.extend(self.connection.take());
            if idle.len() > IDLE_CONNECTIONS_MAX {
                idle.remove(0);
            }
        }
        Ok(Some(self.redactor.drain(&mut self.pending, self.connection.is_none())))
    }
}
