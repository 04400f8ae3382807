//! Targets that close the connection, fail or are unreachable. Each call ends in what can be
//! proved, and dedup windows follow that.

use client::Verdict;
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::effects::calls::{again, document, lead};
use test_support::target::{Called, Target};
use tokio::net::TcpSocket;

#[tokio::test(start_paused = true)]
async fn a_later_call_that_did_nothing_ends_no_doubt_about_an_earlier_one() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let document = document(&target, "idempotency: header\nfailed_without_effect: [409]\n");
    node.put("destinations", "phone.calls", &document).await;
    let id = node.submit("phone.calls", lead(1)).await;
    // The phone may have rung before the connection broke.
    target.next().await.reset();
    target.next().await.answer(409, "").await;
    eventually("the second doubt", || async {
        (node.trail(&id, "execution_in_doubt").await.len() == 2).then_some(())
    })
    .await;
    let intent = node.in_phase(&id, "in_doubt").await;
    assert_eq!(intent["effect"], Value::Null);
    assert_eq!(again(&node, &lead(1)).await, (Verdict::Duplicate, id.clone()));
    target.next().await.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    node.stop().await;
    target.nothing_more().await;
}

/// What a target does with a call.
enum TargetBehaviour {
    Answer(u16),
    Redirect,
    Reset,
}

impl TargetBehaviour {
    async fn with(&self, called: Called, target: &Target) {
        match self {
            Self::Answer(status) => called.answer(*status, "").await,
            Self::Redirect => {
                let to = format!("Location: {}\r\n", target.url("/elsewhere"));
                called.answer_with(307, &to, "").await;
            }
            Self::Reset => called.reset(),
        }
    }
}

#[tokio::test(start_paused = true)]
#[rustfmt::skip]
async fn only_what_proves_that_nothing_happened_is_a_failure_without_effect() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let document = document(&target, "failed_without_effect: [409, 420-429]\n");
    node.put("destinations", "phone.calls", &document).await;
    let cases = [
        // The target does, the intent is, with effect, the same may be asked for again.
        (TargetBehaviour::Reset,       "in_doubt",  Value::Null,   Verdict::Duplicate),
        (TargetBehaviour::Answer(500), "in_doubt",  Value::Null,   Verdict::Duplicate),
        (TargetBehaviour::Answer(400), "in_doubt",  Value::Null,   Verdict::Duplicate),
        (TargetBehaviour::Redirect,    "in_doubt",  Value::Null,   Verdict::Duplicate),
        (TargetBehaviour::Answer(409), "failed",    json!("none"), Verdict::Allowed),
        (TargetBehaviour::Answer(422), "failed",    json!("none"), Verdict::Allowed),
        (TargetBehaviour::Answer(204), "succeeded", Value::Null,   Verdict::Duplicate),
    ];
    for (number, (does, phase, effect, verdict)) in cases.into_iter().enumerate() {
        let id = node.submit("phone.calls", lead(number)).await;
        let called = target.next().await;
        assert_eq!(called.path, "/calls");
        does.with(called, &target).await;
        let intent = node.in_phase(&id, phase).await;
        assert_eq!(intent["effect"], effect, "case {number}");
        let (next, other) = again(&node, &lead(number)).await;
        assert_eq!(next, verdict, "case {number}");
        if next == Verdict::Allowed {
            assert_ne!(other, id, "case {number}");
            target.next().await.answer(200, "").await;
            node.in_phase(&other, "succeeded").await;
        } else {
            assert_eq!(other, id, "case {number}");
        }
    }
    node.stop().await;
    target.nothing_more().await;
}

#[tokio::test(start_paused = true)]
async fn a_target_that_is_not_there_is_tried_again_and_then_given_up_without_effect() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    // Bound and not listening: connections are refused, and no other process takes the port.
    let socket = |name: &'static str| {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let url = format!("http://{}/calls", socket.local_addr().unwrap());
        (name, socket, format!("kind: http\nrequest: {{url: \"{url}\"}}\nif_unreachable: fail\n"))
    };
    let (never, closed, document) = socket("phone.never");
    node.put("destinations", never, &document).await;
    let given_up = node.submit(never, lead(1)).await;
    let (late, late_socket, document) = socket("phone.late");
    node.put("destinations", late, &document).await;
    let waits = node.submit(late, lead(1)).await;
    eventually("the claim", || async {
        let body = node.agent.intent(&waits).await.unwrap().body;
        (body["phase"] == "claimed").then_some(())
    })
    .await;
    let mut target = Target::on(late_socket.listen(8).unwrap());
    let called = target.next().await;
    assert_eq!(called.header("gate-intent"), waits);
    called.answer(200, "").await;
    node.in_phase(&waits, "succeeded").await;
    assert_eq!(node.order(&waits, 1).await["attempt"], 1, "nothing was written before");

    let intent = node.in_phase(&given_up, "failed").await;
    assert_eq!(intent["effect"], "none");
    let order = node.order(&given_up, 1).await;
    let why = order["result"]["error"].as_str().unwrap();
    assert!(why.contains("no connection"), "{why}");
    let mut found = Target::on(closed.listen(8).unwrap());
    let next = node.submit(never, lead(1)).await;
    let called = found.next().await;
    assert_eq!(called.header("gate-intent"), next);
    called.answer(200, "").await;
    node.in_phase(&next, "succeeded").await;
    node.stop().await;
    target.nothing_more().await;
    found.nothing_more().await;
}
