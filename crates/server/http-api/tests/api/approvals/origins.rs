//! What is recorded of how a decision came, `require_digest`, and requests for changes.

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use crate::support::{TestApi, bearer};

async fn policed(rule: &str) -> TestApi {
    let rules = format!("[{{require_approval: always}}, {rule}]");
    let gates = format!("gates: [{{name: g, resource: refund, policies: {rules}}}]");
    TestApi::policed(&[("gates", &gates)]).await
}

/// The path of a new held intent, and its detail.
async fn held(api: &TestApi, amount: usize) -> (String, Value) {
    let id = api.submit(json!({ "resource": "refund", "payload": { "amount": amount } })).await;
    let path = format!("/v1/intents/{id}");
    let detail = api.get(&path, &api.reviewer).await.is(200).body;
    (path, detail)
}

#[tokio::test]
async fn a_vote_records_its_channel_its_key_and_whether_it_named_the_digest() {
    let api = policed("{require_approvals: 1}").await;
    // The header, whether a link is used, whether the digest is named, and what is recorded.
    let cases = [
        ("", false, false, "api"),
        ("page", false, true, "page"),
        ("cli", false, true, "cli"),
        ("slack", false, true, "api"),
        ("page", true, true, "link"),
    ];
    for (row, (stated, by_link, names_digest, channel)) in cases.into_iter().enumerate() {
        let (path, detail) = held(&api, row).await;
        let link = api.post(&format!("{path}/approval-link"), &api.reviewer, json!({})).await;
        let (base, key) = if by_link { (link.text("path"), "") } else { (&*path, &*api.reviewer) };
        let body = json!({ "digest": names_digest.then_some(&detail["approval_digest"]) });
        let request = bearer(Request::post(format!("{base}/approve")), key)
            .header("Content-Type", "application/json")
            .header("Qgate-Channel", stated);
        api.send(request.body(Body::from(body.to_string()))).await.is(200);

        let vote = api.get(&path, &api.auditor).await.body["votes"][0].take();
        let id = detail["id"].as_str().unwrap();
        let search = format!("/v1/audit/entries?intent={id}&kind=approval_vote_recorded");
        let entry = api.get(&search, &api.auditor).await.body["entries"][0]["metadata"].take();
        for shown in [&vote, &entry] {
            assert_eq!(shown["channel"], channel, "{row}");
            assert_eq!(shown["named_digest"], names_digest, "{row}");
        }
        assert!(vote["key_id"].is_string() && vote["key_id"] == entry["key_id"], "{row}");
    }
}

#[tokio::test]
async fn policy_can_require_the_digest_of_approvals() {
    let api = policed("{require_digest: true}").await;
    let (path, detail) = held(&api, 1).await;
    let approve = format!("{path}/approve");
    let refused = api.post(&approve, &api.reviewer, json!({})).await.is(409);
    assert_eq!(refused.text("error"), "digest_required");
    let named = json!({ "digest": detail["approval_digest"] });
    api.post(&approve, &api.reviewer, named).await.is(200);
    let (other, _) = held(&api, 2).await;
    api.post(&format!("{other}/reject"), &api.reviewer, json!({})).await.is(200);
}

#[tokio::test]
async fn a_request_for_changes_needs_a_reason_and_shows_it_to_the_agent() {
    let api = policed("{require_approvals: 1}").await;
    for (row, way) in ["key", "link", "many"].into_iter().enumerate() {
        let (path, detail) = held(&api, row).await;
        let link = api.post(&format!("{path}/approval-link"), &api.reviewer, json!({})).await;
        let listed = json!([{ "id": detail["id"], "digest": detail["approval_digest"] }]);
        let (target, key, mut body) = match way {
            "key" => (format!("{path}/reject"), &*api.reviewer, json!({})),
            "link" => (format!("{}/reject", link.text("path")), "", json!({})),
            _ => {
                let body = json!({ "decision": "reject", "intents": listed });
                ("/v1/decisions".into(), &*api.reviewer, body)
            }
        };
        body["request_changes"] = true.into();
        api.post(&target, key, body.clone()).await.is(400);
        body["reason"] = "refund only shipping".into();
        api.post(&target, key, body).await.is(200);
        let seen = api.get(&path, &api.agent).await.body;
        assert_eq!(seen["phase"], "rejected", "{way}");
        assert_eq!(seen["changes_requested"], true, "{way}");
        assert_eq!(seen["block_reason"], "refund only shipping", "{way}");
    }
}
