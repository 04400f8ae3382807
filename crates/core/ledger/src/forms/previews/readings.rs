//! The commands, events and rows of previews, which have the target's current values of the records
//! that an intent would change.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::Facts;
use types::{AgentId, Digest, ExecutionId, IntentId, LogIndex, LogTime, OverwrittenField, Reason};

use crate::forms::intents::events::Judgement;
use crate::forms::previews::effect::EffectSummary;

/// Which reading of a target's rows something belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Reading {
    /// The executor's own epoch; refused once another one began.
    #[n(0)]
    pub epoch: LogIndex,
    /// For which intent.
    #[n(1)]
    pub intent: IntentId,
    /// For which revision of it.
    #[n(2)]
    pub revision: u32,
    /// Its number: one more than that of the last that ended.
    #[n(3)]
    pub number: u32,
}

/// See [`crate::forms::Command::KeepRows`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepRows {
    /// Of which reading.
    #[n(0)]
    pub reading: Reading,
    /// Which chunk, from 0.
    #[n(1)]
    pub chunk: u32,
    /// Encoded [`crate::forms::previews::TargetRows`].
    #[cbor(n(2), with = "minicbor::bytes")]
    pub rows: Vec<u8>,
}

/// See [`crate::forms::Command::KeepEffect`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepEffect {
    /// The intent that is being written.
    #[n(0)]
    pub intent: IntentId,
    /// The attempt that writes it; refused once that has ended.
    #[n(1)]
    pub execution: ExecutionId,
    /// Which chunk, from 0. The first one replaces all that were kept before.
    #[n(2)]
    pub chunk: u32,
    /// Encoded [`crate::forms::previews::TargetRows`].
    #[cbor(n(3), with = "minicbor::bytes")]
    pub rows: Vec<u8>,
}

/// See [`crate::forms::Command::EndReading`].
#[derive(Debug, Clone, PartialEq, Encode, Decode)]
pub struct EndReading {
    /// Which.
    #[n(0)]
    pub reading: Reading,
    /// What the chunks hold; `None` if the target could not be read.
    #[n(1)]
    pub rows: Option<RowsRead>,
    /// Why it could not.
    #[n(2)]
    pub fault: Option<String>,
    /// Facts that were taken with these rows in view.
    #[n(3)]
    pub facts: Option<Facts>,
    /// The fault lies in the intent's statement, which no approval can make run; from feature level
    /// 16 on.
    #[cbor(n(4), skip_if = "types::codec::is_false")]
    pub is_invalid: bool,
    /// The fault may pass, so the reading is retried; from feature level 18 on.
    #[cbor(n(5), skip_if = "types::codec::is_false")]
    pub may_pass: bool,
}

/// What happens to previews and rollbacks.
#[derive(Debug, Clone, PartialEq)]
pub enum PreviewEvent {
    /// An intent is to be rolled back.
    RollbackBegan {
        /// The intent.
        intent: IntentId,
        /// Its rollback.
        rollback: IntentId,
        /// Who asks for it.
        by: AgentId,
        /// Under which name.
        name: String,
    },
    /// The target is to be read again: on request, or (without a leaf) because it is another one.
    RowsWanted {
        /// For which intent.
        intent: IntentId,
        /// What may follow.
        wanted: RowsWanted,
        /// Who, under which name.
        by: Option<(AgentId, String)>,
    },
    /// A part of the target's rows. No leaf: the reading has one when it ends.
    RowsKept {
        /// For which intent.
        intent: IntentId,
        /// Which reading.
        number: u32,
        /// Which part of it.
        chunk: u32,
        /// Encoded [`crate::forms::previews::TargetRows`].
        rows: Vec<u8>,
    },
    /// The target was read, or could not be.
    RowsRead {
        /// For which intent.
        intent: IntentId,
        /// The reading.
        row: Box<PreviewRow>,
        /// What policy says now; `None` of what was decided before.
        judgement: Option<Box<Judgement>>,
    },
    /// A passing fault has stopped a reading, and the earlier one stays. The next reading has the
    /// same number.
    Postponed {
        /// For which intent.
        intent: IntentId,
        /// What follows.
        retry: PreviewRetry,
        /// What people are told of it.
        reason: Box<Reason>,
    },
}

/// The target's rows are not those that were decided on: nothing was written.
#[derive(Debug, Clone, PartialEq)]
pub struct Drifted {
    /// What.
    pub intent: IntentId,
    /// Under which order.
    pub execution: ExecutionId,
    /// Which fields differ.
    pub why: Option<String>,
    /// What may follow once they are read again.
    pub wanted: RowsWanted,
    /// What a statement changed before it was rolled back.
    pub measured: Option<String>,
}

/// The state of the reading of a target's rows for an intent. There is none before the first
/// request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct PreviewRow {
    /// Which reading it is, from 1; 0 before the first has ended.
    #[n(0)]
    pub number: u32,
    /// The revision that it was read for.
    #[n(1)]
    pub revision: u32,
    /// When it ended.
    #[n(2)]
    pub at: Option<LogTime>,
    /// What was read; `None` if nothing could be.
    #[n(3)]
    pub rows: Option<RowsRead>,
    /// Why nothing could be read.
    #[n(4)]
    pub fault: Option<String>,
    /// A newer reading is pending.
    #[n(5)]
    pub wanted: Option<RowsWanted>,
    /// The target refused to be read when the intent was to be carried out: it would refuse the
    /// write too.
    #[cbor(n(6), skip_if = "types::codec::is_false")]
    pub is_refused: bool,
    /// The executor's report of the rows that the intent's statement changed before it was rolled
    /// back for exceeding its ceiling. Later readings of the same statement include them.
    #[cbor(n(7), skip_if = "Option::is_none")]
    pub measured: Option<String>,
    /// A person or a standing approval has decided with this reading in view; from feature level 13
    /// on.
    #[cbor(n(8), skip_if = "types::codec::is_false")]
    pub is_voted_on: bool,
    /// The gate reads again, and people can decide meanwhile; from feature level 18 on.
    #[cbor(n(9), skip_if = "Option::is_none")]
    pub retry: Option<PreviewRetry>,
}

/// A reading that is retried after a passing fault.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PreviewRetry {
    /// What may follow once the target answers.
    #[n(0)]
    pub wanted: RowsWanted,
    /// The latest fault that was recorded.
    #[n(1)]
    pub why: String,
    /// How many were recorded.
    #[n(2)]
    pub failures: u32,
}

/// A reading that a newer one or a revision has replaced; from feature level 13 on.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct EarlierPreview {
    /// The reading as it ended.
    #[n(0)]
    pub(crate) row: PreviewRow,
    /// The number of the reading whose chunks have its rows. Equal rows are stored once.
    #[n(1)]
    pub(crate) stored_as: u32,
}

/// Who waits for a reading, and its possible consequences.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct RowsWanted {
    /// Policy may allow the intent once it has seen the rows; else people decide.
    #[n(0)]
    pub may_allow: bool,
    /// The decision is void: it is another revision, whatever is read.
    #[n(1)]
    pub is_void: bool,
}

/// The rows of one reading, in chunks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct RowsRead {
    /// How many.
    #[n(0)]
    pub chunks: u32,
    /// SHA-256 over the digests of the chunks.
    #[n(1)]
    pub digest: Digest,
    /// What the intent would change in them.
    #[n(2)]
    pub counts: DiffCounts,
}

/// What an intent would change in the rows of its target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct DiffCounts {
    /// Records of the intent.
    #[n(0)]
    pub records: u64,
    /// Those of them that the target does not have.
    #[n(1)]
    pub unknown: u64,
    /// Those of which a field would change.
    #[n(2)]
    pub changed_records: u64,
    /// Fields that would have another value.
    #[n(3)]
    pub changed_fields: u64,
    /// Those of them that have a value and would have none.
    #[n(4)]
    pub cleared_fields: u64,
    /// The gate could not count all values of a statement, so more fields may change or be cleared;
    /// from feature level 18 on.
    #[cbor(n(5), skip_if = "types::codec::is_false")]
    pub is_incomplete: bool,
}

/// A chunk of a write's effect, as it is previewed or as it was measured.
///
/// A preview has a row for each record of the intent, in their order, or one chunk with a sample of
/// a statement's rows. A measurement has every row that a statement wrote, or the records in which
/// the target changed fields by itself.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct TargetRows {
    /// Which record the first of them is for, from 0.
    #[n(0)]
    pub first: u64,
    /// The rows.
    #[n(1)]
    pub rows: Vec<TargetRow>,
    /// The tables that a statement affects, its own first; empty for records.
    #[cbor(n(2), skip_if = "Vec::is_empty")]
    pub tables: Vec<AffectedTable>,
    /// Present in the first chunk, except in a preview of records.
    #[n(3)]
    pub summary: Option<Box<EffectSummary>>,
}

/// How many rows of one table a statement affects. Once approved, this is the table's ceiling.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct AffectedTable {
    /// `schema.table`, quoted where SQL needs it.
    #[n(0)]
    pub name: String,
    /// Inserted, updated and deleted rows together.
    #[n(1)]
    pub rows: u64,
    /// The number comes from a run that was rolled back, and not from a query.
    #[n(2)]
    pub is_measured: bool,
    /// A digest of the rows as they were previewed, if a second reading can be compared with it.
    #[cbor(n(3), skip_if = "Option::is_none")]
    pub fingerprint: Option<Digest>,
    /// The fingerprint, or the statement itself, determines exactly which rows change.
    #[cbor(n(4), skip_if = "types::codec::is_false")]
    pub is_identified: bool,
}

impl AffectedTable {
    /// Keeps only the number of rows, and forgets which ones they are.
    pub fn forget_rows(&mut self) {
        (self.fingerprint, self.is_identified) = (None, false);
    }
}

impl TargetRows {
    /// The rows that a statement affects in all tables; `None` for records.
    #[must_use]
    pub fn affected(&self) -> Option<u64> {
        self.tables.iter().map(|table| table.rows).reduce(u64::saturating_add)
    }

    /// The fields in which a statement replaces values, if its preview has looked for them.
    #[must_use]
    pub fn overwritten(&self) -> Option<&[OverwrittenField]> {
        self.summary.as_ref()?.statement.as_ref()?.overwritten.as_deref()
    }
}

/// The images of one record around a write.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct TargetRow {
    /// The id, as the intent names it. That of a composite key is a JSON list of texts.
    #[n(0)]
    pub id: String,
    /// The fields that the write sets or changes, or all that it deletes, as a JSON object; `None`
    /// where there is no such record.
    #[n(1)]
    pub before: Option<String>,
    /// Digest over all that the target returned of it, where nothing of that may change.
    #[n(2)]
    pub whole: Option<Digest>,
    /// The SQL text of the values that `before` does not express, as a JSON object; from feature
    /// level 16 on.
    #[n(3)]
    pub literals: Option<String>,
    /// The fields after the write; `None` for a deleted row, and where the payload has them.
    #[n(4)]
    pub after: Option<String>,
    /// Like `literals`, for `after`.
    #[n(5)]
    pub after_literals: Option<String>,
}

impl TargetRow {
    /// The size of its texts.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let texts = [&self.before, &self.literals, &self.after, &self.after_literals];
        texts.into_iter().flatten().chain([&self.id]).map(String::len).sum()
    }
}

impl PreviewRow {
    /// The rows, if they are those that the intent in this revision is about.
    #[must_use]
    pub fn standing(&self, revision: u32) -> Option<&RowsRead> {
        self.rows.as_ref().filter(|_| self.revision == revision && self.wanted.is_none())
    }

    /// What may follow the next reading, which is pending or a retry; `None` if none is due.
    pub(crate) fn due(&self) -> Option<RowsWanted> {
        self.wanted.or(self.retry.as_ref().map(|retry| retry.wanted))
    }

    /// Whether the next reading takes the place of one that a passing fault has stopped.
    pub(crate) fn awaits_first_rows(&self) -> bool {
        self.retry.is_some() && self.rows.is_none()
    }
}

/// Why an intent is held until its target's rows are read.
pub const PREVIEW_PENDING: &str = "preview_pending";

/// Why an intent is held whose target could not be read.
pub(crate) const PREVIEW_FAILED: &str = "preview_failed";
