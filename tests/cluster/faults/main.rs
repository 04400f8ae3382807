//! Real processes on isolated machines, each with a network, a disk and a clock that are made to
//! fail, under continuous load: in the end every node has every answer, once, and targets have done
//! what was allowed, and no more than once.
//!
//! `QGATE_FAULTS_COUNT` says how many faults a campaign has, `QGATE_FAULTS_NODES` of how many
//! nodes, `QGATE_FAULTS_KINDS` which ones, else they are all; `QGATE_FAULTS_RECORD` is a file that
//! gets a line with the counts, `QGATE_FAULTS_GATE` another binary than that of this build.
#![cfg(test)]

mod changes;
mod freezing;
mod jobs;
mod judge;
mod line;
mod machine;
mod power;
mod strike;
#[path = "../../support/mod.rs"]
mod support;
mod tally;
mod work;
mod world;

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use faulty_target::Target;
use rand::RngExt as _;
use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpListener;

use self::line::Line;
use self::strike::Nemesis;
use self::support::{DEADLINE, digits, ground, shown};
use self::tally::Fault;
use self::work::Crowd;
use self::world::{World, client_of};

/// When this process began to count time: the target and those who ask count alike.
static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);

fn now() -> Duration {
    BEGAN.elapsed()
}

/// Hexadecimal digits of a payload that makes a snapshot large, and how many there are.
const LARGE_CHARS: usize = 4 * 1024 * 1024;
const LARGE_ONES: usize = 6;
/// Submits between two looks at the nodes' metrics, which cost far more than a submit.
const FILLERS_PER_LOOK: usize = 50;
/// Rates of clocks that drift by five percent.
const RATES: [u32; 2] = [95, 105];

/// Every kind of fault once, on three nodes.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root: creates namespaces and mounts FUSE file systems"]
async fn every_fault_befalls_three_nodes() {
    if ground::entered("every_fault_befalls_three_nodes") {
        let kinds = Fault::weights().into_iter().map(|(fault, _)| fault);
        run(3, kinds.collect(), BTreeMap::new()).await;
    }
}

/// The high-water mark is synced after an entry is durable, so Raft does not see this failure.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root: creates namespaces and mounts FUSE file systems"]
async fn a_leader_exits_if_its_high_water_mark_cannot_be_synced() {
    if ground::entered("a_leader_exits_if_its_high_water_mark_cannot_be_synced") {
        let home = TempDir::new().expect("a directory");
        let target = format!("http://{}", ground::HUB);
        let mut world = World::make(&gate(), home.path(), 1, BTreeMap::new(), &target).await;
        world.machine(1).disk.fail_syncs(1, |path| path == "data/hwm");
        let client = client_of(&[world.machine(1).http()], &world.keys.agent, DEADLINE);
        // It gets no answer if the mark of an earlier entry has already failed.
        let submit = tokio::spawn(async move {
            _ = client.submit(&json!({ "resource": "files.large", "payload": {} }), None).await;
        });
        let machine = world.machine_mut(1);
        assert_eq!(machine.gone().code(), Some(1));
        assert!(machine.said("hwm") > 0, "{}", machine.last_words());
        submit.abort();
    }
}

/// One run of the campaign.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "a piece of the campaign, which scripts/faults/campaign-cluster runs"]
async fn campaign() {
    if ground::entered("campaign") {
        let count = |name: &str, usual: u64| {
            env::var(name).map_or(usual, |text| text.parse().expect("a number"))
        };
        let (faults, nodes) = (count("QGATE_FAULTS_COUNT", 60), count("QGATE_FAULTS_NODES", 3));
        let rates = match rand::random_range(0..3) {
            // A drifting clock is a fault too: three nodes tolerate no other one at the same time.
            0 if nodes > 3 => BTreeMap::from([(
                rand::random_range(1..=nodes),
                RATES[rand::random_range(0..RATES.len())],
            )]),
            _ => BTreeMap::new(),
        };
        let kinds = kinds();
        run(nodes, (0..faults).map(|_| drawn(&kinds)).collect(), rates).await;
    }
}

fn gate() -> PathBuf {
    env::var_os("QGATE_FAULTS_GATE").unwrap_or(env!("CARGO_BIN_EXE_qgate").into()).into()
}

/// The faults that a run may have, with their weights.
fn kinds() -> Vec<(Fault, u32)> {
    let mut kinds = Fault::weights();
    let wanted = env::var("QGATE_FAULTS_KINDS").unwrap_or_default();
    let wanted: Vec<&str> = wanted.split_whitespace().collect();
    for name in &wanted {
        let is_known = kinds.iter().any(|(fault, _)| fault.name() == *name);
        assert!(is_known, "no fault is called {name}");
    }
    kinds.retain(|(fault, _)| wanted.is_empty() || wanted.contains(&fault.name().as_str()));
    kinds
}

/// A random fault, by weight.
fn drawn(kinds: &[(Fault, u32)]) -> Fault {
    let mut at = rand::rng().random_range(0..kinds.iter().map(|(_, weight)| weight).sum());
    for (fault, weight) in kinds {
        match at.checked_sub(*weight) {
            Some(less) => at = less,
            None => return *fault,
        }
    }
    unreachable!("it is below the sum")
}

async fn run(nodes: u64, faults: Vec<Fault>, rates: BTreeMap<u64, u32>) {
    let mut line = Line::begin(nodes);
    let mut home = TempDir::new().expect("a directory");
    // The logs are kept if a run fails.
    home.disable_cleanup(true);
    shown(&format!("logs below {}", home.path().display()));
    let target = Target::new(now);
    let listener = TcpListener::bind((ground::HUB, 0)).await.expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(target.clone().serve(listener));
    shown(&format!("{nodes} nodes, rates of clocks in percent {rates:?}"));
    let mut world = World::make(&gate(), home.path(), nodes, rates, &address).await;
    let fillers = fill(&world).await;
    shown(&format!("{:5.1} s: the cluster is ready", line.seconds()));
    let crowd = Crowd::start(world.keys.clone(), world.endpoints(), target.clone());
    crowd.work.answers(100).await;
    for fault in faults {
        let (name, from) = (fault.name(), crowd.work.answered());
        shown(&format!("{:5.1} s: {name}, after {from} answers", line.seconds()));
        Nemesis { world: &mut world, work: &crowd.work, tally: &mut line.tally }.with(fault).await;
    }
    world.heal().await;
    let tally = &mut line.tally;
    tally.drifts = world.drifts().await;
    (tally.answers, tally.reads) = (crowd.work.answered(), crowd.work.reads());
    tally.lost_replies = crowd.work.lost_replies();
    let record = crowd.stop().await;
    let judged = judge::judge(&world, &record, fillers, &target, tally).await;
    let judged = judged.and_then(|()| tally.must_prove_something());
    shown(&format!("{nodes} nodes, {:.0} s: {}, {judged:?}", line.seconds(), line.tally));
    assert!(judged.is_ok(), "violation: {judged:?}");
    world.must_be_calm();
    world.stop();
    drop(world);
    line.passed();
    home.disable_cleanup(false);
}

/// Submits payloads, the first ones large, until every node has purged the beginning of the log, so
/// that a node that joins is sent a snapshot; returns their ids.
async fn fill(world: &World) -> BTreeSet<String> {
    // A large submit takes seconds on a busy machine. A client that gave up earlier and sent it
    // again would only add to the work, and might never see an answer.
    let client = client_of(&[world.machine(1).http()], &world.keys.agent, DEADLINE);
    let is_purged = |id: &u64| world.machine(*id).metric("gate_purged_index") > 0.0;
    let mut ids = BTreeSet::new();
    while ids.is_empty() || ids.len() % FILLERS_PER_LOOK > 0 || !world.ids().iter().all(is_purged) {
        assert!(ids.len() < 10_000, "nothing is purged after all that");
        let chars = if ids.len() < LARGE_ONES { LARGE_CHARS } else { 8 };
        let note = digits(ids.len(), chars);
        let payload = json!({ "number": ids.len(), "note": note });
        let intent = json!({ "resource": "files.large", "payload": payload });
        let key = format!("large-{}", ids.len());
        let submitted = client.submit(&intent, Some(&key)).await;
        assert!(ids.insert(submitted.expect("it is accepted").id), "each is one of its own");
    }
    ids
}
