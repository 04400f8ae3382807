//! A day with the services behind a gate: three CRMs, payments, a database with its standby, a chat
//! and a log collector, each as documented. A thousand held intents are approved while the leader
//! is killed, the database fails over and sessions expire; a day later work continues.
//!
//! Promise: nothing is written twice, what is reported as written is there, and people are notified
//! once.

mod databases;
mod others;
mod setup;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use client::{Client, Decision, Method, Request, Resolution};
use futures::{StreamExt as _, stream};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use self::others::Collector;
use self::setup::{Services, Shared};
use crate::support::cluster::Cluster;
use crate::support::crms::Written;
use crate::support::faketime_library;
use crate::support::node::eventually;
use crate::support::ports::base_port;

const POLICY: &str = "\
gates:
  - name: sales
    resource: sales.*
    policies:
      - require_approval: always
";
/// Resources, and how many intents of the burst are for each.
const BURST: [(&str, usize); 5] =
    [("salesforce", 250), ("hubspot", 250), ("late", 100), ("payments", 200), ("contacts", 200)];
/// The same on the next day.
const NEXT_DAY: usize = 5;
/// Records of the intent during which Salesforce's requests of the day run out.
const LONG_LIST: usize = 450;
/// Concurrent requests.
const AT_ONCE: usize = 16;
/// Whose payment is in flight when the leader is killed, and whose when all nodes are.
const CUT_OFF: [&str; 2] = ["payments-50", "payments-last"];

/// A wrapper of the binary that reads its clock from a file, once there is one.
fn by_the_clock(home: &Path) -> (PathBuf, PathBuf) {
    let (gate, clock) = (home.join("gate"), home.join("clock"));
    let script = format!(
        "#!/bin/sh\nif [ -e {clock} ]; then\n  FAKETIME=$(cat {clock})\n  \
         export FAKETIME FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_DISABLE_SHM=1\n  \
         export LD_PRELOAD='{library}'\nfi\nexec {} \"$@\"\n",
        env!("CARGO_BIN_EXE_qgate"),
        clock = clock.display(),
        library = faketime_library(),
    );
    fs::write(&gate, script).unwrap();
    fs::set_permissions(&gate, fs::Permissions::from_mode(0o755)).unwrap();
    (gate, clock)
}

async fn cluster(home: &Path, services: &Services) -> (Cluster, PathBuf) {
    let policies = home.join("policies");
    fs::create_dir(&policies).unwrap();
    fs::write(policies.join("gates.yaml"), POLICY).unwrap();
    let word = home.join("word");
    fs::write(&word, "s3cret-4711").unwrap();
    let (word, secrets) = (word.display(), home.join("secrets.yaml"));
    let text = format!(
        "secrets:\n  salesforce:\n    oauth2: {{token_url: '{}', client_id: KEY, client_secret: \
         {{file: '{word}'}}}}\n    hosts: [127.0.0.1]\n  hubspot: {{file: '{word}', hosts: \
         [127.0.0.1]}}\n",
        services.token_url
    );
    fs::write(&secrets, text).unwrap();
    let (gate, clock) = by_the_clock(home);
    let more = ["--secrets", secrets.to_str().unwrap()];
    let mut cluster = Cluster::start_with(&gate, home, &policies, (3, base_port()), &more);
    cluster.use_long_timeouts().await;
    let admin = cluster.client("/admin_key", 0);
    for ([kind, name], text) in &services.documents {
        let put = Request::new(Method::Put, &["v1", kind, name]);
        admin.send(put.yaml(text.clone().into_bytes())).await.unwrap();
    }
    (cluster, clock)
}

/// What an agent asks for about a record, or a customer.
fn intent(service: &str, subject: &str) -> Value {
    let payload = match service {
        "payments" => json!({ "amount": 700, "customer": subject }),
        _ => json!({ "records": [{ "id": subject, "set": { "phone": "777" } }] }),
    };
    json!({ "resource": format!("sales.{service}"), "payload": payload })
}

fn long_list() -> Vec<String> {
    (0..LONG_LIST).map(|number| format!("list-{number}")).collect()
}

/// Has the long list approved, and waits until the quota interrupts it after its first 200 records.
async fn interrupted(agent: &Client, reviewer: &Client, services: &Services) -> String {
    let record = |id: &String| json!({ "id": id, "set": { "phone": "777" } });
    let payload = json!({ "records": long_list().iter().map(record).collect::<Value>() });
    services.salesforce.lock().unwrap().is_last_update = true;
    let intent = json!({ "resource": "sales.salesforce", "payload": payload, "expiresIn": "30h" });
    let id = agent.submit(&intent, None).await.unwrap().id;
    approve(reviewer, [&id].into_iter()).await;
    eventually("the quota interrupts the list", || async {
        in_phase(reviewer, "in_doubt").await?.contains(&id).then_some(())
    })
    .await;
    let written = services.salesforce.lock().unwrap().written.clone();
    assert_eq!(written.keys().filter(|id| id.starts_with("list-")).count(), 200);
    id
}

/// Submits them in one batch; returns what each intent is about.
async fn submitted(
    agent: &Client,
    numbers: impl Fn(usize) -> Vec<usize>,
) -> BTreeMap<String, String> {
    let subject = |(service, count): (&'static str, usize)| {
        numbers(count).into_iter().map(move |number| (service, format!("{service}-{number}")))
    };
    let all: Vec<(&str, String)> = BURST.into_iter().flat_map(subject).collect();
    let lines: Vec<String> =
        all.iter().map(|(service, subject)| intent(service, subject).to_string()).collect();
    let answers = agent.submit_batch(&lines.join("\n"), &client::fresh_key()).await.unwrap();
    let id = |line: &client::BatchLine| {
        assert_eq!(line.answer["answer_status"], "pending_approval", "{}", line.answer);
        line.answer["intentId"].as_str().unwrap().to_owned()
    };
    answers.iter().map(id).zip(all.into_iter().map(|(_, subject)| subject)).collect()
}

/// Approves each once its target was read.
async fn approve(reviewer: &Client, ids: impl Iterator<Item = &String>) {
    let one = |id: String| async move {
        eventually(&format!("{id} is approved"), || async {
            match reviewer.approve(&id, &Decision::default()).await {
                Ok(_) => Some(()),
                Err(client::Error::Refused(why)) if !why.is("preview_pending") => {
                    // An answer may be lost with a leader, and the vote counts.
                    let now = reviewer.intent(&id).await.ok()?.body;
                    (now["phase"] != "held").then_some(())
                }
                Err(_) => None,
            }
        })
        .await;
    };
    stream::iter(ids.cloned()).for_each_concurrent(AT_ONCE, one).await;
}

async fn in_phase(client: &Client, phase: &str) -> Option<Vec<String>> {
    let request = Request::get(&["v1", "intents"]).query("phase", phase).query("limit", "1000");
    let body = client.send(request).await.ok()?.body;
    let rows = body["intents"].as_array()?;
    rows.iter().map(|row| row["intentId"].as_str().map(str::to_owned)).collect()
}

/// Waits until all have ended, and resolves those in doubt by what the target shows. Returns those
/// that succeeded.
async fn ended(
    reviewer: &Client,
    services: &Services,
    all: &BTreeMap<String, String>,
) -> BTreeSet<String> {
    eventually("all intents have ended", || async {
        for id in in_phase(reviewer, "in_doubt").await? {
            let Some(subject) = all.get(&id) else { continue };
            // These are resolved automatically.
            if subject.starts_with("payments") || subject.starts_with("contacts") {
                continue;
            }
            let succeeded = services.written().await.contains_key(subject);
            let effect = (!succeeded).then(|| "none".to_owned());
            let word = Resolution { succeeded, effect, reason: "what the CRM shows".into() };
            reviewer.resolve(&id, &word).await.ok()?;
        }
        for phase in ["allowed", "claimed", "in_doubt"] {
            let left = in_phase(reviewer, phase).await?;
            if left.iter().any(|id| all.contains_key(id)) {
                return None;
            }
        }
        Some(())
    })
    .await;
    let done = |id: String| async move {
        let body = reviewer.intent(&id).await.unwrap().body;
        let phase = body["phase"].as_str().unwrap();
        assert!(matches!(phase, "succeeded" | "failed"), "{body}");
        (phase == "succeeded").then_some(id)
    };
    let looked = stream::iter(all.keys().cloned()).map(done).buffer_unordered(AT_ONCE);
    looked.filter_map(std::future::ready).collect().await
}

/// Waits until all notifications are recorded as delivered.
async fn settled(admin: &Client) {
    let path = ["v1", "channels", "people", "deliveries"];
    eventually("all deliveries have ended", || async {
        let body = admin.send(Request::get(&path).query("limit", "1000")).await.ok()?.body;
        let rows = body["deliveries"].as_array()?;
        rows.iter().all(|row| row["status"] == "delivered").then_some(())
    })
    .await;
}

/// Has the collector's lines checked as an auditor would.
async fn check_log(cluster: &Cluster, home: &Path, collector: &Shared<Collector>) {
    let admin = cluster.client("/admin_key", 0);
    eventually("the collector has the log", || async {
        let sinks = admin.get(&["v1", "sinks"]).await.ok()?.body;
        (sinks["sinks"][0]["lag_leaves"] == 0).then_some(())
    })
    .await;
    // A new leader does not know what the collector told the previous one.
    assert!(collector.lock().unwrap().too_early <= 2);
    let (file, keys) = (home.join("log.ndjson"), home.join("keys.txt"));
    fs::write(&file, &collector.lock().unwrap().lines).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_qgate"));
    command.env("QGATE_ENDPOINT", cluster.text("/nodes/0/http"));
    command.env("QGATE_API_KEY", cluster.text("/auditor_key"));
    let output = command.args(["audit", "keys", "--out"]).arg(&keys).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let files = verify::Files { file, keys, witnesses: None, trusted: None };
    let found = verify::check_stream(&files, &[]).unwrap();
    assert!(found.starts_with("leaves 0 to "), "{found}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thousand_intents_are_carried_out_once_over_faults_and_a_day() {
    let home = TempDir::new().unwrap();
    let mut services = Services::start().await;
    let (mut cluster, clock) = cluster(home.path(), &services).await;
    let [agent, reviewer, admin] =
        ["/agent_key", "/reviewer_keys/0", "/admin_key"].map(|key| cluster.client(key, 0));

    let mut all = submitted(&agent, |count| (0..count).collect()).await;
    assert_eq!(all.len(), 1_000);
    services.told("Held for approval", 1_000).await;
    settled(&admin).await;
    // A message in flight when its leader dies may be repeated; now there is none.
    services.slack.lock().unwrap().is_busy = true;

    let (first, second): (Vec<_>, Vec<_>) =
        all.keys().partition(|id| all[*id].ends_with(['0', '2', '4', '6', '8']));
    services.payments.lock().unwrap().leaves_waiting = Some(CUT_OFF[0].into());
    let killed = async {
        eventually("a payment waits for its answer", || async {
            (!services.payments.lock().unwrap().waiting.is_empty()).then_some(())
        })
        .await;
        let leader = cluster.leader().await;
        cluster.signal(leader, Signal::KILL);
        cluster.gone(leader);
        cluster.start_again(leader);
    };
    tokio::join!(approve(&reviewer, first.into_iter()), killed);
    services.salesforce.lock().unwrap().end_sessions();
    services.databases.lose_primary();
    tokio::join!(approve(&reviewer, second.into_iter()), services.databases.promote_after(3));

    let done = ended(&reviewer, &services, &all).await;
    let expected: Written = done.iter().map(|id| (all[id].clone(), 1)).collect();
    assert_eq!(services.written().await, expected);
    assert!(done.len() > 900, "{} of 1,000 were done", done.len());
    assert!(services.salesforce.lock().unwrap().logins > 1);
    services.slack.lock().unwrap().is_busy = false;
    services.told("Executed", done.len() as u64).await;

    // One expires undecided, one is not decided yet, and one payment is never answered.
    let mut last = Vec::new();
    for (customer, expires) in [("nobody", "1h"), ("tomorrow", "30h"), (CUT_OFF[1], "30h")] {
        let mut intent = intent("payments", customer);
        intent["expiresIn"] = expires.into();
        last.push(agent.submit(&intent, None).await.unwrap().id);
    }
    let list = interrupted(&agent, &reviewer, &services).await;
    services.told("Held for approval", 1_004).await;
    settled(&admin).await;
    services.payments.lock().unwrap().leaves_waiting = Some(CUT_OFF[1].into());
    approve(&reviewer, last[2..].iter()).await;
    eventually("the last payment waits for its answer", || async {
        (services.payments.lock().unwrap().waiting.len() == 2).then_some(())
    })
    .await;
    cluster.ids().into_iter().for_each(|node| cluster.signal(node, Signal::KILL));
    cluster.ids().into_iter().for_each(|node| cluster.gone(node));

    // The clock advances by a day.
    services.payments.lock().unwrap().forget_keys();
    services.salesforce.lock().unwrap().end_sessions();
    services.salesforce.lock().unwrap().requests_left = None;
    fs::write(&clock, "+25h").unwrap();
    for node in cluster.ids() {
        cluster.start_again(node);
    }
    for node in cluster.ids() {
        cluster.ready(node).await;
    }
    for event in ["Expired", "Expires soon, and nobody has decided"] {
        services.told(event, 1).await;
    }
    eventually("the last payment is left to people", || async {
        let trail = admin.get(&["v1", "intents", &last[2], "audit"]).await.ok()?.body;
        trail["events"]
            .as_array()?
            .iter()
            .find(|row| row["event_type"] == "left_to_people")
            .map(drop)
    })
    .await;
    let more = submitted(&agent, |count| (count..count + NEXT_DAY).collect()).await;
    approve(&reviewer, more.keys()).await;
    all.extend(more.clone());
    let done_since = ended(&reviewer, &services, &more).await;
    assert_eq!(done_since.len(), more.len());
    eventually("the rest of the list is written", || async {
        (reviewer.intent(&list).await.ok()?.body["phase"] == "succeeded").then_some(())
    })
    .await;

    let mut expected: Written =
        done.iter().chain(&done_since).map(|id| (all[id].clone(), 1)).collect();
    expected.extend(long_list().into_iter().chain([CUT_OFF[1].into()]).map(|id| (id, 1)));
    assert_eq!(services.written().await, expected);
    let executed = (done.len() + done_since.len() + 1) as u64;
    services.told("Executed", executed).await;
    settled(&admin).await;
    {
        let slack = services.slack.lock().unwrap();
        assert_eq!(slack.told("Held for approval"), 1_004 + more.len() as u64);
        assert_eq!(slack.told("Executed"), executed);
        assert_eq!(
            (slack.told("Expired"), slack.told("Expires soon, and nobody has decided")),
            (1, 1)
        );
        let doubts = slack.texts.iter().filter(|text| text.contains(&last[2]));
        assert!(doubts.clone().any(|text| text.contains("In doubt")), "{:?}", slack.told);
    }
    check_log(&cluster, home.path(), &services.collector).await;
    cluster.stop(&cluster.ids());
}
