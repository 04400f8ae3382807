//! From a submit to its decision.

pub(crate) mod ageing;
pub(crate) mod approvals;
pub(crate) mod claims;
pub(crate) mod earlier_previews;
pub(crate) mod guards;
pub(crate) mod links;
pub(crate) mod pages;
pub(crate) mod preview_retries;
pub(crate) mod previews;
pub(crate) mod removals;
pub(crate) mod repeats;
pub(crate) mod resent;
pub(crate) mod revisions;
pub(crate) mod runs;
pub(crate) mod users;
pub(crate) mod windows;
