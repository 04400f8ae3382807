//! Exports: all leaves of a signed tree from a given one on, as lines that can be written and read
//! one by one.
//!
//! ```text
//! quorum-gate-export/1 100 250        the first leaf, and the one after the last
//! edge AQAAAA…                        the tree before them (base64 of `Edge::encode`)
//! leaf 100 47DEQp… omZs…              sequence, hash, and the leaf's bytes in base64
//! hash 101 3q2+7w…                    a leaf of another namespace
//! checkpoint
//! …                                   the signed note, to the end
//! ```
//! Invariant: each line has one canonical form. The hash of each leaf shows which one was changed;
//! the root shows that none was.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::edge::Edge;
use crate::hash::{Hash, leaf_hash};

const HEAD: &str = "quorum-gate-export/1";
const EDGE: &str = "edge ";

/// The line between the leaves and the signed note.
pub const CHECKPOINT_LINE: &str = "checkpoint";

/// The header: the first two lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportHead {
    /// The tree before the first leaf.
    pub before: Edge,
    /// Leaves that the signed tree has.
    pub to: u64,
}

/// One line: a leaf, or only the hash of a leaf of another namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportedLeaf {
    /// Its place in the tree, from 0.
    pub sequence: u64,
    /// Its hash.
    pub hash: Hash,
    /// Its content; `None` for a leaf of another namespace.
    pub bytes: Option<Vec<u8>>,
}

/// A line that is not part of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this line is invalid in an export")]
pub struct ExportError;

impl ExportHead {
    /// Reads the first two lines, without their newlines.
    ///
    /// # Errors
    /// For anything but the exact form.
    pub fn parse(first: &str, second: &str) -> Result<Self, ExportError> {
        let to = first.rsplit_once(' ').and_then(|(_, to)| to.parse().ok()).ok_or(ExportError)?;
        let edge = second.strip_prefix(EDGE).ok_or(ExportError)?;
        let edge = BASE64_STANDARD.decode(edge).map_err(|_| ExportError)?;
        let head = Self { before: Edge::decode(&edge).map_err(|_| ExportError)?, to };
        let is_same = head.to_string().split('\n').eq([first, second]);
        let has_size = (head.before.size()..=Edge::SIZE_MAX).contains(&to);
        if is_same && has_size { Ok(head) } else { Err(ExportError) }
    }
}

impl fmt::Display for ExportHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (from, edge) = (self.before.size(), BASE64_STANDARD.encode(self.before.encode()));
        write!(f, "{HEAD} {from} {}\n{EDGE}{edge}", self.to)
    }
}

impl ExportedLeaf {
    /// A leaf with its content.
    #[must_use]
    pub fn of(sequence: u64, bytes: Vec<u8>) -> Self {
        Self { sequence, hash: leaf_hash(&bytes), bytes: Some(bytes) }
    }

    /// Whether its content matches its hash.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.bytes.as_ref().is_none_or(|bytes| leaf_hash(bytes) == self.hash)
    }
}

impl FromStr for ExportedLeaf {
    type Err = ExportError;

    fn from_str(line: &str) -> Result<Self, ExportError> {
        let mut words = line.split(' ');
        let mut next = || words.next().ok_or(ExportError);
        let (kind, sequence, hash) = (next()?, next()?, next()?);
        let decode = |text: &str| BASE64_STANDARD.decode(text).map_err(|_| ExportError);
        let bytes = match kind {
            "leaf" => Some(decode(next()?)?),
            "hash" => None,
            _ => return Err(ExportError),
        };
        let leaf = Self {
            sequence: sequence.parse().map_err(|_| ExportError)?,
            hash: decode(hash)?.try_into().map_err(|_| ExportError)?,
            bytes,
        };
        // Base64 and numbers have other encodings too; only the printed one is accepted.
        if leaf.to_string() == line { Ok(leaf) } else { Err(ExportError) }
    }
}

impl fmt::Display for ExportedLeaf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sequence, hash): (_, String) = (self.sequence, BASE64_STANDARD.encode(self.hash));
        match &self.bytes {
            Some(bytes) => write!(f, "leaf {sequence} {hash} {}", BASE64_STANDARD.encode(bytes)),
            None => write!(f, "hash {sequence} {hash}"),
        }
    }
}
