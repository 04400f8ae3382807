//! Nodes in network namespaces: one link is broken, or a whole region is cut off.

use std::time::{Duration, Instant};

use serde_json::json;
use tempfile::TempDir;

use super::gate;
use crate::support::ground::{Lost, entered};
use crate::support::history::Faults;
use crate::support::load::{Load, listed, send_again};
use crate::support::node::eventually;
use crate::support::regions::{NODES, Regions, warns};
use crate::support::{digits, shown, until};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root: creates network namespaces"]
async fn a_node_that_cannot_reach_the_leader_writes_and_reads_through_the_third() {
    let name = "a_node_that_cannot_reach_the_leader_writes_and_reads_through_the_third";
    if !entered(&format!("troubled::links::{name}")) {
        return;
    }
    let home = TempDir::new().expect("a directory");
    let regions = Regions::start(&gate(), home.path(), "lan", Duration::ZERO).await;
    let (leader, [cut, third]) = regions.whole().await;
    regions.hosts[&cut].lose(&regions.hosts[&leader], Lost::Both);

    // Larger than the buffers of a relay.
    let intent = json!({ "resource": "notes", "payload": { "text": digits(1, 400_000) } });
    let agent = regions.agent(&[cut]);
    let submit = || async { agent.submit(&intent, Some("through-the-third")).await.ok() };
    let submitted = eventually("the node that is cut off writes", submit).await;
    let other = json!({ "resource": "notes", "payload": {} });
    let elsewhere = regions.agent(&[leader]).submit(&other, None).await.expect("it is accepted");
    for id in [&submitted.id, &elsewhere.id] {
        agent.get(&["v1", "intents", id]).await.expect("it reads what was answered");
    }
    eventually("its status names the detour", || async {
        regions.status(cut).await.filter(|status| warns(status, "link_down"))
    })
    .await;
    let relayed = |peer| regions.metric(cut, &format!("gate_peer_is_relayed{{peer=\"{peer}\"}}"));
    until("its metrics name it", || (relayed(leader) > 0.0 && relayed(third) == 0.0).then_some(()));
    let detour = format!("node {leader} is reached only through node {third}");
    until(&detour, || regions.log(cut).contains(&detour).then_some(()));

    regions.hosts[&cut].heal();
    regions.whole().await;
    let direct = format!("node {leader} is reached directly again");
    until(&direct, || regions.log(cut).contains(&direct).then_some(()));
    agent.submit(&other, None).await.expect("it writes directly");
}

/// At this distance a leader has several entries on their way. `make bench-regions` judges times.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root: creates network namespaces"]
async fn on_one_continent_the_leaders_region_is_cut_off_and_nothing_is_lost() {
    let name = "on_one_continent_the_leaders_region_is_cut_off_and_nothing_is_lost";
    if !entered(&format!("troubled::links::{name}")) {
        return;
    }
    let home = TempDir::new().expect("a directory");
    let one_way = Duration::from_millis(20);
    let regions = Regions::start(&gate(), home.path(), "continental", one_way).await;
    let (leader, [one, other]) = regions.whole().await;
    let pair = |first| [regions.agent(&[first, one]), regions.agent(&[other])];
    let mut load = Load::start(NODES.repeat(4).into_iter().map(pair).collect(), one_way);
    load.answers(200).await;
    regions.hosts[&leader].isolate();
    load.mark(Instant::now());
    shown(&format!("first success after {:?}", load.first_success().await));
    load.answers(100).await;
    regions.hosts[&leader].heal();
    regions.whole().await;

    let mut asked = load.stop().await;
    send_again(&NODES.map(|node| regions.agent(&[node])), &mut asked).await;
    let faults = Faults::of(&asked, &listed(&regions.admin(&[leader])).await);
    assert!(faults.is_empty(), "{faults}");
}
