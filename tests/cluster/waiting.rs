//! All nodes agree on what intents wait for, also after a restart and under a new leader.

use std::path::Path;

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::waiting::set_up;

use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::node::eventually;
use crate::support::ports::base_port;

const NOBODY: &str = "gate_intents_waiting{kind=\"nobody\"}";

async fn kinds_at(cluster: &Cluster, node: u64, ids: &[String]) -> Vec<Value> {
    let (admin, mut kinds) = (cluster.client_at(node, "/admin_key"), Vec::new());
    for id in ids {
        let read = || async { admin.get(&["v1", "intents", id]).await.ok() };
        kinds.push(eventually("the node answers", read).await.body["waiting_for"]["kind"].clone());
    }
    kinds
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_restarted_nodes_and_new_leaders_agree() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    let first = cluster.leader().await;
    let (admin, agent) = (cluster.client("/admin_key", 0), cluster.client("/agent_key", 0));
    let (ann, mut ids) = (set_up(&admin, "ann").await, Vec::new());
    for resource in ["note", "mail", "purchase"] {
        let intent = json!({ "resource": resource, "payload": { "id": 1 } });
        ids.push(agent.submit(&intent, None).await.unwrap().id);
    }
    admin.post(&["v1", "agents", &ann, "revoke"], &json!({})).await.unwrap();

    for is_replaced in [false, true] {
        if is_replaced {
            cluster.signal(first, Signal::KILL);
            cluster.gone(first);
            cluster.start_again(first);
            cluster.ready(first).await;
        }
        for node in cluster.ids() {
            assert_eq!(kinds_at(&cluster, node, &ids).await, ["people", "caller", "nobody"]);
        }
        let is_counted = async || cluster.metric(cluster.leader().await, NOBODY) > 0.0;
        eventually("the leader counts it", || async { is_counted().await.then_some(()) }).await;
    }
    cluster.stop(&cluster.ids());
}
