//! Legal holds over HTTP: authorization, formats, and that nothing is erased under one.

use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, TestResponse, basic};

async fn place(api: &TestApi, key: &str, body: Value) -> TestResponse {
    api.put("/v1/legal-holds", key, body).await
}

/// An intent that has ended.
async fn rejected(api: &TestApi) -> String {
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}/reject");
    api.post(&path, &api.reviewer, json!({ "reason": "no" })).await.is(200);
    id
}

#[tokio::test]
async fn nothing_is_erased_under_a_hold_and_the_trail_says_so() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = rejected(&api).await;
    let body = json!({ "intent": id, "reason": "case 4711" });
    let made = place(&api, &api.admin, body.clone()).await.is(201);
    let hold = made.text("id").to_owned();
    let shown = json!({
        "id": hold, "intent": id, "agent": null, "resource": null, "since": null, "until": null,
        "reason": "case 4711", "by": made.body["by"], "by_name": "admin",
        "placed_at": made.body["placed_at"], "index": made.body["index"],
    });
    assert_eq!(made.body, shown);
    assert_eq!(place(&api, &api.admin, body).await.is(200).body, shown, "twice it is one");
    let listed = api.get("/v1/legal-holds", &api.auditor).await.is(200);
    assert_eq!(listed.body, json!({ "legal_holds": [shown], "count": 1 }));

    let redact = format!("/v1/intents/{id}/redact");
    let why = json!({ "reason": "request 17" });
    let got = api.post(&redact, &api.admin, why.clone()).await.is(409);
    let said = (got.text("error"), got.text("intent_id"), got.text("legal_hold_id"));
    assert_eq!(said, ("legal_hold", &*id, &*hold));
    let lift = format!("/v1/legal-holds/{hold}/lift");
    let closed = json!({ "reason": "closed" });
    assert_eq!(api.post(&lift, &api.admin, closed.clone()).await.is(200).body, shown);
    api.post(&lift, &api.admin, closed).await.is(404);
    api.post(&redact, &api.admin, why.clone()).await.is(200);

    let trail = api.get(&format!("/v1/intents/{id}/audit"), &api.auditor).await.is(200);
    let events = trail.body["events"].as_array().unwrap();
    let of_hold = events.iter().filter(|event| event["metadata"]["legal_hold_id"] == json!(hold));
    let words: Vec<_> =
        of_hold.map(|event| (&event["event_type"], &event["metadata"]["reason"])).collect();
    let (placed, lifted) = (json!("legal_hold_placed"), json!("legal_hold_lifted"));
    let (case, closed) = (json!("case 4711"), json!("closed"));
    assert_eq!(words, [(&placed, &case), (&lifted, &closed)], "also once it is redacted");
    let late = json!({ "intent": id, "reason": "case 4712" });
    assert_eq!(place(&api, &api.admin, late).await.is(409).text("error"), "redacted");
}

#[tokio::test]
async fn what_makes_no_sense_is_refused_by_field() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = rejected(&api).await;
    #[rustfmt::skip]
    let cases = [
        (json!({"reason": "x"}),                                      "$.resource"),
        (json!({"resource": "*"}),                                    "$.reason"),
        (json!({"resource": "é".repeat(257), "reason": "x"}),         "$.resource"),
        (json!({"intent": "17", "reason": "x"}),                      "$.intent"),
        (json!({"intent": id, "resource": "elsewhere", "reason": "x"}), "$.intent"),
        (json!({"agent": "bot", "reason": "x"}),                      "$.agent"),
        (json!({"since": "soon", "reason": "x"}),                     "$.since"),
        (json!({"since": "2026-11-02", "until": "2026-11-02", "reason": "x"}), "$.until"),
        (json!({"resorce": "*", "since": "2026-11-02", "reason": "x"}), "$.resorce"),
    ];
    for (body, field) in cases {
        let got = place(&api, &api.admin, body.clone()).await.is(400);
        assert_eq!((got.text("error"), got.text("field")), ("invalid_request", field), "{body}");
    }
    for (unknown, error) in [
        (json!({"intent": "int_0000000000000001", "reason": "x"}), "Intent not found"),
        (json!({"agent": "agt_0000000000000001", "reason": "x"}), "Agent not found"),
    ] {
        assert_eq!(place(&api, &api.admin, unknown).await.is(404).text("error"), error);
    }
    for key in [&api.agent, &api.reviewer, &api.auditor] {
        place(&api, key, json!({"resource": "*", "reason": "x"})).await.is(403);
    }
    api.get("/v1/legal-holds", &api.agent).await.is(403);
    api.post("/v1/legal-holds/lgh_1/lift", &api.admin, json!({"reason": "x"})).await.is(404);
}
