//! Nodes under stress: a disk that is slow, hangs or is full, and latencies too high for the
//! profile. A leader with such a disk transfers leadership, as does one that no majority can call.
//!
//! Promise: a disk causes at most one transfer in five minutes, to a voter with a better one. A
//! disk that hangs is another case: its node takes no part until the sync ends. Invariant: nothing
//! here waits for this node's own disk.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster_log::{PeerStatus, Warning};
use tokio::task::JoinSet;
use types::NodeId;

use crate::config::Profile;
use crate::health::degradation::TransferReason;
use crate::health::syncs;
use crate::health::syncs::is_better;
use crate::membership::hand_over::ask_to_lead;
use crate::membership::members;
use crate::peers::callers;
use crate::peers::detours;
use crate::peers::distance;
use crate::route::Route;
use crate::shared::Core;

/// The polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How long a node that stops for lack of disk space waits for another leader.
const HAND_OVER_WAIT: Duration = Duration::from_secs(3);

/// A sync that hangs this long never ends: the process exits.
const HANGS_FOR_EVER: Duration = Duration::from_secs(60);

/// Another voter, as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Voter {
    node: u64,
    priority: Option<u32>,
    has_caught_up: bool,
    seen: Option<PeerStatus>,
}

/// The new leader: a voter that has caught up, and whose disk is good enough for the reason.
fn instead(why: TransferReason, own_us: Option<u64>, voters: &[Voter]) -> Option<u64> {
    let fit = voters.iter().filter_map(|voter| {
        let seen = voter.seen.as_ref()?;
        let has_good_disk = seen.has_room && !seen.slow_disk;
        let is_better = match why {
            TransferReason::SlowDisk => has_good_disk && is_better(seen.sync_us?, own_us?),
            TransferReason::StuckDisk | TransferReason::FullDisk | TransferReason::DiskEnd => {
                has_good_disk
            }
            TransferReason::Unreachable => true,
        };
        let rank = (has_good_disk, voter.priority, seen.applied);
        (voter.has_caught_up && seen.may_lead && is_better).then_some((voter.node, rank))
    });
    fit.max_by_key(|(_, rank)| *rank).map(|(node, _)| node)
}

/// Whether so many voters' disks are full that the rest is no majority. Voters that do not answer
/// may be full too, but alone do not count: a cluster may run without a node. `own_has_room` is
/// `None` for a learner.
fn is_majority_full(own_has_room: Option<bool>, others: &[Voter]) -> bool {
    let rooms: Vec<Option<bool>> = others
        .iter()
        .map(|voter| voter.seen.as_ref().map(|seen| seen.has_room))
        .chain(own_has_room.map(Some))
        .collect();
    let are = |room| rooms.iter().filter(|found| **found == Some(room)).count();
    are(false) > 0 && are(true) <= rooms.len() / 2
}

/// Runs until the node stops.
pub(crate) async fn run(core: Arc<Core>) {
    let mut stopping = core.stopping.subscribe();
    // One transfer at a time, and none that outlives this task.
    let mut giving = JoinSet::new();
    loop {
        tokio::select! {
            _ = stopping.wait_for(|stopping| *stopping) => break,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        let voters = other_voters(&core);
        let strain = &core.strain;
        look_at_syncs(&core, &voters);
        look_at_ways(&core, &voters);
        let votes = core.voters().contains(&core.config.node.0);
        let majority_is_full = is_majority_full(votes.then(|| core.disk.has_room()), &voters);
        strain.majority_is_full.store(majority_is_full, Ordering::Relaxed);
        // Raft hears only of failures in its own writes. After another one, such as that of the
        // high-water mark, a leader would refuse every command and still send heartbeats.
        if let Some(why) = core.log.poisoned() {
            core.fail(format!("a write to its Raft log has failed: {why}; check the disk"));
            break;
        }
        let stalled = core.log.stalled();
        if stalled >= HANGS_FOR_EVER {
            let seconds = HANGS_FOR_EVER.as_secs();
            core.fail(format!("a sync of the log has hung for {seconds} s; check the disk"));
            break;
        }
        if stalled >= syncs::stuck_from(core.config.profile) {
            if !strain.is_stuck() {
                strain.is_stuck.store(true, Ordering::Relaxed);
                giving.shutdown().await;
                giving.spawn(fall_silent(core.clone()));
            }
            continue;
        }
        _ = giving.try_join_next();
        if !giving.is_empty() {
            continue;
        }
        if strain.is_stuck() {
            be_heard_again(&core);
        } else if let Some((why, to)) = should_give_away(&core, &voters) {
            giving.spawn(give_away(core.clone(), why, to));
        }
    }
}

/// Why this node should transfer leadership, if it leads, and to whom.
fn should_give_away(core: &Core, voters: &[Voter]) -> Option<(TransferReason, u64)> {
    let strain = &core.strain;
    if !leads(core) {
        return None;
    }
    // The next leader cannot ask this node for its vote.
    let answering = voters.iter().filter(|voter| voter.seen.is_some()).count();
    let others_can_elect = answering > voters.len().div_ceil(2);
    let why = match (strain.is_slow(), core.disk.has_room()) {
        _ if others_can_elect && core.is_unreachable() => TransferReason::Unreachable,
        _ if strain.is_resting() => return None,
        (true, _) => TransferReason::SlowDisk,
        (false, false) => TransferReason::FullDisk,
        (false, true) => return None,
    };
    Some((why, instead(why, strain.usual_us(), voters)?))
}

fn leads(core: &Core) -> bool {
    core.route.now().is_some_and(Route::is_here)
}

fn other_voters(core: &Core) -> Vec<Voter> {
    let own = core.config.node.0;
    let others = core.voters().into_iter().filter(|node| *node != own);
    let voter = |node| Voter {
        node,
        priority: core.priority(node),
        has_caught_up: core.has_caught_up(node),
        seen: core.look.of(node),
    };
    others.map(voter).collect()
}

fn look_at_syncs(core: &Core, voters: &[Voter]) {
    let strain = &core.strain;
    let usual = strain.syncs.lock().look(&core.log.stats(), core.log.stalled());
    strain.usual_us.store(usual.unwrap_or(0), Ordering::Relaxed);
    let others: Vec<u64> = voters.iter().filter_map(|voter| voter.seen.as_ref()?.sync_us).collect();
    let was_slow = strain.is_slow();
    let is_slow = syncs::is_slow(usual, &others, syncs::slow_from(core.config.profile), was_slow);
    if is_slow != was_slow {
        let (usual_us, others_us) = (usual.unwrap_or(0), others.iter().min().copied());
        if is_slow {
            tracing::warn!(usual_us, others_us, "this node's disk is slow, and another's is not");
        } else {
            tracing::info!(usual_us, "this node's disk is not slow any more");
        }
        strain.is_slow.store(is_slow, Ordering::Relaxed);
    }
    strain.meters.syncs(usual, is_slow, strain.is_stuck());
}

fn look_at_ways(core: &Core, voters: &[Voter]) {
    let profile = core.config.profile;
    let seen: Vec<(u64, Option<Duration>)> = voters
        .iter()
        .map(|voter| (voter.node, voter.seen.as_ref().map(|seen| seen.round_trip)))
        .collect();
    let mut distances = core.strain.distances.lock();
    let before = distances.misfit().clone();
    let now = distances.look(profile, &seen);
    core.strain.meters.too_far(now.too_far.len());
    for (node, round_trip) in &now.too_far {
        if !before.too_far.contains_key(node) {
            let (ms, profile) = (round_trip.as_millis(), profile.name());
            let wanted = now.wanted().map_or("none", Profile::name);
            tracing::warn!(node, ms, profile, wanted, "round trips are too long for the profile");
        }
    }
    if let Some(could_be) = now.could_be
        && before.could_be != now.could_be
    {
        let (profile, could_be) = (profile.name(), could_be.name());
        tracing::info!(profile, could_be, "shorter time-outs would elect a leader sooner");
    }
}

async fn give_away(core: Arc<Core>, why: TransferReason, to: u64) {
    tracing::warn!(to, why = why.name(), "transferring leadership");
    core.strain.gives_away(why, Some(to));
    match members::make_room(&core, Some(to)).await {
        Ok(()) => tracing::info!(to, "leadership transferred"),
        Err(error) => tracing::warn!(to, %error, "leadership not transferred"),
    }
}

/// A sync hangs. Whether another node leads by then cannot be seen from here: to vote for it, Raft
/// would have to write. So this node asks one to take over, and stops its heartbeats.
async fn fall_silent(core: Arc<Core>) {
    let seconds = core.log.stalled().as_secs();
    tracing::error!(seconds, "a sync of the log hangs; this node neither votes nor leads");
    core.bar(|bars| bars.disk_is_stuck = true);
    let voters = other_voters(&core);
    if voters.is_empty() || !leads(&core) {
        return;
    }
    let to = instead(TransferReason::StuckDisk, None, &voters);
    core.strain.gives_away(TransferReason::StuckDisk, to);
    if let Some(to) = to {
        _ = tokio::time::timeout(core.config.lease(), ask_to_lead(&core, to)).await;
        tokio::time::sleep(core.config.lease()).await;
    }
    if core.strain.is_stuck() {
        core.raft.runtime_config().heartbeat(false);
    }
}

fn be_heard_again(core: &Core) {
    tracing::info!("the sync has ended; this node votes again");
    core.strain.is_stuck.store(false, Ordering::Relaxed);
    core.raft.runtime_config().heartbeat(true);
    core.bar(|bars| bars.disk_is_stuck = false);
}

/// Whether new things are accepted: the leader and a majority have disk space.
pub(crate) fn has_room(core: &Core) -> bool {
    let leader_has_room = match core.route.now() {
        Some(route) if !route.is_here() => {
            core.look.of(route.leader).is_none_or(|leader| leader.has_room)
        }
        _ => core.disk.has_room(),
    };
    leader_has_room && !core.strain.majority_is_full()
}

/// The disk is too full to continue: transfers leadership, and stops this node while it still can.
pub(crate) async fn stop_without_room(core: &Core) {
    let reason = core.disk.end_of(&core.config.data_dir);
    tracing::error!(reason, "this node stops");
    let voters = other_voters(core);
    if leads(core) && !voters.is_empty() {
        let to = instead(TransferReason::DiskEnd, None, &voters);
        core.strain.gives_away(TransferReason::DiskEnd, to);
        let given = members::make_room(core, to);
        match tokio::time::timeout(HAND_OVER_WAIT, given).await {
            Ok(Ok(())) => tracing::info!("leadership transferred"),
            Ok(Err(error)) => tracing::warn!(%error, "stopping as the leader"),
            Err(_) => tracing::warn!("leadership transfer timed out; stopping as the leader"),
        }
    }
    core.fail(reason);
}

/// Warnings for the operator.
pub(crate) fn warnings(core: &Core) -> Vec<Warning> {
    let strain = &core.strain;
    let own = Some(core.config.node);
    let mut all = Vec::new();
    let mut warn = |code, node, message: String| {
        all.push(Warning { code, is_only_advice: false, node, message });
    };
    if core.disk.is_at_end() {
        warn("disk_end", own, core.disk.end_of(&core.config.data_dir));
    } else if !core.disk.has_room() {
        warn("disk_full", own, "this node's disk is full up to its reserve or quota".into());
    }
    if strain.majority_is_full() {
        let message = "too many disks are full: nothing new is accepted, whoever leads";
        warn("majority_full", None, message.into());
    }
    if strain.is_stuck() {
        let seconds = core.log.stalled().as_secs();
        let message = format!("a sync of this node's log has hung for {seconds} s");
        warn("disk_stuck", own, message);
    }
    if strain.is_slow() {
        let ms = strain.usual_us().unwrap_or(0) / 1_000;
        let message = format!("a log sync of this node takes {ms} ms, much longer than elsewhere");
        warn("disk_slow", own, message);
    }
    for voter in other_voters(core) {
        let (node, Some(seen)) = (Some(NodeId(voter.node)), voter.seen) else { continue };
        if !seen.has_room {
            warn("disk_full", node, "its disk is full up to its reserve or quota".into());
        }
        if seen.slow_disk {
            warn("disk_slow", node, "its syncs take much longer than elsewhere".into());
        }
        if let Some(profile) = seen.profile.filter(|name| *name != core.config.profile.name()) {
            let own = core.config.profile.name();
            let message = format!("its profile is {profile}, that of this node {own}");
            warn("profile_differs", node, message);
        }
    }
    all.extend(detours::warnings(core));
    all.extend(callers::warnings(core));
    let misfit = strain.distances.lock().misfit().clone();
    warn_of_ways(core.config.profile, &misfit, &mut all);
    all
}

fn warn_of_ways(profile: Profile, misfit: &distance::ProfileMismatch, all: &mut Vec<Warning>) {
    let longest = distance::longest(profile).as_millis();
    for (node, round_trip) in &misfit.too_far {
        let way = match misfit.wanted() {
            Some(wanted) => format!("set `cluster.profile: {}` on every node", wanted.name()),
            None => "no profile allows such latency".to_owned(),
        };
        let (ms, profile) = (round_trip.as_millis(), profile.name());
        let message =
            format!("a round trip takes {ms} ms, and profile {profile} allows {longest}: {way}");
        let node = Some(NodeId(*node));
        all.push(Warning { code: "round_trip_too_long", is_only_advice: false, node, message });
    }
    if let Some(could_be) = misfit.could_be {
        let message = format!(
            "all voters are near: with `cluster.profile: {}` on every node a new leader is elected \
             sooner than with {}",
            could_be.name(),
            profile.name()
        );
        let code = "profile_too_patient";
        all.push(Warning { code, is_only_advice: true, node: None, message });
    }
}

#[cfg(test)]
mod tests {
    use types::LogIndex;

    use super::*;

    fn seen(sync_us: Option<u64>, has_room: bool, slow_disk: bool) -> Option<PeerStatus> {
        Some(PeerStatus {
            round_trip: Duration::from_millis(1),
            clock_offset_us: 0,
            applied: LogIndex(7),
            disk_free_bytes: 0,
            disk_size_bytes: 0,
            feature_level: 1,
            holds_level: false,
            healthy: true,
            behind: false,
            has_room,
            sync_us,
            slow_disk,
            profile: Some("lan"),
            version: None,
            may_lead: true,
            has_other_data_key: false,
        })
    }

    fn voter(node: u64, seen: Option<PeerStatus>) -> Voter {
        Voter { node, priority: Some(0), has_caught_up: true, seen }
    }

    #[test]
    fn the_lead_goes_to_a_disk_that_is_better() {
        let own = Some(200_000);
        let good = voter(3, seen(Some(50_000), true, false));
        let behind = Voter { has_caught_up: false, ..good.clone() };
        let preferred = Voter { node: 4, priority: Some(1), ..good.clone() };
        let unwell = seen(Some(1), true, false).map(|seen| PeerStatus { may_lead: false, ..seen });
        let cases = [
            (TransferReason::SlowDisk, good.clone(), Some(3)),
            (TransferReason::SlowDisk, voter(3, seen(Some(50_001), true, false)), None),
            (TransferReason::SlowDisk, voter(3, seen(None, true, false)), None),
            (TransferReason::SlowDisk, voter(3, seen(Some(1), false, false)), None),
            (TransferReason::SlowDisk, voter(3, seen(Some(1), true, true)), None),
            (TransferReason::SlowDisk, voter(3, unwell), None),
            (TransferReason::SlowDisk, voter(3, None), None),
            (TransferReason::SlowDisk, behind.clone(), None),
            (TransferReason::FullDisk, voter(3, seen(None, true, false)), Some(3)),
            (TransferReason::FullDisk, voter(3, seen(None, false, false)), None),
            (TransferReason::Unreachable, voter(3, seen(None, false, true)), Some(3)),
            (TransferReason::Unreachable, behind.clone(), None),
            (TransferReason::StuckDisk, behind, None),
        ];
        for (why, voter, expected) in cases {
            let found = instead(why, own, std::slice::from_ref(&voter));
            assert_eq!(found, expected, "{why:?} {voter:?}");
        }
        assert_eq!(instead(TransferReason::SlowDisk, own, &[preferred, good.clone()]), Some(4));
        assert_eq!(
            instead(TransferReason::SlowDisk, None, &[good]),
            None,
            "this node's is not known"
        );
    }

    #[test]
    #[rustfmt::skip]
    fn nothing_new_is_taken_when_those_with_room_are_no_majority() {
        let (room, full, gone) = (seen(None, true, false), seen(None, false, false), None);
        type Case<'c> = (Option<bool>, &'c [&'c Option<PeerStatus>], bool);
        let cases: [Case<'_>; 12] = [
            // own room, the others, a majority is full
            (Some(true),  &[],                           false),
            (Some(false), &[],                           true),
            (Some(true),  &[&room, &room],               false),
            (Some(true),  &[&room, &full],               false),
            (Some(true),  &[&full, &full],               true),
            (Some(false), &[&room, &room],               false),
            (Some(true),  &[&full, &gone],               true),
            (Some(true),  &[&gone, &gone],               false),
            (Some(true),  &[&full],                      true),
            (Some(true),  &[&full, &full, &room, &room], false),
            (None,        &[&full, &room, &room],        false),
            (None,        &[&full],                      true),
        ];
        for (own, others, expected) in cases {
            let others: Vec<_> = others.iter().map(|seen| voter(2, (*seen).clone())).collect();
            assert_eq!(is_majority_full(own, &others), expected, "{own:?} {others:?}");
        }
    }
}
