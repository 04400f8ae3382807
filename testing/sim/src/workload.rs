//! The workload while nodes fail: calls of leads, and reads of what was answered.
//!
//! Invariant: a key is used with one content only, until it has a definite answer.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use checker::history::{Call, IntentRead, KeyHistory, SubmitResult, TreeRead};
use checker::questions::{RequestKind, payload};
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::{Value, json};

pub(crate) use crate::cluster::now;
use crate::cluster::{Cluster, NODES, TARGET, TARGET_PORT};
use crate::encryption::{self, Operator};
use crate::http::{self, AGAIN, SimResponse};
use crate::{changes, freezing, guarded, jobs, judge, mistakes, notes, one_way, refunds, shop};

/// The host of all clients.
pub(crate) const CLIENTS: &str = "clients";
/// Clients that submit calls, fewer in some seeds, notes and changes of records, and workers that
/// do jobs.
const CALLERS: u64 = 4;
const NOTERS: u64 = 2;
const CHANGERS: u64 = 2;
const WORKERS: u64 = 2;
/// Leads from which callers choose, starting with the newest: few, so that they collide.
const LEADS: u64 = 8;
/// One caller adds a new lead after this many turns.
const TURNS: u64 = 2;
/// The shortest delay between two reads of a client; some seeds have up to four times as much.
const READ_EVERY: Duration = Duration::from_millis(50);

/// Starts all clients, and the target. All clients are on one host: the network between them is not
/// a part of the run.
pub(crate) fn start(sim: &mut turmoil::Sim<'_>, cluster: &Rc<Cluster>, seed: u64) {
    start_target(sim, cluster);
    if let Some(shop) = &cluster.shop {
        shop.start(sim);
    }
    sim.client(CLIENTS, run_clients(cluster.clone(), seed));
}

pub(crate) fn start_target(sim: &mut turmoil::Sim<'_>, cluster: &Cluster) {
    let target = cluster.target.clone();
    sim.host(TARGET, move || {
        let target = target.clone();
        async move {
            let listener = platform::net::TcpListener::bind(("0.0.0.0", TARGET_PORT)).await?;
            target.serve(listener).await;
            Ok(())
        }
    });
}

/// Prepares the cluster, runs all clients to their end, and checks the result.
async fn run_clients(cluster: Rc<Cluster>, seed: u64) -> turmoil::Result {
    if Operator::of(seed).upgrades {
        encryption::upgrade(&cluster).await;
    }
    let keys = judge::prepare(&cluster, &judge::ordinary_gates(&cluster)).await;
    let mut asking = Vec::new();
    if cluster.shop.is_some() {
        shop::prepare(&cluster).await;
        let (cluster, keys) = (cluster.clone(), keys.clone());
        asking.push(tokio::task::spawn_local(async move { shop::run(&cluster, &keys).await }));
    }
    let mut numbers = cluster.numbers();
    let rest = READ_EVERY * numbers.random_range(1..=4);
    for number in 0..numbers.random_range(2..=CALLERS) {
        let (cluster, key) = (cluster.clone(), keys.agent.clone());
        asking.push(tokio::task::spawn_local(async move {
            call(&cluster, &key, number).await;
        }));
    }
    for number in 0..NOTERS {
        let (cluster, keys) = (cluster.clone(), keys.clone());
        asking.push(tokio::task::spawn_local(async move {
            notes::ask(&cluster, &keys, number).await;
        }));
    }
    for number in 0..CHANGERS {
        let (cluster, keys) = (cluster.clone(), keys.clone());
        asking.push(tokio::task::spawn_local(async move {
            changes::ask(&cluster, &keys, number).await;
        }));
    }
    let (freezing, all_keys) = (cluster.clone(), keys.clone());
    asking.push(tokio::task::spawn_local(async move {
        freezing::ask(&freezing, &all_keys).await;
    }));
    let (giving, all_keys) = (cluster.clone(), keys.clone());
    asking.push(tokio::task::spawn_local(async move {
        jobs::ask(&giving, &all_keys).await;
    }));
    let (mut working, all_asked) = (Vec::new(), Rc::new(Cell::new(false)));
    for number in 0..WORKERS {
        let (cluster, key, all_asked) = (cluster.clone(), keys.worker.clone(), all_asked.clone());
        working.push(tokio::task::spawn_local(async move {
            jobs::work(&cluster, &key, (jobs::JOBS, number), &all_asked).await;
        }));
    }
    for node in NODES {
        let (cluster, key) = (cluster.clone(), keys.agent.clone());
        asking.push(tokio::task::spawn_local(async move {
            read(&cluster, &key, node, rest).await;
        }));
    }
    if Operator::of(seed).rotates {
        let cluster = cluster.clone();
        asking.push(tokio::task::spawn_local(async move { encryption::rotate(&cluster).await }));
    }
    if guarded::are_in_run(seed) {
        let (cluster, keys) = (cluster.clone(), keys.clone());
        asking.push(tokio::task::spawn_local(async move { guarded::run(&cluster, &keys).await }));
    }
    if mistakes::are_in_run(seed) {
        let cluster = cluster.clone();
        asking.push(tokio::task::spawn_local(async move { mistakes::run(&cluster).await }));
    }
    if cluster.backup.is_some() {
        asking.push(tokio::task::spawn_local(watch_backup(cluster.clone())));
    }
    if cluster.has_budgets {
        let cluster = cluster.clone();
        asking.push(tokio::task::spawn_local(async move { refunds::run(&cluster, &keys).await }));
    }
    for client in asking {
        client.await?;
    }
    all_asked.set(true);
    for worker in working {
        worker.await?;
    }
    judge::judge(&cluster).await;
    judge::judge_backup(&cluster).await;
    one_way::check_hand_over(&cluster).await;
    Ok(())
}

/// Restores from the bucket again and again while nodes and uploads fail.
async fn watch_backup(cluster: Rc<Cluster>) {
    let Some(backup) = &cluster.backup else { return };
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_secs(10)).await;
        let restored = backup.restore(&cluster.data_key).await;
        cluster.count(|counts| counts.restores += u64::from(restored.is_some()));
    }
    backup.bucket.end_faults();
    cluster.count(|counts| counts.bucket_faults = backup.bucket.faults().all);
}

/// Submits one call of a lead after the other.
async fn call(cluster: &Cluster, api_key: &str, caller: u64) {
    let mut numbers = cluster.numbers();
    let mut turn = 0;
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(1..80))).await;
        turn += 1;
        let (key, lead) =
            (format!("c{caller}-{turn}"), turn / TURNS + numbers.random_range(0..LEADS));
        // Some requests are repeated after their answer.
        let more = numbers.random_range(0..4_u32) / 3;
        submit(
            cluster,
            &mut numbers,
            api_key,
            KeyHistory { key, lead, calls: Vec::new() },
            json!({}),
            more,
        )
        .await;
    }
}

/// Sends a key to any node until its answer is definite, and then this many times more. Returns the
/// intent that it created.
pub(crate) async fn submit(
    cluster: &Cluster,
    numbers: &mut StdRng,
    api_key: &str,
    mut asked: KeyHistory,
    mut intent: Value,
    mut more: u32,
) -> Option<String> {
    let (key, lead) = (asked.key.clone(), asked.lead);
    intent["resource"] = json!(RequestKind::of(lead).resource());
    intent["payload"] = serde_json::from_str(&payload(&key, lead)).expect("it is JSON");
    let mut accepted = None;
    loop {
        let (node, began) = (numbers.random_range(NODES), now());
        let sent = http::send(node, "POST", "/v1/intents", api_key, Some(&key), &intent).await;
        if let Ok(SimResponse { term: Some(term), .. }) = sent {
            cluster.count(|counts| _ = counts.terms.insert(term));
        }
        let told = told(sent);
        tracing::info!(key, lead, node, ?told, "told");
        asked.calls.push(Call { began, ended: now(), told: told.clone() });
        if told != SubmitResult::Nothing {
            cluster.count(|counts| counts.answers += 1);
            if let SubmitResult::Accepted(id) = told {
                cluster.count(|counts| counts.accepted += 1);
                cluster.newest.replace(Some(id.clone()));
                accepted = Some(id);
            }
            match more.checked_sub(1) {
                Some(less) => more = less,
                None => break,
            }
        }
        tokio::time::sleep(AGAIN).await;
    }
    cluster.history.borrow_mut().asked.push(asked);
    accepted
}

fn told(sent: Result<SimResponse, String>) -> SubmitResult {
    let Ok(answer) = sent else { return SubmitResult::Nothing };
    let id = answer.body["intentId"].as_str().unwrap_or_default().to_owned();
    match (answer.status, answer.body["status"].as_str()) {
        (200, Some("approved" | "pending_approval")) => SubmitResult::Accepted(id),
        (200, Some("blocked")) => SubmitResult::Blocked(id),
        (200 | 409, Some("duplicate_blocked")) => SubmitResult::Duplicate(id),
        // 500 means that something broke.
        (501.. | 429, _) => SubmitResult::Nothing,
        (status, _) => SubmitResult::Refused(status),
    }
}

/// Reads the audit tree, or the newest intent, through one node.
async fn read(cluster: &Cluster, api_key: &str, node: u64, rest: Duration) {
    let mut numbers = cluster.numbers();
    while !cluster.is_over() {
        let consistency = if numbers.random_bool(0.3) { "lease" } else { "linearizable" };
        let newest = cluster.newest.borrow().clone().filter(|_| numbers.random_bool(0.3));
        let began = now();
        match newest {
            Some(intent) => {
                let path = format!("/v1/intents/{intent}?consistency={consistency}");
                let sent = http::send(node, "GET", &path, api_key, None, &Value::Null).await;
                if let Some(shown) = sent.ok().as_ref().and_then(shown) {
                    let found = IntentRead { began, intent, shown };
                    cluster.history.borrow_mut().found.push(found);
                    cluster.count(|counts| counts.reads += 1);
                }
            }
            None => {
                if let Some((leaves, root)) = checkpoint(node, api_key, consistency).await {
                    let seen = TreeRead { began, ended: now(), leaves, root };
                    cluster.history.borrow_mut().seen.push(seen);
                    cluster.count(|counts| counts.reads += 1);
                }
            }
        }
        tokio::time::sleep(rest).await;
    }
}

/// The digest of the submitted content, or that it does not exist, if the answer is definite.
fn shown(answer: &SimResponse) -> Option<Option<String>> {
    match answer.status {
        200 => Some(Some(answer.body["payload_hash"].as_str().unwrap_or_default().to_owned())),
        404 => Some(None),
        _ => None,
    }
}

/// Size and root of a node's audit tree.
pub(crate) async fn checkpoint(
    node: u64,
    api_key: &str,
    consistency: &str,
) -> Option<(u64, String)> {
    let path = format!("/v1/audit/checkpoint?consistency={consistency}");
    let answer = http::send(node, "GET", &path, api_key, None, &Value::Null).await.ok()?;
    let root = answer.body["root"].as_str()?.to_owned();
    Some((answer.body["size"].as_u64()?, root))
}
