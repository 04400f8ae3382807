//! The spans of an attempt and of a preview, which continue the trace of the intent's submit.

use gate::Work;
use ledger::forms::execution::{AttemptEnd, OrderRow};
use traces::{Span, SpanKind, TraceContext};
use tracing::Instrument as _;
use types::Destination;

use crate::meters::Counted;
use crate::scheduler::report::counted;

/// Starts the span of one call at a target.
pub(super) fn attempt(work: Option<&Work>, order: &OrderRow, destination: &Destination) -> Span {
    let parent = work.and_then(|work| work.content.trace);
    let mut span = Span::child("gate.execute", SpanKind::Client, parent);
    span.set(traces::INTENT_ID, || order.intent.to_string());
    span.set(traces::DESTINATION, || destination.name.clone());
    span.set("gate.connector", || destination.connector.kind());
    span.set_number("gate.attempt", order.attempt.into());
    span.set_number("gate.fence", order.fence.0);
    span
}

/// Ends the span of an attempt.
pub(super) fn end_attempt(mut span: Span, ended: AttemptEnd) {
    match counted(ended) {
        Counted::Succeeded => {}
        Counted::Failed => span.fail("failed"),
        Counted::InDoubt => span.fail("in_doubt"),
        Counted::NotStarted => span.fail("not_started"),
    }
}

/// Starts the span of reading the rows that an intent would change.
pub(super) fn preview(work: &Work) -> Span {
    let mut span = Span::child("gate.preview", SpanKind::Client, work.content.trace);
    span.set(traces::INTENT_ID, || work.head.id.to_string());
    span
}

/// Runs a future whose requests and log lines carry a trace context.
pub(super) fn within<F: Future>(
    context: Option<TraceContext>,
    future: F,
) -> impl Future<Output = F::Output> {
    let logged = context.map_or_else(tracing::Span::none, |context| {
        tracing::info_span!("intent", trace_id = context.trace_id_hex())
    });
    traces::scope(context, future.instrument(logged))
}
