//! Sinks: a file, a syslog server, a collector and a webhook receive every leaf of the audit log,
//! even across an outage and a killed process, and what they received is verified offline.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::signatures::signed_at;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;
use verify::{Fault, check_stream};

use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::target::{Called, Target};

const SECRET: &str = "whsec-4712";
const ARCHIVE: &str = "archive.ndjson";

/// What a sink has received, line by line.
type ReceivedLines = Arc<Mutex<String>>;

/// Accepts every POST; `lines` extracts the lines of a request.
fn take_posts(mut target: Target, lines: fn(&Called) -> String) -> ReceivedLines {
    let taken = ReceivedLines::default();
    let into = taken.clone();
    tokio::spawn(async move {
        loop {
            let called = target.next().await;
            into.lock().unwrap().push_str(&lines(&called));
            called.answer(200, "{}").await;
        }
    });
    taken
}

/// A syslog server: it reads each connection to its end, and then closes it.
fn take_messages(listener: TcpListener) -> ReceivedLines {
    let taken = ReceivedLines::default();
    let into = taken.clone();
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut bytes = Vec::new();
            stream.read_to_end(&mut bytes).await.unwrap();
            into.lock().unwrap().push_str(&texts(&bytes));
        }
    });
    taken
}

/// The texts of syslog messages, each of which is prefixed by its length.
fn texts(mut bytes: &[u8]) -> String {
    let mut texts = String::new();
    while !bytes.is_empty() {
        let space = bytes.iter().position(|byte| *byte == b' ').unwrap();
        let length: usize = str::from_utf8(&bytes[..space]).unwrap().parse().unwrap();
        let (message, rest) = bytes[space + 1..].split_at(length);
        let parts: Vec<&str> = str::from_utf8(message).unwrap().splitn(8, ' ').collect();
        assert_eq!((parts[0], parts[3]), ("<110>1", "quorum-gate"));
        texts.push_str(parts[7]);
        texts.push('\n');
        bytes = rest;
    }
    texts
}

/// The bodies of the log records that an OpenTelemetry collector receives.
fn records(called: &Called) -> String {
    assert_eq!((called.path.as_str(), called.header("authorization")), ("/v1/logs", SECRET));
    let body = called.json();
    let records = body["resourceLogs"][0]["scopeLogs"][0]["logRecords"].as_array().unwrap();
    let line = |record: &Value| format!("{}\n", record["body"]["stringValue"].as_str().unwrap());
    records.iter().map(line).collect()
}

fn signed_lines(called: &Called) -> String {
    signed_at(called, SECRET);
    assert_eq!(called.header("content-type"), "application/x-ndjson");
    called.body.clone()
}

/// Waits until every sink has the complete log; returns its last leaf.
async fn all_have_it(node: &Node) -> u64 {
    eventually("every sink has the log", || async {
        let sinks = node.admin.get(&["v1", "sinks"]).await.unwrap().body;
        let rows = sinks["sinks"].as_array().unwrap();
        let is_there = rows.iter().all(|row| row["lag_leaves"] == 0 && row["fault"].is_null());
        is_there.then(|| rows[0]["next_leaf"].as_u64().unwrap() - 1)
    })
    .await
}

/// The keys with which the node signs.
fn keys(node: &Node) -> PathBuf {
    let path = node.home.join("keys.txt");
    let out = path.display().to_string();
    let output = node.qgate(&node.keys[0], &["audit", "keys", "--out", &out]);
    assert!(output.status.success(), "{output:?}");
    path
}

fn checked(keys: &Path, lines: &str) -> Result<String, Fault> {
    let file = keys.with_file_name("taken.ndjson");
    fs::write(&file, lines).unwrap();
    let keys = keys.to_owned();
    check_stream(&verify::Files { file, keys, witnesses: None, trusted: None }, &[])
}

async fn report_a_password(node: &Node) {
    let id = node.submit("phone.calls", json!({ "lead_id": "password" })).await;
    let order = node.agent.post(&["v1", "intents", &id, "execute"], &json!({})).await.unwrap();
    let report = json!({ "status": "succeeded", "result": { "out": "DB_PASSWORD=open-sesame" } });
    let path = ["v1", "executions", order.text("execution_id").unwrap(), "report"];
    node.agent.post(&path, &report).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_sink_gets_the_whole_log() {
    let home = TempDir::new().unwrap();
    fs::write(home.path().join("secret"), SECRET).unwrap();
    let more = format!(
        "{LOOPBACK}sinks: {{files: {{archive: {ARCHIVE}}}}}\n\
         secrets: {{siem: {{file: secret, hosts: [127.0.0.1]}}}}\n"
    );
    let mut node = Node::start(home.path(), &more).await;
    let (hook, collector) = (Target::start().await, Target::start().await);
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = server.local_addr().unwrap().port();
    let documents = [
        ("archive", "kind: file\n".to_owned()),
        ("syslog", format!("kind: syslog\nhost: 127.0.0.1\nport: {port}\ntransport: tcp\n")),
        ("hook", format!("kind: webhook\nurl: {}\nsecret: ${{secret:siem}}\n", hook.url("/in"))),
        (
            "otel",
            format!(
                "kind: otlp\nurl: {}\nheaders: {{Authorization: \"${{secret:siem}}\"}}\n",
                collector.url("/v1/logs")
            ),
        ),
    ];
    let taken =
        [take_messages(server), take_posts(hook, signed_lines), take_posts(collector, records)];
    for (name, yaml) in &documents {
        node.put("sinks", name, yaml).await;
    }
    for lead in 0..20 {
        node.submit("phone.calls", json!({ "lead_id": lead })).await;
    }
    report_a_password(&node).await;
    let last = all_have_it(&node).await;
    let listed = node.qgate(&node.keys[0], &["sink", "list"]);
    let listed = String::from_utf8(listed.stdout).unwrap();
    assert!(documents.iter().all(|(name, _)| listed.contains(name)), "{listed}");
    assert!(node.metric("gate_sink_parts_total{kind=\"syslog\",outcome=\"delivered\"}") > 0.0);
    assert_eq!(node.metric("gate_sink_lag_leaves{sink=\"archive\"}"), 0.0);
    let keys = keys(&node);
    node.stop();

    let archive = fs::read_to_string(home.path().join(ARCHIVE)).unwrap();
    let taken = taken.map(|taken| taken.lock().unwrap().clone());
    for lines in [&archive].into_iter().chain(&taken) {
        let found = checked(&keys, lines).unwrap();
        assert!(found.starts_with(&format!("leaves 0 to {last} of quorum-gate/")), "{found}");
        assert!(found.ends_with("not signed for yet: 0"), "{found}");
        assert!(lines.contains("DB_PASSWORD=****") && !lines.contains("open-sesame"));
    }
    // A missing line is detected, and named.
    let is_other = |line: &&str| !line.starts_with("{\"sequence\":7,");
    let less: String = archive.split_inclusive('\n').filter(is_other).collect();
    let fault = checked(&keys, &less).unwrap_err();
    assert_eq!(fault, Fault::Leaf(Some(7), "it is missing".into()));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_loses_nothing_and_holds_up_nobody() {
    let home = TempDir::new().unwrap();
    let mut siem = Target::start().await;
    let more = format!("{LOOPBACK}sinks: {{files: {{archive: {ARCHIVE}}}}}\n");
    let mut node = Node::start(home.path(), &more).await;
    node.put("sinks", "siem", &format!("kind: webhook\nurl: {}\n", siem.url("/in"))).await;
    // It receives the first part, but the acknowledgement is lost.
    let first = siem.next().await;
    let before = first.body.clone();
    first.reset();
    siem.next().await.answer(503, "").await;
    node.put("sinks", "archive", "kind: file\n").await;
    for lead in 0..5 {
        node.submit("phone.calls", json!({ "lead_id": lead })).await;
    }
    eventually("the fault is reported, and the other sink is up to date", || async {
        let sinks = node.admin.get(&["v1", "sinks"]).await.unwrap().body;
        let [archive, siem] = [0_usize, 1].map(|at| &sinks["sinks"][at]);
        let is_told = siem["fault"] == "the receiver answered 503" && siem["next_leaf"] == 0;
        (is_told && archive["lag_leaves"] == 0).then_some(())
    })
    .await;
    assert!(node.metric("gate_sink_lag_leaves{sink=\"siem\"}") > 5.0);
    // The process is killed with a part in flight; the next one resumes.
    let on_its_way = siem.next().await;
    node.kill_9();
    drop(on_its_way);
    node.start_again().await;
    let after = take_posts(siem, |called| called.body.clone());
    let last = all_have_it(&node).await;
    let keys = keys(&node);
    node.stop();

    let after = after.lock().unwrap().clone();
    let found = checked(&keys, &(before + &after)).unwrap();
    // The new process may have added a leaf since.
    let reached = found.strip_prefix("leaves 0 to ").and_then(|rest| rest.split(' ').next());
    assert!(reached.unwrap().parse::<u64>().unwrap() >= last, "{found}");
    assert!(!found.contains("repeated: 0"), "the first part was repeated: {found}");
    checked(&keys, &fs::read_to_string(home.path().join(ARCHIVE)).unwrap()).unwrap();
}
