//! Approve, reject, cancel: authorization, order of checks, and messages.

use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, basic};

/// Two approvals above ten records.
const TWO: &str = "destinations: [crm.import]\nauto_approve_under: 10\nrequire_approvals: 2\n";

async fn api() -> TestApi {
    TestApi::policed(&[("basic", BASIC), ("two", TWO)]).await
}

#[tokio::test]
async fn an_approval_allows_and_a_second_one_is_told_so() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}/approve");
    let yes = api.post(&path, &api.reviewer, json!({})).await.is(200);
    assert_eq!(yes.text("status"), "approved");
    assert_eq!(yes.text("approvalState"), "answered");
    assert_eq!(yes.text("intentId"), id);
    assert_eq!(yes.body["autoDeliver"], false);
    assert_eq!(yes.body["gate_exec"], false);
    assert_eq!(yes.body["approvalEvidence"]["decision"], "APPROVE");
    assert!(yes.body.get("deliveryToken").is_none());
    let again = api.post("/v1/approve", &api.reviewer, json!({ "proposalId": id })).await.is(200);
    assert_eq!(again.body["approvedAt"], yes.body["approvedAt"]);
    assert!(again.body.get("approvalEvidence").is_none());
}

#[tokio::test]
async fn votes_add_up_and_count_people_not_requests() {
    let api = api().await;
    let (_, other) = api.register("rob", "reviewer").await;
    let mut body = basic(500);
    body["policy"] = json!("two");
    let id = api.submit(body).await;
    let path = format!("/v1/intents/{id}/approve");
    for _ in 0..2 {
        let vote = api.post(&path, &api.reviewer, json!({})).await.is(200);
        assert_eq!(vote.text("status"), "pending_approval");
        assert_eq!(vote.text("approvalState"), "waiting_input");
        assert_eq!((&vote.body["votes"], &vote.body["requiredApprovals"]), (&json!(1), &json!(2)));
        assert_eq!(vote.body["votedBy"], json!(["rita"]));
    }
    let yes = api.post(&path, &other, json!({})).await.is(200);
    assert_eq!(yes.text("status"), "approved");
}

#[tokio::test]
async fn a_rejection_ends_it_with_the_persons_words() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    let no = json!({ "proposalId": id, "reason": "bad data" });
    let no = api.post("/v1/reject", &api.reviewer, no).await.is(200);
    assert_eq!((no.text("status"), no.text("phase")), ("blocked", "rejected"));
    assert_eq!((no.text("approvalState"), no.text("reason")), ("answered", "bad data"));
    let read = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_eq!(read.text("block_reason"), "bad data");
    assert_eq!(read.text("status"), "blocked");

    let id = api.submit(basic(500)).await;
    let no = api.post(&format!("/v1/intents/{id}/reject"), &api.reviewer, json!({})).await.is(200);
    assert!(no.body.get("reason").is_none());
    let read = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_eq!(read.text("block_reason"), "Rejected by reviewer");
}

#[tokio::test]
async fn a_cancellation_is_its_own_end() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}/cancel-approval");
    let got = api.post(&path, &api.reviewer, json!({})).await.is(200);
    assert_eq!((got.text("status"), got.text("phase")), ("blocked", "cancelled"));
    assert_eq!(got.text("approvalState"), "cancelled");
    assert_eq!(got.body.get("reason"), Some(&Value::Null));
    let again = api.post(&path, &api.reviewer, json!({})).await.is(409);
    assert_eq!(again.text("error"), "cannot_cancel");
    assert_eq!(again.text("approvalState"), "cancelled");
    let none = api.post("/v1/intents/int_00/cancel-approval", &api.reviewer, json!({})).await;
    assert_eq!(none.is(404).text("error"), "Intent not found");
}

#[tokio::test]
async fn an_intent_is_withdrawn_by_its_agent_or_who_decides() {
    let api = api().await;
    let (_, stranger) = api.register("stranger", "agent").await;
    for key in [&api.agent, &api.reviewer] {
        for approved in [false, true] {
            let id = api.submit(basic(500)).await;
            let at = |verb: &str| format!("/v1/intents/{id}/{verb}");
            if approved {
                api.post(&at("approve"), &api.reviewer, json!({})).await.is(200);
            }
            for other in [&stranger, &api.auditor] {
                let got = api.post(&at("cancel"), other, json!({})).await.is(403);
                assert_eq!(got.text("error"), "forbidden");
            }
            let got = api.post(&at("cancel"), key, json!({ "reason": "late" })).await.is(200);
            assert_eq!((got.text("status"), got.text("phase")), ("blocked", "cancelled"));
            assert_eq!((got.text("approvalState"), got.text("reason")), ("cancelled", "late"));
            let again = api.post(&at("cancel"), key, json!({})).await.is(409);
            assert_eq!((again.text("error"), again.text("phase")), ("cannot_cancel", "cancelled"));
            let read = api.get(&at("")[..at("").len() - 1], key).await.is(200);
            assert_eq!(read.body["approved_at"].is_string(), approved);
            let trail = read.body["auditTrail"].as_array().unwrap();
            let last = &trail[trail.len() - 1];
            let kind = if approved { "cancelled" } else { "approval_cancelled" };
            assert_eq!(
                (&last["event_type"], &last["metadata"]["reason"]),
                (&json!(kind), &json!("late"))
            );
            let run = api.post(&at("execute"), &api.agent, json!({})).await.is(409);
            assert_eq!(run.text("phase"), "cancelled");
        }
    }
    let none = api.post("/v1/intents/int_00/cancel", &api.reviewer, json!({})).await.is(404);
    assert_eq!(none.text("error"), "Intent not found");
}

#[tokio::test]
async fn what_a_stopped_agent_asked_for_is_shown_as_held_back() {
    let api = api().await;
    let (agent, key) = api.register("bot", "agent").await;
    let id = api.post("/v1/intents", &key, basic(500)).await.is(200).text("intentId").to_owned();
    let shown = format!("/v1/intents/{id}");
    let cases = [
        ("suspend", json!("submitter_suspended")),
        ("resume", Value::Null),
        ("revoke", json!("submitter_revoked")),
    ];
    for (verb, held_back) in cases {
        api.post(&format!("/v1/agents/{agent}/{verb}"), &api.admin, json!({})).await.is(200);
        let read = api.get(&shown, &api.reviewer).await.is(200);
        assert_eq!(read.body["held_back"], held_back, "{verb}");
    }
    let refused = api.post(&format!("{shown}/approve"), &api.reviewer, json!({})).await.is(409);
    assert_eq!(refused.text("error"), "submitter_inactive");
    assert_eq!(refused.text("agent_status"), "revoked");
    api.post(&format!("{shown}/cancel"), &api.reviewer, json!({})).await.is(200);
    let read = api.get(&shown, &api.reviewer).await.is(200);
    assert_eq!(read.body["held_back"], Value::Null, "it is over");
}

#[tokio::test]
async fn a_decision_that_comes_too_late_says_what_happened() {
    let api = api().await;
    let ended = |verb: &'static str| {
        let api = &api;
        async move {
            let id = api.submit(basic(500)).await;
            api.post(&format!("/v1/intents/{id}/{verb}"), &api.reviewer, json!({})).await.is(200);
            id
        }
    };
    let (approved, rejected) = (ended("approve").await, ended("reject").await);
    let cancelled = ended("cancel-approval").await;
    let blocked = api
        .submit(json!({ "destination": "elsewhere", "policy": "basic", "recordCount": 1 }))
        .await;
    let cases = [
        (&rejected, "approve", 409, "Cannot approve a blocked proposal", "already_answered"),
        (&cancelled, "approve", 409, "Cannot approve a blocked proposal", "approval_cancelled"),
        (&blocked, "approve", 409, "Cannot approve a blocked proposal", "policy_blocks"),
        (
            &rejected,
            "reject",
            409,
            "Cannot reject proposal with status: blocked",
            "already_answered",
        ),
        (&approved, "reject", 409, "already_answered", ""),
        (&approved, "cancel-approval", 409, "cannot_cancel", "already_answered"),
    ];
    for (id, verb, status, error, code) in cases {
        let path = format!("/v1/intents/{id}/{verb}");
        let got = api.post(&path, &api.reviewer, json!({})).await.is(status);
        assert_eq!((got.text("error"), got.text("code")), (error, code), "{verb}");
        assert!(!got.header("gate-index").is_empty());
    }
    let got = api.post(&format!("/v1/intents/{approved}/reject"), &api.reviewer, json!({})).await;
    assert_eq!(got.text("decision"), "APPROVE");
}

#[tokio::test]
async fn after_its_time_an_intent_can_only_expire() {
    let api = api().await;
    let mut body = basic(500);
    body["expiresIn"] = json!("60s");
    let id = api.submit(body).await;
    api.log.advance_ms(60_000);
    let path = format!("/v1/intents/{id}/approve");
    let late = api.post(&path, &api.reviewer, json!({})).await.is(410);
    assert_eq!(late.text("error"), "Proposal has expired");
    let later = api.post(&path, &api.reviewer, json!({})).await.is(410);
    assert_eq!(later.text("error"), "approval_expired");
    let reject = format!("/v1/intents/{id}/reject");
    let reject = api.post(&reject, &api.reviewer, json!({})).await.is(409);
    assert_eq!(reject.text("error"), "Cannot reject proposal with status: expired");
    let read = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_eq!((read.text("status"), read.text("approval_state")), ("expired", "expired"));
}

#[tokio::test]
async fn only_a_reviewer_who_did_not_ask_decides() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    for verb in ["approve", "reject", "cancel-approval"] {
        for key in [&api.agent, &api.auditor] {
            let path = format!("/v1/intents/{id}/{verb}");
            let got = api.post(&path, key, json!({})).await.is(403);
            assert_eq!(got.text("error"), "forbidden");
            assert_eq!(got.text("message"), "Reviewer API key required for approvals");
        }
    }
    let mut body = basic(500);
    body["payload"] = json!("asked by the admin");
    let own = api.post("/v1/intents", &api.admin, body).await.is(200);
    let path = format!("/v1/intents/{}/approve", own.text("intentId"));
    let got = api.post(&path, &api.admin, json!({})).await.is(403);
    assert_eq!(got.text("error"), "self_approval");
}

#[tokio::test]
async fn a_decision_is_bound_to_what_was_shown() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    let shown = api.get(&format!("/v1/intents/{id}"), &api.reviewer).await;
    let digest = shown.text("approval_digest");
    let path = format!("/v1/intents/{id}/approve");
    for wrong in ["0".repeat(64), "nonsense".into()] {
        let got = api.post(&path, &api.reviewer, json!({ "digest": wrong })).await.is(409);
        assert_eq!(got.text("error"), "approval_digest_mismatch");
        assert_eq!(got.text("approval_digest"), digest);
        // Nothing has changed here: the message must not say so.
        let said = format!(
            "this is not the current digest: read {id} again, then decide on digest {digest}"
        );
        assert_eq!(got.text("message"), said);
    }
    let right = json!({ "digest": digest });
    api.post(&path, &api.reviewer, right).await.is(200);
}

#[tokio::test]
async fn a_stricter_policy_voids_votes_and_asks_for_the_new_digest() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    let stricter = format!("{BASIC}require_approvals: 2\n");
    let set = json!({ "policies": { "basic": stricter } });
    api.put("/v1/policies", &api.admin, set).await.is(200);
    let path = format!("/v1/intents/{id}/approve");
    let got = api.post(&path, &api.reviewer, json!({})).await.is(409);
    assert_eq!(got.text("error"), "policy_changed");
    let current = got.text("approval_digest").to_owned();
    let got = api.post(&path, &api.reviewer, json!({})).await.is(409);
    assert_eq!((got.text("error"), got.text("approval_digest")), ("digest_required", &*current));
    let vote = api.post(&path, &api.reviewer, json!({ "digest": current })).await.is(200);
    assert_eq!(vote.body["requiredApprovals"], 2);
}

#[tokio::test]
async fn what_names_no_intent_is_refused_in_the_usual_order() {
    let api = api().await;
    let unknown = "int_0000000000000001";
    let cases = [
        ("/v1/approve", json!({}), &api.agent, 403, "forbidden"),
        ("/v1/approve", json!({}), &api.reviewer, 400, "proposalId required"),
        ("/v1/approve", json!({ "proposalId": unknown }), &api.reviewer, 404, "Proposal not found"),
        ("/v1/reject", json!({ "proposalId": "x" }), &api.reviewer, 404, "Proposal not found"),
        ("/v1/approve", json!({ "proposalId": 7 }), &api.reviewer, 400, "invalid_request"),
    ];
    for (path, body, key, status, error) in cases {
        let got = api.post(path, key, body.clone()).await.is(status);
        assert_eq!(got.text("error"), error, "{path} {body}");
    }
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}/approve");
    let cases = [
        (json!({ "nonce": "non_1" }), 409, "replay_rejected"),
        (json!({ "on_behalf_of_principal": "p-1" }), 403, "delegation_not_found"),
        (json!({ "reason": 5 }), 400, "invalid_request"),
    ];
    for (body, status, error) in cases {
        let got = api.post(&path, &api.reviewer, body).await.is(status);
        assert_eq!(got.text("error"), error);
    }
}

#[tokio::test]
async fn null_counts_as_absent_in_every_decision() {
    let api = api().await;
    let nulls = json!({
        "reason": null, "digest": null, "decided_at": null, "principal_id": null,
        "on_behalf_of_principal": null, "proposalId": null, "intentId": null,
    });
    for verb in ["approve", "reject", "cancel-approval"] {
        let id = api.submit(basic(500)).await;
        let path = format!("/v1/intents/{id}/{verb}");
        api.post(&path, &api.reviewer, nulls.clone()).await.is(200);
    }
}

#[tokio::test]
async fn a_delegation_is_asked_for_last() {
    let api = api().await;
    let mut body = basic(500);
    body["expiresIn"] = json!("60s");
    let id = api.submit(body).await;
    let path = format!("/v1/intents/{id}/approve");
    let other = json!({ "on_behalf_of_principal": "cfo", "decided_at": 1 });
    let got = api.post(&path, &api.reviewer, other.clone()).await.is(409);
    assert_eq!(got.text("error"), "replay_rejected");
    api.log.advance_ms(60_000);
    let other = json!({ "on_behalf_of_principal": "cfo" });
    let got = api.post(&path, &api.reviewer, other.clone()).await.is(410);
    assert_eq!(got.text("error"), "Proposal has expired");
    let got = api.post(&path, &api.reviewer, other).await.is(410);
    assert_eq!(got.text("error"), "approval_expired");
}

#[tokio::test]
async fn a_misspelled_field_is_refused_so_that_no_digest_is_lost() {
    let api = api().await;
    let id = api.submit(basic(500)).await;
    for verb in ["approve", "reject", "cancel-approval"] {
        let path = format!("/v1/intents/{id}/{verb}");
        let got = api.post(&path, &api.reviewer, json!({ "digst": "x" })).await.is(400);
        assert_eq!((got.text("error"), got.text("field")), ("invalid_request", "$.digst"));
    }
    let known = json!({ "principal_id": "p", "decided_at": null, "reason": null });
    let path = format!("/v1/intents/{id}/approve");
    api.post(&path, &api.reviewer, known).await.is(200);
}
