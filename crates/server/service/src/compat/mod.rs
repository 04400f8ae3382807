//! What exists for clients of the older product alone: `zehrava-gate` 0.2.0, a Python package,
//! which the tests run unchanged. `docs/reference/zehrava-gate.md` lists it.

pub(crate) mod approval_asks;
pub(crate) mod operations;
pub(crate) mod spellings;
pub(crate) mod trail;
pub(crate) mod webhooks;
