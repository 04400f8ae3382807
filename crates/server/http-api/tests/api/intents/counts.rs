//! The field `counted`, which explains the record count.

use serde_json::{Value, json};

use crate::support::TestApi;

const GATES: &str = "gates: [{name: crm, resource: crm, policies: [{require_approval_over: 100}]}]";

fn contacts(count: u64) -> Value {
    json!({ "contacts": (0..count).map(|id| json!({ "id": id })).collect::<Vec<_>>() })
}

#[tokio::test]
async fn intents_and_simulations_explain_their_count() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let filter = json!({ "filter": { "status": "lost" }, "set": { "owner": "ann" } });
    let cases = [
        (contacts(300), Some(300), Some("300 records in `$.contacts`")),
        (filter, None, Some("unknown: `$.filter` holds a filter")),
        (json!({ "id": 7, "owner": "ann" }), Some(1), None),
    ];
    for (payload, count, counted) in cases {
        let body = json!({ "resource": "crm", "payload": payload });
        let simulated = api.post("/v1/policies/simulate", &api.agent, body.clone()).await.is(200);
        let id = api.submit(body).await;
        let intent = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
        assert_eq!(intent.body.get("counted").is_some(), counted.is_some());
        for answer in [simulated.body, intent.body] {
            let found = (answer["record_count"].as_u64(), answer["counted"].as_str());
            assert_eq!(found, (count, counted), "{answer}");
        }
    }
}

#[tokio::test]
async fn a_revised_payload_is_counted_again() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let id = api.submit(json!({ "resource": "crm", "payload": contacts(300) })).await;
    let path = format!("/v1/intents/{id}");
    let held = api.get(&path, &api.reviewer).await.is(200);
    let revision = json!({ "payload": contacts(2), "digest": held.text("approval_digest") });
    api.post(&format!("{path}/revise"), &api.reviewer, revision).await.is(200);
    let revised = api.get(&path, &api.reviewer).await.is(200);
    assert_eq!(revised.text("counted"), "2 records in `$.contacts`");
}

#[tokio::test]
async fn openapi_describes_the_count_and_every_field_of_a_simulation() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let document = api.get("/openapi.json", "").await.is(200).body;
    let schemas = &document["components"]["schemas"];
    assert!(schemas["Intent"]["properties"]["counted"].is_object());
    let body = json!({ "resource": "crm", "payload": contacts(2) });
    let simulated = api.post("/v1/policies/simulate", &api.agent, body).await.is(200);
    for name in simulated.body.as_object().unwrap().keys() {
        assert!(schemas["Simulation"]["properties"][name].is_object(), "{name}");
    }
}
