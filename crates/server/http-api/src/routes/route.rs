//! The routes that this crate answers itself, because they are about HTTP.

use futures::TryFutureExt;
use service::{Answered, Call, Content, Operation, Problem, Shape};

use crate::server::body::PendingBody;
use crate::server::finish::{Handler, Responding};
use crate::server::response::respond;
use crate::server::state::State;

/// A declaration with its function. None of these takes a key.
pub(crate) struct Route {
    pub(crate) operation: Operation,
    function: Box<dyn Fn(Box<Call>, PendingBody) -> Responding + Send + Sync>,
}

impl Route {
    pub(crate) fn json<T, R>(
        mut operation: Operation,
        status: u16,
        function: fn(Box<Call>, PendingBody) -> R,
    ) -> Self
    where
        T: Shape + 'static,
        R: Future<Output = Answered<T>> + Send + 'static,
    {
        operation.answers.push((status, T::content()));
        let function = Box::new(move |call, body| -> Responding {
            Box::pin(function(call, body).map_ok(|answer| respond(answer.encoded)))
        });
        Self { operation, function }
    }

    /// A route that answers with a document or a file.
    pub(crate) fn file(
        mut operation: Operation,
        answers: &[(u16, Option<Content>)],
        function: fn(&Call) -> Result<axum::response::Response, Problem>,
    ) -> Self {
        operation.answers.extend(answers);
        Self {
            operation,
            function: Box::new(move |call, _| Box::pin(async move { function(&call) })),
        }
    }

    pub(crate) fn body(mut self, content: Content) -> Self {
        self.operation.body = Some(content);
        self
    }

    pub(crate) fn handler(&'static self, state: &State) -> Handler {
        state.handler(move |app, head, body| async move {
            (self.function)(self.operation.begin(app, head).await?, body).await
        })
    }
}
