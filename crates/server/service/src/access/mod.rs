//! Who may do what: the permissions that operations declare, and their enforcement.

pub(crate) mod permission;
pub(crate) mod principal;
pub(crate) mod reader;
mod reads;
