//! The clocks of a machine, and the estimate of log time that every node keeps with them.
//!
//! Promise: a running estimate advances with the monotonic clock. Wall clocks change its rate by at
//! most 5 %, so their jumps never become jumps of deadlines.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use cluster_log::CLOCK_GAP_MS_MAX;
use failpoints::Bug;
use rustix::time::{ClockId, clock_gettime};
use types::LogTime;

/// The largest correction: one part in this many of the elapsed time.
const SLEW_PARTS: u64 = 20;

const GAP_US_MAX: u64 = CLOCK_GAP_MS_MAX * 1_000;

/// One reading of both clocks of a machine, in microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reading {
    /// Since the Unix epoch; may jump.
    pub wall_us: u64,
    /// Monotonic, since an arbitrary moment.
    pub mono_us: u64,
}

impl Reading {
    /// What the wall clock shows at a later moment, unless it has jumped.
    pub(crate) fn wall_us_at(self, later: Self) -> u64 {
        self.wall_us.saturating_add(later.mono_us.saturating_sub(self.mono_us))
    }
}

/// The source of readings; tests and simulation provide their own.
pub trait TimeSource: Send + Sync + 'static {
    /// Reads both clocks.
    fn read(&self) -> Reading;
}

/// The machine's own clocks. The monotonic one also advances while the machine is suspended.
#[derive(Debug, Default)]
pub struct MachineTime;

#[cfg(target_os = "linux")]
const STEADY: ClockId = ClockId::Boottime;

#[cfg(not(target_os = "linux"))]
const STEADY: ClockId = ClockId::Monotonic;

impl TimeSource for MachineTime {
    fn read(&self) -> Reading {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let steady = Duration::try_from(clock_gettime(STEADY)).unwrap_or_default();
        let micros = |span: Duration| u64::try_from(span.as_micros()).unwrap_or(u64::MAX);
        Reading { wall_us: micros(wall), mono_us: micros(steady) }
    }
}

/// The times that no majority of the voters' wall clocks contradicts. If three of three voters
/// answer, both ends are the median. If two answer, either may be right.
#[derive(Debug, Clone, Copy)]
struct MajorityRange {
    earliest: Reading,
    latest: Reading,
}

/// A node's estimate of log time. The leader stamps entries with its own.
#[derive(Debug, Default)]
pub(crate) struct LogClock {
    /// `None` until it is learned from a peer, or started from the wall clocks.
    time_us: Option<u64>,
    mono_us: u64,
    majority: Option<MajorityRange>,
}

impl LogClock {
    pub(crate) fn is_running(&self) -> bool {
        self.time_us.is_some()
    }

    /// The estimate in microseconds, which is never before the time of the last applied entry.
    pub(crate) fn advance(&mut self, now: Reading, applied: LogTime) -> Option<u64> {
        let passed_us = now.mono_us.saturating_sub(self.mono_us);
        self.mono_us = self.mono_us.max(now.mono_us);
        let steady_us = self.time_us?.saturating_add(passed_us);
        // Time that runs early reopens budgets and erases data, so a large gap ahead is left to an
        // operator. Slowing down ends nothing early, and is the only way back.
        let wanted_us = self
            .wall_us_nearest(steady_us, now)
            .filter(|wall_us| wall_us.saturating_sub(steady_us) <= GAP_US_MAX)
            .unwrap_or(steady_us);
        let slew_us = passed_us / SLEW_PARTS;
        let mut time_us = wanted_us.clamp(steady_us - slew_us, steady_us.saturating_add(slew_us));
        if Bug::LeaderTimeJumps.is_planted() {
            time_us = time_us.max(now.wall_us);
        }
        self.time_us = Some(time_us.max(applied.0.saturating_mul(1_000)));
        self.time_us
    }

    /// Adopts the estimate that a peer had at some moment between `asked` and `now`. This node's
    /// own changes no more than that requires, so a slow answer does not disturb it.
    pub(crate) fn follow(&mut self, peer_us: u64, asked: Reading, now: Reading) {
        let own_us = self.advance(now, LogTime(0)).unwrap_or(now.wall_us);
        let round_trip_us = now.mono_us.saturating_sub(asked.mono_us);
        self.time_us = Some(own_us.clamp(peer_us, peer_us.saturating_add(round_trip_us)));
    }

    /// Takes note of the wall clocks of the voters that answer. If they are a majority and no peer
    /// had an estimate to follow, the cluster was restarted, and the estimate starts from them.
    pub(crate) fn compare(
        &mut self,
        mut walls_us: Vec<u64>,
        voters: usize,
        now: Reading,
        applied: LogTime,
    ) {
        self.advance(now, applied);
        walls_us.sort_unstable();
        let ends = walls_us.iter().nth_back(voters / 2).zip(walls_us.get(voters / 2));
        self.majority = ends.map(|(earliest, latest)| MajorityRange {
            earliest: Reading { wall_us: *earliest, ..now },
            latest: Reading { wall_us: *latest, ..now },
        });
        if self.majority.is_some() && !self.is_running() {
            // A clock that is far behind the log is certainly wrong. Of two others the earlier one
            // counts, because log time can be moved forward later, but never back.
            let applied_us = applied.0.saturating_mul(1_000);
            walls_us.retain(|wall_us| applied_us.saturating_sub(*wall_us) <= GAP_US_MAX);
            let median = walls_us.get(walls_us.len().saturating_sub(1) / 2);
            self.time_us = Some(median.map_or(applied_us, |wall_us| applied_us.max(*wall_us)));
        }
    }

    /// The time nearest to `time_us` that the voters' wall clocks allow; `None` without a majority.
    pub(crate) fn wall_us_nearest(&self, time_us: u64, now: Reading) -> Option<u64> {
        let MajorityRange { earliest, latest } = self.majority?;
        Some(time_us.max(earliest.wall_us_at(now)).min(latest.wall_us_at(now)))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const SECOND: u64 = 1_000_000;
    const HOUR: u64 = 3_600 * SECOND;
    const NOON: u64 = 12 * HOUR;

    fn at(mono_us: u64) -> Reading {
        Reading { wall_us: 0, mono_us }
    }

    fn running_since_noon() -> LogClock {
        let mut clock = LogClock::default();
        clock.follow(NOON, at(0), at(0));
        clock
    }

    #[test]
    #[rustfmt::skip]
    fn a_restarted_cluster_starts_from_the_wall_clocks_of_a_majority() {
        let cases: [(&[u64], usize, Option<u64>); 7] = [
            // hours on the clocks, voters, the start after a log that ends at 12
            (&[13],         1, Some(13)),
            (&[13],         3, None),
            (&[13, 13],     4, None),
            (&[99, 13, 14], 3, Some(14)),
            (&[99, 13],     3, Some(13)),
            (&[1, 13],      3, Some(13)),
            (&[1, 2],       3, Some(12)),
        ];
        for (hours, voters, expected) in cases {
            let (mut clock, log) = (LogClock::default(), LogTime(NOON / 1_000));
            clock.compare(hours.iter().map(|hour| hour * HOUR).collect(), voters, at(7), log);
            assert_eq!(clock.advance(at(7), log), expected.map(|hour| hour * HOUR), "{hours:?}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn only_a_majority_of_wall_clocks_changes_the_rate() {
        let cases: [(&[i64], u64); 10] = [
            // seconds that the clocks of three voters are ahead, log seconds in 100 real ones
            (&[0, 0, 0],        100),
            (&[2, 2, 9_999],    102),
            (&[0, 300, 300],    105),
            (&[0, 301, 301],    100),
            (&[-9_999, -60, 0],  95),
            (&[-9_999, -9_999],  95),
            (&[0, 60],          100),
            (&[-60, 0],         100),
            (&[3, 60],          103),
            (&[60],             100),
        ];
        for (ahead, expected) in cases {
            let mut clock = running_since_noon();
            let walls = ahead.iter().map(|seconds| NOON.saturating_add_signed(seconds * 1_000_000));
            clock.compare(walls.collect(), 3, at(0), LogTime(0));
            let time_us = clock.advance(at(100 * SECOND), LogTime(0));
            assert_eq!(time_us, Some(NOON + expected * SECOND), "{ahead:?}");
        }
    }

    #[test]
    fn a_peer_corrects_only_what_the_round_trip_cannot_explain() {
        for (peer_us, expected) in
            [(NOON + 5, NOON + SECOND), (NOON + HOUR, NOON + HOUR), (HOUR, HOUR + SECOND)]
        {
            let mut clock = running_since_noon();
            clock.follow(peer_us, at(0), at(SECOND));
            assert_eq!(clock.advance(at(SECOND), LogTime(0)), Some(expected));
        }
    }

    #[test]
    fn a_fast_monotonic_clock_does_not_add_up_over_a_year() {
        let mut clock = running_since_noon();
        for hours in 0..365 * 24 {
            let (now, wall_us) = (at(hours * (HOUR + SECOND)), NOON + hours * HOUR);
            clock.compare(Vec::from([wall_us]), 1, now, LogTime(0));
            assert!(clock.advance(now, LogTime(0)).unwrap().abs_diff(wall_us) <= SECOND);
        }
    }

    proptest! {
        /// Whatever the wall clocks do, time moves on by 95 % to 105 % of what has passed.
        #[test]
        fn keeps_its_rate(steps in vec((vec(0..2 * NOON, 0..4), 0..10 * SECOND), 1..50)) {
            let (mut clock, mut mono_us, mut last_us) = (running_since_noon(), 0, NOON);
            for (walls_us, passed_us) in steps {
                clock.compare(walls_us, 3, at(mono_us), LogTime(0));
                mono_us += passed_us;
                let time_us = clock.advance(at(mono_us), LogTime(0)).unwrap();
                prop_assert!((time_us - last_us).abs_diff(passed_us) <= passed_us / 20);
                last_us = time_us;
            }
        }
    }
}
