//! Secrets by name: while one is unavailable nothing is claimed, and as soon as it is available the
//! call is made with its value. `canary.rs` checks where that value must not appear.

use std::fs;

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::target::Target;

#[tokio::test(start_paused = true)]
async fn a_secret_is_waited_for_before_anything_is_claimed() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let source = home.path().join("phone.token");
    let declared = json!({
        "phone_token": { "file": source, "hosts": ["127.0.0.1"] },
        "of_another": { "file": source, "hosts": ["phone.example"] },
    });
    let mut node = Node::start(home.path(), &format!("{LOOPBACK}secrets: {declared}\n")).await;

    let document = |name: &str| {
        format!(
            "kind: http\nrequest:\n  url: \"{}\"\n  headers: \
             {{Authorization: \"Bearer ${{secret:{name}}}\"}}\n",
            target.url("/calls?token=${secret:phone_token}")
        )
    };
    let refused = node.refused("destinations", "phone.calls", &document("nobody_knows")).await;
    assert!(refused.status == 400 && refused.is("invalid_destination"), "{refused}");
    assert!(refused.message.contains("`nobody_knows` is not declared"), "{refused}");
    assert_eq!(refused.body["line"], 4, "{refused}");

    // Otherwise the call would wait forever.
    let refused = node.refused("destinations", "phone.calls", &document("of_another")).await;
    let why = "`of_another` may not be sent to `127.0.0.1`";
    assert!(refused.is("invalid_destination") && refused.message.contains(why), "{refused}");

    node.put("destinations", "phone.calls", &document("phone_token")).await;
    let payload =
        json!({ "lead_id": "1", "note": "${secret:phone_token} {{ secret.phone_token }}" });
    let id = node.submit("phone.calls", payload.clone()).await;
    node.wait_for_log("secret_unavailable").await;
    eventually("it was read more than once", || async {
        let times = node.metric("gate_secrets_unavailable_total{by=\"executor\"}").await;
        (times >= 2.0).then_some(())
    })
    .await;
    assert_eq!(node.metric("gate_executions_without_secret").await, 1.0);
    assert_eq!(node.log().matches("secret_unavailable").count(), 1, "{}", node.log());
    let intent = node.agent.intent(&id).await.unwrap().body;
    assert_eq!((&intent["phase"], &intent["status"]), (&json!("allowed"), &json!("approved")));
    assert_eq!(intent["held_back"], "secret_unavailable");

    fs::write(&source, "t0k3n\n").unwrap();
    let called = target.next().await;
    assert_eq!(called.header("authorization"), "Bearer t0k3n");
    assert_eq!(called.path, "/calls?token=t0k3n");
    assert_eq!(called.json(), payload, "a payload refers to nothing");
    called.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    assert_eq!(node.order(&id, 1).await["attempt"], 1, "it was never claimed before");
    eventually("nothing waits any more", || async {
        (node.metric("gate_executions_without_secret").await == 0.0).then_some(())
    })
    .await;
    node.stop().await;
    target.nothing_more().await;
}
