//! Finds the voters that answer this node but cannot call it, as behind a firewall.
//!
//! Raft needs only the leader's own connections, so it keeps a leader to which nobody can forward a
//! request. Every node probes all others, so missing probes reveal that, also those of older
//! releases. Invariant: this decides only who should lead, never who may vote.

use cluster_log::Warning;
use types::NodeId;

use crate::shared::Core;

impl Core {
    /// Whether so many voters cannot call this node that those who can are no majority.
    pub(crate) fn is_unreachable(&self) -> bool {
        let voters = self.voters();
        let blocked = voters.iter().filter(|node| self.is_blocked(**node)).count();
        let can_call = |node: &&u64| !self.is_blocked(**node) && !self.look.is_lost(**node);
        blocked > 0 && voters.iter().filter(can_call).count() <= voters.len() / 2
    }

    /// Whether a node answers, and reaches this one neither directly nor by a detour.
    fn is_blocked(&self, node: u64) -> bool {
        self.look.answers_without_calling(node) >= self.config.call_wait()
    }
}

/// A warning for each voter that cannot call this node.
pub(crate) fn warnings(core: &Core) -> impl Iterator<Item = Warning> {
    core.voters().into_iter().filter(|node| core.is_blocked(*node)).map(|node| Warning {
        code: "link_down",
        is_only_advice: false,
        node: Some(NodeId(node)),
        message: format!(
            "it answers the queried node, but its own calls do not arrive; check that it can \
             connect to {}",
            core.config.address.peer
        ),
    })
}
