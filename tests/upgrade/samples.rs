//! Data and backups that released builds wrote open whole: every answer that `make_sample.py`
//! recorded is given again. The node's clock is set back to then, so that nothing has expired.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

use client::{Client, Decision, Endpoint, Error, Request, Verdict};
use cluster_keys::seal::DataKey;
use replica::{ReplayError, ReplayVerdict};
use serde_json::{Value, json};
use tempfile::TempDir;
use types::Feature;

use crate::support::node::{NO_BALLAST, eventually};
use crate::support::ports::base_port;
use crate::support::{Process, client_settings, faketime_library, log_file, qgate};

pub(crate) const FOLDER: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/released/data");

#[tokio::test(flavor = "multi_thread")]
async fn the_data_of_a_killed_node_opens() {
    for archive in archives() {
        let sample = Sample::unpack(&archive, "{id: 1}", "data");
        let (_node, admin) = sample.serve().await;
        for (path, then) in sample.expected["answers"].as_object().unwrap() {
            assert_has(&get(&admin, path).await, then, path);
        }

        // Its idempotency keys and dedup windows hold, and what was held can be approved.
        let keyed = &sample.expected["keyed"];
        for (key, verdict) in [("sample", Verdict::Allowed), ("other", Verdict::Duplicate)] {
            let again = admin.submit(keyed, Some(key)).await.unwrap();
            assert_eq!((again.verdict, &*again.id), (verdict, sample.text("/intents/keyed")));
        }
        admin.approve(sample.text("/intents/held"), &Decision::default()).await.unwrap();
        sample.verify_audit_log("trusted.txt");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_is_restored() {
    for archive in archives() {
        let sample = Sample::unpack(&archive, "{id: 2}", "restored");
        let restore = ["cluster", "restore", "--config", "node.yaml", "--from", "backup"];
        sample.run(&[&restore[..], &["--by", "operator", "--reason", "a test"]].concat());
        let (_node, admin) = sample.serve().await;
        for id in sample.expected["in_backup"].as_array().unwrap() {
            sample.assert_restored(&admin, id.as_str().unwrap()).await;
        }
        sample.verify_audit_log("trusted-before-backup.txt");
    }
}

/// The stored state includes the running hash of all writes, so every write was the same too.
#[test]
fn a_log_replays_to_the_state_that_the_released_build_stored() {
    let mut replayed = 0;
    for archive in archives() {
        let sample = Sample::unpack(&archive, "{id: 1}", "data");
        let scratch = TempDir::new().unwrap();
        let key = DataKey::from_hex(&"0".repeat(64)).unwrap();
        let report = match replica::replay(&sample.home.path().join("data"), scratch.path(), &key) {
            // The oldest samples lack the start of their logs.
            Err(ReplayError::Purged(_)) => continue,
            report => report.unwrap(),
        };
        let is_same = matches!(report.verdict, ReplayVerdict::Equal | ReplayVerdict::Behind);
        assert!(is_same, "{}: {report:?}", archive.display());
        let intents = sample.expected["in_backup"].as_array().unwrap().len();
        assert!(report.applied_index.0 > intents as u64, "too little was compared: {report:?}");
        replayed += 1;
    }
    assert!(replayed > 0, "no sample has its whole log");
}

#[tokio::test(flavor = "multi_thread")]
async fn conditions_and_budgets_are_refused_until_the_level_is_raised() {
    let sample = Sample::unpack(&Path::new(FOLDER).join("a23f655.tar.xz"), "{id: 1}", "data");
    let (_node, admin) = sample.serve().await;
    let apply = async |rule: &str| {
        let gates = format!("gates: [{{name: refunds, resource: refunds, policies: [{rule}]}}]");
        admin.send(Request::put(&["v1", "policies"], &json!({ "policies": { "p": gates } }))).await
    };
    let rules = [
        ("require_approval_when", "{require_approval_when: payload.amount > 200}"),
        ("block_when", "{block_when: payload.amount > 200}"),
        ("require_earlier", "{require_earlier: {resource: orders, within: 1h}}"),
        ("within", "{require_approval_over: {over: 100, within: 1h}}"),
        ("budgets", "{budgets: [{name: day, max: 1, within: 1d}]}"),
    ];
    for (word, rule) in rules {
        let Err(Error::Refused(refusal)) = apply(rule).await else { panic!("{rule} is accepted") };
        let expected = format!(
            "`{word}` needs feature level 8, and 7 is in force: once every node runs this build, \
             raise it with `qgate cluster raise-level`"
        );
        assert!(refusal.body.to_string().contains(&expected), "{}", refusal.body);
    }

    sample.run(&["cluster", "raise-level"]);
    for (_, rule) in rules {
        apply(rule).await.expect(rule);
    }
    for (order, verdict) in [(1, Verdict::Allowed), (2, Verdict::Held)] {
        let refund = json!({ "resource": "refunds", "payload": { "order": order } });
        assert_eq!(admin.submit(&refund, None).await.unwrap().verdict, verdict);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn budgets_continue_with_what_the_released_build_booked() {
    let sample = Sample::unpack(&Path::new(FOLDER).join("595eaeb.tar.xz"), "{id: 1}", "data");
    let (_node, admin) = sample.serve().await;
    admin.approve(sample.text("/intents/held_by_condition"), &Decision::default()).await.unwrap();
    // Each of the two has now used 250 of 300.
    for customer in ["ann", "bob"] {
        for (amount, verdict) in [(51, Verdict::Held), (50, Verdict::Allowed)] {
            let payload = json!({ "customer": customer, "amount": amount });
            let refund = json!({ "resource": "refunds", "payload": payload });
            assert_eq!(admin.submit(&refund, None).await.unwrap().verdict, verdict, "{payload}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_standing_approval_for_a_statement_is_outdated_once_the_level_is_raised() {
    let sample = Sample::unpack(&Path::new(FOLDER).join("fa8cf77.tar.xz"), "{id: 1}", "data");
    let (_node, admin) = sample.serve().await;
    let intent = get(&admin, &format!("/v1/intents/{}", sample.text("/intents/statement"))).await;
    let rotate = ["v1", "agents", intent["sender_agent_id"].as_str().unwrap(), "rotate-key"];
    let key = admin.send(Request::post(&rotate, &json!({}))).await.unwrap();
    let settings = client_settings(Endpoint::list(&sample.endpoint).unwrap());
    let agent = Client::new(settings.with_key(key.text("apiKey").unwrap())).unwrap();
    let verdict = async |table: &str| {
        let payload = json!({ "sql": format!("DELETE FROM {table} WHERE id = 2") });
        let intent = json!({ "resource": "tools", "payload": payload });
        agent.submit(&intent, None).await.unwrap().verdict
    };
    assert_eq!(verdict("tmp_import").await, Verdict::Allowed);

    sample.run(&["cluster", "raise-level"]);
    assert_eq!(verdict("invoices").await, Verdict::Held);
    let all = get(&admin, "/v1/standing-approvals").await;
    for one in all["standing_approvals"].as_array().unwrap() {
        assert_eq!(one["outdated"], one["resource"] == "tools", "{one}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_cluster_gets_a_new_data_key_and_a_new_admin() {
    let mut sample = Sample::unpack(&Path::new(FOLDER).join("7f6b8c5.tar.xz"), "{id: 1}", "data");
    let keys = ["0", "7"].map(|digit| digit.repeat(64)).join("\n");
    fs::write(sample.home.path().join("data.key"), keys).unwrap();
    let (_node, admin) = sample.serve().await;
    let mut recover = qgate();
    recover.args(["cluster", "recover-admin", "--config", "node.yaml", "--by", "Ada"]);
    recover.args(["--raise-level", "--output", "json"]).current_dir(&sample.home);
    let output = recover.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let created: Value = serde_json::from_slice(&output.stdout).unwrap();
    sample.admin_key = created["api_key"].as_str().unwrap().to_owned();
    let level = get(&admin, "/v1/cluster").await["feature_level"].take();
    assert_eq!(level, Feature::AdminRecovery.level());
    sample.run(&["cluster", "rotate-storage-keys"]);
    sample.verify_audit_log("trusted.txt");
}

#[tokio::test(flavor = "multi_thread")]
async fn repeat_windows_indexes_and_kept_states_of_the_released_build_still_work() {
    let sample = Sample::unpack(&Path::new(FOLDER).join("ed34ae8.tar.xz"), "{id: 1}", "data");
    let (_node, admin) = sample.serve().await;
    let repeat = Request::post(&["v1", "intents"], &sample.expected["repeated"]);
    let Err(Error::Refused(refusal)) = admin.send(repeat.query("repeat_window", "1h")).await else {
        panic!("the repeat is accepted")
    };
    assert_eq!(refusal.status, 409);
    let earlier = sample.text("/intents/repeated");
    assert!(refusal.body.to_string().contains(earlier), "{}", refusal.body);

    for (filter, value, name) in [
        ("run", "live", "/intents/declared"),
        ("subject", "customer=bob", "/intents/declared"),
        ("record", "undoable", "/intents/undoable"),
    ] {
        let list = Request::get(&["v1", "intents"]).query(filter, value);
        assert_eq!(listed(&admin, list).await, [sample.text(name)], "{filter}");
    }

    for (run, pending) in [("undoable", 1), ("undone", 0)] {
        let selection = json!({ "selection": { "run": run } });
        let plan = admin.post(&["v1", "undos", "plan"], &selection).await.unwrap().body;
        assert_eq!(plan["counts"]["pending"].as_u64().unwrap_or(0), pending, "{plan}");
    }
}

fn archives() -> Vec<PathBuf> {
    let all: Vec<_> = fs::read_dir(FOLDER).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!all.is_empty(), "no samples in {FOLDER}");
    all
}

pub(crate) struct Sample {
    pub(crate) home: TempDir,
    endpoint: String,
    /// Of samples, as their data key: all zeros.
    admin_key: String,
    pub(crate) expected: Value,
}

impl Sample {
    pub(crate) fn unpack(archive: &Path, node: &str, data_dir: &str) -> Self {
        let home = TempDir::new().unwrap();
        let unpacked = Command::new("tar").arg("-xf").arg(archive).current_dir(&home).status();
        assert!(unpacked.unwrap().success(), "{}", archive.display());
        let address = format!("127.0.0.1:{}", base_port());
        let bucket = home.path().join("archive");
        let section = if bucket.exists() {
            format!("archive: {{bucket: {{url: \"file://{}\"}}}}\n", bucket.display())
        } else {
            String::new()
        };
        let config = format!(
            "node: {node}\ndata_dir: {data_dir}\nhttp: {{listen: \"{address}\"}}\n\
             {NO_BALLAST}{section}"
        );
        fs::write(home.path().join("node.yaml"), config).unwrap();
        fs::write(home.path().join("data.key"), "0".repeat(64)).unwrap();
        let expected = fs::read(home.path().join("expected.json")).unwrap();
        Self {
            endpoint: format!("http://{address}"),
            admin_key: format!("gate_sk_{}", "0".repeat(48)),
            expected: serde_json::from_slice(&expected).unwrap(),
            home,
        }
    }

    pub(crate) fn text(&self, pointer: &str) -> &str {
        self.expected.pointer(pointer).and_then(Value::as_str).expect(pointer)
    }

    fn qgate(&self) -> Command {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let offset = self.expected["made_at"].as_i64().unwrap() - i64::try_from(now).unwrap();
        let mut command = qgate();
        command.env("LD_PRELOAD", faketime_library());
        command.env("FAKETIME", format!("{offset:+}"));
        command.envs([("FAKETIME_DONT_FAKE_MONOTONIC", "1"), ("FAKETIME_DISABLE_SHM", "1")]);
        command.env("QGATE_ENDPOINT", &self.endpoint).env("QGATE_API_KEY", &self.admin_key);
        command.current_dir(&self.home);
        command
    }

    /// Runs a command that must succeed, and returns what it printed.
    pub(crate) fn run(&self, words: &[&str]) -> String {
        let output = self.qgate().args(words).output().unwrap();
        assert!(output.status.success(), "{words:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    pub(crate) async fn serve(&self) -> (Process, Client) {
        let mut serve = self.qgate();
        serve.args(["serve", "--config", "node.yaml"]).stdout(Stdio::null());
        let mut node = Process::start(serve.stderr(log_file(self.home.path(), "serve.log")));
        let settings = client_settings(Endpoint::list(&self.endpoint).unwrap());
        let admin = Client::new(settings.with_key(&self.admin_key)).unwrap();
        eventually("the node is ready", || {
            let log = || fs::read_to_string(self.home.path().join("serve.log")).unwrap();
            assert!(node.0.try_wait().unwrap().is_none(), "{}", log());
            async { admin.send(Request::get(&["readyz"]).anonymous()).await.ok() }
        })
        .await;
        (node, admin)
    }

    /// A restore keeps an intent, and puts it in doubt if it may have run since.
    pub(crate) async fn assert_restored(&self, admin: &Client, id: &str) {
        let path = format!("/v1/intents/{id}");
        let (now, then) = (get(admin, &path).await, &self.expected["answers"][&path]);
        assert_eq!(now["payload_hash"], then["payload_hash"], "{path}");
        let phase = if then["phase"] == "allowed" { &json!("in_doubt") } else { &then["phase"] };
        assert_eq!(&now["phase"], phase, "{path}");
    }

    /// The log must continue a head that the released build signed.
    pub(crate) fn verify_audit_log(&self, trusted: &str) {
        self.run(&["audit", "export", "--out", "audit.txt"]);
        self.run(&["audit", "keys", "--out", "keys.txt"]);
        let path = |name| self.home.path().join(name);
        assert!(path(trusted).exists());
        let files = verify::Files {
            file: path("audit.txt"),
            keys: path("keys.txt"),
            witnesses: None,
            trusted: Some(path(trusted)),
        };
        verify::check(&files).unwrap();
    }
}

/// The ids in a list of intents.
pub(crate) async fn listed(client: &Client, list: Request) -> Vec<String> {
    let body = client.send(list).await.unwrap().body;
    let id = |row: &Value| row["id"].as_str().unwrap().to_owned();
    body["intents"].as_array().unwrap().iter().map(id).collect()
}

pub(crate) async fn get(client: &Client, path: &str) -> Value {
    client.get(&path.split('/').skip(1).collect::<Vec<_>>()).await.expect(path).body
}

/// Fields may have been added since; none is missing or differs. Key fields are not stored: each
/// build picks them from the payload, which is compared itself.
pub(crate) fn assert_has(now: &Value, then: &Value, place: &str) {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => {
            for (name, then) in then {
                let place = format!("{place}.{name}");
                let now = now.get(name).expect(&place);
                if name != "key_fields" {
                    assert_has(now, then, &place);
                }
            }
        }
        (Value::Array(now), Value::Array(then)) if now.len() == then.len() => {
            for (number, (now, then)) in now.iter().zip(then).enumerate() {
                assert_has(now, then, &format!("{place}[{number}]"));
            }
        }
        _ => assert_eq!(now, then, "{place}"),
    }
}
