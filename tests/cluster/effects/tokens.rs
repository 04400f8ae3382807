//! A rotating refresh token in a cluster of three nodes: no spent token is ever sent again, and no
//! token is stored in plain text.

use std::fs;
use std::path::Path;

use client::{Method, Request, Verdict};
use futures::future::join_all;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::authorization::{AuthorizationServer, ISSUED, ORIGINAL};
use crate::support::cluster::Cluster;
use crate::support::http::serve;
use crate::support::node::eventually;
use crate::support::operator::transfer;
use crate::support::ports::base_port;
use crate::support::stored::{entries, files_with, holds, rows, state};
use crate::support::{DEADLINE, qgate};

const SECRET: &str = "token_of_the_crm";
const GATES: &str =
    "gates: [{name: calls, resource: crm.call, policies: [{require_approval_over: 9}]}]";
const WITH_LOOKUP: &str = "\
lookups:
  order: { destination: crm.call, path: '/orders/{payload.order}' }
gates:
  - { name: calls, resource: crm.call, policies: [{require_approval_over: 9}] }
  - name: checks
    resource: check
    policies: [{ block_when: { if: lookup.order == null } }]
";

#[tokio::test(flavor = "multi_thread")]
async fn a_rotating_refresh_token_survives_leader_changes_outages_and_restarts() {
    let (home, server) = (TempDir::new().unwrap(), AuthorizationServer::start().await);
    let mut cluster = start(home.path(), &server).await;
    call(&cluster).await;

    transfer(&cluster, cluster.follower().await).await;
    call(&cluster).await;

    // The access tokens expire at once, so all nodes compete for the refresh token.
    look_up_on_all_nodes(&cluster).await;

    let killed = cluster.leader().await;
    cluster.signal(killed, Signal::KILL);
    cluster.gone(killed);
    call(&cluster).await;
    cluster.start_again(killed);
    cluster.ready(killed).await;

    server.grant().is_down = true;
    let waiting = submit(&cluster).await;
    for node in cluster.ids() {
        let client = cluster.client_at_within(node, "/agent_key", DEADLINE);
        eventually(&format!("node {node} says why the intent waits"), || async {
            let intent = client.intent(&waiting).await.ok()?.body;
            (intent["held_back"] == "secret_unavailable").then_some(())
        })
        .await;
    }
    server.grant().is_down = false;
    succeeded(&cluster, &waiting).await;

    let nodes = cluster.ids();
    cluster.stop(&nodes);
    nodes.iter().for_each(|node| cluster.start_again(*node));
    server.grant().expires_in = 3_600;
    let issued = server.grant().issued;
    look_up_on_all_nodes(&cluster).await;
    call(&cluster).await;
    assert_eq!(server.grant().issued, issued + 1, "all nodes share one access token");
    assert!(!server.grant().is_revoked);

    cluster.stop(&nodes);
    for node in nodes {
        let data = home.path().join(format!("dev/node-{node}/data"));
        for stored in [entries(&data), rows(&state(&data))] {
            assert!(holds(&stored, SECRET), "the search must be able to find what is stored");
            assert!(!holds(&stored, ORIGINAL), "node {node} stores the configured token");
            assert!(!holds(&stored, ISSUED), "node {node} stores a token without its own key");
        }
    }
    assert!(files_with(home.path(), ISSUED).is_empty(), "a token is in a file");
}

async fn start(home: &Path, server: &AuthorizationServer) -> Cluster {
    let crm = serve(|request| {
        let token = request.headers.get("authorization");
        (if token.is_some_and(|token| token.contains(ISSUED)) { 200 } else { 401 }, json!({}))
    })
    .await;
    let (policies, secrets) = (home.join("policies"), home.join("secrets.yaml"));
    fs::create_dir(&policies).unwrap();
    fs::write(policies.join("gates.yaml"), GATES).unwrap();
    fs::write(home.join("refresh.token"), ORIGINAL).unwrap();
    let oauth2 = json!({
        "token_url": server.token_url, "client_id": "gate",
        "refresh_token": { "file": "refresh.token" },
    });
    let declared = json!({ "secrets": { SECRET: { "oauth2": oauth2, "hosts": ["127.0.0.1"] } } });
    fs::write(&secrets, declared.to_string()).unwrap();
    let more = ["--secrets", secrets.to_str().unwrap()];
    let cluster = Cluster::start_with(
        qgate().get_program().as_ref(),
        home,
        &policies,
        (3, base_port()),
        &more,
    );
    let destination = format!(
        "kind: http\nidempotency: header\nrequest:\n  url: {crm}/v1\n  \
         headers: {{Authorization: 'Bearer ${{secret:{SECRET}}}'}}\n"
    );
    let admin = cluster.client("/admin_key", 0);
    let put = Request::new(Method::Put, &["v1", "destinations", "crm.call"]);
    admin.send(put.yaml(destination.into_bytes())).await.unwrap();
    admin.put(&["v1", "policies"], &json!({ "policies": { "gates": WITH_LOOKUP } })).await.unwrap();
    cluster
}

/// Has the leader make one call with an access token.
async fn call(cluster: &Cluster) {
    let id = submit(cluster).await;
    succeeded(cluster, &id).await;
}

async fn submit(cluster: &Cluster) -> String {
    let (agent, intent) = (cluster.client("/agent_key", 0), intent("crm.call"));
    eventually("an intent is accepted", || async { agent.submit(&intent, None).await.ok() })
        .await
        .id
}

async fn succeeded(cluster: &Cluster, id: &str) {
    let agent = cluster.client("/agent_key", 0);
    eventually(&format!("{id} succeeds"), || async {
        (agent.intent(id).await.ok()?.body["phase"] == "succeeded").then_some(())
    })
    .await;
}

/// Has all nodes read a record at the same time.
async fn look_up_on_all_nodes(cluster: &Cluster) {
    let look_up = async |node: u64| {
        cluster.ready(node).await;
        let agent = cluster.client_at_within(node, "/agent_key", DEADLINE);
        // A look-up fails during an election.
        eventually(&format!("node {node} reads the record"), || async {
            let submitted = agent.submit(&intent("check"), None).await.ok()?;
            (submitted.verdict == Verdict::Allowed).then_some(())
        })
        .await;
    };
    join_all(cluster.ids().into_iter().map(look_up)).await;
}

fn intent(resource: &str) -> Value {
    json!({ "resource": resource, "payload": { "order": "A-7" } })
}
