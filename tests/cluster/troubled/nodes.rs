//! Nodes on loopback that die, stop or lose their data: what the others answer, log and do.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use super::gate;
use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::operator::{is_a, issue, remove};
use crate::support::ports::base_port;
use crate::support::{DEADLINE, Process, fixture, log_file, qgate, until};

const INTENT: &str = r#"{"resource": "notes", "payload": {}}"#;

fn three(home: &TempDir) -> Cluster {
    Cluster::start(&gate(), home.path(), &fixture(""), 3, base_port())
}

async fn roles(cluster: &Cluster) -> (u64, [u64; 2]) {
    let leader = cluster.leader().await;
    (leader, [leader % 3 + 1, (leader + 1) % 3 + 1])
}

fn kill(cluster: &mut Cluster, node: u64) {
    cluster.signal(node, Signal::KILL);
    cluster.gone(node);
}

/// What a node that `qgate dev` started has logged.
fn log(cluster: &Cluster, node: u64) -> String {
    fs::read_to_string(cluster.home.join(format!("dev/node-{node}/node.log"))).expect("its log")
}

fn configure(cluster: &Cluster, node: u64, change: impl Fn(&str) -> String) {
    let file = cluster.home.join(format!("dev/node-{node}/node.yaml"));
    let text = fs::read_to_string(&file).expect("its configuration");
    assert_ne!(change(&text), text);
    fs::write(file, change(&text)).expect("written");
}

/// Sends the head of a submit, and no body yet.
fn begin_submit(cluster: &Cluster, node: u64, more: &str) -> TcpStream {
    let http = cluster.text(&format!("/nodes/{}/http", node - 1)).trim_start_matches("http://");
    let mut stream = TcpStream::connect(http).expect("it listens");
    let (key, length) = (cluster.text("/agent_key"), INTENT.len());
    let head = format!(
        "POST /v1/intents HTTP/1.1\r\nHost: {http}\r\nAuthorization: Bearer {key}\r\n{more}\
         Content-Type: application/json\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).expect("sent");
    stream
}

/// Sends one submit, which no client repeats.
fn submit(cluster: &Cluster, node: u64) -> TcpStream {
    let mut stream = begin_submit(cluster, node, "");
    stream.write_all(INTENT.as_bytes()).expect("sent");
    stream
}

/// The code and outcome of the answer, if it comes in time.
fn refusal(mut stream: TcpStream, within: Duration) -> Option<(String, String)> {
    stream.set_read_timeout(Some(within)).expect("set");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    let (_, body) = answer.split_once("\r\n\r\n").expect("an answer");
    let body: Value = serde_json::from_str(body).expect("JSON");
    let text = |name: &str| body[name].as_str().unwrap_or_else(|| panic!("{body}")).to_owned();
    Some((text("error"), text("outcome")))
}

fn no_quorum() -> Option<(String, String)> {
    Some(("no_quorum".into(), "none".into()))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_node_names_no_leader_and_refuses_without_waiting_for_one() {
    let home = TempDir::new().expect("a directory");
    let mut cluster = three(&home);
    let (leader, [follower, last]) = roles(&cluster).await;
    cluster.ready(last).await;
    cluster.signal(follower, Signal::STOP);
    kill(&mut cluster, leader);
    kill(&mut cluster, follower);

    until("it has no leader", || (cluster.metric(last, "gate_has_leader") == 0.0).then_some(()));
    assert_eq!(cluster.expect_status(last).await["leader_id"], Value::Null);
    assert_eq!(refusal(submit(&cluster, last), DEADLINE), no_quorum());
    // A command that waits for a leader does so for five seconds.
    let soon = || refusal(submit(&cluster, last), Duration::from_secs(2));
    assert_eq!(Some(until("it refuses without waiting", soon)), no_quorum());

    let mut command = qgate();
    command.env("QGATE_ENDPOINT", cluster.text(&format!("/nodes/{}/http", last - 1)));
    command.env("QGATE_API_KEY", cluster.text("/agent_key"));
    command.args(["intent", "submit", "--resource", "notes"]);
    let retrying = Process::start(command.stderr(log_file(home.path(), "stderr")));
    until("the command line explains the delay", || {
        let stderr = fs::read_to_string(home.path().join("stderr")).expect("it exists");
        stderr.contains("no quorum, retrying").then_some(())
    });
    drop(retrying);

    cluster.start_again(leader);
    cluster.ready(last).await;
    let intent: Value = serde_json::from_str(INTENT).expect("JSON");
    cluster.client("/agent_key", 0).submit(&intent, None).await.expect("two are a majority");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_is_cut_off_says_no_quorum_and_not_overloaded() {
    let home = TempDir::new().expect("a directory");
    let mut cluster = three(&home);
    cluster.use_long_timeouts().await;
    let (leader, followers) = roles(&cluster).await;
    followers.into_iter().for_each(|node| kill(&mut cluster, node));

    // The next command waits behind an entry that is never committed.
    let mut earlier = Vec::new();
    until("commands wait, or the lease is over", || {
        earlier.push(submit(&cluster, leader));
        let metric = |name| cluster.metric(leader, name);
        let is_stalled = metric("gate_queue_commands") > 8.0;
        (is_stalled || metric("gate_quorum_ack_age_seconds") > 4.0).then_some(())
    });
    assert_eq!(refusal(submit(&cluster, leader), DEADLINE), no_quorum());
    until("it has no leader", || (cluster.metric(leader, "gate_has_leader") == 0.0).then_some(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn leadership_does_not_return_to_a_preferred_node_that_is_stopping() {
    let home = TempDir::new().expect("a directory");
    let mut cluster = three(&home);
    cluster.stop(&[3]);
    configure(&cluster, 3, |text| text.replace("priority: 0", "priority: 9"));
    cluster.start_again(3);
    cluster.ready(3).await;
    eventually("the preferred node leads", || async {
        (cluster.leader().await == 3).then_some(())
    })
    .await;
    // It keeps the node busy for as long as a stop waits for requests.
    let mut unfinished = begin_submit(&cluster, 3, "Expect: 100-continue\r\n");
    unfinished.read_exact(&mut [0; 12]).expect("it asks for the body");
    let transfers =
        |cluster: &Cluster| [1, 2].map(|node| log(cluster, node).matches("priority").count());
    cluster.signal(3, Signal::TERM);
    until("it stops", || cluster.log(3).contains("stopping").then_some(()));
    let before = transfers(&cluster);
    cluster.gone(3);
    assert_eq!(transfers(&cluster), before, "{}", cluster.log(3));
    assert_ne!(cluster.leader().await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_node_that_was_started_under_its_old_id_is_replaced_in_its_directory() {
    let home = TempDir::new().expect("a directory");
    let mut cluster = three(&home);
    kill(&mut cluster, 3);
    let dir = home.path().join("dev/node-3");
    fs::remove_dir_all(dir.join("data")).expect("its data");
    cluster.start_again(3);
    let (code, said) = cluster.ended(3);
    assert!(code == Some(1) && said.contains("joins under a new id"), "{said}");

    issue(&cluster, &home.path().join("dev/ca"), &[4], 30);
    for ending in ["pem", "key"] {
        let issued = home.path().join(format!("dev/ca/node-4.{ending}"));
        fs::copy(issued, dir.join(format!("node.{ending}"))).expect("copied");
    }
    configure(&cluster, 3, |text| text.replace("{id: 3", "{id: 4"));
    let place =
        ["http", "metrics"].map(|name| cluster.text(&format!("/nodes/2/{name}")).to_owned());
    cluster.add(4, place, dir.join("node.yaml"));
    let said = until("it is admitted, or gives up", || {
        Some(cluster.log(4)).filter(|log| log.contains("admitted") || log.contains("cannot start"))
    });
    assert!(!said.contains("cannot start"), "{said}");
    is_a(&cluster, 4, "voter").await;
    remove(&mut cluster, 3).await;

    // Now the directory has votes and entries: it is never another node's.
    cluster.stop(&[4]);
    issue(&cluster, &home.path().join("dev/ca"), &[5], 30);
    for ending in ["pem", "key"] {
        let issued = home.path().join(format!("dev/ca/node-5.{ending}"));
        fs::copy(issued, dir.join(format!("node.{ending}"))).expect("copied");
    }
    configure(&cluster, 3, |text| text.replace("{id: 4", "{id: 5"));
    cluster.start_again(4);
    let (code, said) = cluster.ended(4);
    assert!(code == Some(1) && said.contains("belongs to node 4"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_says_who_is_lost_and_who_leads_and_nothing_of_raft() {
    let home = TempDir::new().expect("a directory");
    let mut cluster = three(&home);
    let (lost, others) = roles(&cluster).await;
    let before = others.map(|node| log(&cluster, node).len());
    kill(&mut cluster, lost);
    let leader = cluster.leader().await;
    let term = cluster.expect_status(leader).await["term"].clone();
    let silent = format!("node {lost} silent for ");
    let since = |cluster: &Cluster, at: usize| log(cluster, others[at]).split_off(before[at]);
    for at in 0..2 {
        until("it names the lost node", || {
            let said = since(&cluster, at);
            assert!(!said.contains("openraft"), "{said}");
            said.contains(&silent).then_some(())
        });
    }
    let leads = format!("node {leader} leads, term {term}");
    until("it names the leader", || log(&cluster, leader).contains(&leads).then_some(()));

    cluster.start_again(lost);
    let back = format!("node {lost} answers again");
    for at in 0..2 {
        let said = until(&back, || Some(since(&cluster, at)).filter(|said| said.contains(&back)));
        assert_eq!(said.matches(&silent).count(), 1, "{said}");
        assert!(!said.contains("openraft"), "{said}");
    }
    let mut status = Command::new(cluster.gate());
    status.args(["cluster", "status"]).env("QGATE_API_KEY", cluster.text("/admin_key"));
    status.env("QGATE_ENDPOINT", cluster.text(&format!("/nodes/{}/http", leader - 1)));
    until("the status has three versions", || {
        let said = String::from_utf8(status.output().expect("it runs").stdout).expect("text");
        let version = format!(" {} ", env!("CARGO_PKG_VERSION"));
        (said.matches(&version).count() == 3).then_some(())
    });
}
