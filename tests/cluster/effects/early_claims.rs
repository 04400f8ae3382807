//! Claims in the log entry of their submit: they save an entry, and release nothing else.

use std::collections::BTreeSet;
use std::fs;

use client::Request;
use futures::future::join_all;
use serde_json::json;
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::target::{Called, Target};

const GATES: &str = "gates:
  - name: calls
    resource: phone.calls
    policies:
      - idempotency_key: { window_seconds: 300, key: lead_id }
      - require_approval_when: has(payload.risky)
";
/// A submit misses the offer of a slot only while the executor is busy.
const TRIES_MAX: usize = 50;

/// A node whose destination has three slots, one of which is taken by a call that hangs.
struct Scene {
    home: TempDir,
    node: Node,
    target: Target,
    leads: usize,
    _hanging: Called,
}

impl Scene {
    async fn start() -> Self {
        let (home, mut target) = (TempDir::new().unwrap(), Target::start().await);
        let token = home.path().join("token");
        fs::write(&token, "t0k3n").unwrap();
        let secrets = json!({ "token": { "file": token, "hosts": ["127.0.0.1"] } });
        let node = Node::start(home.path(), &format!("{LOOPBACK}secrets: {secrets}\n")).await;
        let policies = json!({ "policies": { "gates": GATES } });
        node.admin.put(&["v1", "policies"], &policies).await.unwrap();
        let url = target.url("/?token=${secret:token}");
        let document =
            format!("kind: http\nconcurrency: 3\nrequest: {{url: '{url}', timeout: 2m}}");
        node.put("destinations", "phone.calls", &document).await;
        node.submit("phone.calls", json!({ "lead_id": "hangs" })).await;
        let hanging = target.next().await;
        Self { home, node, target, leads: 0, _hanging: hanging }
    }

    /// Makes writes until one has been claimed in the entry of its submit.
    async fn until_claimed_early(&mut self) {
        for _ in 0..TRIES_MAX {
            self.leads += 1;
            let intent = json!({ "resource": "phone.calls", "payload": { "lead_id": self.leads } });
            let submitted = self.node.agent.submit(&intent, None).await.unwrap();
            assert_eq!(submitted.answer.body["status"], "approved");
            let called = self.target.next().await;
            assert_eq!(called.header("gate-intent"), submitted.id);
            let is_early = submitted.answer.index() == Some(called.fence());
            called.answer(200, "").await;
            self.node.in_phase(&submitted.id, "succeeded").await;
            if is_early {
                return;
            }
        }
        panic!("none of {TRIES_MAX} writes was claimed with its submit");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_early_claim_releases_no_held_repeated_or_frozen_write() {
    let mut scene = Scene::start().await;
    scene.until_claimed_early().await;
    let held = scene.node.submit("phone.calls", json!({ "lead_id": "a", "risky": true })).await;

    scene.until_claimed_early().await;
    let repeat = json!({ "resource": "phone.calls", "payload": { "lead_id": scene.leads } });
    let repeated = scene.node.agent.submit(&repeat, None).await.unwrap();
    assert_eq!(repeated.answer.body["status"], "duplicate_blocked");

    scene.until_claimed_early().await;
    let Scene { node, target, .. } = &mut scene;
    let freeze = json!({ "scope": "resource", "match": "phone.calls", "reason": "an outage" });
    node.admin.send(Request::put(&["v1", "freezes"], &freeze)).await.unwrap();
    let frozen = node.submit("phone.calls", json!({ "lead_id": "b" })).await;
    for (id, phase) in [(held, "held"), (frozen, "allowed")] {
        assert_eq!(node.agent.intent(&id).await.unwrap().body["phase"], phase);
    }
    target.nothing_more().await;
    node.kill_9();
}

/// A write that is claimed while it waits for a slot would be in doubt after a crash.
#[tokio::test(flavor = "multi_thread")]
async fn early_claims_take_only_free_slots() {
    let mut scene = Scene::start().await;
    scene.until_claimed_early().await;
    let Scene { node, target, .. } = &mut scene;
    let submit = |lead| node.submit("phone.calls", json!({ "lead_id": format!("burst {lead}") }));
    let mut waiting: BTreeSet<_> = join_all((0..8).map(submit)).await.into_iter().collect();
    let running = [target.next().await, target.next().await];
    for called in &running {
        assert!(waiting.remove(called.header("gate-intent")));
    }
    for id in &waiting {
        assert_eq!(node.agent.intent(id).await.unwrap().body["phase"], "allowed");
    }

    node.kill_9();
    node.start_again().await;
    while !waiting.is_empty() {
        let called = target.next().await;
        assert!(waiting.remove(called.header("gate-intent")), "a write was sent twice");
        called.answer(200, "").await;
    }
    target.nothing_more().await;
    node.kill_9();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_that_was_claimed_early_waits_for_a_missing_secret() {
    let mut scene = Scene::start().await;
    scene.until_claimed_early().await;
    let Scene { home, node, target, .. } = &mut scene;
    let token = home.path().join("token");
    fs::remove_file(&token).unwrap();
    let id = node.submit("phone.calls", json!({ "lead_id": "a" })).await;
    eventually("the write waits for its secret", || async {
        let intent = node.agent.intent(&id).await.unwrap().body;
        (intent["held_back"] == "secret_unavailable").then_some(())
    })
    .await;

    fs::write(&token, "new").unwrap();
    let called = target.next().await;
    assert_eq!((called.path.as_str(), called.header("gate-intent")), ("/?token=new", id.as_str()));
    called.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    target.nothing_more().await;
    node.kill_9();
}
