//! The steps of docs/guides/operate/operations.md under load, with and without a way back.
//! No request of a client that retries by key fails, and nothing is lost or doubled.

use std::process::{Command, Output};
use std::time::Duration;

use client::{Decision, Verdict};
use serde_json::json;
use tempfile::TempDir;
use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};

use super::{Build, HOLDER, check, released_cluster, start_as};
use crate::sample::HOLD;
use crate::support::cluster::Cluster;
use crate::support::load::Load;
use crate::support::node::eventually;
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
    /// Intents that were held before a node changed its build, and carried out by it afterwards.
    approved: Vec<String>,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the previous release"]
async fn a_cluster_is_upgraded_under_load_and_raises_its_level_by_itself() {
    let home = TempDir::new().unwrap();
    let mut upgrade = Upgrade::start(&home);
    upgrade.roll(Build::Current).await;
    upgrade.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the previous release"]
async fn one_node_holds_the_level_so_that_a_cluster_can_go_back_under_load() {
    let home = TempDir::new().unwrap();
    let mut upgrade = Upgrade::start(&home);
    for build in [Build::Held, Build::Released, Build::Held] {
        upgrade.roll(build).await;
    }
    let status = upgrade.cluster.expect_status(upgrade.cluster.leader().await).await;
    assert_eq!(status["feature_level"], OLDEST_SERVING_LEVEL);
    let mut warnings = status["warnings"].as_array().unwrap().iter();
    let held = warnings.find(|warning| warning["code"] == "feature_level_behind").unwrap();
    assert_eq!(held["node"], HOLDER);
    eventually("the level is raised", || async {
        raise_level(&upgrade.cluster, HOLDER).status.success().then_some(())
    })
    .await;
    upgrade.finish().await;
}

impl Upgrade {
    fn start(home: &TempDir) -> Self {
        let cluster = released_cluster(home);
        let load = Load::start(cluster.pairs(PAIRS), EVERY);
        Self { cluster, load, approved: Vec::new() }
    }

    /// Expects the newest level, which the previous release refuses, and checks every answer.
    async fn finish(self) {
        let Self { mut cluster, load, approved } = self;
        let node = cluster.follower().await;
        eventually("the level is the newest", || async {
            (cluster.status(node).await?["feature_level"] == FEATURE_LEVEL).then_some(())
        })
        .await;
        load.answers(ANSWERS).await;

        cluster.stop(&[node]);
        cluster.configure(node, |text| text.replace(HOLD, ""));
        cluster.use_gate(&Build::Released.binary());
        cluster.start_again(node);
        let (code, log) = cluster.ended(node);
        let refusal = format!("this build knows {OLDEST_SERVING_LEVEL}; run a newer one");
        assert!(code == Some(1) && log.contains(&refusal), "at its start: {code:?}: {log}");
        start_as(&mut cluster, node, Build::Current).await;
        load.answers(ANSWERS).await;

        let mut asked = load.stop().await;
        check(&cluster, &mut asked, &approved).await;
        for id in &approved {
            let intent = cluster.client("/agent_key", 0).intent(id).await.unwrap();
            assert_eq!(intent.text("phase"), Some("succeeded"), "{}", intent.body);
        }
        shown(&format!("{} keys over {} restarts: 0 failed", asked.len(), approved.len()));
        cluster.stop(&cluster.ids());
    }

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
            if build != Build::Released && !left.is_empty() {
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

fn raise_level(cluster: &Cluster, node: u64) -> Output {
    let mut command = Command::new(Build::Current.binary());
    command.env("QGATE_ENDPOINT", cluster.text(&format!("/nodes/{}/http", place(node))));
    command.env("QGATE_API_KEY", cluster.text("/admin_key"));
    command.args(["cluster", "raise-level"]).output().unwrap()
}
