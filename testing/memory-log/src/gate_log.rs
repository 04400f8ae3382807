//! Implements the gate's log on a handle.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use cluster_log::{
    CacheVersion, Change, ChangeError, Committed, Consistency, Log, Progress, ProposeError, Reach,
    ReadPoint, Status,
};
use futures::future::{BoxFuture, ready};
use ledger::forms::{Effect, Fault};
use ledger::query::{self, ClusterMode, Read};
use tokio::sync::{broadcast, oneshot, watch};
use types::{LogIndex, LogTime};

use crate::handle::MemoryLog;
use crate::pending::Pending;

impl Log for MemoryLog {
    fn propose(
        &self,
        command: Vec<u8>,
        reach: Reach,
    ) -> Result<oneshot::Receiver<Result<Committed, ProposeError>>, ProposeError> {
        assert!(!self.broken.load(Ordering::SeqCst), "broken on purpose");
        self.check_route(reach)?;
        self.take_place_in_queue()?;
        let (reply, receiver) = oneshot::channel();
        self.enqueue(Pending { command, reach, reply });
        Ok(receiver)
    }

    /// The caller limits the wait for `min_index`.
    fn read_point(
        &self,
        consistency: Consistency,
        min_index: LogIndex,
    ) -> BoxFuture<'_, Result<ReadPoint, ProposeError>> {
        Box::pin(async move {
            if consistency != Consistency::Stale {
                self.check_route(Reach::Cluster)?;
                self.confirmations.fetch_add(1, Ordering::SeqCst);
                *self.stale.lock() = None;
            }
            let mut progress = self.progress();
            loop {
                self.check_health()?;
                let point = {
                    let state = self.state.read_recursive();
                    ReadPoint { index: state.applied.index, term: state.term }
                };
                if point.index >= min_index {
                    return Ok(point);
                }
                progress.changed().await.map_err(|_| ProposeError::Stopping)?;
            }
        })
    }

    fn with_state(&self, read: &mut dyn FnMut(&dyn Read, Progress)) -> Result<(), Fault> {
        self.count_read()?;
        self.view(|state| read(&state.rows, state.applied));
        Ok(())
    }

    fn cache_version(&self) -> CacheVersion {
        let expires = self.expires_caches.load(Ordering::SeqCst);
        self.view(|state| CacheVersion {
            changed: if expires { state.applied.index } else { state.caches_changed },
            time: state.applied.time,
        })
    }

    fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>> {
        self.cluster.effects.subscribe()
    }

    fn progress(&self) -> watch::Receiver<Progress> {
        self.cluster.progress.subscribe()
    }

    fn leader_time(&self) -> Option<LogTime> {
        self.leading_term().map(|_| self.now())
    }

    fn now(&self) -> LogTime {
        LogTime(self.leader_ms())
    }

    fn wall_time(&self) -> Option<LogTime> {
        let wall = *self.wall.lock();
        Some(wall.unwrap_or_else(|| self.now()))
    }

    fn leading_term(&self) -> Option<u64> {
        let state = self.state.read_recursive();
        (state.leader == self.node && !self.is_stopped()).then_some(state.term)
    }

    fn holds_lease(&self) -> bool {
        self.leader() == Some(self.node)
    }

    fn status(&self) -> Status {
        self.edited_status()
    }

    fn change(&self, change: Change) -> BoxFuture<'_, Result<LogIndex, ChangeError>> {
        Box::pin(ready(self.change_cluster(change)))
    }

    fn oldest_backup(&self) -> Option<LogIndex> {
        *self.oldest_backup.lock()
    }

    fn cluster_mode(&self) -> Option<ClusterMode> {
        self.view(|state| query::cluster_mode(&state.rows)).ok().flatten()
    }

    fn may_be_replaced(&self) -> bool {
        self.cluster_mode() == Some(ClusterMode::Replaced)
    }

    fn has_room(&self) -> bool {
        !self.no_room.load(Ordering::SeqCst)
    }
}
