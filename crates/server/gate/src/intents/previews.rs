//! Previews: what an intent would change, read by the executor for people and policy.
//!
//! Invariant: facts about a target's rows are extracted from rows that are stored in the log.

use ledger::forms::previews::{
    AffectedTable, DiffCounts, EndReading, KeepRows, PreviewRow, Reading, RowsRead, TargetRow,
    TargetRows,
};
use ledger::forms::{Command, Refusal, Reply, RequestKey};
use ledger::query;
use payload_views::diff::{needs_row, record_changes};
use serde_json::{Map, Value};
use types::codec::encode;
use types::{Digest, IntentId, LogIndex, NamespaceId, Operation};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::attempts::Attempts;
use crate::intents::open_intent::Answers;
use crate::people::caller::{Caller, CommandReply};

/// The result of reporting a reading.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Read {
    /// It was accepted.
    Kept,
    /// It is no longer needed.
    Void,
    /// Another executor has taken over; this one must stop.
    EpochOver,
}

impl Gate {
    /// The next reading of an intent's rows; `None` if the intent does not exist here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn next_reading(
        &self,
        epoch: LogIndex,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Reading>, GateError> {
        let (found, _) = self.look(|state, _| {
            let head = query::head(state, namespace, intent)?;
            Ok((head, query::next_preview_number(state, namespace, intent)?))
        })?;
        let (head, number) = found;
        Ok(head.map(|head| Reading { epoch, intent, revision: head.revision, number }))
    }

    /// The state of an intent's preview.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn preview(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<PreviewRow>, GateError> {
        Ok(self.look(|state, _| Ok(query::preview(state, namespace, intent)?))?.0)
    }

    /// All rows of a reading.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn preview_rows(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
        (number, chunks): (u32, u32),
    ) -> Result<Vec<TargetRow>, GateError> {
        let read = self.look(|state, _| {
            Ok(query::all_preview_rows(state, namespace, intent, number, chunks)?)
        });
        Ok(read?.0)
    }

    /// The tables that a statement affects by a reading; none for records.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn affected_tables(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
        number: u32,
    ) -> Result<Vec<AffectedTable>, GateError> {
        let read =
            self.look(|state, _| Ok(query::preview_rows(state, namespace, intent, number, 0)?));
        Ok(read?.0.tables)
    }

    /// Stores a chunk of rows and returns its digest.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn keep_rows(
        &self,
        namespace: NamespaceId,
        reading: Reading,
        chunk: u32,
        rows: &TargetRows,
    ) -> Result<(Read, Digest), GateError> {
        let rows = encode(rows);
        let digest = Digest::of(&rows);
        let command = Command::KeepRows(Box::new(KeepRows { reading, chunk, rows }));
        let answer = self.without_key(namespace, command).await?;
        Ok((became(&answer.reply), digest))
    }

    /// Ends a reading: policy judges the intent again with these rows.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn end_reading(
        &self,
        namespace: NamespaceId,
        reading: Reading,
        read: Result<RowsRead, String>,
    ) -> Result<Read, GateError> {
        let (rows, fault) = match read {
            Ok(rows) => (Some(rows), None),
            Err(why) => (None, Some(why)),
        };
        let end =
            EndReading { reading, rows, fault, facts: None, is_invalid: false, may_pass: false };
        self.end_with_facts(namespace, end).await
    }

    /// Ends a reading that a passing fault has stopped, so that it is retried.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn postpone_reading(
        &self,
        namespace: NamespaceId,
        reading: Reading,
        why: String,
    ) -> Result<Read, GateError> {
        let (fault, may_pass) = (Some(why), true);
        let end =
            EndReading { reading, rows: None, fault, facts: None, is_invalid: false, may_pass };
        self.end_with_facts(namespace, end).await
    }

    async fn end_with_facts(
        &self,
        namespace: NamespaceId,
        end: EndReading,
    ) -> Result<Read, GateError> {
        let EndReading { reading, rows, .. } = end;
        let mut attempts = Attempts::default();
        loop {
            let chunks = rows.map(|rows| (reading.number, rows.chunks));
            // A failed reading has facts only if the ledger has asked for them.
            let facts = if chunks.is_some() || attempts.needs_facts {
                self.facts_with(namespace, reading.intent, chunks, Answers::Stored).await?
            } else {
                None
            };
            let end = EndReading { facts, ..end.clone() };
            let answer = self.without_key(namespace, Command::EndReading(Box::new(end))).await?;
            if attempts.is_judged(&answer)? {
                return Ok(became(&answer.reply));
            }
        }
    }

    /// Ends a reading which has shown that the intent's statement can never run.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn refuse_statement(
        &self,
        namespace: NamespaceId,
        reading: Reading,
        why: String,
    ) -> Result<Read, GateError> {
        let (fault, is_invalid, may_pass) = (Some(why), true, false);
        let end = EndReading { reading, rows: None, fault, facts: None, is_invalid, may_pass };
        Ok(became(&self.without_key(namespace, Command::EndReading(Box::new(end))).await?.reply))
    }

    /// Requests a new reading of the target for a reviewer.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn ask_for_rows(
        &self,
        caller: &Caller,
        intent: IntentId,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, request_key, Command::AskForRows(intent)).await
    }
}

fn became(reply: &Reply) -> Read {
    match reply {
        Reply::Done => Read::Kept,
        Reply::Refused(Refusal::EpochOver) => Read::EpochOver,
        _ => Read::Void,
    }
}

/// Counts the changes of one record; `before` is `None` if the record does not exist. For a
/// rollback `wrote` has the values to replace; fields that others have changed since do not count.
pub fn count_changes(
    counts: &mut DiffCounts,
    (operation, set): (Operation, &Map<String, Value>),
    before: Option<&Map<String, Value>>,
    wrote: Option<&Map<String, Value>>,
) {
    counts.records += 1;
    if before.is_none() && needs_row(operation, wrote.is_some()) {
        counts.unknown += 1;
        return;
    }
    let (mut changed, mut cleared) = (0, 0);
    let changes = record_changes(operation, set, wrote, before);
    for (change, _) in changes.iter().filter(|(_, stays)| !stays) {
        changed += 1;
        cleared += u64::from(change.clears);
    }
    counts.changed_records += u64::from(changed > 0);
    counts.changed_fields += changed;
    counts.cleared_fields += cleared;
}
