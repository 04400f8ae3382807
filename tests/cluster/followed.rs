//! An agent follows its feed while leaders are killed: over HTTP and gRPC, from whichever node
//! answers, it gets every decision once and in order.

use std::path::Path;
use std::time::Duration;

use client::{Decision, Request};
use proto::gate::WatchRequest;
use proto::gate::intents_client::IntentsClient;
use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;
use tonic::transport::Endpoint;

use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::{DEADLINE, fixture};

const KILLS: usize = 2;
/// Intents that are decided before and after each kill.
const BETWEEN: usize = 10;
const CHANGES: usize = (KILLS + 1) * BETWEEN * 2;

/// Intent and phase.
type Change = (String, String);

#[tokio::test(flavor = "multi_thread")]
async fn a_feed_misses_nothing_across_leader_changes() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    let first = usize::try_from(cluster.leader().await - 1).unwrap();
    let agent = cluster.client("/agent_key", first);
    let reviewer = cluster.client("/reviewer_keys/0", first);
    let start = agent.get(&["v1", "changes"]).await.unwrap().body["next"].as_u64().unwrap();
    let nodes = (0..3).map(|node| cluster.text(&format!("/nodes/{}/grpc", (first + node) % 3)));
    let (nodes, key) = (nodes.map(str::to_owned).collect(), cluster.text("/agent_key").to_owned());
    let over_grpc = tokio::spawn(watch(nodes, key, start));
    let over_http = tokio::spawn(poll(cluster.client("/agent_key", first), start));
    let mut expected: Vec<Change> = Vec::new();
    for round in 0..=KILLS {
        for number in 0..BETWEEN {
            let payload = json!({ "round": round, "number": number });
            let intent = json!({
                "resource": "crm.contacts", "trigger": "write", "payload": payload,
                "recordCount": 847,
            });
            let id = agent.submit(&intent, None).await.expect("an answer").id;
            reviewer.approve(&id, &Decision::default()).await.expect("an approval");
            expected.extend(["held", "allowed"].map(|phase| (id.clone(), phase.to_owned())));
        }
        if round < KILLS {
            let leader = cluster.leader().await;
            cluster.signal(leader, Signal::KILL);
            cluster.gone(leader);
            cluster.start_again(leader);
            cluster.ready(leader).await;
        }
    }
    for follower in [over_http, over_grpc] {
        let found = tokio::time::timeout(DEADLINE, follower).await.expect("all changes arrive");
        assert_eq!(found.unwrap(), expected);
    }
    cluster.stop(&cluster.ids());
}

async fn poll(agent: client::Client, mut after: u64) -> Vec<Change> {
    let mut found = Vec::new();
    while found.len() < CHANGES {
        let request = Request::get(&["v1", "changes"]).query("after", after.to_string());
        let request = request.query("wait", "5s").patience(Duration::from_secs(5));
        let Ok(page) = agent.send(request).await else { continue };
        for change in page.body["changes"].as_array().unwrap() {
            let text = |name: &str| change[name].as_str().unwrap().to_owned();
            found.push((text("intent_id"), text("phase")));
        }
        after = page.body["next"].as_u64().unwrap();
    }
    found
}

async fn watch(nodes: Vec<String>, key: String, mut after: u64) -> Vec<Change> {
    let mut found = Vec::new();
    while found.len() < CHANGES {
        let open = async |node: &String| {
            let mut request = tonic::Request::new(WatchRequest { after: Some(after) });
            request
                .metadata_mut()
                .insert("authorization", format!("Bearer {key}").parse().unwrap());
            let channel = Endpoint::from_shared(node.clone()).unwrap().connect().await.ok()?;
            IntentsClient::new(channel).watch(request).await.ok()
        };
        let stream = eventually("a node serves the feed", || async {
            for node in &nodes {
                if let Some(stream) = open(node).await {
                    return Some(stream);
                }
            }
            None
        });
        let mut stream = stream.await.into_inner();
        while found.len() < CHANGES
            && let Ok(Some(reply)) = stream.message().await
        {
            found.extend(reply.changes.into_iter().map(|change| (change.intent_id, change.phase)));
            after = reply.next;
        }
    }
    found
}
