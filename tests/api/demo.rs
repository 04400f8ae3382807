//! `qgate demo` as a person starts it: it passes, and it fails when a write bypasses the gate.
//!
//! The demo has no hook for these tests: the write that bypasses the gate goes to the address that
//! the demo prints.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{DEADLINE, Process, qgate};

/// The demo, with a temporary directory of its own.
fn demo(temporary: &Path) -> Command {
    let mut command = qgate();
    command.arg("demo").env("TMPDIR", temporary);
    command
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

fn is_empty(directory: &Path) -> bool {
    fs::read_dir(directory).unwrap().next().is_none()
}

/// The numbers that each incident is known for, as they are shown.
const SHOWN: [&str; 17] = [
    "ok      status: pending_approval",
    "ok      held by: gate crm-enrichment-guard, require_approval_over, gates.yaml:7",
    "ok      records in the intent: 847",
    "ok      clean values it would clear: 705",
    "ok      records written at the CRM: 0",
    "ok      it has asked the CRM for another session: true",
    "ok      records written at the CRM: 74",
    "92 records used within 1h, 95 asked, 100 allowed",
    "ok      slices held: 9",
    "ok      more records written at the CRM: 0",
    "ok      status: duplicate_blocked",
    "ok      calls to lead-20931: 1",
    "ok      held by: gate email-template-guard, require_approval_if_template_error, gates.yaml:20",
    "ok      messages with a token: 104 of 312",
    "| Held for approval: email.batch",
    "ok      mails sent: 312",
    "checks held.",
];

#[test]
fn it_stops_the_three_incidents_and_leaves_nothing_behind() {
    let temporary = TempDir::new().unwrap();
    let output = demo(temporary.path()).arg("--verbose").output().unwrap();
    let told = text(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{told}\n{}", text(&output.stderr));
    for shown in SHOWN {
        assert!(told.contains(shown), "{shown:?} is not in\n{told}");
    }
    let (_, quoted) = include_str!("../../README.md").split_once("```text\n").unwrap();
    for line in quoted.lines().take_while(|line| *line != "```").filter(|line| *line != "…") {
        assert!(told.contains(line), "the README quotes {line:?}, which is not in\n{told}");
    }
    assert!(!told.contains("FAILED"), "{told}");
    assert!(is_empty(temporary.path()));
}

#[test]
fn its_checks_are_json_and_its_data_is_kept_when_asked() {
    let (temporary, home) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let kept = home.path().join("demo");
    let run = || {
        let mut command = demo(temporary.path());
        // A relative path, as in the example of `--help`.
        command.current_dir(home.path()).args(["--keep", "demo", "--output", "json"]);
        command.output().unwrap()
    };
    let output = run();
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    assert!(text(&output.stderr).contains("ok      clean values it would clear: 705"));
    assert!(text(&output.stderr).lines().count() <= 48, "the story fits on two screens");
    let body: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&body["passed"], &body["checks_failed"]), (&json!(true), &json!(0)));
    let checks = body["checks"].as_array().unwrap();
    assert_eq!(body["checks_total"], checks.len());
    assert!(checks.iter().all(|check| check["ok"] == true && check["found"] == check["expected"]));
    let found = |scene: &str, what: &str| {
        let of = |check: &&Value| check["scene"].as_str().unwrap().starts_with(scene);
        let mut found = checks.iter().filter(of).filter(|check| check["check"] == what);
        found.next_back().unwrap_or_else(|| panic!("{scene} {what}"))["found"].clone()
    };
    let cases = [
        ("5", "scores restored at the CRM", json!(844)),
        ("5", "corrections kept", json!(3)),
        ("6", "clean values cleared at the CRM", json!(705)),
        ("6", "records written in slices at another CRM", json!(847)),
        ("6", "calls to lead-20931", json!(2)),
        ("6", "mails with a token", json!(104)),
        ("8", "values cleared at the CRM", json!(0)),
        ("8", "calls to lead-20931", json!(1)),
        ("8", "mails with a token", json!(0)),
    ];
    for (scene, what, expected) in cases {
        assert_eq!(found(scene, what), expected, "{scene} {what}");
    }
    assert_eq!(body["gate"]["decisions"].as_array().unwrap().len(), 7);
    assert!(body["gate"]["audit"]["root"].as_str().is_some_and(|root| root.len() == 64));

    assert!(kept.join("node-1/data").is_dir() && kept.join("policies/gates.yaml").is_file());
    let Output { status, stderr, .. } = run();
    assert_eq!(status.code(), Some(2), "a directory in use is refused");
    assert!(text(&stderr).contains("not empty"), "{}", text(&stderr));
    assert!(is_empty(temporary.path()));
}

/// Sends the CRM a request that bypasses the gate.
fn ask(crm: &str, line: &str, session: &str, body: &Value) -> Value {
    let address = crm.trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    let body = body.to_string();
    let head = format!(
        "{line} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\nAuthorization: Bearer {session}"
    );
    write!(stream, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap()
}

/// Writes one record with the gate's own secret.
fn write_directly(crm: &str, temporary: &Path) {
    let home = fs::read_dir(temporary).unwrap().next().unwrap().unwrap().path();
    let secret = fs::read_to_string(home.join("salesforce.secret")).unwrap();
    let asked = json!({
        "grant_type": "client_credentials", "client_id": "CONSUMER_KEY", "client_secret": secret,
    });
    let session = ask(crm, "POST /services/oauth2/token", "", &asked);
    let record = json!({ "attributes": { "type": "Contact" }, "id": "003A00000", "Phone": "" });
    let line = "PATCH /services/data/v65.0/composite/sobjects";
    let update = json!({ "allOrNone": false, "records": [record] });
    ask(crm, line, session["access_token"].as_str().unwrap(), &update);
}

#[test]
fn a_write_around_the_gate_fails_the_demo() {
    let temporary = TempDir::new().unwrap();
    let mut process =
        Process::start(demo(temporary.path()).arg("--verbose").stdout(Stdio::piped()));
    let mut lines = BufReader::new(process.0.stdout.take().unwrap()).lines();
    let crm = lines.by_ref().find_map(|line| {
        line.unwrap().trim().strip_prefix("CRM ").map(|url| url.trim().to_owned())
    });
    write_directly(&crm.expect("the demo shows where its CRM listens"), temporary.path());
    let rest: Vec<String> = lines.map(Result::unwrap).collect();
    assert_eq!(process.wait().code(), Some(1), "{}", rest.join("\n"));
    for shown in [
        "  FAILED  records written at the CRM: 1, expected 0",
        "  FAILED  values cleared at the CRM: 1, expected 0",
        "  ok      calls to lead-20931: 1",
    ] {
        assert!(rest.iter().any(|line| line == shown), "{shown:?}: {}", rest.join("\n"));
    }
    assert!(is_empty(temporary.path()));
}

#[test]
fn a_demo_that_is_stopped_or_cannot_start_fails_and_leaves_nothing_behind() {
    let temporary = TempDir::new().unwrap();
    let mut process =
        Process::start(demo(temporary.path()).arg("--verbose").stdout(Stdio::piped()));
    let mut lines = BufReader::new(process.0.stdout.take().unwrap()).lines();
    lines.by_ref().find(|line| line.as_ref().unwrap().contains("for the gate to answer"));
    assert_eq!(process.stop(Signal::INT).code(), Some(1));
    let rest: Vec<String> = lines.map(Result::unwrap).collect();
    assert!(rest.iter().any(|line| line.starts_with("Not finished: ")), "{}", rest.join("\n"));
    assert!(is_empty(temporary.path()));

    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let output = demo(temporary.path()).args(["--base-port", &port]).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stderr).contains("--base-port"), "{}", text(&output.stderr));
    assert!(is_empty(temporary.path()));
}
