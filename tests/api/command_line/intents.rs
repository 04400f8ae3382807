//! Listing intents by phase and resource, and waiting for one.

use std::fs;

use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;

use super::{assert_fails, json, stdout, words};
use crate::support::ports::base_port;
use crate::support::{Dev, Process, fixture, log_file, qgate, until};

/// The policies hold more than 100 records for `crm.contacts`.
fn submit(dev: &Dev, resource: &str, records: u32) -> String {
    let line = format!("intent submit --json --resource {resource} --record-count {records}");
    let line = line + " --trigger write";
    json(dev.qgate("/agent_key", &words(&line)))["intentId"].as_str().unwrap().to_owned()
}

#[test]
fn lists_are_filtered_by_phase_and_resource() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let run = |line: &str| dev.qgate("/admin_key", &words(line));
    let [held, rejected, allowed] = [500, 600, 1].map(|count| submit(&dev, "crm.contacts", count));
    stdout(run(&format!("intent reject {rejected}")));
    let cases: [(&str, &[&str]); 8] = [
        ("--status held", &[&held]),
        ("--status pending_approval", &[&held]),
        ("--status allowed", &[&allowed]),
        ("--status rejected", &[&rejected]),
        ("--status blocked", &[&rejected]),
        ("--resource crm.contacts", &[&allowed, &rejected, &held]),
        ("--resource crm.* --status held", &[&held]),
        ("--resource mail.*", &[]),
    ];
    for (filters, expected) in cases {
        let page = json(run(&format!("intent list --json {filters}")));
        let rows = page["intents"].as_array().unwrap().iter();
        let ids: Vec<_> = rows.map(|row| row["id"].as_str().unwrap()).collect();
        assert_eq!(ids, expected, "{filters}");
    }
    for phase in types::Phase::ALL {
        stdout(run(&format!("intent list --status {}", phase.name())));
    }
    assert_fails(&run("intent list --status held --phase failed"), 2, "different phases");
    assert_fails(&run("intent list --status waiting"), 1, "held, allowed");
}

#[test]
fn a_wait_survives_a_restart_and_exits_with_the_outcome() {
    let (home, port) = (TempDir::new().unwrap(), base_port());
    let mut dev = Dev::start(home.path(), &fixture(""), port);
    let id = submit(&dev, "crm.contacts", 500);
    let mut wait = qgate();
    wait.args(["intent", "wait", &id, "--endpoint", dev.text("/nodes/0/http")]);
    wait.env("QGATE_API_KEY", dev.text("/agent_key"));
    wait.stdout(log_file(home.path(), "stdout")).stderr(log_file(home.path(), "stderr"));
    let mut waiting = Process::start(&mut wait);
    let printed = |name| fs::read_to_string(home.path().join(name)).unwrap();
    until("it waits", || printed("stderr").contains("waiting until").then_some(()));
    dev.process.stop(Signal::TERM);
    until("it misses the gate", || printed("stderr").contains("still waiting").then_some(()));
    let dev = Dev::start(home.path(), &fixture(""), port);
    let run = |line: &str| dev.qgate("/admin_key", &words(&format!("intent {line} {id}")));

    let timed_out = run("wait --timeout 1s --json");
    let error: serde_json::Value = serde_json::from_slice(&timed_out.stderr).unwrap();
    assert_eq!((timed_out.status.code(), &error["exit"]), (Some(14), &json!(14)));
    stdout(run("approve --yes"));
    assert_eq!(waiting.wait().code(), Some(0), "{}", printed("stderr"));
    assert!(printed("stdout").contains("allowed"));
    assert_fails(&run("wait --until done --timeout 0s"), 14, "is not done yet");
    stdout(run("cancel"));
    assert_eq!(run("wait --until done").status.code(), Some(11));
}
