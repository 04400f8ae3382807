//! The cluster's nodes: which were admitted or removed, and what operators requested.
//!
//! The membership itself is Raft's; this records who requested a change, and which node ids were
//! used. Invariant: the id of a node belongs to one data directory permanently. A node that lost
//! its data has forgotten its votes, so it can never rejoin under the same id.

use types::limits::JOIN_TOKEN_MS_MAX;
use types::{AgentId, NamespaceId, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::transition::Transition;
use crate::forms::cluster::{ChangeCluster, ClusterChange, ClusterEvent, NewNode};
use crate::forms::{Envelope, Event, Refusal, Reply, Stop};
use crate::query::Read;
use crate::query::cluster;

/// Records a change of the cluster, before it is made.
///
/// # Errors
/// Refused for others than operators and admins of `default`, and for a node id that was used
/// before.
pub(crate) fn change(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ChangeCluster,
) -> Result<Transition, Stop> {
    let by = || operator(ledger, stamp, envelope);
    let asked = |change, node| {
        by().map(|by| {
            done(Event::Cluster(ClusterEvent::ClusterChangeRequested { change, node, by }))
        })
    };
    match *command {
        ChangeCluster::Admit(node) => admit(ledger, &node),
        ChangeCluster::Promote(node) => asked(ClusterChange::Promote, Some(node)),
        ChangeCluster::Demote(node) => asked(ClusterChange::Demote, Some(node)),
        ChangeCluster::TransferLeader(node) => asked(ClusterChange::TransferLeader, node),
        ChangeCluster::ConfirmTime(_) => asked(ClusterChange::ConfirmTime, None),
        ChangeCluster::EndPrecaution => asked(ClusterChange::EndPrecaution, None),
        ChangeCluster::BackUp(node) => asked(ClusterChange::BackUp, Some(node)),
        ChangeCluster::RotateStorageKeys => asked(ClusterChange::RotateStorageKeys, None),
        ChangeCluster::Remove(node) => {
            let by = by()?;
            if cluster::node(ledger, node)?.is_some_and(|row| row.removed_at.is_some()) {
                // It was recorded before, and perhaps not carried out yet.
                return Ok(Transition::reply(Reply::Done));
            }
            Ok(done(Event::Cluster(ClusterEvent::NodeRemoved { node, by })))
        }
        ChangeCluster::IssueJoinToken { valid_ms } => {
            let by = by()?;
            let expires_at = stamp.time.plus_ms(valid_ms.min(JOIN_TOKEN_MS_MAX));
            Ok(Transition {
                reply: Reply::JoinToken { expires_at },
                events: alloc::vec![Event::Cluster(ClusterEvent::JoinTokenIssued {
                    expires_at,
                    by
                })],
                effects: alloc::vec![],
            })
        }
    }
}

fn admit(ledger: &impl Read, node: &NewNode) -> Result<Transition, Stop> {
    match cluster::node(ledger, node.id)? {
        None => Ok(done(Event::Cluster(ClusterEvent::NodeAdmitted { node: *node }))),
        Some(row) if row.removed_at.is_some() => {
            Err(Refusal::NodeIdUsed { node: node.id, removed: true }.into())
        }
        Some(row) if row.incarnation == Some(node.incarnation) => {
            Ok(Transition::reply(Reply::Done))
        }
        Some(_) => Err(Refusal::NodeIdUsed { node: node.id, removed: false }.into()),
    }
}

fn done(event: Event) -> Transition {
    Transition { reply: Reply::Done, events: alloc::vec![event], effects: alloc::vec![] }
}

/// Who runs the cluster: operators and admins of `default`.
fn operator(ledger: &impl Read, stamp: Stamp, envelope: &Envelope) -> Result<AgentId, Stop> {
    let needed = "operator or admin of namespace default";
    let (who, _) = principal_who(ledger, envelope, stamp.time, Role::may_operate, needed)?;
    if envelope.namespace == NamespaceId::DEFAULT {
        Ok(who.id)
    } else {
        Err(Refusal::Role { role: who.role, needed: needed.into() }.into())
    }
}
