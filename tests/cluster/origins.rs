//! Investigating a leak on a real cluster: every entrance records its caller, and every write its
//! node. The last node of a cluster still answers.

use std::fs;
use std::path::Path;

use client::{Client, Request};
use proto::gate::audit_client::AuditClient;
use proto::gate::intents_client::IntentsClient;
use proto::gate::{LeafFilter, QueryRequest, SubmitRequest};
use serde_json::{Value, json};
use tempfile::TempDir;
use tonic::transport::Channel;

use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::target::Target;
use crate::support::{DEADLINE, qgate};

const GATES: &str = "gates: [{name: all, resource: '*', policies: [require_approval_over: 100]}]";

fn start(home: &Path) -> Cluster {
    let policies = home.join("policies");
    fs::create_dir(&policies).unwrap();
    fs::write(policies.join("gates.yaml"), GATES).unwrap();
    Cluster::start(Path::new(env!("CARGO_BIN_EXE_qgate")), home, &policies, 3, base_port())
}

/// The output of a command that an auditor runs against one node.
fn run(cluster: &Cluster, node: u64, line: &str) -> String {
    let endpoint = cluster.text(&format!("/nodes/{}/http", node - 1));
    let mut command = qgate();
    command.args(["--endpoint", endpoint, "--key", cluster.text("/auditor_key")]);
    let done = command.args(line.split(' ')).output().unwrap();
    assert!(done.status.success(), "{line}: {done:?}");
    String::from_utf8(done.stdout).unwrap()
}

/// One member of each entry that a query finds.
fn query(cluster: &Cluster, node: u64, options: &str, member: &str) -> Vec<Value> {
    let page = run(cluster, node, &format!("audit query --json {options}"));
    let page: Value = serde_json::from_str(&page).unwrap();
    page["entries"].as_array().unwrap().iter().map(|entry| entry[member].clone()).collect()
}

/// Submits over HTTP and over gRPC, as a proxy does that names `caller`.
async fn submit_through(cluster: &Cluster, node: u64, caller: &str) {
    let intent = json!({ "resource": "notes", "payload": { "text": caller } });
    let request = Request::post(&["v1", "intents"], &intent).header("X-Forwarded-For", caller);
    cluster.client_at_within(node, "/agent_key", DEADLINE).send(request).await.unwrap();

    let (resource, payload) = ("notes".into(), "{}".into());
    let message = SubmitRequest { resource, payload, ..SubmitRequest::default() };
    let mut request = with_key(message, cluster.text("/agent_key"));
    request.metadata_mut().insert("x-forwarded-for", caller.parse().unwrap());
    request.metadata_mut().insert("gate-client-address", "192.0.2.99".parse().unwrap());
    let mut client = IntentsClient::new(channel(cluster, node));
    client.submit(request).await.unwrap();
}

fn channel(cluster: &Cluster, node: u64) -> Channel {
    let address = cluster.text(&format!("/nodes/{}/grpc", node - 1));
    Channel::from_shared(address.to_owned()).unwrap().connect_lazy()
}

fn with_key<T>(message: T, key: &str) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
    request
}

async fn carry_out(agent: &Client, target: &mut Target, number: u64) {
    let intent = json!({ "resource": "calls", "payload": { "number": number } });
    let id = agent.submit(&intent, None).await.unwrap().id;
    target.next().await.answer(200, "").await;
    eventually("the write has succeeded", || async {
        (agent.intent(&id).await.ok()?.body["phase"] == "succeeded").then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_record_the_caller_and_believe_only_trusted_proxies() {
    let home = TempDir::new().unwrap();
    let mut cluster = start(home.path());
    submit_through(&cluster, cluster.follower().await, "192.0.2.1").await;
    cluster.restart_with("\ndata_dir:", "\ntrusted_proxies: [127.0.0.0/8]\ndata_dir:").await;
    let node = cluster.follower().await;
    submit_through(&cluster, node, "192.0.2.1, 192.0.2.2").await;

    let addresses = query(&cluster, 1, "--kind proposed", "submitted_from");
    assert_eq!(addresses, ["127.0.0.1", "127.0.0.1", "192.0.2.2", "192.0.2.2"]);
    let keys = query(&cluster, 1, "--address 192.0.2.2", "submitted_with");
    assert_eq!(keys.len(), 2);
    let key_id = keys[0].as_str().unwrap().to_owned();
    let table = run(&cluster, 1, &format!("audit query --key-id {key_id}"));
    assert_eq!((table.matches("127.0.0.1").count(), table.matches("192.0.2.2").count()), (2, 2));

    let filter = LeafFilter { key_id, address: "192.0.2.2".into(), ..LeafFilter::default() };
    let message = QueryRequest { filter: Some(filter), ..QueryRequest::default() };
    let mut client = AuditClient::new(channel(&cluster, node));
    let page = client.query(with_key(message, cluster.text("/auditor_key"))).await.unwrap();
    assert_eq!(page.into_inner().entries.len(), 2);
    cluster.stop(&cluster.ids());
}

#[tokio::test(flavor = "multi_thread")]
async fn each_write_names_its_node_and_a_survivor_can_be_read() {
    let (home, mut target) = (TempDir::new().unwrap(), Target::start().await);
    let mut cluster = start(home.path());
    cluster.use_long_timeouts().await;
    let document = format!("kind: http\nrequest: {{url: '{}'}}", target.url("/"));
    let destinations = json!({ "destinations": { "calls": document } });
    cluster.client("/admin_key", 0).put(&["v1", "destinations"], &destinations).await.unwrap();
    let first = cluster.leader().await;
    let survivor = cluster.follower().await;
    let agent = cluster.client_at_within(survivor, "/agent_key", DEADLINE);
    carry_out(&agent, &mut target, 1).await;
    cluster.stop(&[first]);
    carry_out(&agent, &mut target, 2).await;
    let second = cluster.leader().await;

    assert_eq!(query(&cluster, survivor, "--kind executed", "node_id"), [first, second]);
    let kinds = query(&cluster, survivor, &format!("--node {first}"), "event_type");
    assert_eq!(kinds, ["execution_requested", "execution_succeeded"]);
    let id = &query(&cluster, survivor, "--kind executed", "intent_id")[0];
    let id = id.as_str().unwrap();
    let trail = run(&cluster, survivor, &format!("audit show {id} --json"));
    for event in serde_json::from_str::<Value>(&trail).unwrap()["events"].as_array().unwrap() {
        let options = format!("--intent {id} --kind {}", event["event_type"].as_str().unwrap());
        let found = query(&cluster, survivor, &options, "sequence");
        assert_eq!(found, [event["sequence"].clone()], "{options}");
    }

    let others = cluster.ids().into_iter().filter(|node| ![first, survivor].contains(node));
    cluster.stop(&Vec::from_iter(others));
    for read in ["audit query --agent dev-agent", "audit query --newest", "intent list"] {
        assert!(run(&cluster, survivor, &format!("{read} --consistency stale")).contains(id));
    }
    for read in [&format!("audit show {id}"), "audit keys", "audit report access", "whoami"] {
        run(&cluster, survivor, &format!("--consistency stale {read}"));
    }
    for refused in [["audit", "tail"].as_slice(), &["verify"]] {
        let done = qgate().args(refused).args(["--consistency", "stale"]).output().unwrap();
        assert_eq!(done.status.code(), Some(2), "{done:?}");
        assert!(String::from_utf8_lossy(&done.stderr).contains("--consistency"), "{done:?}");
    }
    cluster.stop(&[survivor]);
}
