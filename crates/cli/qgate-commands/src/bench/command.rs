//! `qgate bench`: load with real intents at a rate, and its results.
//!
//! Promise: it asks what such intents would set off before it sends one, and continues against
//! people, targets or another machine only with `--yes`.

use std::cell::RefCell;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use api::field;
use api::legacy::aliases::REQUEST_KEY_ALIAS;
use clap::Args;
use client::{Client, Endpoint, fresh_key};
use qgate_terminal::failure::{Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::note;
use qgate_terminal::profile::note_development_build;
use qgate_terminal::signals::StopSignals;
use serde_json::Value;
use types::limits::IN_FLIGHT_PER_KEY_MAX;

use crate::bench::load::Load;
use crate::bench::preflight::{Cluster, Node, concerns, look, probe};
use crate::bench::report::Report;
use crate::bench::tally::Tally;
use crate::bench::varied::Varied;
use crate::bench::wal::{Ports, WalSample, Work};
use crate::common::read_json;

/// Higher rates are not reached by one process.
const RATE_MAX: u64 = 10_000_000;

/// A day.
const SECONDS_MAX: u64 = 24 * 60 * 60;

const BACKLOG_SECONDS_MAX: u64 = 600;

/// Digits of a run's id: enough that no two runs of one dedup window share one.
const RUN_DIGITS: usize = 12;

/// Submit real intents to a running gate, and measure throughput and latency.
///
/// The intents are stored, evaluated and audited like any others, so use a test gate or a dedicated
/// resource. With `--rate`, the intents are scheduled at even intervals. Latency is measured from
/// the scheduled time, so it includes any wait for a free connection.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate bench --intent call.json --vary /payload/lead_id --rate 200\n  \
    qgate bench --intent call.json --vary /payload/lead_id --rate 2000 --seconds 60 \\\n      \
    --connections 64 --metrics http://127.0.0.1:4003\n  \
    qgate bench --intent call.json --duplicates --closed     measure duplicate refusals\n\n\
    With `qgate dev --policies examples/policies` you can replace call.json with\n\
    tests/fixtures/incident/duplicate-call.json. The API keys and metrics ports are in\n\
    dev.json. If you give several endpoints, the connections are divided among them.\n\n\
    Exits with 1 if the rate is too high, if the run is interrupted, or if an intent was\n\
    refused. Exits with 3 or 4 if a request got no response.\n\
    docs/development/benchmarks.md explains the figures.")]
pub(crate) struct BenchArgs {
    /// JSON file with the intent, as `qgate intent submit` takes it, e.g. call.json
    #[arg(long, value_name = "FILE")]
    intent: PathBuf,
    /// JSON pointer to a string that is made different in each intent (repeatable),
    /// e.g. /payload/lead_id
    #[arg(long, value_name = "POINTER")]
    vary: Vec<String>,
    /// Send the same intent repeatedly, and measure the refusals of duplicates
    #[arg(long, conflicts_with = "vary")]
    duplicates: bool,
    /// Number of intents to send per second, e.g. 2000
    #[arg(long, value_name = "N", required_unless_present = "closed",
        value_parser = clap::value_parser!(u64).range(1..=RATE_MAX))]
    rate: Option<u64>,
    /// Send each connection's next intent as soon as the last is answered, instead of at a fixed
    /// rate. Latencies then exclude queueing time
    #[arg(long, conflicts_with = "rate")]
    closed: bool,
    /// Duration of the measurement in seconds, e.g. 60
    #[arg(long, value_name = "S", default_value_t = 10,
        value_parser = clap::value_parser!(u64).range(1..=SECONDS_MAX))]
    seconds: u64,
    /// Number of connections, e.g. 64. Each sends one request at a time
    #[arg(long, value_name = "C", default_value_t = 16,
        value_parser = clap::value_parser!(u64).range(1..=IN_FLIGHT_PER_KEY_MAX as u64))]
    connections: u64,
    /// Seconds of load before the measurement starts, e.g. 5
    #[arg(long, value_name = "S", default_value_t = 2,
        value_parser = clap::value_parser!(u64).range(0..=SECONDS_MAX))]
    warm_up: u64,
    /// End the run, and report the rate as too high, if an intent waits more than this many seconds
    /// to be sent, e.g. 5
    #[arg(long, value_name = "S", default_value_t = 5,
        value_parser = clap::value_parser!(u64).range(1..=BACKLOG_SECONDS_MAX))]
    backlog: u64,
    /// URL of a node's metrics listener, e.g. http://127.0.0.1:4003. Repeat the option for each
    /// node
    #[arg(long, value_name = "URL")]
    metrics: Vec<Endpoint>,
    /// Run even if the gate is on another machine, or the intents would need review or call targets
    #[arg(long)]
    yes: bool,
}

/// The parts of a run.
struct Plan {
    run: String,
    endpoints: Vec<Endpoint>,
    load: Load,
    ports: Ports,
}

/// Runs `qgate bench`.
pub(crate) async fn run(global: &Global, args: BenchArgs) -> Outcome {
    let mut stop = StopSignals::new()?;
    let plan = plan(global, &args)?;
    let mut tally = Tally::new();
    let ready = tokio::select! {
        ready = prepare(global, &args, &plan, &mut tally) => ready?,
        signal = stop.wait() => {
            return Err(Failure::refused(format!("{signal}: stopped before the load began")));
        }
    };
    // With JSON output, programs parse stderr too.
    if !global.output().is_json() {
        note_development_build();
    }
    let decided_before = tally.decided();
    let tally = RefCell::new(tally);
    let clock = Processor::start();
    let ran = plan.load.run(&tally, ready.probes, &mut stop).await?;
    let generator_percent = clock.percent();
    let work = plan.work(&ready.before).await;
    let tally = tally.into_inner();
    let report = Report {
        run: &plan.run,
        file: args.intent.display().to_string(),
        vary: &args.vary,
        nodes: &ready.nodes,
        cluster: ready.cluster.as_ref(),
        load: &plan.load,
        ran,
        tally: &tally,
        probes: ready.probes,
        work,
        decided: tally.decided() - decided_before,
        generator_percent,
    };
    report.print(global.output())
}

/// Reads the options and the file; nothing leaves this machine.
fn plan(global: &Global, args: &BenchArgs) -> Result<Plan, Failure> {
    if args.vary.is_empty() && !args.duplicates {
        return Err(Failure::usage("every intent would be the same, and refused as a duplicate")
            .next(
                "name the string that differs with --vary /payload/lead_id, or measure \
                 refusals with --duplicates",
            ));
    }
    let endpoints = global.endpoints()?;
    if let Some(away) =
        endpoints.iter().find(|endpoint| !endpoint.is_loopback()).filter(|_| !args.yes)
    {
        let what = format!("{away} is another machine, and a bench writes real intents there");
        return Err(Failure::usage(what).next("confirm with --yes"));
    }
    let intent = read_json(&args.intent)?;
    check(&intent, &args.intent.display().to_string())?;
    let run: String = fresh_key().chars().take(RUN_DIGITS).collect();
    let bodies = Varied::of(&intent, &args.vary, &run)?;
    let [warm_up, measured, backlog] =
        [args.warm_up, args.seconds, args.backlog].map(Duration::from_secs);
    let clients = clients(global, &endpoints, args.connections)?;
    let load = Load { clients, bodies, rate: args.rate, warm_up, measured, backlog };
    Ok(Plan { run, endpoints, load, ports: Ports::of(&args.metrics, &global.tls()?)? })
}

/// Refuses a file that sets what a bench sets itself.
fn check(intent: &Value, file: &str) -> Result<(), Failure> {
    let Value::Object(fields) = intent else {
        return Err(Failure::usage(format!("{file}: not a JSON object"))
            .next("write it as `qgate intent submit` takes it"));
    };
    let keys = [field!(api::IntentFields, request_key).name(), REQUEST_KEY_ALIAS.name()];
    match keys.into_iter().find(|key| fields.contains_key(*key)) {
        None => Ok(()),
        Some(key) => {
            let what = format!("{file}: with its `{key}` all intents would get one answer");
            Err(Failure::usage(what).next("leave it out: each intent gets a key of its own"))
        }
    }
}

/// A client for each connection; they start with the endpoints in turn, and fail over to the
/// others.
fn clients(global: &Global, endpoints: &[Endpoint], count: u64) -> Result<Vec<Client>, Failure> {
    let mut order = endpoints.to_vec();
    let mut made = Vec::new();
    for _ in 0..count {
        made.push(global.client_of(order.clone())?);
        order.rotate_left(1);
    }
    Ok(made)
}

/// What is known before the load begins.
struct Ready {
    nodes: Vec<Node>,
    cluster: Option<Cluster>,
    /// Intents that were sent alone.
    probes: u64,
    /// The counters of the nodes.
    before: Vec<WalSample>,
}

/// Checks the gate, asks what such intents set off, sends the first, and reads the counters.
async fn prepare(
    global: &Global,
    args: &BenchArgs,
    plan: &Plan,
    tally: &mut Tally,
) -> Result<Ready, Failure> {
    let (nodes, cluster) = look(global, &plan.endpoints).await?;
    // Wrong ports are reported before anything is stored.
    plan.ports.look().await?;
    let known = concerns(&global.client()?, &plan.load.bodies.body(0)).await?;
    for concern in &known {
        weigh(concern, "nothing was sent", args.yes)?;
    }
    let (probes, concern) = probe(&plan.load, tally, args.duplicates).await?;
    if let Some(concern) = concern.filter(|concern| !known.iter().any(|said| said == concern)) {
        weigh(concern, &format!("{probes} sent"), args.yes)?;
    }
    Ok(Ready { nodes, cluster, probes, before: plan.ports.look().await? })
}

/// Warns, and continues only with `--yes`.
fn weigh(concern: &str, so_far: &str, yes: bool) -> Result<(), Failure> {
    if yes {
        note(&format!("warning: {concern}"));
        return Ok(());
    }
    Err(Failure::refused(format!("{concern}; {so_far}"))
        .next("use an intent of another resource, or continue with --yes"))
}

impl Plan {
    /// What the log did since; without it the other figures still count.
    async fn work(&self, before: &[WalSample]) -> Option<Work> {
        if before.is_empty() {
            return None;
        }
        match self.ports.look().await {
            Ok(after) => Some(self.ports.between(before, &after)),
            Err(failure) => {
                note(&format!("warning: no metrics of the log: {}", failure.what));
                None
            }
        }
    }
}

/// CPU time of this process.
struct Processor {
    began: Instant,
    used_us: Option<u64>,
}

impl Processor {
    fn start() -> Self {
        Self { began: Instant::now(), used_us: used_us() }
    }

    /// In per cent of one core, since the start.
    fn percent(&self) -> Option<u64> {
        let micros = u128::from(used_us()?.checked_sub(self.used_us?)?);
        u64::try_from(micros * 100 / self.began.elapsed().as_micros().max(1)).ok()
    }
}

#[cfg(target_os = "linux")]
fn used_us() -> Option<u64> {
    let stat = procfs::process::Process::myself().and_then(|process| process.stat()).ok()?;
    Some((stat.utime + stat.stime) * 1_000_000 / procfs::ticks_per_second().max(1))
}

#[cfg(not(target_os = "linux"))]
fn used_us() -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use qgate_terminal::failure::Exit;
    use serde_json::json;

    use super::*;

    #[test]
    fn what_a_bench_sets_itself_is_not_taken_from_the_file() {
        let cases = [
            (json!({"resource": "r", "idempotency_key": "k"}), None),
            (json!([1]), Some("x.json: not a JSON object")),
            (json!({"requestKey": "k"}), Some("x.json: with its `requestKey`")),
            (json!({"request_key": null}), Some("x.json: with its `request_key`")),
        ];
        for (intent, expected) in cases {
            let found = check(&intent, "x.json").err();
            assert_eq!(found.is_some(), expected.is_some(), "{intent}");
            if let (Some(failure), Some(expected)) = (found, expected) {
                assert_eq!(failure.exit, Exit::Usage, "{intent}");
                assert!(failure.what.starts_with(expected), "{failure}");
                assert!(failure.next.is_some(), "{failure}");
            }
        }
    }

    #[test]
    fn a_concern_ends_it_unless_somebody_said_yes() {
        assert!(weigh("each is a call", "nothing was sent", true).is_ok());
        let failure = weigh("each is a call", "nothing was sent", false).unwrap_err();
        assert_eq!(failure.exit, Exit::Refused);
        assert!(failure.what.contains("each is a call; nothing was sent"), "{failure}");
        assert!(failure.next.unwrap_or_default().contains("--yes"));
    }
}
