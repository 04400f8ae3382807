//! All nodes of a cluster are lost, and it is restored from a backup: what was allowed is in doubt,
//! duplicates are recognised, nothing runs until a person permits it, and whoever checks the audit
//! log from outside sees how far it was rolled back.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use client::{Client, Decision, Request, Verdict};
use serde_json::{Value, json};
use tempfile::TempDir;
use verify::{Fault, check};

use crate::support::cluster::Cluster;
use crate::support::node::refusal;
use crate::support::operator::is_a;
use crate::support::ports::base_port;
use crate::support::{fixture, incident};

/// The new cluster, as its certificates have it.
const NEW_ID: &str = "00112233445566778899aabbccddeeff";
const OLD: [u64; 3] = [1, 2, 3];
const NEW: [u64; 3] = [4, 5, 6];

/// A cluster on the ports of another that is lost.
struct Site {
    cluster: Cluster,
    base_port: u16,
}

impl Site {
    fn path(&self, name: &str) -> PathBuf {
        self.cluster.home.join(name)
    }

    /// A port of a node; new nodes reuse those of old ones.
    fn port(&self, node: u64, offset: u16) -> u16 {
        let place = u16::try_from((node - 1) % 3).expect("a small number");
        self.base_port + 10 * place + offset
    }

    /// The command line, with the admin's key.
    fn qgate(&self, words: &[&str]) -> Output {
        let mut command = Command::new(self.cluster.gate());
        command.env("QGATE_ENDPOINT", format!("http://127.0.0.1:{}", self.port(1, 0)));
        command.env("QGATE_API_KEY", self.cluster.text("/admin_key"));
        command.args(words).output().expect("it runs")
    }

    fn done(&self, words: &[&str]) {
        let output = self.qgate(words);
        assert!(output.status.success(), "{words:?}: {output:?}");
    }

    /// Writes the configuration of a new node.
    fn configure(&self, node: u64, cluster: &str) -> PathBuf {
        let home = self.path(&format!("new/node-{node}"));
        fs::create_dir_all(&home).expect("a directory");
        let text = format!(
            "node: {{id: {node}}}\n\
             data_dir: data\n\
             http: {{listen: \"127.0.0.1:{}\"}}\n\
             peer:\n  listen: \"127.0.0.1:{}\"\n  tls: {{ca: ../ca/ca.pem, \
             certificate: ../ca/node-{node}.pem, key: ../ca/node-{node}.key}}\n\
             metrics: {{listen: \"127.0.0.1:{}\"}}\n\
             {cluster}\
             data_key_file: ../../dev/data.key\n\
             disk_ballast_bytes: 0\n",
            self.port(node, 0),
            self.port(node, 2),
            self.port(node, 3),
        );
        let file = home.join("node.yaml");
        fs::write(&file, text).expect("a file");
        file
    }

    fn start(&mut self, node: u64, config: PathBuf) {
        let endpoints = [
            format!("http://127.0.0.1:{}", self.port(node, 0)),
            format!("127.0.0.1:{}", self.port(node, 3)),
        ];
        self.cluster.add(node, endpoints, config);
    }

    /// The audit log as an outsider has it now, checked against the trusted head.
    fn audited(&self, trusted: &str) -> Result<String, Fault> {
        let shown = |name: &str| self.path(name).display().to_string();
        // A node's key may be accepted at any time, so the keys are read after the export.
        self.done(&["audit", "export", "--out", &shown("audit.txt")]);
        self.done(&["audit", "keys", "--out", &shown("keys.txt")]);
        check(&verify::Files {
            file: self.path("audit.txt"),
            keys: self.path("keys.txt"),
            witnesses: None,
            trusted: Some(self.path(trusted)),
        })
    }
}

fn call(lead: &str) -> Value {
    let mut call = incident("duplicate-call.json");
    call["payload"]["lead_id"] = lead.into();
    call
}

async fn submit(agent: &Client, intent: &Value, expected: Verdict) -> String {
    let submitted = agent.submit(intent, None).await.expect("an answer");
    assert_eq!(submitted.verdict, expected, "{}", submitted.answer.body);
    submitted.id
}

/// Hands an intent out; returns the order's id and its token.
async fn execute(agent: &Client, intent: &str) -> [String; 2] {
    let order = agent.post(&["v1", "intents", intent, "execute"], &json!({})).await;
    let order = order.expect("an order");
    ["executionId", "execution_token"].map(|name| order.text(name).expect(name).to_owned())
}

async fn phase(client: &Client, intent: &str) -> String {
    let answer = client.get(&["v1", "intents", intent]).await.expect("it is there");
    answer.text("phase").expect("a phase").to_owned()
}

/// What a reader knows once it has reached the end of the audit log.
struct Bookmark {
    last: u64,
    index: u64,
    cursor: String,
}

impl Bookmark {
    async fn new(admin: &Client) -> Self {
        let page = admin.send(entries().query("limit", "1")).await.expect("a page");
        Self {
            last: page.body["size"].as_u64().expect("a size") - 1,
            index: page.index().expect("an index"),
            cursor: page.text("cursor").expect("a cursor").to_owned(),
        }
    }

    /// Continues in each way that takes a number, and returns the refusals.
    async fn resume(&self, admin: &Client) -> Vec<Value> {
        let after = |path: &[&str]| {
            Request::get(path).query("after", self.last.to_string()).seen_index(Some(self.index))
        };
        let export = Request::get(&["v1", "audit", "export"]).seen_index(Some(self.index));
        let errors = [
            admin.send(after(&["v1", "audit", "entries"])).await.err(),
            admin.send(after(&["v1", "changes"])).await.err(),
            admin.events(after(&["v1", "audit", "stream"])).next().await.err(),
            admin.events(after(&["v1", "changes", "stream"])).next().await.err(),
            admin.send(export.query("from", (self.last + 1).to_string())).await.err(),
        ];
        errors.into_iter().flatten().map(|error| refusal(Err(error)).body).collect()
    }
}

fn entries() -> Request {
    Request::get(&["v1", "audit", "entries"])
}

async fn assert_only_lost_positions_are_refused(admin: &Client, kept: Bookmark, lost: Bookmark) {
    let own = Bookmark::new(admin).await;
    assert!(own.last > lost.last, "the lost numbers are in use again");
    let lineage = admin.send(entries().query("kind", "lineage")).await.expect("a page").body;
    let last_kept = lineage["entries"][0]["sequence"].as_u64().expect("a sequence") - 1;

    let mut refusals = lost.resume(admin).await;
    refusals.push(refusal(admin.send(entries().query("after", "1000000")).await).body);
    assert_eq!(refusals.len(), 6, "{refusals:?}");
    for body in refusals {
        assert_eq!(body["resume_after"], last_kept, "{body}");
    }
    let page = refusal(admin.send(entries().query("cursor", lost.cursor)).await);
    assert!(page.message.contains("was restored at"), "{page:?}");

    let advised = Bookmark { last: last_kept, index: lost.index, cursor: kept.cursor.clone() };
    for valid in [kept, advised, own] {
        assert_eq!(valid.resume(admin).await, Vec::<Value>::new());
        admin.send(entries().query("cursor", valid.cursor)).await.expect("the next page");
    }
    let bare = entries().query("after", lost.last.to_string());
    admin.send(bare).await.expect("a bare number may be the new cluster's own");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_cluster_comes_back_frozen_and_with_all_that_its_backup_has() {
    let home = TempDir::new().expect("a directory");
    let (gate, base_port) = (Path::new(env!("CARGO_BIN_EXE_qgate")), base_port());
    let cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port);
    let mut site = Site { cluster, base_port };

    // An intent in each phase.
    let agent = site.cluster.client("/agent_key", 0);
    let held = submit(&agent, &incident("bulk-overwrite.json"), Verdict::Held).await;
    let [allowed, claimed, done] = ["allowed", "claimed", "done"].map(call);
    let allowed = submit(&agent, &allowed, Verdict::Allowed).await;
    let claimed = submit(&agent, &claimed, Verdict::Allowed).await;
    execute(&agent, &claimed).await;
    let done = submit(&agent, &done, Verdict::Allowed).await;
    let [order, token] = execute(&agent, &done).await;
    let report = json!({ "status": "succeeded" });
    let worker = site.cluster.client_as(&token, 0);
    worker.post(&["v1", "executions", &order, "report"], &report).await.expect("it is accepted");

    site.audited("kept.txt").expect("a valid log");
    let admin = site.cluster.client("/admin_key", 0);
    let kept_position = Bookmark::new(&admin).await;
    let backup = admin.post(&["v1", "cluster", "backup"], &json!({})).await.expect("a backup");
    let moved = site.path("backup");
    fs::rename(backup.text("path").expect("its path"), &moved).expect("moved away");
    let lost = submit(&agent, &call("lost"), Verdict::Allowed).await;
    site.audited("lost.txt").expect("a valid log");
    let lost_position = Bookmark::new(&admin).await;
    let mut tail = admin.events(Request::get(&["v1", "audit", "stream"]));
    tail.next().await.expect("its position");

    // Everything is gone but the backup, the data key, and what clients have.
    site.cluster.stop(&OLD);
    for node in OLD {
        site.cluster.forget(node);
        fs::remove_dir_all(site.path(&format!("dev/node-{node}"))).expect("removed");
    }

    // One node is restored from the backup, and only once.
    fs::create_dir(site.path("new")).expect("a directory");
    let ca = site.path("new/ca").display().to_string();
    let certificates = ["cluster", "certificates", "--dir", &ca, "--cluster-id", NEW_ID];
    site.done(&[&certificates[..], &["--nodes", "4,5,6", "--days", "30"]].concat());
    let config = site.configure(4, "");
    let (file, from) = (config.display().to_string(), moved.display().to_string());
    let restore = ["cluster", "restore", "--config", &file, "--from", &from];
    let restore = [&restore[..], &["--by", "Ada", "--reason", "the site burnt down"]].concat();
    let (key_file, other_key) = (site.path("dev/data.key"), "5".repeat(64));
    let key = fs::read(&key_file).expect("the data key");
    fs::write(&key_file, other_key).expect("another one");
    let refused = site.qgate(&restore);
    assert_eq!(refused.status.code(), Some(1), "{refused:?}");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("data key differs"), "{refused:?}");
    fs::write(&key_file, key).expect("restored");
    site.done(&restore);
    let again = site.qgate(&restore);
    assert_eq!(again.status.code(), Some(1), "{again:?}");
    assert!(String::from_utf8_lossy(&again.stderr).contains("is not empty"), "{again:?}");
    site.start(4, config);
    site.cluster.ready(4).await;
    let status = site.cluster.expect_status(4).await;
    assert_eq!((&status["cluster_id"], &status["leader_id"]), (&json!(NEW_ID), &json!(4)));

    // The others join it.
    let admin = site.cluster.client("/admin_key", 0);
    let token = admin.post(&["v1", "cluster", "join-token"], &json!({})).await.expect("a token");
    fs::write(site.path("new/join.token"), token.text("token").expect("a token")).expect("kept");
    let ask = format!("{{4: \"127.0.0.1:{}\"}}", site.port(4, 2));
    for node in [5, 6] {
        let join = format!("cluster:\n  join: {{ask: {ask}, token_file: ../join.token}}\n");
        let config = site.configure(node, &join);
        site.start(node, config);
        is_a(&site.cluster, node, "voter").await;
    }
    site.cluster.equal().await;

    // Readers of the audit log learn what was lost, also when they reconnect by themselves.
    assert_only_lost_positions_are_refused(&admin, kept_position, lost_position).await;
    let error = loop {
        match tail.next().await {
            Ok(event) => assert!(event.data["index"].as_u64() < Some(1 << 36), "{event:?}"),
            Err(error) => break error,
        }
    };
    assert!(refusal(Err(error)).body["resume_after"].is_u64());

    // What had been allowed is in doubt; what came later is unknown.
    let (agent, reviewer) =
        (site.cluster.client("/agent_key", 1), site.cluster.client("/reviewer_keys/0", 2));
    for (intent, expected) in
        [(&held, "held"), (&allowed, "in_doubt"), (&claimed, "in_doubt"), (&done, "succeeded")]
    {
        assert_eq!(phase(&agent, intent).await, expected);
    }
    let unknown = refusal(agent.get(&["v1", "intents", &lost]).await);
    assert_eq!(unknown.status, 404);

    // Duplicates are answered with the first intent, and possible ones are held for people.
    for (lead, first) in [("allowed", &allowed), ("claimed", &claimed), ("done", &done)] {
        let repeat = agent.submit(&call(lead), None).await.expect("an answer");
        assert_eq!((repeat.verdict, &repeat.id), (Verdict::Duplicate, first), "{lead}");
    }
    let maybe = submit(&agent, &call("lost"), Verdict::Held).await;
    reviewer.approve(&maybe, &Decision::default()).await.expect("nobody has called yet");

    // Nothing is carried out until an admin ends the freeze.
    let order = ["v1", "intents", &maybe, "execute"];
    assert_eq!(refusal(agent.post(&order, &json!({})).await).code.as_deref(), Some("frozen"));
    let admin = site.cluster.client("/admin_key", 0);
    let freezes = admin.get(&["v1", "freezes"]).await.expect("a list").body;
    let freeze = &freezes["freezes"][0];
    assert_eq!((&freeze["scope"], &freeze["by"]), (&json!("all"), &Value::Null), "{freezes}");
    let unfreeze = ["v1", "freezes", freeze["id"].as_str().expect("an id"), "unfreeze"];
    assert_eq!(refusal(reviewer.post(&unfreeze, &json!({})).await).status, 403);
    for doubt in [&allowed, &claimed] {
        let seen = json!({ "outcome": "succeeded", "reason": "the lead was called" });
        reviewer.post(&["v1", "intents", doubt, "resolve"], &seen).await.expect("resolved");
    }
    admin.post(&unfreeze, &json!({})).await.expect("the freeze ends");
    execute(&agent, &maybe).await;

    // `qgate verify` can try its dedup window, although the cluster still holds what opens one.
    let verified = site.qgate(&["verify", "--output", "json"]);
    let report: Value = serde_json::from_slice(&verified.stdout).expect("a report");
    let mut checks = report["checks"].as_array().expect("checks").iter();
    let keys = checks.find(|check| check["check"] == "keys").expect("the check of keys");
    assert_eq!(keys["result"], "pass", "{keys}");

    submit(&agent, &call("during the precaution"), Verdict::Held).await;
    site.done(&["cluster", "end-precaution"]);
    submit(&agent, &call("after the precaution"), Verdict::Allowed).await;

    // An outsider sees that the log continues from the backup, and that its end was lost.
    let sound = site.audited("kept.txt").expect("it continues from there");
    assert!(sound.contains("restored from a copy at leaf"), "{sound}");
    match site.audited("lost.txt") {
        Err(Fault::Fork(what)) => assert!(what.contains("the log was rolled back"), "{what}"),
        other => panic!("a head of leaves that are lost: {other:?}"),
    }
    site.cluster.stop(&NEW);
}
