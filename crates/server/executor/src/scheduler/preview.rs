//! Reading what an intent would change: from its target into the log, chunk by chunk.
//!
//! People and policy decide with these rows in view, the write is made only over rows that are
//! still the same, and a rollback puts them back.
//! Invariant: a chunk is committed before the next one is read, so that a target with many rows
//! takes no more memory than one with few.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use gate::rollbacks::StatementTable;
use gate::{Gate, GateError, Read, Work, count_changes};
use ledger::forms::previews::{DiffCounts, Reading, RowsRead, TargetRow, TargetRows};
use tokio::time::{sleep, timeout};
use types::limits::{ROWS_AT_A_TIME, ROWS_BYTES_MAX, ROWS_CHUNK_BYTES, SQL_TRANSACTION_MS_MAX};
use types::{Connector, Destination, Digest, IntentId, NamespaceId, Operation, Phase};

use crate::connectors::records::{Current, Fault, Record, Refused, place, records, refused};
use crate::connectors::retry::pause;
use crate::connectors::{self, Reader};
use crate::material::material;
use crate::scheduler::attempt::{AttemptResult, LeaderTerm, NOT_READY, REPORT_AGAIN_AFTER};
use crate::scheduler::breakers::HealthSignal;
use crate::scheduler::spans;
use crate::slots::Slots;

/// The failures of one preview that are recorded, since a target may vary its error with each try.
const RECORDED_FAILURES_MAX: u32 = 20;

/// Why a reading was not completed.
enum Stopped {
    /// The target cannot be read, now or ever.
    Fault(Fault),
    /// It is no longer needed.
    Void,
}

impl From<Fault> for Stopped {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}

impl LeaderTerm {
    /// Reads the rows that an intent would change, and completes its reading.
    pub(crate) async fn read_rows(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> AttemptResult {
        match self.try_to_read(namespace, intent).await {
            Ok(after) => after,
            Err(error) => {
                tracing::debug!(%intent, %error, "its rows are not read yet; retrying");
                AttemptResult::Later(0)
            }
        }
    }

    async fn try_to_read(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<AttemptResult, GateError> {
        let reading = self.gate.next_reading(self.epoch, namespace, intent)?;
        let work = self.gate.work(namespace, intent)?;
        let serving = self.serving(namespace, intent)?;
        let (Some(reading), Some(work)) = (reading, work) else { return Ok(AttemptResult::Done) };
        let preview = self.gate.preview(namespace, intent)?;
        let retry = preview.filter(|row| row.wanted.is_none()).and_then(|row| row.retry);
        let connector = serving.as_ref().map_or(&Connector::Worker, |serving| serving.writer());
        let table = StatementTable::from_proposal(&work.content.proposal);
        let connector = &*StatementTable::writer(table.as_ref(), connector);
        let mut span = spans::preview(&work);
        let slots = match &serving {
            Some(destination) => self.slots.get(&work.namespace_name, destination, u16::MAX),
            None => Arc::new(Slots::new(1)),
        };
        // The scheduler paces a retry, which must not keep a slot while it waits.
        let tries_max = if retry.is_some() { 0 } else { self.context.retries.tries_max };
        let rows = self.rows_with_patience(&work, connector, &slots, reading, tries_max);
        let rows = spans::within(span.context(), rows);
        let rows = rows.await.inspect_err(|_| span.fail("preview_failed"));
        let is_held = work.head.phase == Phase::Held;
        let waits =
            || serving.as_deref().is_some_and(|found| self.gate.waits_if_unreachable(found));
        // It may be large, and policy is about to read its payload again.
        drop((span, work));
        let void = match retry {
            Some(_) => AttemptResult::Unread(Duration::ZERO),
            None => AttemptResult::Later(NOT_READY),
        };
        let (ended, result) = match rows {
            Ok(rows) => {
                (self.gate.end_reading(namespace, reading, Ok(rows)).await?, AttemptResult::Done)
            }
            Err(Stopped::Void) => return Ok(void),
            Err(Stopped::Fault(fault)) if is_held && fault.is_passing() => {
                let result = AttemptResult::Unread(fault.retry_after());
                let why = connectors::short(fault.into_why());
                tracing::info!(%intent, why, "its preview cannot be read now");
                // An outage must not fill the log.
                if retry.is_some_and(|retry| {
                    retry.why == why || retry.failures >= RECORDED_FAILURES_MAX
                }) {
                    return Ok(result);
                }
                (self.gate.postpone_reading(namespace, reading, why).await?, result)
            }
            Err(Stopped::Fault(Fault::Refused(refusal)))
                if !(refusal.is_unauthorized && waits()) =>
            {
                (self.end_refused(namespace, reading, refusal).await?, AttemptResult::Done)
            }
            Err(Stopped::Fault(fault)) => {
                self.wait_for_target(namespace, intent, serving.as_deref(), fault).await;
                return Ok(AttemptResult::Later(NOT_READY));
            }
        };
        match ended {
            Read::EpochOver => self.over.store(true, Ordering::Release),
            Read::Void => return Ok(void),
            Read::Kept => {}
        }
        Ok(result)
    }

    /// Ends a reading that a retry would not change.
    async fn end_refused(
        &self,
        namespace: NamespaceId,
        reading: Reading,
        Refused { why, is_invalid, .. }: Refused,
    ) -> Result<Read, GateError> {
        if is_invalid {
            return self.gate.refuse_statement(namespace, reading, connectors::short(why)).await;
        }
        self.gate.end_reading(namespace, reading, Err(why)).await
    }

    /// An allowed intent waits until its rows can be read, and may open the circuit breaker.
    async fn wait_for_target(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
        serving: Option<&Destination>,
        fault: Fault,
    ) {
        let is_down = fault.is_unreachable();
        let why = fault.into_why();
        tracing::info!(%intent, why, "its rows cannot be read now; retrying later");
        let waits = |found: &&Destination| {
            self.gate.waits_if_unreachable(found)
                || matches!(found.writer(), Connector::Postgres(_))
        };
        if let Some(destination) = serving.filter(waits).filter(|_| is_down) {
            self.meters.target_unreachable();
            let signal = HealthSignal::Unavailable(connectors::short(why), Duration::ZERO);
            self.note_health(namespace, destination, signal).await;
        }
    }

    /// Retries temporary failures.
    async fn rows_with_patience(
        &self,
        work: &Work,
        connector: &Connector,
        slots: &Slots,
        reading: Reading,
        tries_max: u32,
    ) -> Result<RowsRead, Stopped> {
        let within = Duration::from_millis(SQL_TRANSACTION_MS_MAX);
        let (mut tries, _slot) = (0, slots.take().await);
        loop {
            let read = timeout(within, self.rows(work, connector, slots, reading)).await;
            let slow = || Fault::Later { why: "the target timed out".into() };
            let read = read.unwrap_or_else(|_| Err(slow().into()));
            // Reviewers learn of rejected credentials at once, but a write outlasts their rotation.
            let may_pass = matches!(&read, Err(Stopped::Fault(fault))
                if fault.may_pass() || (fault.is_unreachable() && work.head.phase != Phase::Held));
            if !may_pass || tries >= tries_max || !self.is_current() {
                return read;
            }
            sleep(pause(self.context.retries.first_pause, tries)).await;
            tries += 1;
        }
    }

    async fn rows(
        &self,
        work: &Work,
        connector: &Connector,
        slots: &Slots,
        reading: Reading,
    ) -> Result<RowsRead, Stopped> {
        let material = material(work);
        let (connector, namespace) = (connectors::of(connector), work.namespace_name.as_str());
        let mut keeping = PreviewWriter::new(&self.gate, work, reading);
        let last = self.gate.preview(work.namespace, work.head.id).map_err(|_| Stopped::Void)?;
        let measured = last.as_ref().and_then(|last| last.measured.as_deref());
        let counted = connector.preview_statement(&self.context, (namespace, &material), measured);
        if let Some(chunk) = counted.await? {
            keeping.counts = statement_counts(&chunk);
            keeping.chunk = chunk;
            self.keep(&mut keeping).await?;
            return Ok(keeping.read());
        }
        let mut records = records(&material.payload).map_err(refused)?;
        records.iter_mut().for_each(|record| record.is_rollback = keeping.puts_back);
        let reader = Reader { namespace, intent: work.head.id, material: &material, slots };
        let current = connector.preview(&self.context, reader, &records).await?;
        let mut chunks = records.chunks(ROWS_AT_A_TIME);
        while let Some(some) = chunks.next() {
            let rows = if chunks.len() > 0 { current.of(some) } else { current.of_last(some) };
            for (record, row) in some.iter().zip(rows.await?) {
                keeping.take(record, row)?;
                if keeping.bytes >= ROWS_CHUNK_BYTES {
                    self.keep(&mut keeping).await?;
                }
            }
        }
        drop(current);
        self.keep(&mut keeping).await?;
        Ok(keeping.read())
    }

    /// Commits a chunk, with as many retries as it takes.
    async fn keep(&self, keeping: &mut PreviewWriter<'_>) -> Result<(), Stopped> {
        loop {
            match keeping.keep().await {
                Ok(Read::Kept) => return Ok(()),
                Ok(Read::Void) => return Err(Stopped::Void),
                Ok(Read::EpochOver) => {
                    self.over.store(true, Ordering::Release);
                    return Err(Stopped::Void);
                }
                Err(error) => tracing::debug!(%error, "rows are not committed yet; retrying"),
            }
            if !self.is_current() {
                return Err(Stopped::Void);
            }
            sleep(REPORT_AGAIN_AFTER).await;
        }
    }
}

fn statement_counts(preview: &TargetRows) -> DiffCounts {
    let records = preview.affected().unwrap_or_default();
    let statement = preview.summary.as_ref().and_then(|summary| summary.statement.as_ref());
    let is_counted =
        preview.overwritten().is_some_and(|all| all.iter().all(|field| field.changes.is_some()));
    DiffCounts {
        records,
        unknown: 0,
        changed_records: records,
        changed_fields: statement.map_or(0, |one| one.changed_fields),
        cleared_fields: statement.map_or(0, |one| one.cleared_fields),
        is_incomplete: records > 0 && !is_counted,
    }
}

/// Rows that were read and are being committed.
struct PreviewWriter<'g> {
    gate: &'g Gate,
    namespace: NamespaceId,
    reading: Reading,
    chunk: TargetRows,
    /// Of the chunk.
    bytes: usize,
    bytes_in_all: usize,
    digests: Vec<Digest>,
    counts: DiffCounts,
    /// It is a rollback.
    puts_back: bool,
}

impl<'g> PreviewWriter<'g> {
    fn new(gate: &'g Gate, work: &Work, reading: Reading) -> Self {
        Self {
            gate,
            namespace: work.namespace,
            reading,
            chunk: TargetRows::default(),
            bytes: 0,
            bytes_in_all: 0,
            digests: Vec::new(),
            counts: DiffCounts::default(),
            puts_back: work.content.proposal.undoes.is_some(),
        }
    }

    fn take(&mut self, record: &Record, row: Current) -> Result<(), Fault> {
        if row.found && record.operation == Operation::Insert && !self.puts_back {
            let record = place(usize::try_from(self.counts.records).unwrap_or(usize::MAX), record);
            return Err(refused(format!("{record}: the target already has such a row")));
        }
        let before = row.found.then(|| row.before.values());
        let wrote = record.said_before.as_ref().filter(|_| self.puts_back);
        let wrote = wrote.and_then(|reported| serde_json::from_str(reported.get()).ok());
        let asked = (record.operation, &record.set.values());
        count_changes(&mut self.counts, asked, before.as_ref(), wrote.as_ref());
        let before = row.found.then(|| row.before.text());
        let literals = row.literals;
        let row =
            TargetRow { id: row.id, before, whole: row.whole, literals, ..Default::default() };
        self.bytes += row.bytes();
        self.bytes_in_all += row.bytes();
        if self.bytes_in_all > ROWS_BYTES_MAX {
            let mib = ROWS_BYTES_MAX >> 20;
            return Err(refused(format!("its rows hold more than {mib} MiB")));
        }
        self.chunk.rows.push(row);
        Ok(())
    }

    async fn keep(&mut self) -> Result<Read, GateError> {
        if self.chunk.rows.is_empty() && self.chunk.tables.is_empty() {
            return Ok(Read::Kept);
        }
        let chunk = u32::try_from(self.digests.len()).unwrap_or(u32::MAX);
        let kept = self.gate.keep_rows(self.namespace, self.reading, chunk, &self.chunk).await?;
        if kept.0 == Read::Kept {
            let first = self.chunk.first + self.chunk.rows.len() as u64;
            self.chunk = TargetRows { first, ..TargetRows::default() };
            self.bytes = 0;
            self.digests.push(kept.1);
        }
        Ok(kept.0)
    }

    /// What the committed chunks hold.
    fn read(&self) -> RowsRead {
        let parts: Vec<&[u8]> = self.digests.iter().map(|digest| &digest.0[..]).collect();
        let chunks = u32::try_from(self.digests.len()).unwrap_or(u32::MAX);
        RowsRead { chunks, digest: Digest::of_parts(&parts), counts: self.counts }
    }
}
