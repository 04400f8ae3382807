//! The promises of the `Log` trait, by the same checks as for the log in memory.

use cluster_log::Log;
use memory_log::contract::{self, Nodes};
use types::NodeId;

use crate::common::cluster::Cluster;

impl Nodes for Cluster {
    fn log(&self, node: NodeId) -> &dyn Log {
        &*self.running[&node.0]
    }

    async fn stop(&self, node: NodeId) {
        self.running[&node.0].shutdown().await;
    }

    async fn start_again(&mut self, node: NodeId) {
        self.running.remove(&node.0);
        self.again(node.0).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_node_keeps_the_promises_of_the_log() {
    contract::check_one_node(&mut Cluster::of(1).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_keep_the_promises_of_the_log() {
    contract::check_three_nodes(&mut Cluster::of(3).await).await;
}
