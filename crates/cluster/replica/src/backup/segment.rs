//! The stored form of a segment: log entries, and a catalog that describes the whole backup.
//!
//! Segments are numbered from 1 without gaps, and each number is written once. The catalog of the
//! newest one is therefore the only truth, and every change to it is a compare-and-swap.

use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use types::{Digest, LogTime};

/// The first byte of a decrypted segment.
pub(super) const FORMAT: u8 = 1;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(super) struct Segment {
    #[n(0)]
    pub(super) catalog: Catalog,
    /// Consecutive entries as the log stores them, which end at the catalog's `last_index`.
    #[n(1)]
    pub(super) entries: Vec<ByteVec>,
}

impl Segment {
    pub(super) fn first_index(&self) -> u64 {
        (self.catalog.last_index + 1).saturating_sub(self.entries.len() as u64)
    }
}

/// The backup as of one segment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Catalog {
    /// The number of that segment.
    #[n(0)]
    pub(super) number: u64,
    /// When it was written.
    #[n(1)]
    pub(super) time: LogTime,
    /// The next segment continues after this entry.
    #[n(2)]
    pub(super) last_index: u64,
    /// The fingerprint of that entry, if the writer's log still had it.
    #[n(3)]
    pub(super) last_entry: Option<Digest>,
    /// The last segment that did not continue the one before it.
    #[n(4)]
    pub(super) unbroken_since: u64,
    /// The complete base backups that have not expired, oldest first.
    #[n(5)]
    pub(super) bases: Vec<Base>,
    /// The ids of the clusters from which this one was restored, directly or not.
    #[n(6)]
    pub(super) ancestors: Vec<String>,
    /// The writer's retention, which a cluster that is restored from this one respects.
    #[n(7)]
    pub(super) retention_seconds: Option<u64>,
    /// `None` if `ed34ae8` wrote it, or restored its cluster.
    #[n(8)]
    pub(super) status: Option<Status>,
}

/// Whether a cluster was in production when it wrote a segment.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(super) enum Status {
    /// It was restored, and has not taken over.
    #[n(0)]
    Copy,
    #[n(1)]
    Production {
        /// When it first took over, or 0 if it was never restored.
        #[n(0)]
        since: LogTime,
        /// The folders of the clusters that it has replaced at any time, directly or not.
        #[n(1)]
        replaced: Vec<String>,
        /// The times of all its take-overs, oldest first. Releases up to `f03a59e` leave them out,
        /// and their records stop no cluster.
        #[cbor(n(2), skip_if = "Vec::is_empty")]
        take_overs: Vec<LogTime>,
    },
}

/// A snapshot in the bucket. Part 0 is its manifest, and the other parts are pieces of its files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(super) struct Base {
    /// It contains the entries of all segments up to this one.
    #[n(0)]
    pub(super) segment: u64,
    /// Random, so that no two attempts share a name.
    #[n(1)]
    pub(super) id: u64,
    /// Its last entry.
    #[n(2)]
    pub(super) index: u64,
    /// When it was taken.
    #[n(3)]
    pub(super) time: LogTime,
    #[n(4)]
    pub(super) parts: u64,
}

impl Catalog {
    /// The newest base, if the segments lead from it to the end of the log.
    pub(super) fn current_base(&self) -> Option<Base> {
        self.bases.last().copied().filter(|base| base.segment >= self.unbroken_since)
    }

    /// Whether a base that began at this segment can still be added. Once false, it stays false.
    pub(super) fn accepts(&self, segment: u64) -> bool {
        segment >= self.unbroken_since && self.bases.iter().all(|base| base.segment < segment)
    }

    /// The folders of the clusters that this one has replaced.
    pub(super) fn replaced(&self) -> &[String] {
        match &self.status {
            Some(Status::Production { replaced, .. }) => replaced,
            _ => &[],
        }
    }

    /// The take-overs that stop the clusters which this one has replaced.
    pub(super) fn take_overs(&self) -> &[LogTime] {
        match &self.status {
            Some(Status::Production { take_overs, .. }) => take_overs,
            _ => &[],
        }
    }

    /// The base from which a restore to this time starts.
    pub(super) fn base_at(&self, time: LogTime) -> Option<Base> {
        self.bases.iter().rfind(|base| base.time <= time).copied()
    }
}

#[cfg(test)]
mod tests {
    use types::codec::{decode, encode};

    use super::*;

    #[test]
    fn segment_has_its_golden_bytes() {
        let catalog = Catalog {
            number: 1,
            time: LogTime(2),
            last_index: 3,
            last_entry: None,
            unbroken_since: 4,
            bases: vec![Base { segment: 5, id: 6, index: 7, time: LogTime(8), parts: 9 }],
            ancestors: vec!["a".into()],
            retention_seconds: Some(10),
            status: None,
        };
        let mut segment = Segment { catalog, entries: vec![vec![0xff_u8].into()] };
        assert_eq!(types::hex(&encode(&segment)), "8288010203f604818505060708098161610a8141ff");
        let production = |take_overs| Status::Production {
            since: LogTime(11),
            replaced: vec!["b".into()],
            take_overs,
        };
        for (take_overs, expected) in [
            (vec![], "8289010203f604818505060708098161610a8201820b8161628141ff"),
            (vec![LogTime(12)], "8289010203f604818505060708098161610a8201830b816162810c8141ff"),
        ] {
            segment.catalog.status = Some(production(take_overs));
            assert_eq!(types::hex(&encode(&segment)), expected);
            assert_eq!(decode::<Segment>(&encode(&segment), "segment").unwrap(), segment);
        }
    }

    #[test]
    fn older_releases_read_a_record_with_take_overs() {
        #[derive(Debug, PartialEq, Decode)]
        enum Released {
            #[n(1)]
            Production(#[n(0)] LogTime, #[n(1)] Vec<String>),
        }
        let (since, replaced) = (LogTime(1), vec!["b".to_owned()]);
        let expected = Released::Production(since, replaced.clone());
        let record = encode(&Status::Production { since, replaced, take_overs: vec![since] });
        assert_eq!(decode::<Released>(&record, "status").unwrap(), expected);
    }
}
