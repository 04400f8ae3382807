//! The pool for long reads: those whose cost grows with the stored data.
//!
//! Promise: neither consensus nor submits use its threads, and readers take turns there.

use std::num::NonZero;
use std::time::Duration;

use platform::FairPool;
use types::{AgentId, NamespaceId};

/// How long a long read waits for its turn before it is refused.
const TURN_WAIT_MAX: Duration = Duration::from_secs(30);

/// Whose turn a long read uses: that of a principal, or without one that of the namespace.
pub type Reader = (NamespaceId, Option<AgentId>);

/// How many long reads run at a time: one for every four cores, and at least one.
#[must_use]
pub fn long_read_threads() -> usize {
    if platform::IS_SIMULATED {
        // A simulation must not depend on the machine that it runs on.
        return 1;
    }
    (std::thread::available_parallelism().map_or(1, NonZero::get) / 4).max(1)
}

/// The pool for the long reads of one node.
pub(crate) fn long_read_pool() -> FairPool<Reader> {
    FairPool::new(long_read_threads(), TURN_WAIT_MAX)
}
