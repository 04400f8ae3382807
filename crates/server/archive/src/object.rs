//! The stored form of a segment: a format byte, then CBOR, compressed with LZ4 and encrypted with
//! AES-256-GCM.
//!
//! Invariant: a key encrypts one object, and only the ledger has it. The data key opens nothing
//! here, so an object is erased once no state or backup refers to it.

use bucket::Bucket;
use bytes::Bytes;
use ledger::forms::archive::{Object, ObjectRef};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use types::Digest;
use types::codec::{decode, encode};

use crate::error::{ArchiveError, blocking};

const FORMAT: u8 = 1;

/// Downloads, verifies and decodes an object.
///
/// # Errors
/// If the bucket fails, or the object is missing or changed.
pub async fn load(bucket: &dyn Bucket, object: &ObjectRef) -> Result<Object, ArchiveError> {
    let (stored, key) = (download(bucket, object).await?, object.key);
    let opened = blocking(move || open(&key, &stored)).await?;
    opened.ok_or_else(|| ArchiveError::UnknownFormat(object.name.clone()))
}

/// The stored bytes, which have the recorded hash.
pub(crate) async fn download(
    bucket: &dyn Bucket,
    object: &ObjectRef,
) -> Result<Bytes, ArchiveError> {
    let Some(stored) = bucket.get(&object.name).await? else {
        return Err(ArchiveError::Missing(object.name.clone()));
    };
    let hash = object.hash;
    let intact = blocking(move || (Digest::of(&stored) == hash).then_some(stored)).await?;
    intact.ok_or_else(|| ArchiveError::Changed(object.name.clone()))
}

/// The key must be new.
pub(crate) fn encrypt(key: &[u8; 32], object: &Object) -> Bytes {
    let mut stored = lz4_flex::block::compress_prepend_size(&encode(object));
    cipher(key)
        .seal_in_place_append_tag(nonce(), Aad::from([FORMAT]), &mut stored)
        .expect("an object is far shorter than the cipher's limit");
    stored.insert(0, FORMAT);
    stored.into()
}

fn open(key: &[u8; 32], stored: &[u8]) -> Option<Object> {
    let mut content = stored.strip_prefix(&[FORMAT])?.to_vec();
    let packed = cipher(key).open_in_place(nonce(), Aad::from([FORMAT]), &mut content).ok()?;
    decode(&lz4_flex::block::decompress_size_prepended(packed).ok()?, "archived object").ok()
}

fn cipher(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key).expect("the key has 256 bits"))
}

/// A key that is used once needs no other nonce.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

#[cfg(test)]
mod tests {
    use ledger::forms::archive::Bundle;
    use types::IntentId;

    use super::*;

    #[test]
    fn archived_object_has_its_golden_bytes() {
        let rows = vec![(vec![2_u8].into(), vec![3_u8].into())];
        let bundles = vec![Bundle { intent: IntentId(1), rows }];
        let object = Object::Intents { bundles, nodes: Vec::new() };
        let stored = encrypt(&[7; 32], &object);
        assert_eq!(open(&[7; 32], &stored), Some(object));
        assert_eq!(open(&[8; 32], &stored), None);
        let golden = "016cd8a4b22b100a6a60858ee5463a49efbe6f94fd1a8c8c157f810da36b12ac4c536e";
        assert_eq!(types::hex(&stored), golden);
    }
}
