//! Who has attempted what: for the lines of the node's log, and for the audit log if it is refused.
//!
//! Invariant: only ids, hashes, the method and the template of the route are taken from a request;
//! never another header, a query or a body.

use std::sync::Arc;

use gate::{Caller, Credentials, ErrorCode, Gate, RefusedRequest, RequestSubject, Sent};
use http::{HeaderMap, Method, StatusCode};
use parking_lot::Mutex;
use traces::logs::{self, LoggedRequest};
use tracing::field::{Empty, display};
use tracing::{Instrument, Span};
use types::{IntentId, TraceContext};

use crate::request::id::RequestId;
use crate::request::{LOG_TARGET, trace};
use crate::response::damage;
use crate::response::problem::Problem;

/// A refusal on this route is recorded as a refused sign-in.
const SIGN_IN: &str = "POST /v1/sessions";

/// What is known of a request so far. The outermost layer creates it, and the call fills it in.
#[derive(Clone)]
pub struct Attempt(Arc<Shared>);

struct Shared {
    id: RequestId,
    method: Method,
    route: &'static str,
    /// The caller's trace context.
    parent: Option<TraceContext>,
    /// `None` if it is deferred until a line is logged.
    span: Option<Span>,
    known: Mutex<Known>,
}

#[derive(Clone, Default)]
struct Known {
    /// Routes that authenticate nobody, such as those of probes, have none.
    gate: Option<Arc<Gate>>,
    credentials: Credentials,
    caller: Option<Caller>,
    subject: Option<RequestSubject>,
    /// The intent and the trace that the log names.
    intent: Option<IntentId>,
    own_trace: Option<TraceContext>,
    has_committed: bool,
}

impl Shared {
    fn new_span(&self) -> Span {
        let Known { intent, own_trace, .. } = *self.known.lock();
        let span = tracing::info_span!(
            target: "http_api::server::finish",
            "request",
            request_id = self.id.text(),
            method = %self.method,
            route = self.route,
            intent = Empty,
            trace_id = self.parent.or(own_trace).map(|trace| trace.trace_id_hex()),
        );
        if let Some(intent) = intent {
            span.record("intent", display(intent));
        }
        span
    }
}

impl LoggedRequest for Shared {
    fn note_intent(&self, intent: IntentId) {
        match &self.span {
            Some(span) => _ = span.record("intent", display(intent)),
            None => self.known.lock().intent = Some(intent),
        }
    }

    fn note_trace(&self, trace: TraceContext) {
        match &self.span {
            Some(span) => _ = span.record("trace_id", trace.trace_id_hex()),
            None => self.known.lock().own_trace = Some(trace),
        }
    }

    fn note_commit(&self) {
        self.known.lock().has_committed = true;
    }

    fn deferred_span(&self) -> Option<Span> {
        self.span.is_none().then(|| self.new_span())
    }
}

impl Attempt {
    /// A request to the route with this template.
    pub fn new(method: Method, headers: &HeaderMap, route: &'static str) -> Self {
        let mut shared = Shared {
            id: RequestId::new(headers),
            method,
            route,
            parent: trace::parent(headers),
            span: None,
            known: Mutex::default(),
        };
        shared.span = (!logs::spans_are_deferred()).then(|| shared.new_span());
        Self(Arc::new(shared))
    }

    /// The id of the request.
    pub fn request_id(&self) -> &RequestId {
        &self.0.id
    }

    /// The route's method, which is GET for a HEAD request, and its template.
    pub(crate) fn route(&self) -> (&Method, &'static str) {
        let method = if self.0.method == Method::HEAD { &Method::GET } else { &self.0.method };
        (method, self.0.route)
    }

    /// The caller's trace context.
    pub(crate) fn parent_trace(&self) -> Option<TraceContext> {
        self.0.parent
    }

    /// Runs a future so that the lines that it logs name this request.
    pub fn scope<F: Future>(&self, future: F) -> impl Future<Output = F::Output> + use<F> {
        let span = self.0.span.clone().unwrap_or_else(Span::none);
        logs::scope(self.0.clone(), future.instrument(span))
    }

    /// The same for a function.
    pub(crate) fn sync_scope<T>(&self, run: impl FnOnce() -> T) -> T {
        let _entered = self.0.span.as_ref().map(Span::enter);
        logs::sync_scope(self.0.clone(), run)
    }

    /// Notes the gate that the request is for, and the id in its path.
    pub(crate) fn begin(&self, gate: &Arc<Gate>, subject: Option<RequestSubject>) {
        let mut known = self.0.known.lock();
        known.gate = Some(gate.clone());
        known.subject = subject;
    }

    pub(crate) fn method(&self) -> &Method {
        &self.0.method
    }

    pub(crate) fn comes_from(&self, caller: &Caller) {
        self.0.known.lock().caller = Some(caller.clone());
    }

    /// Records and logs the problem with which the request has ended. Returns the one to send.
    pub async fn failed(&self, problem: Problem) -> Problem {
        self.record_if_refused(&problem).await;
        let Known { gate, caller, has_committed, .. } = self.0.known.lock().clone();
        let Some(gate) = gate else { return problem };
        // A read commits only its own audit entry.
        let may_have_changed = has_committed && !self.0.method.is_safe();
        let problem = damage::answer(&gate, problem, may_have_changed).await;
        if let Some(caller) = caller {
            note_refusal(&gate, &caller, problem.status(), problem.code().name());
        }
        problem
    }

    pub(crate) fn presents(&self, credentials: Credentials) {
        self.0.known.lock().credentials = credentials;
    }

    pub(crate) fn is_about(&self, subject: RequestSubject) {
        self.0.known.lock().subject = Some(subject);
    }

    /// Records the request if this problem refuses it access, or a legal hold has stopped it.
    pub(crate) async fn record_if_refused(&self, problem: &Problem) {
        if !is_refusal(problem) {
            return;
        }
        let Known { gate, credentials, subject, .. } = self.0.known.lock().clone();
        let Some(gate) = gate else { return };
        let (method, route) = self.route();
        let route = format!("{method} {route}");
        if route == SIGN_IN && problem.status() == StatusCode::FORBIDDEN {
            return;
        }
        let (status, code) = (problem.status().as_u16(), problem.code());
        let legal_hold = problem.details().legal_hold_id.as_ref().and_then(|id| id.parse().ok());
        let request = RefusedRequest { route, status, code, credentials, subject, legal_hold };
        // Boxed, so that the futures of all other requests stay small.
        Box::pin(gate.record_refused_request(request)).await;
    }
}

/// Whether the audit log records this problem.
pub(crate) fn is_refusal(problem: &Problem) -> bool {
    matches!(problem.status(), StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN)
        || problem.code() == ErrorCode::LegalHold
}

/// Names the caller of a refused request in the log: of overload and quotas once a minute, of the
/// rest at debug level.
fn note_refusal(gate: &Gate, caller: &Caller, status: StatusCode, code: &str) {
    let (agent, name) = (caller.agent.id, &caller.agent.name);
    let is_load = matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE);
    let refused = Sent { refused: 1, ..Sent::default() };
    if is_load && gate.traffic().add(caller.who(), refused) {
        tracing::warn!(
            target: LOG_TARGET, %agent, ?name, code,
            "request refused; `qgate agent top` counts the rest"
        );
    } else {
        tracing::debug!(target: LOG_TARGET, %agent, ?name, code, "request refused");
    }
}
