//! Who has attempted what, so that a refused request can be recorded in the audit log.
//!
//! Invariant: only ids, hashes and the template of the route are taken from a request.

use std::sync::Arc;

use axum::http::{Method, StatusCode};
use gate::{Credentials, ErrorCode, Gate, RefusedRequest, RequestSubject};
use parking_lot::Mutex;

use crate::response::problem::Problem;

/// A refusal on this route is recorded as a refused sign-in.
const SIGN_IN: &str = "POST /v1/sessions";

/// What is known of a request so far. The outermost layer creates it, and extractors fill it in.
#[derive(Clone)]
pub(crate) struct Attempt(Arc<Shared>);

struct Shared {
    method: Method,
    route: &'static str,
    known: Mutex<Known>,
}

#[derive(Clone, Default)]
struct Known {
    /// Routes that authenticate nobody, such as those of probes, have none.
    gate: Option<Arc<Gate>>,
    credentials: Credentials,
    subject: Option<RequestSubject>,
}

impl Attempt {
    pub(crate) fn new(method: Method, route: &'static str) -> Self {
        Self(Arc::new(Shared { method, route, known: Mutex::default() }))
    }

    /// Notes the gate that the request is for, and the id in its path.
    pub(crate) fn begin(&self, gate: &Arc<Gate>, id: &str) {
        let intent = id.parse().ok().map(RequestSubject::Intent);
        let mut known = self.0.known.lock();
        known.gate = Some(gate.clone());
        known.subject = intent.or_else(|| id.parse().ok().map(RequestSubject::Order));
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
        let Known { gate, credentials, subject } = self.0.known.lock().clone();
        let Some(gate) = gate else { return };
        let route = format!("{} {}", self.0.method, self.0.route);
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
