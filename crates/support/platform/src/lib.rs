//! Sockets and threads: the real ones, or their replacements in a simulation.
//!
//! Promise: without the feature `simulated` this is tokio under other names. Invariant: all code of
//! a node that opens a socket or moves work to another thread does so through here, or uses no
//! thread where [`IS_SIMULATED`] (the one that syncs the log, and the one that applies large
//! chunks), so that a simulation decides when bytes arrive, and nothing runs in parallel to it.
#![forbid(unsafe_code)]

mod connections;
mod fair_pool;
mod open_files;

/// Whether this build is a simulation, without real sockets and threads.
pub const IS_SIMULATED: bool = cfg!(feature = "simulated");

/// Sockets.
pub mod net {
    #[cfg(not(feature = "simulated"))]
    pub use tokio::net::{TcpListener, TcpStream, lookup_host};
    #[cfg(feature = "simulated")]
    pub use turmoil::net::{TcpListener, TcpStream, lookup_host};
}

pub use blocking::blocking;
pub use connections::{ConnectionSlot, EXCESS_LIFETIME, LimitedListener};
pub use fair_pool::{FairPool, PoolShare, TaskError};
pub use open_files::OpenFiles;

#[cfg(not(feature = "simulated"))]
mod blocking {
    use std::any::Any;

    use tokio::task::{JoinError, JoinHandle, spawn_blocking};

    type Output = Box<dyn Any + Send>;

    /// Runs slow or blocking work on a separate thread. It runs to its end even if nobody waits for
    /// it.
    ///
    /// # Errors
    /// If the work panicked, or the runtime ends.
    pub fn blocking<T: Send + 'static>(
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, JoinError>> + Send {
        let running = spawn(Box::new(|| Box::new(work())));
        async { Ok(*running.await?.downcast().expect("the work returned this type")) }
    }

    /// Not generic, because tokio's code for a task is compiled again for each type of closure.
    fn spawn(work: Box<dyn FnOnce() -> Output + Send>) -> JoinHandle<Output> {
        spawn_blocking(work)
    }
}

#[cfg(feature = "simulated")]
mod blocking {
    use tokio::task::JoinError;

    /// Runs the work at once: in a simulation nothing runs in parallel.
    ///
    /// # Errors
    /// None.
    pub fn blocking<T: Send + 'static>(
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, JoinError>> + Send {
        std::future::ready(Ok(work()))
    }
}
