//! `qgate serve`: one node, from its data to its listeners.
//!
//! Starts the replica, the gate and the listeners in this order and stops them in reverse, so that
//! every accepted request is answered; metrics are served from before a leader is known until all
//! else has stopped. Promise: the process exits with 0 after a stop signal, and with 1 and the
//! reason when the node cannot continue.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use cluster_log::Log as _;
use gate::Freshness;
use ledger::query;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::files::Readable;
use qgate_terminal::logging;
use qgate_terminal::output::{line, note};
use qgate_terminal::print_queue;
use qgate_terminal::runtime::block_on;
use qgate_terminal::signals::StopSignals;
use qgate_terminal::trace_export::TraceExport;
use replica::{Replica, is_unfinished};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use types::NodeId;

use crate::config::egress::outward;
use crate::config::{Config, sign_in};
use crate::keys::admin_recovery;
use crate::keys::audit_key;
use crate::keys::data_key;
use crate::keys::first_key::FirstKeyFile;
use crate::listeners;
use crate::listeners::{Listener, Listeners, RELOAD_EVERY};
use crate::metrics_listener::MetricsListener;
use crate::old_uploads::OldUploads;
use crate::open_files;
use crate::replication::{
    archive_settings, archive_warning, backup_settings, check_identity, identity, replica_config,
};
#[cfg(target_os = "linux")]
use crate::service_manager;

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::commands::serve";

/// How long a node waits for a leader before it reports that there is none.
const LEAD_WITHIN: Duration = Duration::from_secs(30);

/// Run one node, until it receives SIGINT, SIGTERM or SIGHUP.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate serve --config node.yaml\n\n\
    node.yaml:\n  \
    node: {id: 1}\n  \
    data_dir: data\n  \
    http: {listen: \"127.0.0.1:4000\"}\n  \
    metrics: {listen: \"127.0.0.1:4003\"}\n  \
    peer: {listen: \"127.0.0.1:4002\"}\n  \
    cluster: {profile: lan, initialise: true}\n\n\
    To add a node, replace `initialise` with `join`. Give the address of an existing node and\n\
    a token from `qgate cluster token`:\n  \
    cluster: {profile: lan, join: {ask: {1: \"127.0.0.1:4002\"}, token_file: join.token}}\n\
    All nodes must use the same data key (data_key_file). If they run on several machines, set\n\
    `advertise` in `http` and `peer` to addresses that the other nodes can reach. Also set\n\
    `ca`, `certificate` and `key` in `peer.tls`. The node reloads these PEM files while it\n\
    runs.\n\n\
    A new cluster's first admin API key is printed once, and stored in data_dir/admin.key or\n\
    admin_key_file until you delete that file. `grpc: {listen: \"127.0.0.1:4001\"}` starts the\n\
    gRPC listener too (docs/reference/api.md).\n\n\
    disk_reserve_bytes, disk_quota_bytes, disk_stop_bytes and disk_ballast_bytes limit what a\n\
    node uses of its disk (docs/guides/operate/operations.md).")]
pub struct ServeArgs {
    /// YAML configuration file of the node, e.g. node.yaml
    #[arg(long, value_name = "FILE")]
    config: PathBuf,

    /// Validate the configuration without starting the node
    #[arg(long)]
    check: bool,

    /// Number of threads that serve requests, not counting disk threads, e.g. 2. The default is
    /// half the cores, or 2 on a machine with two or three cores
    #[arg(long, env = "QGATE_THREADS", value_name = "NUMBER",
        value_parser = clap::value_parser!(u16).range(1..=THREADS_MAX))]
    threads: Option<u16>,
}

/// How long a node that failed may take to release its data.
const STOP_WITHIN: Duration = Duration::from_secs(30);

/// How long a node that damage has stopped keeps serving its metrics, so that the alert fires.
const REPORT_DAMAGE_FOR: Duration = Duration::from_secs(90);

/// What is to be done with the first admin's key.
const TAKE_AWAY: &str = "keep it somewhere safe and delete that file";

/// More than any machine needs.
const THREADS_MAX: i64 = 256;

impl ServeArgs {
    /// How many threads serve requests.
    fn threads(&self) -> usize {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        self.threads.map_or_else(|| (cores / 2).max(cores.min(2)), usize::from)
    }
}

/// Runs `qgate serve`.
pub fn serve(args: ServeArgs) -> Outcome {
    block_on(args.threads(), Box::pin(run(args)))
}

async fn run(args: ServeArgs) -> Outcome {
    let config = Config::load(&args.config).map_err(Failure::usage)?;
    if args.check {
        let outward = outward(&config)?;
        sign_in::issuers(&config, &outward)?;
        backup_settings(&config, &outward)?;
        archive_settings(&config, &outward)?;
        if let Some(warning) = archive_warning(&config) {
            note(&format!("warning: {warning}"));
        }
        for (name, listener) in config.listeners() {
            if let Some(warning) = listener.certificate(name)?.and_then(|tls| tls.warning()) {
                note(&format!("warning: {warning}"));
            }
        }
        if let Some(warning) = check_identity(&config)? {
            note(&format!("warning: {warning}"));
        }
        if let Err(warning) = TraceExport::check() {
            note(&format!("warning: {warning}"));
        }
        line(&format!("{}: valid", args.config.display()));
        return Ok(Exit::Done);
    }
    print_queue::start()
        .map_err(|error| Failure::refused(format!("logging cannot start: {error}")))?;
    logging::start(&config.log)?;
    let _traces = TraceExport::start("quorum-gate", Some(config.node.id.to_string()))
        .inspect_err(|warning| tracing::warn!(target: LOG_TARGET, "{warning}"));
    open_files::raise_limit();
    // Huge pages would add about 25 MiB to the memory that one large request takes.
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::thread::disable_transparent_huge_pages(true) {
        tracing::debug!(target: LOG_TARGET, %error, "cannot disable transparent huge pages");
    }
    let mut stop = StopSignals::of_a_node()?;
    let http = Listener::open("http", &config.http).await?;
    let grpc = match &config.grpc {
        Some(grpc) => Some(Listener::open("grpc", grpc).await?),
        None => None,
    };
    let peers = match &config.peer {
        Some(peer) => Some(listeners::bind("peer", peer.listen).await?),
        None => None,
    };
    let metrics = match &config.metrics {
        Some(port) => Some(MetricsListener::new(Listener::open("metrics", port).await?)?),
        None => None,
    };
    let mut node = Node::start(&config, peers).await?;
    let metrics =
        metrics.map(|listener| listener.open(config.node.id, node.running.gate(), &node.replica));
    let served = match node.open(&config).await {
        Ok(()) => node.serve(&config, Listeners { http, grpc }, &mut stop).await,
        Err(failure) => Err(failure),
    };
    let replica = node.replica.clone();
    match &served {
        Ok(()) => node.stop().await,
        // This may never end: a disk that hangs blocks threads that nobody can end.
        Err(failure) if tokio::time::timeout(STOP_WITHIN, node.stop()).await.is_err() => {
            tracing::error!(
                target: LOG_TARGET,
                "a part of this node does not stop; the process exits anyway"
            );
            note(&failure.to_string());
            print_queue::flush();
            std::process::exit(failure.exit as i32);
        }
        Err(_) => {}
    }
    if let Some(metrics) = metrics {
        if served.is_err() && replica.is_damaged() {
            let seconds = REPORT_DAMAGE_FOR.as_secs();
            tracing::error!(target: LOG_TARGET, seconds, "serving only metrics before exiting");
            _ = tokio::time::timeout(REPORT_DAMAGE_FOR, stop.wait()).await;
        }
        metrics.close().await;
    }
    drop(replica);
    served?;
    tracing::info!(target: LOG_TARGET, node = config.node.id, "stopped");
    Ok(Exit::Done)
}

/// A running node and its replica, without its listeners.
struct Node {
    id: u64,
    replica: Arc<Replica>,
    running: node::Node,
    issuers: Arc<oidc::Issuers>,
    /// Reloads the certificate for other nodes until it is dropped.
    _reloading: JoinSet<()>,
}

impl Node {
    async fn start(config: &Config, peers: Option<TcpListener>) -> Result<Self, Failure> {
        // First, so that a configuration that cannot be used leaves the disk unchanged.
        let outward = outward(config)?;
        let issuers = sign_in::issuers(config, &outward)?;
        let backup = backup_settings(config, &outward)?;
        let bucket = backup.as_ref().map(|backup| backup.bucket.clone());
        let archive = archive_settings(config, &outward)?;
        if let Some(warning) = archive_warning(config) {
            tracing::warn!(target: LOG_TARGET, "{warning}");
        }
        let has_data = check_data(config)?;
        let may_make_key = !has_data && config.cluster.join.is_none();
        let data_key = data_key::load(&config.data_key_file, may_make_key)?;
        let identity = identity(config)?;
        let mut reloading = JoinSet::new();
        if let Some(identity) = &identity {
            reloading.spawn(identity.watch(RELOAD_EVERY));
        }
        let mut settings = replica_config(config, &data_key, identity, has_data)?;
        settings.backup = backup;
        let replica = Replica::start(settings, peers).await.map_err(|error| {
            let what = format!("node {} cannot start: {error}", config.node.id);
            if error.is_disk_full() { Failure::disk_full(what) } else { Failure::refused(what) }
        })?;
        if config.cluster.initialise {
            let text = b"This node has created its cluster. See docs/reference/cluster.md \
                  before you delete this.\n";
            files::replace(&mark(&config.data_dir), text, Readable::All)
                .map_err(|error| Failure::refused(error.to_string()))?;
        }
        let settings = node::Settings {
            id: NodeId(config.node.id),
            version: env!("CARGO_PKG_VERSION"),
            open_registration: config.registration.open,
            data_key,
            audit_key: audit_key::load(&config.data_dir)?,
            audit_is_public: config.audit.public,
            drain: Duration::from_secs(config.executor_drain_seconds),
            archive,
            backup: bucket,
        };
        let running = node::Node::start(replica.clone(), settings, outward);
        Ok(Self { id: config.node.id, replica, running, issuers, _reloading: reloading })
    }

    /// Waits for a leader; gives a new cluster its first admin and shows the key once. The key is
    /// on disk before it is proposed to the cluster.
    async fn open(&self, config: &Config) -> Result<(), Failure> {
        let gate = self.running.gate();
        self.replica.check_data_keys().await.map_err(|reason| self.failed(&reason))?;
        if gate.settings().data_key.has_next() {
            let warning = "the data key is not replaced yet: its new line is still marked `next`";
            tracing::warn!(target: LOG_TARGET, "{warning}");
        }
        let cannot = |what: String| Failure::refused(format!("node {} {what}", self.id));
        let found = tokio::select! {
            found = self.replica.wait_for_leader(LEAD_WITHIN) => found,
            reason = self.replica.failed() => return Err(self.failed(&reason)),
        };
        // Nobody joins a cluster before it has its admin.
        let is_created = self.replica.status().members.len() > 1;
        if !config.cluster.initialise || is_created {
            // The others may be down: the node reports that itself, and continues when they return.
            if let Err(error) = found {
                tracing::warn!(
                    target: LOG_TARGET,
                    node = self.id, %error, "no leader yet; serving anyway"
                );
            }
        } else if let Err(error) = found {
            return Err(cannot(format!("found no leader: {error}")));
        }
        if !config.cluster.initialise {
            return Ok(());
        }
        let has_admin = is_created || {
            let read = gate.read(Freshness::default(), |state, _| Ok(query::cluster(state)?));
            let read = read.await;
            read.map_err(|error| cannot(format!("cannot read its state: {error}")))?.0.is_some()
        };
        let file = FirstKeyFile::of(config);
        let shown = file.path().display();
        if has_admin {
            // An interrupted start printed nothing; a path from the configuration is known already.
            let lies_here = config.admin_key_file.is_none() && file.path().is_file();
            if lies_here {
                line(&format!("the first admin's key is in {shown}; {TAKE_AWAY}"));
            }
            return Ok(());
        }
        let failed = |error| cannot(format!("cannot store the first admin's key: {error}"));
        let key = file.read_or_make().map_err(failed)?;
        let cluster_id = gate.log().status().cluster_id;
        let made = gate.bootstrap(&cluster_id, &key).await.map_err(|error| {
            cannot(format!("cannot tell whether it has an admin: {error}"))
                .next(format!("start it again to finish; the admin's key is in {shown}"))
        })?;
        if made || gate.authenticate(key.reveal()).is_ok() {
            line(&format!("admin key, shown once: {}", key.reveal()));
            if config.admin_key_file.is_none() {
                line(&format!("it is also in {shown}; {TAKE_AWAY}"));
            }
        }
        Ok(())
    }

    /// Serves until a signal or a fault ends it; requests in flight are answered first.
    async fn serve(
        &mut self,
        config: &Config,
        sockets: Listeners,
        stop: &mut StopSignals,
    ) -> Result<(), Failure> {
        let address = sockets.http.socket.local_addr().map(|address| address.to_string());
        tracing::info!(
            target: LOG_TARGET,
            node = self.id,
            http = address.unwrap_or_default(),
            version = env!("CARGO_PKG_VERSION"),
            "serving"
        );
        let gate = self.running.gate().clone();
        let recovery = admin_recovery::serve(&gate, &config.data_dir);
        let old_uploads = OldUploads { gate: gate.clone(), config: config.clone() };
        let server = self.running.open(node::Inbound {
            issuers: self.issuers.clone(),
            proxies: config.proxies().expect("the configuration was checked"),
            old_cluster: Some(Arc::new(old_uploads)),
        });
        let mut server = tokio::spawn(sockets.serve(server, self.running.stopping()));
        #[cfg(target_os = "linux")]
        service_manager::serving();
        let ended = tokio::select! {
            signal = stop.wait() => {
                tracing::info!(target: LOG_TARGET, node = self.id, signal, "stopping");
                #[cfg(target_os = "linux")]
                service_manager::stopping();
                Ok(())
            }
            reason = self.replica.failed() => Err(self.failed(&reason)),
            never = recovery => match never {},
            ended = &mut server => {
                self.running.abort_calls().await;
                return Err(listeners::ended(ended));
            }
        };
        if ended.is_ok() {
            self.replica.hand_over().await;
        }
        self.running.begin_to_stop();
        let server = server.await;
        if ended.is_ok() {
            self.running.drain().await;
        } else {
            // The log accepts no more reports, so calls in flight are in doubt already: the sooner
            // this process exits, the sooner the next start records that.
            self.running.abort_calls().await;
        }
        match server {
            Ok(Ok(())) => ended,
            other => ended.and(Err(listeners::ended(other))),
        }
    }

    /// Why it cannot continue, and what to do.
    fn failed(&self, reason: &str) -> Failure {
        let what = format!("node {} cannot continue: {reason}", self.id);
        if self.replica.is_disk_full() {
            return Failure::disk_full(what)
                .next("free disk space (docs/guides/operate/operations.md), then start it again");
        }
        if self.replica.is_damaged() || replica::reports_damage(reason) {
            return Failure::refused(what)
                .next("see \"Damaged or lost data\" in docs/guides/operate/operations.md");
        }
        Failure::refused(what).next("see what its log says before this line, then start it again")
    }

    async fn stop(self) {
        self.running.begin_to_stop();
        self.replica.shutdown().await;
        self.running.stop().await;
    }
}

/// True if there is data already. A node that may not create a cluster needs some.
fn check_data(config: &Config) -> Result<bool, Failure> {
    let data_dir = &config.data_dir;
    // The log: other files may be there too, such as those of the file system itself. The replica
    // refuses the remains of an interrupted restore.
    let has_data = data_dir.join("raft").is_dir() || is_unfinished(data_dir);
    if !has_data && !config.cluster.initialise && config.cluster.join.is_none() {
        let what =
            format!("{} has no data, and this node may not create a cluster", data_dir.display());
        return Err(Failure::usage(what).next(
            "set data_dir to the node's data, add `cluster: {initialise: true}`, or have it join \
             one with `cluster: {join: …}`",
        ));
    }
    let mark = mark(data_dir);
    if !has_data && config.cluster.initialise && mark.exists() {
        let what = format!(
            "this node created a cluster before, and {} is empty: its data is lost",
            data_dir.display()
        );
        return Err(Failure::refused(what).next(format!(
            "if the cluster's other nodes still exist, remove this one and let it join under a new \
             id (docs/reference/cluster.md); otherwise restore a backup \
             (docs/guides/operate/recovery.md); to create a new cluster, delete {} first",
            mark.display()
        )));
    }
    files::make_private_dir(data_dir).map_err(|error| Failure::refused(error.to_string()))?;
    Ok(has_data)
}

/// The marker next to the data of a node that has created its cluster.
fn mark(data_dir: &Path) -> PathBuf {
    let mut name = data_dir.as_os_str().to_owned();
    name.push(".initialised");
    PathBuf::from(name)
}
