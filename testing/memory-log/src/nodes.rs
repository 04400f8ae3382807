//! Starts and stops nodes, and changes the leader.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use cluster_log::{Change, ChangeError, ProposeError, Reach};
use types::{LogIndex, NodeId};

use crate::handle::MemoryLog;

/// Answers a change of the cluster that is requested after this entry.
pub(crate) type AnswerChange =
    dyn Fn(Change, LogIndex) -> Result<LogIndex, ChangeError> + Send + Sync;

impl MemoryLog {
    /// Starts another voter, which follows the leader.
    #[must_use]
    pub fn add_node(&self, node: NodeId) -> Arc<Self> {
        Self::attach(node, self.state.clone(), self.cluster.clone())
    }

    /// Makes this handle refuse proposals and reads from now on. If it was the leader, the cluster
    /// has none until another node [leads](Self::lead) or this one [restarts](Self::restart).
    pub fn stop(&self) {
        let writing = self.cluster.writing.lock();
        self.stopped.store(true, Ordering::SeqCst);
        drop(writing);
        // Commands that were waiting are refused now.
        self.keep_no_longer();
    }

    /// Stops this handle, and returns a new one of the same node. If no other node has taken over
    /// from it, a leader leads again in a new term.
    #[must_use]
    pub fn restart(&self) -> Arc<Self> {
        self.stop();
        let _writing = self.cluster.writing.lock();
        // The new handle must not be seen to lead in the old term.
        if self.state.read_recursive().leader == self.node {
            self.begin_term(self.node);
        }
        self.add_node(self.node)
    }

    /// Makes this node the leader in a new term.
    pub fn lead(&self) {
        let _writing = self.cluster.writing.lock();
        assert!(!self.is_stopped(), "a stopped node cannot lead");
        self.begin_term(self.node);
    }

    /// Lets the test answer every change of the cluster. It also gets the last applied entry.
    pub fn answer_changes(
        &self,
        answer: impl Fn(Change, LogIndex) -> Result<LogIndex, ChangeError> + Send + Sync + 'static,
    ) {
        *self.cluster.answer_change.lock() = Some(Arc::new(answer));
    }

    pub(crate) fn change_cluster(&self, change: Change) -> Result<LogIndex, ChangeError> {
        let answer = self.cluster.answer_change.lock().clone();
        if let Some(answer) = answer {
            return answer(change, LogIndex(self.applied()));
        }
        let refused = |why: &str| ChangeError::Refused(why.into());
        let Change::TransferLeader(to) = change else {
            return Err(refused("only a test changes the members of this log"));
        };
        let _writing = self.cluster.writing.lock();
        let leader = self.leader().ok_or(ChangeError::NoLeader)?;
        let is_wanted = |node: &NodeId| to.map_or(*node != leader, |to| *node == to);
        let next = self.running_nodes().into_iter().find(is_wanted);
        let next = next.ok_or_else(|| refused("there is no such running voter"))?;
        if next != leader {
            self.begin_term(next);
        }
        Ok(LogIndex(self.applied()))
    }

    /// As in Raft, a term begins with an empty entry, which wakes the tasks of every node.
    fn begin_term(&self, leader: NodeId) {
        let mut state = self.state.write();
        state.leader = leader;
        state.term += 1;
        state.applied.index.0 += 1;
        let applied = state.applied;
        drop(state);
        self.cluster.progress.send_replace(applied);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::SeqCst)
    }

    pub(crate) fn running_nodes(&self) -> Vec<NodeId> {
        let members = self.cluster.members.lock();
        let running = members.iter().filter(|(_, stopped)| !stopped.load(Ordering::SeqCst));
        running.map(|(node, _)| *node).collect()
    }

    /// The leader, if this node can reach it.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let leader = self.state.read_recursive().leader;
        let is_cut_off = self.is_stopped() || self.alone.load(Ordering::SeqCst);
        (!is_cut_off && self.running_nodes().contains(&leader)).then_some(leader)
    }

    /// Whether this node answers at all.
    pub(crate) fn check_health(&self) -> Result<(), ProposeError> {
        if self.is_damaged() {
            Err(ProposeError::OutOfService)
        } else if self.is_stopped() {
            Err(ProposeError::Stopping)
        } else {
            Ok(())
        }
    }

    /// Whether a request reaches a leader that may answer it.
    pub(crate) fn check_route(&self, reach: Reach) -> Result<(), ProposeError> {
        self.check_health()?;
        match self.leader() {
            Some(leader) if reach == Reach::Cluster || leader == self.node => Ok(()),
            _ => Err(ProposeError::NoLeader),
        }
    }
}
