//! What the listeners of a node share, and how a request becomes a call of an operation.

use std::sync::Arc;

use axum::http::header::AUTHORIZATION;
use axum::response::Response;
use service::{App, Problem, RequestHead};
use tls::{ClientName, Peer};

use crate::server::bodies::Bodies;
use crate::server::body::PendingBody;
use crate::server::finish::{Handler, Incoming};
use crate::server::meters::Meters;
use crate::sign_in::cookies::session_cookie;

#[derive(Clone)]
pub(crate) struct State {
    pub(crate) app: App,
    pub(crate) meters: Arc<Meters>,
    pub(crate) bodies: Arc<Bodies>,
}

impl State {
    pub(crate) fn handler<F, R>(&self, function: F) -> Handler
    where
        F: Fn(App, RequestHead, PendingBody) -> R + Send + Sync + 'static,
        R: Future<Output = Result<Response, Problem>> + Send + 'static,
    {
        let state = self.clone();
        Box::new(move |incoming| match state.split(incoming) {
            Ok((head, body)) => Box::pin(function(state.app.clone(), head, body)),
            Err(problem) => Box::pin(async { Err(problem) }),
        })
    }

    fn split(&self, incoming: Incoming) -> Result<(RequestHead, PendingBody), Problem> {
        let Incoming { request, attempt, room, path } = incoming;
        let parameters = path.ok_or_else(|| Problem::field("path", "not percent-encoded UTF-8"))?;
        let (mut parts, body) = request.into_parts();
        let Peer { address: peer, name } = parts.extensions.remove().unwrap_or_default();
        let (uri, headers, mut session, mut certified) = (parts.uri, parts.headers, None, None);
        if !headers.contains_key(AUTHORIZATION) {
            session = session_cookie(&self.app, &headers);
            // A browser also shows its certificate for the requests of other sites.
            let is_browser =
                headers.contains_key("origin") || headers.contains_key("sec-fetch-site");
            let name = name.filter(|_| !is_browser && session.is_none());
            certified = name.map(|ClientName(name)| name);
        }
        let reservation = room.handle();
        let head = RequestHead {
            uri,
            headers,
            parameters,
            peer,
            certified,
            session,
            attempt,
            reservation,
        };
        Ok((head, PendingBody { body, bodies: self.bodies.clone(), room }))
    }
}
