//! What reviewers and agents wait for: the first page of a queue of 10,000 held intents, the
//! answer to an agent's waiting call after a decision on many, and submits while the leader
//! announces that nobody can approve any of them.
//!
//! `cargo bench --workspace --bench review -- --help` lists the options. Everything runs on
//! loopback, below one directory that is removed at the end.
#![allow(clippy::print_stdout, reason = "its output is what it is for")]

#[path = "common/machine.rs"]
mod machine;
#[path = "common/numbers.rs"]
mod numbers;
#[path = "common/run.rs"]
mod run;
#[allow(clippy::unwrap_used, reason = "shared with the tests, where it is allowed")]
#[path = "../tests/support/mod.rs"]
mod support;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Parser;
use client::{Client, Request, Verdict};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Value, json};
use tokio::runtime::Builder;

use crate::machine::Machine;
use crate::numbers::median;
use crate::support::cluster::Cluster;
use crate::support::ports::base_port;

const GATES: &str = "gates: [{name: crm, resource: crm.*, policies: [require_approval: always]}]";
const WITH_GROUP: &str = "gates: [{name: crm, resource: crm.*, policies: [
    require_approval: always, require_approvals: {group: sales, count: 1}]},
    {name: notes, resource: note, policies: [require_approval_over: 100]}]";
const KINDS: u64 = 20;
/// Intents of one decision.
const TOGETHER: u64 = 50;
/// Of a request: it cuts off no measurement.
const DEADLINE: Duration = Duration::from_secs(45);
/// The goal for both medians.
const GOAL: Duration = Duration::from_millis(100);

/// Measures the queue and a decision on many, on three nodes.
#[derive(Debug, Parser)]
struct Options {
    /// Held intents, of 20 kinds and ten records each
    #[arg(long, default_value_t = 10_000)]
    held: u64,
    /// Measurements of each
    #[arg(long, default_value_t = 21, value_parser = clap::value_parser!(u64).range(1..=999))]
    rounds: u64,
    #[command(flatten)]
    place: run::CommonArgs,
}

fn main() -> ExitCode {
    let options = Options::parse();
    run::to_the_end(&mut Builder::new_current_thread(), run(&options))
}

async fn run(options: &Options) -> Result<()> {
    let home = options.place.home("review-")?;
    println!("three nodes on this machine; the results hold for no other one");
    println!("machine      {}", Machine::of(home.path())?);
    println!("build        {}", options.place.build()?);
    let policies = home.path().join("policies");
    std::fs::create_dir(&policies)?;
    std::fs::write(policies.join("gates.yaml"), GATES)?;
    let cluster = Cluster::start(&options.place.gate, home.path(), &policies, 3, base_port());
    let leader = cluster.leader().await;
    let [first, second] = [1, 2].map(|step| (leader + step - 1) % 3 + 1);
    let agent = cluster.client_at_within(first, "/agent_key", DEADLINE);
    let reviewer = cluster.client_at_within(second, "/reviewer_keys/0", DEADLINE);
    let admin = cluster.client_at_within(leader, "/admin_key", DEADLINE);
    let agents = admin.get(&["v1", "agents"]).await?.body["agents"].take();
    let reviewers = agents.as_array().into_iter().flatten().filter(|one| one["role"] == "reviewer");
    let members = json!({ "members": Vec::from_iter(reviewers.map(|one| &one["id"])) });
    admin.put(&["v1", "groups", "sales"], &members).await?;
    admin.put(&["v1", "policies"], &json!({ "policies": { "gates": WITH_GROUP } })).await?;
    println!("\nsubmitting {} intents", options.held);
    let began = Instant::now();
    hold(&agent, 0..options.held).await?;
    println!("  that took {} s", began.elapsed().as_secs());

    let mut pages = Vec::new();
    for round in 0..=options.rounds {
        // A queue that has not changed is answered from memory.
        hold(&agent, options.held + round..=options.held + round).await?;
        let began = Instant::now();
        let page = reviewer.get(&["v1", "queue"]).await?.body;
        pages.push(began.elapsed());
        ensure!(page["total"] == KINDS.min(options.held + round + 1), "not every kind is listed");
    }
    println!("\nthe first request that a node gets: {} ms", pages.remove(0).as_millis());
    report("first page of the queue at a follower, after a change", &pages);

    let (mut waits, mut last) = (Vec::new(), Vec::new());
    for round in 0..options.rounds {
        let from = 2 * options.held + 1_000 + round * TOGETHER;
        let times = decided(&agent, &reviewer, hold(&agent, from..from + TOGETHER).await?).await?;
        last.extend(times.iter().max());
        waits.extend(times);
    }
    report("from sending a decision on 50 at one follower to a waiting call at the other", &waits);
    report("to the last of the 50 calls", &last);

    let before = submits_until(&agent, |count| count >= 1_000).await?;
    report("an allowed submit at a follower", &before);
    admin.put(&["v1", "groups", "sales"], &json!({ "members": [] })).await?;
    let (began, series) = (Instant::now(), "gate_intents_waiting{kind=\"people\"}");
    let is_announced = |count| count % 100 == 99 && cluster.metric(leader, series) < 1.0;
    let during = submits_until(&agent, is_announced).await?;
    let seconds = began.elapsed().as_secs();
    report(
        &format!("the same in the {seconds} s from emptying their group until all are announced"),
        &during,
    );
    Ok(())
}

/// The times of submits, one after the other, until `is_done` says so for their number.
async fn submits_until(agent: &Client, is_done: impl Fn(usize) -> bool) -> Result<Vec<Duration>> {
    let mut times = Vec::new();
    while !is_done(times.len()) {
        let began = Instant::now();
        let note = json!({ "resource": "note", "payload": { "id": times.len() } });
        let submitted = agent.submit(&note, None).await?;
        times.push(began.elapsed());
        ensure!(submitted.verdict == Verdict::Allowed, "an intent was not allowed");
        agent.post(&["v1", "intents", &submitted.id, "cancel"], &json!({})).await?;
    }
    Ok(times)
}

/// Submits intents that are held, and returns them as a decision names them.
async fn hold(agent: &Client, numbers: impl Iterator<Item = u64>) -> Result<Vec<Value>> {
    let submit = async |number: u64| {
        let record =
            |at| json!({ "id": number * 10 + at, "set": { "phone": format!("555-{number}") } });
        let payload = json!({ "records": (0..10).map(record).collect::<Value>() });
        let intent =
            json!({ "resource": format!("crm.list{}", number % KINDS), "payload": payload });
        let held = agent.submit(&intent, None).await?;
        ensure!(held.verdict == Verdict::Held, "an intent was not held");
        let digest = held.answer.text("approval_digest").context("an answer without a digest")?;
        Ok(json!({ "id": held.id, "digest": digest }))
    };
    stream::iter(numbers).map(submit).buffer_unordered(16).try_collect().await
}

/// The time from sending the decision until each waiting call has it; the commit lies within.
async fn decided(agent: &Client, reviewer: &Client, intents: Vec<Value>) -> Result<Vec<Duration>> {
    let wait = async |intent: &Value| {
        let id = intent["id"].as_str().unwrap_or_default();
        let answer = agent.send(Request::get(&["v1", "intents", id]).query("wait", "30s")).await?;
        ensure!(answer.text("phase") == Some("allowed"), "{id} was not allowed");
        Ok(Instant::now())
    };
    let decide = async {
        // The calls arrive meanwhile.
        tokio::time::sleep(Duration::from_millis(300)).await;
        let (body, sent) = (json!({ "decision": "approve", "intents": intents }), Instant::now());
        reviewer.post(&["v1", "decisions"], &body).await?;
        Ok::<_, anyhow::Error>(sent)
    };
    let (answered, sent) =
        tokio::try_join!(futures::future::try_join_all(intents.iter().map(wait)), decide)?;
    Ok(answered.into_iter().map(|at| at - sent).collect())
}

fn report(what: &str, times: &[Duration]) {
    let micros: Vec<u64> =
        times.iter().map(|time| time.as_micros().try_into().unwrap_or(u64::MAX)).collect();
    let (median, slowest) = (median(&micros), micros.iter().max().unwrap_or(&0));
    let word = if Duration::from_micros(median) < GOAL { "below" } else { "NOT below" };
    println!(
        "{what}:\n  median {} ms of {}, slowest {} ms; {word} {} ms",
        median.div_ceil(1_000),
        times.len(),
        slowest.div_ceil(1_000),
        GOAL.as_millis()
    );
}
