//! Leadership: what a node knows before it leads, and what a transfer leaves behind.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster_log::{Change, ChangeError, Log as _, Reach, Status};
use proto::peer::change_request::Change as Wire;
use proto::peer::{ChangeRequest, LogId, Vote, VoteRequest};
use replica::clock::{MachineTime, Reading, TimeSource};
use replica::{Config, Profile, Replica};
use store::log::BeforeSync;
use tonic::Code;
use types::NodeId;

use crate::common::cluster::{Cluster, LONG, NodeSlot, is_voter};
use crate::common::peer::{Known, caller};
use crate::common::{bootstrap, create_namespace, namespace_of};

/// A clock that is an hour ahead.
#[derive(Default)]
struct Ahead(MachineTime);

impl TimeSource for Ahead {
    fn read(&self) -> Reading {
        let Reading { wall_us, mono_us } = self.0.read();
        Reading { wall_us: wall_us + 3_600_000_000, mono_us }
    }
}

/// Makes the syncs of nodes hang while it is set.
#[derive(Default)]
struct Hang(Arc<AtomicBool>);

impl Hang {
    fn fit(&self, config: &mut Config) {
        let hangs = self.0.clone();
        config.log.before_sync = Some(BeforeSync(Arc::new(move || {
            while hangs.load(Ordering::SeqCst) {
                std::thread::sleep(Duration::from_millis(5));
            }
        })));
    }

    fn set(&self, hangs: bool) {
        self.0.store(hangs, Ordering::SeqCst);
    }
}

impl Drop for Hang {
    fn drop(&mut self) {
        self.set(false);
    }
}

fn may_lead(status: &Status, node: u64) -> Option<bool> {
    Some(status.members.iter().find(|member| member.node.0 == node)?.seen.as_ref()?.may_lead)
}

fn member_of(replica: &Replica, node: u64) -> Known {
    let members = replica.status().members;
    let member = members.into_iter().find(|member| member.node.0 == node).expect("a member");
    Known(node, member.incarnation)
}

/// Raft stops writing when a transfer begins; the third node, whose clock is off, accepts none.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transfer_to_a_node_that_hangs_ends_in_an_election() {
    let mut cluster = Cluster::empty();
    let disks = [Hang::default(), Hang::default()];
    cluster.add_with(1, |config| disks[0].fit(config)).await;
    cluster.propose(1, bootstrap()).await;
    cluster.add_with(2, |config| disks[1].fit(config)).await;
    cluster.until(1, |status| is_voter(status, 2) && !status.changing).await;
    cluster.add_with(3, |config| config.time = Arc::new(Ahead::default())).await;
    cluster.until(1, |status| is_voter(status, 3) && !status.changing).await;
    let leader = cluster.leader();
    assert_ne!(leader, 3);
    let other = 3 - leader;
    let is_known = |status: &Status| [3, other].map(|node| may_lead(status, node));
    cluster.until(leader, |status| is_known(status) == [Some(false), Some(true)]).await;
    let refused = cluster.running[&leader].change(Change::TransferLeader(Some(NodeId(3)))).await;
    let Err(ChangeError::Refused(why)) = refused else { panic!("{refused:?}") };
    assert!(why.contains("must not lead now"), "{why}");
    cluster.propose(leader, create_namespace(2)).await;

    // It says that it is ready, and cannot store its vote.
    disks[usize::from(other == 2)].set(true);
    match cluster.running[&leader].change(Change::TransferLeader(Some(NodeId(other)))).await {
        Err(ChangeError::Unknown(why)) => assert!(why.contains("did not take over"), "{why}"),
        // No clock keeps a node from being elected, so the third one may win before that.
        Err(ChangeError::Refused(why)) => assert_eq!(why, "node 3 leads instead"),
        ended => panic!("{ended:?}"),
    }
    cluster.propose(leader, create_namespace(3)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_passes_over_a_node_that_has_begun_to_stop_since_its_last_probe() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader();
    let [first, second] = cluster.others(leader)[..] else { panic!("three nodes") };
    let both = |status: &Status| [first, second].map(|node| may_lead(status, node));
    cluster.until(leader, |status| both(status) == [Some(true); 2]).await;
    cluster.running[&first].hand_over().await;
    let moved = cluster.running[&leader].change(Change::TransferLeader(None)).await;
    moved.expect("the other one takes over");
    cluster.stop(first).await;
    cluster.propose(second, create_namespace(2)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_follower_keeps_the_lease_against_all_but_its_leaders_transfer() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader();
    let [voter, candidate] = cluster.others(leader)[..] else { panic!("three nodes") };
    let [from, to] = [candidate, voter].map(|node| member_of(&cluster.running[&voter], node));
    let Status { term, cluster_id, .. } = cluster.running[&voter].status();
    for node in [voter, candidate, leader] {
        cluster.stop(node).await;
    }
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("bound").to_string();
    // The lease of this profile outlasts the test.
    cluster.again_with(voter, Some(listener), |config| config.profile = Profile::Global).await;
    let mut client = caller(&cluster_id, from, to, &address);
    let earlier = Vote { term: term - 1, node: leader, committed: true };
    // An election, a late transfer of an earlier leader, and a transfer of the present one.
    let cases = [(None, false), (Some(earlier), false), (Some(Vote { term, ..earlier }), true)];
    for (leadership_transfer_from, is_granted) in cases {
        let request = VoteRequest {
            vote: Some(Vote { term: term + 1, node: candidate, committed: false }),
            last: Some(LogId { term, node: leader, index: 1_000 }),
            leadership_transfer_from,
        };
        let reply = client.vote(request).await.expect("an answer").into_inner();
        assert_eq!(reply.granted, is_granted, "{request:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_stops_releases_its_data_although_a_follower_hangs() {
    let (mut cluster, disk) = (Cluster::of(2).await, Hang::default());
    cluster.add_with(3, |config| disk.fit(config)).await;
    cluster.until(3, |status| is_voter(status, 3) && !status.changing).await;
    let leader = cluster.leader();
    disk.set(true);
    cluster.propose(leader, create_namespace(2)).await;
    cluster.stop(leader).await;
    cluster.again_with(leader, None, |_| {}).await;
}

/// A leader of distant voters.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn entries_leave_before_earlier_ones_are_committed_and_keep_their_order_in_a_transfer() {
    let mut cluster = Cluster::empty();
    let followers = Hang::default();
    for node in 1..=3 {
        let distant = |config: &mut Config| {
            config.profile = Profile::Regional;
            config.round_trip_min = Duration::from_millis(32);
            if node > 1 {
                followers.fit(config);
            }
        };
        cluster.add_with(node, distant).await;
        if node == 1 {
            cluster.propose(1, bootstrap()).await;
        }
        cluster.until(1, |status| is_voter(status, node) && !status.changing).await;
    }
    let leader = &cluster.running[&1];
    let mut numbers = 2..;
    let mut propose = || {
        let number = numbers.next().expect("endless");
        leader.propose(create_namespace(number), Reach::Cluster).expect("queued")
    };
    let open = |status: &Status| status.members[0].matched.map(|last| last.0 - status.committed.0);
    cluster.until(1, |status| open(status) == Some(0)).await;
    followers.set(true);
    let mut waiting = Vec::new();
    for entries in 1..=8 {
        waiting.push(propose());
        cluster.until(1, |status| open(status) == Some(entries)).await;
    }
    followers.set(false);

    let mut pace = tokio::time::interval(Duration::from_millis(1));
    let stream = async {
        for _ in 0..200 {
            pace.tick().await;
            waiting.push(propose());
        }
    };
    let (moved, ()) = tokio::join!(leader.change(Change::TransferLeader(None)), stream);
    moved.expect("another one takes over");
    let mut created = Vec::new();
    for answer in waiting {
        created.push(namespace_of(&answer.await.expect("answered").expect("committed")));
    }
    assert!(created.windows(2).all(|pair| pair[0] + 1 == pair[1]), "{created:?}");
    cluster.assert_equal().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_that_meets_a_transfer_is_made_by_the_next_leader() {
    let cluster = Cluster::of(3).await;
    let leader = cluster.leader();
    let [second, third] = cluster.others(leader)[..] else { panic!("three nodes") };
    cluster
        .until(leader, |status| {
            let others = status.members.iter().filter(|member| member.node.0 != leader);
            others.clone().all(|member| member.seen.as_ref().is_some_and(|seen| seen.may_lead))
        })
        .await;
    let change = |node: u64, change| {
        let replica = cluster.running[&node].clone();
        async move { replica.change(change).await }
    };
    let transfer = change(leader, Change::TransferLeader(Some(NodeId(second))));
    let demote = change(third, Change::Demote(NodeId(third)));
    let (transferred, demoted) = tokio::join!(transfer, demote);
    transferred.expect("handed over");
    demoted.expect("demoted");
    cluster.until(second, |status| !is_voter(status, third)).await;

    // A node that does not lead answers that it did nothing.
    let replica = &cluster.running[&leader];
    let (from, to) = (member_of(replica, third), member_of(replica, leader));
    let status = replica.status();
    let mut client = caller(&status.cluster_id, from, to, &cluster.places[&leader].peer);
    let asked = ChangeRequest { change: Some(Wire::Promote(third)), automatic: false };
    let refused = client.change(asked).await.expect_err("it does not lead");
    assert_eq!(refused.code(), Code::Aborted, "{refused}");
}

/// A new node is promoted as soon as it has caught up, which can be before its first probe.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_joins_with_a_wrong_clock_may_not_lead_at_any_moment() {
    let cluster = Cluster::of(3).await;
    let (place, listener) = NodeSlot::new(4).await;
    let mut config = cluster.config(&place);
    config.time = Arc::new(Ahead::default());
    let new = Replica::start(config, Some(listener)).await.expect("start");
    let mut turns = tokio::time::interval(Duration::from_millis(2));
    let promoted = async {
        loop {
            let status = new.status();
            assert_eq!(status.own.as_ref().map(|own| own.may_lead), Some(false));
            if is_voter(&status, 4) && !status.changing {
                return;
            }
            turns.tick().await;
        }
    };
    tokio::time::timeout(LONG, promoted).await.expect("it becomes a voter");
    new.shutdown().await;
}
