//! The audit tree: the Merkle tree of RFC 6962 and RFC 9162 over SHA-256.
//!
//! Pure and `no_std`: hashes go in, hashes come out, storage is read through [`Nodes`].
//! Invariant: [`Edge::root`], [`root_at`] and the verifiers agree on one root per list of leaves.
//!
//! A writer keeps an [`Edge`] and stores the leaf hashes and the nodes that [`Edge::append`]
//! reports. Whoever stores only levels 0, 8, 16 and so on reads them back through [`Tiled`].
//!
//! The head of a tree is published as a [`Checkpoint`] in a signed [`Note`], in the forms of
//! <https://c2sp.org/tlog-checkpoint> and <https://c2sp.org/signed-note>. Witnesses are sent an
//! [`AddCheckpoint`] and return a [`Cosignature`].
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod checkpoint;
mod cosignature;
mod edge;
mod export;
mod hash;
mod keys;
mod log_keys;
mod nodes;
mod note;
mod proof;
mod receipt;
mod verify;
mod witness;

pub use checkpoint::Checkpoint;
pub use cosignature::{Cosignature, WitnessKey, WitnessKeyError};
pub use edge::{DecodeError, Edge};
pub use export::{CHECKPOINT_LINE, ExportError, ExportHead, ExportedLeaf};
pub use hash::{EMPTY_ROOT, Hash, leaf_hash, node_hash};
pub use keys::{KeyError, SigningKey, VerifierKey};
pub use log_keys::{LogKey, LogKeys, LogKeysError};
pub use nodes::{NodeId, Nodes, TILE_LEVELS, Tiled};
pub use note::{Note, NoteError, NoteSignature, is_key_name};
pub use proof::{ProofError, consistency_proof, inclusion_proof, root_at};
pub use receipt::{ProvenLeaf, Receipt, ReceiptError};
pub use verify::{verify_consistency, verify_inclusion};
pub use witness::{AddCheckpoint, AddCheckpointError, NotCosigned};
