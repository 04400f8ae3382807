//! Ed25519 keys that sign notes, and their text form for verifiers.
//!
//! Pure: seeds come from the caller. Invariant: the id of a key depends on its name and its bytes,
//! so a signature under another name belongs to another key.

use alloc::string::{String, ToString as _};
use core::fmt;
use core::str::FromStr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ed25519_dalek::Signer as _;
use sha2::{Digest as _, Sha256};

use crate::note::{Note, is_key_name};

/// The first byte of an Ed25519 key that signs notes.
const ED25519: u8 = 0x01;

/// The verifier key of one signer: `name+id+key`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifierKey {
    /// The name under which it signs.
    pub name: String,
    /// The Ed25519 public key.
    pub public: [u8; 32],
}

/// Why a text is not a [`VerifierKey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid key: expected `name+8 hex digits+base64` (Ed25519), as `qgate audit keys` prints")]
pub struct KeyError;

impl VerifierKey {
    /// The key id: the four bytes before each of its signatures.
    #[must_use]
    pub fn id(&self) -> [u8; 4] {
        key_id(ED25519, &self.name, &self.public)
    }

    /// Whether this is a signature of the key over a text.
    #[must_use]
    pub fn verifies(&self, text: &str, signature: &[u8]) -> bool {
        verifies(&self.public, text, signature)
    }

    /// Whether a note has a signature in the name of this key.
    #[must_use]
    pub fn is_named_by(&self, note: &Note) -> bool {
        note.signatures_of(&self.name, self.id()).next().is_some()
    }

    /// Whether a note has signatures in the name of this key, and all of them are valid.
    #[must_use]
    pub fn has_signed(&self, note: &Note) -> bool {
        let mut claimed = note.signatures_of(&self.name, self.id());
        self.is_named_by(note) && claimed.all(|bytes| self.verifies(&note.text, bytes))
    }
}

impl fmt::Display for VerifierKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_key(f, ED25519, &self.name, &self.public)
    }
}

impl FromStr for VerifierKey {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        let (name, public) = read_key(ED25519, text).ok_or(KeyError)?;
        let parsed = Self { name, public };
        if parsed.to_string() == text { Ok(parsed) } else { Err(KeyError) }
    }
}

/// The id of a key of a kind.
pub(crate) fn key_id(kind: u8, name: &str, public: &[u8; 32]) -> [u8; 4] {
    let mut hasher = Sha256::new();
    hasher.update(name.as_bytes());
    hasher.update([b'\n', kind]);
    hasher.update(public);
    let [a, b, c, d, ..]: [u8; 32] = hasher.finalize().into();
    [a, b, c, d]
}

/// Writes `name+id+key`, where the kind is the key's first byte.
pub(crate) fn write_key(
    f: &mut fmt::Formatter<'_>,
    kind: u8,
    name: &str,
    public: &[u8; 32],
) -> fmt::Result {
    let id = u32::from_be_bytes(key_id(kind, name, public));
    let key = [&[kind][..], &public[..]].concat();
    write!(f, "{name}+{id:08x}+{}", BASE64_STANDARD.encode(key))
}

/// Name and key of what [`write_key`] wrote; the caller compares the text with its own form.
pub(crate) fn read_key(kind: u8, text: &str) -> Option<(String, [u8; 32])> {
    // Base64 has a plus too, and comes last.
    let (name, rest) = text.split_once('+')?;
    let (_, key) = rest.split_once('+')?;
    let key = BASE64_STANDARD.decode(key).ok()?;
    let (first, public) = key.split_first()?;
    let is_one = *first == kind && is_key_name(name);
    is_one.then_some((name.to_string(), public.try_into().ok()?))
}

/// Whether this is a signature of a key over a text.
pub(crate) fn verifies(public: &[u8; 32], text: &str, signature: &[u8]) -> bool {
    let key = ed25519_dalek::VerifyingKey::from_bytes(public);
    let signature = ed25519_dalek::Signature::from_slice(signature);
    // Strict, against malleability: otherwise several signatures would be valid for one text.
    matches!((key, signature), (Ok(key), Ok(signature))
        if key.verify_strict(text.as_bytes(), &signature).is_ok())
}

/// A signing key. `Debug` does not print it.
pub struct SigningKey(ed25519_dalek::SigningKey);

impl SigningKey {
    /// The key that is derived from 32 secret random bytes.
    #[must_use]
    pub fn of_seed(seed: &[u8; 32]) -> Self {
        Self(ed25519_dalek::SigningKey::from_bytes(seed))
    }

    /// Its public key.
    #[must_use]
    pub fn public(&self) -> [u8; 32] {
        self.0.verifying_key().to_bytes()
    }

    /// Signs a text.
    #[must_use]
    pub fn sign(&self, text: &str) -> [u8; 64] {
        self.0.sign(text.as_bytes()).to_bytes()
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SigningKey")
    }
}
