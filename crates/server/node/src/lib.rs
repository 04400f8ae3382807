//! A whole node on any log: the gate, its background tasks and its routes.
//!
//! `qgate serve`, the simulator and the tests all start their nodes here. Invariant: a node's tasks
//! end with it.
#![forbid(unsafe_code)]

mod egress;
mod take_over;

use std::sync::Arc;
use std::time::Duration;

use archive::Archiver;
use bucket::Bucket;
use cluster_keys::seal::DataKey;
use cluster_log::Log;
use doctor::NodeDoctor;
use executor::lookups::{self, Lookups};
use gate::{Gate, SigningKey};
use http_api::{HttpConfig, HttpServer, OldCluster, TrustedProxies};
use tokio::sync::watch;
use tokio::task::JoinSet;
use types::NodeId;

pub use crate::egress::{Egress, NamedWitness, Outbound, Sinks};
use crate::take_over::{TakeOver, once_serving, told_to};

/// What a node is, apart from its log and its connections.
pub struct Settings {
    /// The node's id in its cluster.
    pub id: NodeId,
    /// The version that the API reports.
    pub version: &'static str,
    /// Whether agents may register without a key.
    pub open_registration: bool,
    /// The cluster's data key.
    pub data_key: DataKey,
    /// Signs this node's checkpoints of the audit log.
    pub audit_key: SigningKey,
    /// Whether checkpoints and tiles need no key.
    pub audit_is_public: bool,
    /// How long [`Node::drain`] waits for calls in flight.
    pub drain: Duration,
    /// Where old intents and audit entries go.
    pub archive: Option<archive::Settings>,
    /// The bucket of the log's continuous backup, which `qgate doctor` tries.
    pub backup: Option<Arc<dyn Bucket>>,
}

/// The other systems that the routes rely on.
#[derive(Default)]
pub struct Inbound {
    /// The identity provider and the issuers for workloads.
    pub issuers: Arc<oidc::Issuers>,
    /// The proxies in front of the listeners.
    pub proxies: TrustedProxies,
    /// The cluster that this one was restored from.
    pub old_cluster: Option<Arc<dyn OldCluster>>,
}

/// A running node. Dropping it aborts its tasks.
pub struct Node {
    id: NodeId,
    gate: Arc<Gate>,
    egress: Egress,
    http: HttpConfig,
    doctor: Arc<NodeDoctor>,
    /// What the executor shares with the look-ups.
    calls: Arc<executor::Context>,
    tasks: JoinSet<()>,
    stopping: watch::Sender<bool>,
    /// The tasks that send to other systems.
    senders: JoinSet<()>,
    draining: watch::Sender<bool>,
}

impl Node {
    /// Creates the gate, and starts the tasks that keep its ledger going.
    pub fn start(log: Arc<dyn Log>, settings: Settings, egress: Egress) -> Self {
        let mut node = Self::passive(log, &settings, egress);
        let Self { gate, calls, tasks, stopping, .. } = &mut node;
        let stop = || told_to(stopping.subscribe());
        tasks.spawn(gate.clone().run_upgrade());
        match settings.archive {
            Some(archive) => {
                tasks.spawn(once_serving(gate, Archiver::new(gate.clone(), archive).run()))
            }
            None => tasks.spawn(once_serving(gate, archive::watch_unconfigured(gate.clone()))),
        };
        tasks.spawn(lookups::install(gate, Lookups::new(calls.clone())));
        tasks.spawn(once_serving(gate, gate::run_tick(gate.clone(), stop())));
        tasks.spawn(once_serving(gate, gate::run_lookup_retries(gate.clone())));
        tasks.spawn(once_serving(gate, gate::run_sweeps(gate.clone())));
        tasks.spawn(once_serving(gate, gate::undo::run_undos(gate.clone())));
        if traces::is_enabled() {
            tasks.spawn(gate::run_hold_spans(gate.clone()));
        }
        let checkpoints = gate::run_checkpoints(gate.clone(), settings.audit_key, stop());
        tasks.spawn(once_serving(gate, checkpoints));
        node
    }

    /// A node that answers requests, but proposes nothing by itself and reads no look-ups. It lets
    /// a test decide on every log entry.
    pub fn passive(log: Arc<dyn Log>, settings: &Settings, egress: Egress) -> Self {
        let Settings { id, version, open_registration, audit_is_public, drain, .. } = *settings;
        let gate_settings = gate::Settings {
            open_registration,
            data_key: settings.data_key.clone(),
            documents: egress.checks(),
            witnesses: egress.witness_keys(),
        };
        let gate = Gate::new(log, id, gate_settings);
        let mut tasks = JoinSet::new();
        tasks.spawn(gate.clone().run_watch());
        let (client, secrets) = egress.client();
        let for_doctor = egress.for_doctor(settings.backup.clone());
        Self {
            id,
            doctor: NodeDoctor::install(gate.clone(), id, for_doctor),
            gate,
            egress,
            http: HttpConfig { version, audit_is_public },
            calls: Arc::new(executor::Context { drain, ..executor::Context::new(client, secrets) }),
            tasks,
            stopping: watch::Sender::new(false),
            senders: JoinSet::new(),
            draining: watch::Sender::new(false),
        }
    }

    /// The node's gate.
    pub fn gate(&self) -> &Arc<Gate> {
        &self.gate
    }

    /// Starts the tasks that send to other systems, and returns the routes. Call it once, when the
    /// node is known to fit its cluster. The tasks wait until that cluster is in production.
    pub fn open(&mut self, inbound: Inbound) -> HttpServer {
        let Self { egress, calls, senders, .. } = self;
        let (gate, draining) = (|| self.gate.clone(), || self.draining.subscribe());
        let later = || TakeOver { gate: gate(), stopping: draining() };
        senders.spawn(executor::keep_tokens(&gate(), egress.client().1, draining(), calls.drain));
        senders.spawn(later().announce());
        senders.spawn(later().then(executor::run(gate(), calls.clone(), draining())));
        senders.spawn(later().then(notifier::run(gate(), egress.channels(), draining())));
        senders.spawn(later().then(notifier::run_sinks(gate(), egress.sinks(), draining())));
        senders.spawn(later().then(witnesses::run(gate(), egress.witnesses(), draining())));

        let Inbound { issuers, proxies, old_cluster } = inbound;
        let outside = http_api::Outside {
            issuers,
            proxies,
            old_cluster,
            channels: Some(egress.channels()),
            doctor: Some(self.doctor.clone()),
        };
        HttpServer::with_outside(gate(), self.http, outside)
    }

    /// The routes of a [passive](Self::passive) node. They connect to no other system.
    pub fn routes(&self) -> HttpServer {
        HttpServer::new(self.gate.clone(), self.http)
    }

    /// Resolves when the node begins to stop. Its listeners wait for this.
    pub fn stopping(&self) -> impl Future<Output = ()> + Send + use<> {
        told_to(self.stopping.subscribe())
    }

    /// Ends the ticks and checkpoints, and tells the listeners to finish.
    pub fn begin_to_stop(&self) {
        self.stopping.send_replace(true);
    }

    /// Sends nothing new, and waits for the calls in flight. Do this after the listeners have
    /// ended, so that the effects of accepted requests still go out.
    pub async fn drain(&mut self) {
        self.draining.send_replace(true);
        while let Some(ended) = self.senders.join_next().await {
            if let Err(error) = ended {
                tracing::error!(node = self.id.0, %error, "a task panicked");
            }
        }
    }

    /// Aborts the calls in flight, which leaves them in doubt.
    pub async fn abort_calls(&mut self) {
        self.senders.shutdown().await;
    }

    /// Aborts all tasks, and waits until they have released the log.
    pub async fn stop(mut self) {
        self.abort_calls().await;
        self.tasks.shutdown().await;
    }
}
