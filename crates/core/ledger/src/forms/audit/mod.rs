//! Audit leaves, their search terms, the signed heads of their tree, and sinks.

pub(crate) mod body;
mod cluster;
mod kinds;
mod leaf;
pub(crate) mod terms;
pub(crate) mod tree;

pub use self::{body::*, cluster::*, leaf::*, terms::*, tree::*};
pub use tlog::{
    Checkpoint, ExportHead, ExportedLeaf, Note, ProofError, ProvenLeaf, Receipt, SigningKey,
    VerifierKey, WitnessKey, leaf_hash,
};
