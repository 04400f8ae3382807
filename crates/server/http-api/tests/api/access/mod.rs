//! Who may call each route.

mod agent_scope;
mod markers;
mod privacy;
mod roles;
pub(crate) mod scene;
