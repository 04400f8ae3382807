//! Three regions of one continent: what a submit at the leader costs in round trips, and how long
//! the others need when the leader's region is cut off.
//!
//! Each node has a network namespace, and every message between nodes is delayed. It needs root;
//! `cargo bench --workspace --bench regions -- --help` lists the options. Promise: a run in which a
//! promise of the gate was broken, or a goal missed, fails.
#![allow(clippy::print_stdout, reason = "its output is what it is for")]

#[allow(clippy::unwrap_used, reason = "shared with the tests, where it is allowed")]
#[path = "../tests/support/mod.rs"]
mod support;

#[path = "common/callers.rs"]
mod callers;
#[path = "common/http.rs"]
mod http;
#[path = "common/load.rs"]
mod load;
#[path = "common/numbers.rs"]
mod numbers;
#[path = "common/run.rs"]
mod run;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use callers::Submits;
use clap::Parser;
use load::{Numbers, Window};
use numbers::{median, quotient_up};
use support::ground;
use support::history::Faults;
use support::load::{Load, listed, send_again};
use support::regions::{NODES, Regions};

/// The goal for the median time from a cut to the first success.
const FAILOVER_MS_MAX: u64 = 2_500;
/// The goal for the median submit of the most callers, in hundredths of a round trip.
const SUBMIT_PERCENT_MAX: u64 = 130;
const CALLERS: [u16; 3] = [1, 4, 64];
/// Pairs of clients in each region while regions are cut off, and their interval.
const PAIRS: usize = 4;
const EVERY: Duration = Duration::from_millis(40);
/// Answered keys between two cuts.
const ANSWERS_BETWEEN: usize = 200;

/// Measures three nodes with slow links between them.
#[derive(Debug, Parser)]
struct Options {
    /// How often the leader's region is cut off
    #[arg(long, default_value_t = 15, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    cuts: u32,
    /// The delay of a link in each direction, in milliseconds
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=250))]
    delay_ms: u64,
    /// `cluster.profile` of the nodes
    #[arg(long, default_value = "continental")]
    profile: String,
    /// How long submits are measured for each number of callers
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    #[command(flatten)]
    place: run::CommonArgs,
}

fn main() -> ExitCode {
    let options = Options::parse();
    if let Some(ended) = ground::enter(&std::env::args_os().skip(1).collect::<Vec<_>>()) {
        return ended;
    }
    // The load has a thread of its own: the main one waits for processes.
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    run::to_the_end(runtime.worker_threads(1), run(&options))
}

async fn run(options: &Options) -> Result<()> {
    let home = options.place.home("regions-")?;
    let Options { cuts, delay_ms, profile, .. } = options;
    println!("three regions on this machine, {delay_ms} ms each way, profile {profile}");
    println!("build        {}\n", options.place.build()?);
    let one_way = Duration::from_millis(*delay_ms);
    let regions = Regions::start(&options.place.gate, home.path(), profile, one_way).await;

    let (mut times, faults) = cut_all(&regions, *cuts).await;
    times.sort_unstable();
    let failover_ms = median(&times);
    println!("from a cut of the leader's region to the first new success, ms: {times:?}");
    println!("  median {failover_ms} ms; the goal: {FAILOVER_MS_MAX} ms");
    println!("keys         {faults}\n");
    ensure!(faults.is_empty(), "a promise was broken");

    let round_trip_ns = 2 * delay_ms * 1_000_000;
    let submit_ns = submit_all(&regions, options.seconds, round_trip_ns).await?;
    let goal = quotient_up(SUBMIT_PERCENT_MAX, 100);
    println!("  the goal for the last: {goal} round trips");
    let is_fast = submit_ns * 100 <= round_trip_ns * SUBMIT_PERCENT_MAX;
    ensure!(is_fast && failover_ms <= FAILOVER_MS_MAX, "nothing was lost, and a goal was missed");
    println!("\nnothing was lost, doubled or left undecided");
    Ok(())
}

/// Cuts the leader's region off under load from all regions; returns the times in milliseconds.
async fn cut_all(regions: &Regions, cuts: u32) -> (Vec<u64>, Faults) {
    // Both keys of a pair stay in their region, so that they wait together for it to return.
    let pair = |node| [regions.agent(&[node]), regions.agent(&[node])];
    let mut load = Load::start(NODES.repeat(PAIRS).into_iter().map(pair).collect(), EVERY);
    let mut times = Vec::new();
    for _ in 0..cuts {
        load.answers(ANSWERS_BETWEEN).await;
        let (leader, _) = regions.whole().await;
        let cut = Instant::now();
        regions.hosts[&leader].isolate();
        load.mark(cut);
        let took = load.first_success().await;
        times.push(u64::try_from(took.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX));
        regions.hosts[&leader].heal();
        regions.whole().await;
    }
    let mut asked = load.stop().await;
    let (leader, _) = regions.whole().await;
    send_again(&[regions.agent(&[leader])], &mut asked).await;
    (times, Faults::of(&asked, &listed(&regions.admin(&[leader])).await))
}

/// Closed loops at the leader; returns the median of the last, in nanoseconds.
async fn submit_all(regions: &Regions, seconds: u64, round_trip_ns: u64) -> Result<u64> {
    let (leader, _) = regions.whole().await;
    let (numbers, mut median_ns) = (Numbers::default(), 0);
    println!("submits at the leader");
    for count in CALLERS {
        let mut callers = Vec::new();
        for _ in 0..count {
            callers.push(Submits::open(regions.http(leader), &regions.agent_key).await?);
        }
        let phase = load::closed(&mut callers, Window::of_seconds(1, seconds), &numbers).await?;
        let (per_second, quantiles) = (phase.per_second(), phase.latencies.quantiles());
        median_ns = quantiles.p50_ns;
        let trips = quotient_up(median_ns, round_trip_ns);
        println!("  {count:>2} callers: {trips} round trips; {per_second}/s, {quantiles}");
    }
    Ok(median_ns)
}
