//! Checks the promises of the [`Log`] trait. The tests of this crate and those of `replica` run
//! them, so that the two logs cannot drift apart. Each check panics if a promise is broken.

mod calls;
mod commands;
mod leaders;

use cluster_log::Log;
use types::NodeId;

pub use self::calls::bootstrap;
use self::calls::{Client, until};

/// A cluster under test. Its voters are numbered from 1, and its first admin is that of
/// [`bootstrap`].
pub trait Nodes {
    /// The log of a node, which may be stopped.
    fn log(&self, node: NodeId) -> &dyn Log;

    /// Stops a node.
    fn stop(&self, node: NodeId) -> impl Future<Output = ()>;

    /// Starts a stopped node on its rows, and waits until it knows a leader.
    fn start_again(&mut self, node: NodeId) -> impl Future<Output = ()>;
}

/// Checks a cluster of one node.
pub async fn check_one_node(nodes: &mut impl Nodes) {
    let (client, node) = (&mut Client::default(), NodeId(1));
    commands::check_all(client, nodes.log(node), nodes.log(node)).await;
    let term = leaders::leader_commits_in_its_term(client, nodes.log(node)).await;
    leaders::restart_keeps_the_rows(client, nodes, node).await;
    let next = leaders::leader_commits_in_its_term(client, nodes.log(node)).await;
    assert!(next > term, "a restarted leader leads in a new term");
}

/// Checks a cluster of three nodes.
pub async fn check_three_nodes(nodes: &mut impl Nodes) {
    let (client, all) = (&mut Client::default(), [1, 2, 3].map(NodeId));
    let leads = |node: &NodeId| nodes.log(*node).leading_term().is_some();
    let leader = until("a node leads", || all.into_iter().find(leads)).await;
    let follower = all.into_iter().find(|node| *node != leader).expect("there are three");

    commands::check_all(client, nodes.log(leader), nodes.log(follower)).await;
    commands::check_all(client, nodes.log(follower), nodes.log(leader)).await;
    leaders::follower_does_not_lead(client, nodes.log(follower)).await;
    leaders::new_leader_continues(client, nodes.log(leader), nodes.log(follower)).await;
    leaders::follower_does_not_lead(client, nodes.log(leader)).await;
    leaders::restart_keeps_the_rows(client, nodes, leader).await;
}
