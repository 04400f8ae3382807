//! The feed of an agent: its own phase changes, each once, by long poll and as events.

use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use futures::StreamExt as _;
use serde_json::{Value, json};
use tower::ServiceExt as _;

use crate::support::{BASIC, TestApi, basic, bearer};

async fn cursor(api: &TestApi) -> u64 {
    let now = api.get("/v1/changes", &api.agent).await.is(200).body;
    assert_eq!(now["changes"], json!([]));
    now["next"].as_u64().unwrap()
}

fn told(change: &Value) -> (String, String) {
    let text = |name: &str| change[name].as_str().unwrap().to_owned();
    (text("intent_id"), text("phase"))
}

#[tokio::test]
async fn pages_of_any_size_have_each_own_change_once() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let (start, other) = (cursor(&api).await, api.register("other", "agent").await.1);
    let (done, late) = (api.submit(basic(500)).await, api.submit(basic(501)).await);
    api.post("/v1/intents", &other, basic(5)).await.is(200);
    api.post(&format!("/v1/intents/{done}/approve"), &api.reviewer, json!({})).await.is(200);
    let execute = format!("/v1/intents/{done}/execute");
    let order = api.post(&execute, &api.agent, json!({})).await.is(201);
    let report = format!("/v1/executions/{}/report", order.text("execution_id"));
    api.post(&report, &api.agent, json!({ "status": "succeeded" })).await.is(200);
    api.log.advance_ms(3_600_000);
    api.tick().await;
    let expected = [
        (&done, "held"),
        (&late, "held"),
        (&done, "allowed"),
        (&done, "claimed"),
        (&done, "succeeded"),
        (&late, "expired"),
    ];
    let (expected, end) =
        (expected.map(|(id, phase)| (id.clone(), phase.into())), cursor(&api).await);
    for limit in [1, 2, 100] {
        let (mut after, mut found) = (start, Vec::new());
        while after < end {
            let path = format!("/v1/changes?after={after}&limit={limit}");
            let page = api.get(&path, &api.agent).await.is(200).body;
            found.extend(page["changes"].as_array().unwrap().iter().map(told));
            after = page["next"].as_u64().filter(|next| *next > after).expect("progress");
        }
        assert_eq!(found, expected, "limit {limit}");
    }
    let beyond = api.get(&format!("/v1/changes?after={}", end + 1), &api.agent).await.is(400);
    assert_eq!(beyond.text("field"), "after");
}

#[tokio::test(start_paused = true)]
async fn a_long_poll_ends_with_a_change_and_without_a_majority_confirms_nothing() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(basic(500)).await;
    let began = tokio::time::Instant::now();
    // The clock is paused: a timer fires only once everything else waits.
    let waits = || tokio::time::sleep(Duration::from_secs(1));
    let path = format!("/v1/changes?after={}&wait=60s", cursor(&api).await);
    let (page, _) = tokio::join!(api.get(&path, &api.agent), async {
        waits().await;
        api.post(&format!("/v1/intents/{id}/reject"), &api.reviewer, json!({})).await.is(200)
    });
    assert_eq!(told(&page.is(200).body["changes"][0]), (id, "rejected".into()));
    assert!(began.elapsed() < Duration::from_secs(2), "it waited for its time-out");

    let (page, ()) = tokio::join!(api.get("/v1/changes?wait=5s", &api.agent), async {
        waits().await;
        api.log.alone.store(true, Ordering::SeqCst);
    });
    page.is(503);
}

#[tokio::test(start_paused = true)]
async fn a_stream_resumes_after_its_last_id_and_ends_without_a_majority() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.submit(basic(5)).await;
    let last = cursor(&api).await;
    let missed = api.submit(basic(6)).await;
    let request = bearer(Request::get("/v1/changes/stream"), &api.agent);
    let request = request.header("Last-Event-ID", last).body(Body::empty()).unwrap();
    let mut frames =
        api.router.clone().oneshot(request).await.unwrap().into_body().into_data_stream();
    let mut next = async || Some(String::from_utf8(frames.next().await?.unwrap().into()).unwrap());
    let event = next().await.unwrap();
    assert!(
        event.starts_with(&format!("id: {}\n", last + 1)) && event.contains(&missed),
        "{event}"
    );
    let later = api.submit(basic(7)).await;
    assert!(next().await.unwrap().contains(&later));
    let alive = format!("event: cursor\nid: {0}\ndata: {{\"next\":{0}}}\n\n", last + 2);
    assert_eq!(next().await, Some(alive));
    api.log.alone.store(true, Ordering::SeqCst);
    assert_eq!(next().await, None);
}
