//! The spans of a gated call, and the trace context that the server is sent.
//!
//! Invariant: a span has ids, the resource and the phase, but no arguments and no results.

use calls::Phase;
use calls::json::Object;
use hyper::HeaderMap;
use traces::{Span, SpanKind, TRACEPARENT, TraceContext};

use crate::wire::headers;

/// A span about one intent. It ends when it is dropped, with the last phase that it was told.
pub(super) struct CallSpan {
    span: Span,
    intent: Option<(String, Phase)>,
}

impl CallSpan {
    /// Starts `gate.call` for a client's request.
    pub(super) fn call(resource: String, params: &Object, headers: &HeaderMap) -> Self {
        // The context in `_meta` is that of the call; a header may be that of its transport.
        let header = || TraceContext::parse(headers::text(headers, TRACEPARENT)?);
        Self::new(Span::request("gate.call", in_meta(params).or_else(header)), resource)
    }

    /// Starts `gate.run` for the call at the server.
    pub(super) fn run(resource: String, parent: Option<TraceContext>) -> Self {
        Self::new(Span::child("gate.run", SpanKind::Client, parent), resource)
    }

    pub(super) fn context(&self) -> Option<TraceContext> {
        self.span.context()
    }

    pub(super) fn note(&mut self, intent: &str, phase: Phase) {
        self.intent = Some((intent.to_owned(), phase));
    }

    fn new(mut span: Span, resource: String) -> Self {
        span.set(traces::RESOURCE, || resource);
        Self { span, intent: None }
    }
}

impl Drop for CallSpan {
    fn drop(&mut self) {
        let Some((id, phase)) = self.intent.take() else { return self.span.fail("no_intent") };
        if !id.is_empty() {
            self.span.set(traces::INTENT_ID, || id);
        }
        self.span.set(traces::INTENT_PHASE, || phase.name());
        if matches!(phase, Phase::Failed | Phase::InDoubt) {
            self.span.fail(phase.name());
        }
    }
}

/// Params with this context in their `_meta`.
pub(super) fn traced(params: Object, context: Option<TraceContext>) -> Object {
    match context.filter(|context| Some(*context) != in_meta(&params)) {
        Some(own) => params.editing("_meta", |meta| meta.with(TRACEPARENT, &own.to_string())),
        None => params,
    }
}

fn in_meta(params: &Object) -> Option<TraceContext> {
    TraceContext::parse(&params.object("_meta").text(TRACEPARENT)?)
}
