//! What comes back for a message, in the terms of HTTP whatever the transport is.

use calls::json::Object;
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use hyper::{HeaderMap, StatusCode};
use serde_json::Value;
use tokio::sync::mpsc;

use crate::wire::message::{self, Invalid};
use crate::wire::sse::{Event, JsonEvent as _};

/// Dropping it closes the stream.
pub(crate) type Events = BoxStream<'static, Event>;

pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Body,
}

pub(crate) enum Body {
    Empty,
    Json(String),
    Events(Events),
}

impl Reply {
    pub(crate) fn new(status: StatusCode, body: Body) -> Self {
        Self { status, headers: HeaderMap::new(), body }
    }

    pub(crate) fn json(status: StatusCode, message: &Object) -> Self {
        Self::new(status, Body::Json(message.to_string()))
    }

    pub(crate) fn accepted() -> Self {
        Self::new(StatusCode::ACCEPTED, Body::Empty)
    }

    pub(crate) fn error(status: StatusCode, id: Option<&Value>, code: i64, why: &str) -> Self {
        Self::json(status, &message::error(id.unwrap_or(&Value::Null), code, why))
    }

    /// Replaces the messages for which `edit` returns another.
    pub(crate) fn edited(self, edit: impl Fn(Object) -> Option<Object> + Send + 'static) -> Self {
        let body = match self.body {
            Body::Empty => Body::Empty,
            Body::Json(text) => {
                let edited = Object::parse(&text).ok().and_then(edit);
                Body::Json(edited.map_or(text, |message| message.to_string()))
            }
            Body::Events(events) => {
                let edited = events.map(move |event| match event.message().and_then(&edit) {
                    Some(message) => event.carrying(&message),
                    None => event,
                });
                Body::Events(edited.boxed())
            }
        };
        Self { body, ..self }
    }
}

impl From<Invalid> for Reply {
    fn from(invalid: Invalid) -> Self {
        Self::json(StatusCode::BAD_REQUEST, &invalid.response())
    }
}

impl Body {
    pub(crate) fn into_events(self) -> Events {
        match self {
            Self::Empty => stream::empty().boxed(),
            Self::Json(text) => stream::iter([Event::new(text)]).boxed(),
            Self::Events(events) => events,
        }
    }
}

/// The events of a queue, until its senders are gone.
pub(crate) fn received(mut queue: mpsc::Receiver<Event>) -> Events {
    stream::poll_fn(move |context| queue.poll_recv(context)).boxed()
}
