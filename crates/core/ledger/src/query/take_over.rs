//! Whether a restored cluster has taken over from the one that it was restored from.
//!
//! Invariant: a cluster that has taken over stays in production, because only a restore creates a
//! freeze without a requester.

use alloc::string::String;
use alloc::vec::Vec;

use types::NamespaceId;

use crate::admin::freeze::in_force;
use crate::audit::checkpoint::audit_keys;
use crate::query::restores::last_restore;
use crate::query::state;
use crate::read::{Fault, Read};

/// Whether a cluster may act on other systems.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClusterMode {
    /// It was never restored, or has taken over.
    Production,
    /// It is a restored copy, and takes over when the restore's freeze ends.
    Standby,
    /// It is a restored copy that never takes over.
    Rehearsal,
}

/// The mode of the cluster, or `None` if the state has no cluster yet.
///
/// # Errors
/// [`Fault`] if state cannot be read; so for every function here.
pub fn cluster_mode(ledger: &(impl Read + ?Sized)) -> Result<Option<ClusterMode>, Fault> {
    let Some(cluster) = state::cluster(ledger)? else { return Ok(None) };
    Ok(Some(if cluster.unknown_until.is_none() {
        ClusterMode::Production
    } else if last_restore(ledger)?.is_some_and(|row| row.options.is_rehearsal) {
        ClusterMode::Rehearsal
    } else if in_force(ledger, NamespaceId::CLUSTER)?.iter().any(|freeze| freeze.by.is_none()) {
        ClusterMode::Standby
    } else {
        ClusterMode::Production
    }))
}

/// The ids of the clusters from which this one was restored, directly or not, oldest first.
///
/// # Errors
/// See [`cluster_mode`].
pub fn ancestors(ledger: &(impl Read + ?Sized)) -> Result<Vec<String>, Fault> {
    // A restore marks the keys that signed the audit log with the cluster that used them.
    let mut ids: Vec<_> =
        audit_keys(ledger)?.into_iter().filter_map(|key| key.cluster_id).collect();
    ids.extend(last_restore(ledger)?.map(|row| row.source_id));
    ids.dedup();
    Ok(ids)
}
