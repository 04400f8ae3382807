//! Failpoints: named places at which a test build misbehaves. A [`Bug`] changes what a node does;
//! a [`crash_point`] aborts it. A process has at most one armed, named by [`VARIABLE`].
//!
//! Promise: without the feature `enabled` none can be armed, and they cost nothing. The pure core
//! has them too, so what they do depends only on how the process was started.
#![cfg_attr(not(feature = "enabled"), no_std)]
#![forbid(unsafe_code)]

mod bug;
mod crash;

pub use bug::Bug;
pub use crash::{CRASH_POINTS, crash_point};

/// Arms a failpoint: `QGATE_FAILPOINT=early-callback` plants that bug, `log.sync.before` aborts at
/// the first hit of that point, `log.sync.before:3` at the third.
pub const VARIABLE: &str = "QGATE_FAILPOINT";

#[cfg(feature = "enabled")]
mod armed {
    use std::sync::LazyLock;
    use std::sync::atomic::Ordering::{Relaxed, SeqCst};
    use std::sync::atomic::{AtomicU64, AtomicUsize};

    use crate::{Bug, CRASH_POINTS, VARIABLE};

    struct Armed {
        /// Bugs are numbered first, then crash points.
        number: AtomicUsize,
        hits_left: AtomicU64,
    }

    static ARMED: LazyLock<Armed> = LazyLock::new(|| {
        let (number, hits) = std::env::var(VARIABLE).map_or((usize::MAX, 0), |text| parse(&text));
        Armed { number: number.into(), hits_left: hits.into() }
    });

    fn parse(text: &str) -> (usize, u64) {
        let (name, turn) = text.split_once(':').unwrap_or((text, "1"));
        let mut names = Bug::ALL.into_iter().map(Bug::name).chain(CRASH_POINTS.iter().copied());
        let parsed = names.position(|known| known == name).zip(turn.parse().ok());
        parsed.unwrap_or_else(|| panic!("{VARIABLE}={text} names no failpoint"))
    }

    pub(crate) fn arm(number: usize) {
        ARMED.number.store(number, Relaxed);
    }

    pub(crate) fn is(number: usize) -> bool {
        ARMED.number.load(Relaxed) == number
    }

    pub(crate) fn abort_at_its_turn() {
        if ARMED.hits_left.fetch_sub(1, SeqCst) == 1 {
            std::process::abort();
        }
    }
}

#[cfg(not(feature = "enabled"))]
mod armed {
    #[inline]
    pub(crate) const fn is(_number: usize) -> bool {
        false
    }

    #[inline]
    pub(crate) const fn abort_at_its_turn() {}
}
