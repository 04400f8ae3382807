//! Limits the total size of request bodies that this node buffers until they are answered.
//!
//! A body needs several times its size in memory while it is parsed and judged. Small bodies have a
//! separate limit, so that large ones cannot block them. The last quarter of each is for keys that
//! have no other body here.
//! Invariant: reserved space is released when its request ends, however it ends.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use service::Problem;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use types::KeyId;
use types::limits::{INLINE_BYTES_MAX, LARGE_BODIES_BYTES_MAX, SMALL_BODIES_BYTES_MAX};

/// The space for bodies.
pub(crate) struct Bodies {
    small: Arc<Semaphore>,
    large: Arc<Semaphore>,
    held: Held,
}

/// How many bodies each key has here.
type Held = Arc<Mutex<BTreeMap<KeyId, usize>>>;

/// The space that one request has reserved. The outermost layer holds it until the response is
/// complete.
#[derive(Clone, Default)]
pub(crate) struct BodyReservation(Arc<Mutex<ReservedBytes>>);

#[derive(Default)]
struct ReservedBytes {
    bytes: usize,
    permit: Option<OwnedSemaphorePermit>,
    counted: Option<(Held, KeyId)>,
    /// Its key has another body here.
    is_further: bool,
}

impl BodyReservation {
    /// A handle that keeps the space reserved.
    pub(crate) fn handle(&self) -> Arc<dyn Send + Sync> {
        self.0.clone()
    }
}

impl Drop for ReservedBytes {
    fn drop(&mut self) {
        let Some((held, key)) = &self.counted else { return };
        let mut held = held.lock();
        match held.get_mut(key) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = held.remove(key),
        }
    }
}

impl Default for Bodies {
    fn default() -> Self {
        Self {
            small: Arc::new(Semaphore::new(SMALL_BODIES_BYTES_MAX)),
            large: Arc::new(Semaphore::new(LARGE_BODIES_BYTES_MAX)),
            held: Held::default(),
        }
    }
}

impl Bodies {
    /// Refuses a body that does not fit before any of it is read.
    ///
    /// # Errors
    /// 503.
    pub(crate) fn expect(
        &self,
        key: Option<KeyId>,
        room: &BodyReservation,
        bytes: usize,
    ) -> Result<(), Problem> {
        let mut taken = room.0.lock();
        if let Some(key) = key {
            let mut held = self.held.lock();
            let count = held.entry(key).or_default();
            (taken.is_further, taken.counted) = (*count > 0, Some((self.held.clone(), key)));
            *count += 1;
        }
        if self.free(&taken, bytes) < bytes { Err(full()) } else { Ok(()) }
    }

    /// The space that a body of this size may use.
    fn free(&self, taken: &ReservedBytes, bytes: usize) -> usize {
        let is_large = bytes > INLINE_BYTES_MAX;
        let all = if is_large { LARGE_BODIES_BYTES_MAX } else { SMALL_BODIES_BYTES_MAX };
        let kept = if taken.is_further { all / 4 } else { 0 };
        self.budget(bytes).available_permits().saturating_sub(kept)
    }

    /// Extends the reservation of a request to this many bytes.
    ///
    /// # Errors
    /// 503; earlier reservations remain.
    pub(crate) fn take(&self, room: &BodyReservation, bytes: usize) -> Result<(), Problem> {
        let mut taken = room.0.lock();
        let stays = taken.bytes > INLINE_BYTES_MAX || bytes <= INLINE_BYTES_MAX;
        let more = if stays { bytes.saturating_sub(taken.bytes) } else { bytes };
        if self.free(&taken, bytes) < more {
            return Err(full());
        }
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
        assert!(
            bodies.expect(None, &other, 58 * MIB).is_ok()
                && bodies.expect(None, &other, 59 * MIB).is_err()
        );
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

    #[test]
    fn one_key_leaves_room_for_the_largest_body_of_another() {
        let bodies = Bodies::default();
        let body = |key, bytes| {
            let room = BodyReservation::default();
            bodies.expect(Some(KeyId(key)), &room, 0).ok()?;
            bodies.take(&room, bytes).ok().map(|()| room)
        };
        let loud: Vec<_> = (0..100).map_while(|_| body(1, MIB)).collect();
        assert_eq!(loud.len(), 48);
        assert!(body(2, 16 * MIB).is_some());
        drop(loud);
        assert!(bodies.held.lock().is_empty());
    }
}
