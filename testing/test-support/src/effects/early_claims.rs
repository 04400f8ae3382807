//! A node that claims writes in the log entry of their submit.

use std::fs;
use std::ops::Deref;
use std::path::Path;

use serde_json::json;
use tempfile::TempDir;

use crate::api::{Api, LOOPBACK};
use crate::target::{Called, Target};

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
pub struct Scene<N> {
    pub home: TempDir,
    pub node: N,
    pub target: Target,
    pub leads: usize,
    _hanging: Called,
}

impl<N: Deref<Target = Api>> Scene<N> {
    pub async fn start(start_node: impl AsyncFnOnce(&Path, &str) -> N) -> Self {
        let (home, mut target) = (TempDir::new().unwrap(), Target::start().await);
        let token = home.path().join("token");
        fs::write(&token, "t0k3n").unwrap();
        let secrets = json!({ "token": { "file": token, "hosts": ["127.0.0.1"] } });
        let node = start_node(home.path(), &format!("{LOOPBACK}secrets: {secrets}\n")).await;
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
    pub async fn until_claimed_early(&mut self) {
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
