//! A node's part in the cluster: it opens the disk, runs Raft, and is the gate's log.
//!
//! Promise: a start on the same data continues where the node stopped; a start on data that belongs
//! to another node, or that lost what it had acknowledged, fails.
//! Invariant: after a fault nothing is answered any more; [`Replica::failed`] says so.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU32;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use cluster_log::{Log as _, ProposeError};
use futures::future::{BoxFuture, join_all};
use openraft::Raft;
use openraft::async_runtime::watch::WatchReceiver as _;
use parking_lot::Mutex;
use platform::net::TcpListener;
use store::FileWatch;
use store::log::{LogStats, LogStore};
use store::state::StateStore;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use types::NodeId;

use crate::backup::shared::BackupState;
use crate::backup::{successor, upload};
use crate::config::{Begin, Config};
use crate::health::degradation::Degradation;
use crate::health::disk;
use crate::health::disk::DiskWatch;
use crate::health::files;
use crate::health::lag::Lag;
use crate::health::report;
use crate::health::scrub;
use crate::health::service;
use crate::health::strain;
use crate::health::unfit::StateFault;
use crate::log_time::Timekeeper;
use crate::membership::begin::{StartError, check_state, identify, must_be_first};
use crate::membership::join;
use crate::membership::members;
use crate::membership::restore::is_unfinished;
use crate::meters;
use crate::meters::ReplicaMeters;
use crate::peers::connections::{LocalNode, Peers};
use crate::peers::detours;
use crate::peers::held::HeldBytes;
use crate::peers::look::PeerView;
use crate::peers::peer_meters;
use crate::peers::probe;
use crate::peers::server;
use crate::propose;
use crate::queue::Queue;
use crate::raft::ahead::Ahead;
use crate::raft::log_store::RaftLog;
use crate::raft::network::Network;
use crate::raft::state_machine::{Listeners, StateMachine};
use crate::reads;
use crate::route::{Route, Routes};
use crate::shared::Core;
use crate::snapshots::erasure;
use crate::snapshots::send::Pace;
use crate::snapshots::upkeep;

/// How long a stop waits for Raft's tasks to release the disk.
const RELEASE_WAIT: Duration = Duration::from_secs(5);

/// How long a node that stops waits for another leader.
const HAND_OVER_WAIT: Duration = Duration::from_secs(3);

/// The replicated log of one node.
pub struct Replica {
    pub(crate) core: Arc<Core>,
    file_watch: Arc<FileWatch>,
    tasks: Mutex<Vec<JoinHandle<()>>>,
    /// The server for other nodes.
    peer_server: Mutex<Option<JoinHandle<()>>>,
}

impl Replica {
    /// Opens or creates the data, and starts the node.
    ///
    /// # Errors
    /// [`StartError`] says what is wrong with the data or the configuration.
    pub fn start(
        config: Config,
        listener: Option<TcpListener>,
    ) -> BoxFuture<'static, Result<Arc<Self>, StartError>> {
        Box::pin(Self::open_and_start(config, listener))
    }

    async fn open_and_start(
        mut config: Config,
        listener: Option<TcpListener>,
    ) -> Result<Arc<Self>, StartError> {
        if is_unfinished(&config.data_dir) {
            return Err(StartError::Unfinished(config.data_dir));
        }
        files::check_marker(&config.data_dir)?;
        let meters = ReplicaMeters::default();
        // Before anything is written: a disk that was full at the stop is full at the start.
        let disk = DiskWatch::new(config.disk);
        if config.data_dir.is_dir() {
            disk.look(&config.data_dir);
        }
        if disk.is_at_end() {
            return Err(StartError::DiskFull(disk.end_of(&config.data_dir)));
        }
        let log = Arc::new(LogStore::open(&config.data_dir, &config.log, &config.master_key())?);
        let state = Arc::new(StateStore::open(&config.data_dir, &config.master_key())?);
        check_state(&log, &state)?;
        if log.last().is_none() && log.purged().is_none() && config.begin == Begin::Cluster {
            must_be_first(&config).await?;
        }
        let identity = identify(&log, &config, state.applied().is_some())?;
        let file_watch = Arc::new(FileWatch::new(&config.data_dir));
        // Later checks compare the files with those that this one sees.
        file_watch.check(&log, &state);
        let unfit = service::remembered(&log)?;
        let cluster_id = identity.cluster_id.clone();
        config.address.incarnation = identity.incarnation;
        config.address.shall_vote = true;
        let listeners = Listeners::default();
        let raft_log = RaftLog::new(log.clone(), state.clone(), Ahead::of(config.node));
        let machine = StateMachine::open(raft_log.clone(), listeners.clone());
        let peers = Arc::new(Peers::new(
            cluster_id.clone(),
            LocalNode { node: config.node, data: identity.incarnation },
            config.identity.clone(),
            config.connect_wait(),
        ));
        let pace = Pace::new(config.snapshot_bytes_per_second);
        let held = HeldBytes::default();
        let damage = state.damage().clone();
        let ends = raft_log.ends.clone();
        let stopping = watch::Sender::new(false);
        let network = Network {
            peers: peers.clone(),
            pace,
            held: held.clone(),
            damage,
            ends: ends.clone(),
            stopping: stopping.subscribe(),
        };
        let raft = Raft::new(
            config.node.0,
            Arc::new(config.raft(&cluster_id).map_err(StartError::raft)?),
            network,
            raft_log,
            machine.map_err(StartError::raft)?,
        )
        .await
        .map_err(StartError::raft)?;
        let is_known = raft.is_initialized().await.map_err(StartError::raft)?;
        let begun = match config.begin {
            _ if is_known => Ok(()),
            Begin::Cluster => {
                let members = BTreeMap::from([(config.node.0, config.address.clone())]);
                raft.initialize(members).await.map_err(StartError::raft)
            }
            Begin::Join(_) => Ok(()),
            Begin::Resume => Err(StartError::NoCluster),
        };
        if let Err(error) = begun {
            _ = raft.shutdown().await;
            drop(raft);
            until_released(&log, &state).await;
            return Err(error);
        }
        let (reads, asks) = reads::queue();
        let leader_wait = config.leader_wait;
        let core = Arc::new(Core {
            lag: Lag::new(config.allowed_lag(), Instant::now()),
            config,
            cluster_id,
            started: Instant::now(),
            metrics: raft.metrics(),
            route: Routes::new(raft.metrics()),
            raft,
            log,
            state,
            listeners,
            queue: Queue::new(leader_wait),
            peers,
            changing: tokio::sync::Mutex::default(),
            handing_over: Mutex::new(None),
            receiving: tokio::sync::Mutex::default(),
            backing_up: Arc::default(),
            backup: BackupState::default(),
            reads,
            stopping,
            fault: watch::Sender::new(None),
            time: Timekeeper::default(),
            level: AtomicU32::new(0),
            meters,
            disk,
            look: PeerView::default(),
            strain: Degradation::default(),
            held,
            ends,
            examiner: OnceLock::new(),
        });
        if let Some((unfit, why)) = unfit {
            core.take_out_of_service(unfit, &why);
        }
        let mut tasks = vec![
            tokio::spawn(propose::run(core.clone())),
            tokio::spawn(reads::run(core.clone(), asks)),
            tokio::spawn(upkeep::run(core.clone())),
            tokio::spawn(erasure::run(core.clone())),
            tokio::spawn(files::run(core.clone(), file_watch.clone())),
            tokio::spawn(scrub::run(core.clone())),
            tokio::spawn(members::run(core.clone())),
            tokio::spawn(probe::run(core.clone())),
            tokio::spawn(detours::run(core.clone())),
            tokio::spawn(report::run(core.clone())),
            tokio::spawn(strain::run(core.clone())),
            tokio::spawn(watch_raft(core.clone())),
            tokio::spawn(meters::count_leaders(core.clone())),
        ];
        tasks.push(tokio::spawn(join::keep_known(core.clone())));
        if let Begin::Join(plan) = core.config.begin.clone() {
            tasks.push(tokio::spawn(join::run(core.clone(), plan, is_known)));
        }
        if let Some(settings) = core.config.backup.clone() {
            tasks.push(tokio::spawn(successor::run(core.clone(), settings.clone())));
            tasks.push(tokio::spawn(upload::run(core.clone(), settings)));
        }
        let peer_server = Mutex::new(None);
        if let Some(listener) = listener {
            *peer_server.lock() = Some(server::open(core.clone(), listener));
        }
        Ok(Arc::new(Self { core, file_watch, tasks: Mutex::new(tasks), peer_server }))
    }

    /// Waits until a leader is known, at most this long.
    ///
    /// # Errors
    /// [`ProposeError::NoLeader`] if none is by then.
    pub async fn wait_for_leader(&self, wait: Duration) -> Result<NodeId, ProposeError> {
        let mut metrics = self.core.raft.metrics();
        let known = metrics.wait_until(|metrics| metrics.current_leader.is_some());
        match tokio::time::timeout(wait, known).await {
            Ok(Ok(metrics)) => metrics.current_leader.map(NodeId).ok_or(ProposeError::NoLeader),
            Ok(Err(_)) => Err(ProposeError::Stopping),
            Err(_) => Err(ProposeError::NoLeader),
        }
    }

    /// Returns the reason when this node cannot continue; the process should exit then.
    pub async fn failed(&self) -> String {
        let mut fault = self.core.fault.subscribe();
        match fault.wait_for(Option::is_some).await {
            Ok(reason) => reason.clone().unwrap_or_default(),
            Err(_) => "the replica is gone".to_owned(),
        }
    }

    /// Whether it stopped, or has to, for lack of disk space.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        self.core.disk.is_at_end() || self.core.fault.borrow().as_deref().is_some_and(disk::no_room)
    }

    /// Whether it is out of service because its files are damaged or lost.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.core.look.bars.lock().unfit == Some(StateFault::Damaged)
    }

    /// Stops the node: answers what waits, and releases the disk.
    pub async fn shutdown(&self) {
        // No other node may be left to upload the last entries.
        if self.core.leading_term().is_some() && self.core.is_healthy() {
            self.wait_for_upload().await;
        }
        self.core.stopping.send_replace(true);
        self.core.queue.close();
        if self.core.raft.shutdown().await.is_err() {
            tracing::warn!("raft had already stopped");
        }
        self.core.state.abandon_snapshots();
        // Its streams have ended with Raft, and so do its connections.
        let peer_server = self.peer_server.lock().take();
        if let Some(peer_server) = peer_server {
            _ = peer_server.await;
        }
        let tasks = std::mem::take(&mut *self.tasks.lock());
        for task in tasks {
            // The reads task waits for all senders to close, one of which is ours.
            task.abort();
            _ = task.await;
        }
        files::record_at_stop(&self.core, self.file_watch.clone()).await;
        let state = self.core.state.clone();
        if let Ok(Err(error)) = platform::blocking(move || state.flush()).await {
            tracing::warn!(%error, "the last flush failed; the next start replays more");
        }
        until_released(&self.core.log, &self.core.state).await;
    }

    /// The first step of a stop: this node does not become the leader any more, and if it is, it
    /// transfers leadership. A cluster without another voter keeps its leader.
    pub async fn hand_over(&self) {
        let core = &self.core;
        if core.voters().len() <= 1 {
            return;
        }
        core.bar(|bars| bars.is_stopping = true);
        if !core.route.now().is_some_and(Route::is_here) {
            return;
        }
        let handed = tokio::time::timeout(HAND_OVER_WAIT, members::make_room(core, None));
        tokio::select! {
            handed = handed => match handed {
                Ok(Ok(())) => tracing::info!("leadership transferred"),
                Ok(Err(error)) => tracing::warn!(%error, "stopping as the leader"),
                Err(_) => tracing::warn!("leadership transfer timed out; stopping as the leader"),
            },
            () = until_majority_lost(core) => tracing::info!("no majority is left to take over"),
        }
    }

    /// Counters of the log on disk.
    #[must_use]
    pub fn log_stats(&self) -> LogStats {
        self.core.log.stats()
    }

    /// The index up to which the log was purged.
    #[must_use]
    pub fn purged(&self) -> Option<u64> {
        self.core.log.purged()
    }

    /// Commands queued for the log.
    #[must_use]
    pub fn queue_depth(&self) -> usize {
        self.core.queue.len()
    }

    /// Bytes of entries sent to other nodes and not acknowledged.
    #[must_use]
    pub fn held_bytes(&self) -> usize {
        self.core.held.now()
    }

    /// Updates the metrics that are read at each scrape only.
    pub fn sample(&self) {
        self.core.log.sample();
        self.core.state.sample();
        self.core.meters.sample(&self.core);
    }

    /// Records one series per other node, on the recorder of one scrape: nodes join and leave.
    pub fn sample_peers(&self) {
        peer_meters::sample(&self.core);
    }

    /// The state on disk, for backups and checks.
    #[must_use]
    pub fn state(&self) -> &StateStore {
        &self.core.state
    }
}

/// Waits until nobody can be elected, as when all nodes are stopped at once.
async fn until_majority_lost(core: &Core) {
    // A probe that failed a moment ago may be answered now.
    join_all(
        core.other_members()
            .into_keys()
            .filter(|node| core.look.is_lost(*node))
            .map(|node| core.probe(node)),
    )
    .await;
    while !core.has_lost_majority() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Waits until only the caller holds the data: tasks of Raft outlive its shutdown.
async fn until_released(log: &Arc<LogStore>, state: &Arc<StateStore>) {
    let released = async {
        while Arc::strong_count(log) > 1 || Arc::strong_count(state) > 1 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    if tokio::time::timeout(RELEASE_WAIT, released).await.is_err() {
        tracing::warn!("a task still holds the data");
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.core.queue.close();
        self.tasks.lock().iter().for_each(JoinHandle::abort);
        self.peer_server.lock().iter().for_each(JoinHandle::abort);
    }
}

/// Turns an unexpected end of Raft into a fault.
async fn watch_raft(core: Arc<Core>) {
    let mut metrics = core.raft.metrics();
    let stopped = metrics.wait_until(|metrics| metrics.running_state.is_err()).await;
    let reason = match stopped {
        Ok(metrics) => metrics.running_state.as_ref().err().map(ToString::to_string),
        Err(_) => None,
    };
    if !*core.stopping.borrow() {
        let reason = reason.unwrap_or_else(|| "raft stopped".to_owned());
        tracing::error!(%reason, "this node cannot continue");
        core.fail(reason);
    }
}
