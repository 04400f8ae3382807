//! Fault injection: each fault is injected, seen to have taken effect, and ended.
//!
//! Invariant: after each fault all nodes are started, but may still be recovering, so that the next
//! one can hit them in recovery.

use faulty_disk::{Operation, Point, When};
use rand::RngExt as _;
use rustix::process::Signal;

use crate::machine::PEER_PORT;
use crate::support::ground::Lost;
use crate::support::node::eventually;
use crate::support::until;
use crate::tally::{Fault, Tally};
use crate::work::Work;
use crate::world::World;

/// How far a clock jumps, in seconds, ahead or back.
const JUMP_SECONDS: i64 = 3_600;
/// Logged by a node that refuses new data for lack of space.
const DISK_QUOTA: &str = "disk_quota";
/// Logged by a node that found its state damaged, and answers nothing more.
const OUT_OF_SERVICE: &str = "out of service";
/// The offset from which others consider a clock to have jumped.
const JUMPED_US: i64 = 3_000_000_000;

/// A step of an install, identified by its disk operation.
pub(crate) struct Phase {
    pub(crate) name: &'static str,
    operation: Operation,
    path: fn(&str) -> bool,
    /// How many such operations are skipped, at least and at most.
    skips: (u32, u32),
}

/// A snapshot under its final name.
fn is_published(path: &str) -> bool {
    path.strip_prefix("data/snap/").is_some_and(|name| name.parse::<u64>().is_ok())
}

/// A file of the log of Raft.
fn is_log(path: &str) -> bool {
    path.starts_with("data/raft/") && path.ends_with(".log")
}

/// Every step at which an install is interrupted.
pub(crate) const PHASES: [Phase; 7] = [
    Phase {
        name: "receiving",
        operation: Operation::Write,
        path: |path| path.starts_with("data/snap/tmp-incoming/"),
        skips: (0, 40),
    },
    Phase {
        name: "received",
        operation: Operation::Sync,
        path: |path| path.starts_with("data/snap/tmp-incoming/"),
        skips: (0, 2),
    },
    Phase {
        name: "marked",
        operation: Operation::Rename,
        path: |path| path == "data/state/install",
        skips: (0, 0),
    },
    Phase {
        name: "copied",
        operation: Operation::Link,
        path: |path| path.starts_with("data/state/gen-"),
        skips: (0, 2),
    },
    Phase {
        name: "switched",
        operation: Operation::Rename,
        path: |path| path == "data/CURRENT",
        // The first one is that of a new node without any state.
        skips: (1, 1),
    },
    Phase { name: "published", operation: Operation::Rename, path: is_published, skips: (0, 0) },
    Phase {
        name: "cleared",
        operation: Operation::Remove,
        path: |path| path == "data/state/install",
        skips: (0, 0),
    },
];

/// What a fault needs.
pub(crate) struct Nemesis<'run> {
    pub(crate) world: &'run mut World,
    pub(crate) work: &'run Work,
    pub(crate) tally: &'run mut Tally,
}

pub(crate) fn some(range: std::ops::Range<u64>) -> u64 {
    rand::rng().random_range(range)
}

impl Nemesis<'_> {
    pub(crate) async fn with(&mut self, fault: Fault) {
        match fault {
            Fault::Kill => {
                let id = self.any();
                self.kill(id).await;
            }
            Fault::KillLeader => {
                let id = self.world.leader().await;
                self.kill(id).await;
            }
            Fault::KillAll => self.kill_all().await,
            Fault::Pause => self.pause().await,
            Fault::Partition => self.partition().await,
            Fault::OneWay => self.one_way().await,
            Fault::Firewall => self.firewall().await,
            Fault::Bridge => self.bridge().await,
            Fault::PowerLost => {
                let id = self.any();
                self.cut_power(&[id]).await;
                self.continues_without(id).await;
            }
            Fault::Blackout => self.blackout().await,
            Fault::DiskFull => self.disk_full().await,
            Fault::SyncFailed => self.sync_failed().await,
            Fault::ClockJumped => self.clock_jumped().await,
            Fault::Membership => self.membership().await,
            Fault::Rolling => self.rolling().await,
            Fault::Wiped => self.wiped().await,
            Fault::BitFlipped => self.bit_flipped().await,
            Fault::Install(phase) => self.install(&PHASES[phase]).await,
        }
        self.tally.took_effect(fault);
        self.work.answers(some(5..60)).await;
        self.world.must_all_run();
        let (leader, term) = self.world.leader_among(&self.world.ids()).await;
        self.tally.led(leader, term);
    }

    fn any(&self) -> u64 {
        let ids = self.world.ids();
        ids[rand::random_range(0..ids.len())]
    }

    async fn kill(&mut self, id: u64) {
        self.world.machine_mut(id).kill();
        self.continues_without(id).await;
    }

    /// Waits until the others answer, then restarts the node.
    async fn continues_without(&mut self, id: u64) {
        // Others may still be recovering, and then there is no majority without this one.
        if rand::random_bool(0.7) {
            self.world.all_ready(&self.others(id)).await;
            self.work.answers(some(1..120)).await;
        }
        self.world.start(id);
    }

    pub(crate) fn others(&self, id: u64) -> Vec<u64> {
        self.world.ids().into_iter().filter(|other| *other != id).collect()
    }

    /// The leader more often than not.
    async fn leader_or_any(&self) -> u64 {
        if rand::random_bool(0.6) { self.world.leader().await } else { self.any() }
    }

    async fn kill_all(&mut self) {
        let ids = self.world.ids();
        for id in &ids {
            self.world.machine(*id).signal(Signal::KILL);
        }
        for id in &ids {
            self.world.machine_mut(*id).killed();
        }
        ids.into_iter().for_each(|id| self.world.start(id));
    }

    async fn pause(&mut self) {
        let ids = self.world.ids();
        self.world.all_ready(&ids).await;
        let (leader, term) = self.world.leader_among(&ids).await;
        self.world.machine(leader).signal(Signal::STOP);
        let (_, new_term) = self.world.leader_among(&self.others(leader)).await;
        assert!(new_term > term, "violation: term {new_term} after {term}");
        self.work.answers(some(10..100)).await;
        self.world.machine(leader).signal(Signal::CONT);
    }

    /// Random sides of a partition, more often than not with the leader in the minority.
    async fn partition(&mut self) {
        let ids = self.world.ids();
        self.world.all_ready(&ids).await;
        let mut side = vec![self.leader_or_any().await];
        if ids.len() > 3 && rand::random_bool(0.5) {
            side.extend(ids.iter().find(|id| !side.contains(id)));
        }
        for one in &side {
            for other in ids.iter().filter(|other| !side.contains(other)) {
                self.lose(*one, *other, Lost::Both);
            }
        }
        self.stands_cut(&side).await;
    }

    async fn one_way(&mut self) {
        let one = self.leader_or_any().await;
        let way = if rand::random_bool(0.5) { Lost::In } else { Lost::Out };
        for other in self.others(one) {
            self.lose(one, other, way);
        }
        self.stands_cut(&[one]).await;
    }

    /// The others must serve again while the firewall is still closed.
    async fn firewall(&mut self) {
        self.world.all_ready(&self.world.ids()).await;
        let leader = self.world.leader().await;
        self.world.machine(leader).host.close_port(PEER_PORT);
        for other in self.others(leader) {
            let client = self.world.client(other, &self.world.keys.admin);
            let read = || async { client.get(&["v1", "audit", "checkpoint"]).await.ok() };
            eventually(&format!("node {other} reads without calling node {leader}"), read).await;
        }
        self.stands_cut(&[leader]).await;
    }

    async fn bridge(&mut self) {
        let one = self.leader_or_any().await;
        let others = self.others(one);
        let other = others[rand::random_range(0..others.len())];
        self.lose(one, other, Lost::Both);
        self.stands_cut(&[one]).await;
    }

    fn lose(&self, one: u64, other: u64, lost: Lost) {
        let (one, other) = (self.world.machine(one), self.world.machine(other));
        one.host.lose(&other.host, lost);
    }

    /// Lets the load continue while messages are lost, then repairs the network.
    async fn stands_cut(&mut self, hosts: &[u64]) {
        self.work.answers(some(20..150)).await;
        let lost = |world: &World| -> u64 {
            hosts.iter().map(|host| world.machine(*host).host.lost()).sum()
        };
        let messages = eventually("messages are lost", || async {
            Some(lost(self.world)).filter(|lost| *lost > 0)
        })
        .await;
        self.tally.lost_messages += messages;
        hosts.iter().for_each(|host| self.world.machine(*host).host.heal());
    }

    async fn disk_full(&mut self) {
        let id = self.any();
        self.world.ready(id).await;
        self.work.answers(some(1..100)).await;
        let machine = self.world.machine_mut(id);
        let before = (machine.disk.refused_for_room(), machine.said(DISK_QUOTA));
        machine.disk.fill();
        // Either a write fails on the full disk and the node exits, or the node refuses new data
        // first.
        eventually("the full disk is noticed", || async {
            let machine = self.world.machine(id);
            let now = (machine.disk.refused_for_room(), machine.said(DISK_QUOTA));
            (now.0 > before.0 || now.1 > before.1).then_some(())
        })
        .await;
        // The others may refuse new data, too, until there is space: the load need not progress.
        let looks = some(1..50);
        let mut seen = 0;
        until("it exits, or has run for a while", || {
            seen += 1;
            let is_enough = seen >= looks || !self.world.machine(id).is_there();
            is_enough.then_some(())
        });
        let machine = self.world.machine_mut(id);
        machine.disk.make_room();
        // A node that has not exited yet may be about to.
        if machine.has_ended().is_none() {
            machine.signal(Signal::KILL);
            machine.gone();
        }
        self.world.start(id);
    }

    async fn sync_failed(&mut self) {
        let id = self.any();
        self.world.ready(id).await;
        let machine = self.world.machine_mut(id);
        let before = machine.disk.failed_syncs();
        // After a failed sync nobody knows what is on the disk: one failure in the log of Raft must
        // end the node. One without consequences, as in an unfinished snapshot, is followed by
        // another.
        let is_of_log = rand::random_bool(0.6);
        if is_of_log {
            machine.disk.fail_syncs(1, is_log);
        }
        let status = until("the node ends", || {
            if !is_of_log {
                machine.disk.fail_syncs(1, |_| true);
            }
            machine.has_ended()
        });
        machine.disk.fail_syncs(0, |_| true);
        assert!(machine.disk.failed_syncs() > before, "node {id} ended before a sync failed");
        assert!(!status.success(), "violation: node {id} exited successfully after a failed sync");
        if rand::random_bool(0.5) {
            self.cut_disk(id);
        }
        self.continues_without(id).await;
    }

    async fn clock_jumped(&mut self) {
        self.world.all_ready(&self.world.ids()).await;
        let movable = |id: &u64| !self.world.rates.contains_key(id);
        let ids: Vec<u64> = self.world.ids().into_iter().filter(movable).collect();
        let leader = self.world.leader().await;
        let is_leader = rand::random_bool(0.6) && ids.contains(&leader);
        let id = if is_leader { leader } else { ids[rand::random_range(0..ids.len())] };
        let ahead = rand::random_bool(0.5);
        let offset = if ahead { JUMP_SECONDS } else { -JUMP_SECONDS };
        self.world.machine(id).set_clock(&format!("{offset:+}"));
        self.world.sees_clock(id, |offset_us| offset_us.abs() > JUMPED_US).await;
        self.work.answers(some(10..100)).await;
        self.world.machine(id).set_clock_right();
        self.world.sees_clock(id, |offset_us| offset_us.abs() < JUMPED_US).await;
    }

    async fn membership(&mut self) {
        let id = self.world.join().await;
        self.world.becomes_voter(id).await;
        self.replaces(id).await;
    }

    /// A new voter takes the place of another node, which is removed permanently.
    async fn replaces(&mut self, new: u64) {
        let goes = loop {
            let id = if rand::random_bool(0.4) { self.world.leader().await } else { self.any() };
            if id != new && !self.world.rates.contains_key(&id) {
                break id;
            }
        };
        self.work.go_to(self.world.endpoints());
        self.work.answers(some(1..60)).await;
        // Its audit tree is checked, too, in the end.
        self.world.ready(goes).await;
        self.world.caught_up(goes).await;
        let (leaves, root) = self.world.checkpoint(goes).await;
        self.work.leaves(leaves, root);
        self.world.remove(goes).await;
        // Clients still use it for a while, without success.
        self.work.answers(some(1..30)).await;
        let gone = self.world.machine(goes).http();
        let mut stay = self.world.endpoints();
        stay.retain(|endpoint| *endpoint != gone);
        self.work.go_to(stay);
        self.world.take_away(goes);
    }

    async fn rolling(&mut self) {
        for id in self.world.ids() {
            let machine = self.world.machine_mut(id);
            machine.signal(Signal::TERM);
            let status = machine.gone();
            assert!(status.success(), "violation: node {id}: {status}: {}", machine.last_words());
            self.work.answers(some(1..60)).await;
            self.world.start(id);
            self.world.ready(id).await;
            self.world.caught_up(id).await;
        }
    }

    /// A follower that may be removed.
    async fn leaver(&self) -> u64 {
        self.world.all_ready(&self.world.ids()).await;
        loop {
            let id = self.world.follower().await;
            if !self.world.rates.contains_key(&id) {
                return id;
            }
        }
    }

    async fn bit_flipped(&mut self) {
        let id = self.leaver().await;
        self.world.machine_mut(id).kill();
        self.world.machine(id).flip_a_bit();
        self.world.start(id);
        eventually("it ends, is ready, or is out of service", || async {
            let machine = self.world.machine(id);
            let is_found = !machine.is_there() || machine.said(OUT_OF_SERVICE) > 0;
            (is_found || self.world.is_ready(id).await).then_some(())
        })
        .await;
        let machine = self.world.machine_mut(id);
        if let Some(status) = machine.has_ended() {
            let words = machine.last_words();
            let says = status.code().is_some_and(|code| code != 0);
            assert!(says, "violation: node {id} after a bit flip: {status}: {words}");
            self.tally.damage_found += 1;
        } else if machine.said(OUT_OF_SERVICE) > 0 {
            self.tally.damage_found += 1;
        }
        self.is_replaced(id).await;
    }

    async fn wiped(&mut self) {
        let id = self.leaver().await;
        self.world.machine_mut(id).kill();
        self.world.machine(id).wipe();
        self.world.start(id);
        let machine = self.world.machine_mut(id);
        let status = machine.gone();
        let words = machine.last_words();
        assert!(!status.success() && words.contains("under a new id"), "violation: {words}");
        self.is_replaced(id).await;
    }

    /// Removes an unusable node permanently, and adds a new one.
    async fn is_replaced(&mut self, id: u64) {
        self.work.answers(some(10..60)).await;
        self.world.remove(id).await;
        self.world.take_away(id);
        let new = self.world.join().await;
        self.world.becomes_voter(new).await;
        self.work.go_to(self.world.endpoints());
    }

    /// A new node is killed in the middle of its first install, and joins all the same.
    async fn install(&mut self, phase: &Phase) {
        self.world.all_ready(&self.world.ids()).await;
        let id = self.world.prepare_join().await;
        self.world.start(id);
        let machine = self.world.machine(id);
        let when = if rand::random_bool(0.5) { When::Before } else { When::After };
        let skip = rand::random_range(phase.skips.0..=phase.skips.1);
        let point = Point::new(phase.operation, phase.path).when(when).skip(skip);
        machine.disk.kill_at(machine.process_id(), point);
        let what = format!("the install of node {id} reaches: {}", phase.name);
        until(&what, || machine.disk.point_hit().then_some(()));
        if rand::random_bool(0.5) {
            self.cut_disk(id);
        }
        self.world.machine_mut(id).killed();
        self.work.answers(some(1..60)).await;
        self.world.start(id);
        self.world.becomes_voter(id).await;
        self.replaces(id).await;
    }
}
