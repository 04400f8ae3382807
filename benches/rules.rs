//! What a condition and a budget add to the processor time of a submit, and whether that depends on
//! the number of live budget keys.
//!
//! Three gates of one node each store the same intents and get the same load, in turn. Each is
//! measured from one of its snapshots to a later one. A snapshot hashes all files that were written
//! since the one before, so any other period would be charged for too much of that or too little.
//! `cargo bench --workspace --bench rules -- --help` lists the options. Everything runs on
//! loopback, below one directory that is removed at the end.
#![allow(clippy::print_stdout, reason = "its output is what it is for")]

#[path = "common/http.rs"]
mod http;
#[path = "common/machine.rs"]
mod machine;
#[path = "common/numbers.rs"]
mod numbers;
#[path = "common/run.rs"]
mod run;
#[allow(clippy::unwrap_used, reason = "shared with the tests, where it is allowed")]
#[path = "../tests/support/mod.rs"]
mod support;

use std::cell::Cell;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use clap::Parser;
use futures::future::try_join_all;
use serde_json::Value;
use tokio::runtime::Builder;

use crate::http::HttpConnection;
use crate::machine::{Machine, Ticks};
use crate::numbers::quotient_up;
use crate::support::cluster::Cluster;
use crate::support::ports::base_port;

/// Records of an intent that fills a gate. It is the most keys that one intent can have.
const FILL_RECORDS: u64 = 1_000;
/// The live keys of the smaller gate.
const FEW_KEYS: u64 = 1_000;
/// The limit of each key, which the load never reaches.
const BUDGET_MAX: u64 = 1_000_000_000;
/// The condition holds larger amounts; the load has none.
const AMOUNT_MAX: u64 = 200;
/// The goals, as per cent of the gate that is compared with.
const RULES_PERCENT_MAX: u64 = 115;
const KEYS_PERCENT_MAX: u64 = 120;
/// Linux counts processor time in ticks of this length.
const TICK_NS: u64 = 10_000_000;
/// A gate has settled after so many seconds in a row with at most so many ticks. A node flushes its
/// state within that time when it has no load.
const QUIET_SECONDS: u32 = 6;
const QUIET_TICKS_MAX: u64 = 10;
const SETTLES_WITHIN: Duration = Duration::from_secs(90);

/// Measures the processor time of a submit with and without a condition and a budget.
#[derive(Debug, Parser)]
struct Options {
    /// Live budget keys of the larger gate, in thousands
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..=99_999))]
    thousand_keys: u64,
    /// Periods between snapshots that every gate is measured for, at least
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u16).range(1..))]
    periods: u16,
    /// Submits to one gate before it is the turn of the next
    #[arg(long, default_value_t = 4_000, value_parser = clap::value_parser!(u64).range(1..))]
    submits: u64,
    /// Connections that submit at the same time
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..))]
    callers: u16,
    #[command(flatten)]
    place: run::CommonArgs,
}

/// A gate under measurement.
struct Subject {
    name: String,
    /// Its submits draw their keys from this many.
    keys: u64,
    has_rules: bool,
    cluster: Cluster,
}

/// What a gate has used and done when it has finished a snapshot.
struct Reading {
    clock: Ticks,
    at: Instant,
    submits: u64,
}

fn main() -> ExitCode {
    let options = Options::parse();
    run::to_the_end(&mut Builder::new_current_thread(), run(&options))
}

async fn run(options: &Options) -> Result<()> {
    let home = options.place.home("rules-")?;
    println!("three gates of one node on this machine; the results hold for no other one");
    println!("machine      {}", Machine::of(home.path())?);
    println!("build        {}\n", options.place.build()?);
    let (many_keys, mut subjects) = (options.thousand_keys * FILL_RECORDS, Vec::new());
    for (folder, has_rules, keys) in
        [("baseline", false, FEW_KEYS), ("few", true, FEW_KEYS), ("many", true, many_keys)]
    {
        let began = Instant::now();
        let subject =
            Subject::start(&options.place.gate, &home.path().join(folder), has_rules, keys)?;
        subject.fill(options.thousand_keys).await?;
        subject.prove().await?;
        println!("{}: filled in {} s", subject.name, began.elapsed().as_secs());
        subjects.push(subject);
    }
    // What a gate uses without any load would bring every ratio closer to 1.
    let idle_ns_per_second = settle(&subjects).await? * TICK_NS / u64::from(QUIET_SECONDS);

    println!("\nprocessor time of a submit, from snapshot to snapshot");
    let readings = measure(&subjects, options, idle_ns_per_second).await?;
    println!("\nall periods, less the {} us a second of an idle gate", idle_ns_per_second / 1_000);
    let mut costs = Vec::new();
    for (subject, readings) in subjects.iter().zip(&readings) {
        let (first, last) = (&readings[0], &readings[readings.len() - 1]);
        let (cost_ns, submits) =
            (last.cost_ns(first, idle_ns_per_second), last.submits_since(first));
        println!("  {}: {} us in {submits} submits", subject.name, quotient_up(cost_ns, 1_000));
        costs.push(cost_ns);
    }
    report("rules against the baseline", costs[1], costs[0], RULES_PERCENT_MAX);
    report(&format!("{many_keys} keys against {FEW_KEYS}"), costs[2], costs[1], KEYS_PERCENT_MAX);
    let [few, many] = [costs[1], costs[2]].map(|all| all.saturating_sub(costs[0]).max(1));
    report("the same for the time that the rules add", many, few, KEYS_PERCENT_MAX);
    Ok(())
}

/// Loads the gates in turn until each has enough periods, and reads each one's clock after each of
/// its snapshots. The time up to the first one is the warm-up.
async fn measure(
    subjects: &[Subject],
    options: &Options,
    idle_ns_per_second: u64,
) -> Result<Vec<Vec<Reading>>> {
    let mut snapshots: Vec<u64> = subjects.iter().map(Subject::snapshot_index).collect();
    let mut readings: Vec<Vec<Reading>> = subjects.iter().map(|_| Vec::new()).collect();
    let (mut first, mut submits) = (0, 0);
    while readings.iter().any(|own| own.len() <= usize::from(options.periods)) {
        (first, submits) = ((first + 1) % subjects.len(), submits + options.submits);
        for (number, subject) in
            subjects.iter().enumerate().cycle().skip(first).take(subjects.len())
        {
            subject.load(options).await?;
            let snapshot = subject.snapshot_index();
            if std::mem::replace(&mut snapshots[number], snapshot) == snapshot {
                continue;
            }
            let reading = Reading { clock: subject.clock(), at: Instant::now(), submits };
            if let Some(before) = readings[number].last() {
                let cost_us = quotient_up(reading.cost_ns(before, idle_ns_per_second), 1_000);
                println!("  {}, period {}: {cost_us} us", subject.name, readings[number].len());
            }
            readings[number].push(reading);
        }
    }
    Ok(readings)
}

impl Reading {
    fn submits_since(&self, earlier: &Self) -> u64 {
        self.submits - earlier.submits
    }

    /// The processor time of one submit since an earlier reading.
    fn cost_ns(&self, earlier: &Self, idle_ns_per_second: u64) -> u64 {
        let idle_ns = idle_ns_per_second * (self.at - earlier.at).as_secs();
        let spent_ns = self.clock.since(&earlier.clock).0 * TICK_NS;
        spent_ns.saturating_sub(idle_ns) / self.submits_since(earlier)
    }
}

impl Subject {
    fn start(gate: &Path, home: &Path, has_rules: bool, keys: u64) -> Result<Self> {
        let mut rules = vec![format!("require_approval_over: {FILL_RECORDS}")];
        let mut name = "baseline".to_owned();
        if has_rules {
            name = format!("rules with {keys} keys");
            rules.push(format!("require_approval_when: record.amount > {AMOUNT_MAX}"));
            rules.push(format!(
                "budgets: [{{name: day, sum: record.amount, per: [record.customer_id], \
                 max: {BUDGET_MAX}, within: 1d}}]"
            ));
        }
        let (policies, rules) = (home.join("policies"), rules.join("}, {"));
        let gates = format!("gates: [{{name: pay, resource: refunds, policies: [{{{rules}}}]}}]");
        std::fs::create_dir_all(&policies)?;
        std::fs::write(policies.join("gates.yaml"), gates)?;
        let cluster = Cluster::start(gate, home, &policies, 1, base_port());
        Ok(Self { name, keys, has_rules, cluster })
    }

    /// Books every key. All gates get the same number of intents and records, however many keys
    /// they have.
    async fn fill(&self, intents: u64) -> Result<()> {
        let mut connection = self.connect().await?;
        for number in 0..intents {
            let numbers = number * FILL_RECORDS..(number + 1) * FILL_RECORDS;
            let records: Vec<_> = numbers.map(|at| record(at % self.keys, 1)).collect();
            submit_allowed(&mut connection, &records.join(",")).await?;
        }
        Ok(())
    }

    /// Checks that both rules are in force. The whole limit exceeds only a key that is live.
    async fn prove(&self) -> Result<()> {
        let mut connection = self.connect().await?;
        for key in [0, self.keys - 1] {
            let body = intent(&record(key, BUDGET_MAX));
            let (_, answer) = connection.submit(&body).await?;
            let answer: Value = serde_json::from_slice(answer)?;
            for rule in ["require_approval_when", "budgets"] {
                let mut reasons = answer["reasons"].as_array().into_iter().flatten();
                let objects = reasons.any(|reason| reason["rule"] == rule);
                ensure!(objects == self.has_rules, "{}, rule {rule}: {answer}", self.name);
            }
        }
        Ok(())
    }

    /// Sends the submits of one turn. Each has one record, whose key is drawn uniformly.
    async fn load(&self, options: &Options) -> Result<()> {
        let left = Cell::new(options.submits);
        let caller = async |_| {
            let mut connection = self.connect().await?;
            while let Some(fewer) = left.get().checked_sub(1) {
                left.set(fewer);
                let (key, amount) =
                    (rand::random_range(0..self.keys), rand::random_range(1..=AMOUNT_MAX));
                submit_allowed(&mut connection, &record(key, amount)).await?;
            }
            anyhow::Ok(())
        };
        try_join_all((0..options.callers).map(caller)).await?;
        Ok(())
    }

    async fn connect(&self) -> Result<HttpConnection> {
        let address = self.cluster.text("/nodes/0/http").trim_start_matches("http://").parse()?;
        HttpConnection::open(address, self.cluster.text("/agent_key"), "application/json").await
    }

    fn snapshot_index(&self) -> u64 {
        self.cluster.metric(1, "gate_snapshot_index").to_string().parse().unwrap_or_default()
    }

    fn clock(&self) -> Ticks {
        Ticks::read(&[self.cluster.process_id(1)])
    }
}

async fn submit_allowed(connection: &mut HttpConnection, records: &str) -> Result<()> {
    let (status, answer) = connection.submit(&intent(records)).await?;
    let answer = String::from_utf8_lossy(answer);
    ensure!(answer.contains(r#""status":"approved""#), "the gate answered {status}: {answer}");
    Ok(())
}

fn intent(records: &str) -> String {
    format!(r#"{{"resource":"refunds","payload":{{"records":[{records}]}}}}"#)
}

fn record(key: u64, amount: u64) -> String {
    format!(r#"{{"customer_id":"cus-{key:08}","amount":{amount}}}"#)
}

/// Waits until no gate flushes or compacts any more. Returns the ticks of the least busy one in
/// the quiet seconds.
async fn settle(subjects: &[Subject]) -> Result<u64> {
    let (ends, mut quiet_seconds) = (Instant::now() + SETTLES_WITHIN, 0);
    let mut quiet_since = read_clocks(subjects);
    while quiet_seconds < QUIET_SECONDS {
        ensure!(Instant::now() < ends, "a gate is still busy after {SETTLES_WITHIN:?} of no load");
        let before = read_clocks(subjects);
        tokio::time::sleep(Duration::from_secs(1)).await;
        quiet_seconds += 1;
        if spent(subjects, &before).any(|ticks| ticks > QUIET_TICKS_MAX) {
            (quiet_seconds, quiet_since) = (0, read_clocks(subjects));
        }
    }
    Ok(spent(subjects, &quiet_since).min().unwrap_or_default())
}

fn read_clocks(subjects: &[Subject]) -> Vec<Ticks> {
    subjects.iter().map(Subject::clock).collect()
}

/// The ticks of each gate's process since its clock was read.
fn spent(subjects: &[Subject], before: &[Ticks]) -> impl Iterator<Item = u64> {
    subjects.iter().zip(before).map(|(subject, before)| subject.clock().since(before).0)
}

fn report(what: &str, cost: u64, compared: u64, percent_max: u64) {
    let word = if cost * 100 <= compared * percent_max { "within" } else { "NOT within" };
    let (ratio, goal) = (quotient_up(cost, compared), quotient_up(percent_max, 100));
    println!("{what}: {ratio} times as much; {word} the goal of {goal}");
}
