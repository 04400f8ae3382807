//! One route: authorization, parameters, responses and handler.

use axum::http::Method;
use utoipa::ToSchema;

use crate::routes::content::Content;
use crate::server::finish::BoxedHandler;
use crate::server::router::{Handler, boxed};
use crate::server::state::App;

/// Query parameters of lists of intents.
#[rustfmt::skip]
pub(crate) const LIST: &[&str] = &[
    "status", "phase", "agent", "resource", "search", "since", "until", "approver", "limit",
    "before", "consistency", "min_index",
];
/// Query parameters of the trail of one intent.
pub(crate) const TRAIL: &[&str] = &["limit", "after", "consistency", "min_index"];
/// Query parameters of every read.
pub(crate) const READ: &[&str] = &["consistency", "min_index"];
/// Admins only.
pub(crate) const ADMIN: Access = Access::Key("an admin");
/// Who reads one intent.
pub(crate) const OWN: Access =
    Access::Key("the submitting agent, or of a reviewer, auditor or admin");
/// Who decides an intent.
pub(crate) const DECIDER: Access = Access::Key("a reviewer or admin who did not submit the intent");

/// Who may call a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// Anybody, without a key.
    Open,
    /// A token instead of an API key; the text says which.
    Token(&'static str),
    /// An API key. The text is "any", or completes the sentence "Requires the API key of".
    Key(&'static str),
}

/// One row.
pub(crate) struct Route {
    pub(crate) method: Method,
    pub(crate) path: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) who: Access,
    /// The `operationId`, from which generated clients name their functions. It must not change.
    pub(crate) id: &'static str,
    pub(crate) section: &'static str,
    pub(crate) is_deprecated: bool,
    pub(crate) body: Option<Content>,
    /// The answers other than errors. A status comes once for each body that it can have.
    pub(crate) answers: Vec<(u16, Option<Content>)>,
    /// Names of query parameters.
    pub(crate) query: &'static [&'static str],
    pub(crate) handler: BoxedHandler<App>,
}

impl Route {
    fn new(
        method: Method,
        path: &'static str,
        handler: BoxedHandler<App>,
        summary: &'static str,
    ) -> Self {
        Self {
            method,
            path,
            summary,
            who: Access::Key("any"),
            id: "",
            section: "",
            is_deprecated: false,
            body: None,
            answers: Vec::new(),
            query: &[],
            handler,
        }
    }

    pub(crate) fn who(mut self, who: Access) -> Self {
        self.who = who;
        self
    }

    pub(crate) fn id(mut self, id: &'static str) -> Self {
        self.id = id;
        self
    }

    pub(crate) fn deprecated(mut self) -> Self {
        self.is_deprecated = true;
        self
    }

    /// Takes this type as JSON.
    pub(crate) fn body<T: ToSchema>(self) -> Self {
        self.body_as(Content::json::<T>())
    }

    pub(crate) fn body_as(mut self, content: Content) -> Self {
        self.body = Some(content);
        self
    }

    /// Can answer with this type as JSON.
    pub(crate) fn answer<T: ToSchema>(self, status: u16) -> Self {
        self.answer_as(status, Content::json::<T>())
    }

    pub(crate) fn answer_as(mut self, status: u16, content: Content) -> Self {
        self.answers.push((status, Some(content)));
        self
    }

    pub(crate) fn empty_answer(mut self, status: u16) -> Self {
        self.answers.push((status, None));
        self
    }

    /// Takes a decision about one intent.
    pub(crate) fn decision(self) -> Self {
        self.body::<api::DecideRequest>().answer::<api::DecideAnswer>(200)
    }

    /// Creates or replaces one YAML document, and answers with this type.
    pub(crate) fn document<T: ToSchema>(self) -> Self {
        self.body_as(Content::text("application/yaml")).answer::<T>(200).answer::<T>(201)
    }

    /// Serves a file that browsers cache.
    pub(crate) fn page_file(self) -> Self {
        self.answer_as(200, Content::text("*/*")).empty_answer(304)
    }

    /// Whether the route supports `Idempotency-Key`. Requests with a token are idempotent or
    /// refused by themselves, simulations, backtests and repeated heartbeats change nothing, and
    /// items of a batch have their own keys.
    pub(crate) fn remembers_requests(&self) -> bool {
        self.method == Method::POST
            && matches!(self.who, Access::Key(_))
            && !matches!(
                self.path,
                "/v1/policies/simulate"
                    | "/v1/policies/backtest"
                    | "/v1/intents/batch"
                    | "/v1/executions/{id}/heartbeat"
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
    Route::new(Method::GET, path, boxed(handler), summary)
}

pub(crate) fn put<H: Handler<T, App>, T: 'static>(
    path: &'static str,
    handler: H,
    summary: &'static str,
) -> Route {
    Route::new(Method::PUT, path, boxed(handler), summary)
}

pub(crate) fn delete<H: Handler<T, App>, T: 'static>(
    path: &'static str,
    handler: H,
    summary: &'static str,
) -> Route {
    Route::new(Method::DELETE, path, boxed(handler), summary)
}

pub(crate) fn post<H: Handler<T, App>, T: 'static>(
    path: &'static str,
    handler: H,
    summary: &'static str,
) -> Route {
    Route::new(Method::POST, path, boxed(handler), summary)
}
