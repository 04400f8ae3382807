//! Names in requests: characters that are refused.

use serde_json::json;

use crate::support::{BASIC, TestApi};

/// In every field with a name, on every route.
#[tokio::test]
async fn a_name_that_looks_like_another_is_refused_and_shown() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let submits = [
        (json!({ "resource": "crm.import " }), "$.resource", "a space (U+0020) at its end"),
        (json!({ "resource": "crm.import\n" }), "$.resource", "a line feed (U+000A) at its end"),
        (json!({ "destination": "crm\u{200b}.import" }), "$.destination", "U+200B"),
        (json!({ "action": "“crm.import”" }), "$.action", "a typographic quote (U+201C “)"),
        (json!({ "resource": "crm.import", "trigger": " write" }), "$.trigger", "a space (U+0020)"),
        (json!({ "resource": "crm.import", "policy": "basic\u{a0}" }), "$.policy", "(U+00A0)"),
    ];
    for (body, field, shown) in submits {
        for route in ["/v1/intents", "/v1/policies/simulate"] {
            let got = api.post(route, &api.agent, body.clone()).await.is(400);
            assert_eq!((got.text("error"), got.text("field")), ("invalid_request", field));
            assert!(got.text("message").contains(shown), "{}", got.body);
        }
        let lines = crate::intents::batch::send(&api, format!("{body}\n")).await;
        assert_eq!((&lines[0]["status"], &lines[0]["field"]), (&json!(400), &json!(field)));
    }
    let peer = json!({ "destination": "crm.import ", "policy": "basic" });
    let got = api.post("/v1/propose", &api.agent, peer).await.is(400);
    assert_eq!(got.text("field"), "$.destination");
    // A label may contain any text.
    let label = json!({ "destination": "crm.import", "policy": "basic", "action": "“hello” " });
    api.post("/v1/intents", &api.agent, label).await.is(200);

    let agents = [
        (json!({ "name": "bot " }), "$.name"),
        (
            json!({ "name": "bot", "allowed_destinations": ["a", "b "] }),
            "$.allowed_destinations[1]",
        ),
        (json!({ "name": "bot", "allowed_policies": ["a\t"] }), "$.allowed_policies[0]"),
    ];
    for (body, field) in agents {
        let got = api.post("/v1/agents/register", &api.admin, body).await.is(400);
        assert_eq!(got.text("field"), field);
    }
    let freeze = json!({ "scope": "resource", "match": "crm.import ", "reason": "stop" });
    let got = api.put("/v1/freezes", &api.admin, freeze).await.is(400);
    assert_eq!(got.text("field"), "$.match");
}
