//! Queries on the cluster: its nodes, the restore that created it, whether it is in production, and
//! data that shows whether a data key is the right one.
//!
//! Invariant: a cluster leaves production only for a successor, because only that and a restore
//! create a freeze without a requester.

use alloc::string::String;
use alloc::vec::Vec;

use types::codec::{CodecError, decode};
use types::limits::PRUNING_REST_MS;
use types::{LogTime, NamespaceId, NodeId};

use crate::forms::Fault;
use crate::forms::cluster::{NodeRow, RestoreRow};
use crate::forms::execution::OrderRow;
use crate::forms::intents::LinkRow;
use crate::forms::outward::WebhookRow;
use crate::forms::table::{self, Meta, Table, inline};
use crate::query::audit::checkpoints::audit_keys;
use crate::query::freezes::in_force;
use crate::query::read::{Direction, Read};
use crate::query::state::{self, go_on, namespaces, row};

/// `None` if the cluster was never restored, or only by a release up to `ed34ae8`.
pub fn last_restore(ledger: &(impl Read + ?Sized)) -> Result<Option<RestoreRow>, Fault> {
    row(ledger, &inline::meta(Meta::Restore), |bytes| decode(bytes, "restore"))
}

/// Whether a cluster may act on other systems.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClusterMode {
    /// It was never restored, or has taken over.
    Production,
    /// It is a restored copy, and takes over when the restore's freeze ends.
    Standby,
    /// It is a restored copy that never takes over.
    Rehearsal,
    /// Another cluster has taken over from it. It takes over again when its freeze ends.
    Replaced,
}

impl ClusterMode {
    /// All modes.
    pub const ALL: [Self; 4] = [Self::Production, Self::Standby, Self::Rehearsal, Self::Replaced];

    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Production => "production",
            Self::Standby => "standby",
            Self::Rehearsal => "rehearsal",
            Self::Replaced => "replaced",
        }
    }
}

/// The mode of the cluster, or `None` if the state has no cluster yet.
pub fn cluster_mode(ledger: &(impl Read + ?Sized)) -> Result<Option<ClusterMode>, Fault> {
    let Some(cluster) = state::cluster(ledger)? else { return Ok(None) };
    Ok(Some(if cluster.successor.is_some() {
        ClusterMode::Replaced
    } else if cluster.unknown_until.is_none() {
        ClusterMode::Production
    } else if last_restore(ledger)?.is_some_and(|row| row.options.is_rehearsal) {
        ClusterMode::Rehearsal
    } else if awaits_take_over(ledger)? {
        ClusterMode::Standby
    } else {
        ClusterMode::Production
    }))
}

/// Whether the freeze of a restored or a replaced cluster is in force.
pub(crate) fn awaits_take_over(ledger: &(impl Read + ?Sized)) -> Result<bool, Fault> {
    Ok(in_force(ledger, NamespaceId::CLUSTER)?.iter().any(|freeze| freeze.by.is_none()))
}

/// The ids of the clusters from which this one was restored, directly or not, oldest first.
pub fn ancestors(ledger: &(impl Read + ?Sized)) -> Result<Vec<String>, Fault> {
    // A restore marks the keys that signed the audit log with the cluster that used them.
    let mut ids: Vec<_> =
        audit_keys(ledger)?.into_iter().filter_map(|key| key.cluster_id).collect();
    ids.extend(last_restore(ledger)?.map(|row| row.source_id));
    ids.dedup();
    Ok(ids)
}

/// One sealed value, if there is any. May read every order that there is.
pub fn sealed(ledger: &(impl Read + ?Sized)) -> Result<Option<Vec<u8>>, Fault> {
    let token = |row: &[u8]| decode::<LinkRow>(row, "approval link").map(|row| row.token_sealed);
    if let Some(found) = first(ledger, NamespaceId::CLUSTER, Table::Links, token)? {
        return Ok(Some(found));
    }
    for namespace in namespaces(ledger)? {
        let secret = |row: &[u8]| decode::<WebhookRow>(row, "webhook").map(|row| row.secret_sealed);
        let token = |row: &[u8]| decode::<OrderRow>(row, "order").map(|row| row.token_sealed);
        let found = match first(ledger, namespace.id, Table::Webhooks, secret)? {
            None => first(ledger, namespace.id, Table::Orders, token)?,
            found => found,
        };
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

/// The sealed value in the first row of a table that has one.
fn first(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    table: Table,
    read: impl Fn(&[u8]) -> Result<Vec<u8>, CodecError>,
) -> Result<Option<Vec<u8>>, Fault> {
    let prefix = table::prefix(namespace, table);
    let mut found = Ok(Vec::new());
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |_, row| {
        found = read(row);
        go_on(found.as_ref().is_ok_and(Vec::is_empty))
    })?;
    Ok(Some(found?).filter(|sealed| !sealed.is_empty()))
}

/// The time until which nothing is pruned: legal holds from the lost time must be placed again
/// first.
pub(crate) fn payloads_stay_until(ledger: &impl Read) -> Result<Option<LogTime>, Fault> {
    let until = state::cluster(ledger)?.and_then(|row| row.unknown_until);
    Ok(until.map(|until| until.plus_ms(PRUNING_REST_MS)))
}

/// What the ledger knows of a node.
pub fn node(ledger: &(impl Read + ?Sized), node: NodeId) -> Result<Option<NodeRow>, Fault> {
    row(ledger, &table::node(node), |bytes| decode(bytes, "node"))
}
