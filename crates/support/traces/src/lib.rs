//! Spans of distributed traces, and the trace context of the current task.
//!
//! Until a tracer is [installed](install), a span records nothing and only passes on the context of
//! its parent. Invariant: an attribute is computed only if its span is recorded. Callers put no
//! payload, metadata or other free text of agents, people or targets into a span.
#![forbid(unsafe_code)]

pub mod logs;

use std::sync::OnceLock;
use std::time::SystemTime;

use opentelemetry::global::{BoxedSpan, BoxedTracer};
pub use opentelemetry::trace::SpanKind;
use opentelemetry::trace::{
    Span as _, SpanBuilder, SpanContext, SpanId, Status, TraceContextExt as _, TraceFlags, TraceId,
    TraceState,
};
use opentelemetry::{Context, KeyValue, Value};
pub use types::{TRACEPARENT, TraceContext};

/// The attribute that has the id of an intent.
pub const INTENT_ID: &str = "gate.intent.id";
/// The attribute that has the phase in which a span leaves its intent.
pub const INTENT_PHASE: &str = "gate.intent.phase";
/// The attribute that has the resource of an intent.
pub const RESOURCE: &str = "gate.resource";
/// The attribute that has the name of a destination.
pub const DESTINATION: &str = "gate.destination";
/// The attribute that has the id of the agent or the person who acts.
pub const PRINCIPAL_ID: &str = "gate.principal.id";

static TRACER: OnceLock<BoxedTracer> = OnceLock::new();

tokio::task_local! {
    static CURRENT: Option<TraceContext>;
}

/// Records the spans of this process with a tracer. Only the first call has an effect.
pub fn install(tracer: BoxedTracer) {
    _ = TRACER.set(tracer);
}

/// Whether this process records spans.
#[must_use]
pub fn is_enabled() -> bool {
    TRACER.get().is_some()
}

/// The context that [`scope`] has set for the running future.
#[must_use]
pub fn current() -> Option<TraceContext> {
    CURRENT.try_with(|context| *context).ok().flatten()
}

/// Runs a future with this context as the [current] one. Tasks that it spawns do not inherit it.
pub fn scope<F: Future>(
    context: Option<TraceContext>,
    future: F,
) -> impl Future<Output = F::Output> {
    CURRENT.scope(context, future)
}

/// A span, which ends when it is dropped.
pub struct Span {
    context: Option<TraceContext>,
    recorded: Option<BoxedSpan>,
}

impl Span {
    /// Starts the span of a request. The sampler decides whether it is recorded, and without a
    /// parent it may begin a new trace.
    #[must_use]
    pub fn request(name: &'static str, parent: Option<TraceContext>) -> Self {
        Self::start(parent, || SpanBuilder::from_name(name).with_kind(SpanKind::Server))
    }

    /// Starts a span that is recorded only if its parent is sampled.
    #[must_use]
    pub fn child(name: &'static str, kind: SpanKind, parent: Option<TraceContext>) -> Self {
        if !parent.is_some_and(|parent| parent.is_sampled) {
            return Self { context: parent, recorded: None };
        }
        Self::start(parent, || SpanBuilder::from_name(name).with_kind(kind))
    }

    /// Creates a span for something that began earlier. End it with [`Span::end_at`].
    #[must_use]
    pub fn since(name: &'static str, parent: TraceContext, began: SystemTime) -> Self {
        Self::start(Some(parent), || SpanBuilder::from_name(name).with_start_time(began))
    }

    /// The context for its children: its own, or that of its parent if it is not recorded.
    #[must_use]
    pub fn context(&self) -> Option<TraceContext> {
        self.context
    }

    /// Sets an attribute.
    pub fn set<V: Into<Value>>(&mut self, key: &'static str, value: impl FnOnce() -> V) {
        if let Some(span) = &mut self.recorded {
            span.set_attribute(KeyValue::new(key, value()));
        }
    }

    /// Sets an attribute to a count or a position.
    pub fn set_number(&mut self, key: &'static str, number: u64) {
        self.set(key, || i64::try_from(number).unwrap_or(i64::MAX));
    }

    /// Marks it as failed. The cause is a fixed word, because a message may quote a payload.
    pub fn fail(&mut self, cause: &'static str) {
        self.set("error.type", || cause);
        if let Some(span) = &mut self.recorded {
            span.set_status(Status::error(cause));
        }
    }

    /// Ends it at a time other than now.
    pub fn end_at(self, ended: SystemTime) {
        if let Some(mut span) = self.recorded {
            span.end_with_timestamp(ended);
        }
    }

    fn start(parent: Option<TraceContext>, builder: impl FnOnce() -> SpanBuilder) -> Self {
        let unrecorded = Self { context: parent, recorded: None };
        let Some(tracer) = TRACER.get() else { return unrecorded };
        let span = builder().start_with_context(tracer, &parent.map_or_else(Context::new, remote));
        if !span.is_recording() {
            return unrecorded;
        }
        let own = span.span_context();
        let context = TraceContext {
            trace_id: own.trace_id().to_bytes(),
            span_id: own.span_id().to_bytes(),
            is_sampled: own.is_sampled(),
        };
        Self { context: Some(context), recorded: Some(span) }
    }
}

fn remote(parent: TraceContext) -> Context {
    Context::new().with_remote_span_context(SpanContext::new(
        TraceId::from_bytes(parent.trace_id),
        SpanId::from_bytes(parent.span_id),
        TraceFlags::default().with_sampled(parent.is_sampled),
        true,
        TraceState::NONE,
    ))
}
