//! Submits to the gates: batches that fill them up, and single ones that are measured, with what
//! one costs in processor time and in the leader's log.
#![allow(dead_code, reason = "each bench uses its part of it")]

use std::time::Instant;

use anyhow::Result;

use crate::callers::Batches;
use crate::gates::Gates;
use crate::load::{Caller, Numbers};
use crate::machine::{NS_PER_TICK, Ticks};
use crate::measure::{Figures, Meter};
use crate::numbers::quotient_up;

/// Intents of one batch while it is filled up.
pub(crate) const BATCH: u64 = 500;
/// Callers that fill it up.
pub(crate) const FILLERS: u16 = 4;
/// Seconds of load before each measurement.
pub(crate) const WARM_UP_SECONDS: u64 = 2;
/// Intents between two lines of progress.
const PROGRESS_EVERY: u64 = 100_000;

/// The cost of single submits.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cost {
    pub(crate) figures: Figures,
    pub(crate) submits: u64,
    /// Processor time of all nodes for one intent.
    pub(crate) processor_ns: u64,
}

/// Submits batches until this many intents are stored.
pub(crate) async fn fill(
    callers: &mut [Batches],
    numbers: &Numbers,
    stored: &mut u64,
    intents: u64,
) -> Result<()> {
    let (began, before) = (Instant::now(), *stored);
    let count = u64::try_from(callers.len())?;
    let mut told = *stored / PROGRESS_EVERY;
    while *stored < intents {
        let calls = callers.iter_mut().map(|caller| caller.call(numbers.next()));
        futures::future::try_join_all(calls).await?;
        *stored += BATCH * count;
        if *stored / PROGRESS_EVERY > told {
            told = *stored / PROGRESS_EVERY;
            println!("  {stored} stored");
        }
    }
    let (added, took) = (*stored - before, began.elapsed().as_millis().max(1));
    if added > 0 {
        let rate = u128::from(added) * 1_000 / took;
        println!("  filled up by {count} callers with batches of {BATCH}: {rate} intents/s");
    }
    Ok(())
}

/// A closed loop of this many callers at the leader.
pub(crate) async fn measure(gates: &Gates, meter: &Meter<'_>, callers: u16) -> Result<Cost> {
    let leader = gates.leader().await;
    let mut callers = gates.submits(leader, callers).await?;
    let processes = gates.processes();
    let log = LogCount::of(gates, leader)?;
    let (ticks, first) = (Ticks::read(&processes), meter.numbers.next());
    let figures = meter.measure("writes", processes.clone(), &mut callers, None).await?;
    // Two numbers were no submits: the one taken here, and the one that the meter takes.
    let submits = meter.numbers.next() - first - 2;
    let (spent, _) = Ticks::read(&processes).since(&ticks);
    LogCount::of(gates, leader)?.print_since(&log, submits);
    let processor_ns = spent * NS_PER_TICK / submits.max(1);
    println!("  processor time of all nodes for one intent: {} us", processor_ns.div_ceil(1_000));
    Ok(Cost { figures, submits, processor_ns })
}

/// Counters of the leader's log.
struct LogCount {
    syncs: u64,
    marks: u64,
    bytes: u64,
}

impl LogCount {
    fn of(gates: &Gates, node: u64) -> Result<Self> {
        let [syncs, marks, bytes] =
            ["gate_wal_fsync_seconds_count", "gate_wal_marks_total", "gate_wal_bytes_total"]
                .map(|name| gates.metric(node, name));
        Ok(Self { syncs: syncs?, marks: marks?, bytes: bytes? })
    }

    fn print_since(&self, earlier: &Self, submits: u64) {
        let syncs = (self.syncs + self.marks) - (earlier.syncs + earlier.marks);
        println!(
            "  the leader's log for one intent: {} syncs, {} B",
            quotient_up(syncs, submits),
            (self.bytes - earlier.bytes).div_ceil(submits.max(1)),
        );
    }
}
