//! Three nodes back up to an S3 server, and are lost under load together with their disks.

mod archived;
mod azure;
mod moved;
mod requests;
mod seaweed;

use std::cell::RefCell;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bucket::{Access, Bucket, Login, Retries};
use client::{Client, Verdict};
use futures::TryStreamExt as _;
use futures::future::join_all;
use outbound::{AddressRule, Roots};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use self::seaweed::{Seaweed, URL};
use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::stored::holds;
use crate::support::{fixture, qgate, shown};

const PAYLOAD_TEXT: &str = "Ada's new address";
const RESTORE: &[&str] = &["restore", "--from", URL, "--by", "Ada", "--reason", "a fire"];

/// A write that the old cluster allowed.
struct Allowed {
    key: String,
    id: String,
    at: Instant,
}

/// Opens a bucket with a client that reaches only loopback.
fn open(url: &str, endpoint: &str, login: Login, retries: Retries) -> Arc<dyn Bucket> {
    let client = outbound::Client::new(AddressRule::new(&["127.0.0.1/32"]).unwrap(), Roots::none());
    bucket::open(url, |_| Ok(Access { endpoint: endpoint.into(), login, client, retries })).unwrap()
}

/// No deduplication rule applies, so only the key makes a retry safe.
fn intent(key: &str) -> Value {
    let payload = json!({ "id": key, "note": PAYLOAD_TEXT });
    json!({ "resource": "crm.contacts", "trigger": "write", "payload": payload })
}

async fn submit_for_ever(agent: Client, caller: usize, allowed: &RefCell<Vec<Allowed>>) {
    let mut pace = tokio::time::interval(Duration::from_millis(40));
    for turn in 0..u64::MAX {
        pace.tick().await;
        let key = format!("{caller}-{turn}");
        let answer = agent.submit(&intent(&key), Some(&key)).await.unwrap();
        assert_eq!(answer.verdict, Verdict::Allowed, "{}", answer.answer.body);
        allowed.borrow_mut().push(Allowed { key, id: answer.id, at: Instant::now() });
    }
}

/// Waits until a node's backup is complete up to the call, and returns up to when it is.
async fn backed_up(cluster: &Cluster, node: u64) -> Instant {
    let called = Instant::now();
    eventually("the backup is up to date", || async {
        cluster.status(node).await?["backup"]["age_seconds"].as_u64()?;
        let now = Instant::now();
        let age = Duration::from_secs_f64(cluster.metric(node, "gate_backup_age_seconds"));
        // The age is rounded to milliseconds.
        Some(now - age - Duration::from_millis(2)).filter(|complete| *complete > called)
    })
    .await
}

/// Deletes the nodes' disks, and returns the addresses and the configuration file of node 4.
fn replace_killed_nodes(
    cluster: &mut Cluster,
    port: u16,
    settings: &str,
) -> ([String; 2], PathBuf) {
    for node in cluster.ids() {
        cluster.gone(node);
        cluster.forget(node);
        fs::remove_dir_all(cluster.home.join(format!("dev/node-{node}"))).unwrap();
    }
    let [http, metrics] = [port, port + 3].map(|port| format!("127.0.0.1:{port}"));
    let config = cluster.home.join("node-4.yaml");
    let text = format!(
        "node: {{id: 4}}\ndata_dir: new\ndata_key_file: dev/data.key\ndisk_ballast_bytes: 0\n\
         http: {{listen: \"{http}\"}}\nmetrics: {{listen: \"{metrics}\"}}\n{settings}"
    );
    fs::write(&config, text).unwrap();
    ([format!("http://{http}"), metrics], config)
}

fn run(config: &Path, words: &[&str]) -> Output {
    qgate().arg("cluster").args(words).arg("--config").arg(config).output().unwrap()
}

fn assert_says(output: &Output, code: i32, text: &str) {
    assert!(output.status.code() == Some(code) && holds(&output.stderr, text), "{output:?}");
}

/// Checks that no object shows a payload, and that damage to the newest segment is noticed.
async fn inspect_objects(bucket: &dyn Bucket, config: &Path) {
    let names: Vec<String> = bucket.list("").try_collect().await.unwrap();
    for name in &names {
        assert!(!holds(&bucket.get(name).await.unwrap().unwrap(), PAYLOAD_TEXT), "{name}");
    }
    let head = names.iter().filter(|name| name.contains("/head/")).max().unwrap();
    let newest = head.replace("/head/", "/log/");
    let shown = newest.trim_start_matches("backup/");
    let intact = bucket.get(&newest).await.unwrap().unwrap();
    bucket.delete(vec![newest.clone()]).await.unwrap();
    assert_says(&run(config, RESTORE), 1, &format!("{shown} is missing"));
    bucket.create(&newest, intact.slice(..intact.len() - 1)).await.unwrap();
    assert_says(&run(config, &["check-backup"]), 1, &format!("{shown} was changed"));
    bucket.delete(vec![newest.clone()]).await.unwrap();
    bucket.create(&newest, intact).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs SeaweedFS, which Debian lacks"]
async fn cluster_lost_under_load_is_restored_and_no_retry_writes_twice() {
    let home = TempDir::new().unwrap();
    let server = Seaweed::start(home.path()).await;
    let (gate, port) = (Path::new(env!("CARGO_BIN_EXE_qgate")), base_port());
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, port);
    // With long time-outs, a busy machine causes no elections, which would restart the base backup.
    let settings = format!("{}cluster:\n  profile: regional", server.settings());
    cluster.restart_with("cluster:\n  profile: lan", &settings).await;
    backed_up(&cluster, cluster.follower().await).await;

    let allowed = RefCell::new(Vec::new());
    let callers = (0..3).map(|at| submit_for_ever(cluster.client("/agent_key", at), at, &allowed));
    let disaster = async {
        let leader = cluster.leader().await;
        backed_up(&cluster, leader).await;
        let promised = backed_up(&cluster, leader).await;
        let enough = allowed.borrow().len() + 20;
        eventually("the load goes on", || async {
            (allowed.borrow().len() > enough).then_some(())
        })
        .await;
        cluster.ids().into_iter().for_each(|node| cluster.signal(node, Signal::KILL));
        (promised, Instant::now())
    };
    let (promised, killed) = tokio::select! {
        times = disaster => times,
        _ = join_all(callers) => unreachable!("the callers never end"),
    };
    let (addresses, config) = replace_killed_nodes(&mut cluster, port, &server.settings());
    inspect_objects(server.bucket.as_ref(), &config).await;
    let too_early = [RESTORE, &["--at", "2001-01-01T00:00:00Z"]].concat();
    assert_says(&run(&config, &too_early), 1, "the earliest possible time");
    assert_says(&run(&config, RESTORE), 0, "replaying the log");
    cluster.add(4, addresses, config.clone());
    cluster.ready(4).await;

    let (admin, agent) = (cluster.client("/admin_key", 0), cluster.client("/agent_key", 0));
    let freezes = admin.get(&["v1", "freezes"]).await.unwrap().body;
    let freeze = freezes["freezes"][0]["id"].as_str().unwrap();
    admin.post(&["v1", "freezes", freeze, "unfreeze"], &json!({})).await.unwrap();
    let mut lost = Duration::ZERO;
    for first in allowed.take() {
        let retry = agent.submit(&intent(&first.key), Some(&first.key)).await.unwrap();
        if retry.id != first.id {
            assert!(first.at > promised, "{} was reported as backed up", first.key);
            assert_eq!(retry.verdict, Verdict::Held, "{}", retry.answer.body);
            lost = lost.max(killed - first.at);
        }
        let order = agent.post(&["v1", "intents", &retry.id, "execute"], &json!({})).await;
        assert!(order.is_err(), "{} could be written twice", first.key);
    }
    shown(&format!("the restore lost the last {lost:?}"));

    // The new cluster continues in the same bucket.
    backed_up(&cluster, 4).await;
    let status = cluster.expect_status(4).await;
    let checked = run(&config, &["check-backup"]);
    assert!(holds(&checked.stdout, status["cluster_id"].as_str().unwrap()), "{checked:?}");
    cluster.stop(&[4]);
}
