//! API keys: shown once, stored as SHA-256, never logged.

use std::fmt;

use cluster_keys::random;
use types::Digest;

/// Prefix of every API key.
pub const PREFIX: &str = "gate_sk_";

/// An API key in plaintext. Its debug form hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct ApiKey(String);

impl ApiKey {
    /// A new key: the prefix and 24 random bytes in hex.
    #[must_use]
    pub fn draw() -> Self {
        Self(draw::<24>(PREFIX))
    }

    /// The plaintext, for the one response that shows it.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }

    /// The stored hash.
    #[must_use]
    pub fn hash(&self) -> Digest {
        hash(&self.0)
    }
}

impl From<String> for ApiKey {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl fmt::Debug for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ApiKey(…)")
    }
}

/// A new secret: a prefix and random bytes in hex.
pub(crate) fn draw<const BYTES: usize>(prefix: &str) -> String {
    let hex = types::hex(&random::<BYTES>());
    format!("{prefix}{hex}")
}

/// The stored hash of a key.
#[must_use]
pub fn hash(text: &str) -> Digest {
    Digest::of(text.as_bytes())
}
