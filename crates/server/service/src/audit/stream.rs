//! `GET /v1/audit/stream`: the audit log as it grows, as server-sent events.
//!
//! The id of an event is the sequence of the last leaf that was scanned for it, so that a client
//! can reconnect to any node and resume after it. Invariant: leaves come in order and exactly once;
//! a stream ends when its node cannot confirm that it is up to date.

use std::sync::Arc;
use std::time::Duration;

use cluster_log::{Consistency, Progress};
use futures::stream;
use gate::Freshness;
use http::HeaderName;
use ledger::query::{self, Direction, archive};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use types::LogIndex;
use types::limits::{PAGE_ROWS_DEFAULT, STREAM_SIGN_MS};

use crate::audit::entries::entry_rows;
use crate::audit::filter::{Filter, RequestedFilter};
use crate::audit::log::READ_LOG;
use crate::audit::position::Position;
use crate::operation::content::Events;
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::events::{event_stream, write_event};
use crate::response::problem::Problem;
use crate::state::App;

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");

const STREAM: &[&str] = crate::selection::query![
    without times: "from", "after", "destination", "gate", "phase", "kind", "actor", "intent",
    "min_records", "key_id", "address", "node",
];

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("streamAuditEntries", "/v1/audit/stream", READ_LOG, stream)
            .summary("Stream audit entries as they are recorded")
            .or::<Events<api::AuditProgress>>(200)
            .query(STREAM),
    ]
}

async fn stream(call: Authed) -> Answered<Events<api::AuditEntry>> {
    let app = call.app.clone();
    let filter = RequestedFilter::from_call(&call)?;
    let (field, from) = match resumed_after(&call)? {
        Some(after) => ("after", Some(after.saturating_add(1))),
        None => ("from", call.query_number("from")?),
    };
    let position = Position::new(&call, field, from.unwrap_or(0))?;
    let progress = app.gate.log().progress();
    let start = call.read_aside(call.freshness()?, move |state, reader, applied| {
        position.check(state, applied)?;
        let (filter, sealed_to) =
            (filter.resolve(state, reader)?, archive::state(state)?.sealed_to);
        if let Some(from) = from.filter(|from| *from < sealed_to) {
            // Once it has begun, a stream cannot report that the archive is unavailable.
            filter.search(state, reader, from..sealed_to, Direction::Ascending, page_rows())?;
        }
        Ok((Arc::new(filter), query::tree_size(state)?))
    });
    let ((filter, size), point) = start.await?;
    let from = from.unwrap_or(size);
    if from > size {
        // A node that lags behind would otherwise send these leaves again.
        return Err(Problem::field(field, format!("there are {size} leaves so far")).at(point));
    }
    let share = call.long_reads();
    let (ask_at, confirmed) = (Instant::now(), None);
    let tail = Tail { app, call, filter, from, progress, ask_at, confirmed };
    let pages = stream::unfold(tail, |mut tail| async {
        let app = tail.app.clone();
        let events = tokio::select! {
            events = tail.events() => events?,
            () = app.stopped() => return None,
        };
        Some((events, tail))
    });
    Ok(event_stream(pages).converted_on(share))
}

/// The last leaf that the client of a stream has.
pub(crate) fn resumed_after(call: &Authed) -> Result<Option<u64>, Problem> {
    match call.headers.get(&LAST_EVENT_ID).map(|value| value.to_str().unwrap_or("?")) {
        // Browsers send this header when they reconnect.
        Some(text) if !text.is_empty() => {
            let message = "expected the sequence of a leaf";
            text.parse().map(Some).map_err(|_| Problem::field("Last-Event-ID", message))
        }
        _ => call.query_number("after"),
    }
}

fn page_rows() -> usize {
    usize::try_from(PAGE_ROWS_DEFAULT).unwrap_or(usize::MAX)
}

/// One stream.
struct Tail {
    app: App,
    call: Authed,
    filter: Arc<Filter>,
    /// The next leaf to scan.
    from: u64,
    progress: watch::Receiver<Progress>,
    /// When to confirm again by a majority that this node is up to date.
    ask_at: Instant,
    /// Log index and tree size of the last confirmation, until the stream has reached them.
    confirmed: Option<(LogIndex, u64)>,
}

impl Tail {
    /// Waits for the next events; `None` ends the stream.
    async fn events(&mut self) -> Option<Vec<u8>> {
        loop {
            self.progress.mark_unchanged();
            // Only once while the client catches up, or each page would wait for a majority.
            if self.confirmed.is_none() && Instant::now() >= self.ask_at {
                self.confirmed = Some(self.ask().await?);
            }
            let mut events = self.leaves().await?;
            self.sign(&mut events);
            if !events.is_empty() {
                return Some(events);
            }
            if let Ok(Err(_)) = timeout_at(self.ask_at, self.progress.changed()).await {
                return None;
            }
        }
    }

    /// New leaves that are applied here. They are committed, so they are final.
    async fn leaves(&mut self) -> Option<Vec<u8>> {
        let limit = page_rows();
        loop {
            let fresh = Freshness::LOCAL;
            let (filter, from) = (self.filter.clone(), self.from);
            let read = self.call.read_aside(fresh, move |state, reader, _| {
                let size = query::tree_size(state)?;
                let found =
                    filter.search(state, reader, from..size, Direction::Ascending, limit)?;
                let mut events = Vec::new();
                for row in entry_rows(&found.entries) {
                    write_event(&mut events, None, Some(row.sequence), &row);
                }
                Ok((events, found.next, size))
            });
            let ((events, next, size), _) = read.await.ok()?;
            self.from = next.map_or(size.max(from), |last| last + 1);
            if !events.is_empty() || next.is_none() {
                return Some(events);
            }
        }
    }

    /// Log index and tree size by a linearizable read.
    async fn ask(&self) -> Option<(LogIndex, u64)> {
        let fresh = Freshness { consistency: Consistency::Linearizable, min_index: LogIndex(0) };
        let read = self.call.read_at(fresh, |state, _, _| Ok(query::tree_size(state)?)).await;
        let (size, point) = read.ok()?;
        Some((point.index, size))
    }

    /// Appends the keep-alive event that confirms up to where the stream is complete, once it is
    /// there.
    fn sign(&mut self, events: &mut Vec<u8>) {
        let Some((index, _)) = self.confirmed.take_if(|(_, size)| self.from >= *size) else {
            return;
        };
        self.ask_at = Instant::now() + Duration::from_millis(STREAM_SIGN_MS);
        // Newer leaves were sent already, and a client that resumes must not get them again.
        let data = api::AuditProgress { index: index.0, size: self.from };
        write_event(events, Some("index"), self.from.checked_sub(1), &data);
    }
}
