//! People's decisions.

pub(crate) mod asked;
pub(crate) mod decisions;
pub(crate) mod equals;
pub(crate) mod evidence;
pub(crate) mod exclusions;
pub(crate) mod links;
pub(crate) mod nonces;
pub(crate) mod origins;
pub(crate) mod page;
pub(crate) mod revisions;
pub(crate) mod votes;
pub(crate) mod waiting;
