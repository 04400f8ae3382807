//! The runtime on which a command runs.

use futures::future::LocalBoxFuture;

use crate::failure::{Failure, Outcome};

/// Runs a command to its end on this many threads.
///
/// The future is boxed so that its code is generated in the crate that defines it, and the code of
/// the runtime only here.
///
/// # Errors
/// The failure of the command, or of starting the runtime.
pub fn block_on(threads: usize, command: LocalBoxFuture<'_, Outcome>) -> Outcome {
    let runtime = runtime(threads)
        .map_err(|error| Failure::refused(format!("the runtime cannot start: {error}")))?;
    runtime.block_on(command)
}

/// On a single thread, what other threads have finished, a sync above all, goes before tasks queued
/// here: a whole batch waits for it.
fn runtime(threads: usize) -> std::io::Result<tokio::runtime::Runtime> {
    use tokio::runtime::Builder;

    match threads {
        1 => Builder::new_current_thread().global_queue_interval(1).enable_all().build(),
        threads => Builder::new_multi_thread().worker_threads(threads).enable_all().build(),
    }
}
