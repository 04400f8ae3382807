//! Reads request bodies for another protocol's server on this node, such as gRPC.
//!
//! Invariant: as for HTTP requests, a body is read only after the caller is authenticated, and
//! within the limits for its size and for all buffered bodies.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use service::{App, BodyFormat, BodySource as _, Call, Permission, Problem, RequestHead};

use crate::server::body::PendingBody;
use crate::server::meters::Meters;
use crate::server::router::{Router, Routes};
use crate::server::state::State;

const ROUTE: &str = "/{service}/{method}";

/// Accepts a POST to any path of two segments. Not counted in metrics: the resulting request is.
pub(crate) fn router(state: &State) -> Router {
    let meters = Meters::silent([(Method::POST, ROUTE)]);
    Routes::new(meters).route(Method::POST, ROUTE, state.handler(take_in)).build()
}

/// The permission is checked and quotas are charged for the resulting request.
async fn take_in(app: App, head: RequestHead, body: PendingBody) -> Result<Response, Problem> {
    let call = Call::new(app, head, &Permission::OPEN, &[])?.authenticate().await?;
    Ok(body.read(&call.headers, BodyFormat::Raw, Some(call.key())).await?.into_response())
}
