//! The limit on the connections of a listener.
//!
//! A listener that stopped accepting at its limit would leave clients and liveness probes waiting
//! without an answer. So it accepts a few *excess* connections, answers them and closes them.
//! Invariant: a listener never has more connections open than its limit and an eighth of it.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::net::{TcpListener, TcpStream};

/// An excess connection is closed after this time, so that a silent client cannot keep its slot.
pub const EXCESS_LIFETIME: Duration = Duration::from_secs(3);

/// A listener with a limit on its connections.
pub struct LimitedListener {
    listener: TcpListener,
    open: Arc<Semaphore>,
    served: Arc<Semaphore>,
}

/// Counts one connection until it is dropped.
pub struct ConnectionSlot {
    served: Option<OwnedSemaphorePermit>,
    _open: OwnedSemaphorePermit,
}

impl LimitedListener {
    /// A listener that serves this many connections at a time.
    #[must_use]
    pub fn new(listener: TcpListener, connections: usize) -> Self {
        let open = Arc::new(Semaphore::new(connections + connections.div_ceil(8)));
        Self { listener, open, served: Arc::new(Semaphore::new(connections)) }
    }

    /// Accepts the next connection. While all slots are in use, those for excess connections too,
    /// clients wait in the operating system's accept queue.
    ///
    /// # Errors
    /// Errors of the operating system.
    pub async fn accept(&self) -> io::Result<(TcpStream, ConnectionSlot)> {
        // The semaphore is never closed, so this cannot fail.
        let open = self.open.clone().acquire_owned().await.map_err(io::Error::other)?;
        let (stream, _) = self.listener.accept().await?;
        let served = self.served.clone().try_acquire_owned().ok();
        Ok((stream, ConnectionSlot { served, _open: open }))
    }
}

impl ConnectionSlot {
    /// Whether the connection is over the limit, and must end within [`EXCESS_LIFETIME`].
    #[must_use]
    pub fn is_excess(&self) -> bool {
        self.served.is_none()
    }
}
