//! Many intents in doubt are resolved by a filter, after a count.

use client::Client;
use futures::{StreamExt, stream};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::node::{Node, eventually};

/// More than a page of the list.
const MANY: u32 = 1_010;

/// Submits an intent; the worker claims one, and is not heard of again.
async fn abandon(client: &Client, worker: &Client, resource: &str, lead: u32) {
    let intent = json!({ "resource": resource, "payload": { "lead_id": lead } });
    client.submit(&intent, None).await.unwrap();
    let claim = json!({ "lease": "5s", "wait": "60s" });
    assert_eq!(worker.post(&["v1", "executions", "claim"], &claim).await.unwrap().status, 201);
}

#[tokio::test]
async fn a_filter_counts_first_and_is_safe_to_repeat() {
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "").await;
    let worker = node.register("worker").await;
    let call = |lead| abandon(&node.agent, &worker, "phone.calls", lead);
    stream::iter(0..MANY).for_each_concurrent(32, call).await;
    abandon(&node.agent, &worker, "phone.texts", MANY).await;
    abandon(&node.admin, &worker, "phone.texts", MANY + 1).await;
    eventually("all leases have ended", || async {
        let counts = node.admin.get(&["v1", "metrics"]).await.unwrap().body;
        (counts["phases"]["in_doubt"] == MANY + 2).then_some(())
    })
    .await;
    let resolve = |key: &str, words: &str| {
        let words = format!("intent resolve --output json --outcome failed --reason seen {words}");
        let done = node.qgate(key, &words.split(' ').collect::<Vec<_>>());
        let said = if done.stdout.is_empty() { &done.stderr } else { &done.stdout };
        (done.status.code().unwrap(), serde_json::from_slice::<Value>(said).unwrap_or_default())
    };
    let reviewer = &node.keys[0];
    let counted = |filter: &str| resolve(reviewer, &format!("{filter} --dry-run")).1;
    let all = json!({ "phone.calls": MANY, "phone.texts": 2 });
    assert_eq!(counted("--all")["by_resource"], all);
    let admin = node.admin.get(&["v1", "agents", "self"]).await.unwrap();
    let of_admin = format!("--agent {}", admin.text("id").unwrap());
    let filters =
        [(&*of_admin, 1), ("--until 2020-01-01", 0), ("--since 2020-01-01 --resource *.texts", 2)];
    for (filter, expected) in filters {
        assert_eq!(counted(filter)["matched"], expected, "{filter}");
    }

    let (code, unconfirmed) = resolve(reviewer, "--resource phone.calls");
    let next = format!("if that is right, run it again with --count {MANY}");
    assert_eq!((code, &unconfirmed["next"]), (2, &json!(next)));
    assert_eq!(resolve(reviewer, "--resource phone.calls --count 7").0, 1);
    assert_eq!(resolve(&node.keys[1], "--all --yes").0, 1, "an agent may not");
    assert_eq!(counted("--all")["by_resource"], all, "nothing was resolved so far");

    for expected in [MANY, 0] {
        let (code, done) = resolve(reviewer, &format!("--resource phone.calls --count {MANY}"));
        assert_eq!((code, &done["resolved"]), (0, &json!(expected)), "{done}");
    }
    let admin_key = std::fs::read_to_string(home.path().join("admin.key")).unwrap();
    let (code, done) = resolve(admin_key.trim(), "--all --yes");
    assert_eq!((code, &done["resolved"], &done["refused"]), (1, &json!(1), &json!(1)), "its own");
    let phases = &node.admin.get(&["v1", "metrics"]).await.unwrap().body["phases"];
    assert_eq!((&phases["failed"], &phases["in_doubt"]), (&json!(MANY + 1), &json!(1)));
}
