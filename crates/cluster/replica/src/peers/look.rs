//! What this node knows about the others, and whether it may lead and vote.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use cluster_log::PeerStatus;
use parking_lot::Mutex;
use proto::peer::ChosenLeader;

use crate::clock::Reading;
use crate::health::unfit::StateFault;
use crate::peers::distance::after_probe;

/// What a node knows about the others, and about itself through them.
#[derive(Default)]
pub(crate) struct PeerView {
    pub(crate) contacts: Mutex<BTreeMap<u64, Contact>>,
    pub(crate) bars: Mutex<ElectionBlocks>,
    /// The latest transfer of leadership that an operator asked for.
    pub(crate) chosen: Mutex<Option<ChosenLeader>>,
    /// The round trip within which a majority of the voters answers at best, in microseconds.
    majority_us: AtomicU64,
}

/// When a node last answered, and its answer.
pub(crate) struct Contact {
    /// If it never did, when this node began to probe it.
    pub(crate) at: Instant,
    pub(crate) seen: Option<PeerStatus>,
    /// What its clock showed, and this node's monotonic one at that moment.
    pub(crate) clock: Option<Reading>,
    /// Why the last probe got no answer, if it got none.
    pub(crate) failure: Option<String>,
    /// The shortest round trip since the last failure: the network's own, without any load.
    pub(crate) shortest: Option<Duration>,
    /// How many probes in a row have taken much longer than that.
    pub(crate) slow_probes: u8,
    /// How long it had been running; `None` for builds that do not report it.
    pub(crate) uptime: Option<Duration>,
    /// It has no leader, and cannot elect one.
    pub(crate) is_cut_off: bool,
    /// When it last probed this node, or last failed to answer.
    pub(crate) called_at: Instant,
}

/// Why this node does not campaign.
#[derive(Debug, Default)]
pub(crate) struct ElectionBlocks {
    pub(crate) is_stopping: bool,
    /// Its state cannot be trusted.
    pub(crate) unfit: Option<StateFault>,
    /// A sync of its log hangs.
    pub(crate) disk_is_stuck: bool,
    /// The feature level is too low for this build, and another voter runs an older one.
    pub(crate) yields_to_older_build: bool,
}

impl ElectionBlocks {
    pub(crate) fn any(&self) -> bool {
        self.why().is_some()
    }

    pub(crate) fn why(&self) -> Option<&'static str> {
        if let Some(unfit) = self.unfit {
            Some(unfit.means())
        } else if self.is_stopping {
            Some("it is stopping")
        } else if self.disk_is_stuck {
            Some("a sync of its log hangs")
        } else if self.yields_to_older_build {
            Some("the feature level is too low for its build; raise the level first")
        } else {
            None
        }
    }
}

impl PeerView {
    /// The last answer of a node, if it is recent.
    pub(crate) fn of(&self, node: u64) -> Option<PeerStatus> {
        let contacts = self.contacts.lock();
        let contact = contacts.get(&node)?;
        contact.seen.clone().filter(|_| contact.at.elapsed() < SEEN_FOR)
    }

    /// The answer of a node to the last probe, if it gave one.
    pub(crate) fn current(&self, node: u64) -> Option<PeerStatus> {
        self.of(node).filter(|_| !self.is_lost(node))
    }

    /// Records an answer.
    pub(crate) fn answered(&self, node: u64, mut contact: Contact) {
        let mut contacts = self.contacts.lock();
        if let Some(before) = contacts.get(&node) {
            contact.called_at = before.called_at;
            if let (Some(shortest), Some(probe)) = (before.shortest, contact.shortest) {
                let (shortest, slow_probes) = after_probe(shortest, before.slow_probes, probe);
                (contact.shortest, contact.slow_probes) = (Some(shortest), slow_probes);
            }
        }
        contacts.insert(node, contact);
    }

    /// Records that a probe got no answer.
    pub(crate) fn failed(&self, node: u64, why: String) {
        if let Some(contact) = self.contacts.lock().get_mut(&node) {
            (contact.failure, contact.shortest, contact.is_cut_off) = (Some(why), None, false);
            // A node that comes back gets the full time for its first call.
            contact.called_at = Instant::now();
        }
    }

    /// Records that a node has probed this one.
    pub(crate) fn called_by(&self, node: u64) {
        if let Some(contact) = self.contacts.lock().get_mut(&node) {
            contact.called_at = Instant::now();
        }
    }

    /// For how long a node has been answering without calling.
    pub(crate) fn answers_without_calling(&self, node: u64) -> Duration {
        let lasted = |contact: &Contact| contact.at.saturating_duration_since(contact.called_at);
        self.contacts.lock().get(&node).map_or(Duration::ZERO, lasted)
    }

    /// Whether the last probe of a node got no answer.
    pub(crate) fn is_lost(&self, node: u64) -> bool {
        self.contacts.lock().get(&node).is_some_and(|contact| contact.failure.is_some())
    }

    /// Whether a node says that it has no leader, and cannot elect one.
    pub(crate) fn is_cut_off(&self, node: u64) -> bool {
        self.contacts.lock().get(&node).is_some_and(|contact| contact.is_cut_off)
    }

    /// Whether a node says that it was started a moment ago.
    pub(crate) fn is_new(&self, node: u64) -> bool {
        let uptime = self.contacts.lock().get(&node).and_then(|contact| contact.uptime);
        uptime.is_some_and(|uptime| uptime < NEW_FOR)
    }

    /// Works out the round trip to the nearest majority of these voters, this node among them.
    pub(crate) fn measure_majority(&self, voters: &[u64]) {
        let contacts = self.contacts.lock();
        let mut all: Vec<Duration> =
            voters.iter().filter_map(|node| contacts.get(node)?.shortest).collect();
        all.push(Duration::ZERO);
        all.sort_unstable();
        let micros = all.get(voters.len() / 2).map_or(0, Duration::as_micros);
        self.majority_us.store(u64::try_from(micros).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// That round trip; zero if it is not known.
    pub(crate) fn majority_round_trip(&self) -> Duration {
        Duration::from_micros(self.majority_us.load(Ordering::Relaxed))
    }

    /// What the wall clock of a node shows now, if it answered the last probe.
    pub(crate) fn wall_us_of(&self, node: u64, now: Reading) -> Option<u64> {
        let contacts = self.contacts.lock();
        let contact = contacts.get(&node).filter(|contact| contact.failure.is_none())?;
        Some(contact.clock?.wall_us_at(now))
    }

    /// How long ago a node last answered; if it never did, since when it is probed.
    pub(crate) fn contact_age(&self, node: u64) -> Option<Duration> {
        Some(self.contacts.lock().get(&node)?.at.elapsed())
    }

    /// Sets the nodes that are probed from now on.
    pub(crate) fn expect(&self, nodes: &BTreeSet<u64>) {
        let mut contacts = self.contacts.lock();
        contacts.retain(|node, _| nodes.contains(node));
        for node in nodes {
            contacts.entry(*node).or_insert(Contact {
                at: Instant::now(),
                seen: None,
                clock: None,
                failure: None,
                shortest: None,
                slow_probes: 0,
                uptime: None,
                is_cut_off: false,
                called_at: Instant::now(),
            });
        }
    }

    /// Why this node must not lead.
    pub(crate) fn barred(&self) -> Option<&'static str> {
        self.bars.lock().why()
    }

    /// Whether this node's state cannot be trusted.
    pub(crate) fn is_out_of_service(&self) -> bool {
        self.bars.lock().unfit.is_some()
    }
}

/// A node that has run for less may be one that keeps crashing, and its caches are cold.
const NEW_FOR: Duration = Duration::from_secs(5);

/// Older answers say nothing about the present.
pub(crate) const SEEN_FOR: Duration = Duration::from_secs(5);
