//! A look-up is away after the approval, and meanwhile the leader fails. Every write keeps its
//! vote, and runs once the look-up is back, whoever claims it.

use std::fs;
use std::path::Path;
use std::time::Duration;

use client::{Client, Decision, Error, Method, Request};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::crm::Crm;
use crate::support::node::eventually;
use crate::support::ports::base_port;

const GATES: &str = "
lookups:
  buyer: {destination: staff, path: '/contacts/{payload.buyer}'}
gates:
  - name: purchases
    resource: buy.*
    policies: [require_approval_when: lookup.buyer.is_new]
";

async fn held_back(agent: &Client, id: &str, reason: &str) {
    eventually(&format!("{id} is held back by {reason}"), || async {
        let intent = agent.intent(id).await.ok()?.body;
        (intent["phase"] == "allowed" && intent["held_back"] == reason).then_some(())
    })
    .await;
}

/// The intent that a worker gets within this time.
async fn pull(worker: &Client, wait: &str) -> Option<Value> {
    let body = json!({ "destinations": ["buy.worker"], "wait": wait });
    let mut order = worker.post(&["v1", "executions", "claim"], &body).await.ok()?.body;
    Some(order["intent_id"].take()).filter(Value::is_string)
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_writes_outlast_an_outage_of_their_look_up_and_a_new_leader() {
    let home = TempDir::new().unwrap();
    let policies = home.path().join("policies");
    fs::create_dir(&policies).unwrap();
    fs::write(policies.join("gates.yaml"), GATES).unwrap();
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start_with(gate, home.path(), &policies, (3, base_port()), &[]);
    let [admin, agent, reviewer] =
        ["/admin_key", "/agent_key", "/reviewer_keys/0"].map(|key| cluster.client(key, 0));
    let staff = Crm::start(&[json!({ "id": "eve", "is_new": true })]).await;
    let shop = Crm::start(&[json!({ "id": "1", "buyer": null, "number": null })]).await;
    let read = format!("{{kind: http, read_only: true, url: 'http://127.0.0.1:{}'}}", staff.port);
    let write = format!(
        "kind: http\norder_by: buyer\nrequest: {{method: PATCH, \
         body: '{{{{ payload | tojson }}}}', url: 'http://127.0.0.1:{}/contacts/1'}}\n",
        shop.port
    );
    for (name, document) in [("staff", read), ("buy.gate", write)] {
        let put = Request::new(Method::Put, &["v1", "destinations", name]);
        admin.send(put.yaml(document.into_bytes())).await.unwrap();
    }
    let mut ids = Vec::new();
    for resource in ["buy.gate", "buy.gate", "buy.worker", "buy.agent"] {
        let payload = json!({ "buyer": "eve", "number": ids.len() });
        let intent = json!({ "resource": resource, "payload": payload });
        ids.push(agent.submit(&intent, None).await.unwrap().id);
    }
    let [first, second, pulled, guarded] = &ids[..] else { unreachable!() };

    staff.state().read_status = Some(503);
    for id in &ids {
        reviewer.approve(id, &Decision::default()).await.unwrap();
    }
    let Err(Error::Refused(refusal)) = agent.execute(guarded, None).await else { panic!() };
    assert!(refusal.is("lookup_unavailable"), "{}", refusal.message);
    assert_eq!(pull(&admin, "1s").await, None);
    for id in [first, pulled, guarded] {
        held_back(&agent, id, "lookup_unavailable").await;
    }
    held_back(&agent, second, "not_its_turn").await;

    let leader = cluster.leader().await;
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    let reads = staff.state().reads;
    eventually("the new leader retries", || async {
        (staff.state().reads > reads + 1).then_some(())
    })
    .await;
    assert_eq!(shop.state().writes, 0);

    staff.state().read_status = None;
    assert_eq!(eventually("a worker gets it", || pull(&admin, "20s")).await, **pulled);
    agent.execute(guarded, None).await.unwrap();
    for id in [first, second] {
        let wait = Request::get(&["v1", "intents", id]).query("wait", "60s").query("until", "done");
        let ended = agent.send(wait.patience(Duration::from_secs(60))).await.unwrap().body;
        assert_eq!(ended["phase"], "succeeded", "{ended}");
    }
    assert_eq!(shop.state().writes, 2);
    assert_eq!(shop.rows()[0]["number"], 1);
    let left: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    cluster.stop(&left);
}
