//! A call on its way to the server, whose answer can still be read after its client has given up.
//!
//! Invariant: a late answer settles a doubt only if it is the tool's result.

use std::sync::Arc;

use calls::json::Object;
use calls::{Effect, Order};
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use hyper::{HeaderMap, StatusCode};
use serde_json::Value;
use tokio::time::timeout;

use super::end::End;
use super::notes::{Kind, Note};
use super::state::{Stage, State};
use crate::limits::LATE_WAIT;
use crate::upstream::{Request, SendError, Upstream};
use crate::wire::message;
use crate::wire::reply::Body;
use crate::wire::sse::{Event, JsonEvent as _};

pub(super) struct Exchange {
    pub(super) id: Value,
    steps: BoxStream<'static, Step>,
}

pub(super) enum Step {
    /// The status of the reply, and its headers if it is a stream.
    Head(StatusCode, Option<HeaderMap>),
    Event(Event),
    Failed(SendError),
}

impl Exchange {
    /// The request is sent when the first step is awaited.
    pub(super) fn new(upstream: Upstream, request: Request) -> Self {
        let id = request.message.id.clone().unwrap_or_default();
        let steps = async move {
            match upstream.exchange(request).await {
                Ok(reply) => {
                    let headers = matches!(reply.body, Body::Events(_)).then_some(reply.headers);
                    let events = reply.body.into_events().map(Step::Event);
                    stream::iter([Step::Head(reply.status, headers)]).chain(events).boxed()
                }
                Err(error) => stream::iter([Step::Failed(error)]).boxed(),
            }
        };
        Self { id, steps: steps.flatten_stream().boxed() }
    }

    pub(super) async fn next(&mut self) -> Option<Step> {
        self.steps.next().await
    }

    /// Keeps listening for the answer to a call that is in doubt, and reports it if it comes.
    pub(super) fn settle_late(self, state: &Arc<State>, order: Order, is_atomic: bool) {
        let Ok(permit) = state.late.1.clone().try_acquire_owned() else { return };
        let shared = state.clone();
        let settle = async move {
            let Ok(Some(response)) = timeout(LATE_WAIT, self.late_result()).await else { return };
            let end = End::judged(response, is_atomic);
            if end.outcome.effect == Effect::Unknown {
                return;
            }
            // The gate refuses the report if a person has resolved the doubt meanwhile.
            if end.outcome.effect == Effect::Done {
                shared.kept.lock().insert(&order.intent, &end.outcome.result);
                shared.notes.add(&Note::new(Kind::SucceededLate, vec![order.intent.clone()]));
            }
            tracing::info!(intent = order.intent, effect = ?end.outcome.effect, "answered late");
            // Shutdown waits for the report from here on.
            let _reporting = shared.admit();
            if !end.report(&shared, &order).await {
                order.report_again(&end.outcome).await;
            }
        };
        let shared = state.clone();
        state.late.0.spawn(async move {
            tokio::select! {
                () = settle => drop(permit),
                () = shared.reached(Stage::Stopped) => {}
            }
        });
    }

    async fn late_result(mut self) -> Option<Object> {
        loop {
            let Step::Event(event) = self.next().await? else { continue };
            if let Some(response) = event.message().filter(|it| message::answers(it, &self.id)) {
                // Servers acknowledge a cancellation with an error while their tool runs on, and a
                // task or a question is not an outcome either.
                let result: Object = response.get("result")?;
                let is_complete = result.text("resultType").is_none_or(|kind| kind == "complete");
                return (is_complete && !result.has("task")).then_some(response);
            }
        }
    }
}
