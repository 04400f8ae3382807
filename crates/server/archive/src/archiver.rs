//! The archive's task on each node: it watches the bucket, and runs the jobs while the node leads.
//!
//! Promise: each job has its own schedule, so one that fails or is always busy stops no other.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{join_all, join4};
use gate::Gate;
use ledger::query::{self, ClusterMode, archive};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::error::ArchiveError;
use crate::leader::Leader;
use crate::meters::Meters;
use crate::node::{Node, look};
use crate::retention::Retention;
use crate::settings::Settings;
use crate::source::Source;
use crate::{compare, deletion, export, markers, moves, seal};

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(60 * 60);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// How soon a change of leader is noticed, and the shortest pause of any job.
const POLL_EVERY: Duration = Duration::from_millis(100);

const CHECK_TERM_EVERY: Duration = Duration::from_secs(2);
const REWRITE_EVERY: Duration = Duration::from_secs(5);
const CHECK_BUCKET_EVERY: Duration = Duration::from_secs(10 * 60);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(5 * 60);

/// The archive on one node.
pub struct Archiver {
    node: Node,
    failing_jobs: Mutex<BTreeSet<Job>>,
    is_unreadable: AtomicBool,
    /// The warning of the last comparison, if it found segments missing.
    missing: Mutex<Option<String>>,
    /// What the jobs keep between calls of [`Self::catch_up`].
    memory: Memory,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Job {
    Retention,
    Rewrite,
    Seal,
    Export,
    Move,
    MoveLate,
    Deletion,
    Markers,
}

/// What a job keeps between its passes, only to save requests.
#[derive(Default)]
struct Memory {
    retention: Retention,
    marked: u64,
}

impl Archiver {
    /// Lets the gate read from the archive.
    #[must_use]
    pub fn new(gate: Arc<Gate>, settings: Settings) -> Self {
        let meters = Meters::default();
        let source = Source::new(settings.bucket.clone(), meters.fetches.clone());
        gate.set_archive(Arc::new(source.clone()));
        Self {
            node: Node { gate, settings, source, meters },
            failing_jobs: Mutex::default(),
            is_unreadable: AtomicBool::new(false),
            missing: Mutex::default(),
            memory: Memory::default(),
        }
    }

    /// Runs until it is dropped.
    pub async fn run(self) {
        Box::pin(join4(self.lead(), self.watch_bucket(), self.watch_segments(), self.report()))
            .await;
    }

    /// Does all that is possible now, without waiting for segments to fill. It never sleeps.
    ///
    /// # Errors
    /// The first failure.
    pub async fn catch_up(&mut self) -> Result<(), ArchiveError> {
        let Some(leader) = Leader::new(&self.node, Duration::ZERO)? else { return Ok(()) };
        let mut before = None;
        loop {
            let step = look(&self.node.gate, |state| archive::state(state))?.step;
            if before.replace(step) == Some(step) {
                return Ok(());
            }
            for job in Job::ALL {
                Box::pin(job.run_once(&leader, &mut self.memory)).await?;
            }
        }
    }

    /// Makes the next reads go to the bucket.
    pub fn clear_cache(&self) {
        self.node.source.clear();
    }

    async fn lead(&self) {
        let (log, patience) = (self.node.gate.log(), self.node.settings.after.min(DAY));
        let working_term = || log.leading_term().filter(|_| !log.may_be_replaced());
        loop {
            sleep(POLL_EVERY).await;
            let Some(term) = working_term().filter(|_| log.knows_time()) else { continue };
            let Ok(Some(leader)) = Leader::new(&self.node, patience) else { continue };
            let deposed = async {
                while working_term() == Some(term) {
                    sleep(POLL_EVERY).await;
                }
            };
            let jobs = Job::ALL.map(|job| Box::pin(self.repeat(&leader, job)));
            tokio::select! {
                biased;
                () = deposed => {}
                _ = join_all(jobs) => {}
            }
            self.failing_jobs.lock().clear();
        }
    }

    async fn repeat(&self, leader: &Leader<'_>, job: Job) {
        let after = self.node.settings.after;
        let (mut memory, mut retry_after) = (Memory::default(), Duration::ZERO);
        loop {
            let pause = match job.run_once(leader, &mut memory).await {
                Ok(()) => {
                    self.failing_jobs.lock().remove(&job);
                    retry_after = Duration::ZERO;
                    job.interval(after)
                }
                Err(error) => {
                    tracing::warn!(?job, %error, "a job of the archive failed, retrying");
                    self.failing_jobs.lock().insert(job);
                    retry_after = (2 * retry_after).max(POLL_EVERY).min(RETRY_AFTER_MAX).min(after);
                    retry_after
                }
            };
            sleep(pause.max(POLL_EVERY)).await;
        }
    }

    /// Reveals a node with other settings, or an unshared directory, before a read depends on it.
    async fn watch_bucket(&self) {
        loop {
            let mut check = Box::pin(self.node.check_bucket());
            let result = loop {
                // A read of a hanging mount cannot be cancelled, so no second one is started.
                if let Ok(result) = timeout(MINUTE, &mut check).await {
                    break result;
                }
                tracing::warn!("the archive's bucket does not answer");
                self.is_unreadable.store(true, Ordering::Relaxed);
            };
            self.is_unreadable.store(result.is_err(), Ordering::Relaxed);
            if let Err(error) = &result {
                tracing::warn!(%error, "this node cannot read the archive");
            }
            let pause = match result {
                Ok(true) => CHECK_BUCKET_EVERY,
                _ => self.node.settings.after.clamp(POLL_EVERY, MINUTE),
            };
            sleep(pause).await;
        }
    }

    /// Every node compares, so that the status of any of them shows a loss.
    async fn watch_segments(&self) {
        let (log, after) = (self.node.gate.log(), self.node.settings.after);
        loop {
            let (term, began) = (log.status().term, Instant::now());
            let pause = match compare::missing_segments(&self.node).await {
                Ok(missing) => {
                    *self.missing.lock() = missing.first().map(|first| {
                        let count = missing.len();
                        tracing::error!(count, first, "the archive lacks segments");
                        format!(
                            "the archive lacks {count} of its segments, such as {first}; copy them \
                             from its former place, its versions or its replica"
                        )
                    });
                    if missing.is_empty() { DAY } else { after.min(RETRY_AFTER_MAX) }
                }
                Err(error) => {
                    tracing::debug!(%error, "the archive was not compared, retrying");
                    after.min(MINUTE)
                }
            };
            // Another leader may have written its last segments to another place.
            loop {
                sleep(after.clamp(POLL_EVERY, CHECK_TERM_EVERY)).await;
                if began.elapsed() >= pause || log.status().term != term {
                    break;
                }
            }
        }
    }

    async fn report(&self) {
        let Node { gate, source, meters, settings } = &self.node;
        loop {
            source.drop_unused();
            let is_failing = self.is_unreadable.load(Ordering::Relaxed)
                || source.has_found_damage()
                || !self.failing_jobs.lock().is_empty();
            let general = "this node cannot read or maintain the archive; its log has the cause";
            let failure =
                self.missing.lock().clone().or_else(|| is_failing.then(|| general.into()));
            meters.failing.set(u8::from(failure.is_some()));
            gate.set_archive_failure(failure);
            if let Ok(state) = look(gate, |state| archive::state(state)) {
                meters.intents.set(telemetry::number(state.moved));
            }
            sleep(Job::Rewrite.interval(settings.after).max(POLL_EVERY)).await;
        }
    }
}

/// For a node without settings: reports if the cluster has an archive. Runs until it is dropped.
pub fn watch_unconfigured(gate: Arc<Gate>) -> impl Future<Output = ()> + Send {
    let meters = Meters::default();
    async move {
        loop {
            if let Ok(state) = look(&gate, |state| archive::state(state))
                && state.sealed_to > 0
            {
                meters.failing.set(1.0);
                meters.intents.set(telemetry::number(state.moved));
                tracing::error!(
                    "the cluster has an archive, which this node can neither read nor erase from; \
                     add the section `archive` to its configuration"
                );
            }
            sleep(MINUTE).await;
        }
    }
}

impl Job {
    const ALL: [Self; 8] = [
        Self::Retention,
        Self::Rewrite,
        Self::Seal,
        Self::Export,
        Self::Move,
        Self::MoveLate,
        Self::Deletion,
        Self::Markers,
    ];

    async fn run_once(self, leader: &Leader<'_>, memory: &mut Memory) -> Result<(), ArchiveError> {
        match look(&leader.node.gate, |state| query::cluster_mode(state))? {
            Some(ClusterMode::Production) => {}
            // Only the readable files are outside the cluster's own folder.
            Some(ClusterMode::Standby) if self != Self::Export => {}
            _ => return Ok(()),
        }
        match self {
            Self::Retention => memory.retention.recall_due(leader).await,
            Self::Rewrite => moves::rewrite_stale(leader).await,
            Self::Seal => seal::seal_due(leader).await,
            Self::Export => export::export_sealed(leader).await,
            Self::Move => moves::move_due(leader).await,
            Self::MoveLate => moves::move_late(leader).await,
            Self::Deletion => deletion::delete_replaced(leader).await,
            Self::Markers => markers::update(leader, &mut memory.marked).await,
        }
    }

    fn interval(self, after: Duration) -> Duration {
        match self {
            Self::Rewrite => (after / 8).min(REWRITE_EVERY),
            Self::Seal | Self::Export | Self::Move | Self::Markers => (after / 8).min(MINUTE),
            Self::Retention | Self::Deletion => (after / 2).min(HOUR),
            Self::MoveLate => after.min(DAY),
        }
    }
}
