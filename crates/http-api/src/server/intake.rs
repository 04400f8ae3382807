//! Reads request bodies for another protocol's server on this node, such as gRPC.
//!
//! Invariant: as for HTTP requests, a body is read only after the caller is authenticated, and
//! within the limits for its size and for all buffered bodies.

use axum::extract::{FromRequest, Request};
use axum::http::Method;
use bytes::Bytes;

use crate::request::body::RawBody;
use crate::request::call::Call;
use crate::response::problem::Problem;
use crate::server::meters::Meters;
use crate::server::router::{Router, Routes, boxed};
use crate::server::state::App;

const ROUTE: &str = "/{service}/{method}";

/// Accepts a POST to any path of two segments. Not counted in metrics: the resulting request is.
pub(crate) fn router(app: App) -> Router {
    let meters = Meters::silent([(Method::POST, ROUTE)]);
    Routes::new(meters, app).route(Method::POST, ROUTE, boxed(take_in)).build()
}

/// Quotas are charged for the resulting request.
async fn take_in(call: Call, request: Request) -> Result<Bytes, Problem> {
    let call = call.authenticate().await?;
    Ok(RawBody::from_request(request, &call.app).await?.0)
}
