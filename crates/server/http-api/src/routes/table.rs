//! Every route: the operations of `service`, and those that this crate answers itself.
//!
//! Invariant: a route that is served is documented, because both come from one declaration.

use std::sync::{LazyLock, OnceLock};

use axum::http::header::ACCESS_CONTROL_ALLOW_ORIGIN;
use axum::http::{HeaderValue, Method, StatusCode};
use axum::response::Response;
use futures::TryFutureExt;
use service::{Answer, Answered, Call, Content, Operation, Permission, Problem};

use crate::routes::openapi;
use crate::routes::route::Route;
use crate::server::body::PendingBody;
use crate::server::page;
use crate::server::response::respond;
use crate::server::router::{Router, Routes};
use crate::server::state::State;
use crate::{sign_in, slack};

pub(crate) static OWN_ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let open = |id, path, summary| {
        Operation::new(id, Method::GET, path, Permission::OPEN).summary(summary).section("Service")
    };
    let file = |id, path, summary| {
        let answers = [(200, Some(Content::text("*/*"))), (304, None)];
        Route::file(open(id, path, summary), &answers, page::file)
    };
    let healthy = open("getHealth", "/health", "Check the node's health and get its version");
    let openapi = open("getOpenApi", "/openapi.json", "Get the OpenAPI description of this API");
    let mut all = vec![
        file("getReviewPage", "/", "Get the review page"),
        file("getPageFile", "/ui/{file}", "Get a static file of the review page"),
        file(
            "getNestedPageFile",
            "/ui/{file}/{name}",
            "Get a static file from a folder of the review page",
        ),
        Route::json(healthy, 200, health),
        Route::json(open("getLiveness", "/livez", "Check that the node is running"), 200, live),
        Route::file(openapi, &[(200, Some(Content::ANY_OBJECT))], document),
        slack::route(),
    ];
    all.extend(sign_in::routes());
    all
});

/// The declarations of all routes.
pub fn operations() -> impl Iterator<Item = &'static Operation> {
    service::operations().iter().chain(OWN_ROUTES.iter().map(|route| &route.operation))
}

pub(crate) fn router(state: &State) -> Router {
    let mut all = Routes::new(state.meters.clone());
    for operation in service::operations() {
        let dispatch = |app, head, body| operation.dispatch(app, head, body).map_ok(respond);
        all = all.route(operation.method.clone(), operation.path, state.handler(dispatch));
    }
    for route in OWN_ROUTES.iter() {
        all = all.route(route.operation.method.clone(), route.operation.path, route.handler(state));
    }
    all.build()
}

fn document(call: &Call) -> Result<Response, Problem> {
    // Anybody may ask for it, so it is generated only once. A process has only one version.
    static DOCUMENT: OnceLock<Vec<u8>> = OnceLock::new();
    let bytes = DOCUMENT.get_or_init(|| openapi::document(operations(), call.app.config.version));
    Ok(respond(Answer::<()>::bytes(StatusCode::OK, bytes.clone()).encoded))
}

async fn health(call: Box<Call>, _: PendingBody) -> Answered<api::Health> {
    let health = api::Health {
        status: "ok".into(),
        service: "quorum-gate".into(),
        version: call.app.config.version.into(),
        legacy: api::legacy::LegacyHealth { proxy: api::legacy::ProxyStatus { enabled: false } },
    };
    Ok(Answer::ok(&health).header(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*")))
}

async fn live(_: Box<Call>, _: PendingBody) -> Answered<api::Liveness> {
    Ok(Answer::ok(&api::Liveness { status: "ok".into() }))
}
