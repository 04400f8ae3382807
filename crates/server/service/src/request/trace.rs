//! The trace context of a request, and the span of a submit.

use gate::Caller;
use http::HeaderMap;
use ledger::forms::Reply;
use traces::{Span, TRACEPARENT, TraceContext};

/// The caller's context. It has none if it sent an invalid header, or more than one.
pub(crate) fn parent(headers: &HeaderMap) -> Option<TraceContext> {
    let mut sent = headers.get_all(TRACEPARENT).iter();
    let only = sent.next().filter(|_| sent.next().is_none())?;
    TraceContext::parse(only.to_str().ok()?)
}

/// Starts the span of a request. Callers without a valid key cannot make a node export spans.
pub(crate) fn begin(name: &'static str, caller: &Caller, parent: Option<TraceContext>) -> Span {
    let mut span = Span::request(name, parent);
    span.set(traces::PRINCIPAL_ID, || caller.agent.id.to_string());
    if let (None, Some(own)) = (parent, span.context()) {
        traces::logs::note_trace(own);
    }
    span
}

/// Adds the ledger's answer to the span of a submit.
pub(crate) fn describe_reply(span: &mut Span, reply: &Reply) {
    let (result, intent, phase) = match reply {
        Reply::Submitted(head, _) => ("created", head.id, head.phase),
        Reply::Joined(open) => ("joined", open.id, open.phase),
        Reply::Duplicate(found) => ("duplicate", found.first, found.phase),
        _ => return,
    };
    span.set("gate.submit.result", || result);
    span.set(traces::INTENT_ID, || intent.to_string());
    span.set(traces::INTENT_PHASE, || phase.name());
}
