//! The status of a cluster whose running nodes are healthy, which a test may edit.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster_log::{Member, PeerStatus, Status};
use types::levels::FEATURE_LEVEL;
use types::{LogIndex, NodeId};

use crate::handle::MemoryLog;

const DISK_BYTES: u64 = 1 << 40;

pub(crate) type EditStatus = dyn Fn(&mut Status) + Send + Sync;

impl MemoryLog {
    /// Edits every status that a node of this cluster reports. It replaces an earlier edit.
    pub fn edit_status(&self, edit: impl Fn(&mut Status) + Send + Sync + 'static) {
        *self.cluster.edit_status.lock() = Some(Arc::new(edit));
    }

    pub(crate) fn edited_status(&self) -> Status {
        let mut status = self.plain_status();
        let edit = self.cluster.edit_status.lock().clone();
        if let Some(edit) = edit {
            edit(&mut status);
        }
        status
    }

    fn plain_status(&self) -> Status {
        let state = self.state.read_recursive();
        let (applied, running) = (state.applied.index, self.running_nodes());
        let member = |&node: &NodeId| Member {
            node,
            voter: true,
            http: String::new(),
            peer: String::new(),
            region: String::new(),
            incarnation: u128::from(node.0).to_be_bytes(),
            priority: 0,
            matched: Some(applied),
            seen: (node != self.node && running.contains(&node)).then(|| healthy_peer(applied)),
        };
        let members = self.cluster.members.lock().keys().map(member).collect();
        let healthy = self.check_health().is_ok();
        let has_room = !self.no_room.load(Ordering::SeqCst);
        Status {
            node: self.node,
            cluster_id: state.cluster_id.clone(),
            leader: self.leader(),
            term: state.term,
            committed: applied,
            applied,
            members,
            changing: false,
            healthy,
            has_room,
            own: Some(PeerStatus { healthy, has_room, may_lead: healthy, ..healthy_peer(applied) }),
            profile: "lan",
            certificates: Vec::new(),
            given_away: None,
            backup: None,
            warnings: Vec::new(),
        }
    }
}

fn healthy_peer(applied: LogIndex) -> PeerStatus {
    PeerStatus {
        round_trip: Duration::ZERO,
        clock_offset_us: 0,
        applied,
        disk_free_bytes: DISK_BYTES,
        disk_size_bytes: DISK_BYTES,
        feature_level: FEATURE_LEVEL,
        holds_level: false,
        healthy: true,
        behind: false,
        has_room: true,
        sync_us: None,
        slow_disk: false,
        profile: Some("lan"),
        version: Some(env!("CARGO_PKG_VERSION").into()),
        may_lead: true,
        has_other_data_key: false,
    }
}
