//! One node: the real replica, gate, executor and HTTP server, on simulated sockets.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use archive::Archiver;
use executor::Context;
use gate::{DocumentChecks, Gate, Settings};
use http_api::HttpConfig;
use outbound::{AddressRule, Client, Roots, Secrets};
use platform::net::TcpListener;
use replica::Replica;
use tokio::sync::watch;
use types::{Feature, NodeId};

use crate::cluster::{Cluster, HTTP_PORT, NODES, RESTORED_NODE};
use crate::encryption::{self, Operator};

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
    let config = cluster.config(id).await;
    let replica = match Replica::start(config, Some(peers)).await {
        Ok(replica) => replica,
        Err(error) => return ended(&cluster, id, &error.to_string()),
    };
    let settings = Settings {
        open_registration: false,
        data_key: cluster.data_key.clone(),
        documents: DocumentChecks::default(),
        witnesses: Vec::new(),
    };
    let gate = Gate::new(replica.clone(), NodeId(id), settings);
    tokio::spawn(gate::run_tick(gate.clone(), std::future::pending()));
    let key = gate::SigningKey::of_seed(&[id.to_le_bytes()[0]; 32]);
    tokio::spawn(gate::run_checkpoints(gate.clone(), key, std::future::pending()));
    tokio::spawn(gate.clone().run_watch());
    tokio::spawn(cluster.clocks.clone().check(id, gate.clone()));
    if id == 1 {
        bootstrap(&cluster, &replica, &gate, operator).await?;
    }
    if operator.upgrades {
        tokio::spawn(encryption::upgrade(gate.clone()));
    }
    if let Some(archive) = &cluster.archive {
        // A restored cluster would only export the same entries again.
        let settings = archive.settings(id != RESTORED_NODE);
        tokio::spawn(Archiver::new(gate.clone(), settings).run());
        tokio::spawn(archive.clone().observe(id, replica.clone(), gate.clone()));
    }
    // It is stopped when the node ends.
    let (_running, stopping) = watch::channel(false);
    tokio::spawn(executor::run(gate.clone(), Arc::new(context()), stopping));
    let config = HttpConfig { version: "simulated", audit_is_public: false };
    tokio::spawn(http_api::HttpServer::new(gate, config).serve(
        listener,
        http_api::Entrance::http1("http"),
        std::future::pending(),
    ));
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

/// What calls need: every simulated host may be called.
fn context() -> Context {
    let addresses = AddressRule::new(&["192.168.0.0/16"]).expect("a network");
    Context::new(Client::new(addresses, Roots::none()), Secrets::new(Vec::new()).expect("none"))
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
