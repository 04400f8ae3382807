//! `GET /v1/changes`: the phase changes of the caller's own intents, by long poll or as events.
//!
//! The cursor is a position in the audit log, so any node continues where another one stopped.
//! Invariant: changes come in order and exactly once, and "nothing new" is confirmed by a majority.

use std::time::Duration;

use cluster_log::{Consistency, ReadPoint};
use futures::{StreamExt as _, stream};
use gate::Freshness;
use http::StatusCode;
use ledger::query::{self, FeedPage, PhaseChange};
use tokio::time::{Instant, timeout_at};
use types::limits::{PAGE_ROWS_DEFAULT, STREAM_SIGN_MS};

use crate::access::permission::Permission;
use crate::audit::position::Position;
use crate::audit::stream::resumed_after;
use crate::intents::read::wait_of;
use crate::operation::content::Events;
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered, json_bytes};
use crate::response::events::{event_stream, write_event};
use crate::response::problem::Problem;
use crate::response::times::iso;

/// Leaves that are read on the thread of the request, so that an agent that is up to date learns of
/// a decision without waiting for long reads. An agent that is further behind takes its turns.
const INLINE_LEAVES_MAX: usize = 16;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listChanges", "/v1/changes", Permission::ANY_KEY, poll)
            .summary("Wait for phase changes of the caller's own intents")
            .query(&["after", "wait", "limit"]),
        get("streamChanges", "/v1/changes/stream", Permission::ANY_KEY, stream)
            .summary("Stream phase changes of the caller's own intents")
            .or::<Events<api::ChangeCursor>>(200)
            .query(&["after"]),
    ]
}

async fn poll(call: Authed) -> Answered<api::Changes> {
    let (after, wait) = (call.query_number("after")?, Duration::from_millis(wait_of(&call)?));
    let feed = Feed::new(call, after, document)?;
    let (page, point) = feed.wait(after, wait).await?;
    Ok(Answer::bytes(StatusCode::OK, page.text).at(point))
}

async fn stream(call: Authed) -> Answered<Events<api::Change>> {
    let after = resumed_after(&call)?;
    let feed = Feed::new(call, after, events)?;
    let (first, point) = feed.read(after, Freshness::default()).await?;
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
    Ok(event_stream(stream::iter([first]).chain(rest).map(|page| page.text)).at(point))
}

/// The feed of one caller.
struct Feed {
    call: Authed,
    /// Where the caller asked to begin.
    start: Position,
    limit: usize,
    print: fn(&FeedPage) -> Vec<u8>,
}

/// A page in the format of its response.
struct PrintedPage {
    text: Vec<u8>,
    is_empty: bool,
    next: u64,
}

impl PrintedPage {
    fn new(page: &FeedPage, print: fn(&FeedPage) -> Vec<u8>) -> Self {
        Self { text: print(page), is_empty: page.changes.is_empty(), next: page.next }
    }
}

impl Feed {
    fn new(
        call: Authed,
        after: Option<u64>,
        print: fn(&FeedPage) -> Vec<u8>,
    ) -> Result<Self, Problem> {
        let start = Position::new(&call, "after", after.map_or(0, |last| last.saturating_add(1)))?;
        Ok(Self { limit: call.limit(PAGE_ROWS_DEFAULT)?, call, start, print })
    }

    /// The next changes, or none after `wait`.
    async fn wait(
        &self,
        after: Option<u64>,
        wait: Duration,
    ) -> Result<(PrintedPage, ReadPoint), Problem> {
        let (app, ends) = (&self.call.app, Instant::now() + wait);
        let whose = (self.call.namespace(), self.call.caller.agent.id);
        let (mut page, mut point) = self.read(after, Freshness::default()).await?;
        while page.is_empty && Instant::now() < ends {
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
    ) -> Result<(PrintedPage, ReadPoint), Problem> {
        let (namespace, limit, print) = (self.call.namespace(), self.limit, self.print);
        let read = self.call.read_at(freshness, |state, reader, progress| {
            self.start.check(state, progress)?;
            let newest = query::tree_size(state)?.saturating_sub(1);
            let after = after.unwrap_or(newest);
            if after > newest {
                let message = format!("the newest leaf is {newest}; send `next` of an answer");
                return Err(Problem::field("after", message));
            }
            let page =
                query::feed(state, namespace, reader.id, after, limit.min(INLINE_LEAVES_MAX))?;
            Ok((page, after))
        });
        let ((page, after), point) = read.await?;
        if !page.has_more {
            return Ok((PrintedPage::new(&page, print), point));
        }
        let applied = Freshness::including(point.index);
        let read = self.call.read_aside(applied, move |state, reader, _| {
            Ok(PrintedPage::new(&query::feed(state, namespace, reader.id, after, limit)?, print))
        });
        read.await
    }
}

fn view(change: &PhaseChange) -> api::Change {
    api::Change {
        sequence: change.sequence,
        index: change.index.0,
        at: iso(change.at),
        intent_id: change.intent.to_string(),
        event: change.event.into(),
        phase: change.phase.name().into(),
        status: change.phase.status().into(),
    }
}

fn document(page: &FeedPage) -> Vec<u8> {
    let changes: Vec<_> = page.changes.iter().map(view).collect();
    json_bytes(&api::Changes { changes, next: page.next }, 0)
}

/// One event for each change; without any, one that keeps the stream alive and moves its cursor.
fn events(page: &FeedPage) -> Vec<u8> {
    let mut events = Vec::new();
    if page.changes.is_empty() {
        write_event(
            &mut events,
            Some("cursor"),
            Some(page.next),
            &api::ChangeCursor { next: page.next },
        );
    }
    for change in &page.changes {
        write_event(&mut events, None, Some(change.sequence), &view(change));
    }
    events
}
