//! Cosignatures: the Ed25519 signature of a witness on the head of another's log, as
//! <https://c2sp.org/tlog-cosignature> has it.
//!
//! Pure: the time comes from the caller. Invariant: logs and witnesses sign with keys of two kinds,
//! and neither signature is accepted as the other.

use alloc::format;
use alloc::string::{String, ToString as _};
use core::fmt;
use core::str::FromStr;

use crate::keys::{SigningKey, key_id, read_key, verifies, write_key};
use crate::note::{Note, NoteSignature};

/// The first byte of an Ed25519 key that cosigns.
const COSIGNER: u8 = 0x04;
/// The latest time that a cosignature may have.
const AT_MAX: u64 = i64::MAX.unsigned_abs();

/// The verifier key of one witness: `name+id+key`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WitnessKey {
    /// The name under which it cosigns.
    pub name: String,
    /// The Ed25519 public key.
    pub public: [u8; 32],
}

/// Why a text is not a [`WitnessKey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid witness key: expected `name+8 hex digits+base64` of an Ed25519 key that cosigns, as \
     the witness shows it; keys of other kinds are refused"
)]
pub struct WitnessKeyError;

/// States that the witness has seen no larger head of this log, and that the log is append-only so
/// far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cosignature {
    /// By the witness's clock, in seconds since the Unix epoch.
    pub at: u64,
    /// Ed25519 over the time and the head.
    pub signature: [u8; 64],
}

impl WitnessKey {
    /// The key id: the four bytes before each of its cosignatures.
    #[must_use]
    pub fn id(&self) -> [u8; 4] {
        key_id(COSIGNER, &self.name, &self.public)
    }

    /// Whether this is its cosignature of the text of a head.
    #[must_use]
    pub fn verifies(&self, text: &str, cosignature: &Cosignature) -> bool {
        let Cosignature { at, signature } = cosignature;
        (1..=AT_MAX).contains(at) && verifies(&self.public, &message(*at, text), signature)
    }

    /// Its cosignature of a note. `None` if there is none, and if one in its name is invalid.
    #[must_use]
    pub fn cosignature(&self, note: &Note) -> Option<Cosignature> {
        let mut found = None;
        for bytes in note.signatures_of(&self.name, self.id()) {
            let cosignature = Cosignature::read(bytes)?;
            if !self.verifies(&note.text, &cosignature) {
                return None;
            }
            found = Some(cosignature);
        }
        found
    }

    /// One of its cosignatures as a line of a note.
    #[must_use]
    pub fn line(&self, cosignature: &Cosignature) -> NoteSignature {
        let Cosignature { at, signature } = cosignature;
        let bytes = [&at.to_be_bytes()[..], &signature[..]].concat();
        NoteSignature { name: self.name.clone(), key: self.id(), bytes }
    }
}

impl Cosignature {
    fn read(bytes: &[u8]) -> Option<Self> {
        let (at, signature) = bytes.split_first_chunk::<8>()?;
        Some(Self { at: u64::from_be_bytes(*at), signature: signature.try_into().ok()? })
    }
}

impl SigningKey {
    /// Cosigns the text of a head.
    #[must_use]
    pub fn cosign(&self, text: &str, at: u64) -> Cosignature {
        Cosignature { at, signature: self.sign(&message(at, text)) }
    }
}

/// The text that is signed.
fn message(at: u64, text: &str) -> String {
    format!("cosignature/v1\ntime {at}\n{text}")
}

impl fmt::Display for WitnessKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_key(f, COSIGNER, &self.name, &self.public)
    }
}

impl FromStr for WitnessKey {
    type Err = WitnessKeyError;

    fn from_str(text: &str) -> Result<Self, WitnessKeyError> {
        let (name, public) = read_key(COSIGNER, text).ok_or(WitnessKeyError)?;
        let parsed = Self { name, public };
        if parsed.to_string() == text { Ok(parsed) } else { Err(WitnessKeyError) }
    }
}
