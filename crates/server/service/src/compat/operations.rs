//! Routes that `zehrava-gate` calls. Each is another name of a route in the main table, but for
//! webhooks, which channels replace.

use crate::access::permission::Permission;
use crate::approvals::decide;
use crate::approvals::decide::DECIDE;
use crate::audit::log;
use crate::audit::log::TRAIL;
use crate::compat::webhooks;
use crate::intents::listing::LIST;
use crate::intents::submit::SUBMIT;
use crate::intents::{listing, read, submit};
use crate::operation::{Operation, get, post};

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("propose", "/v1/propose", SUBMIT, submit::propose)
            .summary("Submit an intent (legacy route)")
            .or::<api::DuplicateAnswer>(409)
            .query(&["proof", "key_lifetime"])
            .deprecated(),
        get("listProposals", "/v1/proposals", Permission::ANY_KEY, listing::proposals)
            .summary("List intents (legacy route)")
            .query(LIST)
            .deprecated(),
        get("getProposal", "/v1/proposals/{id}", Permission::READ_INTENT, read::one)
            .summary("Read an intent (legacy route)")
            .query(&["wait", "until", "consistency", "min_index"])
            .deprecated(),
        get("getProposalTrail", "/v1/audit/{id}", Permission::READ_INTENT, log::trail)
            .summary("Read an intent's audit trail (legacy route)")
            .query(TRAIL)
            .deprecated(),
        post("approveProposal", "/v1/approve", DECIDE, decide::approve)
            .summary("Approve an intent (legacy route)")
            .deprecated(),
        post("rejectProposal", "/v1/reject", DECIDE, decide::reject)
            .summary("Reject an intent (legacy route)")
            .deprecated(),
        post(
            "registerWebhook",
            "/v1/webhooks/register",
            Permission::CHANGE_INTENT,
            webhooks::register,
        )
        .summary("Register a webhook for a decision")
        .deprecated(),
    ]
}
