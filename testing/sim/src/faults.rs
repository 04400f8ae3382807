//! The faults of the nodes and their times: all derived from the seed.
//!
//! Invariant: once the faults are over everything heals, so that whatever the cluster cannot do
//! then is its own fault.

use std::ops::Range;
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;
use store::simulated as disk;
use turmoil::Sim;

use crate::cluster::{Cluster, NODES, data_dir};
use crate::damage;
use crate::workload::CLIENTS;

/// In a run with an archive, a fault waits up to this long for an upload that it can interrupt.
const AWAITS_UPLOAD: Duration = Duration::from_millis(700);

/// How far a clock jumps: further than a dedup window of the workload is long.
const JUMP: Duration = Duration::from_secs(50 * 3_600);

/// The faults of nodes, each as often as it is listed here.
const KINDS: [Kind; 20] = [
    Kind::Killed,
    Kind::Killed,
    Kind::Killed,
    Kind::Killed,
    Kind::CutOff,
    Kind::CutOff,
    Kind::CutOff,
    Kind::CutOff,
    Kind::Delayed,
    Kind::Delayed,
    Kind::PowerLost,
    Kind::PowerLost,
    Kind::PowerLost,
    Kind::Blackout,
    Kind::DiskFull,
    Kind::DiskFull,
    Kind::SyncFailed,
    Kind::SyncFailed,
    Kind::ClockJumped,
    Kind::ClockJumped,
];

/// What a partition may be in a run with firewalls.
const CUTS: [Kind; 4] = [Kind::CutOff, Kind::Deaf, Kind::Mute, Kind::Firewalled];

/// How much longer a firewall stays closed, so that a leader behind it often hands over meanwhile.
const FIREWALL_LASTS: Duration = Duration::from_secs(4);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// The process is killed; what it wrote is kept.
    Killed,
    /// Network partition: no message arrives or leaves.
    CutOff,
    /// No message of another node arrives, but its own leave.
    Deaf,
    /// No message leaves for another node, but theirs arrive.
    Mute,
    /// Other nodes cannot call it, but it can call them.
    Firewalled,
    /// All messages from and to it are held, those of clients too, and delivered at once in the
    /// end: like a suspended process.
    Delayed,
    /// The machine loses power; of the unsynced data a prefix survives.
    PowerLost,
    /// All machines lose power at once.
    Blackout,
    /// The disk is full.
    DiskFull,
    /// A sync fails, and its data is lost.
    SyncFailed,
    /// The clock jumps, often together with others, and is corrected in the end.
    ClockJumped,
    /// The process is killed, and a bit of its data is flipped. Never repaired.
    BitFlipped,
}

/// An active fault, and when it ends.
struct Fault {
    kind: Kind,
    nodes: Vec<u64>,
    until: Duration,
}

/// When faults happen.
pub(crate) struct Schedule {
    /// The cluster is created before this period, and heals after it.
    pub(crate) period: Range<Duration>,
    /// The time from the start of one fault to that of the next.
    pub(crate) interval_ms: Range<u64>,
    pub(crate) length_ms: Range<u64>,
}

/// Steps through the run and applies the faults of the seed, at most this many.
pub(crate) fn drive(
    sim: &mut Sim<'_>,
    cluster: &Cluster,
    plan: &mut StdRng,
    schedule: &Schedule,
    most: u64,
) -> Result<(), String> {
    let mut under_way: Vec<Fault> = Vec::new();
    let (mut next, lasts) = (schedule.period.start, schedule.period.end);
    let mut flips_at = damage::when(cluster, plan, lasts);
    loop {
        match sim.step() {
            Ok(true) => return cluster.verdict(),
            Ok(false) => {}
            Err(error) => return Err(told(&error.to_string())),
        }
        let now = sim.elapsed();
        let is_over = now >= lasts;
        let mut at = 0;
        while let Some(fault) = under_way.get(at) {
            let is_kept = fault.nodes.iter().any(|node| cluster.outage.keeps_down(*node));
            if (is_over || fault.until <= now) && !is_kept && fault.kind != Kind::BitFlipped {
                let fault = under_way.remove(at);
                end(sim, cluster, &fault, &under_way);
            } else {
                at += 1;
            }
        }
        if is_over {
            cluster.end_faults();
        } else if next <= now && (now >= next + AWAITS_UPLOAD || is_good_moment(cluster, plan, now))
        {
            next = now + Duration::from_millis(plan.random_range(schedule.interval_ms.clone()));
            let until = now + Duration::from_millis(plan.random_range(schedule.length_ms.clone()));
            let kind = match flips_at.take_if(|at| *at <= now) {
                Some(_) => Kind::BitFlipped,
                None => drawn(cluster, plan),
            };
            let until = if kind == Kind::Firewalled { until + FIREWALL_LASTS } else { until };
            let nodes = match (kind, &cluster.archive) {
                (Kind::Blackout, _) => NODES.collect(),
                (_, Some(archive)) if plan.random_bool(0.75) => vec![archive.leader()],
                _ => vec![plan.random_range(NODES)],
            };
            let is_hit = |node| under_way.iter().any(|fault| fault.nodes.contains(node));
            let one_jumps = under_way.iter().any(|fault| fault.kind == Kind::ClockJumped);
            let is_second_clock =
                kind == Kind::ClockJumped && (cluster.has_other_fault() || one_jumps);
            // Faults of different kinds on one link cannot be ended independently.
            let is_of_ways =
                |kind: Kind| matches!(kind, Kind::CutOff | Kind::Deaf | Kind::Mute | Kind::Delayed);
            let is_mixed = is_of_ways(kind)
                && under_way.iter().any(|fault| is_of_ways(fault.kind) && fault.kind != kind);
            let is_left_out = is_second_clock || is_mixed || nodes.iter().any(is_hit);
            if is_left_out && kind == Kind::BitFlipped {
                flips_at = Some(now);
            }
            if !is_left_out && cluster.counts().faults < most {
                let fault = Fault { kind, nodes, until };
                begin(sim, cluster, plan, &fault);
                under_way.push(fault);
            }
        }
    }
}

fn drawn(cluster: &Cluster, plan: &mut StdRng) -> Kind {
    match KINDS[plan.random_range(0..KINDS.len())] {
        Kind::CutOff if cluster.firewalls.is_some() => CUTS[plan.random_range(0..CUTS.len())],
        kind => kind,
    }
}

/// Spreads faults over an upload to the archive, its read-back and the command that records it.
fn is_good_moment(cluster: &Cluster, plan: &mut StdRng, now: Duration) -> bool {
    let Some(archive) = &cluster.archive else { return true };
    archive.is_uploading(now) && plan.random_bool(0.02)
}

/// The simulator's own text for a run that does not end is unclear.
pub(crate) fn told(error: &str) -> String {
    if error.contains("without completing") {
        return format!("the cluster did not recover: {error}");
    }
    error.to_owned()
}

fn begin(sim: &mut Sim<'_>, cluster: &Cluster, plan: &mut StdRng, fault: &Fault) {
    cluster.count(|counts| counts.faults += 1);
    for node in fault.nodes.iter().copied() {
        tracing::info!(node, kind = ?fault.kind, "a fault begins");
        if let Some(archive) = cluster.archive.as_ref().filter(|_| fault.kind != Kind::ClockJumped)
        {
            archive.count_fault(node, sim.elapsed());
        }
        match fault.kind {
            Kind::Killed => {
                sim.crash(name(node));
                cluster.outage.crashed(node);
                cluster.count(|counts| counts.kills += 1);
            }
            Kind::CutOff => {
                others(node).for_each(|other| sim.partition(name(node), name(other)));
                cluster.count(|counts| counts.cuts += 1);
            }
            Kind::Deaf | Kind::Mute | Kind::Firewalled => {
                cut_one_way(sim, cluster, fault.kind, node);
                cluster.count(|counts| {
                    counts.cuts += 1;
                    counts.one_way_cuts += 1;
                });
            }
            Kind::Delayed => {
                others(node).for_each(|other| sim.hold(name(node), name(other)));
                sim.hold(name(node), CLIENTS);
                cluster.count(|counts| counts.delays += 1);
            }
            Kind::PowerLost | Kind::Blackout => {
                sim.crash(name(node));
                cluster.outage.crashed(node);
                let kept = |bytes| plan.random_range(0..=bytes);
                let lost = disk::cut_power(&data_dir(node), kept).expect("files in memory");
                tracing::info!(node, lost, "power lost");
                cluster.count(|counts| {
                    counts.power_losses += 1;
                    counts.torn += u64::from(lost > 0);
                });
            }
            Kind::DiskFull => {
                cluster.may_end(node);
                disk::fill(&data_dir(node));
            }
            Kind::SyncFailed => {
                cluster.may_end(node);
                disk::fail_next_sync(&data_dir(node));
            }
            Kind::BitFlipped => {
                sim.crash(name(node));
                cluster.damages(node);
                let what = damage::flip_bit(&data_dir(node), plan).expect("files");
                tracing::info!(node, what, "a bit was flipped");
                cluster.count(|counts| counts.flipped_bits += 1);
                start(sim, cluster, node);
            }
            Kind::ClockJumped => {
                cluster.clocks.jump(node, JUMP);
                cluster.count(|counts| counts.clock_jumps += 1);
            }
        }
    }
}

fn cut_one_way(sim: &Sim<'_>, cluster: &Cluster, kind: Kind, node: u64) {
    match kind {
        Kind::Deaf => others(node).for_each(|other| sim.partition_oneway(name(other), name(node))),
        Kind::Mute => others(node).for_each(|other| sim.partition_oneway(name(node), name(other))),
        _ => cluster.firewalls.iter().for_each(|firewalls| firewalls.close(node)),
    }
}

fn end(sim: &mut Sim<'_>, cluster: &Cluster, fault: &Fault, others_under_way: &[Fault]) {
    for node in fault.nodes.iter().copied() {
        tracing::info!(node, kind = ?fault.kind, "a fault ends");
        match fault.kind {
            Kind::Killed | Kind::PowerLost | Kind::Blackout => start(sim, cluster, node),
            Kind::CutOff | Kind::Delayed => {
                let is_hit_too = |other: &u64| {
                    let mut same = others_under_way.iter().filter(|one| one.kind == fault.kind);
                    same.any(|one| one.nodes.contains(other))
                };
                if fault.kind == Kind::Delayed {
                    sim.release(name(node), CLIENTS);
                }
                for other in others(node).filter(|other| !is_hit_too(other)) {
                    match fault.kind {
                        Kind::CutOff => sim.repair(name(node), name(other)),
                        _ => sim.release(name(node), name(other)),
                    }
                }
            }
            Kind::Deaf => others(node).for_each(|other| sim.repair_oneway(name(other), name(node))),
            Kind::Mute => others(node).for_each(|other| sim.repair_oneway(name(node), name(other))),
            Kind::Firewalled => cluster.firewalls.iter().for_each(|firewalls| firewalls.open(node)),
            Kind::ClockJumped => cluster.clocks.correct(node),
            Kind::BitFlipped => {}
            Kind::DiskFull | Kind::SyncFailed => {
                disk::heal(&data_dir(node));
                let has_ended = !sim.is_host_running(name(node));
                cluster.count(|counts| match fault.kind {
                    Kind::DiskFull => counts.full_disks += u64::from(has_ended),
                    _ => counts.failed_syncs += u64::from(has_ended),
                });
                // It is restarted, whether or not the fault has ended it.
                start(sim, cluster, node);
            }
        }
    }
}

fn start(sim: &mut Sim<'_>, cluster: &Cluster, node: u64) {
    cluster.starts(node);
    cluster.outage.restarts(node);
    if cluster.moves.restart(node) {
        tracing::info!(node, port = cluster.moves.peer_port(node), "a node moves");
        cluster.count(|counts| counts.moves += 1);
    }
    sim.bounce(name(node));
}

pub(crate) fn name(node: u64) -> String {
    format!("n{node}")
}

fn others(node: u64) -> impl Iterator<Item = u64> {
    NODES.filter(move |other| *other != node)
}
