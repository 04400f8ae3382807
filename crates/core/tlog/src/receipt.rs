//! Receipts: some leaves, each with the proof that it is in a signed tree, as one text.
//!
//! ```text
//! quorum-gate-receipt/1
//! leaf 12 omZs…                  sequence, and the leaf's bytes in base64
//! node 3q2+…                     its proof, from the leaf upwards; a line each
//! checkpoint
//! …                              the signed note, to the end of the text
//! ```
//! Invariant: a receipt has one canonical form, so that any change is detected.

use alloc::string::ToString as _;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::checkpoint::Checkpoint;
use crate::hash::{Hash, leaf_hash};
use crate::note::Note;
use crate::verify::verify_inclusion;

const HEAD: &str = "quorum-gate-receipt/1";

/// Leaves of a signed tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// In the order of the tree.
    pub leaves: Vec<ProvenLeaf>,
    /// The signed head that the proofs lead to.
    pub note: Note,
}

/// A leaf with its proof.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvenLeaf {
    /// Its place in the tree, from 0.
    pub sequence: u64,
    /// Its content.
    pub bytes: Vec<u8>,
    /// Siblings from the leaf upwards.
    pub proof: Vec<Hash>,
}

/// What is wrong with a text that should be a receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is invalid in a receipt")]
pub struct ReceiptError {
    /// Which, from 1.
    pub line: usize,
}

impl ProvenLeaf {
    /// Whether it is in the tree of a checkpoint.
    #[must_use]
    pub fn is_in(&self, checkpoint: &Checkpoint) -> bool {
        let Self { sequence, bytes, proof } = self;
        verify_inclusion(&leaf_hash(bytes), *sequence, checkpoint.size, proof, &checkpoint.root)
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{HEAD}")?;
        for ProvenLeaf { sequence, bytes, proof } in &self.leaves {
            writeln!(f, "leaf {sequence} {}", BASE64_STANDARD.encode(bytes))?;
            for hash in proof {
                writeln!(f, "node {}", BASE64_STANDARD.encode(hash))?;
            }
        }
        write!(f, "checkpoint\n{}", self.note)
    }
}

impl FromStr for Receipt {
    type Err = ReceiptError;

    fn from_str(text: &str) -> Result<Self, ReceiptError> {
        let mut lines = (1..).zip(text.split_inclusive('\n'));
        let mut leaves: Vec<ProvenLeaf> = Vec::new();
        let (mut read, mut last) = (0, 0);
        for (line, with_end) in &mut lines {
            read += with_end.len();
            last = line;
            let wrong = ReceiptError { line };
            let words = with_end.strip_suffix('\n').ok_or(wrong)?;
            match (words, leaves.last_mut()) {
                (HEAD, _) if line == 1 => {}
                ("checkpoint", Some(_)) => break,
                (_, last) if line > 1 => match (read_line(words).ok_or(wrong)?, last) {
                    (Line::Leaf(leaf), _) => leaves.push(leaf),
                    (Line::Node(hash), Some(leaf)) => leaf.proof.push(hash),
                    (Line::Node(_), None) => return Err(wrong),
                },
                _ => return Err(wrong),
            }
        }
        let rest = text.get(read..).unwrap_or_default();
        let after = ReceiptError { line: last + 1 };
        let receipt = Self { leaves, note: rest.parse().map_err(|_| after)? };
        // Base64 and numbers have other encodings too; only the printed one is accepted.
        let same = receipt.to_string();
        let mut pairs = (1..).zip(same.split('\n').zip(text.split('\n')));
        match pairs.find(|(_, (own, given))| own != given) {
            Some((line, _)) => Err(ReceiptError { line }),
            None if same.len() != text.len() => Err(after),
            None => Ok(receipt),
        }
    }
}

enum Line {
    Leaf(ProvenLeaf),
    Node(Hash),
}

fn read_line(words: &str) -> Option<Line> {
    if let Some(hash) = words.strip_prefix("node ") {
        return Some(Line::Node(BASE64_STANDARD.decode(hash).ok()?.try_into().ok()?));
    }
    let (sequence, bytes) = words.strip_prefix("leaf ")?.split_once(' ')?;
    Some(Line::Leaf(ProvenLeaf {
        sequence: sequence.parse().ok()?,
        bytes: BASE64_STANDARD.decode(bytes).ok()?,
        proof: Vec::new(),
    }))
}
