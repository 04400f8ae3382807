//! A cluster on data whose feature level is too low for this build to serve.

use std::fs;
use std::path::Path;

use client::Request;
use serde_json::{Value, json};
use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};

use crate::sample::{FOLDER, HOLD, Sample, get};
use crate::support::node::eventually;
use crate::support::stored::files_with;

/// The release with this level stored plain text, such as this part of a payload.
const LEVEL: u32 = 7;
const PLAIN_TEXT: &str = "filler-";

fn held_sample(node: u64, data_dir: &str) -> Sample {
    let sample = Sample::unpack(&Path::new(FOLDER).join("a23f655.tar.xz"), node, data_dir);
    sample.configure(node, |text| format!("{text}cluster: {{{HOLD}}}\n"));
    sample
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_node_only_freezes_and_backs_up_until_its_level_is_raised() {
    let sample = held_sample(1, "data");
    let _node = sample.start(1);
    let warning = sample.warning(1, "feature_level_too_low", "the cluster has 7").await;
    assert!(warning.contains("`qgate cluster raise-level`"), "{warning}");
    sample.warning(1, "feature_level_behind", "hold_feature_level").await;
    let unready = sample.try_at(1, &["health", "--ready"]);
    assert!(String::from_utf8_lossy(&unready.stderr).contains("feature_level"), "{unready:?}");

    sample.run(&["freeze", "all", "--reason", "the upgrade"]);
    assert!(sample.run(&["freeze", "--list"]).contains("the upgrade"));
    let backup: Value =
        serde_json::from_str(&sample.run(&["cluster", "backup", "--json"])).unwrap();
    assert!(sample.home.path().join(backup["path"].as_str().unwrap()).is_dir(), "{backup}");
    assert_eq!(sample.status(1).await["feature_level"], LEVEL);

    sample.run(&["cluster", "raise-level"]);
    sample.ready(1).await;
    let status = sample.status(1).await;
    assert_eq!(status["feature_level"], FEATURE_LEVEL);
    assert!(!status["warnings"].to_string().contains("feature_level"), "{status}");

    // After the sample's last entry, the node has recorded nothing of its own before the raise.
    let head = fs::read_to_string(sample.home.path().join("trusted.txt")).unwrap();
    let size: u64 = head.lines().nth(1).unwrap().parse().unwrap();
    let later = Request::get(&["v1", "audit", "entries"]).query("after", (size - 1).to_string());
    let later = sample.admin(&[1]).send(later).await.unwrap().body;
    let entries = later["entries"].as_array().unwrap().iter().take(3);
    let kinds: Vec<_> = entries.map(|entry| &entry["event_type"]).collect();
    assert_eq!(kinds, ["frozen", "cluster_change_requested", "feature_level_raised"]);
    sample.verify_audit_log("trusted.txt");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_raise_waits_for_every_member_and_then_encrypts_all_files() {
    let sample = held_sample(1, "data");
    let first = sample.start(1);
    let (_second, third) = (sample.join(2, 0).await, sample.join(3, 0).await);
    let data = ["data", "data-2"].map(|name| sample.home.path().join(name));
    assert!(data.iter().all(|folder| !files_with(folder, PLAIN_TEXT).is_empty()));

    // A node can have a key of its own for as long as nothing is encrypted.
    drop(third);
    fs::write(sample.home.path().join("other.key"), "5".repeat(64)).unwrap();
    sample.configure(3, |text| text + "data_key_file: other.key\n");
    let third = sample.start(3);
    let waits_for = async |why: &str| {
        for node in [1, 2] {
            sample.warning(node, "upgrade_waits", why).await;
            let refused = sample.try_at(node, &["cluster", "raise-level"]);
            assert!(String::from_utf8_lossy(&refused.stderr).contains(why), "{refused:?}");
            assert_eq!(sample.status(node).await["feature_level"], LEVEL);
        }
    };
    sample.warning(2, "upgrade_waits", "has another data key").await;
    drop(first);
    sample.configure(1, |text| text.replace(HOLD, ""));
    let _first = sample.start(1);
    waits_for("has another data key").await;
    drop(third);
    waits_for("does not answer: start it, or remove it").await;

    sample.run(&["cluster", "remove", "3"]);
    for node in [1, 2] {
        sample.ready(node).await;
        assert_eq!(sample.status(node).await["feature_level"], FEATURE_LEVEL);
        eventually("the node has encrypted its files", || async {
            let metric = |series| sample.metric(node, series);
            (metric("gate_storage_encrypted") == 1.0 && metric("gate_storage_rewriting") == 0.0)
                .then_some(())
        })
        .await;
    }
    for folder in &data {
        assert_eq!(files_with(folder, PLAIN_TEXT), [] as [&Path; 0]);
    }
    let kept = sample.expected["in_backup"].as_array().unwrap();
    let kept =
        get(&sample.admin(&[2]), &format!("/v1/intents/{}", kept[20].as_str().unwrap())).await;
    assert!(kept.to_string().contains(PLAIN_TEXT), "{kept}");
    sample.verify_audit_log("trusted.txt");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_copy_serves_even_if_it_is_held_and_asks_again_about_held_intents() {
    for options in [&[][..], &["--rehearsal"]] {
        let sample = held_sample(2, "restored");
        let restore = ["cluster", "restore", "--config", "node.yaml", "--from", "backup"];
        sample.run(&[&restore[..], &["--by", "operator", "--reason", "a test"], options].concat());
        let (_node, admin) = sample.serve().await;
        assert_eq!(sample.status(2).await["feature_level"], OLDEST_SERVING_LEVEL);
        let path = format!("/v1/intents/{}", sample.text("/intents/held"));
        let (now, then) = (get(&admin, &path).await, &sample.expected["answers"][&path]);
        assert_eq!(now["phase"], json!("held"));
        assert_ne!(now["approval_digest"], then["approval_digest"]);
        eventually("the copy is encrypted", || async {
            (sample.metric(2, "gate_storage_rewriting") == 0.0).then_some(())
        })
        .await;
        assert_eq!(files_with(&sample.home.path().join("restored"), PLAIN_TEXT), [] as [&Path; 0]);
    }
}
