//! Parsing requests: authentication, query, body and its fields.

pub(crate) mod admission;
pub(crate) mod attempt;
pub(crate) mod body;
pub(crate) mod call;
pub(crate) mod fields;
pub(crate) mod id;
pub(crate) mod members;
pub(crate) mod money;
pub(crate) mod proxies;
pub(crate) mod query_names;
pub(crate) mod request_key;
pub(crate) mod spans;
pub(crate) mod submit_keys;
pub(crate) mod trace;

/// The target of this crate's log lines. Operators filter on one name for the whole API.
pub(crate) const LOG_TARGET: &str = "http_api";
