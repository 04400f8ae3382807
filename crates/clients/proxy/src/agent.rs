//! One client's access to the gate, with few connections however many of its calls wait.
//!
//! Held calls share one request for the agent's changes. Invariant: a call subscribes before it
//! reads its intent, and reads again after the feed has begun, so it misses no decision.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use calls::{Cursor, Gate, Intent, Phase};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout_at};

use crate::limits::GATE_REQUESTS_MAX;
use crate::notices::Notices;
use crate::resume::Attempts;

/// The pause after the feed could not be read.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Resources of which it is remembered that the gate writes them.
const GATE_WRITTEN_MAX: usize = 1_000;

pub(crate) struct Agent {
    pub(crate) gate: Gate,
    /// Limits the submits and reads that are in flight.
    pub(crate) turns: Semaphore,
    /// Whether its last submit came with an order. Only then does the next write connect early.
    pub(crate) was_granted: AtomicBool,
    pub(crate) notices: Notices,
    pub(crate) attempts: Attempts,
    /// The resources whose last intent the gate was to carry out by itself.
    gate_written: Mutex<HashSet<String>>,
    /// By intent. The task that reads the feed runs exactly while this is not empty.
    watched: Mutex<HashMap<String, watch::Sender<Option<Cursor>>>>,
}

impl Agent {
    pub(crate) fn new(gate: Gate) -> Self {
        Self {
            gate,
            turns: Semaphore::new(GATE_REQUESTS_MAX),
            was_granted: AtomicBool::new(false),
            notices: Notices::default(),
            attempts: Attempts::default(),
            gate_written: Mutex::default(),
            watched: Mutex::default(),
        }
    }

    /// Whether a submit should wait for its outcome. It does so only where the gate is known to
    /// write, because a lost answer must then say so, and only while it keeps no other waiting.
    pub(crate) fn waits_for(&self, resource: &str) -> bool {
        self.turns.available_permits() >= GATE_REQUESTS_MAX / 2
            && self.gate_written.lock().contains(resource)
    }

    /// Remembers who writes the resource of a submitted intent.
    pub(crate) fn note_writer(&self, resource: &str, intent: &Intent) {
        let mut resources = self.gate_written.lock();
        if intent.runs_on_approval && resources.len() < GATE_WRITTEN_MAX {
            resources.insert(resource.to_owned());
        } else if !intent.runs_on_approval && intent.phase.is_open() {
            resources.remove(resource);
        }
    }

    /// Reads an intent again once it is decided or has ended, or after this time.
    pub(crate) async fn follow(
        self: &Arc<Self>,
        intent: &Intent,
        wait: Duration,
    ) -> Result<Intent, client::Error> {
        if intent.phase != Phase::Held {
            return Box::pin(self.gate.follow(intent, wait)).await;
        }
        let (deadline, mut changes) = (Instant::now() + wait, self.subscribe(&intent.id));
        let mut cursor = None;
        loop {
            {
                let _turn = self.turns.acquire().await;
                let now = Box::pin(self.gate.changed(intent, cursor)).await?;
                if now.phase != Phase::Held || Instant::now() >= deadline {
                    return Ok(now);
                }
            }
            let is_woken = timeout_at(deadline, changes.changed()).await.is_ok();
            cursor = changes.borrow().filter(|_| is_woken);
        }
    }

    fn subscribe(self: &Arc<Self>, id: &str) -> watch::Receiver<Option<Cursor>> {
        let mut watched = self.watched.lock();
        if watched.is_empty() {
            tokio::spawn(self.clone().read_feed());
        }
        watched.entry(id.to_owned()).or_default().subscribe()
    }

    async fn read_feed(self: Arc<Self>) {
        let mut cursor = None;
        loop {
            let page = self.gate.changes(cursor).await;
            if page.is_err() {
                // A restored cluster may not know the cursor.
                cursor = None;
                sleep(RETRY_PAUSE).await;
            }
            let mut watched = self.watched.lock();
            watched.retain(|_, calls| !calls.is_closed());
            if watched.is_empty() {
                return;
            }
            let Ok((changes, next)) = page else { continue };
            if cursor.replace(next).is_none() {
                watched.values().for_each(|calls| _ = calls.send_replace(cursor));
            }
            let decided = changes.iter().filter(|change| change.phase != Some(Phase::Held));
            for calls in decided.filter_map(|change| watched.get(&change.id)) {
                calls.send_replace(cursor);
            }
        }
    }
}
