//! Which endpoint is asked next: the first of those with the best health.
//!
//! Probes run in the background, and only requests start them, so an idle client sends nothing.
//! Invariant: an endpoint's health only changes its place in the order. Every round can reach
//! every endpoint.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::endpoint::Endpoint;

/// When an answer is this late, the other endpoints are probed.
pub(crate) const SLOW: Duration = Duration::from_secs(1);
/// Time-out of a probe.
const PROBE: Duration = Duration::from_secs(3);
/// The first pause before a probe.
const PROBE_PAUSE: Duration = Duration::from_secs(1);
/// The longest pause between two probes.
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(8);

/// What a node did last, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Health {
    Up,
    Busy,
    Silent,
}

/// The endpoints of a client and all its clones. The probes end with the last clone.
pub(crate) struct Nodes {
    all: Vec<Arc<Node>>,
    http: reqwest::Client,
    probes: Mutex<JoinSet<()>>,
}

/// An endpoint, and what is known of it.
pub(crate) struct Node {
    pub(crate) endpoint: Endpoint,
    state: Mutex<State>,
}

struct State {
    health: Health,
    probe_at: Instant,
    probe_pause: Duration,
}

impl Nodes {
    /// There must be at least one endpoint.
    pub(crate) fn new(endpoints: Vec<Endpoint>, http: reqwest::Client) -> Self {
        let probe_at = Instant::now();
        let node = |endpoint| {
            let state = State { health: Health::Up, probe_at, probe_pause: PROBE_PAUSE };
            Arc::new(Node { endpoint, state: Mutex::new(state) })
        };
        Self { all: endpoints.into_iter().map(node).collect(), http, probes: Mutex::default() }
    }

    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    /// The first endpoint of the list, whatever its health.
    pub(crate) fn first(&self) -> &Endpoint {
        &self.all[0].endpoint
    }

    /// Each node once, and always the best of those that are left.
    pub(crate) fn round(&self) -> Round {
        self.probe_failed();
        Round(self.all.clone())
    }

    /// The node with which a round would begin.
    pub(crate) fn best(&self) -> &Arc<Node> {
        self.probe_failed();
        self.all.iter().min_by_key(|node| node.health()).expect("there is an endpoint")
    }

    /// Awaits an attempt at a node. If it takes longer than its `patience` explains, the next node
    /// is found in advance, so that several silent ones cost the time of one.
    pub(crate) async fn watch<T>(
        &self,
        node: &Node,
        patience: Duration,
        attempt: impl Future<Output = T>,
    ) -> T {
        let mut attempt = pin!(attempt);
        if let Ok(result) = timeout(patience + SLOW, &mut attempt).await {
            return result;
        }
        self.probe(|other| other.endpoint != node.endpoint);
        attempt.await
    }

    fn probe_failed(&self) {
        if self.count() > 1 {
            self.probe(|node| node.health() != Health::Up);
        }
    }

    fn probe(&self, is_wanted: impl Fn(&Node) -> bool) {
        for node in self.all.iter().filter(|node| is_wanted(node) && node.begin_probe()) {
            let request = self.http.get(node.endpoint.url(&["readyz".to_owned()], &[]));
            let mut probes = locked(&self.probes);
            while probes.try_join_next().is_some() {}
            probes.spawn(node.clone().probe(request));
        }
    }
}

/// The nodes that a round has not asked yet.
pub(crate) struct Round(Vec<Arc<Node>>);

impl Iterator for Round {
    type Item = Arc<Node>;

    fn next(&mut self) -> Option<Arc<Node>> {
        let best = (0..self.0.len()).min_by_key(|&at| self.0[at].health())?;
        Some(self.0.remove(best))
    }
}

impl Node {
    pub(crate) fn answered(&self) {
        let mut state = locked(&self.state);
        (state.health, state.probe_pause) = (Health::Up, PROBE_PAUSE);
    }

    pub(crate) fn failed(&self, health: Health) {
        let mut state = locked(&self.state);
        if state.health == Health::Up {
            state.probe_at = Instant::now() + state.probe_pause;
        }
        state.health = health;
    }

    fn health(&self) -> Health {
        locked(&self.state).health
    }

    /// Whether a probe is due. The next is then not due before this one has ended.
    fn begin_probe(&self) -> bool {
        let (mut state, now) = (locked(&self.state), Instant::now());
        let is_due = state.probe_at <= now;
        if is_due {
            state.probe_at = now + PROBE + state.probe_pause;
        }
        is_due
    }

    async fn probe(self: Arc<Self>, request: reqwest::RequestBuilder) {
        let status = request.timeout(PROBE).send().await.map(|answer| answer.status().as_u16());
        let mut state = locked(&self.state);
        state.health = match status {
            Ok(408 | 429 | 500..) => Health::Busy,
            // A proxy in front of the node may refuse this route, and still pass requests on.
            Ok(_) => Health::Up,
            Err(_) => Health::Silent,
        };
        // Only an answer to a request resets the pause: a ready node may still fail requests.
        state.probe_pause = (2 * state.probe_pause).min(PROBE_PAUSE_MAX);
        state.probe_at = Instant::now() + state.probe_pause;
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
