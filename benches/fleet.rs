//! A fleet of quiet agents on three nodes: their latency alone, and next to loud ones.
//!
//! `cargo bench --workspace --bench fleet -- --help` lists the options. No quota is set. Quiet
//! agents submit by the clock, whatever the answers take; loud ones as fast as they are answered.
#![allow(clippy::print_stdout, reason = "its output is what it is for")]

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
#[path = "common/numbers.rs"]
mod numbers;
#[path = "common/run.rs"]
mod run;
#[allow(clippy::unwrap_used, reason = "shared with the tests, where it is allowed")]
#[path = "../tests/support/mod.rs"]
mod support;

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use client::Request;
use serde_json::json;
use tokio::runtime::Builder;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use crate::callers::{Batches, Submits};
use crate::gates::Gates;
use crate::http::HttpConnection;
use crate::load::{Caller, Numbers};
use crate::machine::Machine;
use crate::numbers::{Latencies, quotient_up};

/// Connections of the loud agent.
const CONNECTIONS: usize = 50;
/// Agents that send batches, and the lines of each.
const BATCHES: (usize, u64) = (4, 100);

/// Measures quiet agents next to loud ones.
#[derive(Debug, Parser)]
struct Options {
    /// Quiet agents
    #[arg(long, default_value_t = 1_000)]
    agents: usize,
    /// Their submits per second, together
    #[arg(long, default_value_t = 100)]
    rate: u32,
    /// Seconds of a phase
    #[arg(long, default_value_t = 10)]
    seconds: u32,
    /// How often the phases alternate
    #[arg(long, default_value_t = 3)]
    rounds: u32,
    #[command(flatten)]
    place: run::CommonArgs,
}

/// The name of each phase, and the bytes of the loud agent's payloads if it has loud agents.
const PHASES: [(&str, Option<usize>); 3] =
    [("alone", None), ("small bodies and batches", Some(0)), ("100 KB and batches", Some(100_000))];

struct Fleet {
    nodes: Vec<SocketAddr>,
    quiet: Vec<String>,
    loud: Vec<String>,
    numbers: Numbers,
}

fn main() -> ExitCode {
    let options = Options::parse();
    run::to_the_end(&mut Builder::new_current_thread(), run(&options))
}

async fn run(options: &Options) -> Result<()> {
    let home = options.place.home("fleet-")?;
    println!("three nodes on this machine; the results hold for no other one");
    println!("machine      {}", Machine::of(home.path())?);
    println!("build        {}", options.place.build()?);
    let gates = Gates::start(&options.place.gate, home.path());
    gates.leader().await;
    let (admin, mut quiet) = (gates.client("/admin_key"), Vec::new());
    for number in 0..=options.agents + BATCHES.0 {
        let body = json!({ "name": format!("agent-{number}") });
        let made = admin.send(Request::post(&["v1", "agents", "register"], &body)).await?;
        quiet.push(made.text("apiKey").context("no key")?.to_owned());
    }
    let nodes = gates.nodes().into_iter().map(|node| gates.address(node)).collect::<Result<_>>()?;
    let loud = quiet.split_off(options.agents);
    let fleet = Fleet { nodes, quiet, loud, numbers: Numbers::default() };
    let mut all = PHASES.map(|_| (Latencies::default(), [0; 2]));
    for round in 1..=options.rounds {
        for ((name, bytes), (latencies, loud)) in PHASES.into_iter().zip(&mut all) {
            println!("round {round}: {name}");
            let (measured, [singles, lines]) = fleet.phase(options, bytes).await?;
            latencies.append(measured);
            *loud = [loud[0] + singles, loud[1] + lines];
        }
    }
    let (seconds, mut alone) = (u64::from(options.seconds * options.rounds), None);
    for ((name, _), (latencies, loud)) in PHASES.into_iter().zip(all) {
        let (quiet, [singles, lines]) = (latencies.quantiles(), loud.map(|count| count / seconds));
        let ratio = quotient_up(quiet.p99_ns, *alone.get_or_insert(quiet.p99_ns));
        println!("\n{name}\n  quiet agents: {quiet}; p99 is {ratio} times that alone");
        println!("  loud agents: {singles} submits/s and {lines} lines of batches/s");
    }
    Ok(())
}

impl Fleet {
    /// The latencies of the quiet agents, and the submits and lines of the loud ones.
    async fn phase(
        &self,
        options: &Options,
        bytes: Option<usize>,
    ) -> Result<(Latencies, [u64; 2])> {
        let began = Instant::now();
        let ends = began + Duration::from_secs(options.seconds.into());
        let (mut singles, mut batches, mut quiet) =
            (JoinSet::new(), JoinSet::new(), JoinSet::new());
        for step in 0..options.rate * options.seconds {
            let number = self.numbers.next();
            let at = usize::try_from(number)?;
            let (node, key) = (self.node(at), self.quiet[at % self.quiet.len()].clone());
            let due = began + Duration::from_secs(1) * step / options.rate;
            quiet.spawn(async move {
                sleep_until(due).await;
                let mut caller = Submits::open(node, &key).await?;
                let sent = Instant::now();
                caller.call(number).await.map(|()| sent.elapsed())
            });
        }
        if let Some(bytes) = bytes {
            for at in 0..CONNECTIONS {
                let caller = Loud::open(self.node(at), &self.loud[0], bytes).await?;
                singles.spawn(until(ends, caller, self.numbers.clone()));
            }
            for (at, key) in self.loud[1..].iter().enumerate() {
                let caller = Batches::open(self.node(at), key, BATCHES.1).await?;
                batches.spawn(until(ends, caller, self.numbers.clone()));
            }
        }
        let mut latencies = Latencies::default();
        while let Some(latency) = quiet.join_next().await {
            latencies.add(latency??);
        }
        let singles: u64 = singles.join_all().await.into_iter().sum::<Result<_>>()?;
        let batches: u64 = batches.join_all().await.into_iter().sum::<Result<_>>()?;
        Ok((latencies, [singles, batches * BATCHES.1]))
    }

    fn node(&self, at: usize) -> SocketAddr {
        self.nodes[at % self.nodes.len()]
    }
}

/// Calls without a pause; returns how many were answered in time.
async fn until(ends: Instant, mut caller: impl Caller, numbers: Numbers) -> Result<u64> {
    let mut calls = 0;
    loop {
        caller.call(numbers.next()).await?;
        if Instant::now() >= ends {
            return Ok(calls);
        }
        calls += 1;
    }
}

/// Submits with notes of a given size, which do not compress well.
struct Loud {
    connection: HttpConnection,
    notes: String,
}

impl Loud {
    async fn open(node: SocketAddr, key: &str, bytes: usize) -> Result<Self> {
        let (mut notes, mut state) = (String::new(), 1_u64);
        while notes.len() < bytes {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            write!(notes, "word{} ", state >> 44)?;
        }
        Ok(Self { connection: HttpConnection::open(node, key, "application/json").await?, notes })
    }
}

impl Caller for Loud {
    async fn call(&mut self, number: u64) -> Result<()> {
        let body = format!(
            r#"{{"resource":"leads.outbound_call","trigger":"webhook",
                "payload":{{"lead_id":"loud-{number}","notes":"{}"}}}}"#,
            self.notes
        );
        let (status, answer) = self.connection.submit(&body).await?;
        ensure!(status == 200, "the gate answered {status}: {}", String::from_utf8_lossy(answer));
        Ok(())
    }
}
