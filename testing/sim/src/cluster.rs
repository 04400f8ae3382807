//! Shared state of the simulation: where the nodes are, what they share, and which faults they
//! have.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use checker::budgets::BudgetCounts;
use checker::changes::Held;
use checker::effects::{ObservedVote, Reported};
use checker::freezes::Freeze;
use checker::guarded::GuardedCall;
use checker::history::History;
use cluster_keys::join_token;
use cluster_keys::seal::DataKey;
use faulty_target::Target;
use gate::keys::ApiKey;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use replica::raft::NodeAddress;
use replica::{Begin, Config, JoinPlan};
use store::log::SyncDelay;
use tokio::sync::watch;
use types::{LogTime, NodeId};

use crate::archiving::Archive;
use crate::backup::Backup;
use crate::clock::{Clocks, Drift};
use crate::moves::Moves;
use crate::one_way::Firewalls;
use crate::outage::Outage;
use crate::shop::{Shop, ShopCounts};

/// The ids of the nodes.
pub(crate) const NODES: RangeInclusive<u64> = 1..=3;
/// The node that is restored from the backup once the others are lost.
pub(crate) const RESTORED_NODE: u64 = 4;
pub(crate) const PEER_PORT: u16 = 4002;
pub(crate) const HTTP_PORT: u16 = 4000;
/// The host that the executor calls.
pub(crate) const TARGET: &str = "target";
pub(crate) const TARGET_PORT: u16 = 80;

pub(crate) struct Cluster {
    pub(crate) data_key: DataKey,
    pub(crate) admin_key: ApiKey,
    id: watch::Sender<Option<String>>,
    seed: Cell<u64>,
    is_over: Cell<bool>,
    verdict: RefCell<Option<Result<(), String>>>,
    /// Requests of clients and their answers.
    pub(crate) history: RefCell<History>,
    /// Answers to decisions of people.
    pub(crate) heard: RefCell<Vec<ObservedVote>>,
    /// Record values that people saw when they approved changes.
    pub(crate) saw: RefCell<Vec<Held>>,
    /// Reports of workers that were accepted.
    pub(crate) reported: RefCell<Vec<Reported>>,
    /// Calls that two processes have made at once.
    pub(crate) guarded: RefCell<Vec<GuardedCall>>,
    /// Freezes and their answers.
    pub(crate) freezes: RefCell<Vec<Freeze>>,
    /// An intent that a client has just received.
    pub(crate) newest: RefCell<Option<String>>,
    pub(crate) target: Target,
    counts: RefCell<Counts>,
    /// Nodes that may exit because their disk fails.
    may_end: RefCell<BTreeSet<u64>>,
    /// The node with a flipped bit on its disk, and whether it has exited because of it.
    damaged: Cell<Option<(u64, bool)>>,
    /// The clock of each node.
    pub(crate) clocks: Clocks,
    /// Whether one of them runs at another rate.
    drifts: bool,
    /// Whether a bit of a disk is to be flipped.
    pub(crate) is_to_be_damaged: bool,
    /// Whether refunds and their budgets are part of the workload.
    pub(crate) has_budgets: bool,
    pub(crate) moves: Moves,
    pub(crate) outage: Outage,
    /// In the runs whose links also fail in one direction.
    pub(crate) firewalls: Option<Firewalls>,
    pub(crate) backup: Option<Backup>,
    pub(crate) archive: Option<Archive>,
    pub(crate) shop: Option<Shop>,
}

/// All API keys.
#[derive(Clone, Default)]
pub(crate) struct Keys {
    pub(crate) agent: String,
    pub(crate) agent_id: String,
    pub(crate) worker: String,
    /// Id and key of each.
    pub(crate) people: Vec<(String, String)>,
}

/// How a run has ended.
pub(crate) struct Report {
    pub(crate) outcome: Result<(), String>,
    pub(crate) counts: String,
    /// An error if too little happened.
    pub(crate) coverage: Result<(), String>,
}

/// Counters of requests and faults.
#[derive(Debug, Clone, Default)]
pub(crate) struct Counts {
    pub(crate) answers: u64,
    /// Answers that accept a new intent.
    pub(crate) accepted: u64,
    pub(crate) reads: u64,
    /// Injected faults.
    pub(crate) faults: u64,
    pub(crate) kills: u64,
    /// Partitions, and those of them in one direction.
    pub(crate) cuts: u64,
    pub(crate) one_way_cuts: u64,
    /// Nodes whose messages were delayed.
    pub(crate) delays: u64,
    /// Nodes that lost power, and those of them whose disks lost data.
    pub(crate) power_losses: u64,
    pub(crate) torn: u64,
    /// Nodes that exited because of a full disk or a failed sync.
    pub(crate) full_disks: u64,
    pub(crate) failed_syncs: u64,
    /// Snapshots that replaced a node's state.
    pub(crate) installs: u64,
    pub(crate) clock_jumps: u64,
    /// Restarts of a node at another address.
    pub(crate) moves: u64,
    /// Mistaken membership changes that were refused, and demotions that were made.
    pub(crate) refused_changes: u64,
    pub(crate) demotions: u64,
    /// Disks with a flipped bit, and those whose nodes detected it.
    pub(crate) flipped_bits: u64,
    pub(crate) damage_found: u64,
    /// Decisions of people that count.
    pub(crate) votes: u64,
    /// Intents that were carried out, that are in doubt, and that never ran.
    pub(crate) effects: u64,
    pub(crate) in_doubt: u64,
    pub(crate) rejected: u64,
    pub(crate) expired: u64,
    /// Freezes.
    pub(crate) freezes: u64,
    /// Jobs that workers completed, and records that had changed by the time of their write.
    pub(crate) jobs: u64,
    pub(crate) drifts: u64,
    pub(crate) budgets: BudgetCounts,
    /// Of guarded calls: submits that claimed, submits that joined, and revisions.
    pub(crate) claimed: u64,
    pub(crate) joined: u64,
    pub(crate) revised: u64,
    /// Upgrades that turned encryption on, and rotations of the storage keys.
    pub(crate) upgrades: u64,
    pub(crate) rotations: u64,
    /// Requests to the bucket that failed, and states that were built from it.
    pub(crate) bucket_faults: u64,
    pub(crate) restores: u64,
    pub(crate) shop: ShopCounts,
    /// Terms with at least one answer.
    pub(crate) terms: BTreeSet<u64>,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { answers, accepted, reads, faults, kills, cuts, power_losses, torn, .. } = self;
        write!(f, "{answers} answers, {accepted} accepted, {reads} reads, {faults} faults, ")?;
        write!(f, "{kills} kills, ")?;
        write!(f, "{cuts} cuts, {} one-way-cuts, ", self.one_way_cuts)?;
        write!(f, "{power_losses} power-losses, {torn} torn, ")?;
        let Self { delays, full_disks, failed_syncs, installs, clock_jumps, .. } = self;
        write!(f, "{delays} delays, {full_disks} full-disks, {failed_syncs} failed-syncs, ")?;
        write!(f, "{installs} installs, {} moves, ", self.moves)?;
        write!(f, "{} refused-changes, {} demotions, ", self.refused_changes, self.demotions)?;
        let Self { flipped_bits, damage_found, votes, effects, in_doubt, terms, .. } = self;
        write!(f, "{clock_jumps} clock-jumps, {flipped_bits} flipped-bits, ")?;
        write!(f, "{damage_found} damage-found, {votes} votes, {effects} effects, ")?;
        let Self { rejected, expired, freezes, jobs, drifts, .. } = self;
        write!(f, "{in_doubt} in-doubt, {rejected} rejected, {expired} expired, ")?;
        write!(f, "{freezes} freezes, {jobs} jobs, {drifts} drifts, ")?;
        let BudgetCounts { booked, over_budget, given_back } = self.budgets;
        write!(f, "{booked} booked, {over_budget} over-budget, {given_back} given-back, ")?;
        let Self { claimed, joined, revised, .. } = self;
        write!(f, "{claimed} claimed, {joined} joined, {revised} revised, ")?;
        write!(f, "{} upgrades, {} rotations, ", self.upgrades, self.rotations)?;
        write!(f, "{} bucket-faults, {} restores, ", self.bucket_faults, self.restores)?;
        write!(f, "{}, {} terms", self.shop, terms.len())
    }
}

impl Counts {
    /// A run with too few faults or requests proves nothing.
    pub(crate) fn must_prove_something(
        &self,
        has_budgets: bool,
        has_guarded_calls: bool,
    ) -> Result<(), String> {
        if self.accepted < 100 || self.accepted == self.answers || self.reads < 100 {
            return Err(format!("it proves nothing, too little was answered: {self}"));
        }
        let is_decided = self.votes > 0 && self.rejected > 0 && self.expired > 0;
        if !is_decided || self.effects < 100 || self.freezes == 0 || self.jobs == 0 {
            return Err(format!("it proves nothing, too little was carried out: {self}"));
        }
        if has_budgets && (self.budgets.over_budget == 0 || self.budgets.given_back == 0) {
            return Err(format!("it proves nothing, budgets were hardly used: {self}"));
        }
        if has_guarded_calls && [self.claimed, self.joined, self.revised].contains(&0) {
            return Err(format!("it proves nothing, too few guarded calls were made: {self}"));
        }
        let took_effect = self.kills
            + self.power_losses
            + self.cuts
            + self.delays
            + self.full_disks
            + self.failed_syncs;
        if took_effect < 3 || self.terms.len() < 2 {
            return Err(format!("it proves nothing, too little failed: {self}"));
        }
        Ok(())
    }
}

/// The simulated time since the start.
pub(crate) fn now() -> Duration {
    turmoil::sim_elapsed().unwrap_or_default()
}

/// The data directory of a node.
pub(crate) fn data_dir(node: u64) -> PathBuf {
    PathBuf::from(format!("n{node}"))
}

/// How often a snapshot replaced a node's state: each creates a new generation of it.
pub(crate) fn installs(node: u64) -> u64 {
    let named = std::fs::read_to_string(data_dir(node).join("CURRENT")).unwrap_or_default();
    let number: Option<u64> = named.trim().strip_prefix("gen-").and_then(|text| text.parse().ok());
    number.map_or(0, |number| number.saturating_sub(1))
}

impl Cluster {
    pub(crate) fn new(
        plan: &mut StdRng,
        drift: Option<Drift>,
        is_to_be_damaged: bool,
        has_budgets: bool,
        moves: Moves,
    ) -> Self {
        Self {
            data_key: DataKey::draw(),
            admin_key: ApiKey::draw(),
            id: watch::Sender::new(None),
            seed: Cell::new(plan.random()),
            is_over: Cell::new(false),
            verdict: RefCell::default(),
            history: RefCell::default(),
            heard: RefCell::default(),
            saw: RefCell::default(),
            guarded: RefCell::default(),
            reported: RefCell::default(),
            newest: RefCell::default(),
            target: Target::new(now),
            freezes: RefCell::default(),
            counts: RefCell::default(),
            may_end: RefCell::default(),
            damaged: Cell::new(None),
            clocks: Clocks::drawn(plan, NODES, drift),
            drifts: drift.is_some(),
            is_to_be_damaged,
            has_budgets,
            moves,
            outage: Outage::default(),
            firewalls: None,
            backup: None,
            archive: None,
            shop: None,
        }
    }

    /// Whether no clock may jump in this run.
    pub(crate) fn has_other_fault(&self) -> bool {
        self.drifts || self.is_to_be_damaged
    }

    pub(crate) fn is_known(&self) -> bool {
        self.id.borrow().is_some()
    }

    pub(crate) fn known_as(&self, id: &str) {
        self.id.send_replace(Some(id.to_owned()));
    }

    /// Waits until the cluster exists.
    pub(crate) async fn known(&self) -> String {
        let mut id = self.id.subscribe();
        let id = id.wait_for(Option::is_some).await.expect("its sender is here");
        id.clone().unwrap_or_default()
    }

    pub(crate) fn judged(&self, verdict: Result<(), String>) {
        self.verdict.replace(Some(verdict));
    }

    /// The result of the run.
    pub(crate) fn verdict(&self) -> Result<(), String> {
        let verdict = self.verdict.borrow_mut().take();
        verdict.unwrap_or_else(|| Err("the run did not finish".to_owned()))
    }

    pub(crate) fn end_faults(&self) {
        self.is_over.set(true);
    }

    /// Whether the faults are over; clients finish then.
    pub(crate) fn is_over(&self) -> bool {
        self.is_over.get()
    }

    /// The disk of a node is about to fail: the node may exit.
    pub(crate) fn may_end(&self, node: u64) {
        self.may_end.borrow_mut().insert(node);
    }

    /// Whether a node that exited was allowed to.
    pub(crate) fn has_reason(&self, node: u64) -> bool {
        self.may_end.borrow().contains(&node)
    }

    /// A bit on the disk of a node was flipped.
    pub(crate) fn damages(&self, node: u64) {
        self.damaged.set(Some((node, false)));
    }

    pub(crate) fn is_damaged(&self, node: u64) -> bool {
        self.damaged.get().is_some_and(|(damaged, _)| damaged == node)
    }

    /// A node has exited permanently.
    pub(crate) fn lost(&self, node: u64) {
        self.damaged.set(Some((node, true)));
        self.count(|counts| counts.damage_found += 1);
    }

    /// The nodes that run at the end.
    pub(crate) fn nodes(&self) -> Vec<u64> {
        NODES.filter(|node| self.damaged.get() != Some((*node, true))).collect()
    }

    /// A node starts, with a working disk.
    pub(crate) fn starts(&self, node: u64) {
        self.may_end.borrow_mut().remove(&node);
    }

    /// Updates the counters.
    pub(crate) fn count(&self, what: impl FnOnce(&mut Counts)) {
        what(&mut self.counts.borrow_mut());
    }

    pub(crate) fn counts(&self) -> Counts {
        self.counts.borrow().clone()
    }

    /// A random generator from the seed, a different one at each call.
    pub(crate) fn numbers(&self) -> StdRng {
        self.seed.set(self.seed.get().wrapping_add(0x9e37_79b9_7f4a_7c15));
        StdRng::seed_from_u64(self.seed.get())
    }

    pub(crate) async fn config(&self, id: u64) -> Config {
        let at = |node: u64| format!("n{node}:{PEER_PORT}");
        let address = NodeAddress {
            http: format!("n{id}:{HTTP_PORT}"),
            peer: format!("n{id}:{}", self.moves.peer_port(id)),
            ..NodeAddress::default()
        };
        let mut config = Config::new(data_dir(id), NodeId(id), address, self.data_key.clone());
        config.time = Arc::new(self.clocks.seen_from_now(id));
        let numbers = parking_lot::Mutex::new(self.numbers());
        config.log.memtable_bytes = 1024 * 1024;
        config.log.sync_takes = Some(SyncDelay(Arc::new(move || {
            let mut numbers = numbers.lock();
            // Sometimes a sync is slow, so that much is in flight when the power fails.
            let most = if numbers.random_bool(0.1) { 40_000 } else { 3_000 };
            Duration::from_micros(numbers.random_range(50..most))
        })));
        // One node leads as if its voters were distant, with several entries on their way.
        if id == 2 {
            config.round_trip_min = Duration::from_millis(16);
        }
        config.backup = self.backup.as_ref().map(Backup::settings);
        // Few, so that a node that was down needs a snapshot.
        config.snapshot_entries = 200;
        config.log_kept_entries = 50;
        if self.archive.is_some() {
            // These runs have far fewer entries.
            (config.snapshot_entries, config.log_kept_entries) = (40, 5);
            config.erasure_delay = Duration::from_secs(8);
        }
        // The machine's real disk is not a part of the run.
        config.disk.reserve_bytes = Some(0);
        config.disk.stop_bytes = Some(0);
        if id > 1 && id != RESTORED_NODE {
            let cluster_id = self.known().await;
            let token = join_token::sign(&self.data_key, &cluster_id, LogTime(u64::MAX));
            let ask = NODES.map(|node| (node, at(node))).collect();
            config.begin = Begin::Join(JoinPlan { cluster_id, ask, token });
        }
        config
    }
}
