//! Executed writes, from the submit to the recorded outcome: three nodes compared with an outbox in
//! PostgreSQL with two synchronous standbys, and with three nodes of Restate.
//!
//! `cargo bench --workspace --bench executed -- --help` lists the options. Each measurement starts
//! a new system, so that none pays for another's background work. Promise: a run fails unless every
//! write reached the target exactly once, and ratios are rounded against the gate.
#![allow(clippy::print_stdout, reason = "its output is what it is for")]

#[path = "common/callers.rs"]
mod callers;
#[path = "executed/gate.rs"]
mod gate;
#[path = "common/gates.rs"]
mod gates;
#[path = "common/http.rs"]
mod http;
#[path = "common/load.rs"]
mod load;
#[path = "common/machine.rs"]
mod machine;
#[path = "common/numbers.rs"]
mod numbers;
#[path = "executed/outbox.rs"]
mod outbox;
#[path = "common/postgres_server.rs"]
mod postgres_server;
#[path = "common/process.rs"]
mod process;
#[path = "executed/restate.rs"]
mod restate;
#[path = "common/run.rs"]
mod run;
#[path = "executed/steady.rs"]
mod steady;
#[allow(clippy::unwrap_used, reason = "shared with the tests, where it is allowed")]
#[path = "../tests/support/mod.rs"]
mod support;
#[path = "executed/target.rs"]
mod target;
#[path = "executed/timing.rs"]
mod timing;

use std::collections::BTreeMap;
use std::fmt;
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::{Parser, ValueEnum, value_parser};
use tokio::runtime::Builder;

use crate::machine::Machine;
use crate::numbers::{quotient_down, quotient_up};
use crate::outbox::Duties;
use crate::timing::Figures;

/// Compares the writes that three nodes execute with an outbox in PostgreSQL and with Restate.
#[derive(Debug, Parser)]
pub(crate) struct Options {
    /// Writes of each measurement, after a tenth as many to warm up
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u64).range(10..=500_000))]
    writes: u64,
    /// Rounds; the order of the measurements is reversed from one to the next
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// Callers that submit writes
    #[arg(long, default_value_t = 64, value_parser = value_parser!(u16).range(1..=256))]
    callers: u16,
    /// Simultaneous calls that each system may make to the target
    #[arg(long, default_value_t = 64, value_parser = value_parser!(u16).range(1..=256))]
    concurrency: u16,
    /// Rows that a worker of the outbox claims at once; each number is measured
    #[arg(long, value_delimiter = ',', default_values_t = [1, 16, 64])]
    claims: Vec<u16>,
    /// Frozen intents of another destination
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u64).range(1..))]
    frozen: u64,
    /// Writes that the gate and the outbox have stored before their steady state is measured
    #[arg(long, default_value_t = 1_000_000)]
    stored: u64,
    /// Writes of a round in the steady state; Restate's rounds have a sixth as many
    // The default takes about as long as a window lasts, or longer.
    #[arg(long, default_value_t = 60_000, value_parser = value_parser!(u64).range(1..))]
    round_writes: u64,
    /// Makes only one of the comparisons
    #[arg(long)]
    only: Option<Comparison>,
    #[command(flatten)]
    place: run::CommonArgs,
    #[command(flatten)]
    restate: Option<restate::Programs>,
}

#[derive(Debug, Clone, Copy, PartialEq, ValueEnum)]
enum Comparison {
    /// Writes a second in the steady state, against an outbox and Restate with the same duties
    Steady,
    /// The steady state of the gate alone
    Gate,
    /// Writes a second of a new cluster, against the plain outbox
    Outbox,
    /// Processor time, against accepted intents and beside frozen ones
    Cost,
}

/// What is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Case {
    Accepted,
    BesideFrozen,
    Executed,
    Outbox { claim_rows: u16 },
    Restate,
}

fn main() -> ExitCode {
    let options = Options::parse();
    // The outbox's workers run in this process. Like the nodes, they may use every core.
    run::to_the_end(&mut Builder::new_multi_thread(), run(&options))
}

async fn run(options: &Options) -> Result<()> {
    for &claim_rows in &options.claims {
        ensure!(
            options.concurrency.is_multiple_of(claim_rows),
            "workers with {claim_rows} rows each cannot make {} calls at once; choose --claims \
             that divide --concurrency",
            options.concurrency
        );
    }
    if options.restate.is_some() {
        // Restate comes last, so its own check would fail only after minutes.
        restate::require_only_loopback()?;
    }
    let Options { writes, callers, concurrency, place, .. } = options;
    println!("machine      {}", Machine::of(place.home("executed-")?.path())?);
    println!("build        {}", place.build()?);
    println!("load         {writes} writes, {callers} callers, {concurrency} calls at once");
    println!("times        processor time for each write; `bench` is the callers, the target and");
    println!(
        "             the outbox's workers, `service` is the code that Restate's servers call,"
    );
    println!("             and `other` is the rest of the machine");
    if matches!(options.only, None | Some(Comparison::Outbox | Comparison::Cost)) {
        compare_new_systems(options).await?;
    }
    if matches!(options.only, None | Some(Comparison::Steady | Comparison::Gate)) {
        compare_steady_states(options).await?;
    }
    Ok(())
}

async fn compare_new_systems(options: &Options) -> Result<()> {
    let (mut cases, Options { rounds, frozen, .. }) = (cases(options), options);
    let mut series = BTreeMap::<Case, Vec<Figures>>::new();
    for round in 1..=*rounds {
        println!("\nround {round} of {rounds}");
        for &case in &cases {
            let figures = measure(options, case).await.context(case)?;
            println!("  {case:<26}{figures}");
            series.entry(case).or_default().push(figures);
        }
        cases.reverse();
    }
    println!("\nmedian of {rounds} rounds (ratios are rounded against the gate)");
    let medians = series.iter().map(|(case, rounds)| (*case, Figures::median(rounds)));
    print_summary(&medians.collect(), *frozen);
    Ok(())
}

/// Filling a system takes minutes, so all of its rounds follow each other.
async fn compare_steady_states(options: &Options) -> Result<()> {
    let Options { stored, rounds, frozen, place, .. } = options;
    println!("\nsteady state of the gate, with {stored} stored writes");
    let of_gate = gate::steady(options, place.home("executed-")?.path()).await?;
    let mut medians = BTreeMap::from([(Case::Executed, Figures::median(&of_gate))]);
    if options.only != Some(Comparison::Gate) {
        medians.append(&mut measure_other_steady_states(options).await?);
    }
    println!("\nsteady state, median of {rounds} rounds (ratios are rounded against the gate)");
    print_summary(&medians, *frozen);
    Ok(())
}

async fn measure_other_steady_states(options: &Options) -> Result<BTreeMap<Case, Figures>> {
    let (mut medians, Options { stored, place, .. }) = (BTreeMap::new(), options);
    for &claim_rows in &options.claims {
        let (case, home) = (Case::Outbox { claim_rows }, place.home("executed-")?);
        println!("\nsteady state of the {case}, with {stored} stored writes");
        let of_outbox = outbox::executed(options, home.path(), claim_rows, Duties::Steady).await?;
        medians.insert(case, Figures::median(&of_outbox));
    }
    if let Some(programs) = &options.restate {
        println!("\nsteady state of Restate, in a new cluster");
        let of_restate =
            restate::steady(options, programs, place.home("executed-")?.path()).await?;
        medians.insert(Case::Restate, Figures::median(&of_restate));
    }
    Ok(medians)
}

fn cases(options: &Options) -> Vec<Case> {
    let mut cases = vec![Case::Executed];
    if options.only != Some(Comparison::Outbox) {
        cases.extend([Case::Accepted, Case::BesideFrozen]);
    }
    if options.only != Some(Comparison::Cost) {
        cases.extend(options.claims.iter().map(|&claim_rows| Case::Outbox { claim_rows }));
    }
    cases.sort_unstable();
    cases
}

async fn measure(options: &Options, case: Case) -> Result<Figures> {
    let home = options.place.home("executed-")?;
    match case {
        Case::Accepted => gate::accepted(options, home.path()).await,
        Case::BesideFrozen => gate::executed(options, home.path(), options.frozen).await,
        Case::Executed => gate::executed(options, home.path(), 0).await,
        Case::Outbox { claim_rows } => {
            let rounds = outbox::executed(options, home.path(), claim_rows, Duties::Plain).await?;
            Ok(Figures::median(&rounds))
        }
        Case::Restate => unreachable!("Restate is measured only in the steady state"),
    }
}

fn print_summary(medians: &BTreeMap<Case, Figures>, frozen: u64) {
    for (case, figures) in medians {
        println!("  {case:<26}{figures}");
    }
    println!("\nevery executed write reached the target exactly once");
    let gate = &medians[&Case::Executed];
    for (case, other) in medians {
        match case {
            Case::Executed => {}
            Case::Accepted => println!(
                "processor time, executed / accepted: {}",
                quotient_up(gate.servers_ns, other.servers_ns)
            ),
            Case::BesideFrozen => println!(
                "processor time, beside {frozen} frozen intents / beside none: {}",
                quotient_up(other.servers_ns, gate.servers_ns)
            ),
            Case::Outbox { .. } | Case::Restate => println!(
                "writes a second, gate / {case}: {}",
                quotient_down(gate.per_second, other.per_second)
            ),
        }
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Accepted => f.pad("gate, only accepted"),
            Self::BesideFrozen => f.pad("gate, beside frozen"),
            Self::Executed => f.pad("gate"),
            Self::Outbox { claim_rows } => f.pad(&format!("outbox with claims of {claim_rows}")),
            Self::Restate => f.pad("Restate"),
        }
    }
}
