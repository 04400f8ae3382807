//! `qgate person`: people are added, listed and removed without being called agents.

use tempfile::TempDir;

use super::{assert_fails, json, stdout, words};
use crate::support::ports::base_port;
use crate::support::{Dev, fixture, qgate};

#[test]
fn an_added_person_reviews_until_they_are_removed() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let run = |line: &str| dev.qgate("/admin_key", &words(line));
    let added = stdout(run("person add rita --email rita@example.com"));
    assert!(added.contains("reviewer") && !added.contains("agent"), "{added}");
    let key = words(&added).into_iter().find(|word| word.starts_with("gate_sk_")).unwrap();
    let as_rita = |line: &str| run(&format!("{line} --key {key}"));

    let submit = "intent submit --resource crm.contacts --trigger write --record-count 500 --json";
    let held = json(dev.qgate("/agent_key", &words(submit)));
    let id = held["intentId"].as_str().unwrap();
    stdout(as_rita(&format!("intent approve {id} --yes")));
    assert!(stdout(run(&format!("intent show {id}"))).contains("rita"));

    assert_eq!(json(run("person add ada --role auditor --json"))["role"], "auditor");
    let listed = stdout(run("person list"));
    assert!(listed.contains("rita@example.com") && !listed.contains("dev-agent"), "{listed}");

    assert_fails(&run("person remove dev-agent"), 2, "qgate agent revoke agt_");
    assert_eq!(json(run("agent show dev-agent --json"))["status"], "active");
    stdout(run("person remove rita"));
    assert_fails(&as_rita("intent list"), 1, "qgate person add");
}

#[test]
fn mistakes_are_refused_before_a_request_is_sent() {
    for (line, message) in [
        ("person add bot --role agent", "qgate agent register"),
        ("person add rita --email rita", "rita@example.com"),
        ("person add rita", "an admin's API key"),
    ] {
        assert_fails(&qgate().args(words(line)).output().unwrap(), 2, message);
    }
}
