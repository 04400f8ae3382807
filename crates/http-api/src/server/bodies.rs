//! Limits the total size of request bodies that this node buffers until they are answered.
//!
//! A body needs several times its size in memory while it is parsed and judged. Small bodies have a
//! separate limit, so that large ones cannot block them.
//! Invariant: reserved space is released when its request ends, however it ends.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use types::limits::{INLINE_BYTES_MAX, LARGE_BODIES_BYTES_MAX, SMALL_BODIES_BYTES_MAX};

use crate::response::problem::Problem;

/// The space for bodies.
pub(crate) struct Bodies {
    small: Arc<Semaphore>,
    large: Arc<Semaphore>,
}

/// The space that one request has reserved. The outermost layer holds it until the response is
/// complete.
#[derive(Clone, Default)]
pub(crate) struct BodyReservation(Arc<Mutex<ReservedBytes>>);

#[derive(Default)]
struct ReservedBytes {
    bytes: usize,
    permit: Option<OwnedSemaphorePermit>,
}

impl Default for Bodies {
    fn default() -> Self {
        Self {
            small: Arc::new(Semaphore::new(SMALL_BODIES_BYTES_MAX)),
            large: Arc::new(Semaphore::new(LARGE_BODIES_BYTES_MAX)),
        }
    }
}

impl Bodies {
    /// Refuses a body that does not fit before any of it is read.
    ///
    /// # Errors
    /// 503.
    pub(crate) fn expect(&self, bytes: usize) -> Result<(), Problem> {
        if self.budget(bytes).available_permits() < bytes { Err(full()) } else { Ok(()) }
    }

    /// Extends the reservation of a request to this many bytes.
    ///
    /// # Errors
    /// 503; earlier reservations remain.
    pub(crate) fn take(&self, room: &BodyReservation, bytes: usize) -> Result<(), Problem> {
        let mut taken = room.0.lock();
        let stays = taken.bytes > INLINE_BYTES_MAX || bytes <= INLINE_BYTES_MAX;
        let more = if stays { bytes.saturating_sub(taken.bytes) } else { bytes };
        let more = u32::try_from(more).map_err(|_| full())?;
        let found = self.budget(bytes).clone().try_acquire_many_owned(more).map_err(|_| full())?;
        match &mut taken.permit {
            Some(permit) if stays => permit.merge(found),
            permit => *permit = Some(found),
        }
        taken.bytes = bytes;
        Ok(())
    }

    fn budget(&self, bytes: usize) -> &Arc<Semaphore> {
        if bytes > INLINE_BYTES_MAX { &self.large } else { &self.small }
    }
}

fn full() -> Problem {
    Problem::overloaded("this node's buffer for request bodies is full; retry later")
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1024 * 1024;

    #[test]
    fn room_is_bounded_grows_with_its_body_and_comes_back() {
        let bodies = Bodies::default();
        let free =
            |bodies: &Bodies| (bodies.small.available_permits(), bodies.large.available_permits());
        let empty = free(&bodies);
        let room = BodyReservation::default();
        assert!(bodies.take(&room, 1_000).is_ok() && bodies.take(&room, INLINE_BYTES_MAX).is_ok());
        assert_eq!(free(&bodies), (empty.0 - INLINE_BYTES_MAX, empty.1));
        assert!(bodies.take(&room, 5 * MIB).is_ok() && bodies.take(&room, 6 * MIB).is_ok());
        assert_eq!(free(&bodies), (empty.0, empty.1 - 6 * MIB));

        let other = BodyReservation::default();
        assert!(bodies.expect(58 * MIB).is_ok() && bodies.expect(59 * MIB).is_err());
        assert!(bodies.take(&other, 58 * MIB).is_ok());
        assert!(bodies.take(&other, 58 * MIB + 1).is_err(), "the large limit is reached");
        assert!(
            bodies.take(&BodyReservation::default(), 10).is_ok(),
            "small bodies have their own limit"
        );
        drop(other);
        assert!(bodies.take(&room, 64 * MIB).is_ok());
        drop(room);
        assert_eq!(free(&bodies), empty);
    }
}
