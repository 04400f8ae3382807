//! Implements the gate's log on a replica.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster_log::{
    Backup, CacheVersion, Change, ChangeError, Consistency, ExamineError, Examiner, Log, Progress,
    ProposeError, Reach, ReadPoint, Status,
};
use futures::future::BoxFuture;
use ledger::forms::{Effect, Fault};
use ledger::query::{ClusterMode, Read};
use tokio::sync::{broadcast, watch};
use types::{LogIndex, LogTime, NodeId};

use crate::health::strain;
use crate::membership::members;
use crate::node::Replica;
use crate::peers::examine;
use crate::queue::Receiver;
use crate::raft::apply::Applied;
use crate::raft::state_machine::Listeners;
use crate::reads;
use crate::route::Route;
use crate::snapshots::back_up;
use crate::status;

impl Log for Replica {
    fn propose(&self, command: Vec<u8>, reach: Reach) -> Result<Receiver, ProposeError> {
        if !self.core.is_in_service() {
            return Err(ProposeError::OutOfService);
        }
        if !self.core.is_healthy() {
            return Err(ProposeError::Stopping);
        }
        if reach == Reach::Leader && !self.core.route.now().is_some_and(Route::is_here) {
            return Err(ProposeError::NoLeader);
        }
        self.core.queue.push(command, reach)
    }

    fn read_point(
        &self,
        consistency: Consistency,
        min_index: LogIndex,
    ) -> BoxFuture<'_, Result<ReadPoint, ProposeError>> {
        if !self.core.is_in_service() {
            return Box::pin(async { Err(ProposeError::OutOfService) });
        }
        Box::pin(reads::read_point(&self.core, consistency, min_index))
    }

    fn with_state(&self, read: &mut dyn FnMut(&dyn Read, Progress)) -> Result<(), Fault> {
        let outcome = self.core.state.with_view(|view, index| {
            let time = Applied::time_of(view)?;
            read(view, Progress { index: LogIndex(index.unwrap_or(0)), time });
            Ok(())
        });
        outcome.map_err(Fault::from)?
    }

    fn cache_version(&self) -> CacheVersion {
        let Listeners { changed, progress, .. } = &self.core.listeners;
        let changed = LogIndex(changed.load(Ordering::Acquire));
        CacheVersion { changed, time: progress.borrow().time }
    }

    fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>> {
        self.core.listeners.effects.subscribe()
    }

    fn progress(&self) -> watch::Receiver<Progress> {
        self.core.listeners.progress.subscribe()
    }

    fn leader_time(&self) -> Option<LogTime> {
        self.core.leader_time()
    }

    fn now(&self) -> LogTime {
        self.core.now()
    }

    fn knows_time(&self) -> bool {
        self.core.time.is_known()
    }

    fn wait_for_time(&self) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(self.core.wait_for_time())
    }

    fn wall_time(&self) -> Option<LogTime> {
        let wall_us = self.core.majority_wall_us(self.core.config.time.read())?;
        Some(LogTime(wall_us / 1_000))
    }

    fn leading_term(&self) -> Option<u64> {
        self.core.leading_term()
    }

    fn holds_lease(&self) -> bool {
        self.core.holds_lease()
    }

    fn status(&self) -> Status {
        status::of(&self.core)
    }

    fn give_up(&self, why: String) {
        self.core.fail(why);
    }

    fn found_damage(&self, what: &str) {
        self.core.state.damage().note(what);
    }

    fn change(&self, change: Change) -> BoxFuture<'_, Result<LogIndex, ChangeError>> {
        Box::pin(members::change(&self.core, change))
    }

    fn check_removal(&self, node: NodeId) -> BoxFuture<'_, Result<(), ChangeError>> {
        Box::pin(members::check_removal(&self.core, node))
    }

    fn set_examiner(&self, examiner: Weak<dyn Examiner>) {
        self.core.examiner.get_or_init(|| examiner);
    }

    fn examine(
        &self,
        node: NodeId,
        request: Vec<u8>,
    ) -> BoxFuture<'_, Result<Vec<u8>, ExamineError>> {
        Box::pin(examine::ask(&self.core, node, request))
    }

    fn oldest_backup(&self) -> Option<LogIndex> {
        // Uploads of other nodes reveal a backup that this node's configuration lacks.
        let exists = self.core.config.backup.is_some() || self.core.backup.uploaded() > 0;
        exists.then(|| LogIndex(self.core.backup.oldest_base.load(Ordering::Relaxed)))
    }

    fn cluster_mode(&self) -> Option<ClusterMode> {
        self.core.cluster_mode()
    }

    fn may_be_replaced(&self) -> bool {
        self.core.may_be_replaced()
    }

    fn wait_for_successor_check(&self) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(self.core.wait_for_successor_check())
    }

    fn wait_for_upload(&self) -> BoxFuture<'_, ()> {
        let applied = self.core.listeners.progress.borrow().index.0;
        Box::pin(self.core.wait_for_upload(applied))
    }

    fn back_up(&self) -> BoxFuture<'_, Result<Backup, ChangeError>> {
        Box::pin(back_up::back_up(&self.core))
    }

    fn has_room(&self) -> bool {
        strain::has_room(&self.core)
    }

    fn ready_wait(&self) -> Duration {
        self.core.config.probe_wait()
    }
}
