//! Checkpoints: the head of a tree as text that other programs can read.
//!
//! Three lines, as <https://c2sp.org/tlog-checkpoint> has them: the tree's origin, its number of
//! leaves, and its root in base64. Invariant: what parses prints as the same bytes.

use alloc::format;
use alloc::string::{String, ToString as _};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::hash::Hash;

/// The head of one tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// The unique name of the tree.
    pub origin: String,
    /// The number of leaves.
    pub size: u64,
    /// The root over them.
    pub root: Hash,
}

impl Checkpoint {
    /// The text that is signed.
    #[must_use]
    pub fn text(&self) -> String {
        let Self { origin, size, root } = self;
        format!("{origin}\n{size}\n{}\n", BASE64_STANDARD.encode(root))
    }

    /// Reads what [`Checkpoint::text`] wrote; only the exact form is accepted.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut lines = text.split('\n');
        let (origin, size, root) = (lines.next()?, lines.next()?, lines.next()?);
        let parsed = Self {
            origin: origin.to_string(),
            size: size.parse().ok()?,
            root: BASE64_STANDARD.decode(root).ok()?.try_into().ok()?,
        };
        (!origin.is_empty() && parsed.text() == text).then_some(parsed)
    }
}
