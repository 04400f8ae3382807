//! Approval links over HTTP: authorization, content, and that each decides once.

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, basic};

const TWO: &str = "destinations: [crm.import]\nauto_approve_under: 10\nrequire_approvals: 2\n";

async fn api() -> TestApi {
    TestApi::policed(&[("basic", BASIC), ("two", TWO)]).await
}

/// The path of a reviewer's link.
async fn link(api: &TestApi, id: &str, key: &str) -> String {
    let got = api.get(&format!("/v1/intents/{id}/approval-link"), key).await.is(200);
    let token = got.text("approvalLinkToken");
    assert!(token.starts_with("alk_") && token.len() == 52, "{token}");
    assert_eq!(got.text("path"), format!("/v1/approval-links/{token}"));
    assert_eq!(got.text("page"), format!("/#/link/{token}"));
    got.text("path").to_owned()
}

#[tokio::test]
async fn a_reviewer_gets_one_link_and_nobody_else_any() {
    let api = api().await;
    let proposed = api.post("/v1/intents", &api.agent, basic(500)).await.is(200);
    assert_eq!(proposed.body["approvalLinkToken"], Value::Null);
    let id = proposed.text("intentId").to_owned();
    let path = format!("/v1/intents/{id}/approval-link");
    for key in [&api.agent, &api.auditor] {
        assert_eq!(api.get(&path, key).await.is(403).text("error"), "forbidden");
    }
    api.get(&path, "").await.is(401);
    let first = link(&api, &id, &api.reviewer).await;
    assert_eq!(link(&api, &id, &api.reviewer).await, first);
    let (_, other) = api.register("rob", "reviewer").await;
    assert_ne!(link(&api, &id, &other).await, first);
    let unknown = api.get("/v1/intents/int_00/approval-link", &api.reviewer).await.is(404);
    assert_eq!(unknown.text("error"), "Intent not found");
    let unknown = "/v1/intents/int_0000000000000001/approval-link";
    let unknown = api.get(unknown, &api.reviewer).await.is(404);
    assert_eq!(unknown.text("error"), "Intent not found");
    let own = api.post("/v1/intents", &api.admin, basic(501)).await.is(200);
    let own = format!("/v1/intents/{}/approval-link", own.text("intentId"));
    assert_eq!(api.get(&own, &api.admin).await.is(403).text("error"), "self_approval");
}

#[tokio::test]
async fn post_creates_a_link_and_neither_head_nor_a_prefetch_does() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}/approval-link");
    let intent = format!("/v1/intents/{id}");
    let has_link = async || api.get(&intent, &api.agent).await.body["has_approval_link"].take();
    for (method, name, value) in [
        ("HEAD", "accept", "*/*"),
        ("GET", "sec-purpose", "prefetch;prerender"),
        ("GET", "purpose", "prefetch"),
        ("GET", "x-moz", "prefetch"),
    ] {
        let request = Request::builder().method(method).uri(&path).header(name, value);
        let request = request.header("authorization", format!("Bearer {}", api.reviewer));
        api.send(request.body(Body::empty())).await.is(403);
        assert_eq!(has_link().await, false, "{method} {name}");
    }
    api.post(&path, &api.agent, json!({})).await.is(403);
    api.post(&path, &api.reviewer, json!({ "for": "rob" })).await.is(400);
    let made = api.post(&path, &api.reviewer, json!({})).await.is(200);
    assert_eq!(has_link().await, true);
    assert_eq!(made.text("path"), link(&api, &id, &api.reviewer).await);
}

#[tokio::test]
async fn a_link_shows_what_would_be_lost_and_the_payload_as_it_was_sent() {
    let api = api().await;
    let mut body = basic(500);
    let record = |id| json!({ "id": id, "set": { "phone": "" }, "before": { "phone": "555-77" } });
    body["payload"] = json!({ "records": [record("lead-1"), record("lead-2")] });
    let id = api.submit(body.clone()).await;
    let shown = api.get(&link(&api, &id, &api.reviewer).await, "").await.is(200).body;
    let phone = json!([{ "field": "phone", "changed": 2, "cleared": 2, "unfilled": 0 }]);
    assert_eq!(shown["summary"]["fields"], phone);
    assert_eq!(shown["preview"]["state"], "claimed");
    assert_eq!(shown["reasons"][0]["message"], shown["reason_detail"]);
    assert_eq!(shown["reviewer_name"], "rita");
    assert_eq!(shown["payload"], body["payload"]);
}

#[tokio::test]
async fn a_link_shows_what_it_decides_and_showing_decides_nothing() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    let link = link(&api, &id, &api.reviewer).await;
    for _ in 0..2 {
        let shown = api.get(&link, "").await.is(200);
        let token = link.rsplit('/').next().unwrap();
        let as_bearer = api.get("/v1/approval-links/-", token).await.is(200);
        assert_eq!(as_bearer.body, shown.body);
        api.get("/v1/approval-links/-", &api.reviewer).await.is(404);
        assert_eq!(shown.text("intentId"), id);
        assert_eq!(shown.text("approvalState"), "waiting_input");
        for name in ["messageId", "destination", "action", "policy", "riskLevel", "expiresAt"] {
            assert!(!shown.text(name).is_empty(), "{name}");
        }
        assert!(shown.body["riskScore"].is_number());
        assert_eq!(shown.body["estimated_records"], 500);
        let row = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
        assert_eq!(row.text("phase"), "held");
        for name in ["approval_digest", "reason_detail", "estimated_records"] {
            assert_eq!(row.body[name], shown.body[name], "{name}");
        }
        assert_eq!(row.body["has_approval_link"], true);
        assert_eq!(row.body["approval_link_expires_at"], row.body["expires_at"]);
        assert_eq!(row.body["approval_link_used_at"], Value::Null);
        assert!(!row.body.to_string().contains("alk_"), "no token for the agent");
    }
}

#[tokio::test]
async fn a_decision_through_a_link_is_the_reviewers_and_happens_once() {
    let api = api().await;
    for (verb, status) in [("approve", "approved"), ("reject", "blocked")] {
        let id = api.submit(basic(500)).await;
        let link = link(&api, &id, &api.reviewer).await;
        let digest = api.get(&link, "").await.is(200).text("approval_digest").to_owned();
        let wrong = json!({ "digest": "0".repeat(64) });
        let wrong = api.post(&format!("{link}/{verb}"), "", wrong).await.is(409);
        assert_eq!(wrong.text("error"), "approval_digest_mismatch");
        let nonce = api.get("/v1/nonce", &api.agent).await.is(200).text("nonce").to_owned();
        let body = json!({ "digest": digest, "reason": "seen on the phone", "nonce": nonce });
        let done = api.post(&format!("{link}/{verb}"), "", body.clone()).await.is(200);
        assert_eq!(done.text("status"), status);
        for verb in ["approve", "reject"] {
            let again = api.post(&format!("{link}/{verb}"), "", body.clone()).await.is(410);
            assert_eq!(again.text("error"), "link_already_used");
        }
        assert_eq!(api.get(&link, "").await.is(410).text("error"), "link_already_used");
        let row = api.get(&format!("/v1/intents/{id}"), &api.reviewer).await.is(200);
        assert_eq!(row.body["decided"]["name"], "approval_link");
        assert!(row.text("approval_link_used_at").ends_with('Z'));
        let list = api.get("/v1/intents?limit=1", &api.reviewer).await.is(200);
        assert!(list.body["intents"][0]["approval_link_used_at"].is_u64());
        let trail = api.get(&format!("/v1/audit/{id}"), &api.agent).await.is(200);
        assert!(!trail.body.to_string().contains("alk_"), "no token in the trail");
        let events = trail.body["events"].as_array().unwrap();
        let event = |kind: &str| events.iter().find(|event| event["event_type"] == kind).unwrap();
        assert_eq!(event("approval_link_issued")["actor"], "rita");
        let used = event("approval_link_used");
        assert_eq!(used["actor"], "approval_link");
        assert_eq!(used["metadata"]["issued_to"], row.body["decided"]["by"]);
        let kind = if verb == "approve" { "approved" } else { "rejected" };
        assert_eq!(event(kind)["actor"], "approval_link");
    }
}

#[tokio::test]
async fn the_reviewer_and_the_link_are_one_voter() {
    let api = api().await;
    let mut body = basic(500);
    body["policy"] = json!("two");
    let id = api.submit(body).await;
    let link = link(&api, &id, &api.reviewer).await;
    let vote = api.post(&format!("{link}/approve"), "", json!({})).await.is(200);
    assert_eq!(
        (&vote.body["votes"], &vote.body["votedBy"]),
        (&json!(1), &json!(["approval_link"]))
    );
    let path = format!("/v1/intents/{id}/approve");
    let vote = api.post(&path, &api.reviewer, json!({})).await.is(200);
    assert_eq!((vote.text("status"), &vote.body["votes"]), ("pending_approval", &json!(1)));
    let row = api.get(&format!("/v1/intents/{id}"), &api.reviewer).await.is(200);
    assert_eq!(row.body["votes"][0]["factor"], "link.single_use.v1");
}

#[tokio::test]
async fn a_link_that_is_no_good_says_which_way() {
    let api = api().await;
    for token in ["nonsense", "alk_", &format!("alk_{}", "0".repeat(48))] {
        for tail in ["", "/approve", "/reject"] {
            let path = format!("/v1/approval-links/{token}{tail}");
            let got = match tail {
                "" => api.get(&path, "").await,
                _ => api.post(&path, "", json!({})).await,
            };
            assert_eq!(got.is(404).text("error"), "invalid_link", "{path}");
        }
    }
    let id = api.submit(basic(500)).await;
    let (person, key) = api.register("rob", "reviewer").await;
    let theirs = link(&api, &id, &key).await;
    let suspend = format!("/v1/agents/{person}/suspend");
    api.post(&suspend, &api.admin, json!({})).await.is(200);
    assert_eq!(api.get(&theirs, "").await.is(403).text("error"), "agent_inactive");
    let got = api.post(&format!("{theirs}/approve"), "", json!({})).await.is(403);
    assert_eq!(got.text("error"), "agent_inactive");
    let mine = link(&api, &id, &api.reviewer).await;
    let got = api.post(&format!("{mine}/approve"), "", json!({ "reson": "x" })).await.is(400);
    assert_eq!(got.text("field"), "$.reson");
    let got = json!({ "on_behalf_of_principal": "cfo" });
    let got = api.post(&format!("{mine}/approve"), "", got).await.is(403);
    assert_eq!(got.text("error"), "delegation_not_found");
    api.log.advance_ms(3_600_000);
    api.tick().await;
    assert_eq!(api.get(&mine, "").await.is(410).text("error"), "link_expired");
    let got = api.post(&format!("{mine}/approve"), "", json!({})).await.is(410);
    assert_eq!(got.text("error"), "link_expired");
}

#[tokio::test]
async fn after_another_persons_decision_a_link_answers_as_the_key_would() {
    let api = api().await;
    let (approved, rejected) = (api.submit(basic(500)).await, api.submit(basic(501)).await);
    let links =
        [link(&api, &approved, &api.reviewer).await, link(&api, &rejected, &api.reviewer).await];
    let (_, other) = api.register("rob", "reviewer").await;
    api.post(&format!("/v1/intents/{approved}/approve"), &other, json!({})).await.is(200);
    api.post(&format!("/v1/intents/{rejected}/reject"), &other, json!({})).await.is(200);
    let late = api.post(&format!("{}/approve", links[0]), "", json!({})).await.is(200);
    assert_eq!(late.text("status"), "approved");
    let late = api.post(&format!("{}/reject", links[0]), "", json!({})).await.is(409);
    assert_eq!((late.text("error"), late.text("decision")), ("already_answered", "APPROVE"));
    let late = api.post(&format!("{}/approve", links[1]), "", json!({})).await.is(409);
    assert_eq!(late.text("error"), "Cannot approve a blocked proposal");
    let shown = api.get(&links[1], "").await.is(200);
    assert_eq!(shown.text("approvalState"), "answered");
}
