//! The promises about leaders, followers and stopped nodes.

use cluster_log::{Change, Consistency, Log, ProposeError, Reach};
use types::{LogIndex, NodeId};

use super::Nodes;
use super::calls::{Client, commit, in_time, until, view};

/// Returns the term.
pub(super) async fn leader_commits_in_its_term(client: &mut Client, log: &dyn Log) -> u64 {
    let term = until("the node leads", || log.leading_term()).await;
    until("the leader has its lease", || log.holds_lease().then_some(())).await;
    let time = until("the leader knows the time", || log.leader_time()).await;
    let reply = log.propose(client.tick(), Reach::Leader).expect("the leader accepts it");
    let committed = in_time("a reply comes", reply).await.expect("it is answered");
    assert_eq!(committed.expect("it is committed").term, term);
    assert!(view(log).applied.time >= time);
    assert_eq!(log.status().term, term);
    term
}

pub(super) async fn follower_does_not_lead(client: &mut Client, log: &dyn Log) {
    commit(log, &client.tick()).await;
    assert_eq!(log.propose(client.tick(), Reach::Leader).err(), Some(ProposeError::NoLeader));
    assert_eq!((log.leading_term(), log.leader_time(), log.holds_lease()), (None, None, false));
    let applied = view(log).applied.time;
    until("a follower's time advances", || (log.now() > applied).then_some(())).await;
}

pub(super) async fn new_leader_continues(client: &mut Client, old: &dyn Log, new: &dyn Log) {
    let term = leader_commits_in_its_term(client, old).await;
    let (before, mut progress) = (view(old).applied, new.progress());
    let transfer = old.change(Change::TransferLeader(Some(new.status().node)));
    in_time("the transfer ends", transfer).await.expect("the other node takes over");

    // No command is proposed, so this entry is the new leader's own.
    let woken = progress.wait_for(|applied| applied.index > before.index);
    in_time("an entry begins the term", woken).await.expect("the log is open");
    until("the old leader steps down", || old.leading_term().is_none().then_some(())).await;
    assert!(until("the new leader knows the time", || new.leader_time()).await >= before.time);
    assert!(leader_commits_in_its_term(client, new).await > term);
}

pub(super) async fn restart_keeps_the_rows(
    client: &mut Client,
    nodes: &mut impl Nodes,
    node: NodeId,
) {
    let (_, command) = client.create_namespace();
    let first = commit(nodes.log(node), &command).await;
    let (before, cluster_id) = (view(nodes.log(node)), nodes.log(node).status().cluster_id);
    nodes.stop(node).await;
    stopped_log_refuses(client, nodes.log(node)).await;
    nodes.start_again(node).await;

    let log = nodes.log(node);
    let read = log.read_point(Consistency::Linearizable, LogIndex(0));
    in_time("the read is answered", read).await.expect("it is fresh");
    let after = view(log);
    assert_eq!((after.namespaces, log.status().cluster_id), (before.namespaces, cluster_id));
    assert!(after.applied.index >= before.applied.index && log.now() >= before.applied.time);
    assert_eq!(commit(log, &command).await.reply, first.reply);
}

async fn stopped_log_refuses(client: &mut Client, log: &dyn Log) {
    for reach in [Reach::Cluster, Reach::Leader] {
        assert_eq!(log.propose(client.tick(), reach).err(), Some(ProposeError::Stopping));
    }
    let read = log.read_point(Consistency::Linearizable, LogIndex(0));
    assert_eq!(in_time("the read is refused", read).await, Err(ProposeError::Stopping));
    assert_eq!((log.leading_term(), log.leader_time(), log.holds_lease()), (None, None, false));
    assert!(!log.status().healthy);
}
