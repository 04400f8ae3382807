//! What an intent costs three nodes, compared with an older build in interleaved pairs.
//!
//! Each measurement stores the same number of intents in a new cluster. It ends when the nodes have
//! flushed them, so that no build looks cheaper by leaving work for later.

use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result};

use crate::Options;
use crate::callers::{Batches, Submits};
use crate::gates::{FLUSHED_AFTER, Gates};
use crate::load::{Numbers, counted};
use crate::machine::{NS_PER_TICK, Ticks};
use crate::numbers::{median, quotient_down, quotient_up};
use crate::run::build_of;

const CALLERS: u16 = 256;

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
    per_second: u64,
}

/// Measures both builds in each round, and prints the median ratios.
pub(crate) async fn run(options: &Options, before: &Path) -> Result<()> {
    println!("before       {}", build_of(before)?);
    for load in [Load::Submits, Load::Batches] {
        match load {
            Load::Submits => println!("\nsubmits of {CALLERS} callers"),
            Load::Batches if options.batchers == 0 => continue,
            Load::Batches => {
                println!("\nbatches of {}, {} callers", options.batch, options.batchers);
            }
        }
        let (mut thousandths, mut rates, mut disk) = (Vec::new(), Vec::new(), Vec::new());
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
            rates.push(new.per_second * 1_000 / old.per_second.max(1));
            disk.push(new.disk_bytes);
        }
        let (ratio, disk) = (quotient_up(median(&thousandths), 1_000), median(&disk));
        let rate = quotient_down(median(&rates), 1_000);
        println!("  median: {ratio} of the processor time, {rate} of intents/s, {disk} B of disk");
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
            counted(&mut callers, &numbers, options.intents).await?
        }
        Load::Batches => {
            let mut callers = gates.batches(leader, options.batchers, options.batch).await?;
            if options.minimal {
                callers.iter_mut().for_each(Batches::prefer_minimal);
            }
            counted(&mut callers, &numbers, options.intents / options.batch).await? * options.batch
        }
    };
    let per_second = intents * 1_000 / u64::try_from(began.elapsed().as_millis())?.max(1);
    tokio::time::sleep(FLUSHED_AFTER).await;
    let (spent, _) = Ticks::read(&processes).since(&ticks);
    let cost = Cost {
        processor_ns: spent * NS_PER_TICK / intents.max(1),
        disk_bytes: gates.metric(leader, TABLE_BYTES)?.div_ceil(intents.max(1)),
        per_second,
    };
    let us = cost.processor_ns.div_ceil(1_000);
    println!("    {name:<6} {us} us and {} B for each intent, {per_second}/s", cost.disk_bytes);
    Ok(cost)
}
