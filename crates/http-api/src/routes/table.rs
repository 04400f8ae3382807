//! Every route in one table, from which the router and `/openapi.json` are both built.
//!
//! Invariant: a route that is served is documented, because both come from the same row.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use gate::Gate;

use crate::routes::content::Content;

use crate::approvals::{decide, links, nonces, revise};
use crate::audit::{log, proofs, redactions};
use crate::executions::{orders, workers};
use crate::intents::{batch, decision, diff, feed, listing, read, submit};
use crate::request::query_names::QueryNames;
use crate::response::answer::Success;
use crate::routes::route::{ADMIN, Access, DECIDER, LIST, OWN, READ, Route, TRAIL, get, post};
use crate::routes::{discovery, openapi};
use crate::server::meters::Meters;
use crate::server::router::{Router, Routes};
use crate::server::state::App;
use crate::server::{health, page};
use crate::{HttpConfig, Outside, admin, audit, compat, people, sign_in, slack, statistics};

const REPORTER: Access = Access::Key(
    "the order's worker, the submitting agent or an admin. The order's token is also accepted",
);

/// All routes, each with the section under which it is documented.
pub(crate) fn routes() -> Vec<Route> {
    let sections = [
        ("Intents", intent_routes()),
        ("Approvals", decision_routes()),
        ("Approvals", slack::routes()),
        ("Approval links", links::routes()),
        ("Reviewers", people::routes()),
        ("Sessions", sign_in::routes()),
        ("Executions", execution_routes()),
        ("Agents", admin::routes::agent_routes()),
        ("Policies", admin::routes::policy_routes()),
        ("Destinations and channels", admin::routes::setting_routes()),
        ("Sinks", admin::routes::sink_routes()),
        ("Freezes", admin::routes::freeze_routes()),
        ("Quotas", admin::routes::quota_routes()),
        ("Namespaces", admin::routes::namespace_routes()),
        ("Cluster operations", admin::routes::cluster_routes()),
        ("Audit log", audit::routes::audit_routes()),
        ("Statistics", statistics::routes()),
        ("Legal holds", audit::routes::legal_hold_routes()),
        ("Service", other_routes()),
        ("Legacy routes", compat::routes::routes().into_iter().map(Route::deprecated).collect()),
    ];
    let mut all = Vec::new();
    for (section, routes) in sections {
        all.extend(routes.into_iter().map(|route| Route { section, ..route }));
    }
    all
}

fn intent_routes() -> Vec<Route> {
    let submit = Access::Key("an agent or admin");
    vec![
        post("/v1/intents", submit::intents, "Submit an intent")
            .id("submitIntent")
            .body::<api::SubmitRequest>()
            .answer::<api::SubmitAnswer>(200)
            .answer::<api::MinimalAnswer>(200)
            .answer::<api::DuplicateAnswer>(409)
            .who(submit)
            .query(&["proof", "twins"]),
        post("/v1/intents/batch", batch::batch, "Submit up to 1,000 intents as NDJSON")
            .id("submitBatch")
            .body_as(Content::lines::<api::SubmitRequest>())
            .answer_as(200, Content::lines::<api::BatchLine>())
            .answer_as(200, Content::lines::<api::MinimalLine>())
            .who(submit),
        get("/v1/intents", listing::list, "List intents, newest first")
            .id("listIntents")
            .answer::<api::IntentList>(200)
            .query(LIST),
        get("/v1/intents/{id}", read::one, "Read an intent, or wait until it is decided")
            .id("getIntent")
            .answer::<api::Intent>(200)
            .answer::<api::IntentStatus>(200)
            .answer::<api::Commitments>(200)
            .who(OWN)
            .query(&["wait", "until", "view", "consistency", "min_index"]),
        get("/v1/changes", feed::poll, "Wait for phase changes of the caller's own intents")
            .id("listChanges")
            .answer::<api::Changes>(200)
            .query(&["after", "wait", "limit"]),
        get("/v1/changes/stream", feed::stream, "Stream phase changes of the caller's own intents")
            .id("streamChanges")
            .answer_as(200, Content::events::<api::Change>())
            .answer_as(200, Content::events::<api::ChangeCursor>())
            .query(&["after"]),
        get("/v1/intents/{id}/revisions/{revision}", revise::revision, "Read a payload revision")
            .id("getRevision")
            .answer::<api::Revision>(200)
            .who(OWN)
            .query(READ),
        get("/v1/intents/{id}/audit", log::trail, "Read the audit trail of an intent")
            .id("getAuditTrail")
            .answer::<api::AuditTrail>(200)
            .who(OWN)
            .query(TRAIL),
        get("/v1/intents/{id}/decision", decision::decision, "Read an intent's policy decision")
            .id("getDecision")
            .answer::<api::Decision>(200)
            .who(OWN)
            .query(READ),
        get("/v1/intents/{id}/diff", diff::diff, "Show what an intent would change in each record")
            .id("getDiff")
            .answer::<api::Diff>(200)
            .who(OWN)
            .query(diff::QUERY),
        get(
            "/v1/intents/{id}/receipt",
            proofs::receipt,
            "Get an intent's audit entries and proofs",
        )
        .id("getReceipt")
        .answer::<api::Receipt>(200)
        .who(OWN)
        .query(&["witnesses", "disclose", "consistency", "min_index"]),
        post("/v1/intents/{id}/rollback", diff::roll_back, "Submit a rollback of an intent")
            .id("rollBackIntent")
            .body::<api::OptionalReason>()
            .answer::<api::SubmitAnswer>(200)
            .answer::<api::DuplicateAnswer>(409)
            .who(Access::Key("the submitting agent, or of a reviewer or admin")),
        post("/v1/intents/{id}/preview", diff::refresh, "Refresh the preview of an intent")
            .id("refreshPreview")
            .answer::<api::PreviewRequested>(202)
            .who(DECIDER),
        post("/v1/intents/{id}/redact", redactions::redact, "Erase the payload of an intent")
            .id("redactIntent")
            .body::<api::RequiredReason>()
            .answer::<api::Redacted>(200)
            .who(ADMIN),
    ]
}

fn decision_routes() -> Vec<Route> {
    vec![
        get("/v1/nonce", nonces::nonce, "Get a nonce that protects a decision against replay")
            .id("getNonce")
            .answer::<api::Nonce>(200),
        post("/v1/intents/{id}/approve", decide::approve, "Approve a held intent")
            .id("approveIntent")
            .who(DECIDER)
            .decision(),
        post("/v1/intents/{id}/revise", revise::revise, "Replace the payload of a held intent")
            .id("reviseIntent")
            .body::<api::ReviseRequest>()
            .answer::<api::Revised>(200)
            .answer::<api::PayloadChanges>(200)
            .who(DECIDER),
        post("/v1/intents/{id}/reject", decide::reject, "Reject a held intent")
            .id("rejectIntent")
            .who(DECIDER)
            .decision(),
        post(
            "/v1/intents/{id}/cancel-approval",
            decide::cancel,
            "Cancel the approval request of a held intent",
        )
        .id("cancelApproval")
        .who(DECIDER)
        .decision(),
        post("/v1/intents/{id}/cancel", decide::withdraw, "Cancel an intent that has not started")
            .id("cancelIntent")
            .decision()
            .who(Access::Key("the submitting agent, or of a reviewer or admin")),
    ]
}

fn execution_routes() -> Vec<Route> {
    let executor = Access::Key("the submitting agent or an admin");
    vec![
        post("/v1/intents/{id}/execute", orders::execute, "Issue an intent's execution order")
            .id("executeIntent")
            .body::<api::ExecuteRequest>()
            .answer::<api::ClaimedOrder>(201)
            .who(executor),
        get("/v1/executions/{id}", orders::order, "Read an execution order")
            .id("getOrder")
            .answer::<api::Order>(200)
            .who(OWN)
            .query(READ),
        post("/v1/executions/claim", workers::claim, "Claim an allowed intent (long poll)")
            .id("claimOrder")
            .body::<api::ClaimRequest>()
            .answer::<api::ClaimedOrder>(201)
            .empty_answer(204)
            .who(Access::Key("a worker or admin")),
        post("/v1/executions/{id}/heartbeat", workers::heartbeat, "Extend the lease of an order")
            .id("extendLease")
            .body::<api::Empty>()
            .answer::<api::Heartbeat>(200)
            .who(REPORTER),
        post("/v1/executions/{id}/report", orders::report, "Report the outcome of an order")
            .id("reportOutcome")
            .body::<api::ReportRequest>()
            .answer::<api::Order>(200)
            .who(REPORTER),
        post(
            "/v1/intents/{id}/resolve",
            orders::resolve,
            "Record the outcome of an intent in doubt",
        )
        .id("resolveIntent")
        .body::<api::ResolveRequest>()
        .answer::<api::Resolved>(200)
        .who(DECIDER),
    ]
}

fn other_routes() -> Vec<Route> {
    vec![
        get("/", page::page, "Get the review page")
            .id("getReviewPage")
            .who(Access::Open)
            .page_file(),
        get("/ui/{file}", page::file, "Get a static file of the review page")
            .id("getPageFile")
            .who(Access::Open)
            .page_file(),
        get("/ui/{file}/{name}", page::file, "Get a static file from a folder of the review page")
            .id("getNestedPageFile")
            .who(Access::Open)
            .page_file(),
        get("/v1/metrics", health::metrics, "Count intents by status")
            .id("countIntents")
            .answer::<api::IntentCounts>(200)
            .query(READ),
        get("/health", health::health, "Check the node's health and get its version")
            .id("getHealth")
            .answer::<api::Health>(200)
            .who(Access::Open),
        get("/livez", health::live, "Check that the node is running")
            .id("getLiveness")
            .answer::<api::Liveness>(200)
            .who(Access::Open),
        get("/readyz", health::ready, "Check that the node is ready to serve requests")
            .id("getReadiness")
            .answer::<api::Readiness>(200)
            .answer::<api::Readiness>(503)
            .who(Access::Open)
            .query(&["verbose"]),
        get("/.well-known/gate", discovery::well_known, "List the features that the gate supports")
            .id("getFeatures")
            .answer::<api::Discovery>(200)
            .who(Access::Open),
        get("/openapi.json", document, "Get the OpenAPI description of this API")
            .id("getOpenApi")
            .answer_as(200, Content::ANY_OBJECT)
            .who(Access::Open),
    ]
}

/// `GET /openapi.json`.
async fn document(State(app): State<App>) -> Success {
    // Anybody may ask for it, so it is generated only once.
    let bytes = app.openapi.get_or_init(|| openapi::document(&routes(), app.config.version));
    Success::bytes(StatusCode::OK, bytes.clone())
}

/// The shared state of all requests.
pub(crate) fn app(gate: Arc<Gate>, config: HttpConfig, outside: Outside) -> App {
    let meters = Meters::new(routes().into_iter().map(|route| (route.method, route.path)));
    // Routes without authentication ignore unknown parameters, for probes of all kinds.
    let closed = routes().into_iter().filter(|route| route.who != Access::Open);
    let names = closed.map(|route| (route.path, route.method, route.query));
    App::new(gate, config, outside, meters, QueryNames::new(names))
}

/// The router over the table.
pub(crate) fn router(app: App) -> Router {
    let mut all = Routes::new(app.meters.clone(), app);
    for route in routes() {
        all = all.route(route.method, route.path, route.handler);
    }
    all.build()
}
