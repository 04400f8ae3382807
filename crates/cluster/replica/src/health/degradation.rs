//! Whether this node is under stress, and why.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use cluster_log::HandOver;
use parking_lot::Mutex;
use telemetry::{Counter, Gauge, number};
use types::NodeId;

use crate::health::syncs::Syncs;
use crate::peers::distance::Distances;

/// Why a node transfers leadership.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TransferReason {
    /// Syncs are slow here, and not elsewhere.
    SlowDisk,
    /// A sync hangs.
    StuckDisk,
    /// Its disk has no space for new things, and another node's has.
    FullDisk,
    /// It stops for lack of disk space.
    DiskEnd,
    /// A majority of the voters cannot call it.
    Unreachable,
}

impl TransferReason {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::SlowDisk => "slow_disk",
            Self::StuckDisk => "stuck_disk",
            Self::FullDisk => "full_disk",
            Self::DiskEnd => "disk_end",
            Self::Unreachable => "unreachable",
        }
    }
}

/// This node's problems with its disk and with latencies.
#[derive(Default)]
pub(crate) struct Degradation {
    pub(crate) syncs: Mutex<Syncs>,
    /// The usual duration of a sync; 0 while that is not known.
    pub(crate) usual_us: AtomicU64,
    pub(crate) is_slow: AtomicBool,
    pub(crate) is_stuck: AtomicBool,
    /// So many voters' disks are full that the rest is no majority.
    pub(crate) majority_is_full: AtomicBool,
    pub(crate) distances: Mutex<Distances>,
    pub(crate) last: Mutex<Option<(Instant, HandOver)>>,
    pub(crate) meters: StrainMeters,
}

impl Degradation {
    /// The usual duration of a sync here, in microseconds, if that is known.
    pub(crate) fn usual_us(&self) -> Option<u64> {
        Some(self.usual_us.load(Ordering::Relaxed)).filter(|us| *us > 0)
    }

    pub(crate) fn is_slow(&self) -> bool {
        self.is_slow.load(Ordering::Relaxed)
    }

    /// Whether a sync hangs.
    pub(crate) fn is_stuck(&self) -> bool {
        self.is_stuck.load(Ordering::Relaxed)
    }

    pub(crate) fn majority_is_full(&self) -> bool {
        self.majority_is_full.load(Ordering::Relaxed)
    }

    /// When and why this node last transferred leadership.
    pub(crate) fn last(&self) -> Option<HandOver> {
        let last = self.last.lock();
        last.as_ref().map(|(at, over)| HandOver { ago: at.elapsed(), ..over.clone() })
    }

    pub(crate) fn gives_away(&self, why: TransferReason, to: Option<u64>) {
        let over = HandOver { why: why.name(), to: to.map(NodeId), ago: Duration::ZERO };
        *self.last.lock() = Some((Instant::now(), over));
        self.meters.given_away(why);
    }

    pub(crate) fn is_resting(&self) -> bool {
        self.last.lock().as_ref().is_some_and(|(at, _)| at.elapsed() < REST)
    }
}

/// The shortest time between two attempts to transfer leadership because of a disk.
pub(crate) const REST: Duration = Duration::from_secs(300);

/// Metrics of disks and latencies that are out of range.
pub(crate) struct StrainMeters {
    pub(crate) usual: Gauge,
    pub(crate) slow: Gauge,
    pub(crate) stuck: Gauge,
    pub(crate) too_far: Gauge,
    pub(crate) given_away: [(TransferReason, Counter); 5],
}

impl Default for StrainMeters {
    fn default() -> Self {
        let whys = [
            TransferReason::SlowDisk,
            TransferReason::StuckDisk,
            TransferReason::FullDisk,
            TransferReason::DiskEnd,
            TransferReason::Unreachable,
        ];
        Self {
            usual: telemetry::WAL_FSYNC_USUAL_SECONDS.gauge(&[]),
            slow: telemetry::DISK_SLOW.gauge(&[]),
            stuck: telemetry::DISK_STUCK.gauge(&[]),
            too_far: telemetry::VOTERS_TOO_FAR.gauge(&[]),
            given_away: whys.map(|why| (why, telemetry::LEAD_GIVEN_AWAY.counter(&[why.name()]))),
        }
    }
}

impl StrainMeters {
    /// The duration of syncs, and what it says about the disk.
    pub(crate) fn syncs(&self, usual_us: Option<u64>, is_slow: bool, is_stuck: bool) {
        let seconds = |us| Duration::from_micros(us).as_secs_f64();
        self.usual.set(usual_us.map_or(f64::NAN, seconds));
        self.slow.set(u32::from(is_slow));
        self.stuck.set(u32::from(is_stuck));
    }

    /// This many voters are too far for the profile.
    pub(crate) fn too_far(&self, voters: usize) {
        self.too_far.set(number(voters as u64));
    }

    /// Leadership is transferred, or should be.
    pub(crate) fn given_away(&self, why: TransferReason) {
        for (counted, counter) in &self.given_away {
            counter.increment(u64::from(*counted == why));
        }
    }
}
