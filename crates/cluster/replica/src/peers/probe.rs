//! Nodes probe each other: round-trip times, clocks, disks, and whether their states are equal.
//!
//! Promise: a node whose state differs from a majority's takes itself out of service and reports
//! it. Invariant: of the other nodes, only voters count.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use cluster_log::PeerStatus;
use futures::future::join_all;
use ledger::forms::WriteHash;
use openraft::async_runtime::watch::WatchReceiver as _;
use proto::peer::{ProbeReply, ProbeRequest};
use tonic::Status;
use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};
use types::{LogIndex, LogTime};

use crate::clock::Reading;
use crate::config::{Profile, VERSION};
use crate::health::service;
use crate::health::unfit::StateFault;
use crate::membership::members;
use crate::peers::connections::{At, Purpose, cause};
use crate::peers::data_keys::stop_on_conflict;
use crate::peers::look::{Contact, ElectionBlocks};
use crate::peers::verdict;
use crate::peers::verdict::Verdict;
use crate::raft::types::NodeAddress;
use crate::route::Route;
use crate::shared::Core;

/// How often every other node is probed.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The interval without a leader, and until this node knows the log time.
const LOOK_SOON: Duration = Duration::from_millis(100);

impl Core {
    /// Changes what keeps this node from standing for election.
    pub(crate) fn bar(&self, change: impl FnOnce(&mut ElectionBlocks)) {
        let mut bars = self.look.bars.lock();
        change(&mut bars);
        // Raft applies this to its own elections only; see `server` for leadership transfers.
        self.raft.runtime_config().elect(!bars.any());
    }

    /// The answer to another node's probe.
    pub(crate) fn probed(&self, from: u64, request: &ProbeRequest) -> ProbeReply {
        self.look.called_by(from);
        if let Some(chosen) = request.chosen_leader {
            self.heard_of_choice(chosen);
        }
        // A node that cannot call the others still learns here how far they are.
        if let Some(newest) = request.indexes.first() {
            self.lag.saw_applied(*newest, Instant::now());
        }
        let found = {
            let hashes = self.listeners.hashes.lock();
            request.indexes.iter().find_map(|index| hash_after(&hashes, LogIndex(*index)))
        };
        let (hashed, hash) =
            found.map_or((0, Vec::new()), |(index, hash)| (index.0, hash.0.into()));
        let disk = self.disk.space();
        // Read first: a guard within the reply would be held while `is_behind` takes it again.
        let applied = self.listeners.progress.borrow().index.0;
        let now = self.config.time.read();
        ProbeReply {
            wall_us: now.wall_us,
            log_time_us: self.log_time_us(now),
            applied,
            hashed,
            hash: hash.into(),
            disk_free_bytes: disk.map_or(0, |disk| disk.free_bytes),
            disk_size_bytes: disk.map_or(0, |disk| disk.size_bytes),
            feature_level: FEATURE_LEVEL,
            holds_level: self.config.holds_level,
            healthy: self.is_healthy(),
            has_room: self.disk.has_room(),
            sync_us: self.strain.usual_us().unwrap_or(0),
            slow_disk: self.strain.is_slow(),
            profile: self.config.profile.name().to_owned(),
            may_lead: self.may_lead(),
            version: VERSION.to_owned(),
            uptime_ms: u64::try_from(self.started.elapsed().as_millis()).ok(),
            cut_off: self.is_cut_off(),
            behind: self.is_behind(),
            data_key_id: self.config.data_key.id(),
            other_data_key_ids: self.config.data_key.others().map(|key| key.id()).collect(),
            backup_uploaded: self.backup.uploaded(),
            backup_complete_at_ms: self.backup.complete_at().map(|time| time.0),
            checked_for_successor: self.vouches_for_cluster(),
        }
    }

    /// Probes a member now, outside the usual rounds.
    pub(crate) async fn probe(&self, node: u64) {
        if let Some(address) = self.address_of(node) {
            look(self, node, &address, &[]).await;
        }
    }
}

/// Runs until the node stops.
pub(crate) async fn run(core: Arc<Core>) {
    let mut stopping = core.stopping.subscribe();
    loop {
        core.learn_feature_level();
        let has_leader = core.leader().is_some();
        if has_leader {
            core.lag.saw_leader(Instant::now());
        }
        let applied = core.listeners.progress.borrow().index.0;
        core.lag.saw_applied(applied, Instant::now());
        let is_urgent = !core.time.is_known() || !has_leader;
        tokio::select! {
            _ = stopping.wait_for(|stopping| *stopping) => return,
            () = tokio::time::sleep(if is_urgent { LOOK_SOON } else { LOOK_EVERY }) => {}
        }
        let (others, voters) = {
            let metrics = core.metrics.borrow_watched();
            let members = metrics.membership_config.membership();
            let own = core.config.node.0;
            let others = members.nodes().filter(|(node, _)| **node != own);
            let others: Vec<_> = others.map(|(node, at)| (*node, at.clone())).collect();
            (others, members.voter_ids().collect::<Vec<u64>>())
        };
        let ids: BTreeSet<u64> = others.iter().map(|(node, _)| *node).collect();
        core.look.expect(&ids);
        core.peers.tallies.keep(|node| ids.contains(&node));
        let indexes = newest(&core);
        let looks = others.iter().map(|(node, address)| look(&core, *node, address, &indexes));
        let replies: Vec<(u64, ProbeReply)> = join_all(looks).await.into_iter().flatten().collect();
        stop_on_conflict(&core, &replies, false);
        core.look.measure_majority(&voters);
        core.compare_clocks(&voters);
        let yields = yields_to_older_build(&core, &voters);
        // After a long time without a leader, this node may have the only log that can win.
        let is_barred = yields && !core.is_behind();
        core.bar(|bars| bars.yields_to_older_build = is_barred);
        if (yields || !core.time.is_fit_to_lead())
            && voters.iter().any(|node| core.is_ready_to_lead(*node))
        {
            step_aside(&core).await;
        }
        let is_voter = |node: &u64| voters.contains(node);
        if is_voter(&core.config.node.0) {
            let replies: Vec<_> = replies.iter().filter(|(node, _)| is_voter(node)).collect();
            judge_state(&core, &replies, voters.len()).await;
        }
    }
}

/// Whether another voter serves at the cluster's feature level, while this node does not. As the
/// leader, this node would stop the writes of the whole cluster.
fn yields_to_older_build(core: &Core, voters: &[u64]) -> bool {
    let mut answering = voters.iter().filter_map(|node| core.look.current(*node));
    core.feature_level() < OLDEST_SERVING_LEVEL
        && answering.any(|seen| seen.feature_level < FEATURE_LEVEL)
}

/// Entries at which states are compared: the newest, and older ones at growing distances, so that a
/// node that is behind has one of them.
fn newest(core: &Core) -> Vec<u64> {
    let hashes = core.listeners.hashes.lock();
    let steps = [0, 1, 2, 4, 8, 16, 64, 256, 1_024, 4_096];
    let places = steps.iter().filter_map(|step| hashes.len().checked_sub(step + 1));
    places.filter_map(|place| hashes.get(place).map(|(index, _)| index.0)).collect()
}

pub(super) async fn look(
    core: &Core,
    node: u64,
    address: &NodeAddress,
    indexes: &[u64],
) -> Option<(u64, ProbeReply)> {
    let (began, before) = (Instant::now(), core.config.time.read());
    let asked = async {
        let mut client = core.peers.client(At::member(node, address), Purpose::Urgent)?;
        let chosen_leader = *core.look.chosen.lock();
        client.probe(ProbeRequest { indexes: indexes.to_vec(), chosen_leader }).await
    };
    let late = |_| Err(Status::deadline_exceeded("no answer in time"));
    let reply = tokio::time::timeout(core.config.probe_wait(), asked).await.unwrap_or_else(late);
    let reply = reply.map_err(|status| core.look.failed(node, cause(&status))).ok()?.into_inner();
    let round_trip = began.elapsed();
    if let Some(time_us) = reply.log_time_us {
        core.heard_log_time(node, time_us, before);
    }
    // The other clock was read about half-way through.
    let half = u64::try_from(round_trip.as_micros() / 2).unwrap_or_default();
    let own = before.wall_us.saturating_add(half);
    let clock_offset_us = reply.wall_us.cast_signed().saturating_sub(own.cast_signed());
    core.lag.saw_applied(reply.applied, Instant::now());
    core.backup.advance(reply.backup_uploaded, reply.backup_complete_at_ms.map(LogTime));
    if reply.checked_for_successor {
        core.note_successor_check(before);
    }
    let seen = PeerStatus {
        round_trip,
        clock_offset_us,
        applied: LogIndex(reply.applied),
        disk_free_bytes: reply.disk_free_bytes,
        disk_size_bytes: reply.disk_size_bytes,
        feature_level: reply.feature_level,
        holds_level: reply.holds_level,
        healthy: reply.healthy,
        behind: reply.behind || core.lacks_due_entry(node, reply.applied),
        has_room: reply.has_room,
        sync_us: Some(reply.sync_us).filter(|us| *us > 0),
        slow_disk: reply.slow_disk,
        profile: Profile::named(&reply.profile).map(Profile::name),
        version: Some(reply.version.clone()).filter(|version| !version.is_empty()),
        may_lead: reply.may_lead,
        has_other_data_key: ![0, core.config.data_key.id()].contains(&reply.data_key_id),
    };
    let mono_us = before.mono_us.saturating_add(half);
    let clock = Some(Reading { wall_us: reply.wall_us, mono_us });
    let contact = Contact {
        at: Instant::now(),
        seen: Some(seen),
        clock,
        failure: None,
        shortest: Some(round_trip),
        slow_probes: 0,
        uptime: reply.uptime_ms.map(Duration::from_millis),
        is_cut_off: reply.cut_off,
        called_at: Instant::now(),
    };
    core.look.answered(node, contact);
    Some((node, reply))
}

/// An entry with the hash of writes after it, if it is kept.
fn hash_after(
    hashes: &VecDeque<(LogIndex, WriteHash)>,
    index: LogIndex,
) -> Option<(LogIndex, WriteHash)> {
    let place = hashes.binary_search_by_key(&index, |(index, _)| *index).ok()?;
    hashes.get(place).copied()
}

async fn judge_state(core: &Core, replies: &[&(u64, ProbeReply)], voters: usize) {
    if core.look.is_out_of_service() {
        return step_aside(core).await;
    }
    // At the entry that most nodes have, the newest of those.
    let mut at: BTreeMap<u64, Vec<&[u8]>> = BTreeMap::new();
    for (_, reply) in replies {
        if !reply.hash.is_empty() {
            at.entry(reply.hashed).or_default().push(&reply.hash);
        }
    }
    for (index, others) in at.into_iter().rev() {
        let own = hash_after(&core.listeners.hashes.lock(), LogIndex(index));
        let Some((_, WriteHash(own))) = own else { continue };
        let verdict = verdict::of_hashes(&own.as_slice(), &others, voters);
        let (why, next) = match verdict {
            Verdict::Same => continue,
            Verdict::Differs => (
                "its state differs from the majority's",
                "remove this node and let it join under a new id",
            ),
            Verdict::NoMajority => (
                "no majority of the nodes has the same state",
                "stop all nodes, and keep their data for an analysis",
            ),
        };
        let why = format!("{why} after entry {index}; {next}");
        // Without a majority an operator has to investigate, and may then start any of the nodes.
        let is_for_good = verdict == Verdict::Differs;
        return service::leave(core, StateFault::Differs, why, is_for_good).await;
    }
}

/// Transfers leadership if this node leads.
pub(crate) async fn step_aside(core: &Core) {
    if core.route.now().is_some_and(Route::is_here)
        && core.voters().len() > 1
        && let Err(error) = members::make_room(core, None).await
    {
        tracing::warn!(%error, "leadership not transferred yet");
    }
}
