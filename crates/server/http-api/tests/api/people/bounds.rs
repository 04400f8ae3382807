//! What a standing approval covers: its operations, its condition and its total. Rejections that
//! are remembered.

use super::*;
use crate::old_rows::applied_at;

const HOLD_ALL: &str = "\
lists: {vendors: [acme]}
gates: [{name: all, resource: '*', policies: [{require_approval: always}]}]";

const STANDING: &str = "/v1/standing-approvals";

async fn open() -> TestApi {
    TestApi::policed(&[("all", HOLD_ALL)]).await
}

async fn submit(api: &TestApi, payload: &Value) -> TestResponse {
    api.post("/v1/intents", &api.agent, json!({ "resource": "tool", "payload": payload }))
        .await
        .is(200)
}

/// Asks for a standing approval like a new intent with this payload.
async fn standing(api: &TestApi, sample: &Value, mut body: Value) -> TestResponse {
    let like = submit(api, sample).await;
    body["like"] = like.text("intentId").into();
    body["digest"] = like.text("approval_digest").into();
    body["max_intents"] = 99.into();
    body["until"] = (api.log.leader_ms() + 3_600_000).into();
    api.post(STANDING, &api.reviewer, body).await
}

async fn reject(api: &TestApi, id: &str) {
    let path = format!("/v1/intents/{id}/reject");
    api.post(&path, &api.reviewer, json!({ "reason": "fraud" })).await.is(200);
}

async fn redact(api: &TestApi, id: &str) {
    let path = format!("/v1/intents/{id}/redact");
    api.post(&path, &api.admin, json!({ "reason": "asked" })).await.is(200);
}

#[tokio::test]
async fn a_vote_for_a_standing_approval_records_how_it_came() {
    let api = open().await;
    let mut created = standing(&api, &json!({ "amount": 1 }), json!({})).await.is(201).body;
    let search = "/v1/audit/entries?kind=standing_approval_approved";
    let entry = api.get(search, &api.auditor).await.body["entries"][0]["metadata"].take();
    for shown in [created["approved_by"][0].take(), entry] {
        assert_eq!((&shown["channel"], &shown["named_digest"]), (&json!("api"), &json!(true)));
        assert!(shown["key_id"].is_string(), "{shown}");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn another_operation_is_neither_covered_nor_in_the_same_kind() {
    let cases = [
        ("sql", "DELETE FROM tmp_import WHERE id = 1", "DELETE FROM invoices WHERE id = 1"),
        ("query", "mutation { tag(id: 1) { id } }", "mutation { erase(id: 1) { id } }"),
        ("command", "git status", "git push"),
        ("method", "GET", "PUT"),
    ];
    for (field, sample, other) in cases {
        let api = open().await;
        standing(&api, &json!({ field: sample }), json!({})).await.is(201);
        for (text, phase) in [(sample, "allowed"), (other, "held")] {
            assert_eq!(submit(&api, &json!({ field: text })).await.text("phase"), phase, "{text}");
        }
        let queue = api.get("/v1/queue", &api.reviewer).await.body;
        let [one, other] = list(&queue, "groups") else { panic!("{queue}") };
        assert_ne!(one["operations"], other["operations"]);
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn a_condition_covers_only_what_is_true_for_every_record() {
    let one = |amount: Value| json!({ "vendor": "acme", "amount": amount });
    let many = |amounts: [u64; 2]| json!({ "refunds": amounts.map(|amount| one(amount.into())) });
    let cases = [
        ("record.amount <= 600", one(json!(600)), "allowed"),
        ("record.amount <= 600", one(json!(600.01)), "held"),
        ("record.amount <= 600", one(json!("5")), "held"),
        ("record.amount <= 600", one(json!(null)), "held"),
        ("record.amount <= 600", many([600, 600]), "allowed"),
        ("record.amount <= 600", many([1, 601]), "held"),
        ("record.missing <= 600", one(json!(1)), "held"),
        ("record.amount", one(json!(1)), "held"),
        ("!has(record.amount)", json!({ "refund": { "amount": 1 }, "note": "" }), "held"),
        ("payload.vendor in lists.vendors && agent.name != ''", one(json!(1)), "allowed"),
        ("shell.all(c, c.program == 'ls')", one(json!(1)), "held"),
    ];
    for (condition, payload, phase) in cases {
        let api = open().await;
        let made = standing(&api, &payload, json!({ "where": condition })).await.is(201);
        assert_eq!(made.text("where"), condition);
        assert_eq!(submit(&api, &payload).await.text("phase"), phase, "{condition}: {payload}");
    }
}

#[tokio::test]
async fn a_standing_approval_of_level_16_still_covers_only_its_own_condition() {
    let gates = "gates: [{name: all, resource: tool, policies: [
        {require_approval_when: payload.amount > 100},
        {require_approval_when: payload.amount < 0}]}]";
    let (api, sample) = (TestApi::policed(&[("all", gates)]).await, json!({ "amount": 200 }));
    let given = applied_at(&api, 16, standing(&api, &sample, json!({}))).await.is(201);

    let covered = submit(&api, &json!({ "amount": 300 })).await;
    assert_eq!(covered.body["standingApprovalId"], given.body["id"]);
    assert_eq!(submit(&api, &json!({ "amount": -1 })).await.text("phase"), "held");
}

#[tokio::test]
async fn an_error_in_one_condition_leaves_other_standing_approvals_alone() {
    let (api, payload) = (open().await, json!({ "amount": 5 }));
    standing(&api, &payload, json!({ "where": "record.missing > 1" })).await.is(201);
    let second = standing(&api, &payload, json!({ "where": "record.amount > 1" })).await.is(201);
    assert_eq!(submit(&api, &payload).await.body["standingApprovalId"], second.body["id"]);
}

#[tokio::test]
async fn a_total_is_exact_and_unknown_or_negative_amounts_are_not_covered() {
    let (api, total) = (open().await, json!({ "sum": "record.amount", "max": 1000.3 }));
    let refunds = |amounts: Value| {
        let all = amounts.as_array().unwrap().iter().map(|one| json!({ "id": 1, "amount": one }));
        json!({ "refunds": all.collect::<Value>() })
    };
    standing(&api, &refunds(json!([1])), json!({ "total": total })).await.is(201);
    let cases = [
        (json!([300, 300.1]), "allowed"),
        (json!([400, 0.21]), "held"),
        (json!([-500]), "held"),
        (json!([1, "many"]), "held"),
        (json!(["400.20"]), "allowed"),
        (json!([0]), "held"),
    ];
    for (amounts, phase) in cases {
        assert_eq!(submit(&api, &refunds(amounts.clone())).await.text("phase"), phase, "{amounts}");
    }
    let stored = api.get(STANDING, &api.auditor).await.body["standing_approvals"][0].take();
    assert_eq!(
        stored["total"],
        json!({ "sum": "record.amount", "max": "1000.3", "used": "1000.3" })
    );
    assert_eq!(stored["state"], "used_up");
}

#[tokio::test]
async fn bounds_cannot_name_a_field_that_the_schema_forbids() {
    let policy = format!(
        "{HOLD_ALL}
resources:
  tool:
    schema:
      additionalProperties: false
      properties: {{cents: {{type: integer}}, extra: {{properties: {{note: {{}}}}}}}}"
    );
    let api = TestApi::policed(&[("all", policy.as_str())]).await;
    for (bounds, status) in [
        (json!({ "where": "!has(payload.cent)" }), 400),
        (json!({ "total": { "sum": "payload.total", "max": 5 } }), 400),
        (json!({ "where": "payload.cents < 5 && !has(payload.extra.notes)" }), 201),
    ] {
        standing(&api, &json!({ "cents": 1 }), bounds).await.is(status);
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn invalid_bounds_are_refused() {
    let api = open().await;
    let cases = [
        ("where", json!("")),
        ("where", json!(true)),
        ("where", json!("recrod.amount < 1")),
        ("where", json!("lists.unknown == []")),
        ("total", json!(5)),
        ("total", json!({ "sum": "record.amount" })),
        ("total", json!({ "sum": "record.", "max": 5 })),
        ("total", json!({ "sum": "record.amount", "max": 0 })),
        ("total", json!({ "sum": "record.amount", "max": -1 })),
        ("total", json!({ "sum": "record.amount", "max": 5, "per": "record.id" })),
    ];
    for (name, value) in cases {
        let refused = standing(&api, &json!({ "amount": 1 }), json!({ name: value })).await.is(400);
        assert_eq!(refused.text("field"), format!("$.{name}"), "{value}");
    }
}

#[tokio::test]
async fn the_audit_log_has_the_bounds_until_the_sample_is_erased() {
    let api = open().await;
    let bounds = json!({ "where": "record.to == 'zoe'", "total": { "sum": "record.n", "max": 9 } });
    let made = standing(&api, &json!({ "to": "zoe", "n": 1 }), bounds).await.is(201);
    let entry = async || {
        let path = "/v1/audit/entries?kind=standing_approval_bounded";
        api.get(path, &api.auditor).await.is(200).body["entries"][0].take()
    };
    let before = entry().await;
    assert_eq!(before["reason"], "where: record.to == 'zoe'\nsum: record.n");
    assert_eq!(before["metadata"]["max_total"], "9");
    reject(&api, made.text("like")).await;
    redact(&api, made.text("like")).await;
    assert!(!entry().await.to_string().contains("zoe"));
}

#[tokio::test]
async fn an_equal_request_names_the_rejection_and_is_not_covered() {
    let (api, payload) = (open().await, json!({ "customer": "c1", "amount": 600 }));
    let rejected = standing(&api, &payload, json!({})).await.is(201).text("like").to_owned();
    reject(&api, &rejected).await;
    let cases = [
        (json!({ "payload": payload }), true),
        (json!({ "payload": payload, "idempotency_key": "k", "metadata": { "run": 2 } }), true),
        (json!({ "payload": { "amount": 600.0, "customer": "c1" } }), true),
        (json!({ "payload": { "customer": "c1", "amount": 601 } }), false),
        (json!({ "payload": payload, "resource": "other" }), false),
    ];
    for (mut request, is_equal) in cases {
        request["resource"] = request.get("resource").cloned().unwrap_or("tool".into());
        let answer = api.post("/v1/intents", &api.agent, request.clone()).await.is(200);
        let path = format!("/v1/intents/{}", answer.text("intentId"));
        let earlier = &answer.body["rejected_before"];
        assert_eq!(*earlier, api.get(&path, &api.reviewer).await.body["rejected_before"]);
        assert_eq!(earlier["intent"] == rejected, is_equal, "{request}");
        if is_equal {
            assert_eq!((answer.text("phase"), &earlier["reason"]), ("held", &json!("fraud")));
        }
    }
    let own = api.get(&format!("/v1/intents/{rejected}"), &api.reviewer).await;
    assert_eq!(own.body.get("rejected_before"), None);
    redact(&api, &rejected).await;
    assert_eq!(submit(&api, &payload).await.text("phase"), "allowed");
}

#[tokio::test]
async fn a_decision_on_many_can_refuse_what_was_rejected_before() {
    let (api, payload) = (open().await, json!({ "amount": 600 }));
    let waiting = submit(&api, &payload).await.text("intentId").to_owned();
    let marked = async || {
        let mut queue = api.get("/v1/queue/intents", &api.reviewer).await.body;
        queue["intents"][0]["rejected_before"].take()
    };
    assert_eq!(marked().await, Value::Null);
    let rejected = submit(&api, &payload).await.text("intentId").to_owned();
    reject(&api, &rejected).await;
    assert_eq!(marked().await, rejected);
    let link =
        api.get(&format!("/v1/intents/{waiting}/approval-link"), &api.reviewer).await.is(200);
    let shown = api
        .get(&format!("/v1/approval-links/{}", link.text("approvalLinkToken")), "")
        .await
        .is(200);
    assert_eq!(shown.body["rejected_before"]["intent"], rejected);
    let mut listed = [seen(&api, &waiting).await];
    listed[0]["despite_rejection"] = false.into();
    let refused = decide(&api, "approve", &listed).await.is(409);
    assert_eq!(refused.body["changed"][0]["code"], "rejected_before");
    listed[0]["despite_rejection"] = true.into();
    decide(&api, "approve", &listed).await.is(200);

    // A program that does not know the member is answered as it always was.
    let again = submit(&api, &payload).await;
    assert_eq!(again.body["rejected_before"]["intent"], rejected);
    let mut listed = [seen(&api, again.text("intentId")).await];
    listed[0]["repeat"] = true.into();
    decide(&api, "approve", &listed).await.is(200);
}

#[tokio::test]
async fn an_intent_and_its_kind_say_whether_a_standing_approval_can_cover_them() {
    let held_by = |rule: &str| format!("gates: [{{name: all, resource: '*', policies: [{rule}]}}]");
    let always = "{require_approval: always}";
    for (rule, payload, expected) in [
        (always, json!({ "amount": 1 }), true),
        (always, json!({ "sql": "DELETE FROM customers" }), false),
        (always, json!([[1, 20], [2, 30], [3, 40]]), false),
        ("{require_approval_when: record.missing > 1}", json!({ "amount": 1 }), false),
    ] {
        let api = TestApi::policed(&[("all", &held_by(rule))]).await;
        let created = standing(&api, &payload, json!({})).await;
        let group = api.get("/v1/queue", &api.reviewer).await.body["groups"][0].take();
        let path = format!("/v1/intents/{}", group["sample"][0]["id"].as_str().unwrap());
        let intent = api.get(&path, &api.reviewer).await.body;
        assert_eq!(
            json!([created.status == 201, group["is_coverable"], intent["is_coverable"]]),
            json!([expected, expected, expected]),
            "{rule} {payload}"
        );
    }
}

#[tokio::test]
async fn no_standing_approval_is_offered_once_the_rules_of_an_intent_have_changed() {
    let api = open().await;
    let held = submit(&api, &json!({ "amount": 1 })).await;
    let path = format!("/v1/intents/{}", held.text("intentId"));
    for (policy, expected) in [
        (HOLD_ALL.replace("acme", "another"), true),
        (HOLD_ALL.replace("require_approval: always", "require_approval_over: 0"), false),
    ] {
        api.put("/v1/policies", &api.admin, json!({ "policies": { "all": policy } })).await.is(200);
        let group = api.get("/v1/queue", &api.reviewer).await.body["groups"][0].take();
        let intent = api.get(&path, &api.reviewer).await.body;
        assert_eq!(
            json!([group["is_coverable"], intent["is_coverable"]]),
            json!([expected, expected]),
            "{policy}"
        );
    }
}

#[tokio::test]
async fn the_first_queue_of_a_node_knows_earlier_rejections() {
    // With more rejections than held intents, each intent is looked up.
    for rejections in [1, 3] {
        let api = open().await;
        let mut rejected = String::new();
        for amount in (1..=rejections).rev() {
            rejected = submit(&api, &json!({ "amount": amount })).await.text("intentId").into();
            reject(&api, &rejected).await;
        }
        submit(&api, &json!({ "amount": 1.0 })).await;
        submit(&api, &json!({ "amount": 9 })).await;
        let queue = api.get("/v1/queue/intents?sort=smallest:amount", &api.reviewer).await.body;
        let found = list(&queue, "intents").iter().map(|one| one["rejected_before"].clone());
        assert_eq!(found.collect::<Value>(), json!([rejected, null]), "{rejections}");
    }
}
