//! `GET /v1/changes`: the phase changes of the caller's own intents, by long poll or as events.
//!
//! The cursor is a position in the audit log, so any node continues where another one stopped.
//! Invariant: changes come in order and exactly once, and "nothing new" is confirmed by a majority.

use std::convert::Infallible;
use std::time::Duration;

use axum::http::HeaderMap;
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse, Response};
use futures::{StreamExt as _, stream};
use gate::Freshness;
use gate::log::{Consistency, ReadPoint};
use ledger::query::{self, FeedPage, PhaseChange};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};
use types::limits::{PAGE_ROWS_DEFAULT, STREAM_SIGN_MS};

use crate::audit::stream::resumed_after;
use crate::intents::read::wait_of;
use crate::request::call::Authed;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::times::iso;
use crate::server::finish::Streaming;

/// `GET /v1/changes`.
pub(crate) async fn poll(call: Authed) -> Result<Success, Problem> {
    let (after, wait) = (call.query_number("after")?, Duration::from_millis(wait_of(&call)?));
    let feed = Feed::of(call)?;
    let (page, point) = feed.wait(after, wait).await?;
    let changes: Vec<Value> = page.changes.iter().map(view).collect();
    Ok(Success::ok(&json!({ "changes": changes, "next": page.next })).at(point))
}

/// `GET /v1/changes/stream`.
pub(crate) async fn stream(headers: HeaderMap, call: Authed) -> Result<Response, Problem> {
    let after = resumed_after(&headers, &call)?;
    let feed = Feed::of(call)?;
    let (first, _) = feed.read(after, Freshness::default()).await?;
    let rest = stream::unfold((feed, first.next), |(feed, after)| async move {
        let app = feed.call.app.clone();
        let (page, _) = tokio::select! {
            biased;
            () = app.stopped() => return None,
            page = feed.wait(Some(after), Duration::from_millis(STREAM_SIGN_MS)) => page.ok()?,
        };
        let next = page.next;
        Some((page, (feed, next)))
    });
    let events = stream::iter([first]).chain(rest).flat_map(|page| stream::iter(events(&page)));
    let mut response = Sse::new(events.map(Ok::<_, Infallible>)).into_response();
    response.extensions_mut().insert(Streaming);
    Ok(response)
}

/// The feed of one caller.
struct Feed {
    call: Authed,
    limit: usize,
}

impl Feed {
    fn of(call: Authed) -> Result<Self, Problem> {
        Ok(Self { limit: call.limit(PAGE_ROWS_DEFAULT)?, call })
    }

    /// The next changes, or none after `wait`.
    async fn wait(
        &self,
        after: Option<u64>,
        wait: Duration,
    ) -> Result<(FeedPage, ReadPoint), Problem> {
        let (app, ends) = (&self.call.app, Instant::now() + wait);
        let whose = (self.call.namespace(), self.call.caller.agent.id);
        let (mut page, mut point) = self.read(after, Freshness::default()).await?;
        while page.changes.is_empty() && Instant::now() < ends {
            let grown = tokio::select! {
                biased;
                () = app.stopped() => break,
                grown = timeout_at(ends, app.gate.wait_for_feed(whose, page.next)) => grown,
            };
            let consistency = match grown {
                // What is applied here is committed, and so final.
                Ok(grown) => grown.map(|()| Consistency::Stale)?,
                Err(_) => Consistency::Linearizable,
            };
            let freshness = Freshness { consistency, min_index: point.index };
            (page, point) = self.read(Some(page.next), freshness).await?;
        }
        Ok((page, point))
    }

    /// One page; without a cursor the feed begins now.
    async fn read(
        &self,
        after: Option<u64>,
        freshness: Freshness,
    ) -> Result<(FeedPage, ReadPoint), Problem> {
        let namespace = self.call.namespace();
        let read = self.call.read_at(freshness, |state, reader, _| {
            let newest = query::tree_size(state)?.saturating_sub(1);
            let after = after.unwrap_or(newest);
            if after > newest {
                let message = format!("the newest leaf is {newest}; send `next` of an answer");
                return Err(Problem::field("after", message));
            }
            Ok(query::feed(state, (namespace, reader.id), after, self.limit)?)
        });
        read.await
    }
}

fn view(change: &PhaseChange) -> Value {
    json!({
        "sequence": change.sequence,
        "index": change.index.0,
        "at": iso(change.at),
        "intent_id": change.intent.to_string(),
        "event": change.event,
        "phase": change.phase.name(),
        "status": change.phase.status(),
    })
}

/// One event for each change; without any, one that keeps the stream alive and moves its cursor.
fn events(page: &FeedPage) -> Vec<Event> {
    if page.changes.is_empty() {
        let data = json!({ "next": page.next }).to_string();
        return vec![Event::default().event("cursor").id(page.next.to_string()).data(data)];
    }
    let event = |change: &PhaseChange| {
        Event::default().id(change.sequence.to_string()).data(view(change).to_string())
    };
    page.changes.iter().map(event).collect()
}
