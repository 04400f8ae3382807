//! Continuous backups and archives that released builds wrote are read whole. In the samples,
//! directories serve as the buckets.

use std::fs;
use std::path::Path;

use client::{Client, Request};
use serde_json::{Value, json};

use crate::sample::{FOLDER, Sample, assert_has, get, listed};

/// The samples that have a continuous backup and an archive.
const SAMPLES: &[&str] = &["ed34ae8.tar.xz", "f03a59e.tar.xz", "48072b3.tar.xz"];

/// The intents of the run `archived`, newest first.
const ARCHIVED: [&str; 2] = ["/intents/archived_blocked", "/intents/archived_succeeded"];

/// The check replays the backup's log onto its base, and reads every segment of the archive.
#[test]
fn a_continuous_backup_replays_to_the_state_that_the_released_build_found() {
    for name in SAMPLES {
        let sample = Sample::unpack(&Path::new(FOLDER).join(name), 1, "data");
        let check = ["cluster", "check-backup", "--config", "node.yaml", "--json"];
        let printed = sample.run(&[&check[..], &["--from", &sample.bucket("continuous")]].concat());
        let checked: Value = serde_json::from_str(&printed).unwrap();
        assert_has(&checked, &sample.expected["continuous_backup"], name);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_continuous_backup_is_restored_with_its_archive() {
    for name in SAMPLES {
        let sample = Sample::unpack(&Path::new(FOLDER).join(name), 2, "restored");
        let url = sample.bucket("continuous");
        let restore = ["cluster", "restore", "--config", "node.yaml", "--from", &url];
        sample.run(&[&restore[..], &["--by", "operator", "--reason", "a test"]].concat());
        let (_node, admin) = sample.serve().await;
        for id in sample.expected["in_backup"].as_array().unwrap() {
            sample.assert_restored(&admin, id.as_str().unwrap()).await;
        }
        // It is newer than the manual backup.
        sample.assert_restored(&admin, sample.text("/intents/keyed")).await;
        assert_archived(&sample, &admin).await;
        sample.verify_audit_log("trusted.txt");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn archived_intents_are_read_verified_and_redacted() {
    for name in SAMPLES {
        let sample = Sample::unpack(&Path::new(FOLDER).join(name), 1, "data");
        let (_node, admin) = sample.serve().await;
        assert_archived(&sample, &admin).await;

        let mut folders = fs::read_dir(sample.home.path().join("archive/readable")).unwrap();
        let readable = folders.next().unwrap().unwrap().path();
        let verify = ["audit", "verify", readable.to_str().unwrap(), "--keys", "keys.txt"];
        let printed = sample.run(&verify);
        assert!(printed.starts_with("ok: leaves 0 to 255"), "{printed}");

        // A redaction brings the archived rows back through the log.
        let id = sample.text(ARCHIVED[0]);
        let reason = json!({ "reason": "a test" });
        admin.post(&["v1", "intents", id, "redact"], &reason).await.unwrap();
        let redacted = get(&admin, &format!("/v1/intents/{id}")).await;
        assert!(redacted["payload"].is_null(), "{redacted}");
        sample.verify_audit_log("trusted.txt");
    }
}

/// The node lacks these intents, but gives the recorded answers and valid receipts for them.
async fn assert_archived(sample: &Sample, admin: &Client) {
    let ids = ARCHIVED.map(|pointer| sample.text(pointer));
    let list = || Request::get(&["v1", "intents"]).query("run", "archived");
    let live = listed(admin, list()).await;
    assert!(live.is_empty(), "{live:?} are not archived");
    assert_eq!(listed(admin, list().query("archived", "true")).await, ids);

    for id in ids {
        for path in [format!("/v1/intents/{id}"), format!("/v1/intents/{id}/audit")] {
            assert_has(&get(admin, &path).await, &sample.expected["answers"][&path], &path);
        }
    }
    for id in ids {
        sample.run(&["intent", "receipt", id, "--disclose", "--out", "receipt.txt"]);
        // The node's new key may be accepted at any time, so the keys are read after the receipt.
        sample.run(&["audit", "keys", "--out", "keys.txt"]);
        sample.run(&["audit", "verify", "receipt.txt", "--keys", "keys.txt"]);
    }
}
