//! Mails of a channel, to a server that answers as RFC 5321 says.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::eventually;
use test_support::effects::channels::{PAGE, delivery, node_with};
use test_support::effects::email::{channel, server};

use super::flood;

#[tokio::test(start_paused = true)]
async fn a_temporary_refusal_is_tried_again_and_a_permanent_one_is_not() {
    let home = TempDir::new().unwrap();
    let (mut node, (port, mails)) =
        (node_with(Node::start, home.path(), &[]).await, server().await);
    node.put("channels", "grey", &channel(port, "grey@example.com", "crm.grey")).await;
    let both = "gone@example.com, ann@example.com";
    node.put("channels", "gone", &channel(port, both, "crm.gone")).await;
    let refused = node.refused("channels", "bad", &channel(port, "ann", "crm.bad")).await;
    assert!(refused.to_string().contains("to: recipient 1: not an address"), "{refused}");

    let grey = node.submit("crm.grey", json!({ "id": 1 })).await;
    let failed = node.trail(&grey, "webhook_attempt_failed").await;
    let why = "the server refused the recipient with 450 (1 of 1 mails)";
    assert_eq!(failed[0]["metadata"]["error"], why);
    let gone = node.submit("crm.gone", json!({ "id": 1 })).await;
    let row = delivery(&node.admin, "gone", &gone, |row| row["status"] == "failed").await;
    let why = "the server refused the recipient with 550 (1 of 2 mails)";
    assert_eq!((&row["attempts"], &row["error"]), (&json!(1), &json!(why)));
    delivery(&node.admin, "grey", &grey, |row| row["status"] == "delivered").await;
    node.stop().await;

    let mut mails = mails.lock().unwrap().clone();
    mails.sort();
    let to: Vec<&str> = mails.iter().map(|(to, _)| to.as_str()).collect();
    assert_eq!(to, ["<ann@example.com>", "<grey@example.com>"]);
    let mail = &mails[0].1;
    let link = format!("\n{PAGE}/#/intent/{gone}\n");
    for part in ["\nSubject: Held for approval: crm.gone\n", "\nAuto-Submitted: auto-", &link] {
        assert!(mail.contains(part), "{part}: {mail}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_mail_has_values_only_if_its_channel_opts_in() {
    let home = TempDir::new().unwrap();
    let (mut node, (port, mails)) =
        (node_with(Node::start, home.path(), &[]).await, server().await);
    let with_values = channel(port, "ann@example.com", "crm.refund") + "show_values: true\n";
    node.put("channels", "ann", &with_values).await;
    node.put("channels", "bob", &channel(port, "bob@example.com", "crm.refund")).await;
    let id = node.submit("crm.refund", json!({ "customer": "cus_9", "amount": 61_234 })).await;
    for name in ["ann", "bob"] {
        delivery(&node.admin, name, &id, |row| row["status"] == "delivered").await;
    }
    node.stop().await;
    for (to, mail) in mails.lock().unwrap().iter() {
        assert_eq!(mail.contains("customer: cus_9"), to == "<ann@example.com>", "{mail}");
        assert!(mail.contains("\nSubject: Held for approval: crm.refund\n"), "{mail}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_flood_is_a_few_mails() {
    let home = TempDir::new().unwrap();
    let (mut node, (port, mails)) =
        (node_with(Node::start, home.path(), &[]).await, server().await);
    node.put("channels", "mail", &channel(port, "ann@example.com", "crm.flood")).await;
    flood(&node.agent, 200).await;
    // One mail in ten seconds: without merging the deadline would pass.
    eventually("the mails count every intent", || async {
        let count = |(_, mail): &(String, String)| -> usize {
            let (_, subject) = mail.split_once("Subject: Held for approval: ").unwrap();
            subject.split(' ').next().unwrap().parse().unwrap_or(1)
        };
        (mails.lock().unwrap().iter().map(count).sum::<usize>() == 200).then_some(())
    })
    .await;
    node.stop().await;
}
