//! The log in memory keeps the promises of the replicated one, and obeys its test.
#![cfg(test)]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_log::{Committed, Log, ProposeError, Reach};
use ledger::forms::{Command, Envelope, encode_command};
use memory_log::MemoryLog;
use memory_log::contract::{self, Nodes};
use types::{NamespaceId, NodeId};

struct Cluster(BTreeMap<NodeId, Arc<MemoryLog>>);

impl Cluster {
    async fn new(voters: u64) -> Self {
        let first = MemoryLog::running();
        contract::bootstrap(&*first).await;
        let others = (2..=voters).map(|node| (NodeId(node), first.add_node(NodeId(node))));
        Self(others.chain([(NodeId(1), first.clone())]).collect())
    }
}

impl Nodes for Cluster {
    fn log(&self, node: NodeId) -> &dyn Log {
        &*self.0[&node]
    }

    async fn stop(&self, node: NodeId) {
        self.0[&node].stop();
    }

    async fn start_again(&mut self, node: NodeId) {
        let restarted = self.0[&node].restart();
        self.0.insert(node, restarted);
    }
}

fn tick() -> Vec<u8> {
    let (namespace, command) = (NamespaceId::CLUSTER, Command::Tick);
    let request = [0; 16];
    encode_command(&Envelope { request, credential: None, namespace, request_key: None, command })
}

async fn propose(log: &MemoryLog) -> Result<Committed, ProposeError> {
    log.propose(tick(), Reach::Cluster)?.await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn one_node_keeps_the_promises_of_the_log() {
    contract::check_one_node(&mut Cluster::new(1).await).await;
}

#[tokio::test(start_paused = true)]
async fn three_nodes_keep_the_promises_of_the_log() {
    contract::check_three_nodes(&mut Cluster::new(3).await).await;
}

#[tokio::test(start_paused = true)]
async fn log_time_follows_a_paused_clock_on_every_thread() {
    let log = MemoryLog::running();
    let expected = log.now().plus_ms(60_005);
    tokio::time::advance(Duration::from_secs(60)).await;
    log.advance_ms(5);
    assert_eq!(log.now(), expected);
    assert_eq!(std::thread::spawn(move || log.now()).join().unwrap(), expected);
}

#[tokio::test]
async fn a_command_whose_reply_is_lost_is_applied() {
    let log = MemoryLog::running();
    let before = log.applied();
    log.lose_replies(2);
    for _ in 0..2 {
        assert_eq!(propose(&log).await.err(), Some(ProposeError::Unknown));
    }
    assert_eq!(propose(&log).await.unwrap().index.0, before + 3);
}

#[tokio::test]
async fn a_stopped_leader_that_was_replaced_restarts_as_a_follower() {
    let first = MemoryLog::running();
    let second = first.add_node(NodeId(2));
    first.stop();
    assert_eq!(propose(&second).await.err(), Some(ProposeError::NoLeader));
    second.lead();
    let restarted = first.restart();
    assert_eq!((restarted.leading_term(), second.leading_term()), (None, Some(2)));
    assert_eq!(propose(&restarted).await.unwrap().term, 2);
    assert_eq!(propose(&first).await.err(), Some(ProposeError::Stopping));
}

#[tokio::test]
async fn a_waiting_command_of_a_former_leader_is_void() {
    let first = MemoryLog::running();
    first.keep_waiting();
    let reply = first.propose(tick(), Reach::Leader).unwrap();
    first.add_node(NodeId(2)).lead();
    let before = first.applied();
    first.keep_no_longer();
    assert_eq!(
        (reply.await.unwrap().err(), first.applied()),
        (Some(ProposeError::NoLeader), before)
    );
}
