//! The steps of docs/guides/operate/operations.md under load: forward, back, forward again, and the
//! new level.
//! No request of a client that retries by key fails, and nothing is lost or doubled.

use std::process::{Command, Output};
use std::time::Duration;

use client::{Decision, Verdict};
use serde_json::json;
use tempfile::TempDir;

use crate::mixed::{Build, check, released_cluster, start_as};
use crate::support::cluster::Cluster;
use crate::support::load::Load;
use crate::support::node::eventually;
use crate::support::operator::caught_up;
use crate::support::shown;

/// Clients, with two concurrent keys each; they begin at different nodes.
const PAIRS: usize = 3;
const EVERY: Duration = Duration::from_millis(80);
/// Keys that have their answer while a node is down, and again when it is back.
const ANSWERS: usize = 18;
/// More than the policy allows without a person.
const RECORDS: usize = 101;

struct Upgrade {
    cluster: Cluster,
    load: Load,
    /// Whether the current build has a feature level that the old one lacks.
    has_new_level: bool,
    /// Intents that were held before a node changed its build, and carried out by it afterwards.
    approved: Vec<String>,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the latest release"]
async fn a_cluster_is_upgraded_under_load_and_can_go_back_until_its_level_is_raised() {
    upgrade_from(Build::Released).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn a_cluster_of_the_older_release_with_level_16_is_upgraded_under_load() {
    upgrade_from(Build::Level16).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn a_cluster_of_the_older_release_with_level_15_is_upgraded_under_load() {
    upgrade_from(Build::Level15).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn a_cluster_of_an_older_release_is_upgraded_under_load() {
    upgrade_from(Build::Older).await;
}

async fn upgrade_from(old: Build) {
    let release = old.release().unwrap();
    let has_new_level = old.feature_level() < Build::Current.feature_level();
    let home = TempDir::new().unwrap();
    let cluster = released_cluster(&home, old);
    let load = Load::start(cluster.pairs(PAIRS), EVERY);
    let mut upgrade = Upgrade { cluster, load, has_new_level, approved: Vec::new() };
    for build in [Build::Current, old, Build::Current] {
        upgrade.roll(build).await;
    }
    let Upgrade { mut cluster, load, approved, .. } = upgrade;

    let node = cluster.follower().await;
    assert_eq!(level(&cluster, node).await, old.feature_level());
    eventually("the level is raised", || async {
        raise_level(&cluster, node).status.success().then_some(())
    })
    .await;
    load.answers(ANSWERS).await;
    caught_up(&cluster, node).await;
    assert_eq!(level(&cluster, node).await, Build::Current.feature_level());

    cluster.stop(&[node]);
    if has_new_level {
        cluster.use_gate(&old.binary());
        cluster.start_again(node);
        let (code, log) = cluster.ended(node);
        assert!(code == Some(1) && log.contains(release.refusal), "at its start: {code:?}: {log}");
    } else {
        // Nothing was raised, so the way back is still open.
        start_as(&mut cluster, node, old).await;
        cluster.stop(&[node]);
    }
    start_as(&mut cluster, node, Build::Current).await;
    load.answers(ANSWERS).await;

    let mut asked = load.stop().await;
    check(&cluster, &mut asked, &approved).await;
    for id in &approved {
        let intent = cluster.client("/agent_key", 0).intent(id).await.unwrap();
        assert_eq!(intent.text("phase"), Some("succeeded"), "{}", intent.body);
    }
    let from = release.commit;
    shown(&format!("{} keys over three changes of build, from {from}: 0 failed", asked.len()));
    cluster.stop(&cluster.ids());
}

impl Upgrade {
    /// One node after the other, the leader last.
    async fn roll(&mut self, build: Build) {
        let mut left = self.cluster.ids();
        while !left.is_empty() {
            let leader = self.cluster.leader().await;
            let node = left.remove(left.iter().position(|node| *node != leader).unwrap_or(0));
            let held = self.hold(node).await;
            self.cluster.stop(&[node]);
            self.load.answers(ANSWERS).await;
            start_as(&mut self.cluster, node, build).await;
            self.carry_out(node, held).await;
            self.load.answers(ANSWERS).await;
            if self.has_new_level && build == Build::Current && !left.is_empty() {
                let early = raise_level(&self.cluster, node);
                assert!(!early.status.success(), "nodes {left:?} are old: {early:?}");
            }
        }
    }

    async fn hold(&self, node: u64) -> String {
        let change = |id| json!({ "id": id, "set": { "score": self.approved.len() } });
        let payload = json!({ "records": (0..RECORDS).map(change).collect::<Vec<_>>() });
        let intent = json!({ "resource": "crm.contacts", "trigger": "write", "payload": payload });
        let agent = self.cluster.client("/agent_key", place(node));
        let submitted = agent.submit(&intent, None).await.unwrap();
        assert_eq!(submitted.verdict, Verdict::Held);
        submitted.id
    }

    async fn carry_out(&mut self, node: u64, id: String) {
        let client = |key| self.cluster.client(key, place(node));
        client("/reviewer_keys/0").approve(&id, &Decision::default()).await.unwrap();
        let order = client("/agent_key").execute(&id, None).await.unwrap();
        let worker = self.cluster.client_as(order.text("execution_token").unwrap(), place(node));
        let report = ["v1", "executions", order.text("executionId").unwrap(), "report"];
        worker.post(&report, &json!({ "status": "succeeded" })).await.unwrap();
        self.approved.push(id);
    }
}

/// Of a node among all.
fn place(node: u64) -> usize {
    usize::try_from(node - 1).unwrap()
}

pub(crate) fn raise_level(cluster: &Cluster, node: u64) -> Output {
    let mut command = Command::new(Build::Current.binary());
    command.env("QGATE_ENDPOINT", cluster.text(&format!("/nodes/{}/http", place(node))));
    command.env("QGATE_API_KEY", cluster.text("/admin_key"));
    command.args(["cluster", "raise-level"]).output().unwrap()
}

/// The level in force.
async fn level(cluster: &Cluster, node: u64) -> u32 {
    let status = cluster.expect_status(node).await;
    u32::try_from(status["feature_level"].as_u64().unwrap()).unwrap()
}
