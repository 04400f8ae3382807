//! A running hash over the row writes of every entry, in the order of the log.
//!
//! Nodes that applied the same entries have the same hash; it reveals the first write in which they
//! differ. Invariant: it depends on the entries alone, however they are divided into sessions.

use alloc::vec::Vec;
use core::fmt;

use minicbor::{Decode, Encode};
use twox_hash::XxHash3_128;
use types::LogIndex;

/// Replaces the length of the value for a deleted row.
const DELETED: u64 = u64::MAX;

/// Bytes of input that are collected before they are hashed.
const PENDING_BYTES_MAX: usize = 4 * 1024;

/// XXH3-128 over the hash before, and over each write as `length ‖ key ‖ length ‖ value`, lengths
/// as 8 bytes, little-endian.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct WriteHash(#[cbor(n(0), with = "minicbor::bytes")] pub [u8; 16]);

impl fmt::Display for WriteHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&types::hex(&self.0))
    }
}

/// Hashes the writes as they are made.
pub(crate) struct Hashing {
    last: WriteHash,
    /// Input that is not hashed yet: one large piece costs far less than many small ones.
    pending: Vec<u8>,
    /// The input before that, if the entry has more than fits into `pending`.
    earlier: Option<XxHash3_128>,
    after: Vec<(LogIndex, WriteHash)>,
}

impl Hashing {
    pub(crate) fn after(last: WriteHash) -> Self {
        let mut pending = Vec::with_capacity(PENDING_BYTES_MAX);
        pending.extend_from_slice(&last.0);
        Self { last, pending, earlier: None, after: Vec::new() }
    }

    pub(crate) fn write(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.add(&(key.len() as u64).to_le_bytes());
        self.add(key);
        self.add(&value.map_or(DELETED, |value| value.len() as u64).to_le_bytes());
        self.add(value.unwrap_or_default());
    }

    #[inline]
    fn add(&mut self, bytes: &[u8]) {
        if bytes.len() <= self.pending.capacity() - self.pending.len() {
            self.pending.extend_from_slice(bytes);
        } else {
            self.flush_with(bytes);
        }
    }

    #[cold]
    fn flush_with(&mut self, bytes: &[u8]) {
        let earlier = self.earlier.get_or_insert_with(XxHash3_128::new);
        earlier.write(&self.pending);
        earlier.write(bytes);
        self.pending.clear();
    }

    /// An entry has ended.
    pub(crate) fn end(&mut self, index: LogIndex) {
        let hash = match self.earlier.take() {
            None => XxHash3_128::oneshot(&self.pending),
            Some(mut earlier) => {
                earlier.write(&self.pending);
                earlier.finish_128()
            }
        };
        self.last = WriteHash(hash.to_be_bytes());
        self.pending.clear();
        self.pending.extend_from_slice(&self.last.0);
        self.after.push((index, self.last));
    }

    /// The hash after the last entry.
    pub(crate) fn last(&self) -> WriteHash {
        self.last
    }

    /// The hashes after each entry of this session.
    pub(crate) fn take(&mut self) -> Vec<(LogIndex, WriteHash)> {
        core::mem::take(&mut self.after)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    type Write = (&'static [u8], Option<&'static [u8]>);

    #[test]
    fn every_write_counts_in_its_place() {
        let run = |writes: &[Write]| {
            let mut hashing = Hashing::after(WriteHash::default());
            writes.iter().for_each(|(key, value)| hashing.write(key, *value));
            hashing.end(LogIndex(1));
            hashing.last()
        };
        let writes: [&[Write]; 8] = [
            &[],
            &[(b"a", Some(b"b"))],
            &[(b"a", Some(b""))],
            &[(b"a", None)],
            &[(b"ab", Some(b""))],
            &[(b"a", Some(b"b")), (b"c", Some(b"d"))],
            &[(b"c", Some(b"d")), (b"a", Some(b"b"))],
            &[(b"a", Some(b"bc")), (b"", Some(b"d"))],
        ];
        for (at, one) in writes.iter().enumerate() {
            for other in &writes[..at] {
                assert_ne!(run(one), run(other), "{one:?} {other:?}");
            }
        }
    }

    proptest! {
        #[test]
        fn buffering_does_not_change_the_hash(
            lengths in prop::collection::vec(prop_oneof![0..40_usize, 0..6_000_usize], 0..12),
        ) {
            let mut hashing = Hashing::after(WriteHash::default());
            for entry in 1..3 {
                let mut plain = XxHash3_128::new();
                plain.write(&hashing.last().0);
                for length in &lengths {
                    let value: Vec<u8> = (0..=250).cycle().take(*length).collect();
                    hashing.write(b"key", Some(&value));
                    let lengths = [3, value.len() as u64].map(u64::to_le_bytes);
                    for piece in [&lengths[0][..], b"key", &lengths[1], &value] {
                        plain.write(piece);
                    }
                }
                hashing.end(LogIndex(entry));
                prop_assert_eq!(hashing.last().0, plain.finish_128().to_be_bytes());
            }
        }
    }

    /// Stored and compared between nodes of different builds.
    #[test]
    fn it_stays_as_it_is() {
        let mut hashing = Hashing::after(WriteHash::default());
        hashing.write(b"key", Some(b"value"));
        hashing.end(LogIndex(1));
        hashing.write(b"key", None);
        hashing.end(LogIndex(2));
        let found: Vec<_> =
            hashing.take().iter().map(|(_, hash)| alloc::format!("{hash}")).collect();
        // Computed with xxhash's own library from the same bytes.
        let expected = ["8736efb3f8e7cb1075f0a9acb5eaa3a2", "6aa521beaad4eb42e56e0cdf3758652a"];
        assert_eq!(found, expected);
    }
}
