//! The request of a log to a witness, and when the witness cosigns, as
//! <https://c2sp.org/tlog-witness> has it.
//!
//! Pure: the state of a witness comes from the caller, who stores the new head before it answers.
//! Invariant: a witness accepts only heads that are consistent with the one that it cosigned last.

use alloc::string::ToString as _;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::checkpoint::Checkpoint;
use crate::hash::{EMPTY_ROOT, Hash};
use crate::log_keys::LogKeys;
use crate::note::Note;
use crate::verify::verify_consistency;

/// Hashes of one proof: no tree needs more.
const PROOF_HASHES_MAX: usize = 63;

/// A signed head, and the proof that it is consistent with the one that the witness saw last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddCheckpoint {
    /// Leaves of the head that the witness is believed to have cosigned last; 0 for none.
    pub old: u64,
    /// The consistency proof from that head to the new one.
    pub proof: Vec<Hash>,
    /// The new head.
    pub note: Note,
}

/// A text that is not a request to a witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected `old N`, the proof's hashes in base64, an empty line and a signed checkpoint")]
pub struct AddCheckpointError;

/// Why a witness does not cosign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotCosigned {
    /// The old head would be the larger one.
    #[error("the old size is above that of the checkpoint")]
    Shrinking,
    /// No key of the log has signed it, or a signature in the name of one is invalid.
    #[error("no key that this witness knows for the log has signed it")]
    Unsigned,
    /// The witness cosigned another head last, of this size.
    #[error("the last checkpoint that was cosigned has {last} leaves")]
    Elsewhere {
        /// Leaves of the head that it cosigned last.
        last: u64,
    },
    /// It cosigned another head of this size: the log has forked.
    #[error("another checkpoint of {size} leaves was cosigned")]
    Forked {
        /// Leaves of both.
        size: u64,
    },
    /// The log is not consistent with that head.
    #[error("the log is not consistent with the checkpoint that was cosigned last")]
    Inconsistent,
}

impl NotCosigned {
    /// The HTTP status code for it.
    #[must_use]
    pub fn status(self) -> u16 {
        match self {
            Self::Shrinking => 400,
            Self::Unsigned => 403,
            Self::Elsewhere { .. } | Self::Forked { .. } => 409,
            Self::Inconsistent => 422,
        }
    }
}

impl AddCheckpoint {
    /// Whether a witness that trusts these keys, and cosigned `last` of this log, cosigns the head.
    ///
    /// # Errors
    /// Why it does not.
    pub fn judge(
        &self,
        head: &Checkpoint,
        keys: &LogKeys,
        last: Option<&Checkpoint>,
    ) -> Result<(), NotCosigned> {
        let signer = keys.signer(&self.note).filter(|signer| signer.signs(head.size));
        if signer.is_none() {
            return Err(NotCosigned::Unsigned);
        }
        if self.old > head.size {
            return Err(NotCosigned::Shrinking);
        }
        let (size, root) = last.map_or((0, EMPTY_ROOT), |last| (last.size, last.root));
        if self.old != size {
            return Err(NotCosigned::Elsewhere { last: size });
        }
        if head.size == size && head.root != root {
            return Err(NotCosigned::Forked { size });
        }
        if !verify_consistency(size, &root, head.size, &head.root, &self.proof) {
            return Err(NotCosigned::Inconsistent);
        }
        Ok(())
    }
}

impl fmt::Display for AddCheckpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "old {}", self.old)?;
        for hash in &self.proof {
            writeln!(f, "{}", BASE64_STANDARD.encode(hash))?;
        }
        write!(f, "\n{}", self.note)
    }
}

impl FromStr for AddCheckpoint {
    type Err = AddCheckpointError;

    fn from_str(text: &str) -> Result<Self, AddCheckpointError> {
        let (before, note) = text.split_once("\n\n").ok_or(AddCheckpointError)?;
        let mut lines = before.split('\n');
        let old = lines.next().and_then(|line| line.strip_prefix("old ")?.parse().ok());
        let hash = |line| -> Option<Hash> { BASE64_STANDARD.decode(line).ok()?.try_into().ok() };
        let proof: Option<Vec<Hash>> = lines.map(hash).collect();
        let (Some(old), Some(proof), Ok(note)) = (old, proof, note.parse::<Note>()) else {
            return Err(AddCheckpointError);
        };
        let parsed = Self { old, proof, note };
        // Numbers have other encodings too; only the printed one is accepted.
        let is_one = parsed.proof.len() <= PROOF_HASHES_MAX && parsed.to_string() == text;
        if is_one { Ok(parsed) } else { Err(AddCheckpointError) }
    }
}
