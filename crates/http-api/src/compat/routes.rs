//! Routes that `zehrava-gate` calls. Each is another name of a route in the main table, but for
//! webhooks, which channels replace.

use crate::approvals::decide;
use crate::audit::log;
use crate::compat::webhooks;
use crate::intents::{listing, read, submit};
use crate::routes::route::{Access, DECIDER, LIST, OWN, Route, TRAIL, get, post};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        post("/v1/propose", submit::propose, "Submit an intent (legacy route)")
            .id("propose")
            .body::<api::SubmitRequest>()
            .answer::<api::SubmitAnswer>(200)
            .answer::<api::DuplicateAnswer>(409)
            .who(Access::Key("an agent or admin"))
            .query(&["proof"]),
        get("/v1/proposals", listing::proposals, "List intents (legacy route)")
            .id("listProposals")
            .answer::<api::legacy::ProposalList>(200)
            .query(LIST),
        get("/v1/proposals/{id}", read::one, "Read an intent (legacy route)")
            .id("getProposal")
            .answer::<api::Intent>(200)
            .who(OWN)
            .query(&["wait", "until", "consistency", "min_index"]),
        get("/v1/audit/{id}", log::trail, "Read an intent's audit trail (legacy route)")
            .id("getProposalTrail")
            .answer::<api::AuditTrail>(200)
            .who(OWN)
            .query(TRAIL),
        post("/v1/approve", decide::approve, "Approve an intent (legacy route)")
            .id("approveProposal")
            .who(DECIDER)
            .decision(),
        post("/v1/reject", decide::reject, "Reject an intent (legacy route)")
            .id("rejectProposal")
            .who(DECIDER)
            .decision(),
        post("/v1/webhooks/register", webhooks::register, "Register a webhook for a decision")
            .id("registerWebhook")
            .body::<api::legacy::WebhookRequest>()
            .answer::<api::legacy::WebhookRegistered>(200)
            .who(Access::Key("the submitting agent, or of a reviewer or admin")),
    ]
}
