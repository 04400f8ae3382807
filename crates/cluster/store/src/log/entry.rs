//! One log entry on the disk: `format (1 byte) ‖ body ‖ CRC32C (4 bytes)`. The body of format 1 is
//! the payload. That of format 2 is the payload encrypted by [`crate::keyring`], for its index.
//!
//! Promise: bytes that do not carry the right checksum are never served.
//! Invariant: the checksum covers the index too, so an entry cannot be read at another index.

use bytes::Bytes;

use crate::error::{StoreError, checksum_failed};
use crate::keyring::{Keyring, SEAL_BYTES};

const PLAIN: u8 = 1;
const ENCRYPTED: u8 = 2;
/// Bytes around the body.
pub(crate) const FRAME_BYTES: usize = 1 + 4;

/// Frames a payload for its index, and encrypts it if there are keys.
pub(crate) fn encode(index: u64, payload: &[u8], keys: Option<&Keyring>) -> Vec<u8> {
    let mut value = Vec::with_capacity(payload.len() + FRAME_BYTES + SEAL_BYTES);
    value.push(if keys.is_some() { ENCRYPTED } else { PLAIN });
    match keys {
        Some(keys) => keys.seal(&index.to_be_bytes(), &mut value, |out| out.extend(payload)),
        None => value.extend(payload),
    }
    let checksum = checksum(index, &value);
    value.extend(checksum.to_be_bytes());
    value
}

/// The payload of a stored value.
///
/// # Errors
/// [`StoreError::Damaged`] if the checksum differs or it does not decrypt, and
/// [`StoreError::Newer`] if the format is unknown.
pub(crate) fn decode(index: u64, value: &[u8], keys: &Keyring) -> Result<Bytes, StoreError> {
    let damaged = |what: &str| StoreError::damaged(format!("log entry {index}: {what}"));
    let (framed, stored) = value.split_last_chunk().ok_or_else(|| damaged("short"))?;
    let (format, body) = framed.split_first().ok_or_else(|| damaged("short"))?;
    if checksum(index, framed) != u32::from_be_bytes(*stored) {
        checksum_failed();
        return Err(damaged("its checksum differs"));
    }
    match *format {
        PLAIN => Ok(Bytes::copy_from_slice(body)),
        ENCRYPTED => match keys.open(&index.to_be_bytes(), body) {
            Some(payload) => Ok(payload.into()),
            None => Err(damaged("it cannot be decrypted")),
        },
        newer => Err(StoreError::Newer(format!("log entry {index} (format {newer})"))),
    }
}

fn checksum(index: u64, body: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&index.to_be_bytes()), body)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MasterKey;

    #[test]
    fn an_entry_comes_back_only_whole_and_only_in_its_place() {
        let keys = Keyring::load(&MasterKey::new([1; 32]), None).expect("no keys yet");
        for payload in [&b""[..], b"x", &[7; 5000]] {
            for value in [encode(9, payload, None), encode(9, payload, Some(&keys))] {
                assert_eq!(decode(9, &value, &keys).expect("whole"), payload);
                assert!(decode(8, &value, &keys).is_err(), "another index");
                for at in (0..value.len()).step_by(97).chain([value.len() - 1]) {
                    let mut bad = value.clone();
                    bad[at] ^= 1;
                    assert!(decode(9, &bad, &keys).is_err(), "flipped byte {at}");
                }
                for length in 0..value.len().min(8) {
                    assert!(decode(9, &value[..length], &keys).is_err(), "cut to {length}");
                }
            }
        }
    }

    #[test]
    fn an_intact_entry_of_an_unknown_format_is_called_newer() {
        let keys = Keyring::load(&MasterKey::new([1; 32]), None).expect("no keys yet");
        let mut value = vec![200, 7];
        value.extend(checksum(9, &value).to_be_bytes());
        assert!(matches!(decode(9, &value, &keys), Err(StoreError::Newer(_))));
        value[0] += 1;
        assert!(matches!(decode(9, &value, &keys), Err(StoreError::Damaged(_))));
    }

    /// The stored form is a contract: an older build must find the same bytes.
    #[test]
    fn golden() {
        let hex = types::hex(&encode(5, b"gate", None));
        assert_eq!(hex, "01676174659a88be16");
    }
}
