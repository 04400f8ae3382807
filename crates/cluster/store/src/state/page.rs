//! The encrypted values of the state: single rows, and pages of up to 16 rows.
//!
//! Both are compressed before they are encrypted. The plaintext is `bytes ‖ 0`, or
//! `LZ4 block ‖ length (4 bytes) ‖ 1`. The bytes of a page are `slot ‖ length (2 bytes) ‖ row` for
//! each row, with numbers in big-endian order. The key in the database is the associated data.

use std::ops::Range;

use lz4_flex::block;

use crate::error::{StoreError, checksum_failed};
use crate::keyring::{Keyring, SEAL_BYTES};

/// The rows that a page has room for.
pub(super) const SLOTS: usize = 16;
/// A longer row is stored as a single, so that reading or changing its neighbours stays cheap.
const ROW_BYTES_MAX: usize = 4_096;
/// Replaces the length of such a row.
const OUTSIDE: u16 = u16::MAX;

const UNCOMPRESSED: u8 = 0;
const COMPRESSED: u8 = 1;
/// Fewer bytes than this hardly ever repeat anything.
const COMPRESS_BYTES_MIN: usize = 256;
/// The length and the last byte.
const TRAILER_BYTES: usize = 5;

/// What a page has in one slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Slot<'p> {
    /// No row.
    Empty,
    /// A row with this value.
    Row(&'p [u8]),
    /// A row that is stored as a single.
    Outside,
}

impl<'p> Slot<'p> {
    /// The slot of a row that is written or deleted.
    pub(super) fn of(value: Option<&'p [u8]>) -> Self {
        match value {
            None => Self::Empty,
            Some(value) if value.len() > ROW_BYTES_MAX => Self::Outside,
            Some(value) => Self::Row(value),
        }
    }
}

/// A decrypted page. The default is the page that does not exist.
#[derive(Default)]
pub(super) struct Page {
    bytes: Vec<u8>,
    /// For each slot that is in use, the location of its row, unless that is outside.
    locations: [Option<Location>; SLOTS],
}

#[derive(Clone)]
enum Location {
    Here(Range<usize>),
    Outside,
}

impl Page {
    /// Decrypts the page that is stored under a key.
    pub(super) fn open(keys: &Keyring, key: &[u8], sealed: &[u8]) -> Result<Self, StoreError> {
        Self::parse(open(keys, key, sealed)?).ok_or_else(|| unreadable(key))
    }

    fn parse(bytes: Vec<u8>) -> Option<Self> {
        let mut page = Self { bytes, ..Self::default() };
        let mut at = 0;
        while at < page.bytes.len() {
            let &[slot, high, low] = page.bytes[at..].first_chunk()?;
            at += 3;
            let location = match u16::from_be_bytes([high, low]) {
                OUTSIDE => Location::Outside,
                length => {
                    let row = at..at + usize::from(length);
                    at += page.bytes.get(row.clone())?.len();
                    Location::Here(row)
                }
            };
            *page.locations.get_mut(usize::from(slot))? = Some(location);
        }
        Some(page)
    }

    pub(super) fn slot(&self, slot: usize) -> Slot<'_> {
        match &self.locations[slot] {
            None => Slot::Empty,
            Some(Location::Here(row)) => Slot::Row(&self.bytes[row.clone()]),
            Some(Location::Outside) => Slot::Outside,
        }
    }
}

/// Encrypts a page for its key. A page without rows is not stored.
pub(super) fn seal_page(keys: &Keyring, key: &[u8], slots: &[Slot<'_>; SLOTS]) -> Option<Vec<u8>> {
    let rows = (0_u8..).zip(slots).filter_map(|(number, slot)| match *slot {
        Slot::Empty => None,
        Slot::Row(row) => Some((number, u16::try_from(row.len()).expect("it is short"), row)),
        Slot::Outside => Some((number, OUTSIDE, [].as_slice())),
    });
    let mut bytes = Vec::with_capacity(rows.clone().map(|(.., row)| 3 + row.len()).sum());
    for (number, length, row) in rows {
        bytes.push(number);
        bytes.extend(length.to_be_bytes());
        bytes.extend_from_slice(row);
    }
    (!bytes.is_empty()).then(|| seal(keys, key, &bytes))
}

/// Compresses and encrypts bytes for their key.
pub(super) fn seal(keys: &Keyring, key: &[u8], bytes: &[u8]) -> Vec<u8> {
    let room = block::get_maximum_output_size(bytes.len());
    let mut sealed = Vec::with_capacity(room + TRAILER_BYTES + SEAL_BYTES);
    keys.seal(key, &mut sealed, |out| {
        let start = out.len();
        if bytes.len() >= COMPRESS_BYTES_MIN
            && let Ok(length) = u32::try_from(bytes.len())
        {
            out.resize(start + room, 0);
            if let Ok(used) = block::compress_into(bytes, &mut out[start..])
                && used + TRAILER_BYTES <= bytes.len()
            {
                out.truncate(start + used);
                out.extend(length.to_be_bytes());
                return out.push(COMPRESSED);
            }
            out.truncate(start);
        }
        out.extend_from_slice(bytes);
        out.push(UNCOMPRESSED);
    });
    sealed
}

/// Decrypts and decompresses the bytes that are stored under a key.
pub(super) fn open(keys: &Keyring, key: &[u8], sealed: &[u8]) -> Result<Vec<u8>, StoreError> {
    keys.open(key, sealed).and_then(decompress).ok_or_else(|| unreadable(key))
}

/// The length can be trusted, because it is authenticated.
fn decompress(mut plain: Vec<u8>) -> Option<Vec<u8>> {
    match plain.pop()? {
        UNCOMPRESSED => Some(plain),
        COMPRESSED => {
            let (compressed, length) = plain.split_last_chunk()?;
            let length = usize::try_from(u32::from_be_bytes(*length)).ok()?;
            block::decompress(compressed, length).ok().filter(|bytes| bytes.len() == length)
        }
        _ => None,
    }
}

pub(super) fn unreadable(key: &[u8]) -> StoreError {
    checksum_failed();
    StoreError::damaged(format!("the row {} cannot be decrypted", types::hex(key)))
}
