//! `qgate doctor`, with real nodes, a real PostgreSQL, and receivers on loopback.

mod channels;
mod cures;
mod databases;
mod restraint;
mod voters;

use std::collections::BTreeSet;
use std::fs;
use std::process::Output;
use std::sync::{Arc, Mutex};

use api::{CheckResult, DoctorCheck, DoctorReport};
use serde_json::json;

use crate::support::http::{MockRequest, serve};
use crate::support::node::Node;

/// The requests that a receiver has got.
type Received = Arc<Mutex<Vec<MockRequest>>>;

/// Starts a receiver that accepts everything, and returns its URL.
async fn receiver() -> (String, Received) {
    let received = Received::default();
    let all = received.clone();
    let url = serve(move |request| {
        all.lock().unwrap().push(request);
        (200, json!({ "ok": true }))
    });
    (url.await, received)
}

/// Runs the command line as the admin, while the receivers of the test keep answering.
fn as_admin(node: &Node, words: &[&str]) -> Output {
    let key = fs::read_to_string(node.home.join("admin.key")).unwrap();
    tokio::task::block_in_place(|| node.qgate(key.trim(), words))
}

fn doctor(node: &Node, options: &[&str]) -> DoctorReport {
    report_of(&as_admin(node, &[&["doctor", "--output", "json"], options].concat()))
}

fn report_of(output: &Output) -> DoctorReport {
    let report: DoctorReport =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    assert_eq!(output.status.code(), Some(i32::from(report.problems > 0)), "{output:?}");
    report
}

/// The checks with one result, each as `NAME CHECK`, or as `KIND CHECK` if it has no name.
fn with_result(report: &DoctorReport, result: &CheckResult) -> BTreeSet<String> {
    report.checks.iter().filter(|check| check.result == *result).map(label).collect()
}

#[track_caller]
fn assert_problems(report: &DoctorReport, expected: &[&str]) {
    let expected: BTreeSet<String> = expected.iter().map(|one| (*one).to_owned()).collect();
    assert_eq!(with_result(report, &CheckResult::Problem), expected, "{report:#?}");
}

/// The first check with a label and a result.
#[track_caller]
fn find<'r>(report: &'r DoctorReport, wanted: &str, result: &str) -> &'r DoctorCheck {
    let is_wanted = |one: &&DoctorCheck| label(one) == wanted && one.result.as_str() == result;
    let found = report.checks.iter().find(is_wanted);
    found.unwrap_or_else(|| panic!("`{wanted}` is not {result}: {report:#?}"))
}

fn label(check: &DoctorCheck) -> String {
    format!("{} {}", check.name.as_ref().unwrap_or(&check.kind), check.check)
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The SQL statements among the printed lines.
fn printed_sql(printed: &str) -> Vec<&str> {
    printed.lines().filter(|line| line.ends_with(';')).collect()
}

async fn apply(node: &Node, policy: &str) {
    let policies = json!({ "policies": { "gates": policy } });
    node.admin.put(&["v1", "policies"], &policies).await.unwrap();
}
