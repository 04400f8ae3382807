//! The audit log under load: a search by agent over a million entries, and what submits cost
//! compared with builds whose audit log did less.
//!
//! `cargo bench --workspace --bench audit -- --help` lists the options. Everything runs on
//! loopback, below one directory that is removed at the end. Promise: each figure is printed with
//! what it was measured on, and ratios are rounded against the gate.
#![allow(clippy::print_stdout, reason = "its output is what it is for")]

#[path = "audit/builds.rs"]
mod builds;
#[path = "common/callers.rs"]
mod callers;
#[path = "common/gates.rs"]
mod gates;
#[path = "common/http.rs"]
mod http;
#[path = "common/load.rs"]
mod load;
#[path = "common/machine.rs"]
mod machine;
#[path = "common/measure.rs"]
mod measure;
#[path = "common/numbers.rs"]
mod numbers;
#[path = "audit/pages.rs"]
mod pages;
#[path = "common/run.rs"]
mod run;
#[path = "common/submits.rs"]
mod submits;
#[allow(clippy::unwrap_used, reason = "shared with the tests, where it is allowed")]
#[path = "../tests/support/mod.rs"]
mod support;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::Parser;
use tokio::runtime::Builder;

use crate::load::{Numbers, Window};
use crate::machine::Machine;
use crate::measure::Meter;

/// Measures searches of the audit log, and submits compared with older builds.
#[derive(Debug, Parser)]
pub(crate) struct Options {
    /// Entries of the audit log that is searched; 0 skips the search
    #[arg(long, default_value_t = 1_000_000)]
    entries: u64,
    /// An older gate, built elsewhere, whose submits are measured too; repeatable, oldest first
    #[arg(long, value_name = "FILE")]
    before: Vec<PathBuf>,
    /// Seconds that one phase is measured
    #[arg(long, default_value_t = 5)]
    seconds: u64,
    /// Rounds; the order of what is compared changes from one to the next
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// Callers that submit
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    callers: u16,
    #[command(flatten)]
    place: run::CommonArgs,
}

fn main() -> ExitCode {
    let options = Options::parse();
    run::to_the_end(&mut Builder::new_current_thread(), run(&options))
}

async fn run(options: &Options) -> Result<()> {
    let home = options.place.home("audit-")?;
    let machine = Machine::of(home.path())?;
    println!("three nodes on this machine; the results hold for no other one");
    println!("machine      {machine}");
    println!("build        {}", options.place.build()?);
    let window = Window::of_seconds(submits::WARM_UP_SECONDS, options.seconds);
    let meter = Meter::new(&machine, Numbers::default(), window);
    if options.entries > 0 {
        pages::run(options, home.path(), &meter).await?;
    }
    if options.before.is_empty() {
        println!("\nsubmits      not measured: use --before to compare with an older build");
    } else {
        builds::run(options, home.path(), &meter).await?;
    }
    meter.print_if_not_quiet();
    Ok(())
}
