//! Groups and grants, whose votes count, and who may see an intent.

pub(crate) mod grants;
pub(crate) mod roster;
pub(crate) mod viewer;
