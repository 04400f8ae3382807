//! The declaration of an operation.
//!
//! Invariant: its request and answer types are those in its function's signature, and it cannot be
//! declared without a permission.

pub(crate) mod content;
pub(crate) mod dispatch;
mod function;

use http::Method;

use self::content::{Content, Shape};
use self::function::{Erased, Function};
use crate::access::permission::{Credential, Permission};

/// The query parameters of every read.
pub(crate) const READ: &[&str] = &["consistency", "min_index"];

/// One operation of the API.
pub struct Operation {
    /// The `operationId`, from which generated clients name their functions. It must not change.
    pub id: &'static str,
    /// The method.
    pub method: Method,
    /// The template of the path, such as `/v1/intents/{id}`.
    pub path: &'static str,
    /// Who may call it.
    pub permission: Permission,
    /// What it does, in one line.
    pub summary: &'static str,
    /// The section under which it is documented.
    pub section: &'static str,
    /// Whether new programs should avoid it.
    pub is_deprecated: bool,
    /// The names of its query parameters.
    pub query: &'static [&'static str],
    /// The body of the request.
    pub body: Option<Content>,
    /// The answers other than errors. A status comes once for each body that it can have.
    pub answers: Vec<(u16, Option<Content>)>,
    /// Whether it is refused while the feature level is too low for this node to serve.
    needs_serving_level: bool,
    function: Option<Erased>,
}

macro_rules! methods {
    ($($name:ident $method:ident)*) => {$(
        pub(crate) fn $name<A>(
            id: &'static str,
            path: &'static str,
            permission: Permission,
            function: impl Function<A>,
        ) -> Operation {
            function.attach(Operation::new(id, Method::$method, path, permission))
        }
    )*};
}

methods!(get GET put PUT post POST delete DELETE);

impl Operation {
    /// An operation without a function, for those that the HTTP server runs itself.
    pub fn new(
        id: &'static str,
        method: Method,
        path: &'static str,
        permission: Permission,
    ) -> Self {
        Self {
            id,
            method,
            path,
            permission,
            summary: "",
            section: "",
            is_deprecated: false,
            query: &[],
            body: None,
            answers: Vec::new(),
            needs_serving_level: permission.credential != Credential::None,
            function: None,
        }
    }

    /// Sets the summary.
    pub fn summary(self, summary: &'static str) -> Self {
        Self { summary, ..self }
    }

    /// Sets another section than that of its module.
    pub fn section(self, section: &'static str) -> Self {
        Self { section, ..self }
    }

    pub(crate) fn query(self, query: &'static [&'static str]) -> Self {
        Self { query, ..self }
    }

    /// For what operators need in order to finish or abandon an upgrade.
    pub(crate) fn at_any_level(self) -> Self {
        Self { needs_serving_level: false, ..self }
    }

    pub(crate) fn deprecated(self) -> Self {
        Self { is_deprecated: true, ..self }
    }

    /// Replaces status 200 for the answer in the function's signature.
    pub(crate) fn statuses(mut self, statuses: &[u16]) -> Self {
        let (_, content) = self.answers[0];
        self.answers.splice(..1, statuses.iter().map(|status| (*status, content)));
        self
    }

    /// Declares an answer besides the one in the function's signature.
    pub(crate) fn or<T: Shape>(mut self, status: u16) -> Self {
        self.answers.push((status, T::content()));
        self
    }

    /// Whether the route supports `Idempotency-Key`. Requests with a token are idempotent or
    /// refused by themselves, checks, simulations, backtests and repeated heartbeats change
    /// nothing, and items of a batch have their own keys.
    pub fn remembers_requests(&self) -> bool {
        self.method == Method::POST
            && !matches!(
                self.permission.credential,
                Credential::None | Credential::Link | Credential::Other(_)
            )
            && !matches!(
                self.path,
                "/v1/policies/simulate"
                    | "/v1/policies/backtest"
                    | "/v1/configuration/check"
                    | "/v1/doctor"
                    | "/v1/intents/batch"
                    | "/v1/executions/{id}/heartbeat"
            )
    }
}
