//! Keeps a node's estimate of log time in step with its peers, and reports wrong clocks.
//!
//! Followers take the leader's estimate from its answers to probes, so whoever is elected next
//! continues from it. Invariant: no clock keeps a node from voting or from being elected.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster_log::{CLOCK_GAP_MS_MAX, ProposeError, Warning};
use ledger::query;
use parking_lot::Mutex;
use types::{LogTime, NodeId};

use crate::clock::{LogClock, Reading};
use crate::shared::Core;

/// A wall clock that differs from log time by more than this is off.
const CLOCK_OFF_US: u64 = 500_000;

/// How often a request that waits for the time checks again.
const POLL_EVERY: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(crate) struct Timekeeper {
    clock: Mutex<LogClock>,
    is_fit_to_lead: AtomicBool,
    has_logged_gap: AtomicBool,
}

impl Timekeeper {
    /// Whether this node has an estimate of log time yet.
    pub(crate) fn is_known(&self) -> bool {
        self.clock.lock().is_running()
    }

    /// Whether the time is known, and no voter has a better wall clock. Log time does not need the
    /// leader's wall clock, but the certificates and signatures of its outgoing calls do.
    pub(crate) fn is_fit_to_lead(&self) -> bool {
        self.is_fit_to_lead.load(Ordering::Relaxed)
    }
}

impl Core {
    /// This node's estimate of log time in microseconds, once it has one.
    pub(crate) fn log_time_us(&self, now: Reading) -> Option<u64> {
        let applied = self.applied_time();
        self.time.clock.lock().advance(now, applied)
    }

    /// The estimate, or this node's wall clock until it has one.
    pub(crate) fn now(&self) -> LogTime {
        let now = self.config.time.read();
        match self.log_time_us(now) {
            Some(time_us) => LogTime(time_us / 1_000),
            None => LogTime(now.wall_us / 1_000).max(self.applied_time()),
        }
    }

    /// The log time for a command that is proposed now, if this node leads and knows the time.
    pub(crate) fn leader_time(&self) -> Option<LogTime> {
        self.leading_term()?;
        // A single node need not wait for a round of probes.
        if !self.time.is_known() && self.other_members().is_empty() {
            self.compare_clocks(&self.voters());
        }
        self.log_time_us(self.config.time.read()).map(|time_us| LogTime(time_us / 1_000))
    }

    /// Waits for an estimate, for as long as a command would wait for a leader.
    pub(crate) async fn wait_for_time(&self) -> Result<(), ProposeError> {
        let ends = tokio::time::Instant::now() + self.config.leader_wait;
        while !self.time.is_known() {
            if !self.is_in_service() {
                return Err(ProposeError::OutOfService);
            }
            if self.is_cut_off() || tokio::time::Instant::now() >= ends {
                return Err(ProposeError::NoLeader);
            }
            tokio::time::sleep(POLL_EVERY).await;
        }
        Ok(())
    }

    /// The time by the wall clocks of a majority of the voters, if so many answer.
    pub(crate) fn majority_wall_us(&self, now: Reading) -> Option<u64> {
        let time_us = self.log_time_us(now)?;
        self.time.clock.lock().wall_us_nearest(time_us, now)
    }

    /// How far log time is behind those clocks; 0 if that is unknown.
    pub(crate) fn log_time_lag_us(&self, now: Reading) -> i64 {
        let both = self.majority_wall_us(now).zip(self.log_time_us(now));
        both.map_or(0, |(wall_us, time_us)| difference(wall_us, time_us))
    }

    /// For how much longer retention waits after a jump of log time.
    pub(crate) fn retention_pause(&self) -> Duration {
        let read = self.state.with_view(|view, _| query::retention_paused_until(view));
        let Ok(Ok(Some(until))) = read else { return Duration::ZERO };
        Duration::from_millis(until.since_ms(self.now()))
    }

    /// Follows the estimate of the leader, or of any peer if this node has none yet.
    pub(crate) fn heard_log_time(&self, node: u64, time_us: u64, asked: Reading) {
        let is_leader = self.leader().is_some_and(|route| route.leader == node);
        let mut clock = self.time.clock.lock();
        if is_leader || !clock.is_running() {
            clock.follow(time_us, asked, self.config.time.read());
        }
    }

    /// Compares the voters' wall clocks. Every peer must have been probed first, so that the wall
    /// clocks are trusted only if none of them knows the log time.
    pub(crate) fn compare_clocks(&self, voters: &[u64]) {
        let (now, applied) = (self.config.time.read(), self.applied_time());
        let walls_us = voters.iter().filter_map(|node| self.wall_us_of(*node, now)).collect();
        self.time.clock.lock().compare(walls_us, voters.len(), now, applied);
        let Some(time_us) = self.log_time_us(now) else { return };

        let off_us = now.wall_us.abs_diff(time_us);
        // The margin keeps two nodes with similar clocks from passing leadership back and forth.
        let is_nearer = |wall_us: u64| wall_us.abs_diff(time_us) <= off_us / 2;
        let is_better = |node: &u64| {
            self.look.current(*node).is_some_and(|seen| seen.may_lead)
                && self.wall_us_of(*node, now).is_some_and(is_nearer)
        };
        let is_fit = off_us <= CLOCK_OFF_US || !voters.iter().any(is_better);
        if self.time.is_fit_to_lead.swap(is_fit, Ordering::Relaxed) && !is_fit {
            let ahead_ms = difference(now.wall_us, time_us) / 1_000;
            tracing::warn!(ahead_ms, "this node's clock is off, so it prefers not to lead");
        }

        let gap = gap_warning(self.log_time_lag_us(now));
        let was_logged = self.time.has_logged_gap.swap(gap.is_some(), Ordering::Relaxed);
        if let Some(gap) = gap.filter(|_| !was_logged) {
            tracing::warn!("{}", gap.message);
        }
    }

    /// The warnings of the cluster's status that concern time.
    pub(crate) fn clock_warnings(&self) -> Vec<Warning> {
        let now = self.config.time.read();
        let mut warnings = Vec::from_iter(gap_warning(self.log_time_lag_us(now)));
        let nodes = self.other_members().into_keys().chain([self.config.node.0]);
        warnings.extend(nodes.filter_map(|node| self.clock_off_warning(node, now)));
        let minutes = self.retention_pause().as_secs().div_ceil(60);
        if minutes > 0 {
            let message = format!(
                "log time jumped by days while the cluster was stopped, so retention erases \
                 nothing for another {minutes} min: check the date on the nodes"
            );
            let code = "retention_paused";
            warnings.push(Warning { code, is_only_advice: true, node: None, message });
        }
        warnings
    }

    fn clock_off_warning(&self, node: u64, now: Reading) -> Option<Warning> {
        let ahead_us = difference(self.wall_us_of(node, now)?, self.log_time_us(now)?);
        let off = Duration::from_micros(ahead_us.unsigned_abs());
        let uncertainty = self.look.of(node).map_or(Duration::ZERO, |seen| seen.round_trip);
        let side = if ahead_us > 0 { "ahead of" } else { "behind" };
        (off > Duration::from_micros(CLOCK_OFF_US) + uncertainty).then(|| Warning {
            code: "clock_off",
            is_only_advice: false,
            node: Some(NodeId(node)),
            message: format!("its clock is {:.1} s {side} log time: check NTP", off.as_secs_f64()),
        })
    }

    fn wall_us_of(&self, node: u64, now: Reading) -> Option<u64> {
        if node == self.config.node.0 { Some(now.wall_us) } else { self.look.wall_us_of(node, now) }
    }

    fn applied_time(&self) -> LogTime {
        self.listeners.progress.borrow().time
    }
}

/// How far `time` is ahead of `other`.
pub(crate) fn difference(time: u64, other: u64) -> i64 {
    time.cast_signed().saturating_sub(other.cast_signed())
}

fn gap_warning(lag_us: i64) -> Option<Warning> {
    let (code, side, advice) = if lag_us > 0 {
        ("log_time_behind", "behind", "run `qgate cluster confirm-time`")
    } else {
        ("log_time_ahead", "ahead of", "wait for them to catch up, or restore an earlier backup")
    };
    let gap_ms = lag_us.unsigned_abs() / 1_000;
    (gap_ms > CLOCK_GAP_MS_MAX).then(|| {
        let message = format!(
            "log time is {} s {side} the clocks of most voters: correct the clocks, or if they \
             are right, {advice}",
            gap_ms / 1_000
        );
        Warning { code, is_only_advice: false, node: None, message }
    })
}
