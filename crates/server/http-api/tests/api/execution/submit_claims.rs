//! A submit that claims its intent with `Gate-Claim`, or that refuses twins.

use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, basic};

const OWN: (&str, &str) = ("Gate-Claim", "nonce-of-the-first-process");
const OTHER: (&str, &str) = ("Gate-Claim", "nonce-of-the-other-process");
const KEY: (&str, &str) = ("Idempotency-Key", "call-1");

async fn api() -> TestApi {
    TestApi::policed(&[("basic", BASIC)]).await
}

async fn report(api: &TestApi, order: &Value, status: &str) {
    let path = format!("/v1/executions/{}/report", order["execution_id"].as_str().unwrap());
    let token = order["execution_token"].as_str().unwrap();
    api.post(&path, token, json!({ "status": status })).await.is(200);
}

#[tokio::test]
async fn only_the_nonce_that_claimed_gets_the_order_and_only_until_it_reports() {
    let mut call = basic(1);
    call["join"] = true.into();
    for status in ["succeeded", "in_doubt"] {
        let api = api().await;
        let first =
            api.submit_with(&api.agent, &[OWN, KEY, ("Gate-Lease", "30s")], &call).await.is(200);
        let order = &first.body["order"];
        assert_eq!(order["fence"].to_string(), first.header("gate-index"), "one log entry");
        assert!(order["payload"] == "hello" && order["lease_expires_at"].is_string(), "{order}");
        let repeats: [(&[_], _); 5] = [
            (&[OWN, KEY], Some(order)),
            (&[OWN], Some(order)),
            (&[OTHER, KEY], None),
            (&[OTHER], None),
            (&[KEY], None),
        ];
        for (headers, expected) in repeats {
            let again = api.submit_with(&api.agent, headers, &call).await.is(200);
            assert_eq!(again.text("intentId"), first.text("intentId"));
            assert_eq!(again.body.get("order"), expected, "{headers:?}");
        }
        report(&api, order, status).await;
        assert_eq!(
            api.submit_with(&api.agent, &[OWN, KEY], &call).await.body.get("order"),
            None,
            "{status}"
        );
    }
}

#[tokio::test]
async fn an_intent_that_may_not_start_or_that_the_gate_runs_is_not_claimed() {
    let mut forbidden = basic(1);
    forbidden["payload"] = "a guarantee".into();
    let freeze = ("/v1/freezes", json!({ "scope": "namespace", "reason": "an incident" }));
    let document = "{kind: http, execute: on_request, request: {url: 'https://crm.example/'}}";
    let destination = ("/v1/destinations", json!({ "destinations": { "crm.import": document } }));
    for (call, setting, phase) in [
        (basic(500), None, "held"),
        (forbidden, None, "blocked"),
        (basic(1), Some(freeze), "allowed"),
        (basic(1), Some(destination), "allowed"),
    ] {
        let api = api().await;
        if let Some((path, body)) = setting {
            let set = api.put(path, &api.admin, body).await;
            assert!(set.status < 300, "{}", set.body);
        }
        api.gate.take_over().await.unwrap();
        let answer = api.submit_with(&api.agent, &[OWN], &call).await.is(200);
        let intent = api.get(&format!("/v1/intents/{}", answer.text("intentId")), &api.agent).await;
        assert_eq!((intent.text("phase"), answer.body.get("order")), (phase, None));
    }
}

#[tokio::test]
async fn an_invalid_claim_is_refused() {
    let api = api().await;
    let cases: [(&[_], _); 4] = [
        (&[("Gate-Claim", "true")], "Gate-Claim"),
        (&[OWN, OTHER], "gate-claim"),
        (&[OWN, ("Gate-Lease", "1s")], "Gate-Lease"),
        (&[("Gate-Lease", "30s")], "Gate-Lease"),
    ];
    for (headers, field) in cases {
        assert_eq!(
            api.submit_with(&api.agent, headers, &basic(1)).await.is(400).text("field"),
            field
        );
    }
}

#[tokio::test]
async fn a_submit_is_refused_while_it_has_a_twin_and_its_key_stays_free() {
    let (api, path) = (api().await, "/v1/intents?twins=refuse");
    let call = |amount: Value, process: u8| {
        let mut call = basic(1);
        (call["payload"], call["join"]) = (json!({ "amount": amount }), true.into());
        call["metadata"] = json!({ "process": process });
        call
    };
    api.post(path, &api.agent, call(json!(6), 1)).await.is(200);
    let first = api.submit_with(&api.agent, &[OWN], &call(json!(5.0), 1)).await.is(200);
    let retry = call(json!(5), 2);
    let refused = api.post_once(path, &api.agent, "retry", &retry).await.is(409).body;
    assert_eq!(
        json!([refused["error"], refused["twins"], refused["complete"]]),
        json!(["twins_open", [first.text("intentId")], true])
    );
    report(&api, &first.body["order"], "succeeded").await;
    api.post_once(path, &api.agent, "retry", &retry).await.is(200);
    api.post("/v1/intents?twins=ignore", &api.agent, retry).await.is(400);
}
