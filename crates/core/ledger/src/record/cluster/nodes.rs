//! Recording changes of the cluster: its start, its feature level, its nodes, and what operators
//! ask.

use alloc::string::String;

use types::codec::encode;
use types::{Feature, NamespaceId, Stamp};

use crate::forms::Fault;
use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::cluster::{
    Bootstrapped, ClusterChange, ClusterEvent, ClusterRow, NamespaceRow, NewNode, NodeRow,
};
use crate::forms::table::{self, Meta};
use crate::query::{Read, cluster, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_cluster(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &ClusterEvent,
    ) -> Result<(), Fault> {
        let (by, body) = match event {
            ClusterEvent::FeatureLevelRaised { level, by } => {
                let before = state::feature_level(&self.ledger)?;
                self.ledger.chores().rotation |=
                    !Feature::Encryption.is_on_at(before) && Feature::Encryption.is_on_at(*level);
                self.ledger.put(table::meta(Meta::FeatureLevel), encode(level));
                (*by, LeafBody::FeatureLevelRaised(*level))
            }
            ClusterEvent::NodeAdmitted { node } => {
                self.put_new_node(stamp, node)?;
                let NewNode { id, incarnation } = *node;
                (None, LeafBody::NodeAdmitted { node: id, incarnation })
            }
            ClusterEvent::NodeRemoved { node, by } => {
                let kept = cluster::node(&self.ledger, *node)?;
                // Its id was used, whether or not its admission was recorded.
                let kept = kept.unwrap_or(NodeRow {
                    incarnation: None,
                    admitted_at: None,
                    removed_at: None,
                });
                let row = NodeRow { removed_at: Some(stamp.time), ..kept };
                self.ledger.put(table::node(*node), encode(&row));
                self.end_audit_key(*node, self.next_leaf())?;
                (Some(*by), LeafBody::NodeRemoved(*node))
            }
            ClusterEvent::ClusterChangeRequested { change, node, by } => {
                self.ledger.chores().rotation |= *change == ClusterChange::RotateStorageKeys;
                if *change == ClusterChange::EndPrecaution {
                    self.end_precaution()?;
                }
                (Some(*by), LeafBody::ClusterChangeRequested { change: *change, node: *node })
            }
            ClusterEvent::JoinTokenIssued { expires_at, by } => {
                (Some(*by), LeafBody::JoinTokenIssued(*expires_at))
            }
            ClusterEvent::Replaced(successor) => return self.replaced(successor),
        };
        self.leaf(stamp, namespace, by, None, body, &LeafDetail::default())
    }

    pub(crate) fn bootstrapped(&mut self, stamp: Stamp, event: &Bootstrapped) -> Result<(), Fault> {
        let Bootstrapped { cluster_id, admin, key, node, level } = event;
        let cluster = ClusterRow::new(cluster_id.clone(), stamp.time);
        self.ledger.put(table::meta(Meta::Cluster), encode(&cluster));
        self.ledger.put(table::meta(Meta::FeatureLevel), encode(level));
        self.put_namespace(&NamespaceRow {
            id: NamespaceId::DEFAULT,
            name: String::from("default"),
            created_at: stamp.time,
            expires_at: None,
            removal: None,
        });
        self.put_agent(NamespaceId::DEFAULT, admin)?;
        self.put_key(key);
        if let Some(node) = node {
            self.put_new_node(stamp, node)?;
        }
        let body = LeafBody::Bootstrapped {
            cluster_id: cluster_id.clone(),
            admin: admin.id,
            key: key.id,
            node: node.as_ref().map(|node| node.id),
        };
        self.leaf(stamp, NamespaceId::DEFAULT, None, None, body, &LeafDetail::default())
    }

    /// Stores an admitted node. One that is stored already stays as it is.
    pub(crate) fn put_new_node(&mut self, stamp: Stamp, node: &NewNode) -> Result<(), Fault> {
        if cluster::node(&self.ledger, node.id)?.is_none() {
            let row = NodeRow {
                incarnation: Some(node.incarnation),
                admitted_at: Some(stamp.time),
                removed_at: None,
            };
            self.ledger.put(table::node(node.id), encode(&row));
        }
        Ok(())
    }
}
