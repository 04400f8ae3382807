//! Submitting and reading intents.

pub(crate) mod batch;
pub(crate) mod batch_pipeline;
pub(crate) mod call_keys;
pub(crate) mod context;
pub(crate) mod counts;
pub(crate) mod dense;
pub(crate) mod diffs;
pub(crate) mod feeds;
mod ignored_fields;
pub(crate) mod incidents;
pub(crate) mod lookup_retries;
pub(crate) mod minimal;
pub(crate) mod names;
pub(crate) mod present_rules;
mod profiles;
pub(crate) mod proposals;
pub(crate) mod reads;
pub(crate) mod replays;
pub(crate) mod rules;
pub(crate) mod sameness;
pub(crate) mod search;
pub(crate) mod selections;
mod simulations;
pub(crate) mod titles;
pub(crate) mod traces;
mod twins;
pub(crate) mod users;
