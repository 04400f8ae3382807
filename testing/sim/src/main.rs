//! `qgate-sim`: a cluster in one process, with network, time and disks derived from one seed.
//!
//! Promise: the same seed gives the same run, event by event; the last line has its hash.
//! Invariant: one process runs one seed, on one thread; every random number and every time that a
//! node reads comes from the seed or from simulated time.
#![forbid(unsafe_code)]

mod archiving;
mod backup;
mod canary;
mod changes;
mod clock;
mod cluster;
mod damage;
mod encryption;
mod faults;
mod faulty_bucket;
mod freezing;
mod guarded;
mod http;
mod jobs;
mod judge;
mod mistakes;
mod moves;
mod node;
mod notes;
mod one_way;
mod outage;
mod refunds;
mod shop;
mod shorten;
mod storage;
mod trace;
mod workload;

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use clap::Parser;
use failpoints::Bug;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::clock::Drift;
use crate::cluster::{Cluster, NODES, Report};
use crate::encryption::Operator;
use crate::faults::Schedule;
use crate::moves::Moves;
use crate::trace::Trace;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs a cluster of three nodes under faults, all of it from one seed.
#[derive(Debug, Parser)]
struct Args {
    /// Seed of the run, e.g. 7. Seeds from 2000000000 on test the backup and the archive
    #[arg(long, required_unless_present = "list_bugs", default_value_t = 0)]
    seed: u64,
    /// Simulated minutes, e.g. 1. Runs with an archive have a fixed length
    #[arg(long, default_value_t = 1)]
    minutes: u64,
    /// Print every event
    #[arg(long)]
    events: bool,
    /// Inject only the first N faults, e.g. 3
    #[arg(long)]
    faults: Option<u64>,
    /// Do not search for a shorter run after a violation
    #[arg(long)]
    once: bool,
    /// Plant a bug in every node, e.g. leaf-dropped
    #[arg(long, value_name = "NAME", value_parser = bug)]
    bug: Option<Bug>,
    /// List the bugs that can be planted
    #[arg(long)]
    list_bugs: bool,
}

fn main() -> ExitCode {
    let args = Args::parse();
    if args.list_bugs {
        Bug::ALL.iter().for_each(|bug| line(bug.name()));
        return ExitCode::SUCCESS;
    }
    if !args.once {
        return shorten::run(args.faults, args.events);
    }
    if let Some(bug) = args.bug {
        bug.plant();
    }
    let dir = tempfile::Builder::new().prefix("qgate-sim").tempdir_in("/dev/shm");
    let dir = dir.expect("a directory");
    // Relative paths, so that no event contains this run's directory.
    std::env::set_current_dir(dir.path()).expect("it is there");
    let trace = Trace::start(args.events);
    end_with_a_panic(args.seed, trace.clone(), dir.path().to_owned());
    // From here on randomness and clocks are simulated.
    mad_turmoil::rand::set_rng(StdRng::seed_from_u64(args.seed));
    let _clocks = mad_turmoil::time::SimClocksGuard::init();
    let mut plan = StdRng::seed_from_u64(args.seed);
    let mut sim = turmoil::Builder::new()
        .rng_seed(plan.random())
        .tick_duration(Duration::from_millis(1))
        .simulation_duration(Duration::from_secs(args.minutes * 60 + 120))
        .min_message_latency(Duration::from_micros(200))
        .max_message_latency(Duration::from_millis(5))
        .tcp_capacity(1 << 16)
        .ephemeral_ports(10_000..=65_535)
        .enable_random_order()
        .build();
    let most = args.faults.unwrap_or(u64::MAX);
    let Report { outcome, counts, coverage } = if args.seed >= storage::FIRST_SEED {
        storage::run(&mut sim, &mut plan, args.seed, most)
    } else {
        run_ordinary(&mut sim, &mut plan, &args, most)
    };
    let hash = trace.hash();
    line(&format!("{} events, {counts}", trace.count()));
    // A run with fewer faults only looks for a violation.
    let coverage = if args.faults.is_none() { coverage } else { Ok(()) };
    match outcome.and(coverage) {
        Ok(()) => {
            line(&format!("seed {} trace {hash} ok", args.seed));
            ExitCode::SUCCESS
        }
        Err(what) => {
            line(&format!("seed {} trace {hash} violation: {what}", args.seed));
            ExitCode::FAILURE
        }
    }
}

fn run_ordinary(sim: &mut turmoil::Sim<'_>, plan: &mut StdRng, args: &Args, most: u64) -> Report {
    let (drift, is_to_be_damaged) = (Drift::of(args.seed), damage::befalls(args.seed));
    let has_budgets = refunds::are_in_run(args.seed);
    let moves = Moves::of(args.seed, is_to_be_damaged);
    let mut cluster = Cluster::new(plan, drift, is_to_be_damaged, has_budgets, moves);
    cluster.backup = backup::Backup::for_seed(args.seed);
    cluster.firewalls = one_way::Firewalls::for_seed(args.seed);
    let faults_end = Duration::from_secs(args.minutes * 60);
    cluster.shop = shop::Shop::for_seed(args.seed, faults_end);
    let cluster = Rc::new(cluster);
    node::start_all(sim, &cluster, Operator::of(args.seed));
    workload::start(sim, &cluster, args.seed);
    let schedule = Schedule {
        period: Duration::from_secs(5)..faults_end,
        interval_ms: 300..5_000,
        length_ms: 50..6_000,
    };
    let outcome = faults::drive(sim, &cluster, plan, &schedule, most);
    cluster.count(|counts| counts.installs = NODES.map(cluster::installs).sum());
    let counts = cluster.counts();
    let mut coverage = counts.must_prove_something(has_budgets, guarded::are_in_run(args.seed));
    if cluster.shop.is_some() {
        coverage = coverage.and(counts.shop.must_prove_something());
    }
    Report { outcome, counts: counts.to_string(), coverage }
}

fn bug(name: &str) -> Result<Bug, String> {
    let found = Bug::ALL.into_iter().find(|bug| bug.name() == name);
    found.ok_or_else(|| "no such bug; --list-bugs names them".to_owned())
}

/// Exits in the panic hook: values that are dropped after it would panic again.
fn end_with_a_panic(seed: u64, trace: Trace, dir: PathBuf) {
    std::panic::set_hook(Box::new(move |panic| {
        let what = panic.to_string().replace('\n', " ");
        line(&format!("seed {seed} trace {} violation: {what}", trace.hash()));
        _ = std::fs::remove_dir_all(&dir);
        std::process::exit(1);
    }));
}

fn line(text: &str) {
    _ = writeln!(std::io::stdout(), "{text}");
}
