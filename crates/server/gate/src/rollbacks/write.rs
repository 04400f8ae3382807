//! An executed intent as an undo reads it from the ledger.

use ledger::forms::intents::Head;
use ledger::forms::previews::TargetRow;
use ledger::query::{self, Read};
use types::{Digest, IntentId, NamespaceId};

use super::account::Report;
use super::effect::{Measured, statement_rows};
use super::place::{Place, StatementTable};
use crate::errors::GateError;

/// An executed intent, with the images of its records.
pub(super) struct Write {
    pub(super) intent: IntentId,
    pub(super) place: Place,
    pub(super) order_key: Option<Digest>,
    pub(super) payload: Vec<u8>,
    /// The previewed rows of its records, or the rows that its statement wrote.
    pub(super) rows: Vec<TargetRow>,
    /// What was measured when it ran, apart from a statement's rows.
    pub(super) measured: Option<Measured>,
    pub(super) report: Report,
    pub(super) is_rollback: bool,
    pub(super) role: Role,
}

/// Why a write is part of a history.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// It is to be undone.
    Selected,
    /// It only says what was restored already.
    EarlierRollback,
    /// It stays, because it is somebody else's or cannot be undone.
    Other,
}

/// Why the gate cannot restore the records of an intent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unrestorable {
    /// It is not known to have written anything.
    NothingWritten,
    /// Its data was erased.
    Redacted,
    /// It ran a SQL statement whose rows were not kept.
    Statement {
        /// The number of rows that it changed.
        rows: u64,
        /// Why they were not kept.
        reason: String,
    },
    /// Its target has no records that the gate reads.
    NoRows,
}

impl Unrestorable {
    /// The reason as people read it.
    #[must_use]
    pub fn reason(&self) -> &str {
        match self {
            Self::NothingWritten => "it wrote nothing",
            Self::Redacted => "its data was erased",
            Self::Statement { reason, .. } => reason,
            Self::NoRows => "the gate did not read the earlier state",
        }
    }
}

impl Write {
    pub(super) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
        role: Role,
    ) -> Result<Result<Self, Unrestorable>, GateError> {
        let is_paused =
            role == Role::Selected && query::paused_order(state, namespace, head)?.is_some();
        if !head.has_written() && !is_paused {
            return Ok(Err(Unrestorable::NothingWritten));
        }
        let intent = head.id;
        let (content, payload) =
            query::content_and_payload(state, namespace, intent, head.revision)?;
        if content.redacted.is_some() {
            return Ok(Err(Unrestorable::Redacted));
        }
        let preview = query::preview(state, namespace, intent)?.unwrap_or_default();
        let Some(read) = preview.rows else { return Ok(Err(Unrestorable::NoRows)) };
        let (mut rows, mut is_statement) = (Vec::new(), false);
        for number in 0..read.chunks {
            let chunk = query::preview_rows(state, namespace, intent, preview.number, number)?;
            is_statement |= chunk.affected().is_some();
            rows.extend(chunk.rows);
        }
        let (proposal, mut measured) =
            (content.proposal, Measured::read(state, namespace, intent)?);
        let serving = query::serving(state, namespace, &proposal.destination)?;
        let mut table = StatementTable::from_proposal(&proposal);
        if is_statement {
            let takes_statements = serving.as_ref().is_some_and(|found| found.takes_statements());
            if role != Role::Other
                && let Some(reason) = statement_obstacle(measured.as_ref(), takes_statements)
            {
                let rows = statement_rows(state, namespace, head)?;
                return Ok(Err(Unrestorable::Statement { rows, reason }));
            }
            let measured = measured.get_or_insert_default();
            rows = std::mem::take(&mut measured.rows);
            table = StatementTable::from_effect(&measured.summary);
        }
        let writer = serving.as_ref().map(|found| found.writer());
        let metadata = proposal.metadata.as_deref().unwrap_or("{}");
        Ok(Ok(Self {
            intent,
            place: Place::new(&proposal.destination, writer, metadata, table.as_ref()),
            order_key: head.order_key,
            payload: payload.unwrap_or_default(),
            rows,
            measured,
            report: Report::read(state, namespace, head)?,
            is_rollback: proposal.undoes.is_some(),
            role,
        }))
    }

    pub(super) fn bytes(&self) -> usize {
        let rows = self.rows.iter().chain(self.measured.iter().flat_map(|all| &all.rows));
        let report = self.report.result.as_ref().map_or(0, String::len);
        self.payload.len() + report + rows.map(TargetRow::bytes).sum::<usize>()
    }

    pub(super) fn is_selected(&self) -> bool {
        self.role == Role::Selected
    }
}

/// Why a statement cannot be restored.
fn statement_obstacle(measured: Option<&Measured>, takes_statements: bool) -> Option<String> {
    let not_kept = || Some("the gate did not keep the rows that the statement changed".to_owned());
    let Some(Measured { summary, rows }) = measured else { return not_kept() };
    if summary.irreversible.is_some() {
        summary.irreversible.clone()
    } else if summary.statement.as_ref().is_none_or(|one| one.rows != rows.len() as u64) {
        not_kept()
    } else {
        (!takes_statements).then(|| "its destination no longer takes statements".into())
    }
}
