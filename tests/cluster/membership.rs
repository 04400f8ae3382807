//! Membership changes under load, in which a client that retries by key sees no failed request: a
//! follower is isolated and recovers, a new node joins and is promoted, one that lost its data is
//! refused, removed and replaced, and the leader is stopped gracefully. After a restart of all
//! nodes on their data nothing is missing.
//!
//! An isolated node is one that is paused: it sends nothing and receives nothing.

use std::fs;
use std::path::Path;
use std::time::Duration;

use rustix::process::Signal;
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::history::Faults;
use crate::support::load::{Load, listed, send_again};
use crate::support::node::eventually;
use crate::support::operator::{caught_up, is_a, join, remove, wipe};
use crate::support::ports::base_port;
use crate::support::{fixture, shown};

/// Keys that have their answer before the next change, at least.
const ANSWERS_BETWEEN: usize = 300;
const PAIRS: usize = 6;
const EVERY: Duration = Duration::from_millis(20);

#[tokio::test(flavor = "multi_thread")]
async fn nodes_come_and_go_without_a_failed_request() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let base_port = base_port();
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port);
    let load = Load::start(cluster.pairs(PAIRS), EVERY);
    load.answers(ANSWERS_BETWEEN).await;

    // Isolated, and recovered.
    let follower = cluster.follower().await;
    cluster.signal(follower, Signal::STOP);
    load.answers(ANSWERS_BETWEEN).await;
    cluster.signal(follower, Signal::CONT);
    caught_up(&cluster, follower).await;

    // A new node joins as a learner, and becomes a voter once it has caught up.
    join(&mut cluster, base_port, 4);
    is_a(&cluster, 4, "voter").await;
    load.answers(ANSWERS_BETWEEN).await;

    // A node that lost its data is removed permanently, and replaced by a new one.
    let wiped = cluster.follower().await;
    wipe(&mut cluster, wiped).await;
    remove(&mut cluster, wiped).await;
    load.answers(ANSWERS_BETWEEN).await;
    join(&mut cluster, base_port, 5);
    is_a(&cluster, 5, "voter").await;
    load.answers(ANSWERS_BETWEEN).await;

    // The leader is stopped gracefully, and restarted.
    let leader = cluster.leader().await;
    cluster.stop(&[leader]);
    load.answers(ANSWERS_BETWEEN).await;
    cluster.start_again(leader);
    caught_up(&cluster, leader).await;

    let mut asked = load.stop().await;
    let clients: Vec<_> = (0..4).map(|first| cluster.client("/agent_key", first)).collect();
    send_again(&clients, &mut asked).await;
    let before = cluster.equal().await;
    let faults = Faults::of(&asked, &listed(&cluster.client("/auditor_key", 0)).await);
    shown(&format!("{} keys under membership changes: {faults}", asked.len()));
    assert!(faults.is_empty(), "{faults}");

    // A restart of all nodes at once, on the same data.
    cluster.stop(&cluster.ids());
    // A change of a node's configuration reaches the others when the node is restarted.
    let file = home.path().join("dev/node-5/node.yaml");
    let text = fs::read_to_string(&file).expect("its configuration");
    fs::write(&file, text.replace("{id: 5}", "{id: 5, region: moon}")).expect("written");
    cluster.ids().into_iter().for_each(|node| cluster.start_again(node));
    for node in cluster.ids() {
        cluster.ready(node).await;
    }
    eventually("the others know the new region", || async {
        let status = cluster.status(cluster.follower().await).await?;
        let own = status["nodes"].as_array()?.iter().find(|member| member["id"] == 5)?;
        (own["region"] == "moon").then_some(())
    })
    .await;
    let faults = Faults::of(&asked, &listed(&cluster.client("/auditor_key", 3)).await);
    assert!(faults.is_empty(), "after a restart of all nodes: {faults}");
    assert!(cluster.equal().await >= before, "leaves are gone");

    send_again(&clients, &mut asked[..100]).await;
    assert!(cluster.equal().await >= before);
    cluster.stop(&cluster.ids());
}
