//! Server-sent events, with reconnects and fail-over between endpoints.
//!
//! Promise: events with an id arrive exactly once and in order, whichever endpoint sends them:
//! after a disconnect, or once a better endpoint is back, it resumes after the last event.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::Value;
use tokio::time::timeout;

use crate::answer::ApiResponse;
use crate::error::{Error, FailedAttempt, Refusal};
use crate::nodes::{Health, Node};
use crate::request::{Request, fresh_key};
use crate::rounds::Rounds;
use crate::send::{Client, innermost};

/// A gate sends a keep-alive every five seconds.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// Maximum size of one event.
const EVENT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// One event.
#[derive(Debug, Clone, PartialEq)]
pub struct Event {
    /// The id to resume after, if the server sends one.
    pub id: Option<String>,
    /// The event type; `message` if the server sends none.
    pub name: String,
    /// The JSON payload.
    pub data: Value,
}

/// A stream that reconnects and resumes where it broke.
pub struct Events {
    client: Client,
    request: Request,
    last: Option<String>,
    /// The log index that came with `last`.
    seen_index: Option<u64>,
    open: Option<(Arc<Node>, reqwest::Response)>,
    decoder: sse::Decoder,
    /// Complete events that the caller has not taken yet.
    received: VecDeque<sse::Event>,
}

impl Client {
    /// Subscribes to the event stream of a request.
    #[must_use]
    pub fn events(&self, request: Request) -> Events {
        Events {
            client: self.clone(),
            request,
            last: None,
            seen_index: None,
            open: None,
            decoder: sse::Decoder::new(EVENT_BYTES_MAX),
            received: VecDeque::new(),
        }
    }
}

impl Events {
    /// Waits for the next event, without a time limit.
    ///
    /// # Errors
    /// As [`Client::send`]: the refusal of the request. If no stream opens within the deadline of
    /// a request, [`Error::NoQuorum`] if an endpoint returned 503, or else [`Error::Unreachable`].
    #[allow(clippy::should_implement_trait, reason = "it is awaited, as on a stream")]
    pub fn next(&mut self) -> BoxFuture<'_, Result<Event, Error>> {
        Box::pin(self.read_next())
    }

    async fn read_next(&mut self) -> Result<Event, Error> {
        loop {
            if let Some(event) = self.whole_event()? {
                if event.id.is_some() {
                    self.last.clone_from(&event.id);
                    self.seen_index = event.data["index"].as_u64().or_else(|| self.opened_at());
                }
                return Ok(event);
            }
            let Some((node, response)) = &mut self.open else {
                self.connect().await?;
                continue;
            };
            // A stream without an id could not resume at the better node.
            if self.last.is_some() && !Arc::ptr_eq(self.client.nodes.best(), node) {
                self.open = None;
                continue;
            }
            let decoded = match timeout(SILENCE_MAX, response.chunk()).await {
                Ok(Ok(Some(chunk))) => self.decoder.push(&chunk).ok(),
                _ => None,
            };
            match decoded {
                Some(events) => self.received.extend(events),
                None => {
                    node.failed(Health::Silent);
                    self.open = None;
                }
            }
        }
    }

    /// The log index at which the open stream began.
    fn opened_at(&self) -> Option<u64> {
        self.open.as_ref()?.1.headers().get("gate-index")?.to_str().ok()?.parse().ok()
    }

    async fn connect(&mut self) -> Result<(), Error> {
        if self.last.is_some() {
            self.request = self.request.clone().seen_index(self.seen_index);
        }
        // An incomplete event is requested again.
        self.decoder = sse::Decoder::new(EVENT_BYTES_MAX);
        let nodes = &self.client.nodes;
        let mut rounds = Rounds::new(nodes, self.client.deadline, Duration::ZERO);
        let mut silent: Vec<FailedAttempt> = Vec::new();
        let mut unavailable = None;
        loop {
            for node in nodes.round() {
                let endpoint = &node.endpoint;
                let mut built = self.client.build(endpoint, &self.request, &fresh_key());
                if let Some(last) = &self.last {
                    built = built.header("Last-Event-ID", last);
                }
                let start = |within| timeout(within, built.send());
                let Some(result) = rounds.attempt(&node, start).await else { break };
                let (health, what) = match result {
                    Ok(Ok(response)) if response.status().is_success() => {
                        node.answered();
                        self.open = Some((node, response));
                        return Ok(());
                    }
                    Ok(Ok(response)) => match response.status().as_u16() {
                        status @ (502 | 504) => (Health::Silent, format!("status {status}")),
                        503 => {
                            let refusal = refusal(endpoint.to_string(), response).await;
                            (Health::Busy, unavailable.insert(refusal).summary())
                        }
                        _ => {
                            let refusal = refusal(endpoint.to_string(), response).await;
                            return Err(Error::Refused(refusal));
                        }
                    },
                    Ok(Err(error)) => (Health::Silent, innermost(&error)),
                    Err(_) => (Health::Silent, "timed out".to_owned()),
                };
                rounds.failed(&node, health);
                silent.retain(|trouble| trouble.endpoint != endpoint.to_string());
                silent.push(FailedAttempt::at(endpoint, what));
            }
            let pause = rounds.end(Duration::ZERO);
            if rounds.are_over_after(pause) {
                return Err(unavailable.map_or(Error::Unreachable(silent), Error::NoQuorum));
            }
            silent.iter().for_each(self.client.on_retry);
            tokio::time::sleep(pause).await;
        }
    }

    /// Takes the first complete event from the buffer.
    fn whole_event(&mut self) -> Result<Option<Event>, Error> {
        while let Some(event) = self.received.pop_front() {
            // Comments are keep-alives.
            let Some(data) = &event.data else { continue };
            let data = serde_json::from_str(data).map_err(|_| Error::NotAGate {
                endpoint: self.client.first_endpoint().to_string(),
                what: "an event that is not JSON".to_owned(),
            })?;
            let name = event.field("event").unwrap_or("message").to_owned();
            return Ok(Some(Event { id: event.field("id").map(str::to_owned), name, data }));
        }
        Ok(None)
    }
}

async fn refusal(endpoint: String, response: reqwest::Response) -> Box<Refusal> {
    let (status, headers) = (response.status().as_u16(), response.headers().clone());
    let bytes = timeout(SILENCE_MAX, response.bytes()).await.ok().and_then(Result::ok);
    let body = serde_json::from_slice(&bytes.unwrap_or_default()).unwrap_or_default();
    Box::new(Refusal::of(&ApiResponse { status, body, endpoint, headers }))
}
