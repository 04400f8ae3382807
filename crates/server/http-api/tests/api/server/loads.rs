//! Large bodies: their cost is limited, and they do not block other requests.

use std::pin::pin;

use axum::body::Body;
use axum::http::Request;
use futures::future::{Either, join_all, select};
use gate::pool::permits;
use serde_json::{Value, json};
use types::limits::{HITS_MAX, INLINE_BYTES_MAX, LARGE_BODIES_BYTES_MAX};

use crate::support::{BASIC, TestApi, TestResponse, basic, bearer};

/// The seed's gate for mails, with the template rule.
const MAIL: &str = "\
gates:
  - name: email-template-guard
    trigger: send
    resource: email.batch
    policies:
      - require_approval_if_template_error: { patterns: [\"{{*}}\", \"{%*%}\"] }
";

fn mail(payload: &Value) -> Value {
    json!({ "resource": "email.batch", "trigger": "send", "payload": payload })
}

/// The node has one thread here. Whenever the large request is about to process its body, all
/// permits for such work are in use: it waits, and all others are answered.
#[tokio::test]
async fn a_node_answers_others_at_every_step_of_a_large_submit() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let take_all = || join_all((0..permits()).map(|_| api.gate.pool().permit()));
    let mut held = take_all().await;
    let mut body = basic(5);
    body["payload"] = json!("hello ".repeat(INLINE_BYTES_MAX));
    let mut large = pin!(api.post_once("/v1/intents", &api.agent, "k", &body));
    // The steps are: parse the body, read its fields, judge it.
    for step in ["parsed", "read", "judged"] {
        assert!(futures::poll!(&mut large).is_pending(), "{step}");
        api.get("/livez", "").await.is(200);
        api.post("/v1/intents", &api.agent, basic(5)).await.is(200);
        assert!(futures::poll!(&mut large).is_pending(), "{step}");
        if step == "judged" {
            break;
        }
        // Permits are first come, first served: the large request, then this test again.
        let mut next = pin!(take_all());
        assert!(futures::poll!(&mut next).is_pending());
        drop(held);
        held = match select(&mut large, next).await {
            Either::Right((taken, _)) => taken,
            Either::Left((got, _)) => panic!("ran on the request thread when {step}: {}", got.body),
        };
    }
    drop(held);
    let got = large.await.is(200);
    assert_eq!(got.text("phase"), "allowed");
}

#[tokio::test]
async fn large_bodies_have_so_much_room_and_small_ones_their_own() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let held = join_all((0..permits()).map(|_| api.gate.pool().permit())).await;
    let length = LARGE_BODIES_BYTES_MAX / 4;
    // It has no destination, so it is refused after parsing.
    let text = format!("{{\"payload\":\"{}\"}}", "x".repeat(length - 20));
    let send_as = |key: &str, declared: bool| {
        let request = bearer(Request::post("/v1/intents"), key);
        let request = if declared { request.header("Content-Length", text.len()) } else { request };
        api.send(request.body(Body::from(text.clone())))
    };
    let send = |declared| send_as(&api.agent, declared);
    let mut waiting: Vec<_> = (0..3).map(|_| Box::pin(send_as(&api.agent, false))).collect();
    for large in &mut waiting {
        assert!(futures::poll!(large).is_pending());
    }
    // The last quarter is for other keys.
    waiting.push(Box::pin(send_as(&api.admin, false)));
    send(false).await.is(503);
    assert!(futures::poll!(&mut waiting[3]).is_pending());
    for declared in [true, false] {
        let got = send(declared).await.is(503);
        assert_eq!((got.text("error"), got.text("outcome")), ("overloaded", "none"));
        assert!(!got.header("retry-after").is_empty());
    }
    api.post("/v1/intents", &api.agent, basic(5)).await.is(200);
    drop(held);
    for got in join_all(waiting).await {
        assert_eq!(got.is(400).text("error"), "destination and policy are required");
    }
    send(true).await.is(400);
}

/// Response, stored reasons and log line of a request are proportional to its size.
#[tokio::test]
async fn a_small_request_gets_no_large_answer() {
    let api = TestApi::policed(&[("gates", MAIL)]).await;
    let nested = |depth: usize, key: &str| {
        (0..depth).fold(json!(vec!["{{a}}"; HITS_MAX]), |inside, _| json!({ key: inside }))
    };
    let size = |got: &TestResponse| got.body.to_string().len();
    for key in ["k".repeat(4_096), "é".repeat(2_048), "\u{1}".repeat(4_096)] {
        let got = api.post("/v1/intents", &api.agent, mail(&nested(60, &key))).await.is(200);
        assert_eq!(got.text("phase"), "held");
        let hits = got.body["reasons"][0]["hits"].as_array().expect("hits");
        assert_eq!(hits.len(), HITS_MAX);
        for hit in hits {
            let path = hit["path"].as_str().expect("a path");
            assert!(path.starts_with("$[\"") && path.contains('…') && path.len() <= 256, "{path}");
        }
        assert!(size(&got) < 100_000, "{}", size(&got));
        let path = format!("/v1/intents/{}/decision", got.text("intentId"));
        assert!(size(&api.get(&path, &api.agent).await.is(200)) < 100_000);
    }
    let got = api.post("/v1/intents", &api.agent, mail(&nested(1, &"k".repeat(4_097)))).await;
    let got = got.is(400);
    assert_eq!(got.text("field"), "$.payload");
    assert!(got.text("message").contains("a key is longer than 4096 bytes"), "{}", got.body);
    let many = format!("{{\"payload\":[{}1]}}", "1,".repeat(1_000_000));
    let request = bearer(Request::post("/v1/intents"), &api.agent).body(Body::from(many));
    let got = api.send(request).await.is(400);
    assert!(got.text("message").contains("more than 1000000 values"), "{}", got.body);
    let deep = format!("{{\"payload\":{}", "[".repeat(100));
    let request = bearer(Request::post("/v1/intents"), &api.agent).body(Body::from(deep));
    let got = api.send(request).await.is(400);
    assert!(size(&got) < 600, "{}", got.body);
}
