//! Whether this node may act for its cluster, by the ledger and by its last check for a successor.
//!
//! Invariant: a check is valid only while the node keeps hearing from a leader. Its end is a time,
//! so a node that wakes from a pause sends nothing before its tasks have noticed the outage.

use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster_log::{ProposeError, Warning};
use ledger::forms::Fault;
use ledger::forms::cluster::Successor;
use ledger::query::{self, ClusterMode, Read};
use tokio::time::{Instant, sleep};
use types::LogTime;

use crate::backup::marker;
use crate::clock::Reading;
use crate::shared::Core;

/// How long a cluster waits after an outage for a bucket that has never had its backup.
pub(super) const BUCKET_WAIT_MAX: Duration = Duration::from_secs(5);

const POLL_EVERY: Duration = Duration::from_millis(10);

/// What this node knows about a successor of its cluster.
#[derive(Default)]
pub(super) struct Succession {
    /// The time on the monotonic clock at which the node must check again before it sends.
    checked_until_us: u64,
    pub(super) finding: Finding,
    /// The bucket has had this cluster's backup, and the first check after an outage is not over.
    pub(super) expects_backup: bool,
    /// The cluster is replaced, or has taken over again and the bucket does not say so yet.
    pub(super) awaits_upload: bool,
    /// A cache, and the version of caches at which it was read.
    recorded: Option<(u64, Recorded)>,
}

impl Succession {
    /// Forgets a failure from before the outage, so that the next one is logged.
    pub(super) fn begin_checks(&mut self, expects_backup: bool) {
        self.expects_backup = expects_backup;
        if matches!(self.finding, Finding::Unknown(_)) {
            self.finding = Finding::Nothing;
        }
    }
}

/// The result of a check.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Finding {
    #[default]
    Nothing,
    Successor(Successor),
    /// The folder of a cluster whose take-over an older release has recorded.
    OlderRecord(String),
    /// Why the bucket, or a part of it, cannot be read.
    Unknown(String),
}

/// What the ledger says.
#[derive(Clone, Copy)]
struct Recorded {
    mode: ClusterMode,
    took_over_at: Option<LogTime>,
}

impl Core {
    /// `None` until the state has a cluster.
    pub(crate) fn cluster_mode(&self) -> Option<ClusterMode> {
        let Recorded { mode, took_over_at } = self.recorded()?;
        let is_replaced = mode == ClusterMode::Production
            && matches!(&self.backup.succession.lock().finding,
                Finding::Successor(successor) if took_over_at < Some(successor.since));
        Some(if is_replaced { ClusterMode::Replaced } else { mode })
    }

    /// See [`cluster_log::Log::may_be_replaced`].
    pub(crate) fn may_be_replaced(&self) -> bool {
        // A check publishes its finding first, so that must be read second.
        !self.has_checked()
            || self.cluster_mode() == Some(ClusterMode::Replaced)
            || self.backup.succession.lock().awaits_upload
    }

    /// See [`cluster_log::Log::wait_for_successor_check`].
    pub(crate) async fn wait_for_successor_check(&self) -> Result<(), ProposeError> {
        let began = Instant::now();
        while self.may_be_replaced() {
            if self.is_recorded_as_replaced() {
                break;
            }
            if !self.is_in_service() {
                return Err(ProposeError::OutOfService);
            }
            let has_failed = matches!(self.backup.succession.lock().finding, Finding::Unknown(_));
            if has_failed && self.awaits_backup() {
                return Err(ProposeError::AwaitsBackup);
            }
            let more = if self.leader().is_some() { BUCKET_WAIT_MAX } else { Duration::ZERO };
            if self.is_cut_off() || began.elapsed() >= self.config.leader_wait + more {
                return Err(ProposeError::NoLeader);
            }
            sleep(POLL_EVERY).await;
        }
        Ok(())
    }

    /// Whether a node that has just started can rely on this one's check.
    pub(crate) fn vouches_for_cluster(&self) -> bool {
        self.config.backup.is_some() && self.leader().is_some() && !self.may_be_replaced()
    }

    /// Lets this node send until it has had no leader for a long time, counted from a moment.
    pub(crate) fn note_successor_check(&self, at: Reading) {
        let outage_us = u64::try_from(self.config.allowed_lag().as_micros()).unwrap_or(u64::MAX);
        let until_us = &mut self.backup.succession.lock().checked_until_us;
        *until_us = at.mono_us.saturating_add(outage_us).max(*until_us);
    }

    pub(super) fn has_checked(&self) -> bool {
        self.config.backup.is_none()
            || self.config.time.read().mono_us < self.backup.succession.lock().checked_until_us
    }

    /// Whether only a successful check, or an operator, lets this node send again.
    pub(super) fn awaits_backup(&self) -> bool {
        !self.has_checked() && self.backup.succession.lock().expects_backup
    }

    /// A rehearsal and a replaced cluster upload nothing.
    pub(super) fn is_backed_up(&self) -> bool {
        !matches!(self.cluster_mode(), Some(ClusterMode::Rehearsal | ClusterMode::Replaced))
    }

    /// A node that has checked since its start goes on without a majority, because it may be the
    /// last one left.
    pub(super) fn may_upload(&self) -> bool {
        let has_ever_checked = self.backup.succession.lock().checked_until_us > 0;
        has_ever_checked && self.cluster_mode().is_some() && self.is_backed_up()
    }

    pub(super) fn is_recorded_as_replaced(&self) -> bool {
        self.recorded().is_some_and(|ledger| ledger.mode == ClusterMode::Replaced)
    }

    pub(super) fn successor_warning(&self) -> Option<Warning> {
        let finding = self.backup.succession.lock().finding.clone();
        let (code, message) = match (self.cluster_mode()?, finding) {
            (ClusterMode::Replaced, finding) => ("cluster_replaced", self.why_replaced(finding)?),
            (_, Finding::Nothing | Finding::Successor(_)) => return None,
            (_, Finding::OlderRecord(folder)) => (
                "cluster_may_be_replaced",
                format!(
                    "an older release has recorded that the cluster of the backup folder {folder} \
                     has replaced this one, so restores choose that one: stop all nodes of the \
                     cluster that is not production, and if that is the other one, delete its \
                     folder"
                ),
            ),
            (_, Finding::Unknown(why)) if self.awaits_backup() => (
                "backup_awaited",
                format!(
                    "this cluster sends nothing, because another may have replaced it during its \
                     outage: {why}; mount or repair the bucket, or if you are sure that no other \
                     cluster has taken over, delete `{}` on node {}",
                    marker::path(self).display(),
                    self.config.node.0
                ),
            ),
            (_, Finding::Unknown(why)) => (
                "successor_unknown",
                format!(
                    "this node cannot see whether another cluster has replaced this one, and goes \
                     on: {why}"
                ),
            ),
        };
        Some(Warning { code, is_only_advice: false, node: None, message })
    }

    fn why_replaced(&self, finding: Finding) -> Option<String> {
        let row = self.state.with_view(|view, _| query::cluster(view)).ok()?.ok()??;
        let found = if let Finding::Successor(found) = finding { Some(found) } else { None };
        Some(format!(
            "cluster {} has replaced this one, which sends nothing and refuses all claims: stop \
             its nodes; to go back to this cluster instead, stop the other one, and end the \
             freeze that `qgate freeze --list` shows",
            found.or(row.successor)?.cluster_id
        ))
    }

    fn recorded(&self) -> Option<Recorded> {
        let changed = self.listeners.changed.load(Ordering::Acquire);
        let cached = self.backup.succession.lock().recorded;
        if let Some((_, recorded)) = cached.filter(|(version, _)| *version == changed) {
            return Some(recorded);
        }
        let read = |view: &dyn Read, _| -> Result<_, Fault> {
            let took_over_at = query::cluster(view)?.and_then(|row| row.took_over_at);
            Ok(query::cluster_mode(view)?.map(|mode| Recorded { mode, took_over_at }))
        };
        let recorded = self.state.with_view(read).ok()?.ok()??;
        self.backup.succession.lock().recorded = Some((changed, recorded));
        Some(recorded)
    }
}
