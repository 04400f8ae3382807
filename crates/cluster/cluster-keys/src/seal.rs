//! Encryption of tokens that the ledger must return in plaintext. The key is in each node's
//! configuration and never in the log.
//!
//! XChaCha20-Poly1305. Form: `version ‖ key tag (4 bytes) ‖ nonce (24 bytes) ‖ ciphertext and tag`;
//! the token's owner is the associated data, so an encrypted token is valid for that owner only.

use std::fmt;
use std::sync::Arc;

use chacha20poly1305::aead::{Aead, KeyInit, Payload};
use chacha20poly1305::{Key, XChaCha20Poly1305, XNonce};
use hmac::{Hmac, Mac};
use ledger::forms::audit::SigningKey;
use sha2::Sha256;
use types::Digest;

use crate::random;

const VERSION: u8 = 1;

const TAG_BYTES: usize = 4;

const NONCE_BYTES: usize = 24;

/// Marks a line of the key file that is distributed, but not in use yet.
const NEXT: &str = "next ";

type Secret = [u8; 32];

/// The encryption key. Its debug form hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct DataKey {
    /// The only key that encrypts, signs and verifies.
    current: Secret,
    /// Replaced and announced keys, which only decrypt.
    others: Arc<[Secret]>,
    has_next: bool,
}

/// Why a text is not a key file. Each variant has the number of the line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum KeyFileError {
    /// The line has another format.
    #[error("line {0} is not 64 hex digits")]
    Malformed(usize),
    /// The line adds no new secret.
    #[error("line {0} repeats an earlier key")]
    Repeated(usize),
    /// A key in use follows an announced one, or no key is in use.
    #[error("line {0} is out of order: keys marked `next` must follow all keys that are in use")]
    OutOfOrder(usize),
}

impl fmt::Debug for DataKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DataKey(…)")
    }
}

/// Why a token cannot be decrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UnsealError {
    /// Encrypted with another key: the nodes' configurations differ.
    #[error("it was encrypted with another data key; all nodes of a cluster need the same one")]
    OtherKey,
    /// Damaged, or encrypted for another owner.
    #[error("the ciphertext is damaged")]
    Damaged,
}

impl DataKey {
    /// A random key.
    #[must_use]
    pub fn draw() -> Self {
        Self::single(random())
    }

    /// Parses 64 hex digits; `None` for anything else.
    #[must_use]
    pub fn from_hex(text: &str) -> Option<Self> {
        parse_secret(text).map(Self::single)
    }

    /// Parses a key file, which has one key on each line, oldest first.
    ///
    /// The current key is derived from all lines that are not marked `next`. A file that has lost
    /// an old line therefore opens no store, instead of failing later on an old token.
    ///
    /// # Errors
    /// [`KeyFileError`].
    pub fn parse(text: &str) -> Result<Self, KeyFileError> {
        let mut secrets: Vec<Secret> = Vec::new();
        let mut chain: Vec<Secret> = Vec::new();
        let mut others: Vec<Secret> = Vec::new();
        let (mut current, mut has_next) = (None, false);
        let lines = (1..).zip(text.lines().map(str::trim));
        for (number, line) in lines.filter(|(_, line)| !line.is_empty()) {
            let announced = line.strip_prefix(NEXT);
            let secret = parse_secret(announced.unwrap_or(line));
            let secret = secret.ok_or(KeyFileError::Malformed(number))?;
            if secrets.contains(&secret) {
                return Err(KeyFileError::Repeated(number));
            }
            let key = chain.last().map_or(secret, |earlier| mac(&secret, &[earlier]));
            match announced {
                None if !has_next => current = Some(key),
                Some(_) if current.is_some() => has_next = true,
                _ => return Err(KeyFileError::OutOfOrder(number)),
            }
            // Nodes may have been given different new lines by mistake. A file that has all of
            // those lines opens the data of each node.
            others.extend(chain.iter().rev().skip(1).map(|earlier| mac(&secret, &[earlier])));
            secrets.push(secret);
            chain.push(key);
        }
        let current = current.ok_or(KeyFileError::Malformed(1))?;
        others.extend(chain.into_iter().filter(|key| *key != current));
        Ok(Self { current, others: others.into(), has_next })
    }

    /// The current key alone. Use it to decrypt what comes from outside the ledger, which a
    /// replaced key must not be able to forge.
    #[must_use]
    pub fn current(&self) -> Self {
        Self::single(self.current)
    }

    /// The keys that only decrypt.
    pub fn others(&self) -> impl Iterator<Item = Self> {
        self.others.iter().copied().map(Self::single)
    }

    /// Whether a key is announced, but not in use yet.
    #[must_use]
    pub fn has_next(&self) -> bool {
        self.has_next
    }

    /// Lets nodes compare their current keys without revealing them.
    #[must_use]
    pub fn id(&self) -> u64 {
        let derived = self.derived("data key id");
        u64::from_be_bytes(std::array::from_fn(|at| derived[at]))
    }

    /// The current key as 64 hex digits, for a new key file.
    #[must_use]
    pub fn to_hex(&self) -> String {
        types::hex(&self.current)
    }

    /// A signing key with these bytes.
    #[must_use]
    pub fn signing_key(&self) -> SigningKey {
        SigningKey::of_seed(&self.current)
    }

    /// Encrypts a token for `owner`.
    #[must_use]
    pub fn seal(&self, owner: &str, token: &str) -> Vec<u8> {
        let nonce: [u8; NONCE_BYTES] = random();
        let message = Payload { msg: token.as_bytes(), aad: owner.as_bytes() };
        let sealed = self
            .cipher()
            .encrypt(&XNonce::from(nonce), message)
            .expect("a token is far shorter than the cipher's limit");
        let mut bytes = vec![VERSION];
        bytes.extend_from_slice(&self.tag());
        bytes.extend_from_slice(&nonce);
        bytes.extend_from_slice(&sealed);
        bytes
    }

    /// Decrypts a token that was encrypted for `owner`, with the current key or another one.
    ///
    /// # Errors
    /// [`UnsealError`].
    pub fn unseal(&self, owner: &str, sealed: &[u8]) -> Result<String, UnsealError> {
        let (version, rest) = sealed.split_first().ok_or(UnsealError::Damaged)?;
        let (tag, rest) = rest.split_at_checked(TAG_BYTES).ok_or(UnsealError::Damaged)?;
        if *version != VERSION {
            return Err(UnsealError::Damaged);
        }
        if tag != self.tag() {
            let other = self.others().find(|other| tag == other.tag());
            return other.ok_or(UnsealError::OtherKey)?.unseal(owner, sealed);
        }
        let (nonce, message) = rest.split_at_checked(NONCE_BYTES).ok_or(UnsealError::Damaged)?;
        let nonce: [u8; NONCE_BYTES] = nonce.try_into().map_err(|_| UnsealError::Damaged)?;
        let opened = self
            .cipher()
            .decrypt(&XNonce::from(nonce), Payload { msg: message, aad: owner.as_bytes() })
            .map_err(|_| UnsealError::Damaged)?;
        String::from_utf8(opened).map_err(|_| UnsealError::Damaged)
    }

    /// Derives a key for one purpose; it does not reveal the data key.
    #[must_use]
    pub fn derived(&self, purpose: &str) -> [u8; 32] {
        mac(&self.current, &[b"quorum-gate ", purpose.as_bytes()])
    }

    /// Derives a key for one purpose that only the holder of both this key and `secret` can use.
    #[must_use]
    pub fn combined_with(&self, purpose: &str, secret: &[u8]) -> Self {
        let combine = |key: &Self| mac(&key.derived(purpose), &[secret]);
        let others = self.others().map(|other| combine(&other)).collect();
        Self { current: combine(self), others, has_next: self.has_next }
    }

    fn single(current: Secret) -> Self {
        Self { current, others: Arc::default(), has_next: false }
    }

    fn cipher(&self) -> XChaCha20Poly1305 {
        XChaCha20Poly1305::new(&Key::from(self.current))
    }

    /// Identifies the key without revealing it.
    fn tag(&self) -> [u8; TAG_BYTES] {
        let digest = Digest::of_parts(&[b"quorum-gate data key tag", &self.current]);
        [digest.0[0], digest.0[1], digest.0[2], digest.0[3]]
    }
}

/// HMAC-SHA-256 over concatenated parts.
#[must_use]
pub fn mac(key: &[u8], parts: &[&[u8]]) -> [u8; 32] {
    keyed(key, parts).finalize().into_bytes().into()
}

/// Verifies a truncated HMAC-SHA-256 in constant time.
#[must_use]
pub fn has_mac(key: &[u8], parts: &[&[u8]], beginning: &[u8]) -> bool {
    keyed(key, parts).verify_truncated_left(beginning).is_ok()
}

fn parse_secret(text: &str) -> Option<Secret> {
    let text = text.trim();
    if text.len() != 64 || !text.is_ascii() {
        return None;
    }
    let mut key = [0; 32];
    for (byte, at) in key.iter_mut().zip((0..64).step_by(2)) {
        *byte = u8::from_str_radix(&text[at..at + 2], 16).ok()?;
    }
    Some(key)
}

fn keyed(key: &[u8], parts: &[&[u8]]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    parts.iter().for_each(|part| mac.update(part));
    mac
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_opens_with_its_key_for_its_owner_only() {
        let (key, other) = (DataKey::draw(), DataKey::draw());
        let sealed = key.seal("exe_1", "gex_secret");
        assert_eq!(key.unseal("exe_1", &sealed).as_deref(), Ok("gex_secret"));
        assert_eq!(key.unseal("exe_2", &sealed), Err(UnsealError::Damaged));
        assert_eq!(other.unseal("exe_1", &sealed), Err(UnsealError::OtherKey));
        assert_ne!(key.seal("exe_1", "gex_secret"), sealed, "a nonce is used once");
        for at in 0..sealed.len() {
            let mut bent = sealed.clone();
            bent[at] ^= 1;
            assert!(key.unseal("exe_1", &bent).is_err(), "byte {at}");
            assert!(key.unseal("exe_1", &sealed[..at]).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn a_combined_key_needs_both_parts() {
        let (key, other) = (DataKey::draw(), DataKey::draw());
        let sealed = key.combined_with("tokens", b"one").seal("owner", "token");
        assert!(key.combined_with("tokens", b"one").unseal("owner", &sealed).is_ok());
        let wrong = [key.combined_with("tokens", b"two"), other.combined_with("tokens", b"one")];
        for wrong in wrong.iter().chain([&key]) {
            assert_eq!(wrong.unseal("owner", &sealed), Err(UnsealError::OtherKey));
        }
    }

    /// Parses a file in which each digit stands for a key.
    fn file(text: &str) -> Result<DataKey, KeyFileError> {
        let expand = |c: char| c.to_string().repeat(if c.is_ascii_digit() { 64 } else { 1 });
        DataKey::parse(&text.chars().map(expand).collect::<String>())
    }

    #[test]
    #[rustfmt::skip]
    fn a_file_opens_what_its_earlier_and_announced_forms_sealed() {
        let cases = [
            // sealed with, opened with, opens
            ("1",         "1\n2\n3",   true),
            ("1\n2",      "1\n2\n3",   true),
            ("1\n3",      "1\n2\n3",   true),
            ("1\n2",      "1\nnext 2", true),
            ("1\nnext 2", "1",         true),
            ("1\n2",      "1",         false),
            ("1\n2",      "2",         false),
            ("1",         "2\n1",      false),
            ("1\n2\n3",   "1\n3",      false),
        ];
        for (sealer, opener, opens) in cases {
            let plain = [sealer, opener].map(|text| file(text).unwrap());
            let combined = plain.clone().map(|key| key.combined_with("tokens", b"grant"));
            for [from, to] in [plain, combined] {
                let opened = to.unseal("owner", &from.seal("owner", "token"));
                assert_eq!(opened.is_ok(), opens, "{sealer:?}, {opener:?}");
            }
        }
    }

    #[test]
    fn a_replaced_key_signs_nothing() {
        let (old, new) = (file("1").unwrap(), file("1\r\n\n2\n").unwrap());
        assert_eq!(Some(&old), DataKey::from_hex(&"1".repeat(64)).as_ref());
        assert_eq!(
            new.to_hex(),
            "f0926e6c10f7df4255267f188f709515131b530a341cde14415129209b7ef42a"
        );
        assert_ne!(old.derived("join token"), new.derived("join token"));
        let forged = old.seal("owner", "cookie");
        assert_eq!(new.current().unseal("owner", &forged), Err(UnsealError::OtherKey));
    }

    #[test]
    fn an_invalid_file_is_refused_with_its_line() {
        for (text, error) in [
            ("", KeyFileError::Malformed(1)),
            ("12", KeyFileError::Malformed(1)),
            ("1\nnext", KeyFileError::Malformed(2)),
            ("1\n2\nnext 1", KeyFileError::Repeated(3)),
            ("next 1", KeyFileError::OutOfOrder(1)),
            ("1\nnext 2\n3", KeyFileError::OutOfOrder(3)),
        ] {
            assert_eq!(file(text), Err(error), "{text:?}");
        }
    }

    #[test]
    fn a_key_is_64_hex_digits() {
        let key = DataKey::draw();
        assert_eq!(DataKey::from_hex(&format!("{}\n", key.to_hex())), Some(key.clone()));
        for bad in ["", "00", &"g".repeat(64), &"é".repeat(32), &"0".repeat(65)] {
            assert_eq!(DataKey::from_hex(bad), None, "{bad}");
        }
        assert!(!format!("{key:?}").contains(&key.to_hex()));
    }
}
