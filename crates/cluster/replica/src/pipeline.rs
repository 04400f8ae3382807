//! How many entries a leader has on their way at a time.
//!
//! With one, a command waits for the entry before it and then for its own: two round trips. Near
//! voters make that cheap, and one entry at a time gives the largest batches and can be worked out
//! ahead. Towards distant voters entries leave at even intervals instead, so that a command waits
//! for a small part of a round trip. Invariant: at most [`ENTRIES_IN_FLIGHT_MAX`] are on their way.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;
use types::limits::ENTRIES_IN_FLIGHT_MAX;

/// The shortest interval between entries: each costs a sync on every node.
const INTERVAL_MIN: Duration = Duration::from_millis(2);

/// The places of entries in flight.
pub(crate) struct Pipeline {
    places: Arc<Semaphore>,
    last_left: Instant,
}

/// How many entries fit into a round trip to the majority.
pub(crate) fn depth(round_trip: Duration) -> u32 {
    let fit = round_trip.as_micros() / INTERVAL_MIN.as_micros();
    u32::try_from(fit).unwrap_or(u32::MAX).clamp(1, ENTRIES_IN_FLIGHT_MAX)
}

impl Pipeline {
    pub(crate) fn new() -> Self {
        let places = Arc::new(Semaphore::new(ENTRIES_IN_FLIGHT_MAX as usize));
        Self { places, last_left: Instant::now() }
    }

    /// Waits until the next entry may leave; with a round trip of zero, until all are answered.
    pub(crate) async fn place(&self, round_trip: Duration) -> Option<OwnedSemaphorePermit> {
        let depth = depth(round_trip);
        if depth > 1 && !self.is_empty() {
            tokio::time::sleep_until(self.last_left + round_trip / depth).await;
        }
        let free = self.places.clone().acquire_many_owned(ENTRIES_IN_FLIGHT_MAX - depth + 1);
        free.await.ok()?.split(1)
    }

    /// An entry has left.
    pub(crate) fn left(&mut self) {
        self.last_left = Instant::now();
    }

    fn is_empty(&self) -> bool {
        self.places.available_permits() == ENTRIES_IN_FLIGHT_MAX as usize
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn entries_are_spread_over_a_round_trip_and_near_voters_get_one_at_a_time() {
        for (round_trip_us, expected, last_ms) in
            [(0, 1, 0), (3_999, 1, 0), (8_000, 4, 6), (48_000, 16, 45), (480_000, 16, 450)]
        {
            let round_trip = Duration::from_micros(round_trip_us);
            let (mut pipeline, began) = (Pipeline::new(), Instant::now());
            let (mut places, mut last) = (Vec::new(), began);
            let long = Duration::from_secs(60);
            while let Ok(place) = tokio::time::timeout(long, pipeline.place(round_trip)).await {
                places.push(place.expect("it is open"));
                pipeline.left();
                last = Instant::now();
            }
            assert_eq!((places.len(), (last - began).as_millis()), (expected, last_ms));
            places.pop();
            assert!(pipeline.place(round_trip).now_or_never().is_some(), "an answer makes room");
            let alone = pipeline.place(Duration::ZERO).now_or_never();
            assert_eq!(alone.is_some(), places.is_empty(), "{round_trip:?}");
        }
    }
}
