//! Freezes over HTTP: authorization, formats, and an answer only once nothing covered can start.

use futures::poll;
use gate::Claimed;
use serde_json::{Value, json};
use types::{IntentId, LogIndex, NamespaceId};

use crate::support::{BASIC, TestApi, TestResponse, basic};

const CALLED: &str = "kind: http\nrequest: {url: \"http://127.0.0.1:1/\"}\n";

async fn api() -> TestApi {
    TestApi::policed(&[("basic", BASIC)]).await
}

async fn freeze(api: &TestApi, key: &str, body: Value) -> TestResponse {
    api.put("/v1/freezes", key, body).await
}

fn all_there_is() -> Value {
    json!({ "scope": "namespace", "reason": "vendor outage" })
}

#[tokio::test]
async fn a_freeze_stops_orders_and_is_seen_where_people_look() {
    let api = api().await;
    let id = api.submit(basic(1)).await;
    let made = freeze(&api, &api.reviewer, all_there_is()).await.is(201);
    let freeze_id = made.text("id").to_owned();
    assert!(freeze_id.starts_with("frz_"), "{freeze_id}");
    let shown = json!({
        "id": freeze_id, "scope": "namespace", "match": null, "reason": "vendor outage",
        "by": made.body["by"], "by_name": "rita", "since": made.body["since"], "until": null,
        "index": made.body["index"], "settled": true, "persons_to_unfreeze": 1, "votes": [],
        "running": [], "running_more": false,
    });
    assert_eq!(made.body, shown);
    let again = freeze(&api, &api.reviewer, all_there_is()).await.is(200);
    assert_eq!(again.text("id"), freeze_id, "a repeated request returns the same one");
    let path = format!("/v1/freezes/{freeze_id}");
    let mut read = api.get(&path, &api.auditor).await.is(200).body;
    let waiting = read.as_object_mut().unwrap().remove("waiting").unwrap();
    assert_eq!(read, shown);
    assert_eq!((&waiting[0]["agent_name"], &waiting[0]["intents"]), (&json!("crm-bot"), &json!(1)));
    let listed = api.get("/v1/freezes", &api.agent).await.is(200);
    assert_eq!(listed.body["count"], 1, "agents may know why nothing happens");
    assert!(listed.body["freezes"][0].get("running").is_none());

    let got = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await;
    let got = got.is(409);
    assert_eq!((got.text("error"), got.text("freeze_id")), ("frozen", &*freeze_id));
    assert!(got.text("message").contains("vendor outage"), "{}", got.body);
    let read = api.get(&format!("/v1/intents/{id}"), &api.agent).await;
    assert_eq!((read.text("held_back"), read.text("frozen_by")), ("frozen", &*freeze_id));

    let path = format!("{path}/unfreeze");
    let ended = api.post(&path, &api.admin, json!({ "reason": "it is back" })).await.is(200);
    assert_eq!(
        (&ended.body["ended"], &ended.body["persons_to_unfreeze"]),
        (&json!(true), &json!(1))
    );
    assert_eq!(
        api.post(&path, &api.admin, json!({})).await.is(404).text("error"),
        "Freeze not found"
    );
    api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.is(201);
    let entries = api.get("/v1/audit/entries?limit=1000", &api.auditor).await.is(200);
    let of_freezes: Vec<_> = entries.body["entries"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|entry| entry["metadata"]["freeze_id"] == json!(freeze_id))
        .collect();
    let words = of_freezes.iter().map(|entry| {
        let text = |name: &str| entry[name].as_str().unwrap_or_default().to_owned();
        (text("event_type"), text("actor"), text("reason"))
    });
    let word = |kind: &str, who: &str, why: &str| (kind.to_owned(), who.to_owned(), why.to_owned());
    assert_eq!(
        words.collect::<Vec<_>>(),
        [word("frozen", "rita", "vendor outage"), word("unfrozen", "admin", "it is back"),]
    );
}

#[tokio::test]
async fn the_answer_waits_until_the_executor_has_said_what_is_on_its_way() {
    let api = api().await;
    let yaml = json!({ "destinations": { "crm.import": CALLED } });
    api.put("/v1/destinations", &api.admin, yaml).await.is(200);
    let epoch = api.gate.take_over().await.unwrap();
    let intent: IntentId = api.submit(basic(1)).await.parse().unwrap();
    let claimed = api.gate.claim(epoch, NamespaceId::DEFAULT, intent).await.unwrap();
    let Claimed::Run(order, _) = claimed else { panic!("{claimed:?}") };
    let mut asked = Box::pin(freeze(&api, &api.reviewer, all_there_is()));
    assert!(poll!(&mut asked).is_pending(), "the claim may still start");
    let settled = api.gate.unsettled_freezes(epoch).unwrap();
    assert!(!api.gate.settle_freezes(LogIndex(1), settled.clone(), vec![]).await.unwrap());
    assert!(poll!(&mut asked).is_pending(), "another executor knows nothing of it");
    assert!(api.gate.settle_freezes(epoch, settled, vec![]).await.unwrap());
    let made = asked.await.is(201);
    let call = json!({ "execution_id": order.id.to_string(), "intent_id": intent.to_string() });
    assert_eq!((&made.body["settled"], &made.body["running"]), (&json!(true), &json!([call])));
}

#[tokio::test]
async fn a_freeze_that_ends_while_its_answer_is_waited_for_is_not_said_to_stand() {
    let api = api().await;
    let yaml = json!({ "destinations": { "crm.import": CALLED } });
    api.put("/v1/destinations", &api.admin, yaml).await.is(200);
    let epoch = api.gate.take_over().await.unwrap();
    let intent: IntentId = api.submit(basic(1)).await.parse().unwrap();
    api.gate.claim(epoch, NamespaceId::DEFAULT, intent).await.unwrap();
    let mut asked = Box::pin(freeze(&api, &api.reviewer, all_there_is()));
    assert!(poll!(&mut asked).is_pending());
    let listed = api.get("/v1/freezes", &api.reviewer).await.is(200);
    let id = listed.body["freezes"][0]["id"].as_str().unwrap();
    api.post(&format!("/v1/freezes/{id}/unfreeze"), &api.admin, json!({})).await.is(200);
    let got = asked.await.is(409);
    assert_eq!((got.text("error"), got.text("freeze_id")), ("freeze_ended", id));
}

#[tokio::test]
async fn what_runs_in_other_namespaces_is_for_those_who_run_the_cluster() {
    let api = api().await;
    let id = api.submit(basic(1)).await;
    api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.is(201);
    let body = json!({ "scope": "all", "reason": "vendor outage" });
    let made = freeze(&api, &api.admin, body).await.is(201);
    assert_eq!(made.body["running"][0]["intent_id"], json!(id), "a worker holds it");
    let path = format!("/v1/freezes/{}", made.text("id"));
    let other = api.post("/v1/namespaces", &api.admin, json!({ "name": "other" })).await.is(201);
    let theirs = other.body["admin"]["apiKey"].as_str().unwrap();
    let seen = |got: TestResponse| got.is(200).body["running"].as_array().unwrap().len();
    assert_eq!(seen(api.get(&path, &api.admin).await), 1);
    assert_eq!(seen(api.get(&path, &api.reviewer).await), 1, "it is of their namespace");
    assert_eq!(seen(api.get(&path, theirs).await), 0);
}

#[tokio::test(start_paused = true)]
async fn a_freeze_that_nobody_settles_stands_and_its_answer_says_what_is_unknown() {
    let api = api().await;
    let yaml = json!({ "destinations": { "crm.import": CALLED } });
    api.put("/v1/destinations", &api.admin, yaml).await.is(200);
    let epoch = api.gate.take_over().await.unwrap();
    let intent: IntentId = api.submit(basic(1)).await.parse().unwrap();
    api.gate.claim(epoch, NamespaceId::DEFAULT, intent).await.unwrap();
    let got = freeze(&api, &api.reviewer, all_there_is()).await.is(503);
    assert_eq!((got.text("error"), got.text("outcome")), ("freeze_unsettled", "unknown"));
    let path = format!("/v1/freezes/{}", got.text("freeze_id"));
    let read = api.get(&path, &api.reviewer).await.is(200);
    assert_eq!(read.body["settled"], json!(false));
    let next = api.submit(basic(2)).await.parse().unwrap();
    let claimed = api.gate.claim(epoch, NamespaceId::DEFAULT, next).await.unwrap();
    assert!(matches!(claimed, Claimed::Frozen(_)), "{claimed:?}");
}

#[tokio::test]
async fn what_makes_no_sense_is_refused_by_field() {
    let api = api().await;
    let agent = "agt_0000000000000009";
    #[rustfmt::skip]
    let cases = [
        (json!({"reason": "x"}),                                       "$.scope"),
        (json!({"scope": "namespaces", "reason": "x"}),                "$.scope"),
        (json!({"scope": "namespace", "match": "a", "reason": "x"}),   "$.match"),
        (json!({"scope": "resource", "reason": "x"}),                  "$.match"),
        (json!({"scope": "resource", "match": "é".repeat(257), "reason": "x"}), "$.match"),
        (json!({"scope": "environment", "match": "e".repeat(65), "reason": "x"}), "$.match"),
        (json!({"scope": "agent", "match": "bot", "reason": "x"}),     "$.match"),
        (json!({"scope": "namespace"}),                                "$.reason"),
        (json!({"scope": "namespace", "reason": "x", "until": "soon"}), "$.until"),
        (json!({"scope": "namespace", "reason": "x", "until": "2024-01-01T00:00:00Z"}), "$.until"),
        (json!({"scope": "namespace", "reason": "x", "until": "2999-01-01T00:00:00Z"}), "$.until"),
        (json!({"scope": "namespace", "reason": "x", "untill": null}), "$.untill"),
    ];
    for (body, field) in cases {
        let got = freeze(&api, &api.reviewer, body.clone()).await.is(400);
        assert_eq!((got.text("error"), got.text("field")), ("invalid_request", field), "{body}");
    }
    let unknown = json!({"scope": "agent", "match": agent, "reason": "x"});
    freeze(&api, &api.reviewer, unknown).await.is(404);
    let everywhere = json!({"scope": "all", "reason": "x"});
    freeze(&api, &api.reviewer, everywhere.clone()).await.is(403);
    freeze(&api, &api.admin, everywhere).await.is(201);
    for key in [&api.agent, &api.auditor] {
        freeze(&api, key, all_there_is()).await.is(403);
    }
    api.get("/v1/freezes/frz_1", &api.admin).await.is(404);
    api.get("/v1/freezes/frz_0000000000000001", &api.admin).await.is(404);
}
