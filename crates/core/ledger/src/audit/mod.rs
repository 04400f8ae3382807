//! The audit log: what a leaf says, how the tree is signed and sent, and how entries are found.

pub(crate) mod body;
pub(crate) mod checkpoint;
pub(crate) mod kinds;
pub(crate) mod leaf;
pub(crate) mod namespace;
pub(crate) mod recent_terms;
pub(crate) mod restore;
pub(crate) mod scrub;
pub(crate) mod sinks;
pub(crate) mod terms;
pub(crate) mod witness;
pub(crate) mod words;

pub use crate::audit::body::LeafBody;
