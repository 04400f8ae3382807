//! The storage keys of one database, which encrypt its values with AES-256-GCM.
//!
//! A value is `key number (4 bytes) ‖ counter (8 bytes) ‖ ciphertext ‖ tag`, and its first twelve
//! bytes are its nonce. The keys are stored in the database, encrypted with the [`MasterKey`].
//! Invariant: a keyring encrypts only with a key that it has generated itself. Keys that it loaded
//! only decrypt, so no restart, snapshot or copy of the files can make a nonce repeat.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

use minicbor::bytes::ByteArray;
use parking_lot::RwLock;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};
use types::codec::{decode, encode};

use crate::error::StoreError;

/// The bytes that encryption adds to a value.
pub(crate) const SEAL_BYTES: usize = NONCE_LEN + MAX_TAG_LEN;

/// The associated data of the stored keys.
const KEYS_CONTEXT: &[u8] = b"quorum-gate storage keys 1";

type Secret = [u8; 32];

/// Encrypts the storage keys. All nodes of a cluster derive it from the cluster's data key.
#[derive(Clone)]
pub struct MasterKey {
    current: Secret,
    others: Vec<Secret>,
}

impl MasterKey {
    /// The key with these bytes.
    #[must_use]
    pub const fn new(secret: Secret) -> Self {
        Self { current: secret, others: Vec::new() }
    }

    /// Also decrypts storage keys that one of these master keys has encrypted. They move to the
    /// current key with the first value that is encrypted afterwards.
    #[must_use]
    pub fn with_others(self, others: Vec<Secret>) -> Self {
        Self { others, ..self }
    }

    /// Encrypts an object that leaves the node, with a storage key of its own. The result is
    /// `length (1 byte) ‖ encrypted key ‖ value`, and decrypts only under the same name.
    #[must_use]
    pub fn seal_object(&self, name: &str, content: &[u8]) -> Vec<u8> {
        let keys = Keyring::load(self, None).expect("there is nothing to decrypt");
        keys.renew();
        let stored = keys.take_changed().expect("it has a new key");
        let mut sealed = Vec::with_capacity(1 + stored.len() + content.len() + SEAL_BYTES);
        sealed.push(u8::try_from(stored.len()).expect("one key is short"));
        sealed.extend(stored);
        keys.seal(name.as_bytes(), &mut sealed, |out| out.extend_from_slice(content));
        sealed
    }

    /// Decrypts such an object. `None` if it was changed or renamed, or has another master key.
    #[must_use]
    pub fn open_object(&self, name: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        let (length, rest) = sealed.split_first()?;
        let (stored, value) = rest.split_at_checked(usize::from(*length))?;
        Keyring::load(self, Some(stored)).ok()?.open(name.as_bytes(), value)
    }
}

impl fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MasterKey(…)")
    }
}

/// The number of a storage key. A newer key has a higher one.
pub(crate) type KeyNumber = u32;

/// The keys of one open database.
pub(crate) struct Keyring {
    master: MasterKey,
    keys: RwLock<Keys>,
    counter: AtomicU64,
}

#[derive(Default)]
struct Keys {
    all: BTreeMap<KeyNumber, (Secret, LessSafeKey)>,
    /// The key that encrypts. It is generated when it is first needed.
    current: Option<KeyNumber>,
    /// Older keys are no longer stored. They stay in memory for reads that began earlier.
    first_stored: KeyNumber,
    is_changed: bool,
}

impl Keyring {
    /// Decrypts the stored keys, if there are any.
    pub(crate) fn load(master: &MasterKey, stored: Option<&[u8]>) -> Result<Self, StoreError> {
        let mut keys = Keys::default();
        if let Some(stored) = stored {
            let mut masters = std::iter::once(&master.current).chain(&master.others);
            let plain = masters.find_map(|master| open(&cipher(master), KEYS_CONTEXT, stored));
            let plain = plain.ok_or(StoreError::OtherDataKey)?;
            let secrets: BTreeMap<KeyNumber, ByteArray<32>> = decode(&plain, "storage keys")?;
            let usable =
                |(number, secret): (_, ByteArray<32>)| (number, (*secret, cipher(&secret)));
            keys.all = secrets.into_iter().map(usable).collect();
        }
        Ok(Self { master: master.clone(), keys: RwLock::new(keys), counter: AtomicU64::new(0) })
    }

    /// Generates the key that encrypts from now on, and returns its number.
    pub(crate) fn renew(&self) -> KeyNumber {
        let mut keys = self.keys.write();
        let number = keys.all.last_key_value().map_or(1, |(last, _)| last + 1);
        let secret = random();
        keys.all.insert(number, (secret, cipher(&secret)));
        (keys.current, keys.is_changed) = (Some(number), true);
        number
    }

    /// Stops storing the keys before this one. No stored value may need them.
    pub(crate) fn retire_before(&self, number: KeyNumber) {
        let mut keys = self.keys.write();
        (keys.first_stored, keys.is_changed) = (number, true);
    }

    /// The encrypted keys, if they have changed since the last call. The caller stores them in the
    /// same write as the values that it has just encrypted.
    pub(crate) fn take_changed(&self) -> Option<Vec<u8>> {
        if !self.keys.read().is_changed {
            return None;
        }
        let mut keys = self.keys.write();
        keys.is_changed = false;
        let secrets: BTreeMap<KeyNumber, ByteArray<32>> = keys
            .all
            .range(keys.first_stored..)
            .map(|(number, (secret, _))| (*number, (*secret).into()))
            .collect();
        let nonce: [u8; NONCE_LEN] = random();
        let mut stored = [nonce.as_slice(), &encode(&secrets)].concat();
        seal(&cipher(&self.master.current), KEYS_CONTEXT, &mut stored, 0);
        Some(stored)
    }

    /// Appends an encrypted value to `out`. `fill` appends its plaintext, and `context` is the
    /// place of the value, outside of which it does not decrypt.
    pub(crate) fn seal(&self, context: &[u8], out: &mut Vec<u8>, fill: impl FnOnce(&mut Vec<u8>)) {
        let current = self.keys.read().current;
        let number = current.unwrap_or_else(|| self.renew());
        let start = out.len();
        out.extend(number.to_be_bytes());
        out.extend(self.counter.fetch_add(1, Ordering::Relaxed).to_be_bytes());
        fill(out);
        seal(&self.keys.read().all[&number].1, context, out, start);
    }

    /// Decrypts a value. `None` if it was changed or moved, or if its key is unknown.
    pub(crate) fn open(&self, context: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        open(&self.keys.read().all.get(&key_number(sealed)?)?.1, context, sealed)
    }
}

/// The number of the key that a value is encrypted with.
pub(crate) fn key_number(sealed: &[u8]) -> Option<KeyNumber> {
    sealed.first_chunk().copied().map(KeyNumber::from_be_bytes)
}

fn cipher(secret: &Secret) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, secret).expect("the key has 256 bits"))
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the operating system's random source works");
    bytes
}

/// Encrypts `nonce ‖ plaintext` from `start` on in place, and appends the tag.
fn seal(key: &LessSafeKey, context: &[u8], bytes: &mut Vec<u8>, start: usize) {
    let (nonce, plain) = bytes[start..].split_first_chunk_mut().expect("the nonce is written");
    let nonce = Nonce::assume_unique_for_key(*nonce);
    let tag = key.seal_in_place_separate_tag(nonce, Aad::from(context), plain);
    bytes.extend_from_slice(tag.expect("a value is far shorter than 64 GiB").as_ref());
}

fn open(key: &LessSafeKey, context: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    let (nonce, rest) = sealed.split_first_chunk()?;
    let (nonce, mut bytes) = (Nonce::assume_unique_for_key(*nonce), rest.to_vec());
    let length = key.open_in_place(nonce, Aad::from(context), &mut bytes).ok()?.len();
    bytes.truncate(length);
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MASTER: MasterKey = MasterKey::new([1; 32]);

    fn sealed(keys: &Keyring, text: &str) -> Vec<u8> {
        let mut out = Vec::new();
        keys.seal(b"here", &mut out, |out| out.extend(text.bytes()));
        out
    }

    fn reloaded(keys: &Keyring) -> Keyring {
        Keyring::load(&MASTER, keys.take_changed().as_deref()).unwrap()
    }

    #[test]
    fn a_value_decrypts_only_unchanged_and_in_its_place() {
        let keys = Keyring::load(&MASTER, None).unwrap();
        let value = sealed(&keys, "ada@example.com");
        assert_eq!(value.len(), "ada@example.com".len() + SEAL_BYTES);
        assert_eq!(keys.open(b"here", &value).unwrap(), b"ada@example.com");
        assert_eq!(keys.open(b"there", &value), None);
        assert_ne!(sealed(&keys, "ada@example.com")[NONCE_LEN..], value[NONCE_LEN..]);
        for at in 0..value.len() {
            let mut changed = value.clone();
            changed[at] ^= 1;
            assert_eq!(keys.open(b"here", &changed), None, "byte {at}");
            assert_eq!(keys.open(b"here", &value[..at]), None, "cut at {at}");
        }
    }

    #[test]
    fn two_copies_of_a_keyring_never_encrypt_with_the_same_key() {
        let keys = Keyring::load(&MASTER, None).unwrap();
        let old = sealed(&keys, "old");
        let stored = keys.take_changed();
        let [one, other] = [(); 2].map(|()| Keyring::load(&MASTER, stored.as_deref()).unwrap());
        assert_eq!(one.open(b"here", &old).unwrap(), b"old");
        let (first, second) = (sealed(&one, "new"), sealed(&other, "new"));
        assert_eq!(first[..NONCE_LEN], second[..NONCE_LEN]);
        assert_eq!(other.open(b"here", &first), None);
        assert_eq!(keys.open(b"here", &first), None);
    }

    #[test]
    fn stored_keys_need_the_master_key() {
        let keys = Keyring::load(&MASTER, None).unwrap();
        keys.renew();
        let refused = Keyring::load(&MasterKey::new([2; 32]), keys.take_changed().as_deref());
        assert!(matches!(refused, Err(StoreError::OtherDataKey)));
        assert_eq!(keys.take_changed(), None);
    }

    #[test]
    fn a_retired_key_is_not_stored() {
        let keys = Keyring::load(&MASTER, None).unwrap();
        let old = sealed(&keys, "old");
        keys.retire_before(keys.renew());
        let new = sealed(&keys, "new");
        assert!(keys.open(b"here", &old).is_some(), "a running read still needs it");
        let keys = reloaded(&keys);
        assert_eq!(keys.open(b"here", &old), None);
        assert_eq!(keys.open(b"here", &new).unwrap(), b"new");
    }
}
