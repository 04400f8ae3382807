//! One route: authorization, parameters, responses and handler.

use axum::handler::Handler;
use axum::http::Method;
use axum::routing::{MethodFilter, MethodRouter, on};

use crate::server::state::App;

/// Query parameters of lists of intents.
#[rustfmt::skip]
pub(crate) const LIST: &[&str] = &[
    "status", "phase", "agent", "resource", "search", "since", "until", "approver", "limit",
    "before", "consistency", "min_index",
];
/// Query parameters of the trail of one intent.
pub(crate) const TRAIL: &[&str] = &["limit", "after", "consistency", "min_index"];
/// Answers to a submit.
pub(crate) const PROPOSED: &[(u16, &str)] = &[(200, "ProposeAnswer"), (409, "DuplicateAnswer")];
/// Answers to a decision.
pub(crate) const DECIDED: &[(u16, &str)] = &[(200, "DecideAnswer")];
/// Who reads one intent.
pub(crate) const OWN: Access = Access::Key("the intent's own agent, or reviewer, auditor or admin");
/// Who decides an intent.
pub(crate) const DECIDER: Access = Access::Key("reviewer or admin, except the submitter");

/// Who may call a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// Anybody, without a key.
    Open,
    /// A token instead of an API key; the text says which.
    Token(&'static str),
    /// An API key; the text says of which role.
    Key(&'static str),
}

/// One row.
pub(crate) struct Route {
    pub(crate) method: Method,
    pub(crate) path: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) who: Access,
    /// Name of the request body's schema.
    pub(crate) body: Option<&'static str>,
    /// Status and schema of success responses.
    pub(crate) answers: &'static [(u16, &'static str)],
    /// Names of query parameters.
    pub(crate) query: &'static [&'static str],
    pub(crate) handler: MethodRouter<App>,
}

impl Route {
    pub(crate) fn new<H, T>(
        method: Method,
        path: &'static str,
        handler: H,
        summary: &'static str,
    ) -> Self
    where
        H: Handler<T, App>,
        T: 'static,
    {
        // The table below uses no method that axum does not route.
        let filter = MethodFilter::try_from(method.clone()).unwrap_or(MethodFilter::GET);
        Self {
            method,
            path,
            summary,
            who: Access::Key("any"),
            body: None,
            answers: &[(200, "Object")],
            query: &[],
            handler: on(filter, handler),
        }
    }

    pub(crate) fn who(mut self, who: Access) -> Self {
        self.who = who;
        self
    }

    pub(crate) fn body(mut self, schema: &'static str) -> Self {
        self.body = Some(schema);
        self
    }

    pub(crate) fn answers(mut self, answers: &'static [(u16, &'static str)]) -> Self {
        self.answers = answers;
        self
    }

    /// Whether the route supports `Idempotency-Key`. Requests with a token are idempotent or
    /// refused by themselves, simulations and repeated heartbeats change nothing, and items of a
    /// batch have their own keys.
    pub(crate) fn remembers_requests(&self) -> bool {
        self.method == Method::POST
            && matches!(self.who, Access::Key(_))
            && !matches!(
                self.path,
                "/v1/policies/simulate" | "/v1/intents/batch" | "/v1/executions/{id}/heartbeat"
            )
    }

    pub(crate) fn query(mut self, names: &'static [&'static str]) -> Self {
        self.query = names;
        self
    }
}

pub(crate) fn get<H: Handler<T, App>, T: 'static>(
    path: &'static str,
    handler: H,
    summary: &'static str,
) -> Route {
    Route::new(Method::GET, path, handler, summary)
}

pub(crate) fn put<H: Handler<T, App>, T: 'static>(
    path: &'static str,
    handler: H,
    summary: &'static str,
) -> Route {
    Route::new(Method::PUT, path, handler, summary)
}

pub(crate) fn delete<H: Handler<T, App>, T: 'static>(
    path: &'static str,
    handler: H,
    summary: &'static str,
) -> Route {
    Route::new(Method::DELETE, path, handler, summary)
}

pub(crate) fn post<H: Handler<T, App>, T: 'static>(
    path: &'static str,
    handler: H,
    summary: &'static str,
) -> Route {
    Route::new(Method::POST, path, handler, summary)
}
