//! Deciding together: the queue of held intents by kind, decisions on many of them, groups,
//! standing approvals and delegations.

mod decisions;
mod delegations;
mod directory;
mod grants;
mod groups;
mod nodes;
pub(crate) mod progress;
mod queue;
mod queue_amounts;
mod queue_order;
mod queue_view;
mod standing;

use crate::routes::route::{Access, DECIDER, Route, delete, get, post, put};

const READ: &[&str] = &["consistency", "min_index"];
const READERS: Access = Access::Key("reviewer, auditor or admin");

/// Its routes.
pub(crate) fn routes() -> Vec<Route> {
    let list = |route: Route| route.who(READERS).query(READ);
    let revoke = |route: Route| route.who(Access::Key("reviewer or admin")).body("Revoke");
    vec![
        get("/v1/nodes", nodes::list, "List the addresses of the nodes"),
        get("/v1/queue", queue::kinds, "List held intents by kind")
            .who(READERS)
            .query(&queue::QUERY)
            .answers(&[(200, "Queue")]),
        get("/v1/queue/intents", queue::intents, "List held intents with their amounts")
            .who(READERS)
            .query(&queue::QUERY)
            .answers(&[(200, "QueueIntents")]),
        post("/v1/decisions", decisions::decide, "Approve or reject up to 1,000 intents, or none")
            .who(DECIDER)
            .body("DecideMany")
            .answers(&[(200, "DecidedMany")]),
        get("/v1/people", directory::list, "List people with their groups")
            .who(READERS)
            .query(&["limit", "after", "consistency", "min_index"])
            .answers(&[(200, "People")]),
        list(get("/v1/groups", groups::list, "List groups of people")),
        put("/v1/groups/{name}", groups::put, "Create or replace a group")
            .who(Access::Key("admin"))
            .body("Group"),
        delete("/v1/groups/{name}", groups::delete, "Delete a group").who(Access::Key("admin")),
        list(get("/v1/standing-approvals", standing::list, "List standing approvals")),
        post("/v1/standing-approvals", standing::create, "Approve later intents of one kind")
            .who(DECIDER)
            .body("NewStandingApproval")
            .answers(&[(201, "StandingApproval")]),
        post(
            "/v1/standing-approvals/{id}/approve",
            standing::approve,
            "Approve a standing approval",
        )
        .who(DECIDER)
        .body("Object")
        .answers(&[(200, "StandingApproval")]),
        revoke(post(
            "/v1/standing-approvals/{id}/revoke",
            standing::revoke,
            "Revoke a standing approval",
        ))
        .answers(&[(200, "StandingApproval")]),
        list(get("/v1/delegations", delegations::list, "List delegations")),
        post("/v1/delegations", delegations::create, "Let another reviewer approve in one's place")
            .who(Access::Key("reviewer or admin"))
            .body("NewDelegation")
            .answers(&[(201, "Delegation")]),
        revoke(post("/v1/delegations/{id}/revoke", delegations::revoke, "Revoke a delegation"))
            .answers(&[(200, "Delegation")]),
    ]
}
