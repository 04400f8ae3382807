//! The rules on cleared and changed values, for SQL statements against a real PostgreSQL.

use serde_json::json;
use test_support::effects::statement_values::{FROM_FIXES, Scene};

use crate::support::node::Node;

fn submit_with_exit_code(node: &Node, words: &[&str]) -> (Option<i32>, String) {
    let words = [&["intent", "submit", "--exit-decision"], words].concat();
    let output = node.qgate(&node.keys[1], &words);
    (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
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
