//! The request that a line of the node's log is about.
//!
//! A request's span adds its id, route and intent to each line. Creating the span formats these
//! fields, although most requests log nothing. A node can therefore [defer](defer_spans) the span
//! until a line is written.
//! Promise: a line has the same fields whether or not spans are deferred.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tracing::{Event, Span, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;
use types::{IntentId, TraceContext};

static IS_DEFERRED: AtomicBool = AtomicBool::new(false);

tokio::task_local! {
    static REQUEST: Arc<dyn LoggedRequest>;
}

/// What the log says about a request.
pub trait LoggedRequest: Send + Sync {
    /// Notes the intent that the request is about.
    fn note_intent(&self, intent: IntentId);

    /// Notes the trace that this node has begun for the request.
    fn note_trace(&self, trace: TraceContext);

    /// Notes that a command of the request was committed.
    fn note_commit(&self);

    /// A new span with what is known so far, unless the request runs in a span already.
    fn deferred_span(&self) -> Option<Span>;
}

/// A format of log lines that creates the deferred span of the current request for each line.
pub struct WithDeferredSpan<F>(pub F);

impl<S, N, F> FormatEvent<S, N> for WithDeferredSpan<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let span = REQUEST.try_with(|request| request.deferred_span()).ok().flatten();
        let _entered = span.map(Span::entered);
        self.0.format_event(context, writer, event)
    }
}

/// Defers the spans of requests from now on. The global subscriber must format its lines with
/// [`WithDeferredSpan`], and its filter must not select lines by their spans.
pub fn defer_spans() {
    IS_DEFERRED.store(true, Ordering::Relaxed);
}

/// Whether the spans of requests are deferred.
#[must_use]
pub fn spans_are_deferred() -> bool {
    IS_DEFERRED.load(Ordering::Relaxed)
}

/// Runs a future as a part of this request. Tasks that it spawns do not inherit the request.
pub fn scope<F: Future>(
    request: Arc<dyn LoggedRequest>,
    future: F,
) -> impl Future<Output = F::Output> {
    REQUEST.scope(request, future)
}

/// Runs a function as a part of this request.
pub fn sync_scope<T>(request: Arc<dyn LoggedRequest>, run: impl FnOnce() -> T) -> T {
    REQUEST.sync_scope(request, run)
}

/// Adds an intent to the later lines of the current request, if there is one.
pub fn note_intent(intent: IntentId) {
    _ = REQUEST.try_with(|request| request.note_intent(intent));
}

/// Adds a trace to the later lines of the current request, if there is one.
pub fn note_trace(trace: TraceContext) {
    _ = REQUEST.try_with(|request| request.note_trace(trace));
}

/// Tells the current request, if there is one, that one of its commands was committed.
pub fn note_commit() {
    _ = REQUEST.try_with(|request| request.note_commit());
}
