//! Freezes of calls that wait for a connection, or have not started.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::effects::freezes::{lead, running};
use test_support::target::Target;
use tokio::net::TcpSocket;

#[tokio::test(start_paused = true)]
async fn a_claimed_call_that_waits_for_a_connection_is_taken_back_and_made_after_the_freeze() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    // Bound and not listening: connections are refused, and no other process takes the port.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}/calls", socket.local_addr().unwrap());
    node.put("destinations", "phone.calls", &format!("kind: http\nrequest: {{url: \"{url}\"}}\n"))
        .await;
    let id = node.submit("phone.calls", lead(1)).await;
    eventually("the claim", || async {
        let body = node.agent.intent(&id).await.unwrap().body;
        (body["phase"] == "claimed").then_some(())
    })
    .await;
    let freeze = json!({ "scope": "destination", "match": "phone.calls", "reason": "outage" });
    let frozen = node.reviewer.put(&["v1", "freezes"], &freeze).await.unwrap().body;
    assert_eq!(running(&frozen), Vec::<&str>::new(), "it had not started");
    let mut target = Target::on(socket.listen(8).unwrap());
    assert_eq!(node.trail(&id, "execution_given_back").await.len(), 1);
    assert_eq!(node.agent.intent(&id).await.unwrap().body["phase"], json!("allowed"));
    target.nothing_more().await;
    let unfreeze = ["v1", "freezes", frozen["id"].as_str().unwrap(), "unfreeze"];
    let ended = node.reviewer.post(&unfreeze, &json!({})).await.unwrap().body;
    assert_eq!(ended["ended"], json!(true));
    let called = target.next().await;
    assert_eq!(called.header("gate-intent"), id);
    called.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    node.stop().await;
    target.nothing_more().await;
}

#[tokio::test(start_paused = true)]
async fn what_is_frozen_for_a_while_continues_by_itself() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let document = format!("kind: http\nrequest: {{url: \"{}\", timeout: 2m}}\n", target.url("/"));
    node.put("destinations", "phone.calls", &document).await;
    let until = node.memory_log().leader_ms() + 2_000;
    let freeze = json!({ "scope": "namespace", "until": until, "reason": "outage" });
    node.reviewer.put(&["v1", "freezes"], &freeze).await.unwrap();
    let id = node.submit("phone.calls", lead(1)).await;
    let called = target.next().await;
    assert_eq!(called.header("gate-intent"), id);
    called.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    let listed = node.reviewer.get(&["v1", "freezes"]).await.unwrap().body;
    assert_eq!(listed["count"], json!(0));
    node.stop().await;
    target.nothing_more().await;
}
