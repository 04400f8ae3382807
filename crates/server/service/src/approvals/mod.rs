//! People's decisions: votes, approval links, and the evidence of both.

pub(crate) mod decide;
pub(crate) mod evidence;
pub(crate) mod links;
pub(crate) mod nonces;
pub(crate) mod revise;
