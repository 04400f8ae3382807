//! A node behind an HTTP proxy. The proxy here refuses every tunnel, so no target is reached.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::target::Target;

async fn behind(proxy: &Target, home: &TempDir, more: &str) -> Node {
    let outbound = format!(
        "outbound:\n  allow: [127.0.0.0/8]\n  webhooks_allow: [127.0.0.0/8]\n  \
         proxy: {{url: '{}', remote_dns: ['*']}}\n{more}",
        proxy.url("")
    );
    Node::start(home.path(), &outbound).await
}

/// Refuses the next tunnel, which must be for this target.
async fn refuse(proxy: &mut Target, target: &Target) {
    let called = proxy.next().await;
    let asked_for = format!("{} http://{}", called.method, called.path);
    assert_eq!(asked_for, format!("CONNECT {}", target.url("")));
    called.answer(403, "").await;
}

#[tokio::test(start_paused = true)]
async fn a_call_whose_tunnel_is_refused_is_retried_as_unsent() {
    let home = TempDir::new().unwrap();
    let (mut proxy, mut target) = (Target::start().await, Target::start().await);
    let node = behind(&proxy, &home, "").await;
    let document = format!("kind: http\nrequest: {{url: '{}'}}\n", target.url("/"));
    node.put("destinations", "phone.calls", &document).await;
    node.submit("phone.calls", json!({ "lead_id": "1" })).await;
    // A call in doubt would not be repeated, because the destination has no idempotency key.
    refuse(&mut proxy, &target).await;
    refuse(&mut proxy, &target).await;
    target.nothing_more().await;
}

#[tokio::test]
async fn tokens_are_requested_through_the_proxy() {
    let home = TempDir::new().unwrap();
    let (mut proxy, tokens) = (Target::start().await, Target::start().await);
    let target = Target::start().await;
    let secrets = format!(
        "secrets: {{t: {{hosts: [127.0.0.1], oauth2: {{token_url: '{}', client_id: c, \
         client_secret: {{command: [echo, s3cret]}}}}}}}}\n",
        tokens.url("/token")
    );
    let node = behind(&proxy, &home, &secrets).await;
    let document = format!("kind: http\nrequest: {{url: '{}'}}\n", target.url("/?t=${secret:t}"));
    node.put("destinations", "phone.calls", &document).await;
    node.submit("phone.calls", json!({ "lead_id": "1" })).await;
    refuse(&mut proxy, &tokens).await;
}

#[tokio::test]
async fn webhooks_use_the_proxy_without_the_remote_dns_of_admins() {
    let home = TempDir::new().unwrap();
    let (mut proxy, receiver) = (Target::start().await, Target::start().await);
    let node = behind(&proxy, &home, "").await;
    let notified = async |url: String| {
        let id = node.submit("crm.contacts", json!({ "id": 1 })).await;
        let webhook = json!({ "intentId": id, "url": url });
        node.agent.post(&["v1", "webhooks", "register"], &webhook).await.unwrap();
        node.reviewer.approve(&id, &client::Decision::default()).await.unwrap();
        let failed = node.trail(&id, "webhook_attempt_failed").await;
        failed[0]["metadata"]["error"].to_string()
    };
    // A label of more than 63 bytes fails in the resolver, without a query.
    let error = notified(format!("http://{}.invalid/", "a".repeat(64))).await;
    assert!(error.contains("the DNS look-up failed"), "{error}");
    let (error, ()) = tokio::join!(notified(receiver.url("/")), refuse(&mut proxy, &receiver));
    assert!(error.contains("the proxy refused the tunnel"), "{error}");
}
