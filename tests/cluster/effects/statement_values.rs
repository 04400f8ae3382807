//! The rules on cleared and changed values, for SQL statements against a real PostgreSQL.

use serde_json::{Value, json};
use test_support::effects::previews::{approve, diff};
use test_support::effects::statement_values::{FROM_FIXES, Scene};

use crate::support::node::Node;

async fn blank_addresses(scene: &Scene<Node>) -> i64 {
    let count = "SELECT count(*) FROM contacts WHERE email IS NULL";
    scene.database.query_one(count, &[]).await.unwrap().get(0)
}

fn submit_with_exit_code(node: &Node, words: &[&str]) -> (Option<i32>, String) {
    let words = [&["intent", "submit", "--exit-decision"], words].concat();
    let output = node.qgate(&node.keys[1], &words);
    (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_allowed_statement_is_held_if_it_would_clear_values_by_the_time_it_runs() {
    let mut scene = Scene::new(Node::start).await;
    let (node, reviewer) = (&scene.node, &scene.node.keys[0]);
    let freeze = ["--output", "json", "freeze", "resource", "any.sql", "--reason", "a release"];
    let freeze: Value = serde_json::from_slice(&node.qgate(reviewer, &freeze).stdout).unwrap();
    let copy = scene.submit("any", &format!("{FROM_FIXES} WHERE id <= 2")).await;
    let count = scene.submit("any", "UPDATE contacts SET stock = stock + 1 WHERE id = 5").await;
    for id in [&copy, &count] {
        node.in_phase(id, "allowed").await;
    }

    let meanwhile = "DELETE FROM fixes; UPDATE contacts SET stock = 7";
    scene.database.batch_execute(meanwhile).await.unwrap();
    node.qgate(reviewer, &["unfreeze", freeze["id"].as_str().unwrap()]);

    // Other values that no rule objects to do not stop a statement.
    let counted = scene.settled(&count).await;
    assert_eq!((&counted["phase"], &counted["revision"]), (&json!("succeeded"), &json!(1)));
    let held = scene.settled(&copy).await;
    assert_eq!((&held["phase"], blank_addresses(&scene).await), (&json!("held"), 0));
    let seen = diff(&node.reviewer, &copy, 2).await;
    assert_eq!(seen["counts"]["cleared_fields"], 2);
    approve(&node.reviewer, &copy, &seen).await;
    node.in_phase(&copy, "succeeded").await;
    assert_eq!(blank_addresses(&scene).await, 2);
    scene.node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standing_approval_does_not_cover_unknown_values() {
    let mut scene = Scene::new(Node::start).await;
    let update = |value| format!("UPDATE contacts SET price = {value} WHERE id = 1");
    let sample = scene.submit("price", &update("price * 2")).await;
    let held = scene.settled(&sample).await;
    let digest = held["approval_digest"].as_str().unwrap();
    let words = ["standing", "create", &sample, "--digest", digest, "--for", "1h"];
    let words = [&words[..], &["--max-intents", "5"]].concat();
    let created = scene.node.qgate(&scene.node.keys[0], &words);
    assert!(created.status.success(), "{created:?}");
    for (value, phase) in [("price * 3", "succeeded"), ("DEFAULT", "held")] {
        let intent = scene.settled(&scene.submit("price", &update(value)).await).await;
        assert_eq!(intent["phase"], phase, "{value}");
    }
    scene.node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_count_is_not_shown_as_zero() {
    let mut scene = Scene::new(Node::start).await;
    let id = scene.submit("any", "UPDATE contacts SET email = DEFAULT").await;
    assert_eq!(scene.settled(&id).await["runs_on_approval"], true);
    let commands: [(&[&str], &str); 3] = [
        (&["intent", "show", &id], "5 records, the number of cleared values is unknown"),
        (&["intent", "diff", &id], "5 rows, the number of cleared values is unknown"),
        (&["queue", "list"], "unknown"),
    ];
    for (words, expected) in commands {
        let output = scene.node.qgate(&scene.node.keys[0], words);
        assert!(String::from_utf8_lossy(&output.stdout).contains(expected), "{output:?}");
    }
    scene.node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_exit_code_is_the_decision_after_the_preview() {
    let mut scene = Scene::new(Node::start).await;
    let batch = scene.node.home.join("batch.ndjson");
    for (sql, code, shown) in [
        ("UPDATE contacts SET stock = stock + 1", 0, "int_"),
        (FROM_FIXES, 10, "3 values would be cleared"),
        ("UPDATE nothing SET a = 1", 11, "blocked"),
    ] {
        let payload = json!({ "sql": sql });
        let line = json!({ "resource": "any.sql", "payload": payload });
        std::fs::write(&batch, line.to_string()).unwrap();
        let single = ["--resource", "any.sql", "--payload", &payload.to_string()];
        for words in [single, ["--batch", batch.to_str().unwrap(), "--idempotency-key", "job"]] {
            let (exit, printed) = submit_with_exit_code(&scene.node, &words);
            assert_eq!((exit, printed.contains("held")), (Some(code), code == 10), "{printed}");
            assert!(printed.contains(shown), "{printed}");
        }
        let plain = [&["intent", "submit"], &single[..]].concat();
        let exit = scene.node.qgate(&scene.node.keys[1], &plain).status.code();
        assert_eq!(exit, Some(if code == 10 { 0 } else { code }), "without --exit-decision: {sql}");
    }
    scene.node.stop();
}
