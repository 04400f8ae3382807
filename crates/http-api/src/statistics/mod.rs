//! Statistics of decisions, and the rules and policy versions that they refer to.
//!
//! All of it is computed when it is requested, from the audit log and the stored policies.

mod catalog;
mod counts;
mod period;
mod policies;
mod tally;

use crate::routes::route::{Access, Route, get};

const READERS: Access = Access::Key("a reviewer, auditor or admin");

pub(crate) fn routes() -> Vec<Route> {
    vec![
        get("/v1/statistics", period::statistics, "Count decisions by time, agent and rule")
            .id("getStatistics")
            .answer::<api::Statistics>(200)
            .who(READERS)
            .query(&["since", "interval", "max_entries", "consistency", "min_index"]),
        get("/v1/policy-rules", policies::rules, "List the rules of a version of the policies")
            .id("listPolicyRules")
            .answer::<api::PolicyRules>(200)
            .who(READERS)
            .query(&["version", "consistency", "min_index"]),
        get("/v1/policy-history", policies::history, "List versions of the policies")
            .id("listPolicyHistory")
            .answer::<api::PolicyHistory>(200)
            .who(READERS)
            .query(&["limit", "before", "consistency", "min_index"]),
    ]
}
