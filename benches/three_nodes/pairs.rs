//! What an intent costs three nodes, compared with an older build in interleaved pairs.
//!
//! Each measurement stores the same number of intents in a new cluster. It ends when the nodes have
//! flushed them, so that no build looks cheaper by leaving work for later.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::future::try_join_all;

use crate::Options;
use crate::callers::{Batches, Submits};
use crate::gates::Gates;
use crate::load::{Caller, Numbers};
use crate::machine::Ticks;
use crate::numbers::{median, quotient_up};
use crate::run::build_of;

const CALLERS: u16 = 256;

/// Without load for this long, a node has flushed its state.
const REST: Duration = Duration::from_millis(3_500);

const NS_PER_TICK: u64 = 10_000_000;
const TABLE_BYTES: &str = "gate_rocksdb_sst_bytes{database=\"state\"}";

#[derive(Debug, Clone, Copy)]
enum Load {
    Submits,
    Batches,
}

/// The cost of one intent.
#[derive(Debug, Clone, Copy)]
struct Cost {
    /// Of all nodes.
    processor_ns: u64,
    /// Of the state of one node.
    disk_bytes: u64,
}

/// Measures both builds in each round, and prints the median ratios.
pub(crate) async fn run(options: &Options, before: &Path) -> Result<()> {
    println!("before       {}", build_of(before)?);
    for (load, goal) in [(Load::Submits, "0.55"), (Load::Batches, "0.45")] {
        match load {
            Load::Submits => println!("\nsubmits of {CALLERS} callers"),
            Load::Batches => {
                println!("\nbatches of {}, {} callers", options.batch, options.batchers);
            }
        }
        let (mut thousandths, mut disk) = (Vec::new(), Vec::new());
        for round in 0..options.rounds {
            let old = async || measure(options, "before", before, load).await;
            let new = async || measure(options, "now", &options.place.gate, load).await;
            let (old, new) = if round % 2 == 0 {
                (old().await?, new().await?)
            } else {
                let new = new().await?;
                (old().await?, new)
            };
            println!("  pair {}: {}", round + 1, quotient_up(new.processor_ns, old.processor_ns));
            thousandths.push((new.processor_ns * 1_000).div_ceil(old.processor_ns.max(1)));
            disk.push(new.disk_bytes);
        }
        let (ratio, disk) = (quotient_up(median(&thousandths), 1_000), median(&disk));
        println!("  median: {ratio} of the processor time (the goal is {goal}), {disk} B of disk");
    }
    Ok(())
}

async fn measure(options: &Options, name: &str, gate: &Path, load: Load) -> Result<Cost> {
    let home = options.place.home("pair-")?;
    let (gates, numbers) = (Gates::start(gate, home.path()), Numbers::default());
    gates.prove(&numbers, 1).await.context("the gate cannot be measured")?;
    let (leader, processes) = (gates.leader().await, gates.processes());
    let (ticks, began) = (Ticks::read(&processes), Instant::now());
    let intents = match load {
        Load::Submits => {
            let mut callers = gates.submits(leader, CALLERS).await?;
            if options.minimal {
                callers.iter_mut().for_each(Submits::prefer_minimal);
            }
            call(callers, &numbers, options.intents).await?
        }
        Load::Batches => {
            let mut callers = gates.batches(leader, options.batchers, options.batch).await?;
            if options.minimal {
                callers.iter_mut().for_each(Batches::prefer_minimal);
            }
            call(callers, &numbers, options.intents / options.batch).await? * options.batch
        }
    };
    let per_second = u128::from(intents) * 1_000 / began.elapsed().as_millis().max(1);
    tokio::time::sleep(REST).await;
    let (spent, _) = Ticks::read(&processes).since(&ticks);
    let cost = Cost {
        processor_ns: spent * NS_PER_TICK / intents.max(1),
        disk_bytes: gates.metric(leader, TABLE_BYTES)?.div_ceil(intents.max(1)),
    };
    let us = cost.processor_ns.div_ceil(1_000);
    println!("    {name:<6} {us} us and {} B for each intent, {per_second}/s", cost.disk_bytes);
    Ok(cost)
}

/// Makes at least this many calls in a closed loop, and returns their number.
async fn call(callers: Vec<impl Caller>, numbers: &Numbers, calls: u64) -> Result<u64> {
    let each = calls.div_ceil(u64::try_from(callers.len())?.max(1));
    let start = |mut caller: _| {
        let numbers = numbers.clone();
        tokio::spawn(async move {
            for _ in 0..each {
                Caller::call(&mut caller, numbers.next()).await?;
            }
            Ok(each)
        })
    };
    try_join_all(callers.into_iter().map(start)).await?.into_iter().sum()
}
