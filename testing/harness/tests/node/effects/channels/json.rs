//! The examples of JSON channels, against stand-ins for PagerDuty and Teams, and who is told when.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::Decision;
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::eventually;
use test_support::effects::channels::{PAGE, delivery, node_with, reviewer};
use test_support::http::{MockResponse, serve};
use test_support::target::Target;
use tokio::time::Instant;

use super::flood;

const PAGERDUTY: &str = include_str!("../../../../../../examples/channels/pagerduty.yaml");
const TEAMS: &str = include_str!("../../../../../../examples/channels/teams.yaml");
const ROUTING_KEY: &str = "0123456789abcdef0123456789abcdef";

/// The Events API v2, after `reference/events-v2/openapiv3.json` of
/// github.com/PagerDuty/api-schema.
#[derive(Default)]
struct PagerDuty {
    /// The open alerts by their keys.
    alerts: BTreeMap<String, Value>,
    /// Statuses for the next events.
    errors: VecDeque<u16>,
}

impl PagerDuty {
    fn enqueue(&mut self, event: Value) -> (u16, Value) {
        if let Some(status) = self.errors.pop_front() {
            return (status, json!({}));
        }
        let fits = |text: &Value, most| text.as_str().is_some_and(|text| text.len() <= most);
        let payload = &event["payload"];
        let is_alert = fits(&payload["summary"], 1_024)
            && payload["source"].is_string()
            && ["critical", "error", "warning", "info"]
                .iter()
                .any(|one| payload["severity"] == *one);
        let has_keys = event["routing_key"] == ROUTING_KEY && fits(&event["dedup_key"], 255);
        let key = event["dedup_key"].as_str().unwrap_or_default().to_owned();
        match event["event_action"].as_str() {
            Some("trigger") if has_keys && is_alert => {
                _ = self.alerts.entry(key.clone()).or_insert(event);
            }
            Some("resolve") if has_keys => _ = self.alerts.remove(&key),
            _ => {
                return (
                    400,
                    json!({ "status": "invalid event", "message": "Event object is invalid" }),
                );
            }
        }
        (202, json!({ "status": "success", "message": "Event processed", "dedup_key": key }))
    }
}

#[tokio::test(start_paused = true)]
async fn an_alert_is_open_while_its_intent_is_held() {
    let home = TempDir::new().unwrap();
    let mut node = node_with(Node::start, home.path(), &[("pagerduty_key", ROUTING_KEY)]).await;
    let pagerduty = Arc::new(Mutex::new(PagerDuty::default()));
    let shared = pagerduty.clone();
    let url = serve(move |asked| shared.lock().unwrap().enqueue(asked.json())).await;
    let elsewhere = node.refused("channels", "pager", PAGERDUTY).await;
    assert!(elsewhere.to_string().contains("may not be sent to"), "{elsewhere}");
    let yaml = PAGERDUTY.replace("https://events.pagerduty.com", &url);
    let misspelled =
        node.refused("channels", "pager", &yaml.replace("intent.id", "intent.di")).await;
    assert!(misspelled.to_string().contains("undefined value"), "{misspelled}");
    node.put("channels", "pager", &yaml).await;
    let fails_with = |status| pagerduty.lock().unwrap().errors.push_back(status);
    let has_ended = |row: &Value| row["status"] != "pending";

    // It sends no `Retry-After`, and asks for 30 s between attempts.
    fails_with(429);
    let began = Instant::now();
    let trigger = format!(r#"","event_action":"resolve {}"#, "é".repeat(100));
    let intent = json!({ "resource": "crm.contacts", "trigger": trigger, "payload": { "id": 1 } });
    let id = node.agent.submit(&intent, None).await.unwrap().id;
    let row = delivery(&node.admin, "pager", &id, has_ended).await;
    assert_eq!((&row["status"], &row["attempts"]), (&json!("delivered"), &json!(1)), "{row}");
    assert!(began.elapsed() >= Duration::from_secs(29));
    let alert = pagerduty.lock().unwrap().alerts[&id].clone();
    assert_eq!(alert["links"][0]["href"], format!("{PAGE}/#/intent/{id}"));
    assert!(alert["payload"]["summary"].as_str().unwrap().contains(r#"","event_action":"resolve"#));
    node.reviewer.approve(&id, &Decision::default()).await.unwrap();
    delivery(&node.admin, "pager", &id, |row| row["event"] == "approved" && has_ended(row)).await;

    fails_with(400);
    let id = node.submit("crm.contacts", json!({ "id": 2 })).await;
    let row = delivery(&node.admin, "pager", &id, has_ended).await;
    assert_eq!((&row["status"], &row["attempts"]), (&json!("failed"), &json!(1)), "{row}");

    // A beginning that is due again after the end opens nothing.
    pagerduty.lock().unwrap().errors.extend([500; 3]);
    let id = node.submit("crm.contacts", json!({ "id": 3 })).await;
    node.trail(&id, "webhook_attempt_failed").await;
    node.reviewer.reject(&id, &Decision::default()).await.unwrap();
    pagerduty.lock().unwrap().errors.clear();
    node.trail(&id, "webhook_delivered").await;
    let failed = node.trail(&id, "webhook_failed").await;
    assert!(failed[0]["metadata"]["error"].as_str().unwrap().starts_with("not sent"));
    node.stop().await;
    assert_eq!(pagerduty.lock().unwrap().alerts, BTreeMap::new());
}

#[tokio::test(start_paused = true)]
async fn the_backlog_of_one_receiver_holds_up_no_other() {
    let home = TempDir::new().unwrap();
    let mut node = node_with(Node::start, home.path(), &[]).await;
    let slow =
        serve(|_| MockResponse::Reply(429, "Retry-After: 600\r\n".into(), String::new())).await;
    let quick = serve(|_| (200, json!({}))).await;
    for (name, url, resource) in [("slow", slow, "crm.flood"), ("quick", quick, "crm.other")] {
        let yaml =
            format!("{{kind: webhook, url: '{url}', events: [held], resources: [{resource}]}}");
        node.put("channels", name, &yaml).await;
    }
    // More than a usual round of the notifier reads.
    flood(&node.agent, 4_200).await;
    let id = node.submit("crm.other", json!({ "id": 1 })).await;
    delivery(&node.admin, "quick", &id, |row| row["status"] == "delivered").await;
    node.stop().await;
}

/// A workflow accepts a card at once, and then posts it if it has at most 28 KB and is one of 25 in
/// 300 s: learn.microsoft.com/connectors/teams.
#[tokio::test(start_paused = true)]
async fn teams_gets_cards_and_a_flood_in_a_few() {
    let home = TempDir::new().unwrap();
    let cards: Arc<Mutex<Vec<(Instant, Value)>>> = Arc::default();
    let shared = cards.clone();
    let url = serve(move |asked| {
        let (body, mut cards) = (asked.json(), shared.lock().unwrap());
        let attachment = &body["attachments"][0];
        let is_recent = |(at, _): &&(Instant, Value)| at.elapsed() < Duration::from_secs(300);
        let is_card = body["type"] == "message"
            && attachment["contentType"] == "application/vnd.microsoft.card.adaptive"
            && attachment.get("contentUrl") == Some(&Value::Null)
            && attachment["content"]["type"] == "AdaptiveCard";
        let status = if asked.line == "POST /workflows?sig=canary" { 202 } else { 401 };
        let has_room = asked.body.len() < 28_000 && cards.iter().filter(is_recent).count() < 25;
        if status == 202 && is_card && has_room {
            cards.push((Instant::now(), attachment["content"].clone()));
        }
        (status, json!({}))
    })
    .await;
    let secret = format!("{url}/workflows?sig=canary");
    let mut node = node_with(Node::start, home.path(), &[("teams_url", &secret)]).await;
    node.put("channels", "teams", TEAMS).await;
    let began = Instant::now();
    let id = node.submit("crm.[a](b)", json!({ "id": 1 })).await;
    delivery(&node.admin, "teams", &id, |row| row["status"] == "delivered").await;
    let card = cards.lock().unwrap().remove(0).1;
    assert_eq!(card["body"][0]["inlines"][0]["text"], "Held for approval: crm.[a](b)");
    assert_eq!(card["actions"][0]["url"], format!("{PAGE}/#/intent/{id}"));

    flood(&node.agent, 200).await;
    eventually("the cards count every intent", || async {
        let count = |(_, card): &(Instant, Value)| -> usize {
            let title = card["body"][0]["inlines"][0]["text"].as_str().unwrap();
            title.split(' ').nth(3).unwrap().parse().unwrap_or(1)
        };
        (cards.lock().unwrap().iter().map(count).sum::<usize>() == 200).then_some(())
    })
    .await;
    for (turn, (at, _)) in (1..).zip(cards.lock().unwrap().iter()) {
        assert!(*at - began >= Duration::from_secs(300) / 25 * turn, "a lasting flood loses cards");
    }
    node.stop().await;
    assert!(!node.log().contains("canary"));
}

#[tokio::test(start_paused = true)]
async fn a_held_intent_finds_the_groups_that_it_needs() {
    let home = TempDir::new().unwrap();
    let mut node = node_with(Node::start, home.path(), &[("key", "k\"1")]).await;
    let mut target = Target::start().await;
    let channel = |group: &str| {
        format!(
            "kind: json\nurl: {}\nheaders: {{X-Key: '${{secret:key}}'}}\nevents: [held]\n\
             groups: [{group}]\nbody: {{event: '{{{{ event }}}}', text: '{{{{ text }}}}', \
             key: '${{secret:key}}'}}\n",
            target.url(&format!("/{group}"))
        )
    };
    let unknown = node.refused("channels", "sales", &channel("sales")).await;
    assert!(unknown.to_string().contains("there is no group `sales`"), "{unknown}");
    for group in ["sales", "leads", "legal"] {
        let members = json!({ "members": [reviewer(&node.admin, group).await] });
        node.admin.put(&["v1", "groups", group], &members).await.unwrap();
        node.put("channels", group, &channel(group)).await;
    }
    let gate = |name: &str, after: &str| {
        let need = format!("{{group: sales, count: 1, escalate: {{after: {after}, to: leads}}}}");
        let rules = format!("[require_approval: always, require_approvals: {{all_of: [{need}]}}]");
        format!("  - {{name: {name}, resource: crm.{name}, policies: {rules}}}\n")
    };
    let gates = format!("gates:\n{}{}", gate("soon", "1s"), gate("late", "10m"));
    node.admin.put(&["v1", "policies"], &json!({ "policies": { "gates": gates } })).await.unwrap();

    node.submit("crm.late", json!({ "id": 1 })).await;
    node.submit("crm.soon", json!({ "id": 1 })).await;
    let mut told = Vec::new();
    for _ in 0..3 {
        let called = target.next().await;
        let body = called.json();
        assert_eq!((called.header("x-key"), &body["key"]), ("k\"1", &json!("k\"1")));
        if body["event"] == "escalated" {
            assert!(called.body.contains("Needs 1 approval: 1 of sales or leads"), "{body}");
        }
        told.push(format!("{} {}", called.path, body["event"].as_str().unwrap()));
        called.answer(200, "").await;
    }
    told.sort();
    assert_eq!(told, ["/leads escalated", "/sales held", "/sales held"]);
    node.stop().await;
    target.nothing_more().await;
}
