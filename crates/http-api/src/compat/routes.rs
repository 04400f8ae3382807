//! Routes that `zehrava-gate` calls. Each is another name of a route in the main table, but for
//! webhooks, which channels replace.

use crate::approvals::decide;
use crate::audit::log;
use crate::compat::webhooks;
use crate::intents::{listing, read, submit};
use crate::routes::route::{
    Access, DECIDED, DECIDER, LIST, OWN, PROPOSED, Route, TRAIL, get, post,
};

pub(crate) fn routes() -> Vec<Route> {
    let decision = |route: Route| route.who(DECIDER).body("Decide").answers(DECIDED);
    vec![
        post("/v1/propose", submit::propose, "Submit an intent (legacy route)")
            .who(Access::Key("agent or admin"))
            .query(&["proof"])
            .body("Propose")
            .answers(PROPOSED),
        get("/v1/proposals", listing::proposals, "List intents (legacy route)")
            .query(LIST)
            .answers(&[(200, "IntentList")]),
        get("/v1/proposals/{id}", read::one, "Read an intent (legacy route)")
            .who(OWN)
            .query(&["wait", "until", "consistency", "min_index"])
            .answers(&[(200, "Intent")]),
        get("/v1/audit/{id}", log::trail, "Audit trail of an intent (legacy route)")
            .who(OWN)
            .query(TRAIL)
            .answers(&[(200, "AuditTrail")]),
        decision(post("/v1/approve", decide::approve, "Approve (legacy route)")),
        decision(post("/v1/reject", decide::reject, "Reject (legacy route)")),
        post("/v1/webhooks/register", webhooks::register, "Register a webhook for a decision")
            .who(Access::Key("the intent's own agent, or reviewer or admin"))
            .body("Webhook"),
    ]
}
