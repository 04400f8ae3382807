//! One node: the real replica and everything that runs on it, with simulated sockets.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use gate::Gate;
use node::{Egress, Inbound, Node, Outbound, Settings, Sinks};
use outbound::Roots;
use platform::net::TcpListener;
use replica::Replica;
use types::{Feature, NodeId};

use crate::cluster::{Cluster, HTTP_PORT, NODES, RESTORED_NODE};
use crate::encryption::Operator;

pub(crate) fn start_all(sim: &mut turmoil::Sim<'_>, cluster: &Rc<Cluster>, operator: Operator) {
    for id in NODES {
        let cluster = cluster.clone();
        sim.host(format!("n{id}"), move || run(id, cluster.clone(), operator));
    }
}

/// Runs until the process is killed or the node cannot continue.
pub(crate) async fn run(id: u64, cluster: Rc<Cluster>, operator: Operator) -> turmoil::Result {
    let mut peers = TcpListener::bind(("0.0.0.0", cluster.moves.peer_port(id))).await?;
    if let Some(firewalls) = &cluster.firewalls {
        peers = firewalls.guard(id, peers).await?;
    }
    let listener = TcpListener::bind(("0.0.0.0", HTTP_PORT)).await?;
    let mut config = cluster.config(id).await;
    config.holds_level = operator.upgrades;
    let replica = match Replica::start(config, Some(peers)).await {
        Ok(replica) => replica,
        Err(error) => return ended(&cluster, id, &error.to_string()),
    };
    let mut node = Node::start(replica.clone(), settings(&cluster, id), egress());
    let gate = node.gate().clone();
    tokio::spawn(cluster.clocks.clone().check(id, gate.clone()));
    if id == 1 {
        bootstrap(&cluster, &replica, &gate, operator).await?;
    }
    if let Some(archive) = &cluster.archive {
        tokio::spawn(archive.clone().observe(id, replica.clone(), gate));
    }
    let (server, entrance) = (node.open(Inbound::default()), http_api::Entrance::http1("http"));
    tokio::spawn(server.serve(listener, entrance, std::future::pending()));
    let damage_found = async {
        while !replica.is_damaged() {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    };
    let why = tokio::select! {
        biased;
        why = replica.failed() => why,
        () = damage_found => "it is out of service, because its files are damaged".to_owned(),
    };
    ended(&cluster, id, &why)
}

fn settings(cluster: &Cluster, id: u64) -> Settings {
    Settings {
        id: NodeId(id),
        version: "simulated",
        open_registration: false,
        data_key: cluster.data_key.clone(),
        audit_key: gate::SigningKey::of_seed(&[id.to_le_bytes()[0]; 32]),
        audit_is_public: false,
        drain: Duration::ZERO,
        // A restored cluster would only export the same entries again.
        archive: cluster.archive.as_ref().map(|archive| archive.settings(id != RESTORED_NODE)),
        // Only `qgate doctor` uses it.
        backup: None,
    }
}

/// Every simulated host may be called.
fn egress() -> Egress {
    let hosts = vec!["192.168.0.0/16".to_owned()];
    let outbound = Outbound { allow: hosts.clone(), webhooks_allow: hosts, ..Outbound::default() };
    Egress::new(&outbound, &BTreeMap::new(), &Sinks::default(), Roots::none(), Path::new("."))
        .expect("the settings are valid")
}

/// A node cannot continue. That is a violation unless its disk has failed.
fn ended(cluster: &Cluster, id: u64, why: &str) -> turmoil::Result {
    tracing::info!(node = id, why, "a node cannot continue");
    // Errors of a failed disk, and of the store after it.
    let of_disk = [store::NO_SPACE, "Input/output error", "stopped after a failed write"];
    let says = |words: &[&str]| words.iter().any(|said| why.contains(said));
    if cluster.has_reason(id) && says(&of_disk) {
        Ok(())
    } else if cluster.is_damaged(id) {
        cluster.lost(id);
        Ok(())
    } else {
        Err(format!("node {id}: {why}").into())
    }
}

async fn bootstrap(
    cluster: &Cluster,
    replica: &Arc<Replica>,
    gate: &Arc<Gate>,
    operator: Operator,
) -> Result<(), Box<dyn std::error::Error>> {
    if cluster.is_known() {
        return Ok(());
    }
    replica.wait_for_leader(Duration::from_secs(30)).await?;
    let cluster_id = gate.log().status().cluster_id;
    if operator.upgrades {
        gate.bootstrap_at(Feature::Encryption.level() - 1, &cluster_id, &cluster.admin_key).await?;
        cluster.count(|counts| counts.upgrades += 1);
    } else {
        gate.bootstrap(&cluster_id, &cluster.admin_key).await?;
    }
    cluster.known_as(&cluster_id);
    Ok(())
}
