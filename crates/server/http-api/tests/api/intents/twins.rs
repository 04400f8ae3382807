//! An intent with `metadata.http.twins` also gets the rules of those resources.

use serde_json::{Value, json};

use crate::support::{TestApi, TestResponse};

/// It covers the resource of [`mutation`], and allows it.
const OWN: &str = "{name: graphql, resource: graphql, policies: [{expires_after: 1h}]}";

async fn open(gates: &[&str]) -> TestApi {
    TestApi::policed(&[("git", &format!("gates: [{}]", gates.join(", ")))]).await
}

fn twin_gate(keys: &str) -> String {
    format!("{{name: merge, resource: pulls.merge, {keys}}}")
}

fn mutation(twins: &[&str]) -> Value {
    let payload = json!({ "query": "mutation { mergePullRequest { id } }" });
    json!({ "resource": "graphql", "payload": payload, "metadata": { "http": { "twins": twins } } })
}

async fn submit(api: &TestApi, body: Value) -> TestResponse {
    api.post("/v1/intents", &api.agent, body).await
}

async fn act(api: &TestApi, intent: &TestResponse, action: &str, key: &str) -> TestResponse {
    api.post(&format!("/v1/intents/{}/{action}", intent.text("intentId")), key, json!({})).await
}

#[tokio::test]
#[rustfmt::skip]
async fn the_rules_of_a_twin_apply_and_people_decide_what_cannot_be_evaluated() {
    let cases = [
        // the twin's gate, the phase, whether the intent can run after one approval
        ("policies: [{block_when: 'has(payload.query)'}]",                    "blocked", false),
        ("policies: [{require_approval: always}]",                            "held",    true),
        ("policies: [{require_approval: always}, {require_approvals: 2}]",    "held",    false),
        ("policies: [{block_when: payload.base == 'main'}]",                  "held",    true),
        ("policies: [{block_when: 'has(payload.force)'}]",                    "held",    true),
        ("when: has(payload.force), policies: [{require_approval: always}]",  "held",    true),
        ("policies: [{block_when: agent.name == 'nobody'}]",                  "allowed", true),
        ("when: payload.draft, policies: [{block_when: 'has(payload.query)'}]", "held",  true),
        ("policies: [{budgets: [{name: b, sum: payload.n, max: 1, within: 1h, over: block}]}]",
         "held", true),
        ("policies: [{budgets: [{name: b, sum: '2', max: 1, within: 1h, over: block}]}]",
         "blocked", false),
    ];
    for (keys, phase, can_run) in cases {
        let api = open(&[OWN, &twin_gate(keys)]).await;
        assert_eq!(submit(&api, mutation(&[])).await.text("phase"), "allowed", "{keys}");
        let intent = submit(&api, mutation(&["pulls.merge"])).await;
        assert_eq!(intent.text("phase"), phase, "{keys}");
        act(&api, &intent, "approve", &api.reviewer).await;
        let order = act(&api, &intent, "execute", &api.agent).await;
        assert_eq!(order.status == 201, can_run, "{keys}: {}", order.body);
    }
}

#[tokio::test]
async fn a_freeze_of_a_twin_stops_the_intent() {
    let api = open(&[OWN]).await;
    let freeze = json!({ "scope": "destination", "match": "pulls.merge", "reason": "release" });
    api.put("/v1/freezes", &api.reviewer, freeze).await.is(201);
    for (twin, error) in [("pulls.close", ""), ("pulls.merge", "frozen")] {
        let intent = submit(&api, mutation(&[twin])).await;
        assert_eq!(act(&api, &intent, "execute", &api.agent).await.text("error"), error);
    }
}

#[tokio::test]
async fn a_twin_never_covers_an_intent() {
    let twin = twin_gate("policies: [{expires_after: 1h}]");
    assert_eq!(
        submit(&open(&[&twin]).await, mutation(&["pulls.merge"])).await.text("phase"),
        "held"
    );

    // The same gate judges it before and after the change, but then only as that of its twin.
    let api = open(&[&twin.replace("pulls.merge", "[graphql, pulls.merge]")]).await;
    let intent = submit(&api, mutation(&["pulls.merge"])).await;
    assert_eq!(intent.text("phase"), "allowed");
    let changed = json!({ "policies": { "git": format!("gates: [{twin}]") } });
    api.put("/v1/policies", &api.admin, changed).await.is(200);
    act(&api, &intent, "execute", &api.agent).await.is(409);
}

#[tokio::test]
async fn naming_its_own_resource_as_a_twin_does_not_make_a_block_approvable() {
    let api = open(&[&twin_gate("policies: [{block_when: payload.base == 'main'}]")]).await;
    let mut body = mutation(&["pulls.merge"]);
    body["resource"] = "pulls.merge".into();
    let intent = submit(&api, body).await;
    act(&api, &intent, "approve", &api.reviewer).await.is(409);
}

#[tokio::test]
async fn a_twin_does_not_hide_records() {
    for keys in [
        "records: labels, policies: [{expires_after: 1h}]",
        "policies: [{require_approval_over: {over: 9, records: labels}}]",
    ] {
        let api = open(&[OWN, &twin_gate(keys)]).await;
        let mut body = mutation(&["pulls.merge"]);
        body["payload"] =
            json!({ "records": vec![json!({ "id": 1 }); 5], "labels": [{ "id": 1 }] });
        body["recordCount"] = 1.into();
        assert_eq!(submit(&api, body).await.text("phase"), "held", "{keys}");
    }
}
