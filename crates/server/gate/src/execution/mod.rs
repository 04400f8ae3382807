//! Execution by the executor and by workers, and notifications.

pub(crate) mod asked;
pub(crate) mod claim_queues;
pub(crate) mod collector;
pub(crate) mod command_batch;
pub(crate) mod delegator;
pub(crate) mod early_claims;
pub(crate) mod execute;
pub(crate) mod judged_fields;
pub(crate) mod notify;
pub(crate) mod pending;
pub(crate) mod run;
pub(crate) mod run_starts;
pub(crate) mod secrets;
pub(crate) mod submit_claim;
pub(crate) mod value_rules;
pub(crate) mod workers;
