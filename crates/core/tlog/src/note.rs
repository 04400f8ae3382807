//! Signed notes: a text, an empty line, and a line for each signature, as
//! <https://c2sp.org/signed-note> has them.
//!
//! Invariant: what parses prints as the same bytes.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

/// What each signature's line begins with.
const DASH: &str = "\u{2014} ";
/// More than any cluster has nodes and witnesses.
const SIGNATURES_MAX: usize = 100;

/// A text with its signatures. Nothing is verified yet: [`crate::VerifierKey::has_signed`] does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// Ends with a newline.
    pub text: String,
    /// At least one.
    pub signatures: Vec<NoteSignature>,
}

/// One signature, as its line has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoteSignature {
    /// The signer's name.
    pub name: String,
    /// The id of its key.
    pub key: [u8; 4],
    /// The signature itself.
    pub bytes: Vec<u8>,
}

/// Why a text is not a [`Note`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoteError {
    /// There is no empty line between text and signatures.
    #[error(
        "invalid signed note: the text must end with a newline, then an empty line, then signatures"
    )]
    Text,
    /// A line after the empty one is not a signature.
    #[error("invalid signed note: line {line} after the empty one is not a signature")]
    Signature {
        /// Which, from 1.
        line: usize,
    },
    /// There are none, or too many.
    #[error("a signed note has 1 to {SIGNATURES_MAX} signatures, not {count}")]
    Count {
        /// How many.
        count: usize,
    },
}

impl Note {
    /// Signature bytes under a name and the id of a key.
    pub(crate) fn signatures_of(&self, name: &str, key: [u8; 4]) -> impl Iterator<Item = &[u8]> {
        let own = move |one: &&NoteSignature| one.name == name && one.key == key;
        self.signatures.iter().filter(own).map(|one| one.bytes.as_slice())
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.text)?;
        self.signatures.iter().try_for_each(|signature| writeln!(f, "{signature}"))
    }
}

impl fmt::Display for NoteSignature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, key, bytes } = self;
        write!(f, "{DASH}{name} {}", BASE64_STANDARD.encode([&key[..], bytes].concat()))
    }
}

impl FromStr for Note {
    type Err = NoteError;

    fn from_str(text: &str) -> Result<Self, NoteError> {
        let (body, signatures) = text.rsplit_once("\n\n").ok_or(NoteError::Text)?;
        let has_controls = body.chars().any(|c| c.is_ascii_control() && c != '\n');
        if body.is_empty() || has_controls {
            return Err(NoteError::Text);
        }
        let lines = signatures.strip_suffix('\n').unwrap_or_default();
        let count = lines.split('\n').count();
        if lines.is_empty() || count > SIGNATURES_MAX {
            return Err(NoteError::Count { count: if lines.is_empty() { 0 } else { count } });
        }
        let parsed = (1..).zip(lines.split('\n'));
        let parsed =
            parsed.map(|(line, text)| signature(text).ok_or(NoteError::Signature { line }));
        Ok(Self { text: body.to_string() + "\n", signatures: parsed.collect::<Result<_, _>>()? })
    }
}

fn signature(line: &str) -> Option<NoteSignature> {
    let (name, encoded) = line.strip_prefix(DASH)?.split_once(' ')?;
    let decoded = BASE64_STANDARD.decode(encoded).ok()?;
    let (key, bytes) = decoded.split_first_chunk::<4>()?;
    let signature = NoteSignature { name: name.to_string(), key: *key, bytes: bytes.to_vec() };
    (is_key_name(name) && !bytes.is_empty()).then_some(signature)
}

/// Whether a key may have this name.
#[must_use]
pub fn is_key_name(name: &str) -> bool {
    let is_other = |c: char| c == '+' || c.is_whitespace() || c.is_control();
    !name.is_empty() && !name.contains(is_other)
}
