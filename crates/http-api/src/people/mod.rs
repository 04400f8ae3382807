//! Deciding together: the queue of held intents by kind, decisions on many of them, groups,
//! standing approvals and delegations.

mod decisions;
mod delegations;
mod directory;
pub(crate) mod grants;
mod groups;
mod nodes;
pub(crate) mod progress;
mod queue;
mod queue_amounts;
mod queue_order;
mod queue_view;
mod standing;

use crate::routes::route::{Access, DECIDER, READ, Route, delete, get, post, put};

const READERS: Access = Access::Key("a reviewer, auditor or admin");

/// Its routes.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        get("/v1/nodes", nodes::list, "List the addresses of the nodes")
            .id("listNodes")
            .answer::<api::NodeList>(200),
        get("/v1/queue", queue::kinds, "List held intents in groups of similar intents")
            .id("getQueue")
            .answer::<api::Queue>(200)
            .who(READERS)
            .query(&queue::QUERY),
        get("/v1/queue/intents", queue::intents, "List held intents with their amounts")
            .id("listQueueIntents")
            .answer::<api::QueueIntents>(200)
            .who(READERS)
            .query(&queue::QUERY),
        post(
            "/v1/decisions",
            decisions::decide,
            "Approve or reject up to 1,000 intents atomically",
        )
        .id("decideMany")
        .body::<api::DecideManyRequest>()
        .answer::<api::DecidedMany>(200)
        .who(DECIDER),
        get("/v1/people", directory::list, "List people with their groups")
            .id("listPeople")
            .answer::<api::People>(200)
            .who(READERS)
            .query(&["limit", "after", "consistency", "min_index"]),
        get("/v1/groups", groups::list, "List groups of people")
            .id("listGroups")
            .answer::<api::GroupList>(200)
            .who(READERS)
            .query(READ),
        put("/v1/groups/{name}", groups::put, "Create or replace a group")
            .id("putGroup")
            .body::<api::GroupRequest>()
            .answer::<api::GroupSaved>(200)
            .who(Access::Key("an admin")),
        delete("/v1/groups/{name}", groups::delete, "Delete a group")
            .id("deleteGroup")
            .answer::<api::GroupDeleted>(200)
            .who(Access::Key("an admin")),
        get("/v1/standing-approvals", standing::list, "List standing approvals")
            .id("listStandingApprovals")
            .answer::<api::StandingApprovalList>(200)
            .who(READERS)
            .query(READ),
        post("/v1/standing-approvals", standing::create, "Approve similar intents in advance")
            .id("createStandingApproval")
            .body::<api::StandingApprovalRequest>()
            .answer::<api::StandingApproval>(201)
            .who(DECIDER),
        post(
            "/v1/standing-approvals/{id}/approve",
            standing::approve,
            "Vote for a standing approval",
        )
        .id("approveStandingApproval")
        .body::<api::Empty>()
        .answer::<api::StandingApproval>(200)
        .who(DECIDER),
        post("/v1/standing-approvals/{id}/revoke", standing::revoke, "Revoke a standing approval")
            .id("revokeStandingApproval")
            .body::<api::OptionalReason>()
            .answer::<api::StandingApproval>(200)
            .who(Access::Key("a reviewer or admin")),
        get("/v1/delegations", delegations::list, "List delegations")
            .id("listDelegations")
            .answer::<api::DelegationList>(200)
            .who(READERS)
            .query(READ),
        post("/v1/delegations", delegations::create, "Let another reviewer approve on your behalf")
            .id("createDelegation")
            .body::<api::DelegationRequest>()
            .answer::<api::Delegation>(201)
            .who(Access::Key("a reviewer or admin")),
        post("/v1/delegations/{id}/revoke", delegations::revoke, "Revoke a delegation")
            .id("revokeDelegation")
            .body::<api::OptionalReason>()
            .answer::<api::Delegation>(200)
            .who(Access::Key("a reviewer or admin")),
    ]
}
