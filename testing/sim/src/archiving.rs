//! The archive of a run: its bucket, and what the nodes record about it.
//!
//! Invariant: the newest state of any node refers only to objects that exist.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use gate::Gate;
use ledger::forms::Fault;
use ledger::forms::archive::{IntentSegment, ObjectRef, SEAL_ALIGNMENT};
use ledger::query::{Read, archive as catalog};
use parking_lot::Mutex;
use replica::Replica;
use types::{IntentId, NamespaceId};

use crate::faulty_bucket::{FaultyBucket, Odds};

const ODDS: Odds = Odds { writes: 70, reads: 400, answers_late: true };

/// About the time that it takes to read an object back and to record it.
const RECORDED_WITHIN: Duration = Duration::from_millis(40);

/// More than any run has.
const SEGMENTS_MAX: usize = 10_000;

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct Archive {
    pub(crate) bucket: FaultyBucket,
    seen: Arc<Mutex<Seen>>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct ArchiveCounts {
    pub(crate) leader_changes: u64,
    /// Faults that hit the leader while it stored, read back or recorded an object.
    pub(crate) interrupted_uploads: u64,
    pub(crate) seals: u64,
    /// Segments that got their first object.
    pub(crate) moves: u64,
    /// Recalls from a segment that was not yet waiting for a rewrite.
    pub(crate) recalls: u64,
    pub(crate) rewrites: u64,
    /// Replaced objects that have left the bucket.
    pub(crate) deletions: u64,
}

#[derive(Default)]
struct Seen {
    /// Weak, so that a crash still closes the node's files.
    replicas: BTreeMap<u64, Weak<Replica>>,
    term: u64,
    leader: u64,
    /// The highest entry that any node has applied.
    index: u64,
    step: u64,
    stale_segments: usize,
    segments: BTreeMap<IntentId, IntentSegment>,
    replaced: Vec<String>,
    counts: ArchiveCounts,
}

impl Archive {
    pub(crate) fn new(seed: u64) -> Self {
        let seen = Seen { leader: 1, ..Seen::default() };
        Self { bucket: FaultyBucket::new(seed, ODDS), seen: Arc::new(Mutex::new(seen)) }
    }

    pub(crate) fn settings(&self, readable: bool) -> archive::Settings {
        let bucket = Arc::new(self.bucket.clone());
        let mut settings = archive::Settings::new(bucket, Duration::from_secs(2));
        // This is less than the backup's retention, so that the backup decides what may go.
        settings.keep_replaced = Some(Duration::from_secs(1));
        (settings.leaves_max, settings.intents_max) = (SEAL_ALIGNMENT, 16);
        settings.readable = readable;
        settings
    }

    /// Follows a node's state for as long as the node runs.
    pub(crate) async fn observe(self, node: u64, replica: Arc<Replica>, gate: Arc<Gate>) {
        self.seen.lock().replicas.insert(node, Arc::downgrade(&replica));
        let mut progress = gate.log().progress();
        while progress.changed().await.is_ok() {
            let mut seen = self.seen.lock();
            if let Some(term) = gate.leading_term().filter(|term| *term > seen.term) {
                seen.counts.leader_changes += u64::from(seen.leader != node);
                (seen.term, seen.leader) = (term, node);
            }
            let read =
                |state: &dyn Read, index: Option<u64>| seen.update(state, index.unwrap_or(0));
            // The node's disk may have failed.
            if let Ok(Ok(objects)) = replica.state().with_view(read) {
                self.assert_stored(&objects, "the ledger");
            }
        }
    }

    pub(crate) fn assert_stored(&self, objects: &[ObjectRef], state: &str) {
        for ObjectRef { name, .. } in objects {
            assert!(self.bucket.contains(name), "{state} refers to {name}, which is missing");
        }
    }

    /// `None` unless the node runs.
    pub(crate) fn replica(&self, node: u64) -> Option<Arc<Replica>> {
        self.seen.lock().replicas.get(&node)?.upgrade()
    }

    /// The node that was elected last.
    pub(crate) fn leader(&self) -> u64 {
        self.seen.lock().leader
    }

    /// The last id of the newest segment.
    pub(crate) fn end(&self) -> IntentId {
        self.seen.lock().segments.last_key_value().map_or(IntentId(0), |(last, _)| *last)
    }

    pub(crate) fn is_uploading(&self, now: Duration) -> bool {
        now < self.bucket.last_upload_ends() + RECORDED_WITHIN
    }

    pub(crate) fn count_fault(&self, node: u64, now: Duration) {
        let interrupts = node == self.leader() && self.is_uploading(now);
        self.seen.lock().counts.interrupted_uploads += u64::from(interrupts);
    }

    pub(crate) fn counts(&self) -> ArchiveCounts {
        let seen = self.seen.lock();
        let deleted = seen.replaced.iter().filter(|name| !self.bucket.contains(name));
        ArchiveCounts { deletions: deleted.count() as u64, ..seen.counts }
    }
}

/// All objects that a state refers to.
pub(crate) fn objects(state: &dyn Read) -> Result<Vec<ObjectRef>, Fault> {
    let sealed = catalog::audit_segments(state, 0, SEGMENTS_MAX)?.into_iter();
    let moved = intent_segments(state)?.into_iter().filter_map(|segment| segment.object);
    Ok(sealed.map(|segment| segment.object).chain(moved).collect())
}

fn intent_segments(state: &dyn Read) -> Result<Vec<IntentSegment>, Fault> {
    catalog::intent_segments(state, NamespaceId::DEFAULT, IntentId(0), SEGMENTS_MAX)
}

impl Seen {
    /// If this state has a newer catalog, counts the changes and returns all its objects.
    fn update(&mut self, state: &dyn Read, index: u64) -> Result<Vec<ObjectRef>, Fault> {
        if index <= self.index {
            return Ok(Vec::new());
        }
        self.index = index;
        let (head, stale) = (catalog::state(state)?, catalog::stale(state, SEGMENTS_MAX)?.len());
        if (head.step, stale) == (self.step, self.stale_segments) {
            return Ok(Vec::new());
        }
        (self.step, self.stale_segments) = (head.step, stale);
        self.counts.seals = head.sealed_to / SEAL_ALIGNMENT;
        for new in intent_segments(state)? {
            let old = self.segments.remove(&new.last);
            let was_stale = old.as_ref().is_some_and(|old| old.has_stale_copies);
            self.counts.recalls += u64::from(new.has_stale_copies && !was_stale);
            match old.and_then(|old| old.object) {
                None => self.counts.moves += u64::from(new.object.is_some()),
                Some(old) if Some(&old) != new.object.as_ref() => {
                    self.counts.rewrites += 1;
                    self.replaced.push(old.name);
                }
                Some(_) => {}
            }
            self.segments.insert(new.last, new);
        }
        tracing::info!(index, head.step, head.sealed_to, stale, "the archive has changed");
        objects(state)
    }
}
