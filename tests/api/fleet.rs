//! An operator finds a loud agent and limits it, from the command line and the log.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::ports::base_port;
use crate::support::{Dev, fixture, qgate, until};

#[test]
fn a_loud_agent_is_named_limited_and_freed() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let (node, admin) = (dev.text("/nodes/0/http"), dev.text("/admin_key"));
    let run = |key: &str, words: &str| {
        let done = qgate().args(["--endpoint", node, "--key", key]).args(words.split(' ')).output();
        let done = done.unwrap();
        (done.status.success(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
    };
    let (_, made) = run(admin, "agent register loud --owner team-a --output json");
    let made: Value =
        serde_json::Deserializer::from_str(&made).into_iter().next().unwrap().unwrap();
    let payload = format!("{{\"note\":\"{}\"}}", "x".repeat(5_000));
    let submit = format!("intent submit --resource crm.contacts --payload {payload}");
    let submit = || run(made["apiKey"].as_str().unwrap(), &submit);
    assert!(run(admin, "quota set --owner team-a --bytes-per-second 1 --intents-per-day 9").0);
    assert!(submit().0);
    for (passed, said) in [submit(), submit()] {
        assert!(!passed && said.contains(r#"owner "team-a" has reached its `bytes_per"#), "{said}");
    }
    let (_, listed) = run(admin, "quota list");
    assert!(listed.contains("team-a") && listed.contains("1 of 9"), "{listed}");
    let (_, top) = run(admin, "agent top --by bytes");
    let row: Vec<&str> = top.lines().nth(1).unwrap().split_whitespace().collect();
    assert_eq!((row[1], row[4], row[6], row[7]), ("loud", "3", "KiB", "2"), "{top}");
    let log = || fs::read_to_string(home.path().join("dev/node-1/node.log")).unwrap();
    until("the refusal is logged", || log().contains("request refused").then_some(()));
    let lines: Vec<String> =
        log().lines().filter(|line| line.contains("request refused")).map(Into::into).collect();
    assert!(lines.len() <= 2 && lines[0].contains("loud"), "{lines:?}");
    assert!(run(admin, "quota remove --owner team-a").0 && submit().0);
}
