//! Data and backups that released builds wrote open whole, and serve at the newest feature level
//! without a manual step: every answer that `make_sample.py` recorded is given again.

use std::fs;
use std::path::{Path, PathBuf};

use client::{Decision, Error, Request, Verdict};
use cluster_keys::seal::DataKey;
use replica::{ReplayError, ReplayVerdict};
use serde_json::{Value, json};
use tempfile::TempDir;
use types::Feature;
use types::levels::FEATURE_LEVEL;

use crate::sample::{FOLDER, HOLD, Sample, assert_has, get, listed};
use crate::support::node::eventually;

#[tokio::test(flavor = "multi_thread")]
async fn the_data_of_a_killed_node_opens() {
    for archive in archives() {
        let sample = Sample::unpack(&archive, 1, "data");
        let (_node, admin) = sample.serve().await;
        eventually("the level is the newest", || async {
            (sample.status(1).await["feature_level"] == FEATURE_LEVEL).then_some(())
        })
        .await;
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
        let sample = Sample::unpack(&archive, 2, "restored");
        let restore = ["cluster", "restore", "--config", "node.yaml", "--from", "backup"];
        sample.run(&[&restore[..], &["--by", "operator", "--reason", "a test"]].concat());
        let (_node, admin) = sample.serve().await;
        assert_eq!(sample.status(2).await["feature_level"], FEATURE_LEVEL);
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
        let sample = Sample::unpack(&archive, 1, "data");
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
async fn budgets_continue_with_what_the_released_build_booked() {
    let sample = Sample::unpack(&Path::new(FOLDER).join("595eaeb.tar.xz"), 1, "data");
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
async fn an_older_standing_approval_for_a_statement_is_outdated() {
    let mut sample = Sample::unpack(&Path::new(FOLDER).join("fa8cf77.tar.xz"), 1, "data");
    let (_node, admin) = sample.serve().await;
    let intent = get(&admin, &format!("/v1/intents/{}", sample.text("/intents/statement"))).await;
    let rotate = ["v1", "agents", intent["sender_agent_id"].as_str().unwrap(), "rotate-key"];
    let key = admin.send(Request::post(&rotate, &json!({ "overlap_seconds": 0 }))).await.unwrap();
    sample.admin_key = key.text("apiKey").unwrap().to_owned();
    let payload = json!({ "sql": "DELETE FROM invoices WHERE id = 2" });
    let intent = json!({ "resource": "tools", "payload": payload });
    assert_eq!(sample.admin(&[1]).submit(&intent, None).await.unwrap().verdict, Verdict::Held);
    let all = get(&admin, "/v1/standing-approvals").await;
    for one in all["standing_approvals"].as_array().unwrap() {
        assert_eq!(one["outdated"], one["resource"] == "tools", "{one}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_cluster_gets_a_new_data_key_and_a_new_admin() {
    let mut sample = Sample::unpack(&Path::new(FOLDER).join("7f6b8c5.tar.xz"), 1, "data");
    let keys = ["0", "7"].map(|digit| digit.repeat(64)).join("\n");
    fs::write(sample.home.path().join("data.key"), keys).unwrap();
    sample.configure(1, |text| format!("{text}cluster: {{{HOLD}}}\n"));
    let _node = sample.start(1);
    sample.warning(1, "feature_level_too_low", "raise the level").await;
    let recover = ["cluster", "recover-admin", "--config", "node.yaml", "--by", "Ada", "--json"];
    let refused = sample.try_at(1, &recover);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("--raise-level"), "{refused:?}");
    let created = sample.run(&[&recover[..], &["--raise-level"]].concat());
    let created: Value = serde_json::from_str(&created).unwrap();
    sample.admin_key = created["api_key"].as_str().unwrap().to_owned();
    assert_eq!(sample.status(1).await["feature_level"], Feature::AdminRecovery.level());
    sample.run(&["cluster", "raise-level"]);
    sample.run(&["cluster", "rotate-storage-keys"]);
    sample.verify_audit_log("trusted.txt");
}

#[tokio::test(flavor = "multi_thread")]
async fn repeat_windows_indexes_and_kept_states_of_the_released_build_still_work() {
    let sample = Sample::unpack(&Path::new(FOLDER).join("ed34ae8.tar.xz"), 1, "data");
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
