//! What the tasks of a proxy share. None of it is needed to find a result or to avoid a second
//! write: that is at the gate.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot, watch};
use tokio::time::Instant;

use super::ProxySettings;
use super::caller::{Caller, Cancels};
use crate::gate::Gate;
use crate::limits::{CALLS_MAX, WATCHED_MAX};
use crate::upstream::{Peer, Upstream};
use crate::wire::json::Object;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    Serving,
    /// Nothing new starts.
    Draining,
    /// What still runs is reported as in doubt.
    Aborting,
}

pub(super) struct State {
    pub(super) settings: ProxySettings,
    pub(super) gate: Gate,
    pub(super) upstream: Upstream,
    pub(super) stage: watch::Sender<Stage>,
    pub(super) cancels: Cancels,
    /// The client on standard input, once it has connected.
    pub(super) client: Mutex<Option<Peer>>,
    pub(super) tools: Mutex<HashMap<String, Definition>>,
    /// By intent: the context of the client whose call waits, in which it is carried out.
    pub(super) origins: Mutex<HashMap<String, Peer>>,
    /// By intent: those that are allowed and not claimed, as far as is known.
    pub(super) allowed: Mutex<HashMap<String, Due>>,
    /// Says that `allowed` has changed.
    pub(super) wake: Notify,
    /// By intent: calls whose server has asked the client something.
    pub(super) suspended: Mutex<HashMap<String, Suspended>>,
    permits: Arc<Semaphore>,
}

/// What the proxy needs of a tool's definition to call it.
#[derive(Debug, Clone, Default)]
pub(super) struct Definition {
    /// Names of headers, each with the path of the argument that it mirrors.
    pub(super) headers: Vec<(String, Vec<String>)>,
    /// Whether it runs only as a task of revision 2025-11-25.
    pub(super) needs_task: bool,
}

/// When an allowed intent is tried.
#[derive(Debug, Clone, Copy)]
pub(super) struct Due {
    /// `None` while it is being tried.
    pub(super) at: Option<Instant>,
    pub(super) attempts: u32,
}

/// A call that keeps its order until the client answers the server's question.
pub(super) struct Suspended {
    pub(super) tool: String,
    /// The server's result of type `input_required`.
    pub(super) question: Object,
    pub(super) resume: oneshot::Sender<Caller>,
}

impl State {
    pub(super) fn new(settings: ProxySettings, gate: Gate, upstream: Upstream) -> Self {
        Self {
            settings,
            gate,
            upstream,
            stage: watch::Sender::new(Stage::Serving),
            cancels: Cancels::default(),
            client: Mutex::default(),
            tools: Mutex::default(),
            origins: Mutex::default(),
            allowed: Mutex::default(),
            wake: Notify::new(),
            suspended: Mutex::default(),
            permits: Arc::new(Semaphore::new(CALLS_MAX)),
        }
    }

    /// A place for one more call, which shutdown waits for.
    pub(super) fn admit(&self) -> Result<OwnedSemaphorePermit, &'static str> {
        if *self.stage.borrow() != Stage::Serving {
            return Err("the proxy is shutting down");
        }
        self.permits.clone().try_acquire_owned().map_err(|_| "too many calls are in flight")
    }

    /// Returns when no call is in flight.
    pub(super) async fn idle(&self) {
        let all = u32::try_from(CALLS_MAX).expect("the limit is small");
        drop(self.permits.acquire_many(all).await);
    }

    /// Returns when shutdown has come this far.
    pub(super) async fn reached(&self, stage: Stage) {
        drop(self.stage.subscribe().wait_for(|now| *now >= stage).await);
    }

    /// Remembers where a call came from. Beyond the limit it is carried out like another proxy's.
    pub(super) fn remember(&self, intent: &str, peer: &Peer) {
        let mut origins = self.origins.lock();
        if origins.len() < WATCHED_MAX || origins.contains_key(intent) {
            origins.insert(intent.to_owned(), peer.clone());
        }
    }

    /// Has an allowed intent tried after this time, unless it has been tried already.
    pub(super) fn schedule(&self, intent: &str, after: Duration) {
        let (mut allowed, at) = (self.allowed.lock(), Instant::now() + after);
        if let Some(due) = allowed.get_mut(intent) {
            due.at = due.at.map(|old| if due.attempts == 0 { old.min(at) } else { old });
        } else if allowed.len() < WATCHED_MAX {
            allowed.insert(intent.to_owned(), Due { at: Some(at), attempts: 0 });
        }
        self.wake.notify_one();
    }

    /// Has an allowed intent carried out at once, for a client that asks for it.
    pub(super) fn adopt(&self, intent: &str, peer: &Peer) {
        if !self.origins.lock().contains_key(intent) {
            self.remember(intent, peer);
        }
        self.schedule(intent, Duration::ZERO);
    }
}
