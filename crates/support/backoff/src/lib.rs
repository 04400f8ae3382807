//! Exponential back-off and jitter for retries.
//!
//! Pure: the caller draws the random byte and does the waiting.
//! Invariant: no number of retries makes a delay overflow.
#![no_std]
#![forbid(unsafe_code)]

use core::time::Duration;

/// Returns the first delay, doubled once for each retry so far. The caller applies its own limit.
#[must_use]
pub fn exponential(first: Duration, retries: u32) -> Duration {
    first.saturating_mul(2_u32.saturating_pow(retries))
}

/// Returns between half of the delay and all of it, so that callers do not retry in step.
#[must_use]
pub fn with_jitter(delay: Duration, random: u8) -> Duration {
    let half = delay / 2;
    half + half.saturating_mul(u32::from(random)) / u32::from(u8::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_and_saturate() {
        let delay = |retries| exponential(Duration::from_secs(1), retries).as_secs();
        assert_eq!([0, 1, 10, u32::MAX].map(delay), [1, 2, 1_024, u64::from(u32::MAX)]);
        assert_eq!(exponential(Duration::MAX, 1), Duration::MAX);
    }

    #[test]
    fn jitter_covers_the_upper_half_of_the_delay() {
        let delay = |random| with_jitter(Duration::from_secs(1), random).as_millis();
        assert_eq!([0, 51, 255].map(delay), [500, 600, 1_000]);
        assert!(with_jitter(Duration::MAX, 255) >= Duration::MAX / 2);
    }
}
