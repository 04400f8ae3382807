//! Every route in one table, from which the router and `/openapi.json` are both built.
//!
//! Invariant: a route that is served is documented, because both come from the same row.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{Method, StatusCode};
use axum::middleware::from_fn_with_state;
use gate::Gate;

use crate::admin::{
    agents, cluster, cluster_changes, deliveries, freezes, namespaces, policies, policy_changes,
    quotas, setting_changes, settings, sinks,
};
use crate::approvals::{decide, links, nonces, revise};
use crate::audit::{exports, legal_holds, log, proofs, redactions, stream, tiles};
use crate::executions::{orders, workers};
use crate::intents::{batch, budgets, decision, diff, feed, listing, read, simulate, submit};
use crate::request::query_names::QueryNames;
use crate::response::answer::Success;
use crate::routes::route::{
    Access, DECIDED, DECIDER, LIST, OWN, PROPOSED, Route, TRAIL, delete, get, post, put,
};
use crate::routes::{discovery, openapi};
use crate::server::finish::{finish, unknown_method, unknown_route};
use crate::server::meters::Meters;
use crate::server::state::App;
use crate::server::{health, page};
use crate::{HttpConfig, Outside, compat, people, sign_in, slack};

const READ: &[&str] = &["consistency", "min_index"];
/// Query parameters for audit leaves.
#[rustfmt::skip]
const ENTRIES: [&str; 16] = [
    "limit", "after", "cursor", "order", "since", "until", "agent", "resource", "destination",
    "gate", "phase", "kind", "actor", "intent", "consistency", "min_index",
];
const STREAM: [&str; 10] = [
    "from",
    "after",
    "agent",
    "resource",
    "destination",
    "gate",
    "phase",
    "kind",
    "actor",
    "intent",
];
const REPORTER: Access = Access::Key(
    "the order's token, or a key of its worker, of the intent's own agent or of an admin",
);
const ADMIN: Access = Access::Key("admin");
const TREE: Access = Access::Key("any; none if the node is configured with `audit.public`");

/// All routes.
pub(crate) fn routes() -> Vec<Route> {
    let mut all = intent_routes();
    all.extend(decision_routes());
    all.extend(links::routes());
    all.extend(people::routes());
    all.extend(sign_in::routes());
    all.extend(slack::routes());
    all.extend(execution_routes());
    all.extend(notice_routes());
    all.extend(agent_routes());
    all.extend(policy_routes());
    all.extend(setting_routes());
    all.extend(sink_routes());
    all.extend(freeze_routes());
    all.extend(legal_hold_routes());
    all.extend(quota_routes());
    all.extend(cluster_routes());
    all.extend(audit_routes());
    all.extend(other_routes());
    all.extend(compat::routes::routes());
    all
}

fn intent_routes() -> Vec<Route> {
    let submit = Access::Key("agent or admin");
    vec![
        post("/v1/intents", submit::intents, "Submit an intent")
            .who(submit)
            .query(&["proof", "twins"])
            .body("Propose")
            .answers(PROPOSED),
        post("/v1/intents/batch", batch::batch, "Submit up to 1,000 intents as NDJSON")
            .who(submit)
            .body("ProposeLine")
            .answers(&[(200, "ProposeLineAnswer")]),
        get("/v1/intents", listing::list, "List intents, newest first")
            .query(LIST)
            .answers(&[(200, "IntentList")]),
        get("/v1/intents/{id}", read::one, "Read an intent, or wait until it is decided")
            .who(OWN)
            .query(&["wait", "until", "view", "consistency", "min_index"])
            .answers(&[(200, "Intent")]),
        get("/v1/changes", feed::poll, "Wait for phase changes of the caller's own intents")
            .query(&["after", "wait", "limit"])
            .answers(&[(200, "Changes")]),
        get("/v1/changes/stream", feed::stream, "Stream phase changes of the caller's own intents")
            .query(&["after"]),
        get("/v1/intents/{id}/revisions/{revision}", revise::revision, "Read one revision")
            .who(OWN)
            .query(READ)
            .answers(&[(200, "Revision")]),
        get("/v1/intents/{id}/audit", log::trail, "Audit trail of an intent")
            .who(OWN)
            .query(TRAIL)
            .answers(&[(200, "AuditTrail")]),
        get("/v1/intents/{id}/decision", decision::decision, "Policy decision, rule by rule")
            .who(OWN)
            .query(READ)
            .answers(&[(200, "Decision")]),
        get("/v1/intents/{id}/diff", diff::diff, "Diff of an intent, record by record")
            .who(OWN)
            .query(diff::QUERY)
            .answers(&[(200, "Diff")]),
        get("/v1/intents/{id}/receipt", proofs::receipt, "Audit leaves of an intent with proofs")
            .who(OWN)
            .query(&["witnesses", "consistency", "min_index"])
            .answers(&[(200, "IntentReceipt")]),
        post("/v1/intents/{id}/rollback", diff::roll_back, "Submit a rollback of an intent")
            .who(Access::Key("the intent's own agent, or reviewer or admin"))
            .answers(PROPOSED),
        post("/v1/intents/{id}/preview", diff::refresh, "Refresh the preview of an intent")
            .who(DECIDER)
            .answers(&[(202, "Object")]),
        post("/v1/intents/{id}/redact", redactions::redact, "Erase the payload of an intent")
            .who(ADMIN)
            .body("Redact")
            .answers(&[(200, "Redacted")]),
    ]
}

fn decision_routes() -> Vec<Route> {
    let decision = |route: Route| route.who(DECIDER).body("Decide").answers(DECIDED);
    vec![
        get("/v1/nonce", nonces::nonce, "Issue a nonce for one decision")
            .answers(&[(200, "Nonce")]),
        decision(post("/v1/intents/{id}/approve", decide::approve, "Approve a held intent")),
        post("/v1/intents/{id}/revise", revise::revise, "Replace the payload of a held intent")
            .who(DECIDER)
            .body("Revise")
            .answers(&[(200, "Revised")]),
        decision(post("/v1/intents/{id}/reject", decide::reject, "Reject a held intent")),
        decision(post(
            "/v1/intents/{id}/cancel-approval",
            decide::cancel,
            "Cancel the approval request of a held intent",
        )),
        decision(post("/v1/intents/{id}/cancel", decide::withdraw, "Withdraw an unstarted intent"))
            .who(Access::Key("the intent's own agent, or reviewer or admin")),
    ]
}

fn execution_routes() -> Vec<Route> {
    let executor = Access::Key("the intent's own agent, or admin");
    vec![
        post("/v1/intents/{id}/execute", orders::execute, "Issue an intent's execution order")
            .who(executor)
            .body("Execute")
            .answers(&[(201, "ClaimedOrder")]),
        get("/v1/executions/{id}", orders::order, "Read an execution order")
            .who(OWN)
            .query(READ)
            .answers(&[(200, "Order")]),
        post("/v1/executions/claim", workers::claim, "Claim an allowed intent (long poll)")
            .who(Access::Key("worker or admin"))
            .body("Claim")
            .answers(&[(201, "ClaimedOrder"), (204, "Object")]),
        post("/v1/executions/{id}/heartbeat", workers::heartbeat, "Extend the lease of an order")
            .who(REPORTER)
            .body("Object")
            .answers(&[(200, "Heartbeat")]),
        post("/v1/executions/{id}/report", orders::report, "Report the outcome of an order")
            .who(REPORTER)
            .body("Report")
            .answers(&[(200, "Order")]),
        post("/v1/intents/{id}/resolve", orders::resolve, "Resolve an intent in doubt")
            .who(DECIDER)
            .body("Resolve"),
    ]
}

fn notice_routes() -> Vec<Route> {
    vec![
        get("/v1/channels/{name}/deliveries", deliveries::list, "List a channel's deliveries")
            .who(Access::Key("reviewer, auditor, operator or admin"))
            .query(&["limit", "before", "consistency", "min_index"]),
    ]
}

fn agent_routes() -> Vec<Route> {
    let stopper = Access::Key("reviewer or admin");
    vec![
        post("/v1/agents/register", agents::register, "Register an agent; shows its key once")
            .who(ADMIN)
            .body("Register")
            .answers(&[(201, "Registered")]),
        get("/v1/agents", agents::list, "List agents")
            .who(Access::Key("reviewer, auditor or admin"))
            .query(&["limit", "after", "consistency", "min_index"])
            .answers(&[(200, "AgentList")]),
        get("/v1/agents/{id}", agents::one, "Read an agent; `self` is the caller")
            .who(Access::Key("the agent itself, or reviewer, auditor or admin"))
            .query(READ)
            .answers(&[(200, "Agent")]),
        post("/v1/agents/{id}/suspend", agents::suspend, "Suspend an agent").who(stopper),
        post("/v1/agents/{id}/resume", agents::resume, "Resume a suspended agent").who(stopper),
        post("/v1/agents/{id}/revoke", agents::revoke, "Revoke an agent permanently").who(stopper),
        post("/v1/agents/{id}/role", agents::role, "Change an agent's role")
            .who(ADMIN)
            .body("GiveRole"),
        post("/v1/agents/{id}/rotate-key", agents::rotate_key, "Rotate an agent's key")
            .who(Access::Key("the agent itself, or admin"))
            .body("RotateKey")
            .answers(&[(201, "Object")]),
    ]
}

fn policy_routes() -> Vec<Route> {
    let readers = Access::Key("reviewer, auditor, operator or admin");
    vec![
        get("/v1/policies", policies::list, "List ids of active policies").query(READ),
        Route::new(Method::PUT, "/v1/policies", policy_changes::put_all, "Replace all policies")
            .who(ADMIN)
            .body("PolicySet"),
        get("/v1/policies/{id}", policies::one, "Read a policy as written")
            .who(readers)
            .query(READ),
        Route::new(Method::PUT, "/v1/policies/{id}", policy_changes::put_one, "Put one policy")
            .who(ADMIN)
            .body("Yaml")
            .answers(&[(200, "Object"), (201, "Object")]),
        Route::new(
            Method::DELETE,
            "/v1/policies/{id}",
            policy_changes::delete_one,
            "Delete one policy",
        )
        .who(ADMIN),
        get("/v1/policies/{id}/versions", policies::versions, "List versions of a policy")
            .who(readers)
            .query(&["limit", "before", "consistency", "min_index"]),
        get("/v1/budgets", budgets::list, "List budgets, with what each key has used")
            .who(Access::Key("reviewer, auditor or admin"))
            .query(budgets::QUERY)
            .answers(&[(200, "BudgetList")]),
        post("/v1/policies/simulate", simulate::simulate, "Evaluate policy without storing")
            .who(Access::Key("agent, reviewer, auditor or admin"))
            .body("Propose")
            .answers(&[(200, "Simulation")]),
    ]
}

fn setting_routes() -> Vec<Route> {
    let readers = Access::Key("reviewer, auditor, operator or admin");
    let read = |route: Route| route.who(readers).query(READ);
    let put_one = |route: Route, answers| route.who(ADMIN).body("Yaml").answers(answers);
    vec![
        read(get("/v1/destinations", settings::destinations, "List active destinations"))
            .answers(&[(200, "DestinationList")]),
        put("/v1/destinations", setting_changes::put_destinations, "Replace all destinations")
            .who(ADMIN)
            .body("DestinationSet"),
        read(get("/v1/destinations/{name}", settings::destination, "Read a destination"))
            .answers(&[(200, "Destination")]),
        put_one(
            put("/v1/destinations/{name}", setting_changes::put_destination, "Put one destination"),
            &[(200, "PutDestination"), (201, "PutDestination")],
        ),
        delete(
            "/v1/destinations/{name}",
            setting_changes::delete_destination,
            "Delete one destination",
        )
        .who(ADMIN),
        read(get("/v1/channels", settings::channels, "List active channels"))
            .answers(&[(200, "ChannelList")]),
        put("/v1/channels", setting_changes::put_channels, "Replace all channels")
            .who(ADMIN)
            .body("ChannelSet"),
        read(get("/v1/channels/{name}", settings::channel, "Read a channel as written"))
            .answers(&[(200, "Channel")]),
        put_one(
            put("/v1/channels/{name}", setting_changes::put_channel, "Put one channel"),
            &[(200, "PutChannel"), (201, "PutChannel")],
        ),
        delete("/v1/channels/{name}", setting_changes::delete_channel, "Delete one channel")
            .who(ADMIN),
    ]
}

fn sink_routes() -> Vec<Route> {
    let readers = Access::Key("reviewer, auditor, operator or admin");
    vec![
        get("/v1/sinks", sinks::list, "List sinks of the audit log with their cursors")
            .who(readers)
            .query(READ)
            .answers(&[(200, "SinkList")]),
        put("/v1/sinks", sinks::put_all, "Replace all sinks").who(ADMIN).body("SinkSet"),
        get("/v1/sinks/{name}", sinks::one, "Read a sink and its cursor")
            .who(readers)
            .query(READ)
            .answers(&[(200, "Sink")]),
        put("/v1/sinks/{name}", sinks::put_one, "Put one sink")
            .who(ADMIN)
            .body("Yaml")
            .answers(&[(200, "PutSink"), (201, "PutSink")]),
        delete("/v1/sinks/{name}", sinks::delete, "Delete one sink").who(ADMIN),
    ]
}

fn freeze_routes() -> Vec<Route> {
    let people = Access::Key("reviewer, operator or admin");
    vec![
        get("/v1/freezes", freezes::list, "List active freezes")
            .query(READ)
            .answers(&[(200, "FreezeList")]),
        put("/v1/freezes", freezes::put, "Freeze the execution of allowed intents")
            .who(people)
            .body("NewFreeze")
            .answers(&[(201, "Freeze"), (200, "Freeze")]),
        get("/v1/freezes/{id}", freezes::one, "Read a freeze and what is still running")
            .query(READ)
            .answers(&[(200, "Freeze")]),
        post("/v1/freezes/{id}/unfreeze", freezes::unfreeze, "End a freeze")
            .who(people)
            .body("Unfreeze")
            .answers(&[(200, "Freeze"), (202, "Freeze")]),
    ]
}

fn quota_routes() -> Vec<Route> {
    vec![
        get("/v1/quotas", quotas::list, "List quotas, with what is used")
            .who(Access::Key("an agent for itself, or reviewer, auditor, operator or admin"))
            .query(&["agent", "namespace", "consistency", "min_index"])
            .answers(&[(200, "QuotaList")]),
        put("/v1/quotas", quotas::put, "Set or remove a quota").who(ADMIN).body("NewQuota"),
        get("/v1/agents/top", quotas::top, "Who sent most to this node in the last minute")
            .who(Access::Key("reviewer, auditor, operator or admin"))
            .query(&["by", "limit"])
            .answers(&[(200, "TopAgents")]),
    ]
}

fn legal_hold_routes() -> Vec<Route> {
    vec![
        get("/v1/legal-holds", legal_holds::list, "List active legal holds")
            .who(Access::Key("reviewer, auditor or admin"))
            .query(READ)
            .answers(&[(200, "LegalHoldList")]),
        put("/v1/legal-holds", legal_holds::put, "Place a legal hold")
            .who(ADMIN)
            .body("NewLegalHold")
            .answers(&[(201, "LegalHold"), (200, "LegalHold")]),
        post("/v1/legal-holds/{id}/lift", legal_holds::lift, "Lift a legal hold")
            .who(ADMIN)
            .body("LiftLegalHold")
            .answers(&[(200, "LegalHold")]),
    ]
}

fn cluster_routes() -> Vec<Route> {
    let operator = Access::Key("operator or admin of namespace default");
    let change =
        |route: Route| route.who(operator).body("NodeRef").answers(&[(200, "ChangedCluster")]);
    vec![
        get("/v1/cluster", cluster::show, "The cluster as this node knows it")
            .who(Access::Key("operator, auditor or admin"))
            .answers(&[(200, "Cluster")]),
        change(post("/v1/cluster/promote", cluster_changes::promote, "Make a learner a voter")),
        change(post("/v1/cluster/demote", cluster_changes::demote, "Make a voter a learner")),
        change(post("/v1/cluster/remove", cluster_changes::remove, "Remove a node permanently")),
        change(post(
            "/v1/cluster/transfer-leader",
            cluster_changes::transfer_leader,
            "Transfer leadership to another voter",
        ))
        .body("TransferLeader"),
        post("/v1/cluster/raise-level", cluster_changes::raise_level, "Raise the feature level")
            .who(Access::Key("admin of namespace default"))
            .body("RaiseLevel")
            .answers(&[(200, "RaisedLevel")]),
        post("/v1/cluster/backup", cluster_changes::backup, "Write a backup on this node")
            .who(operator)
            .body("Object")
            .answers(&[(200, "Backup")]),
        post("/v1/cluster/join-token", cluster_changes::join_token, "Issue a join token")
            .who(operator)
            .body("NewJoinToken")
            .answers(&[(200, "JoinToken")]),
    ]
}

fn audit_routes() -> Vec<Route> {
    vec![
        get("/v1/audit/entries", log::entries, "Search audit leaves of the namespace")
            .who(Access::Key("reviewer, auditor or admin"))
            .query(&ENTRIES)
            .answers(&[(200, "AuditEntries")]),
        get("/v1/audit/stream", stream::stream, "Stream audit leaves as they are recorded")
            .who(Access::Key("reviewer, auditor or admin"))
            .query(&STREAM),
        get("/v1/audit/checkpoint", log::checkpoint, "Size and root of the audit tree").query(READ),
        get("/v1/audit/export", exports::export, "Export audit leaves")
            .who(Access::Key("reviewer, auditor or admin"))
            .query(&["from", "to", "limit", "witnesses", "consistency", "min_index"])
            .answers(&[(200, "AuditExport")]),
        get("/v1/audit/keys", proofs::keys, "List the nodes' signing keys").query(READ),
        get("/v1/audit/proof/inclusion", proofs::inclusion, "Prove that a leaf is in the tree")
            .query(&["leaf", "size", "consistency", "min_index"]),
        get("/v1/audit/proof/consistency", proofs::consistency, "Prove consistency of two trees")
            .query(&["from", "to", "consistency", "min_index"]),
        get("/v1/audit/log/checkpoint", tiles::head, "Signed head of the audit tree, as text")
            .who(TREE),
        get("/v1/audit/log/tile/{*tile}", tiles::tile, "Hashes of the audit tree, or its leaves")
            .who(TREE),
    ]
}

fn other_routes() -> Vec<Route> {
    let file = |route: Route| route.who(Access::Open).answers(&[(200, "File")]);
    vec![
        file(get("/", page::page, "The review page")),
        file(get("/ui/{file}", page::file, "Files of the review page")),
        file(get("/ui/{file}/{name}", page::file, "Files of the review page, in folders")),
        get("/v1/namespaces", namespaces::list, "List namespaces").query(READ),
        post("/v1/namespaces", namespaces::create, "Create a namespace with its first admin")
            .who(Access::Key("admin of namespace default"))
            .body("NewNamespace")
            .answers(&[(201, "Object")]),
        delete("/v1/namespaces/{name}", namespaces::remove, "Remove a temporary namespace")
            .who(Access::Key("admin of namespace default")),
        get("/v1/metrics", health::metrics, "Count intents by status").query(READ),
        get("/health", health::health, "Health check with the build's version").who(Access::Open),
        get("/livez", health::live, "Liveness check").who(Access::Open),
        get("/readyz", health::ready, "Readiness check")
            .who(Access::Open)
            .query(&["verbose"])
            .answers(&[(200, "Object"), (503, "Object")]),
        get("/.well-known/gate", discovery::well_known, "Supported features").who(Access::Open),
        get("/openapi.json", document, "This document").who(Access::Open),
    ]
}

/// `GET /openapi.json`.
async fn document(State(app): State<App>) -> Success {
    Success::bytes(StatusCode::OK, openapi::document(routes(), app.config.version))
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
    let mut router = Router::new();
    for route in routes() {
        router = router.route(route.path, route.handler);
    }
    router
        .fallback(unknown_route)
        .method_not_allowed_fallback(unknown_method)
        .layer(from_fn_with_state(app.meters.clone(), finish))
        .with_state(app)
}
