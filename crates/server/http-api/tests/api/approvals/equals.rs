//! Equal intents: listed in the response, and approved only once without confirmation.

use serde_json::json;

use crate::support::{BASIC, TestApi, basic};

#[tokio::test]
async fn the_second_of_equal_intents_is_not_approved_unseen() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let first = api.submit(basic(500)).await;
    let answer = api.post("/v1/intents", &api.agent, basic(500)).await.is(200);
    let second = answer.text("intentId").to_owned();
    assert_eq!(answer.body["equal_intents"][0]["id"], json!(first));
    let mut noted = basic(500);
    noted["metadata"] = json!({ "run": 2 });
    let noted = api.post("/v1/intents", &api.agent, noted).await.is(200);
    assert_eq!(noted.body["equal_intents"].as_array().map(Vec::len), Some(2));
    let other = api.post("/v1/intents", &api.agent, basic(501)).await.is(200);
    assert!(other.body.get("equal_intents").is_none(), "another count is another intent");
    let approve = |id: &str| format!("/v1/intents/{id}/approve");
    api.post(&approve(&first), &api.reviewer, json!({})).await.is(200);
    let refused = api.post(&approve(&second), &api.reviewer, json!({})).await.is(409);
    assert_eq!(refused.text("error"), "equal_intent_approved");
    assert_eq!(refused.text("equal_intent"), first);
    let wrong = api.post(&approve(&second), &api.reviewer, json!({ "repeat": "yes" })).await;
    assert_eq!(wrong.is(400).text("error"), "invalid_request");
    api.post(&approve(&second), &api.reviewer, json!({ "repeat": true })).await.is(200);
}

#[tokio::test]
async fn equal_intents_are_found_behind_many_others_and_with_numbers_in_any_spelling() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let paying = |amount: &str| {
        let mut body = basic(500);
        body["payload"] = serde_json::from_str(&format!("{{\"amount\":{amount}}}")).unwrap();
        body
    };
    let many_others = || async {
        for _ in 0..110 {
            api.submit(basic(1)).await;
        }
    };
    let first = api.submit(paying("5")).await;
    many_others().await;
    let other = api.post("/v1/intents", &api.agent, paying("50")).await.is(200);
    assert!(other.body.get("equal_intents").is_none(), "{}", other.body);
    let answer = api.post("/v1/intents", &api.agent, paying("5.0")).await.is(200);
    assert_eq!(answer.body["equal_intents"][0]["id"], json!(first));
    let approve = |id: &str| format!("/v1/intents/{id}/approve");
    api.post(&approve(&first), &api.reviewer, json!({})).await.is(200);
    many_others().await;
    let refused = api.post(&approve(answer.text("intentId")), &api.reviewer, json!({})).await;
    assert_eq!(refused.is(409).text("equal_intent"), first);
}

#[tokio::test]
async fn a_revision_or_an_erasure_changes_which_intents_are_equal() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let paying = |amount: u32| {
        let mut body = basic(500);
        body["payload"] = json!({ "amount": amount });
        body
    };
    let (one, other) = (api.submit(paying(5)).await, api.submit(paying(6)).await);
    let show = async |id: &str| api.get(&format!("/v1/intents/{id}"), &api.reviewer).await.body;
    let equal = async || {
        let both = [show(&one).await, show(&other).await];
        both.map(|shown| shown["equal_intents"].as_array().unwrap().len())
    };
    let revise = async |amount: u32| {
        let digest = show(&other).await["approval_digest"].take();
        let body = json!({ "payload": { "amount": amount }, "digest": digest });
        api.post(&format!("/v1/intents/{other}/revise"), &api.reviewer, body).await.is(200);
    };
    assert_eq!(equal().await, [0, 0]);
    for (amount, expected) in [(5, [1, 1]), (7, [0, 0]), (5, [1, 1])] {
        revise(amount).await;
        assert_eq!(equal().await, expected, "{amount}");
    }
    let seen = json!({ "digest": show(&other).await["approval_digest"] });
    api.post(&format!("/v1/intents/{other}/reject"), &api.reviewer, seen).await.is(200);
    assert_eq!(equal().await, [1, 1]);
    let why = json!({ "reason": "erasure request" });
    api.post(&format!("/v1/intents/{other}/redact"), &api.admin, why).await.is(200);
    assert_eq!(equal().await, [0, 0]);
}

#[tokio::test]
async fn json_in_a_text_is_equal_by_its_numbers_in_the_answer_and_in_the_queue() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let mut last = json!(null);
    for text in ["{ \"amount\": 5 }", "{ \"amount\": \"5.0\" }", "{ \"amount\": 5.0 }"] {
        let mut body = basic(500);
        body["payload"] = text.into();
        last = api.post("/v1/intents", &api.agent, body).await.is(200).body;
    }
    assert_eq!(last["equal_intents"].as_array().map(Vec::len), Some(1));
    let queue = api.get("/v1/queue/intents", &api.reviewer).await.is(200).body;
    assert_eq!(queue["intents"][2]["repeats"], last["equal_intents"][0]["id"]);
}

#[tokio::test]
async fn the_search_covers_the_newest_200_held_as_others_come_and_go() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let first = api.submit(basic(500)).await;
    // It is none of the agent's newest any more, so it is found only among the held ones.
    for _ in 0..100 {
        api.submit(basic(1)).await;
    }
    let second = api.submit(basic(500)).await;
    let is_found = async || {
        let shown = api.get(&format!("/v1/intents/{second}"), &api.agent).await.is(200);
        shown.body["equal_intents"][0]["id"] == json!(first)
    };
    let mut others = Vec::new();
    for count in 1_000..1_198 {
        others.push(api.submit(basic(count)).await);
    }
    assert!(is_found().await, "it is the 200th");
    others.push(api.submit(basic(2_000)).await);
    assert!(!is_found().await, "it is the 201st");
    api.post(&format!("/v1/intents/{}/reject", others[7]), &api.reviewer, json!({})).await.is(200);
    assert!(is_found().await, "it is the 200th again");
    api.submit(basic(2_001)).await;
    // More leaves than a search catches up with.
    api.post(&format!("/v1/intents/{}/reject", others[8]), &api.reviewer, json!({})).await.is(200);
    for _ in 0..510 {
        api.submit(basic(1)).await;
    }
    assert!(is_found().await, "after a new scan");
}

#[tokio::test]
async fn a_revision_counts_also_behind_more_than_a_search_catches_up_with() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let paying = |amount: u32| {
        let mut body = basic(500);
        body["payload"] = json!({ "amount": amount });
        body
    };
    let mut held = Vec::new();
    for amount in 0..=101 {
        held.push(api.post("/v1/intents", &api.agent, paying(amount)).await.is(200));
    }
    for (one, amount) in held[1..].iter().zip((0..=100).rev()) {
        let path = format!("/v1/intents/{}/revise", one.text("intentId"));
        let payload = json!({ "amount": amount * 1_000 });
        let body = json!({ "payload": payload, "digest": one.text("approval_digest") });
        api.post(&path, &api.reviewer, body).await.is(200);
    }
    let first = api.get(&format!("/v1/intents/{}", held[0].text("intentId")), &api.agent).await;
    assert_eq!(first.body["equal_intents"][0]["id"], held[101].text("intentId"));
}
