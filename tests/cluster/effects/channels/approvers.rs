//! Messages to the people whom an intent asks by name, and what the command line tells them.

use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::approvers::People;
use test_support::effects::channels::{delivery, node_with};
use test_support::effects::email::{self, recipients};
use test_support::effects::slack_api::{CHANNEL, SIGNING, Slack, TOKEN};

use crate::support::node::Node;

struct Scene {
    node: Node,
    ann_id: String,
    ann_key: String,
    bot: String,
}

impl Scene {
    async fn start(home: &TempDir) -> Self {
        let node =
            node_with(Node::start, home.path(), &[("token", TOKEN), ("signing", SIGNING)]).await;
        let People { ann_id, ann_key, bot } = People::register(&node).await;
        Self { node, ann_id, ann_key, bot }
    }

    async fn invoice(&self, centre: &str) -> String {
        self.node.submit("invoice", json!({ "centre": centre })).await
    }

    fn printed(&self, key: &str, words: &[&str]) -> String {
        let done = self.node.qgate(key, words);
        assert!(done.status.success(), "{done:?}");
        String::from_utf8(done.stdout).unwrap()
    }

    /// Submits an intent that Ann may confirm.
    fn own_files(&self) -> String {
        let answer =
            self.printed(&self.bot, &["intent", "submit", "--resource", "files", "--json"]);
        serde_json::from_str::<Value>(&answer).unwrap()["intent_id"].as_str().unwrap().into()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_approver_is_mailed_only_their_own_intents() {
    let home = TempDir::new().unwrap();
    let (scene, (port, mails)) = (Scene::start(&home).await, email::server().await);
    let node = &scene.node;
    node.put("channels", "own", &email::channel(port, "approvers", "invoice, files")).await;
    let fallback = scene.invoice("unknown").await;
    let mut sent = Vec::new();
    for _ in 0..3 {
        sent.push((scene.invoice("A").await, "<ann@example.com>"));
        sent.push((scene.invoice("B").await, "<bob@example.com>"));
    }
    sent.push((scene.own_files(), "<ann@example.com>"));
    let unreachable = scene.invoice("C").await;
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

#[tokio::test(flavor = "multi_thread")]
async fn slack_mentions_who_is_asked_and_calls_a_confirmation_one() {
    let home = TempDir::new().unwrap();
    let (scene, slack) = (Scene::start(&home).await, Slack::start().await);
    let channel = format!(
        "kind: slack_app\ntoken: ${{secret:token}}\nsigning_secret: ${{secret:signing}}\n\
         channel: {CHANNEL}\nusers: {{U0ANN: {}}}\nshow_values: true\n\
         events: [held]\nurl: {}/api\n",
        scene.ann_id, slack.url
    );
    scene.node.put("channels", "app", &channel).await;
    scene.invoice("A").await;
    let named = slack.message(0, "Needs 1 approval: 1 of ann").await;
    assert!(named.to_string().contains("Waiting for <@U0ANN>"), "{named}");
    scene.invoice("unknown").await;
    let fallback = slack.message(1, "1 of controllers (the fallback group)").await;
    assert!(!fallback.to_string().contains("<@"), "{fallback}");

    let id = scene.own_files();
    let own = slack.message(2, "its agent's owner can confirm it: ann").await;
    assert!(own.to_string().contains("<@U0ANN>"), "{own}");
    let told = slack.decide(&scene.node.http, "U0ANN", &own, "Approve").await;
    assert_eq!(told, format!("You confirmed {id}."));
    slack.message(2, "Confirmed by the agent's owner: files").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_and_reports_call_a_confirmation_one() {
    let home = TempDir::new().unwrap();
    let scene = Scene::start(&home).await;
    let (id, fallback) = (scene.own_files(), scene.invoice("unknown").await);
    let steps: [(&[&str], &str); 5] = [
        (&["intent", "show", &fallback], "1 more of controllers (the fallback group)"),
        (&["intent", "show", &id], "you own its agent, and can confirm it"),
        (&["intent", "approve", &id, "--yes"], "by the agent's owner"),
        (&["intent", "show", &id], "confirmed by ann, the agent's owner"),
        (&["audit", "report", "approvals"], "cli, confirmed as the agent's owner"),
    ];
    for (words, part) in steps {
        let printed = scene.printed(&scene.ann_key, words);
        assert!(printed.contains(part), "{part}: {printed}");
    }
    let conflicts = scene.printed(&scene.ann_key, &["audit", "report", "conflicts"]);
    assert!(!conflicts.contains(&id), "{conflicts}");
}
