//! An invented cluster around the one node of a test: three members, a full disk and a warning.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster_log::{Change, ChangeError, HandOver, Member, PeerStatus, Status, Warning};
use memory_log::MemoryLog;
use parking_lot::Mutex;
use types::{LogIndex, NodeId};

/// What the log reports about its cluster, and how it answers changes of it.
pub(crate) struct InventedCluster {
    /// Requested changes of the cluster, with the last entry applied before each.
    pub(crate) changes: Mutex<Vec<(Change, u64)>>,
    /// The results of the next changes.
    pub(crate) change_answer: Mutex<Result<u64, ChangeError>>,
    /// How many of its nodes vote: those with the smallest ids.
    pub(crate) voters: Mutex<u64>,
    /// Whether the other nodes report their status.
    pub(crate) peers_answer: AtomicBool,
    /// Changes what node 2 reports.
    pub(crate) second_node: Mutex<fn(&mut PeerStatus)>,
    /// A node that was removed.
    pub(crate) left: Mutex<Option<NodeId>>,
}

impl InventedCluster {
    pub(super) fn around(log: &MemoryLog) -> Arc<Self> {
        let cluster = Arc::new(Self {
            changes: Mutex::default(),
            change_answer: Mutex::new(Ok(0)),
            voters: Mutex::new(2),
            peers_answer: AtomicBool::new(false),
            second_node: Mutex::new(|_| {}),
            left: Mutex::new(None),
        });
        let (reporting, changing) = (cluster.clone(), cluster.clone());
        log.edit_status(move |status| reporting.describe(status));
        log.answer_changes(move |change, applied| {
            changing.changes.lock().push((change, applied.0));
            changing.change_answer.lock().clone().map(LogIndex)
        });
        cluster
    }

    fn describe(&self, status: &mut Status) {
        let (applied, voters, left) = (status.applied, *self.voters.lock(), *self.left.lock());
        let member = |node, matched| Member {
            node: NodeId(node),
            voter: node <= voters,
            http: format!("127.0.0.1:{}", 4_000 + 10 * node),
            peer: format!("127.0.0.1:{}", 4_002 + 10 * node),
            region: "eu".into(),
            incarnation: [u8::try_from(node).expect("a small id"); 16],
            priority: 0,
            seen: self.peers_answer.load(Ordering::SeqCst).then(|| own(applied)),
            matched,
        };
        let mut members = vec![member(1, Some(applied)), member(2, Some(applied)), member(3, None)];
        members[1].seen.iter_mut().for_each(*self.second_node.lock());
        members.retain(|member| Some(member.node) != left);
        status.members = members;
        status.own = Some(own(applied));
        status.given_away =
            Some(HandOver { why: "slow_disk", to: Some(NodeId(2)), ago: Duration::from_secs(9) });
        status.warnings = vec![Warning {
            code: "disk_full",
            is_only_advice: false,
            node: Some(NodeId(1)),
            message: "it is full".into(),
        }];
    }
}

/// A node with a full disk.
fn own(applied: LogIndex) -> PeerStatus {
    PeerStatus {
        round_trip: Duration::ZERO,
        clock_offset_us: 0,
        applied,
        disk_free_bytes: 1,
        disk_size_bytes: 2,
        feature_level: types::levels::FEATURE_LEVEL,
        holds_level: false,
        healthy: true,
        behind: false,
        has_room: false,
        sync_us: Some(1_500),
        slow_disk: false,
        profile: Some("lan"),
        version: Some("0.1.0".into()),
        may_lead: true,
        has_other_data_key: false,
    }
}
