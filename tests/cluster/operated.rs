//! Operations on a running cluster, under load: leadership is transferred, voters are demoted and
//! promoted, certificates and then their authority are replaced, nodes are restarted one by one,
//! and a node joins so late that only a snapshot can bring it up to date. A client that retries by
//! key sees no failed request.
//!
//! And corruption: a node whose state was modified takes itself out of service, and stays so; one
//! whose audit tree is damaged does too, and is replaced.

use std::collections::HashSet;
use std::fs;
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use client::{Client, Error, Refusal, Request, Verdict};
use ledger::forms::{Writes, table};
use ledger::query::{Direction, Read};
use serde_json::{Value, json};
use tempfile::TempDir;
use types::{Digest, NamespaceId};

use crate::support::cluster::Cluster;
use crate::support::history::Faults;
use crate::support::load::{Load, listed, send_again};
use crate::support::node::{eventually, refusal};
use crate::support::operator::{caught_up, change, is_a, issue, join, remove, transfer};
use crate::support::ports::base_port;
use crate::support::{DEADLINE, digits, fixture, shown, submit_patiently};

/// Keys that have their answer before the next change, at least.
const ANSWERS_BETWEEN: usize = 300;
const PAIRS: usize = 6;
const EVERY: Duration = Duration::from_millis(20);

/// The beginning of the log is purged soon, so that a node that joins is sent a snapshot.
const SHORT_LOG: &str = "profile: lan\n  snapshot_entries: 1000\n  log_kept_entries: 500";

const DAY_SECONDS: f64 = 86_400.0;
/// Validity of the first certificates of `qgate dev`.
const FIRST_DAYS: u32 = 30;
/// Leaves of a full tile: each new head is made of later ones, and of the node above these.
const TILE: u64 = 256;
/// One of them.
const LEAF: u64 = 7;
/// Hexadecimal digits of a large payload, which compresses to half of that.
const LARGE_CHARS: usize = 4 * 1024 * 1024;
const LARGE_ONES: usize = 6;

#[tokio::test(flavor = "multi_thread")]
async fn operators_work_without_a_failed_request() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let base_port = base_port();
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port);
    cluster.restart_with("profile: lan", SHORT_LOG).await;
    let load = Load::start(cluster.pairs(PAIRS), EVERY);
    load.answers(ANSWERS_BETWEEN).await;

    // Leadership is transferred; then a follower and the leader are demoted for a while.
    let follower = cluster.follower().await;
    transfer(&cluster, follower).await;
    load.answers(ANSWERS_BETWEEN).await;
    for node in [cluster.follower().await, cluster.leader().await] {
        change(&cluster, "demote", node, "learner").await;
        load.answers(ANSWERS_BETWEEN).await;
        change(&cluster, "promote", node, "voter").await;
        load.answers(ANSWERS_BETWEEN).await;
    }

    replace_certificates(&cluster, &load).await;
    for node in cluster.ids() {
        cluster.stop(&[node]);
        cluster.start_again(node);
        // It has to trust the new certificates of the others, and they its own.
        caught_up(&cluster, node).await;
        load.answers(ANSWERS_BETWEEN).await;
    }

    let large = fill(&cluster).await;
    join(&mut cluster, base_port, 4);
    is_a(&cluster, 4, "voter").await;
    // It has not written enough itself to purge entries.
    assert!(cluster.metric(4, "gate_purged_index") > 0.0, "it was sent a snapshot");
    load.answers(ANSWERS_BETWEEN).await;

    let mut asked = load.stop().await;
    let clients: Vec<_> = (0..4).map(|first| cluster.client("/agent_key", first)).collect();
    send_again(&clients, &mut asked).await;
    assert!(cluster.equal().await > 0);
    let mut found = listed(&cluster.client_at_within(4, "/auditor_key", DEADLINE)).await;
    let count = found.len();
    found.retain(|row| !large.contains(&row.id));
    assert_eq!(found.len() + large.len(), count, "every large one is there, once");
    let faults = Faults::of(&asked, &found);
    shown(&format!("{} keys and {} large ones: {faults}", asked.len(), large.len()));
    assert!(faults.is_empty(), "{faults}");
    cluster.stop(&cluster.ids());
}

/// Replaces certificates without an interruption, in steps: trust in both authorities, the new
/// certificates, trust in the new authority alone.
async fn replace_certificates(cluster: &Cluster, load: &Load) {
    let dev = cluster.home.join("dev");
    let (ca, new) = (dev.join("ca/ca.pem"), cluster.home.join("new-ca"));
    issue(cluster, &new, &cluster.ids(), 2 * FIRST_DAYS);
    let [old_authority, new_authority] =
        [&ca, &new.join("ca.pem")].map(|path| fs::read_to_string(path).expect("a certificate"));
    let reloads = InForce::of(cluster);
    replace(&ca, &format!("{old_authority}{new_authority}"));
    reloads.wait(cluster).await;
    load.answers(ANSWERS_BETWEEN).await;

    let series = "gate_certificate_expiry_seconds{certificate=\"node\"}";
    for node in cluster.ids() {
        let days = |days: u32| f64::from(days) * DAY_SECONDS;
        assert!(cluster.metric(node, series) <= days(FIRST_DAYS));
        for kind in ["pem", "key"] {
            let text = fs::read_to_string(new.join(format!("node-{node}.{kind}"))).expect("a file");
            replace(&dev.join(format!("node-{node}/node.{kind}")), &text);
        }
        eventually("the new certificate is in force", || async {
            (cluster.metric(node, series) > days(FIRST_DAYS)).then_some(())
        })
        .await;
    }
    load.answers(ANSWERS_BETWEEN).await;

    let reloads = InForce::of(cluster);
    replace(&ca, &new_authority);
    // Later nodes are certified by the new one.
    fs::copy(new.join("ca.key"), dev.join("ca/ca.key")).expect("copied");
    reloads.wait(cluster).await;
    load.answers(ANSWERS_BETWEEN).await;
}

/// How often each node has logged that new certificates are active.
struct InForce(Vec<(u64, usize)>);

impl InForce {
    fn of(cluster: &Cluster) -> Self {
        Self(cluster.ids().into_iter().map(|node| (node, said(cluster, node))).collect())
    }

    /// Waits until each has logged it once more.
    async fn wait(self, cluster: &Cluster) {
        for (node, before) in self.0 {
            eventually("certificates are active", || async {
                (said(cluster, node) > before).then_some(())
            })
            .await;
        }
    }
}

fn said(cluster: &Cluster, node: u64) -> usize {
    cluster.log(node).matches("new certificates are active").count()
}

/// Replaces a file atomically.
fn replace(path: &Path, text: &str) {
    let new = path.with_extension("new");
    fs::write(&new, text).expect("written");
    fs::rename(new, path).expect("in its place");
}

/// Submits large payloads, and waits until every node has purged the beginning of the log; returns
/// their ids.
async fn fill(cluster: &Cluster) -> HashSet<String> {
    let client = cluster.client("/agent_key", 0);
    let mut ids = HashSet::new();
    while ids.len() < LARGE_ONES {
        let (intent, key) = (large(ids.len()), format!("large-{}", ids.len()));
        let submitted = submit_patiently(&client, &intent, &key).await.expect("an answer");
        assert_eq!(submitted.verdict, Verdict::Allowed, "{}", submitted.answer.body);
        assert!(ids.insert(submitted.id), "each is one of its own");
    }
    eventually("every node has purged its log", || async {
        cluster
            .ids()
            .iter()
            .all(|node| cluster.metric(*node, "gate_purged_index") > 0.0)
            .then_some(())
    })
    .await;
    ids
}

fn large(number: usize) -> Value {
    let note = digits(number, LARGE_CHARS);
    let payload = json!({ "lead_id": format!("large-{number}"), "note": note });
    json!({ "resource": "leads.outbound_call", "trigger": "webhook", "payload": payload })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_state_was_changed_is_out_of_service_for_good() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    let client = cluster.client("/agent_key", 0);
    let (first, verdict) = call(&client, "first").await;
    assert_eq!(verdict, Verdict::Allowed);

    // One node loses its dedup windows.
    let bad = cluster.follower().await;
    caught_up(&cluster, bad).await;
    cluster.stop(&[bad]);
    forget_windows(&cluster.home.join(format!("dev/node-{bad}/data")));
    cluster.start_again(bad);
    cluster.ready(bad).await;
    let leader = cluster.leader().await;

    // The others have theirs, so nobody is called twice, whichever node is asked. The node may
    // detect the difference before it can answer.
    let clients = [cluster.client_at(bad, "/agent_key"), cluster.client("/agent_key", 0)];
    let (second, verdict) = eventually("a definite answer", || async {
        for client in &clients {
            if let Ok(submitted) = client.submit(&lead(), Some("second")).await {
                return Some((submitted.id, submitted.verdict));
            }
        }
        None
    })
    .await;
    assert_eq!((second, verdict), (first, Verdict::Duplicate));
    out_of_service(&cluster, bad, "gate_state_hash_mismatch_total").await;
    let others: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != bad).collect();
    eventually("the others know it", || async {
        let status = cluster.status(leader).await?;
        let nodes = status["nodes"].as_array()?;
        let node = nodes.iter().find(|node| node["id"] == bad)?;
        (node["healthy"] == false).then_some(())
    })
    .await;
    for node in &others {
        cluster.ready(*node).await;
        assert_eq!(cluster.metric(*node, "gate_state_hash_mismatch_total"), 0.0);
    }

    // It stays so after a restart, without any other node to compare with.
    cluster.stop(&cluster.ids());
    cluster.start_again(bad);
    eventually("it is up", || async { cluster.status(bad).await }).await;
    out_of_service(&cluster, bad, "gate_state_hash_mismatch_total").await;
    for node in &others {
        cluster.start_again(*node);
    }
    for node in &others {
        cluster.ready(*node).await;
    }
    let (_, verdict) = call(&cluster.client("/agent_key", 0), "third").await;
    assert_eq!(verdict, Verdict::Duplicate);
    cluster.stop(&cluster.ids());
}

fn lead() -> Value {
    let payload = json!({ "lead_id": "lead-7" });
    json!({ "resource": "leads.outbound_call", "trigger": "webhook", "payload": payload })
}

async fn call(client: &Client, key: &str) -> (String, Verdict) {
    let submitted = client.submit(&lead(), Some(key)).await.expect("an answer");
    (submitted.id, submitted.verdict)
}

/// Deletes every dedup window from the state of a node that is stopped.
fn forget_windows(data_dir: &Path) {
    let state = crate::support::stored::state(data_dir);
    let mut writes = Writes::new();
    let [from, to] =
        [0, u8::MAX].map(|byte| table::window(NamespaceId::DEFAULT, &Digest([byte; 32])));
    let mut delete = |key: &[u8], _: &[u8]| {
        writes.insert(key, None);
        ControlFlow::Continue(())
    };
    let scan = |view: &dyn Read, _| view.scan(&from, &to, Direction::Ascending, &mut delete);
    state.with_view(scan).expect("a view").expect("its windows");
    assert_ne!(writes, Writes::new(), "there is a window");
    state.write(&writes, &state.applied().expect("applied")).expect("written");
    state.flush().expect("flushed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_damaged_leaf_tells_nobody_of_it_and_is_replaced() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let base_port = base_port();
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port);
    let client = cluster.client("/agent_key", 0);
    for number in 0..TILE {
        // Each leaves a leaf: one of a call, then those of repeats that were refused.
        call(&client, &format!("call-{number}")).await;
    }
    let auditor = cluster.client("/auditor_key", 0);
    eventually("a full tile is signed", || async {
        let tree = auditor.get(&["v1", "audit", "checkpoint"]).await.ok()?.body;
        (tree["signed"]["size"].as_u64()? >= TILE).then_some(())
    })
    .await;

    let bad = cluster.follower().await;
    caught_up(&cluster, bad).await;
    cluster.stop(&[bad]);
    damage_leaf(&cluster.home.join(format!("dev/node-{bad}/data")));
    cluster.start_again(bad);
    eventually("it is up", || async { cluster.status(bad).await }).await;
    out_of_service(&cluster, bad, "gate_state_damaged_total").await;
    let leaf = Request::get(&["v1", "audit", "proof", "inclusion"]).query("leaf", LEAF.to_string());
    let refused = refusal_at(&cluster, bad, &leaf).await;
    assert!(refused.status == 503 && refused.is("out_of_service"), "{refused}");

    // The others have the leaf, and so has the node that replaces this one.
    cluster.stop(&[bad]);
    join(&mut cluster, base_port, 4);
    is_a(&cluster, 4, "voter").await;
    remove(&mut cluster, bad).await;
    for node in cluster.ids() {
        eventually("it proves the leaf", || async {
            cluster.client_at(node, "/auditor_key").send(leaf.clone()).await.ok()
        })
        .await;
        assert_eq!(cluster.metric(node, "gate_state_damaged_total"), 0.0);
    }
    assert!(cluster.equal().await > TILE);
    cluster.stop(&cluster.ids());
}

/// Flips a bit in a leaf of a stopped node, through the store, so that its checksums are right.
fn damage_leaf(data_dir: &Path) {
    let state = crate::support::stored::state(data_dir);
    let leaf = state.with_live(|rows| rows.get(&table::leaf(LEAF)));
    let mut leaf = leaf.expect("read").expect("it is there");
    leaf[9] ^= 1;
    let mut writes = Writes::new();
    writes.insert(&table::leaf(LEAF), Some(&leaf));
    state.write(&writes, &state.applied().expect("applied")).expect("written");
    state.flush().expect("flushed");
}

/// Waits until this metric reports a node out of service; it answers nothing then.
async fn out_of_service(cluster: &Cluster, node: u64, series: &str) {
    eventually("the damage is detected", || async {
        (cluster.metric(node, series) > 0.0).then_some(())
    })
    .await;
    let list = Request::get(&["v1", "intents"]).query("consistency", "stale");
    for request in [Request::get(&["readyz"]).anonymous(), list] {
        let refused = refusal_at(cluster, node, &request).await;
        assert_eq!(refused.status, 503, "{refused:?}");
    }
}

/// The refusal with which a node answers. A client repeats a 503 until its deadline, so that is
/// short, and the request is sent again if there was no answer at all.
async fn refusal_at(cluster: &Cluster, node: u64, request: &Request) -> Box<Refusal> {
    let client = cluster.client_at(node, "/auditor_key");
    eventually("the node answers", || async {
        match client.send(request.clone()).await {
            Err(Error::Unreachable(_)) => None,
            Err(Error::NoQuorum(refused)) => Some(refused),
            other => Some(refusal(other)),
        }
    })
    .await
}
