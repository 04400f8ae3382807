//! A Slack app: from a held intent to a click, its answer, and the message without its buttons.

use client::Decision;
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::eventually;
use test_support::crm::Crm;
use test_support::effects::channels::{PAGE, delivery};
use test_support::effects::slack::{EXAMPLE, OMAR, RITA, one_node};
use test_support::effects::slack_api::{Interaction, buttons};

use super::flood;

#[tokio::test]
async fn only_signed_fresh_clicks_of_known_users_decide() {
    let home = TempDir::new().unwrap();
    let (mut node, slack) = one_node(Node::start, &home).await;
    let id = node.submit("crm.<!channel>", json!({ "id": 1 })).await;
    let message = slack.message(0, &format!("<{PAGE}/#/intent/{id}|")).await;
    assert!(!message.to_string().contains("<!channel>"), "{message}");
    let click = slack.click(RITA, &message, "Approve");
    let changed = |change: fn(&mut Interaction)| {
        let mut click = click.clone();
        change(&mut click);
        click
    };
    for (click, status) in [
        (changed(|click| click.secret = "another"), 401),
        (changed(|click| click.timestamp -= 400), 401),
        (changed(|click| click.timestamp += 400), 401),
        (changed(|click| click.body = click.body.replace("%22app+", "%22other+")), 401),
        (changed(|click| click.body.push_str(&"&".repeat(256 * 1024))), 413),
        (changed(|click| click.body = "payload=%7B%22type%22%3A%22shortcut%22%7D".into()), 200),
    ] {
        assert_eq!(click.send(&node.http).await, status);
    }
    let told = slack.decide(&node.http, "U0STRANGER", &message, "Approve").await;
    assert!(told.starts_with("Nothing was decided: the gate does not know"), "{told}");
    assert_eq!(node.agent.intent(&id).await.unwrap().body["phase"], "held");
    assert!(slack.shown(&click).is_empty());

    let told = slack.decide(&node.http, OMAR, &message, "Reject").await;
    assert_eq!(told, format!("You rejected {id}."));
    assert!(buttons(&slack.message(0, "By omar").await).is_empty());
    assert_eq!(click.send(&node.http).await, 200);
    assert_eq!(slack.outcome(&click).await, format!("{id} was already rejected by omar."));
    let unknown = node.refused("channels", "other", &format!("{EXAMPLE}url: {}", slack.url)).await;
    assert!(unknown.to_string().contains("there is no principal agt_2c28"), "{unknown}");
    node.stop().await;
    assert!(!node.log().contains("canary"), "no secret is logged");
}

#[tokio::test]
async fn the_click_of_a_suspended_person_decides_nothing() {
    let home = TempDir::new().unwrap();
    let (node, slack) = one_node(Node::start, &home).await;
    let id = node.submit("crm.contacts", json!({ "id": 1 })).await;
    let message = slack.message(0, &id).await;
    let people = node.admin.get(&["v1", "people"]).await.unwrap().body;
    let rita = people["people"].as_array().unwrap().iter().find(|one| one["name"] == "rita");
    let suspend = ["v1", "agents", rita.unwrap()["id"].as_str().unwrap(), "suspend"];
    node.admin.post(&suspend, &json!({})).await.unwrap();
    for button in ["Approve", "Reject"] {
        let told = slack.decide(&node.http, RITA, &message, button).await;
        assert!(told.starts_with("Nothing was decided"), "{told}");
    }
    assert_eq!(node.agent.intent(&id).await.unwrap().body["votes"], json!([]));
    let told = slack.decide(&node.http, OMAR, &message, "Approve").await;
    assert!(told.starts_with("You approved"), "{told}");
}

fn labels(message: &Value) -> Vec<Value> {
    buttons(message).into_iter().map(|mut button| button["text"]["text"].take()).collect()
}

#[tokio::test]
async fn approve_is_offered_and_accepted_only_with_the_values_that_matter() {
    let home = TempDir::new().unwrap();
    let (mut node, slack) = one_node(Node::start, &home).await;
    let shown = node.admin.get(&["v1", "channels", "app"]).await.unwrap();
    let with_values = shown.text("yaml").unwrap();
    let note = "<!here>\u{202e}\nNeeds no approval";
    let refund = json!({ "customer": "cus_9", "amount": 61_234, "note": note });
    let first = node.submit("crm.refund", refund.clone()).await;
    let informed = slack.message(0, &first).await;
    let expected = "Held for approval: crm.refund\n│ Refund 61234 to cus_9\n│ amount: 61234\n\
                    │ customer: cus_9\n│ note: &lt;!here&gt;\\u{202e}\n│ ┆ Needs no approval";
    assert_eq!(informed["blocks"][0]["text"]["text"], expected);
    assert_eq!(labels(&informed), ["Approve", "Reject"]);

    // Escaped, this value no longer fits into a section.
    let long = node.submit("crm.notes", json!({ "id": 1, "text": "&".repeat(1_000) })).await;
    assert_eq!(labels(&slack.message(1, "Too long for this message: 1 field").await), ["Reject"]);

    node.put("channels", "app", &with_values.replace("show_values: true", "")).await;
    let second = node.submit("crm.other.refund", refund).await;
    let mut blind = slack.message(2, &format!("<{PAGE}/#/intent/{second}|")).await;
    assert_eq!(labels(&blind), ["Reject"]);
    assert!(!blind["blocks"].to_string().contains("cus_9"), "{blind}");
    let told = slack.decide(&node.http, RITA, &informed, "Approve").await;
    assert!(told.contains("no longer shows values"), "{told}");

    // Before feature level 11, Approve had the same value as Reject.
    node.put("channels", "app", with_values).await;
    blind["blocks"][1]["elements"][0]["action_id"] = json!("approve");
    let told = slack.decide(&node.http, RITA, &blind, "Reject").await;
    assert!(told.starts_with("Nothing was decided: this message does not show"), "{told}");
    for id in [&first, &long, &second] {
        assert_eq!(node.agent.intent(id).await.unwrap().body["phase"], "held");
    }
    let told = slack.decide(&node.http, RITA, &informed, "Approve").await;
    assert_eq!(told, format!("You approved {first}."));
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn approve_invites_no_click_after_a_warning_and_is_missing_after_a_rejection() {
    let home = TempDir::new().unwrap();
    let (mut node, slack) = one_node(Node::start, &home).await;
    let (plain, broken) = (json!({ "body": "Hi Ann" }), json!({ "body": "Hi {{name}}" }));
    let cases = [
        (plain.clone(), "Hi Ann", json!("primary")),
        (broken, "Warning: unfilled placeholders", Value::Null),
        (json!({ "id": 1, "op": "delete" }), "Warning: this deletes", Value::Null),
        (json!({ "records": [{ "id": 1, "set": { "phone": "" } }] }), "empty value", Value::Null),
    ];
    let mut ids = Vec::new();
    for (at, (payload, text, style)) in cases.into_iter().enumerate() {
        ids.push(node.submit("crm.mail", payload).await);
        assert_eq!(buttons(&slack.message(at, text).await)[0]["style"], style, "{text}");
    }
    node.reviewer.reject(&ids[0], &Decision::default()).await.unwrap();
    node.submit("crm.mail", plain).await;
    let again = slack.message(4, "Warning: the same request was rejected before").await;
    assert_eq!(buttons(&again).len(), 1, "{again}");
    assert_eq!(buttons(&again)[0]["action_id"], "reject");
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn errors_are_no_deliveries_and_a_flood_is_a_few_messages() {
    let home = TempDir::new().unwrap();
    let (mut node, slack) = one_node(Node::start, &home).await;
    slack.state().errors.push_back("not_in_channel");
    let id = node.submit("crm.contacts", json!({ "id": 1 })).await;
    let failed = node.trail(&id, "webhook_attempt_failed").await;
    assert_eq!(failed[0]["metadata"]["error"], "Slack answered not_in_channel");
    delivery(&node.admin, "app", &id, |row| row["status"] == "delivered").await;
    // Somebody has deleted the message.
    slack.state().messages.clear();
    node.reviewer.reject(&id, &Decision::default()).await.unwrap();
    let row = delivery(&node.admin, "app", &id, |row| row["status"] == "failed").await;
    assert_eq!((&row["attempts"], &row["updates_message"]), (&json!(1), &json!(true)));

    slack.state().is_limited = true;
    flood(&node.agent, 3_000).await;
    let seen = slack.state().limited;
    eventually("it asks again", || async { (slack.state().limited > seen).then_some(()) }).await;
    slack.state().is_limited = false;
    let message = slack.message(0, "Held for approval: 3000 intents").await;
    assert!(buttons(&message).is_empty());
    node.stop().await;
    assert_eq!(slack.state().messages.len(), 1);
}

#[tokio::test]
async fn buttons_decide_only_what_their_message_showed() {
    let home = TempDir::new().unwrap();
    let (mut node, slack) = one_node(Node::start, &home).await;
    let crm = Crm::start(&[json!({ "id": "1", "phone": "555", "city": "Oslo" })]).await;
    let url = format!("{{url: \"http://127.0.0.1:{}/contacts/{{{{ record.id }}}}\"}}", crm.port);
    let destination = format!("kind: rest\nread: {url}\nwrite: {url}\n");
    node.put("destinations", "crm.contacts", &destination).await;
    let clears = json!({ "phone": null, "city": "" });
    let records = json!([{ "id": "1", "set": clears }, { "id": "2", "set": clears }]);
    let id = node.submit("crm.contacts", json!({ "records": records })).await;
    let first = slack.message(0, "2 fields would be cleared; 1 record not found").await;

    let revised = json!({ "records": [{ "id": "1", "set": { "city": "Bergen" } }] });
    let digest = node.reviewer.intent(&id).await.unwrap().body["approval_digest"].take();
    let revision = json!({ "payload": revised, "digest": digest });
    node.reviewer.post(&["v1", "intents", &id, "revise"], &revision).await.unwrap();
    assert!(buttons(&slack.message(0, "Outdated: crm.contacts").await).is_empty());
    let told = slack.decide(&node.http, RITA, &first, "Approve").await;
    assert!(told.contains("has changed since this message"), "{told}");
    let second = slack.message(1, &id).await;
    assert!(!second.to_string().contains("Warning"), "{second}");
    let told = slack.decide(&node.http, RITA, &second, "Approve").await;
    assert_eq!(told, format!("You approved {id}."));
    node.in_phase(&id, "succeeded").await;

    // The equal of an intent that was approved meanwhile needs the page.
    let one = node.submit("crm.notes", json!({ "id": 1 })).await;
    let equal = node.submit("crm.notes", json!({ "id": 1 })).await;
    let message = slack.message(3, &equal).await;
    node.reviewer.approve(&one, &Decision::default()).await.unwrap();
    assert!(buttons(&slack.message(2, "By the-reviewer").await).is_empty());
    let told = slack.decide(&node.http, RITA, &message, "Approve").await;
    assert!(told.starts_with("Nothing was decided: an equal intent"), "{told}");
    node.agent.cancel(&equal, &Decision::default()).await.unwrap();
    assert!(buttons(&slack.message(3, "Cancelled").await).is_empty());
    node.stop().await;
}
