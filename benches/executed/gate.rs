//! The gate's side: three nodes, with or without an `http` destination for the submitted intents.

use std::path::Path;

use anyhow::{Context, Result};
use client::{Client, Method, Request};
use serde_json::json;

use crate::Options;
use crate::callers::{RESOURCE, Submits};
use crate::gates::{FLUSHED_AFTER, Gates};
use crate::load::{Caller, Numbers, counted};
use crate::machine::peak_resident_kib;
use crate::steady::{self, Plan, priced_payload};
use crate::target::{Target, plain_payload};
use crate::timing::{Figures, Load, wait_for_count};

const FROZEN_RESOURCE: &str = "leads.frozen";
/// Frozen intents are submitted in batches of this size.
const BATCH: u64 = 100;

/// Submits intents that are charged to a budget.
struct PricedSubmits(Submits);

/// Measures intents that have no destination, and so are only accepted.
pub(crate) async fn accepted(options: &Options, home: &Path) -> Result<Figures> {
    let gates = Gates::start(&options.place.gate, home);
    let admin = gates.client("/admin_key");
    let mut load = Load::new(gates.submits(gates.leader().await, options.callers).await?);
    let finished = async |writes| wait_for_phase(&admin, "allowed", writes).await;
    load.measure_warm(options.writes, &gates.processes(), finished).await
}

/// Measures executed intents, while this many frozen intents of another destination wait.
pub(crate) async fn executed(options: &Options, home: &Path, frozen: u64) -> Result<Figures> {
    let target = Target::start().await?;
    let gates = Gates::start(&options.place.gate, home);
    let admin = gates.client("/admin_key");
    put_destinations(options, &admin, &target).await?;
    let waiting = if frozen > 0 { submit_frozen(&gates, &admin, frozen).await? } else { 0 };

    let mut load = Load::new(gates.submits(gates.leader().await, options.callers).await?);
    let finished = async |writes| wait_until_executed(&target, &admin, writes).await;
    let figures = load.measure_warm(options.writes, &gates.processes(), finished).await?;
    wait_for_phase(&admin, "allowed", waiting).await?;
    drop(gates);
    target.verify(load.submitted, plain_payload).await?;
    Ok(figures)
}

/// Measures the rounds of the steady state. The stored intents are executed ones of the same load.
pub(crate) async fn steady(options: &Options, home: &Path) -> Result<Vec<Figures>> {
    let (target, policies) = (Target::start().await?, home.join("policies"));
    std::fs::create_dir(&policies)?;
    std::fs::write(policies.join("gates.yaml"), steady::policy())?;
    let mut gates = Gates::with_policies(&options.place.gate, home, &policies);
    let admin = gates.client("/admin_key");
    put_destinations(options, &admin, &target).await?;

    let callers = gates.submits(gates.leader().await, options.callers).await?;
    let mut load = Load::new(callers.into_iter().map(PricedSubmits).collect());
    let finished = async |writes| wait_until_executed(&target, &admin, writes).await;
    let plan = Plan { stored: options.stored, round_writes: options.round_writes };
    let rounds = steady::rounds(options, &mut load, plan, &gates.processes(), finished).await?;
    let p99_us = Figures::median(&rounds).submit_p99_ns.div_ceil(1_000);
    println!("  p99 of a submit, median of the rounds: {p99_us} us");
    let peak_kib = gates.processes().into_iter().filter_map(peak_resident_kib).max();
    let peak_mib = peak_kib.context("the memory of the nodes cannot be read")?.div_ceil(1_024);
    println!("  peak resident memory of the largest node: {peak_mib} MiB");
    let restart_ms = gates.restart_ms(&gates.nodes()).await;
    println!("  restart of all nodes after SIGKILL, until each is ready: {restart_ms:?} ms");
    drop(gates);
    target.verify(load.submitted, priced_payload).await?;
    Ok(rounds)
}

impl Caller for PricedSubmits {
    async fn call(&mut self, number: u64) -> Result<()> {
        self.0.submit_allowed(&priced_payload(number)).await
    }
}

async fn wait_until_executed(target: &Target, admin: &Client, writes: u64) -> Result<()> {
    target.wait_for_calls(writes).await?;
    wait_for_phase(admin, "succeeded", writes).await
}

async fn put_destinations(options: &Options, admin: &Client, target: &Target) -> Result<()> {
    let destination = json!({
        "kind": "http",
        "request": { "url": format!("http://{}/calls", target.address) },
        "idempotency": "header",
        "concurrency": options.concurrency,
    });
    for resource in [RESOURCE, FROZEN_RESOURCE] {
        let put = Request::new(Method::Put, &["v1", "destinations", resource]);
        admin.send(put.yaml(serde_json::to_vec(&destination)?)).await?;
    }
    Ok(())
}

/// Submits at least this many intents under a freeze, and returns their number.
async fn submit_frozen(gates: &Gates, admin: &Client, intents: u64) -> Result<u64> {
    let freeze = json!({ "scope": "resource", "match": FROZEN_RESOURCE, "reason": "benchmark" });
    admin.send(Request::put(&["v1", "freezes"], &freeze)).await?;
    let mut callers = gates.batches(gates.leader().await, 1, BATCH).await?;
    callers[0].resource = FROZEN_RESOURCE;
    let batches = counted(&mut callers, &Numbers::default(), intents.div_ceil(BATCH)).await?;
    // Storing them is not part of what they cost while they wait.
    tokio::time::sleep(FLUSHED_AFTER).await;
    Ok(batches * BATCH)
}

async fn wait_for_phase(admin: &Client, phase: &str, intents: u64) -> Result<()> {
    let count = async || {
        let counts = admin.get(&["v1", "metrics"]).await?.body;
        counts["phases"][phase].as_u64().with_context(|| format!("no {phase} in {counts}"))
    };
    wait_for_count(&format!("{phase} intents"), intents, count).await
}
