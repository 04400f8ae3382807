//! Adding up a selection, and redacting it.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use super::{assert_fails, json, stdout, words};
use crate::support::Dev;
use crate::support::ports::base_port;

const POLICY: &str = "
resources: {refund: {amount: {value: payload.amount, currency: USD, unit: major}}}
gates: [{name: all, resource: refund, policies: [require_approval: always]}]
";

#[test]
fn a_selection_is_summed_and_then_redacted_as_it_was_shown() {
    let (home, policies) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    fs::write(policies.path().join("gates.yaml"), POLICY).unwrap();
    let dev = Dev::start(home.path(), policies.path(), base_port());
    let run = |line: &str| dev.qgate("/admin_key", &words(line));
    let submit = |to: &str, amount: &str| {
        let payload = json!({ "to": to, "amount": amount });
        let line = format!("intent submit --json --resource refund --run =1+1 --payload {payload}");
        json(dev.qgate("/agent_key", &words(&line)))["intentId"].as_str().unwrap().to_owned()
    };
    let [ended, kept] = [submit("ada@x", "0.1"), submit("bo@x", "-0.3")];
    for id in [&ended, &kept] {
        stdout(run(&format!("intent reject {id}")));
    }
    let totals = run("intent totals --since 1h --by run -o csv");
    assert!(String::from_utf8_lossy(&totals.stderr).contains("that are rejected"), "{totals:?}");
    let csv = stdout(totals);
    assert!(csv.contains("\r\n'=1+1,2,-0.20,USD,,"), "{csv}");

    let redact = |more: &str| run(&format!("intent redact --search ada@x --reason 17 {more}"));
    let code = || json(redact("--dry-run --json"))["selection"].as_str().unwrap().to_owned();
    assert_fails(&redact(""), 2, "nothing was erased");
    assert_fails(&run("intent redact --search= --reason 17 --yes"), 2, "a filter is empty");
    let outdated = code();
    let held = submit("ada@x", "5");
    assert_fails(&redact(&format!("--selection {outdated}")), 1, "other intents match");

    let partly = redact(&format!("--selection {} --json", code()));
    assert_eq!(partly.status.code(), Some(1));
    let mut reports = serde_json::Deserializer::from_slice(&partly.stdout).into_iter();
    let report: serde_json::Value = reports.next().unwrap().unwrap();
    assert_eq!(json!([report["redacted"], report["refused"][0]["id"]]), json!([[ended], held]));
    stdout(run(&format!("intent reject {held}")));
    assert!(stdout(redact("--yes")).contains("redacted 1 of 1"));
    let left = json(run("intent list --json --run =1+1"));
    assert_eq!(json!([left["count"], left["intents"][0]["id"]]), json!([1, kept]));
}
