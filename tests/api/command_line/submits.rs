//! What a script can rely on when it submits: exit codes, whole batches and keys that last.

use std::fs;
use std::process::{Output, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;

use super::{assert_fails, json, stdout, words};
use crate::support::node::{LOOPBACK, Node};
use crate::support::ports::base_port;
use crate::support::{Dev, faketime_library, fixture, qgate};

const NOTE: &str = r#"{"resource": "notes", "payload": {"text": "a"}}"#;

fn intent_id(done: &Output) -> String {
    let answer: Value = serde_json::from_slice(&done.stdout).unwrap();
    answer["intent_id"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn a_submit_whose_write_will_not_happen_fails() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let submit = |line: &str| {
        dev.qgate("/agent_key", &[&["intent", "submit", "--json"], &words(line)[..]].concat())
    };
    let codes = |line: &str| {
        ["", "--exit-decision"].map(|more| submit(&format!("{line} {more}")).status.code().unwrap())
    };
    let as_admin = |line: String| stdout(dev.qgate("/admin_key", &words(&line)));

    let held = "--resource crm.contacts --trigger write --record-count 500 --idempotency-key held";
    assert_eq!(codes(held), [0, 10]);
    as_admin(format!("intent reject {}", intent_id(&submit(held))));
    assert_eq!(codes(held), [11, 11]);
    assert_fails(&submit(held), 11, "now rejected");

    let allowed = "--resource crm.contacts --trigger write --record-count 1 --idempotency-key";
    let [cancelled, failed] = ["cancelled", "failed"].map(|key| format!("{allowed} {key}"));
    assert_eq!(codes(&cancelled), [0, 0]);
    as_admin(format!("intent cancel {}", intent_id(&submit(&cancelled))));
    assert_eq!(codes(&cancelled), [11, 11]);

    let agent = dev.client("/agent_key");
    let order = agent.execute(&intent_id(&submit(&failed)), None).await.unwrap();
    assert_eq!(codes(&failed), [0, 0]);
    let report = ["v1", "executions", order.text("execution_id").unwrap(), "report"];
    dev.client("/admin_key")
        .post(&report, &json!({ "status": "failed", "effect": "none" }))
        .await
        .unwrap();
    assert_eq!(codes(&failed), [15, 15]);

    let call = r#"--resource leads.outbound_call --trigger webhook --payload {"lead_id":1}"#;
    stdout(submit(call));
    assert_eq!(codes(call), [12, 12]);

    let rule = "gates: [{name: none, resource: notes, policies: [block_when: 'true']}]";
    let policies = json!({ "policies": { "strict": rule } });
    dev.client("/admin_key").put(&["v1", "policies"], &policies).await.unwrap();
    assert_eq!(codes("--resource notes"), [11, 11]);
}

#[test]
fn a_batch_sends_nothing_without_a_key_or_with_an_invalid_line() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let file = home.path().join("notes.ndjson");
    let submit = |second_line: &[u8], source: &str, options: &str| {
        fs::write(&file, [NOTE.as_bytes(), second_line, NOTE.as_bytes(), b""].join(&b'\n'))
            .unwrap();
        let mut command = qgate();
        command.args(["--endpoint", dev.text("/nodes/0/http"), "--key", dev.text("/agent_key")]);
        command.args(["intent", "submit", "--batch", source]).args(words(options));
        let input = Stdio::from(fs::File::open(&file).unwrap());
        command.current_dir(&home).stdin(input).output().unwrap()
    };
    let count = || json(dev.qgate("/admin_key", &words("intent list --json")))["count"].clone();
    let key = "--idempotency-key march";

    assert_fails(&submit(NOTE.as_bytes(), "-", ""), 2, "add --idempotency-key");
    let slips: [(&[u8], &str); 7] = [
        (br#"{"resource": "notes"},"#, "column 22"),
        (b" ", "the line is empty"),
        (b"[1]", "not a JSON object"),
        (br#"{"payload": 1}"#, "resource"),
        (br#"{"resource": "notes", "triger": "write"}"#, "trigger"),
        (br#"{"resource": "notes", "resource": "mail"}"#, "resource"),
        (b"{\"resource\": \"caf\xe9\"}", "UTF-8"),
    ];
    for (line, fault) in slips {
        assert_fails(&submit(line, "notes.ndjson", key), 2, "notes.ndjson:2: ");
        assert_fails(&submit(line, "-", key), 2, fault);
    }
    assert_eq!(count(), 0);
    for source in ["-", "notes.ndjson"] {
        stdout(submit(NOTE.as_bytes(), source, key));
        assert_eq!(count(), 3, "{source}");
    }
}

#[tokio::test]
async fn a_job_that_is_repeated_after_four_weeks_submits_nothing_again() {
    let home = TempDir::new().unwrap();
    let file = home.path().join("note.json");
    fs::write(&file, NOTE).unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let job = |node: &Node| {
        ["one", "many --batch", "short --key-lifetime 1d"].map(|key| {
            let line = format!("intent submit --json --idempotency-key {key} {}", file.display());
            intent_id(&node.qgate(&node.keys[1], &words(&line)))
        })
    };
    let first = job(&node);
    for id in &first {
        // A key's lifetime begins when its intent ends.
        node.agent.post(&["v1", "intents", id, "cancel"], &json!({})).await.unwrap();
    }
    node.stop();
    let clock = format!(
        "env LD_PRELOAD={} FAKETIME=+28d FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_DISABLE_SHM=1",
        faketime_library()
    );
    node.start_again_under(&words(&clock)).await;
    let later = job(&node);
    assert_eq!(later[..2], first[..2]);
    assert_ne!(later[2], first[2]);
    node.stop();
}
