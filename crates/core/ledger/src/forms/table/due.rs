//! The schedule: what is due at a log time, so that a tick is one bounded scan.
//!
//! Submits of one entry nearly all end at the same time, so what one entry puts on the schedule for
//! the same time, namespace and kind goes into the same row, up to [`SUBJECTS_MAX`].

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use types::{Digest, IntentId, LogIndex, LogTime, NamespaceId};

use crate::forms::table::kinds::Table;
use crate::forms::table::{end_of, prefix};

/// Subjects of one row at most: a tick processes complete rows.
const SUBJECTS_MAX: usize = 64;

/// The kind of a due item. The kind's byte and the form of its subjects never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum DueKind {
    /// An intent's `expires_at`; subject: intent id.
    IntentExpiry = 1,
    /// A dedup window's end; subject: fingerprint.
    WindowEnd = 2,
    /// A kept reply; subject: request id.
    Reply = 3,
    /// A remembered header; subject: digest.
    RequestKey = 4,
    /// A bound body key; subject: digest.
    IdempotencyKey = 5,
    /// An order's `expires_at`; subject: execution id.
    OrderEnd = 6,
    /// A notification that has ended; subject: delivery id.
    DeliveryEnd = 7,
    /// The expiry of a used nonce; subject: digest.
    NonceEnd = 10,
    /// A freeze's end; subject: freeze id.
    FreezeEnd = 11,
    /// Remaining texts of a redacted intent; subject: intent id and leaf.
    Words = 40,
    /// A pruning pass over a namespace; the subject is its number.
    Pruning = 41,
    /// An expired approval link is to be deleted; subject: the hash of its token.
    LinkEnd = 42,
    /// The first reply to a submit is not needed any more.
    FirstAnswer = 43,
    /// A held intent expires soon; subject: intent id.
    Expiring = 44,
    /// More people may approve a held intent; subject: intent id.
    Escalation = 45,
    /// A rejection is no longer remembered; subject: intent id.
    Rejection = 60,
    /// A temporary namespace expires; subject: its number.
    NamespaceEnd = 48,
    /// A removed namespace has more rows; subject: its number.
    NamespaceRows = 49,
    /// Bookings of an account expire; subject: its digest.
    Account = 50,
    /// A distinct value of a budget expires; subject: its digest.
    AccountValue = 51,
    /// The removal of a dedup window; subject: fingerprint.
    WindowRemoval = 70,
    /// The removal of the request key of a submit; subject: digest and intent id.
    KeyRemoval = 71,
    /// Some row with a removal at this time has changed; the subject is one zero. It comes after
    /// the removals, so that it outlasts them if they take several ticks.
    Changed = 72,
    /// A check for early claims that are still open; the subject is one zero.
    EarlyClaims = 73,
    /// A delegation begins; subject: its id. The tick brings reads on an idle cluster to that time.
    DelegationStart = 74,
    /// The row of a run may have expired; subject: its digest.
    RunEnd = 75,
}

/// A row that a tick deletes without reading it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Removal {
    Window(Digest),
    Key(Digest),
}

impl DueKind {
    /// The kind with this byte.
    #[must_use]
    pub fn of(byte: u8) -> Option<Self> {
        [
            Self::IntentExpiry,
            Self::WindowEnd,
            Self::Reply,
            Self::RequestKey,
            Self::IdempotencyKey,
            Self::OrderEnd,
            Self::DeliveryEnd,
            Self::NonceEnd,
            Self::FreezeEnd,
            Self::Words,
            Self::Pruning,
            Self::LinkEnd,
            Self::FirstAnswer,
            Self::Expiring,
            Self::Escalation,
            Self::Rejection,
            Self::NamespaceEnd,
            Self::NamespaceRows,
            Self::Account,
            Self::AccountValue,
            Self::WindowRemoval,
            Self::KeyRemoval,
            Self::Changed,
            Self::EarlyClaims,
            Self::DelegationStart,
            Self::RunEnd,
        ]
        .into_iter()
        .find(|kind| *kind as u8 == byte)
    }

    /// Bytes of each of its subjects: a number or two, a request id, or a digest.
    #[must_use]
    pub fn subject_bytes(self) -> usize {
        match self {
            Self::IntentExpiry
            | Self::OrderEnd
            | Self::DeliveryEnd
            | Self::FreezeEnd
            | Self::Pruning
            | Self::FirstAnswer
            | Self::NamespaceEnd
            | Self::NamespaceRows
            | Self::Escalation
            | Self::DelegationStart
            | Self::Rejection
            | Self::Expiring => 8,
            Self::Reply | Self::Words => 16,
            Self::WindowEnd
            | Self::RequestKey
            | Self::IdempotencyKey
            | Self::NonceEnd
            | Self::Account
            | Self::AccountValue
            | Self::WindowRemoval
            | Self::RunEnd
            | Self::LinkEnd => 32,
            Self::KeyRemoval => 40,
            Self::Changed | Self::EarlyClaims => 1,
        }
    }
}

/// The additions of one entry to the schedule.
#[derive(Default)]
pub(crate) struct Schedule {
    subjects: BTreeMap<(LogTime, NamespaceId, DueKind), Vec<u8>>,
    /// Each with its time, and a key with its intent.
    removals: BTreeMap<(NamespaceId, Removal), (LogTime, Option<IntentId>)>,
}

impl Schedule {
    /// Adds a due item; its subject has the bytes of its kind.
    pub(crate) fn add(
        &mut self,
        at: LogTime,
        namespace: NamespaceId,
        kind: DueKind,
        subject: &[u8],
    ) {
        debug_assert_eq!(subject.len(), kind.subject_bytes(), "the form of a subject is fixed");
        self.subjects.entry((at, namespace, kind)).or_default().extend_from_slice(subject);
    }

    /// Returns whether this entry had added the expiry of the intent.
    pub(crate) fn drop_expiry(
        &mut self,
        at: LogTime,
        namespace: NamespaceId,
        id: IntentId,
    ) -> bool {
        let Some(ids) = self.subjects.get_mut(&(at, namespace, DueKind::IntentExpiry)) else {
            return false;
        };
        let id = id.0.to_be_bytes();
        let Some(place) = ids.chunks_exact(id.len()).rposition(|other| other == id) else {
            return false;
        };
        ids.drain(place * id.len()..(place + 1) * id.len());
        true
    }

    pub(crate) fn add_removal(
        &mut self,
        namespace: NamespaceId,
        removal: Removal,
        at: LogTime,
        intent: Option<IntentId>,
    ) {
        self.removals.insert((namespace, removal), (at, intent));
    }

    /// Returns whether this entry had added the removal.
    pub(crate) fn drop_removal(&mut self, namespace: NamespaceId, removal: Removal) -> bool {
        self.removals.remove(&(namespace, removal)).is_some()
    }

    /// Writes the rows of the entry, which is complete.
    pub(crate) fn end(&mut self, entry: LogIndex, mut put: impl FnMut(Vec<u8>, &[u8])) {
        for ((namespace, removal), (at, intent)) in core::mem::take(&mut self.removals) {
            let (kind, digest) = match removal {
                Removal::Window(fingerprint) => (DueKind::WindowRemoval, fingerprint),
                Removal::Key(digest) => (DueKind::KeyRemoval, digest),
            };
            let subjects = self.subjects.entry((at, namespace, kind)).or_default();
            subjects.extend(digest.0);
            subjects.extend(intent.iter().flat_map(|id| id.0.to_be_bytes()));
        }
        for ((at, namespace, kind), subjects) in core::mem::take(&mut self.subjects) {
            let rows = subjects.chunks(kind.subject_bytes() * SUBJECTS_MAX);
            for (part, row) in (0_u32..).zip(rows) {
                put(due(at, namespace, kind, entry, part), row);
            }
        }
    }
}

/// Key of the items that an entry scheduled for a time; one of several if there are many.
#[must_use]
pub fn due(
    at: LogTime,
    namespace: NamespaceId,
    kind: DueKind,
    entry: LogIndex,
    part: u32,
) -> Vec<u8> {
    let mut key = prefix(NamespaceId::CLUSTER, Table::Due);
    key.extend_from_slice(&at.0.to_be_bytes());
    key.extend_from_slice(&namespace.0.to_be_bytes());
    key.push(kind as u8);
    key.extend_from_slice(&entry.0.to_be_bytes());
    key.extend_from_slice(&part.to_be_bytes());
    key
}

/// Key of the row that marks a time as [`DueKind::Changed`].
pub(crate) fn changed_mark(at: LogTime, namespace: NamespaceId) -> Vec<u8> {
    due(at, namespace, DueKind::Changed, LogIndex(0), 0)
}

/// Everything due from `since` up to and including `now`: `from <= key < to`. Beginning after what
/// was processed spares the scan the tombstones of all earlier items.
#[must_use]
pub fn due_range(since: LogTime, now: LogTime) -> (Vec<u8>, Vec<u8>) {
    let prefix = prefix(NamespaceId::CLUSTER, Table::Due);
    let mut from = prefix.clone();
    from.extend_from_slice(&since.0.to_be_bytes());
    let to = match now.0.checked_add(1) {
        Some(after) => {
            let mut to = prefix;
            to.extend_from_slice(&after.to_be_bytes());
            to
        }
        None => end_of(&prefix),
    };
    (from, to)
}

/// Parses a due key: time, namespace, kind. `None` if it is not a due key.
#[must_use]
pub fn parse_due(key: &[u8]) -> Option<(LogTime, NamespaceId, DueKind)> {
    let at = u64::from_be_bytes(key.get(5..13)?.try_into().ok()?);
    let namespace = u32::from_be_bytes(key.get(13..17)?.try_into().ok()?);
    let kind = DueKind::of(*key.get(17)?)?;
    Some((LogTime(at), NamespaceId(namespace), kind))
}
