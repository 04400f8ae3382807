//! What the command line tells the people whom an intent asks by name.

use tempfile::TempDir;
use test_support::effects::approvers::{People, invoice};
use test_support::effects::channels::node_with;

use crate::support::node::Node;

#[tokio::test(flavor = "multi_thread")]
async fn commands_and_reports_call_a_confirmation_one() {
    let home = TempDir::new().unwrap();
    let node = node_with(Node::start, home.path(), &[]).await;
    let people = People::register(&node).await;
    let run = |words: &[&str]| {
        let done = node.qgate(&people.ann_key, words);
        assert!(done.status.success(), "{done:?}");
        String::from_utf8(done.stdout).unwrap()
    };
    let (id, fallback) = (people.own_files().await, invoice(&node, "unknown").await);
    let steps: [(&[&str], &str); 5] = [
        (&["intent", "show", &fallback], "1 more of controllers (the fallback group)"),
        (&["intent", "show", &id], "you own its agent, and can confirm it"),
        (&["intent", "approve", &id, "--yes"], "by the agent's owner"),
        (&["intent", "show", &id], "confirmed by ann, the agent's owner"),
        (&["audit", "report", "approvals"], "cli, confirmed as the agent's owner"),
    ];
    for (words, part) in steps {
        let printed = run(words);
        assert!(printed.contains(part), "{part}: {printed}");
    }
    let conflicts = run(&["audit", "report", "conflicts"]);
    assert!(!conflicts.contains(&id), "{conflicts}");
}
