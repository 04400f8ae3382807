//! What a write was measured to do: the executor keeps it in the ledger, and undos read it.

use ledger::forms::execution::OrderRow;
use ledger::forms::intents::Head;
use ledger::forms::previews::{EffectSummary, KeepEffect, TargetRow, TargetRows};
use ledger::forms::{Command, Reply};
use ledger::query::{self, Read};
use types::codec::encode;
use types::{IntentId, NamespaceId};

use super::account::{Account, Report};
use crate::errors::GateError;
use crate::handle::Gate;

/// All chunks of a measured effect.
#[derive(Default)]
pub(super) struct Measured {
    pub(super) summary: EffectSummary,
    pub(super) rows: Vec<TargetRow>,
}

impl Measured {
    pub(super) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Self>, GateError> {
        let mut measured: Option<Self> = None;
        for number in 0.. {
            let Some(chunk) = query::effect_chunk(state, namespace, intent, number)? else { break };
            let all = measured.get_or_insert_default();
            all.rows.extend(chunk.rows);
            if let Some(summary) = chunk.summary {
                all.summary = *summary;
            }
        }
        Ok(measured)
    }
}

/// The summary of what an intent did, if it has written something and that was measured.
///
/// # Errors
/// Fails if the ledger cannot be read.
pub fn effect_summary(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<EffectSummary>, ledger::forms::Fault> {
    if !head.has_written() {
        return Ok(None);
    }
    let first = query::effect_chunk(state, namespace, head.id, 0)?;
    Ok(first.and_then(|chunk| chunk.summary).map(|summary| *summary))
}

/// The rows that a statement has changed in all tables or, until it has run, those of its preview.
///
/// # Errors
/// Fails if the ledger cannot be read.
pub fn statement_rows(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<u64, ledger::forms::Fault> {
    if head.has_written() {
        let report = Report::read(state, namespace, head)?;
        if report.is_final && report.result.is_some() {
            return Ok(Account::new(&report).records);
        }
    }
    let preview = query::preview(state, namespace, head.id)?;
    Ok(preview.and_then(|row| row.rows).map_or(0, |rows| rows.counts.records))
}

impl Gate {
    /// The number of chunks that earlier attempts have kept of an intent's effect.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn effect_chunks(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<u32, GateError> {
        Ok(self.look(|state, _| Ok(query::effect_chunks(state, namespace, intent)?))?.0)
    }

    /// Stores a chunk of what an attempt does. Returns false if that attempt has ended.
    ///
    /// # Errors
    /// [`GateError`]: it must be sent again.
    pub async fn keep_effect(
        &self,
        namespace: NamespaceId,
        order: &OrderRow,
        chunk: u32,
        rows: &TargetRows,
    ) -> Result<bool, GateError> {
        let keep =
            KeepEffect { intent: order.intent, execution: order.id, chunk, rows: encode(rows) };
        let answer = self.without_key(namespace, Command::KeepEffect(Box::new(keep))).await?;
        Ok(answer.reply == Reply::Done)
    }
}
