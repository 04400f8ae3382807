//! Nodes in several regions: long round trips, links that fail in one direction, and where the
//! voters are.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_log::{Change, Log as _, Status};
use futures::future::join_all;
use replica::{Config, Profile};
use types::NodeId;

use crate::common::cluster::{Cluster, is_voter};
use crate::common::create_namespace;
use crate::common::entrance::{Conditions, Entrance};

const CLOSED: Conditions = Conditions { round_trip: Duration::ZERO, is_closed: true };

/// Three voters that call each other through entrances.
async fn behind_entrances(change: impl Fn(&mut Config)) -> (Cluster, BTreeMap<u64, Entrance>) {
    let mut entrances = BTreeMap::new();
    let cluster = Cluster::configured(3, |config| {
        let entrance = Entrance::to(config.address.peer.clone());
        config.address.peer.clone_from(&entrance.address);
        entrances.insert(config.node.0, entrance);
        change(config);
    })
    .await;
    (cluster, entrances)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_serves_linearizable_reads_at_the_longest_round_trip_of_its_profile() {
    let (cluster, entrances) = behind_entrances(|config| config.profile = Profile::Global).await;
    let far = Conditions { round_trip: Duration::from_millis(500), is_closed: false };
    for entrance in entrances.values() {
        entrance.set(far);
    }
    // The leader reads too, so the reads of the followers have to wait for its rounds.
    let cluster = &cluster;
    let read_twice = |node| async move { [cluster.fresh(node).await, cluster.fresh(node).await] };
    join_all([1, 2, 3].map(read_twice)).await;
}

fn warnings(status: &Status, code: &str) -> Vec<String> {
    let found = status.warnings.iter().filter(|warning| warning.code == code);
    found.map(|warning| warning.message.clone()).collect()
}

fn is_led_by(status: &Status, node: u64) -> bool {
    status.leader == Some(NodeId(node))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_no_majority_can_call_hands_over_until_they_can() {
    let prefer_first = |config: &mut Config| config.address.priority = (config.node.0 == 1).into();
    let (cluster, entrances) = behind_entrances(prefer_first).await;
    cluster.until(2, |status| is_led_by(status, 1)).await;
    entrances[&1].set(CLOSED);
    for node in [2, 3] {
        cluster.until(node, |status| is_led_by(status, 2) || is_led_by(status, 3)).await;
        cluster.propose(node, create_namespace(node)).await;
        cluster.fresh(node).await;
    }
    cluster.until(1, |status| warnings(status, "link_down").len() == 2).await;
    let status = cluster.running[&1].status();
    assert!(warnings(&status, "link_down")[0].ends_with(&entrances[&1].address), "{status:?}");
    assert_eq!(status.given_away.map(|over| over.why), Some("unreachable"));

    entrances[&1].set(Conditions::default());
    cluster
        .until(1, |status| is_led_by(status, 1) && warnings(status, "link_down").is_empty())
        .await;
    cluster.assert_equal().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_stays_if_the_only_other_live_voter_cannot_call_it() {
    let (mut cluster, entrances) = behind_entrances(|_| {}).await;
    let leader = cluster.leader();
    let [live, dead] = cluster.others(leader)[..] else { panic!("three nodes") };
    cluster.stop(dead).await;
    entrances[&leader].set(CLOSED);
    cluster.until(leader, |status| warnings(status, "link_down").len() == 1).await;
    let status = cluster.running[&leader].status();
    let member = status.members.iter().find(|member| member.node.0 == live).expect("a member");
    assert_eq!(member.seen.as_ref().map(|seen| seen.may_lead), Some(false));
    assert_eq!(cluster.propose(leader, create_namespace(2)).await.term, status.term);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_learner_votes_only_once_it_is_promoted_and_then_counts_for_its_region() {
    let place = |config: &mut Config| {
        let (region, is_learner) = match config.node.0 {
            1 => ("a", false),
            2 => ("b", false),
            3 => ("a", true),
            _ => ("c", false),
        };
        (config.address.region, config.joins_as_learner) = (region.into(), is_learner);
    };
    let mut cluster = Cluster::configured(2, place).await;
    cluster.add_with(3, place).await;
    cluster.propose(3, create_namespace(2)).await;
    // The leader would have promoted node 3 before it promotes the later node.
    cluster.add_with(4, place).await;
    cluster.until(1, |status| is_voter(status, 4) && !status.changing).await;
    let status = cluster.running[&1].status();
    assert!(!is_voter(&status, 3) && warnings(&status, "region_critical").is_empty(), "{status:?}");

    cluster.running[&1].change(Change::Promote(NodeId(3))).await.expect("promoted");
    cluster.until(1, |status| is_voter(status, 3) && !status.changing).await;
    let found = warnings(&cluster.running[&1].status(), "region_critical");
    assert!(found.len() == 1 && found[0].starts_with("region a has 2 of 4 voters"), "{found:?}");
    cluster.running[&1].change(Change::Demote(NodeId(3))).await.expect("demoted");
    cluster.until(1, |status| warnings(status, "region_critical").is_empty()).await;
}
