//! The shared state of all requests: the gate, the configuration, requests in flight by key.
//!
//! Invariant: an in-flight slot is released when its request ends, however it ends.

use std::collections::BTreeMap;
use std::sync::Arc;

use gate::Gate;
use parking_lot::Mutex;
use tokio::sync::watch;
use types::KeyId;
use types::limits::IN_FLIGHT_PER_KEY_MAX;

use crate::admin::doctor::Doctor;
use crate::admin::take_over::OldCluster;
use crate::intents::diff::cache::DiffCache;
use crate::intents::undo::tallies::StepTallies;
use crate::request::proxies::TrustedProxies;
use crate::sign_in::sessions::FirstUses;

/// The API's part of the node's configuration.
#[derive(Debug, Clone, Copy)]
pub struct Config {
    /// Version of the build, as `/health` shows it.
    pub version: &'static str,
    /// Whether hashes and signed heads of the audit tree are public.
    pub audit_is_public: bool,
}

/// The other systems that requests come from.
#[derive(Clone, Default)]
pub struct Outside {
    /// The identity provider and the issuers for workloads, as far as they are configured.
    pub issuers: Arc<oidc::Issuers>,
    /// The proxies in front of the listeners.
    pub proxies: TrustedProxies,
    /// What answering the buttons of channels needs.
    pub channels: Option<Arc<notifier::Context>>,
    /// The cluster that this one was restored from, as far as its backup shows it.
    pub old_cluster: Option<Arc<dyn OldCluster>>,
    /// What tries destinations, channels, sinks and the backup from each node.
    pub doctor: Option<Arc<dyn Doctor>>,
}

/// Shared by all requests; cheap to clone.
#[derive(Clone)]
pub struct App(Arc<Shared>);

/// The content of [`App`].
pub struct Shared {
    pub(crate) gate: Arc<Gate>,
    /// The configuration.
    pub config: Config,
    /// The other systems.
    pub outside: Outside,
    pub(crate) diffs: DiffCache,
    pub(crate) undo_steps: StepTallies,
    pub(crate) first_uses: FirstUses,
    /// Held by the running backtest. Each can take much memory, so they run one at a time.
    pub(crate) backtest_turn: tokio::sync::Mutex<()>,
    in_flight: Mutex<BTreeMap<KeyId, usize>>,
    stopping: watch::Sender<bool>,
}

impl std::ops::Deref for App {
    type Target = Shared;

    fn deref(&self) -> &Shared {
        &self.0
    }
}

impl App {
    /// The state for the operations of a gate.
    pub fn new(gate: Arc<Gate>, config: Config, outside: Outside) -> Self {
        let (stopping, _) = watch::channel(false);
        telemetry::BUILD_INFO.gauge(&[config.version]).set(1.0);
        Self(Arc::new(Shared {
            gate,
            config,
            outside,
            diffs: DiffCache::default(),
            undo_steps: StepTallies::default(),
            first_uses: FirstUses::default(),
            backtest_turn: tokio::sync::Mutex::default(),
            in_flight: Mutex::default(),
            stopping,
        }))
    }

    /// Takes an in-flight slot for a request of a key; `None` if the key has reached its limit.
    pub(crate) fn enter(&self, key: KeyId) -> Option<InFlight> {
        let mut in_flight = self.in_flight.lock();
        let count = in_flight.entry(key).or_insert(0);
        if *count >= IN_FLIGHT_PER_KEY_MAX {
            return None;
        }
        *count += 1;
        Some(InFlight { app: self.clone(), key, places: 1 })
    }

    /// Makes long polls and streams end now.
    pub fn stop(&self) {
        self.stopping.send_replace(true);
    }

    /// Resolves when the server stops.
    pub(crate) async fn stopped(&self) {
        let mut stopping = self.stopping.subscribe();
        // `self` holds the sender, so this ends only by the stop signal.
        let _ = stopping.wait_for(|stop| *stop).await;
    }
}

/// The in-flight slots of one request: one, or one per line of a batch.
pub(crate) struct InFlight {
    app: App,
    key: KeyId,
    places: usize,
}

impl InFlight {
    /// Extends to this many slots; false if the key would exceed its limit.
    pub(crate) fn widen(&mut self, places: usize) -> bool {
        let mut in_flight = self.app.in_flight.lock();
        let count = in_flight.entry(self.key).or_insert(0);
        let more = places.saturating_sub(self.places);
        if *count + more > IN_FLIGHT_PER_KEY_MAX {
            return false;
        }
        *count += more;
        self.places += more;
        true
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        let mut in_flight = self.app.in_flight.lock();
        if let Some(count) = in_flight.get_mut(&self.key) {
            *count -= self.places;
            if *count == 0 {
                in_flight.remove(&self.key);
            }
        }
    }
}
