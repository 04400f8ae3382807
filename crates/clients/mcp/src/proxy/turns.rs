//! Sends a client's submits and withdrawals to the gate one at a time, in the order in which it
//! made them, so that the audit log has that order.

use std::collections::HashMap;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use super::caller::ClientId;
use crate::limits::TURN_WAIT;

/// The newest turn of each client.
#[derive(Default)]
pub(super) struct Turns(Mutex<HashMap<ClientId, watch::Receiver<()>>>);

/// A place in a client's line of requests to the gate. The next one follows when it is dropped.
pub(super) struct Turn {
    previous: Option<watch::Receiver<()>>,
    _end: watch::Sender<()>,
}

impl Turns {
    pub(super) fn take(&self, client: ClientId) -> Turn {
        let (end, ended) = watch::channel(());
        let mut newest = self.0.lock();
        newest.retain(|_, turn| turn.has_changed().is_ok());
        Turn { previous: newest.insert(client, ended), _end: end }
    }
}

impl Turn {
    /// Waits for the previous request, but not for as long as a gate may be down.
    pub(super) async fn wait(&mut self) {
        if let Some(mut previous) = self.previous.take() {
            let _ = timeout(TURN_WAIT, previous.changed()).await;
        }
    }
}
