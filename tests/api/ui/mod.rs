//! The review page in a real browser, against a real gate: what people see, what they decide with
//! it, and the effects at the targets.

mod browser;

use std::fs;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use browser::Browser;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::crm::Crm;
use crate::support::incident;
use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::target::Target;
use crate::support::turns;

/// The width of a small phone.
const PHONE: u32 = 360;
/// Lists the elements that overflow a width, with the beginning of their text.
const STICKS_OUT: &str = "
    const isOut = (node) => node.getBoundingClientRect().right > arguments[0] + 1;
    return Array.from(document.querySelectorAll('body *')).filter(isOut).map((node) =>
        `${node.tagName}.${node.className} ${node.textContent.slice(0, 60)}`);";

async fn signed_in(node: &Node, key: &str) -> Browser {
    let browser = Browser::open(&node.http).await;
    browser.write("API key", key).await;
    browser.press("Sign in").await;
    browser.sees("Sign out").await;
    browser
}

/// The CRM before the incident, as a destination of this gate, and the held intent that overwrites
/// it.
async fn overwriting(node: &Node) -> (Crm, Value, String) {
    let before = incident("crm-before.json")["rows"].take();
    let crm = Crm::start(before.as_array().unwrap()).await;
    let url = format!("http://127.0.0.1:{}/contacts/{{{{ record.id }}}}", crm.port);
    let document = format!(
        "kind: rest\nprecondition: etag\nread: {{url: '{url}'}}\nwrite: {{url: '{url}'}}\n"
    );
    node.put("destinations", "crm.contacts", &document).await;
    let payload = incident("bulk-overwrite.json")["payload"].take();
    let id = node.submit("crm.contacts", payload.clone()).await;
    (crm, payload, id)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_overwritten_crm_is_seen_field_by_field_and_approved() {
    let _turn = turns::together();
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), LOOPBACK).await;
    let (crm, payload, id) = overwriting(&node).await;
    let browser = signed_in(&node, &node.keys[0]).await;
    browser.press("crm.contacts").await;
    browser.sees("Records 847").await;
    browser.sees("Fields cleared 705").await;
    browser.sees("once for each record").await;
    browser.sees("it resumes where it stopped").await;
    let mut records = payload["records"].as_array().unwrap().iter();
    let blanked = records.find(|record| record["set"].get("lead_score").is_some()).unwrap();
    let row = crm.rows().into_iter().find(|row| row["id"] == blanked["id"]).unwrap();
    browser.sees(&format!("lead_score {} null cleared", row["lead_score"])).await;

    browser.press("Next").await;
    browser.sees("Records 51 to 100 of 847").await;
    browser.press("Approve …").await;
    browser.sees("705 fields cleared").await;
    assert_eq!(crm.state().writes, 0, "viewing decides nothing");
    browser.press("Approve").await;
    browser.sees("You approved it").await;
    browser.sees("it was carried out").await;
    assert_eq!(crm.state().writes, 829, "each record that changes is written once");
    let intent = node.in_phase(&id, "succeeded").await;
    assert_eq!(intent["votes"][0]["name"], "the-reviewer");
    browser.had_no_trouble().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_of_any_shape_are_a_table_and_mails_are_mails() {
    let _turn = turns::together();
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "").await;
    let rows: String = (1..=60).map(|number| format!("c{number};Ann;\n")).collect();
    let file = BASE64_STANDARD.encode(format!("id;name;phone\n{rows}"));
    let mail =
        |to| json!({ "to": to, "subject": "Your order", "body": "<p>It is on its way.</p>" });
    let mails = json!({ "messages": [mail("ann@x.example"), mail("bob@x.example")] });
    let browser = signed_in(&node, &node.keys[0]).await;
    for (payload, words) in [
        (
            json!({ "mode": "overwrite", "file": file }),
            ["Would be empty 60", "c1 name unknown \"Ann\"", "1 to 50 of 60", "mode overwrite"],
        ),
        (
            json!({ "action": "delete", "ids": [101, 102] }),
            ["Records 2", "102 listed without new values", "1 to 2 of 2", "action delete"],
        ),
        (
            json!({ "arguments": mails.to_string() }),
            ["Records 2", "to bob@x.example", "subject Your order", " It is on its way. "],
        ),
    ] {
        let id = node.submit("crm.contacts", payload).await;
        browser.go(&format!("{}/#/intent/{id}", node.http)).await;
        browser.sees(&id).await;
        for words in words {
            browser.sees(words).await;
        }
    }
    browser.had_no_trouble().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_changed_under_a_reviewer_is_not_approved_but_shown() {
    let _turn = turns::together();
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), LOOPBACK).await;
    let (crm, payload, id) = overwriting(&node).await;
    let browser = signed_in(&node, &node.keys[0]).await;
    browser.go(&format!("{}/#/intent/{id}", node.http)).await;
    browser.sees("Fields cleared 705").await;
    browser.press("Approve …").await;

    let mut records = payload["records"].as_array().unwrap().iter();
    let record = records.find(|record| record["set"].get("phone").is_some()).unwrap();
    crm.change(record["id"].as_str().unwrap(), "phone", json!("+1-555-000-0001"));
    node.admin.post(&["v1", "intents", &id, "preview"], &json!({})).await.unwrap();
    eventually("the target was read again", || async {
        let diff = node.reviewer.get(&["v1", "intents", &id, "diff"]).await.unwrap().body;
        (diff["state"] == "observed" && diff["revision"] == 2).then_some(())
    })
    .await;
    browser.press("Approve").await;
    browser.sees("Revision: 1 → 2").await;
    let intent = node.reviewer.intent(&id).await.unwrap().body;
    assert_eq!((&intent["phase"], &intent["votes"]), (&json!("held"), &json!([])));

    browser.press("Approve …").await;
    browser.press("Approve").await;
    node.in_phase(&id, "succeeded").await;
    browser.had_no_trouble().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_ends_a_doubt_and_a_freeze() {
    let _turn = turns::together();
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let node = Node::start(home.path(), LOOPBACK).await;
    let document = format!("kind: http\nrequest: {{url: \"{}\"}}\n", target.url("/calls"));
    node.put("destinations", "phone.calls", &document).await;
    let id = node.submit("phone.calls", json!({ "lead_id": "7" })).await;
    target.next().await.reset();
    node.in_phase(&id, "in_doubt").await;

    let browser = signed_in(&node, &node.keys[0]).await;
    browser.press("phone.calls").await;
    browser.press("Resolve …").await;
    browser.press("It was done").await;
    browser.write("How you know, for the audit trail", "the provider lists the call").await;
    browser.press("Resolve").await;
    browser.sees("The doubt is resolved").await;
    let resolved = node.trail(&id, "execution_resolved").await;
    assert_eq!(resolved[0]["metadata"]["reason"], "the provider lists the call");
    node.in_phase(&id, "succeeded").await;

    browser.press("Freeze this resource …").await;
    browser.write("Reason, for those it affects", "vendor outage").await;
    browser.press("Freeze it").await;
    browser.sees("It is frozen").await;
    let waits = node.submit("phone.calls", json!({ "lead_id": "8" })).await;
    let frozen = node.reviewer.intent(&waits).await.unwrap().body;
    assert_eq!((&frozen["phase"], &frozen["held_back"]), (&json!("allowed"), &json!("frozen")));
    browser.press("End it …").await;
    browser.press("End the freeze").await;
    browser.sees("The freeze has ended").await;
    target.next().await.answer(200, "").await;
    node.in_phase(&waits, "succeeded").await;
    browser.had_no_trouble().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_key_is_explained_and_text_of_agents_stays_text() {
    let _turn = turns::together();
    const TEXT: &str = "<img src=x onerror=\"document.title='run'\"><script>alert(1)</script>";
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "").await;
    let id = node.submit(&format!("crm.{TEXT}"), json!({ TEXT: [TEXT, "a\u{202e}b"] })).await;
    let browser = Browser::open(&node.http).await;
    browser.write("API key", &format!("gate_sk_{}", "0".repeat(48))).await;
    browser.press("Sign in").await;
    browser.sees("The API key is not valid").await;

    browser.write("API key", &node.keys[0]).await;
    browser.press("Sign in").await;
    browser.press(&format!("crm.{TEXT}")).await;
    browser.sees("What the agent sent").await;
    let text = browser.text().await;
    assert!(text.matches(TEXT).count() >= 2 && text.contains("a\\u202eb"), "{text}");
    let made =
        browser.run("return document.querySelectorAll('main :is(img, script)').length", json!([]));
    assert_eq!(made.await, 0);
    browser.had_no_trouble().await;

    // One decision without a key.
    let link = node.reviewer.get(&["v1", "intents", &id, "approval-link"]).await.unwrap();
    browser.press("Sign out").await;
    browser.go(&format!("{}{}", node.http, link.text("page").unwrap())).await;
    browser.sees("This link decides once").await;
    let address = browser.run("return location.href", json!([])).await;
    assert_eq!(address, format!("{}/#/link", node.http), "the token is removed from the URL");
    browser.press("Reject …").await;
    browser.press("Reject").await;
    browser.sees("You rejected it").await;
    let rejected = node.in_phase(&id, "rejected").await;
    assert_eq!(rejected["decided"]["name"], "approval_link");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_phone_has_room_for_every_view() {
    let _turn = turns::together();
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), LOOPBACK).await;
    let (_crm, _, id) = overwriting(&node).await;
    let freeze = json!({ "scope": "resource", "match": "phone.*", "reason": "x".repeat(200) });
    node.admin.put(&["v1", "freezes"], &freeze).await.unwrap();
    let admin = fs::read_to_string(home.path().join("admin.key")).unwrap();
    let browser = signed_in(&node, admin.trim()).await;
    browser.narrow(PHONE).await;
    let intent = format!("intent/{id}");
    for (view, words) in [
        ("queue", "Held for people"),
        ("intents", "Phase"),
        (intent.as_str(), "Fields cleared 705"),
        ("freezes", "End it …"),
        ("cluster", "leader"),
    ] {
        browser.go(&format!("{}/#/{view}", node.http)).await;
        browser.sees(words).await;
        let width = browser.run("return document.documentElement.scrollWidth", json!([])).await;
        let out = browser.run(STICKS_OUT, json!([PHONE])).await;
        assert_eq!(width, PHONE, "{view} is wider than a phone: {out:#}");
    }
    browser.had_no_trouble().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reviewer_edits_a_payload_with_the_difference_in_view() {
    const EDIT: &str = "
        const field = document.getElementById('payload-text');
        field.value = field.value.replace(arguments[0], arguments[1]);
        field.dispatchEvent(new Event('input'));";
    let _turn = turns::together();
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "").await;
    let payload = |amount: &str| -> Value {
        let rest = r#""order": 12345678901234567890, "note": "a\u202eb\r\n""#;
        serde_json::from_str(&format!("{{\"amount\": {amount}, {rest}}}")).unwrap()
    };
    let id = node.submit("crm.refunds", payload("900.10")).await;
    let browser = signed_in(&node, &node.keys[0]).await;
    browser.press("crm.refunds").await;
    browser.press("Revise the payload …").await;
    browser.press("Save the revision").await;
    browser.sees("There is no difference to save").await;
    browser.run(EDIT, json!(["900.10", "90.1O"])).await;
    browser.sees("The payload is not valid JSON").await;
    browser.run(EDIT, json!(["90.1O", "90.10"])).await;
    browser.sees("1 change Place Now After the revision $.amount 900.10 90.10").await;
    browser.press("Save the revision").await;
    browser.sees("Revised by the-reviewer 1 change").await;
    browser.press("Approve …").await;
    browser.sees("1 change to what the agent sent").await;
    browser.press("Approve").await;
    browser.sees("You approved it").await;
    assert_eq!(node.agent.execute(&id, None).await.unwrap().body["payload"], payload("90.10"));
    browser.had_no_trouble().await;
}
