//! The rows of the archive's catalog, its commands and their event.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use types::{Digest, IntentId, LogIndex, LogTime, NamespaceId};

use crate::forms::retention::Ends;
use crate::forms::table::{self, Table};

/// Keys with their values, sorted by key.
pub type Rows = Vec<(ByteVec, ByteVec)>;

/// An object in the bucket.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct ObjectRef {
    /// Its name below the archive's URL.
    #[n(0)]
    pub name: String,
    /// The SHA-256 of its stored bytes.
    #[n(1)]
    pub hash: Digest,
    /// Its stored size.
    #[n(2)]
    pub bytes: u64,
    /// The key that encrypts it and nothing else.
    #[cbor(n(3), with = "minicbor::bytes")]
    pub key: [u8; 32],
}

/// How far archiving has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub struct ArchiveState {
    /// The number of seals and moves so far. The next one must name it.
    #[n(0)]
    pub step: u64,
    /// The leaves before this one are in audit segments.
    #[n(1)]
    pub sealed_to: u64,
    /// Everything from this time on is live. `None` until the first seal.
    #[n(2)]
    pub live_since: Option<LogTime>,
    /// The leaves before this one are in the readable export.
    #[n(3)]
    pub exported_to: u64,
    /// How often an intent has moved. A recall does not lower it.
    #[n(4)]
    pub moved: u64,
    /// The highest id that has moved, in any namespace.
    #[n(5)]
    pub highest_id: Option<IntentId>,
}

/// A range of audit leaves in the bucket. It is never replaced.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AuditSegment {
    /// Its first leaf.
    #[n(0)]
    pub from: u64,
    /// The leaf after its last.
    #[n(1)]
    pub end: u64,
    /// The time of its last leaf.
    #[n(2)]
    pub last_time: LogTime,
    /// Where it is stored.
    #[n(3)]
    pub object: ObjectRef,
}

/// A range of intent ids. Some of its intents may be live.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct IntentSegment {
    /// The namespace of its intents.
    #[n(0)]
    pub namespace: NamespaceId,
    /// Its lowest id.
    #[n(1)]
    pub first: IntentId,
    /// Its highest id.
    #[n(2)]
    pub last: IntentId,
    /// The number of moves and recalls that have changed it.
    #[n(3)]
    pub version: u64,
    /// Where its archived intents are stored, if it has any.
    #[n(4)]
    pub object: Option<ObjectRef>,
    /// The earliest end of a stored intent that is not redacted.
    #[n(5)]
    pub oldest_unredacted: Option<LogTime>,
    /// Whether the object contains intents that were recalled.
    #[n(6)]
    pub has_stale_copies: bool,
}

/// The rows and audit leaves of one intent, without the indexes that follow from them.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Bundle {
    /// The intent.
    #[n(0)]
    pub intent: IntentId,
    /// Its rows, as they were in the ledger.
    #[n(1)]
    pub rows: Rows,
}

/// See [`crate::forms::Command::Archive`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum ArchiveCommand {
    /// Records the next audit segment. It drops no row.
    #[n(0)]
    Seal {
        /// [`ArchiveState::step`], as the leader has read it.
        #[n(0)]
        step: u64,
        /// The new segment.
        #[n(1)]
        segment: AuditSegment,
        /// The slots of the orders that its leaves name.
        #[n(2)]
        order_slots: Vec<u64>,
    },
    /// Records a new or rewritten intent segment, and drops the rows of the intents that it adds.
    #[n(1)]
    Move {
        /// [`ArchiveState::step`], as the leader has read it.
        #[n(0)]
        step: u64,
        /// The segment, with the version that it replaces, or 0 if it is new.
        #[n(1)]
        segment: IntentSegment,
        /// The live intents that move, in ascending order.
        #[n(2)]
        intents: Vec<IntentId>,
        /// The digest of their bundles.
        #[n(3)]
        digest: Digest,
    },
    /// Makes intents of one segment live again. `recalls` builds these commands.
    #[n(2)]
    Recall {
        /// The segment's namespace.
        #[n(0)]
        namespace: NamespaceId,
        /// The segment's highest id.
        #[n(1)]
        last: IntentId,
        /// The hash of the object that the bundles were read from.
        #[n(2)]
        object: Digest,
        /// The intents, each after its rollbacks and undos.
        #[n(3)]
        bundles: Vec<Bundle>,
    },
    /// Advances [`ArchiveState::exported_to`].
    #[n(3)]
    Exported {
        /// The leaf after the last exported one.
        #[n(0)]
        to: u64,
    },
    /// Forgets replaced objects that have been deleted.
    #[n(4)]
    Forget {
        /// The log entries that replaced them.
        #[n(0)]
        retired: Vec<LogIndex>,
    },
}

/// See [`crate::forms::retention::RetentionEvent::Archive`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ArchiveEvent {
    /// Row writes in their order; `None` deletes.
    pub(crate) writes: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    /// Where recalled intents ended that retention has not erased.
    pub(crate) unpruned: Option<(NamespaceId, Ends)>,
    /// Whether the node's files may have redacted text, or the key of an object with such text.
    pub(crate) needs_erasure: bool,
}

impl fmt::Debug for ObjectRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ObjectRef").field("name", &self.name).finish_non_exhaustive()
    }
}

pub(crate) fn retired_key(index: LogIndex) -> Vec<u8> {
    table::with_u64(NamespaceId::CLUSTER, Table::RetiredObjects, index.0)
}

impl AuditSegment {
    pub(crate) fn key(&self) -> Vec<u8> {
        table::with_u64(NamespaceId::CLUSTER, Table::AuditSegments, self.end.saturating_sub(1))
    }

    pub(crate) fn key_in_slot(&self, slot: u64) -> Vec<u8> {
        let mut key = table::with_u64(NamespaceId::CLUSTER, Table::OrderSegments, slot);
        key.extend(self.end.saturating_sub(1).to_be_bytes());
        key
    }
}

impl IntentSegment {
    pub(crate) fn key(&self) -> Vec<u8> {
        table::with_u64(self.namespace, Table::IntentSegments, self.last.0)
    }

    pub(crate) fn stale_key(&self) -> Vec<u8> {
        let mut key = table::prefix(NamespaceId::CLUSTER, Table::StaleSegments);
        key.extend(self.namespace.0.to_be_bytes());
        key.extend(self.last.0.to_be_bytes());
        key
    }
}

/// Audit segments end at multiples of this, so the hashes of later leaves need no sealed one.
pub const SEAL_ALIGNMENT: u64 = 256;
