//! Membership, leadership, and how a cluster is created or restored.

pub(crate) mod begin;
pub(crate) mod hand_over;
pub(crate) mod join;
pub(crate) mod majority;
pub(crate) mod members;
pub(crate) mod priority;
pub(crate) mod regions;
pub(crate) mod rehearsal;
pub(crate) mod restore;
