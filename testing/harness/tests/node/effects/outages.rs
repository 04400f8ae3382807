//! Previews that meet an outage are retried at a bounded pace.

use std::fs;

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::crm::Crm;
use test_support::effects::databases::succeeded;
use test_support::effects::outages::{pay, told};
use test_support::effects::restoring::set_policy;
use tokio::time::Instant;

const GATES: &str = "
gates:
  - {name: crm, resource: crm, policies: [require_approval_if_clears: {over: 0}]}
";

#[tokio::test(start_paused = true)]
async fn previews_over_http_are_retried_once_a_second_however_many_wait() {
    let home = TempDir::new().unwrap();
    let secret = home.path().join("login");
    let declared = json!({ "login": { "file": secret, "hosts": ["127.0.0.1"] } });
    let mut node = Node::start(home.path(), &format!("{LOOPBACK}secrets: {declared}\n")).await;
    set_policy(&node.admin, GATES).await;
    let rows: Vec<Value> = (0..20).map(|id| json!({ "id": id.to_string(), "state": "" })).collect();
    let crm = Crm::start(&rows).await;
    crm.state().read_status = Some(401);
    let request = format!(
        "{{url: 'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}', \
         headers: {{Authorization: 'Bearer ${{secret:login}}'}}}}",
        crm.port
    );
    let document = format!("kind: rest\nprecondition: etag\nread: {request}\nwrite: {request}\n");
    node.put("destinations", "crm", &document).await;
    let mut ids = Vec::new();
    for record in 0..rows.len() {
        let id = node.submit("crm", pay(record)).await;
        told(&node.agent, &id, "reasons", "secret_").await;
        ids.push(id);
    }

    let began = Instant::now();
    fs::write(&secret, "a-revoked-token").unwrap();
    eventually("three are retried", || async { (crm.state().reads >= 3).then_some(()) }).await;
    let reads = crm.state().reads;
    assert!(reads as u64 <= began.elapsed().as_secs() + 1, "{reads} in {:?}", began.elapsed());
    let first = crm.state().heads[0].rsplit('/').next().unwrap().parse::<usize>().unwrap();
    told(&node.agent, &ids[first], "reasons", "the target answered 401").await;

    crm.state().read_status = None;
    for id in &ids {
        succeeded(&node.reviewer, id).await;
    }
    assert_eq!(crm.state().writes, ids.len());
    node.stop().await;
}
