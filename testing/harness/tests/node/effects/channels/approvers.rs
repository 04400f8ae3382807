//! Messages to the people whom an intent asks by name.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::eventually;
use test_support::effects::approvers::People;
use test_support::effects::channels::node_with;
use test_support::effects::email::{self, recipients};

#[tokio::test(start_paused = true)]
async fn the_approver_of_a_restricted_intent_is_mailed_without_its_content() {
    let home = TempDir::new().unwrap();
    let (node, (port, mails)) =
        (node_with(Node::start, home.path(), &[]).await, email::server().await);
    People::register(&node).await;
    for (name, to) in [("own", "approvers"), ("all", "all@example.com")] {
        let channel = email::channel(port, to, "salary") + "show_values: true\n";
        node.put("channels", name, &channel).await;
    }
    let id = node.submit("salary", json!({ "centre": "A" })).await;
    eventually("both are mailed", || async { (mails.lock().unwrap().len() == 2).then_some(()) })
        .await;
    assert!(recipients(&mails, &id).contains(&"<ann@example.com>".into()));
    for (_, mail) in mails.lock().unwrap().iter() {
        let is_silent = !mail.contains("centre") && !mail.contains("of ann");
        assert!(mail.contains("Its content is restricted") && is_silent, "{mail}");
    }
}
