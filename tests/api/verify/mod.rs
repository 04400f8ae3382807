//! `qgate verify` passes on a sound cluster and leaves nothing behind; each check can fail.

mod liar;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use client::Request;
use serde_json::{Value, json};
use tempfile::TempDir;

use self::liar::{Exchange, Liar, Lie};
use crate::support::cluster::Cluster;
use crate::support::node::{Node, eventually};
use crate::support::ports::base_port;
use crate::support::{Process, fixture, log_file, qgate};

/// What depends on how busy the test's machine is, and on no promise.
const MEASURED: [&str; 3] = ["nodes", "clocks", "disks"];

/// The exit code, and result and reason of each check.
struct Run {
    code: Option<i32>,
    checks: BTreeMap<String, (String, String)>,
}

impl Run {
    /// The checks with this result, but for those in [`MEASURED`].
    fn with(&self, result: &str) -> Vec<&str> {
        let found = self.checks.iter().filter(|(_, (is, _))| is == result);
        found.map(|(name, _)| name.as_str()).filter(|name| !MEASURED.contains(name)).collect()
    }

    #[track_caller]
    fn is(&self, check: &str, result: &str, words: &str) {
        let (is, reason) = &self.checks[check];
        assert!(is == result && reason.contains(words), "{check}, {words}: {:#?}", self.checks);
    }
}

async fn verify(endpoints: &[&str], key: &str, more: &[&str]) -> Run {
    let mut command = qgate();
    command.args(["verify", "--output", "json", "--endpoint", &endpoints.join(",")]);
    command.env("QGATE_API_KEY", key).args(more);
    let done = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let report: Value = serde_json::from_slice(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"));
    let check = |check: &Value| {
        let text = |name: &str| check[name].as_str().unwrap().to_owned();
        (text("check"), (text("result"), text("reason")))
    };
    let checks = report["checks"].as_array().unwrap().iter().map(check).collect();
    Run { code: done.status.code(), checks }
}

/// Three nodes of a build; `QGATE_FAILPOINT` reaches them from the test's environment.
fn three_nodes(gate: &Path, home: &Path) -> Cluster {
    Cluster::start(gate, home, &fixture(""), 3, base_port())
}

fn endpoints(cluster: &Cluster) -> [&str; 3] {
    [0, 1, 2].map(|node| cluster.text(&format!("/nodes/{node}/http")))
}

fn own_build() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_qgate"))
}

#[tokio::test]
async fn a_sound_cluster_passes_and_keeps_only_two_entries_of_it() {
    let home = TempDir::new().unwrap();
    let cluster = three_nodes(own_build(), home.path());
    let (all, key) = (endpoints(&cluster), cluster.text("/admin_key"));
    let admin = cluster.client("/admin_key", 0);
    let content = async || {
        let mut found = Vec::new();
        for list in ["namespaces", "agents", "policies", "intents", "freezes", "metrics"] {
            found.push(admin.get(&["v1", list]).await.unwrap().body);
        }
        found
    };
    let before = content().await;
    let run = verify(&all, key, &[]).await;
    let passed =
        ["approvals", "audit", "certificates", "cleanup", "durable", "fences", "freeze", "keys"];
    assert_eq!(run.with("pass"), passed, "{:#?}", run.checks);
    run.is("alerts", "not_testable", "--prometheus");
    assert_eq!(content().await, before);
    for kind in ["temporary_namespace_created", "namespace_removed"] {
        let entries = Request::get(&["v1", "audit", "entries"]).query("kind", kind);
        let entries = admin.send(entries).await.unwrap().body;
        let name = entries["entries"][0]["metadata"]["name"].as_str().unwrap();
        assert!(entries["count"] == 1 && run.checks["cleanup"].1.contains(name), "{entries}");
    }
    eventually("a run ends with 0", || async {
        (verify(&all, key, &[]).await.code == Some(0)).then_some(())
    })
    .await;
    cluster.equal().await;

    let run = verify(&all[..1], key, &["--strict"]).await;
    run.is("durable", "not_testable", "1 of 3 voters");
    assert_eq!((run.code, run.with("fail")), (Some(1), vec![]));
    let run = verify(&all, cluster.text("/auditor_key"), &[]).await;
    run.is("keys", "not_testable", "role admin");
    assert_eq!(run.code, Some(1), "no guarantee was tried");
    let everything = json!({ "scope": "all", "reason": "restored" });
    admin.put(&["v1", "freezes"], &everything).await.unwrap();
    let run = verify(&all, key, &[]).await;
    assert_eq!(
        run.with("not_testable"),
        ["alerts", "fences", "freeze", "keys"],
        "{:#?}",
        run.checks
    );
}

/// Makes a refusal with this code a success.
fn grant(exchange: &mut Exchange, code: &str) {
    if exchange.body["code"] == code || exchange.body["error"] == code {
        exchange.status = 200;
        exchange.body = json!({
            "intentId": "int_1", "executionId": "exe_1", "fence": 1, "status": "approved",
            "phase": "allowed",
        });
    }
}

/// Replaces a member that the answer has.
fn set(exchange: &mut Exchange, pointer: &str, value: Value) {
    if let Some(member) = exchange.body.pointer_mut(pointer) {
        *member = value;
    }
}

/// Makes every signing key valid only for heads that the log has yet to reach.
fn postpone_keys(exchange: &mut Exchange) {
    let keys = exchange.body.get_mut("keys").and_then(Value::as_array_mut);
    for key in keys.into_iter().flatten() {
        for end in ["since_leaf", "until_leaf"] {
            if let Some(leaf) = key[end].as_u64() {
                key[end] = json!(leaf + u64::from(u32::MAX));
            }
        }
    }
}

fn is_a_read(exchange: &Exchange) -> bool {
    exchange.route.starts_with("GET /v1/intents/") && exchange.route.matches('/').count() == 3
}

/// For each run: the check, the words of its reason, and the lie. Those of one run do not meet.
#[rustfmt::skip]
const LIES: &[&[(&str, &str, Lie)]] = &[
    &[
        ("clocks", "node 3 is off by", |e| set(e, "/nodes/2/clock_offset_us", json!(9_000_000))),
        ("disks", "node 1", |e| set(e, "/nodes/0/disk_full", json!(true))),
        ("nodes", "node 1", |e| set(e, "/nodes/0/healthy", json!(false))),
        ("certificates", "the node certificate of node 1 ends in 0 days", |e| {
            set(e, "/certificates/0/expires_at", json!("2020-01-01T00:00:00Z"));
        }),
        ("durable", "node 1 lacks it", |e| e.status = if is_a_read(e) { 404 } else { e.status }),
        ("keys", "one idempotency_key accepted", |e| if e.body["duplicate_of"].is_string() {
            e.body["status"] = json!("approved");
        }),
        ("approvals", "counts one person twice", |e| if e.route.ends_with("/approve") {
            set(e, "/status", json!("approved"));
        }),
        ("fences", "was handed out", |e| grant(e, "not_allowed")),
        ("freeze", "hands out", |e| grant(e, "frozen")),
        ("audit", "does not extend", |e| set(e, "/proof", json!([]))),
        ("cleanup", "answers 200", |e| grant(e, "unauthorized")),
    ],
    &[
        ("durable", "has another", |e| if is_a_read(e) { set(e, "/approval_digest", json!("0")) }),
        ("approvals", "other content", |e| grant(e, "approval_digest_mismatch")),
        ("fences", "a second outcome", |e| grant(e, "already_reported")),
        ("freeze", "without `held_back`", |e| set(e, "/held_back", Value::Null)),
        ("audit", "receipt of", postpone_keys),
        ("cleanup", "stays until it expires", |e| if e.route.starts_with("DELETE") {
            e.status = 500;
        }),
    ],
];

#[tokio::test]
async fn every_check_fails_if_a_node_breaks_its_promise() {
    let home = TempDir::new().unwrap();
    let cluster = three_nodes(own_build(), home.path());
    let [first, second, third] = endpoints(&cluster);
    let liar = Liar::in_front_of(first).await;
    let through = [&*liar.endpoint, second, third];
    for lies in LIES {
        liar.tell(lies.iter().map(|(.., lie)| *lie).collect());
        // As the only endpoint it also has the answers that lost a race.
        let run = verify(&through[..1], cluster.text("/admin_key"), &[]).await;
        assert_eq!(run.code, Some(1));
        lies.iter().for_each(|(check, words, _)| run.is(check, "fail", words));
    }
    liar.tell(vec![|e| set(e, "/fence", json!(7))]);
    verify(&through[..1], cluster.text("/admin_key"), &[]).await.is("fences", "fail", "is 7");
    liar.tell(Vec::new());
    let run = verify(&through, cluster.text("/admin_key"), &[]).await;
    assert!(run.with("fail").is_empty(), "{:#?}", run.checks);
}

#[tokio::test]
async fn alerts_need_scrapes_rules_and_an_alertmanager() {
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "").await;
    let key = fs::read_to_string(home.path().join("admin.key")).unwrap();
    let node_port: u16 = node.http.rsplit(':').next().unwrap().parse().unwrap();
    let (port, config) = (base_port(), home.path().join("prometheus.yml"));
    let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/prometheus/alerts.yml");
    let targets = |port: u16| format!("static_configs: [{{targets: ['127.0.0.1:{port}']}}]");
    let scrapes = format!(
        "global: {{scrape_interval: 1s}}\nscrape_configs: [{{job_name: quorum-gate, {}}}]\n",
        targets(node_port + 3)
    );
    let rules = format!("rule_files: ['{}']\n", rules.display());
    let manager = format!("alerting: {{alertmanagers: [{{{}}}]}}\n", targets(port + 1));
    fs::write(&config, [&*scrapes, &rules, &manager].concat()).unwrap();
    let mut command = Command::new("prometheus");
    command.current_dir(home.path()).arg("--config.file").arg(&config);
    command.args(["--storage.tsdb.path=series", &format!("--web.listen-address=127.0.0.1:{port}")]);
    command.stdout(Stdio::null()).stderr(log_file(home.path(), "prometheus.log"));
    let _prometheus = Process::start(&mut command);
    let url = format!("http://127.0.0.1:{port}");
    let http = client::TlsFiles::default().transport(false).unwrap().build().unwrap();
    for (route, sign) in [("targets", "\"health\":\"up\""), ("alertmanagers", "/api/v2/alerts")] {
        eventually(route, || async {
            let answer = http.get(format!("{url}/api/v1/{route}")).send().await.ok()?;
            answer.text().await.ok()?.contains(sign).then_some(())
        })
        .await;
    }
    let liar = Liar::in_front_of(&url).await;
    let cases: [(&str, &str, Lie); 4] = [
        ("pass", "scrapes 1 nodes", |_| {}),
        ("fail", "cannot scrape", |e| set(e, "/data/activeTargets/0/health", json!("down"))),
        ("fail", "lacks the rule", |e| set(e, "/data/groups", json!([]))),
        ("fail", "no Alertmanager", |e| set(e, "/data/activeAlertmanagers", json!([]))),
    ];
    for (result, words, lie) in cases {
        liar.tell(vec![lie]);
        let run = verify(&[&node.http], key.trim(), &["--prometheus", &liar.endpoint]).await;
        run.is("alerts", result, words);
        run.is("clocks", "not_testable", "one node");
    }
}

/// `make planted-faults` runs it for each bug, with a build that has failpoints.
#[tokio::test]
#[ignore = "needs a build with failpoints in QGATE_FAULTS_GATE"]
async fn a_planted_bug_fails_its_check() {
    let named = |variable| std::env::var(variable).expect(variable);
    let (gate, check) = (named("QGATE_FAULTS_GATE"), named("QGATE_FAULTS_CHECK"));
    let home = TempDir::new().unwrap();
    let cluster = three_nodes(Path::new(&gate), home.path());
    let run = verify(&endpoints(&cluster), cluster.text("/admin_key"), &[]).await;
    run.is(&check, "fail", "");
    assert_eq!(run.code, Some(1));
    crate::support::shown(&format!("{}: {}", named("QGATE_FAILPOINT"), run.checks[&check].1));
}
