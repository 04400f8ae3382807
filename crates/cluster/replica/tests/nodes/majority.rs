//! No membership change leaves the cluster without a live majority.

use std::sync::Arc;

use cluster_log::{Change, ChangeError, Log as _};
use parking_lot::RwLock;
use proto::peer::change_request::Change as Wire;
use proto::peer::{ChangeRequest, JoinRequest};
use store::log::BeforeSync;
use tonic::Code;
use types::NodeId;

use crate::common::cluster::{Cluster, is_voter};
use crate::common::create_namespace;
use crate::common::peer::{Known, caller};

#[track_caller]
fn assert_refused(error: Option<ChangeError>, missing: u64) {
    let Some(ChangeError::Refused(why)) = error else { panic!("{error:?}") };
    assert!(why.contains(&format!("(down or behind: node {missing})")), "{why}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_voter_that_has_just_died_can_be_removed() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader();
    let [live, dead] = cluster.others(leader)[..] else { panic!("three nodes") };
    cluster.stop(dead).await;
    for replica in cluster.running.values() {
        for node in [live, leader].map(NodeId) {
            assert_refused(replica.change(Change::Remove(node)).await.err(), dead);
            assert_refused(replica.change(Change::Demote(node)).await.err(), dead);
            assert_refused(replica.check_removal(node).await.err(), dead);
        }
    }

    let status = cluster.running[&leader].status();
    let [from, to] = [live, leader].map(|node| {
        let member = status.members.iter().find(|member| member.node.0 == node);
        Known(node, member.expect("a member").incarnation)
    });
    let mut client = caller(&status.cluster_id, from, to, &cluster.places[&leader].peer);
    // A follower of an older release forwards a change without a check.
    let forwarded = client
        .change(ChangeRequest { change: Some(Wire::Demote(live)), automatic: false })
        .await
        .err();
    // The live follower announces an address at which it does not answer.
    let (incarnation, peer) = (from.1.to_vec().into(), cluster.places[&leader].peer.clone());
    let moved =
        client.join(JoinRequest { incarnation, peer, ..JoinRequest::default() }).await.err();
    for refusal in [forwarded, moved] {
        let refusal = refusal.expect("it is refused");
        assert_eq!(refusal.code(), Code::FailedPrecondition, "{refusal}");
        assert!(refusal.message().contains("no live majority"), "{refusal}");
    }

    cluster.running[&live].change(Change::Remove(NodeId(dead))).await.expect("removed");
    cluster.propose(live, create_namespace(2)).await;
}

/// The learner answers probes and is only one entry behind, so it looks ready to vote.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[expect(clippy::await_holding_lock, reason = "the lock is what makes the disk hang")]
async fn a_learner_whose_disk_hangs_does_not_become_the_second_voter() {
    let mut cluster = Cluster::of(1).await;
    let disk = Arc::new(RwLock::new(()));
    let gate = disk.clone();
    let hangs = BeforeSync(Arc::new(move || drop(gate.read())));
    cluster.add_with(2, |config| config.log.before_sync = Some(hangs)).await;
    cluster.until(1, |status| is_voter(status, 2) && !status.changing).await;
    let leader = &cluster.running[&1];
    leader.change(Change::Demote(NodeId(2))).await.expect("a learner");

    let hanging = disk.write();
    cluster.propose(1, create_namespace(2)).await;
    let promoted = leader.change(Change::Promote(NodeId(2))).await;
    assert!(matches!(promoted, Err(ChangeError::Refused(_))), "{promoted:?}");
    cluster.propose(1, create_namespace(3)).await;

    drop(hanging);
    leader.change(Change::Promote(NodeId(2))).await.expect("a voter again");
}
