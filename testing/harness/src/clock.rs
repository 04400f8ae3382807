//! Lets a paused clock work with real sockets.

use std::time::Duration;

use tokio::task::JoinSet;

/// The most that a message on loopback takes by a paused clock.
const STEP: Duration = Duration::from_millis(5);

/// Keeps a timer close ahead, until the result is dropped.
///
/// Whenever all tasks wait, tokio moves a paused clock to the next timer, even if bytes have just
/// arrived. Without this timer, that would be the time-out of the request that they belong to.
pub(crate) fn in_small_steps() -> JoinSet<()> {
    let mut task = JoinSet::new();
    task.spawn(async {
        loop {
            tokio::time::sleep(STEP).await;
        }
    });
    task
}
