//! Messages to the people whom an intent asks by name.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::eventually;
use test_support::effects::approvers::{People, invoice};
use test_support::effects::channels::{delivery, node_with};
use test_support::effects::email::{self, recipients};
use test_support::effects::slack_api::{CHANNEL, SIGNING, Slack, TOKEN};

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

#[tokio::test(start_paused = true)]
async fn each_approver_is_mailed_only_their_own_intents() {
    let home = TempDir::new().unwrap();
    let node = node_with(Node::start, home.path(), &[]).await;
    let (people, (port, mails)) = (People::register(&node).await, email::server().await);
    node.put("channels", "own", &email::channel(port, "approvers", "invoice, files")).await;
    let fallback = invoice(&node, "unknown").await;
    let mut sent = Vec::new();
    for _ in 0..3 {
        sent.push((invoice(&node, "A").await, "<ann@example.com>"));
        sent.push((invoice(&node, "B").await, "<bob@example.com>"));
    }
    sent.push((people.own_files().await, "<ann@example.com>"));
    let unreachable = invoice(&node, "C").await;
    for (id, to) in &sent {
        delivery(&node.admin, "own", id, |row| row["status"] == "delivered").await;
        assert_eq!(recipients(&mails, id), [*to]);
    }
    assert!(mails.lock().unwrap().len() < sent.len(), "the intents of one person are merged");
    let row = delivery(&node.admin, "own", &unreachable, |row| row["status"] == "failed").await;
    assert_eq!(row["error"], "an approver has no e-mail address");
    let listed = node.admin.get(&["v1", "channels", "own", "deliveries"]).await.unwrap().body;
    assert!(!listed.to_string().contains(&fallback), "{listed}");
    let channel = node.admin.get(&["v1", "channels", "own"]).await.unwrap().body;
    assert!(channel.to_string().contains(r#""to":["approvers"]"#), "{channel}");
}

#[tokio::test]
async fn slack_mentions_who_is_asked_and_calls_a_confirmation_one() {
    let home = TempDir::new().unwrap();
    let node = node_with(Node::start, home.path(), &[("token", TOKEN), ("signing", SIGNING)]).await;
    let (people, slack) = (People::register(&node).await, Slack::start().await);
    let channel = format!(
        "kind: slack_app\ntoken: ${{secret:token}}\nsigning_secret: ${{secret:signing}}\n\
         channel: {CHANNEL}\nusers: {{U0ANN: {}}}\nshow_values: true\n\
         events: [held]\nurl: {}/api\n",
        people.ann_id, slack.url
    );
    node.put("channels", "app", &channel).await;
    invoice(&node, "A").await;
    let named = slack.message(0, "Needs 1 approval: 1 of ann").await;
    assert!(named.to_string().contains("Waiting for <@U0ANN>"), "{named}");
    invoice(&node, "unknown").await;
    let fallback = slack.message(1, "1 of controllers (the fallback group)").await;
    assert!(!fallback.to_string().contains("<@"), "{fallback}");

    let id = people.own_files().await;
    let own = slack.message(2, "its agent's owner can confirm it: ann").await;
    assert!(own.to_string().contains("<@U0ANN>"), "{own}");
    let told = slack.decide(&node.http, "U0ANN", &own, "Approve").await;
    assert_eq!(told, format!("You confirmed {id}."));
    slack.message(2, "Confirmed by the agent's owner: files").await;
}
