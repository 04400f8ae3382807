//! An allowed intent that must not run now says so in every answer to its submit.

use std::fs;

use proto::gate::SubmitRequest;
use proto::gate::intents_client::IntentsClient;
use serde_json::{Value, json};
use tempfile::TempDir;
use tonic::transport::Endpoint;

use crate::support::node::{LOOPBACK, Node};
use crate::support::ports::base_port;
use crate::support::target::Target;
use crate::support::{Dev, fixture};

const CALLS: &str = "leads.outbound_call";

fn call(lead: u32) -> Value {
    json!({ "resource": CALLS, "trigger": "webhook", "payload": { "lead_id": lead } })
}

#[tokio::test]
async fn a_repeated_submit_names_the_command_that_shows_the_current_state() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let submit = || {
        let words = ["intent", "submit", "--resource", "notes", "--idempotency-key", "first"];
        String::from_utf8(dev.qgate("/agent_key", &words).stderr).unwrap()
    };
    assert!(!submit().contains("earlier request"));
    let repeated = submit();
    let (_, advice) = repeated.split_once("first decision; `qgate ").expect(&repeated);
    let show: Vec<_> = advice.split('`').next().unwrap().split(' ').collect();
    dev.qgate("/agent_key", &["intent", "cancel", show[2]]);
    let shown = String::from_utf8(dev.qgate("/agent_key", &show).stdout).unwrap();
    assert!(shown.contains("cancelled"), "{shown}");
}

#[tokio::test]
async fn under_a_freeze_no_answer_says_you_may() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let (admin, agent) = (dev.client("/admin_key"), dev.client("/agent_key"));
    let file = home.path().join("intents");
    let submit = |intent: &Value, more: &[&str]| {
        fs::write(&file, intent.to_string()).unwrap();
        let words = ["intent", "submit", "--exit-decision", "--output", "json"];
        let done = dev.qgate("/agent_key", &[&words, more, &[file.to_str().unwrap()]].concat());
        let answer: Value = serde_json::from_slice(&done.stdout).unwrap();
        (done.status.code().unwrap(), answer["held_back"].as_str().map(str::to_owned))
    };
    let (free, frozen) = ((0, None), (13, Some("frozen".to_owned())));
    let keyed = ["--idempotency-key", "first"];
    assert_eq!(submit(&call(1), &keyed), free);

    let freeze = json!({ "scope": "resource", "match": "leads.*", "reason": "outage" });
    let freeze = admin.put(&["v1", "freezes"], &freeze).await.unwrap();
    assert_eq!(submit(&call(2), &[]), frozen);
    assert_eq!(submit(&call(1), &keyed), frozen, "a replay says how it is now");
    assert_eq!(submit(&call(3), &["--idempotency-key", "third", "--batch"]), frozen);
    assert_eq!(submit(&call(4), &["--join"]), frozen);
    assert_eq!(submit(&call(4), &["--join"]), frozen, "joined");
    let elsewhere = json!({ "resource": "crm.contacts", "trigger": "write", "recordCount": 1 });
    assert_eq!(submit(&elsewhere, &[]), free);
    let over_http = agent.submit(&call(5), None).await.unwrap();
    assert_eq!(over_http.answer.body["frozen_by"], freeze.body["id"]);

    let mut request = tonic::Request::new(SubmitRequest {
        resource: CALLS.into(),
        trigger: "webhook".into(),
        payload: call(6)["payload"].to_string(),
        ..SubmitRequest::default()
    });
    let bearer = format!("Bearer {}", dev.text("/agent_key"));
    request.metadata_mut().insert("authorization", bearer.parse().unwrap());
    let node = Endpoint::from_shared(dev.text("/nodes/0/grpc").to_owned()).unwrap();
    let mut grpc = IntentsClient::new(node.connect_lazy());
    let over_grpc = grpc.submit(request).await.unwrap().into_inner();
    assert_eq!((&*over_grpc.phase, &*over_grpc.held_back), ("allowed", "frozen"));

    let show = ["intent", "show", &over_http.id, "--exit-decision"];
    let shown = || dev.qgate("/admin_key", &show).status.code();
    assert_eq!(shown(), Some(13));
    let unfreeze = ["v1", "freezes", freeze.text("id").unwrap(), "unfreeze"];
    admin.post(&unfreeze, &json!({})).await.unwrap();
    assert_eq!((shown(), submit(&call(1), &keyed)), (Some(0), free));
    let first = agent.submit(&call(1), Some("first")).await.unwrap().id;
    agent.post(&["v1", "intents", &first, "cancel"], &json!({})).await.unwrap();
    assert_eq!(submit(&call(1), &keyed), (11, Some("ended".to_owned())));
    let own = agent.get(&["v1", "agents", "self"]).await.unwrap();
    let suspend = ["v1", "agents", own.text("id").unwrap(), "suspend"];
    admin.post(&suspend, &json!({})).await.unwrap();
    assert_eq!(shown(), Some(13), "its agent is suspended");
}

#[tokio::test]
async fn what_waits_for_its_turn_is_held_back() {
    let home = TempDir::new().unwrap();
    let (mut node, mut target) = (Node::start(home.path(), LOOPBACK).await, Target::start().await);
    let url = target.url("/calls");
    let phone = format!("kind: http\norder_by: rep\nrequest: {{url: '{url}', timeout: 2m}}\n");
    node.put("destinations", "phone.calls", &phone).await;
    let submit = |lead: u32, rep: &str| {
        let payload = json!({ "lead_id": lead, "rep": rep }).to_string();
        let words = ["intent", "submit", "--exit-decision", "--resource", "phone.calls"];
        let done = node.qgate(&node.keys[1], &[&words[..], &["--payload", &payload]].concat());
        (done.status.code(), String::from_utf8(done.stdout).unwrap().contains("not_its_turn"))
    };
    let first = submit(1, "a");
    let _unanswered = target.next().await;
    let answers = [first, submit(2, "a"), submit(3, "b")];
    // An orderly stop would wait for the calls.
    node.kill_9();
    assert_eq!(answers, [(Some(0), false), (Some(13), true), (Some(0), false)]);
}
