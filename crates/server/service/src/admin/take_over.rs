//! Checks that a restored or a replaced cluster may take over, which it does when its freeze ends.

use futures::future::BoxFuture;
use gate::{ErrorCode, Freshness};
use ledger::query::{self, ClusterMode};
use types::{FreezeId, NamespaceId};

use crate::request::call::Authed;
use crate::response::problem::Problem;

/// Looks for the cluster that this one is about to replace.
pub trait OldCluster: Send + Sync {
    /// Describes a sign that it is still running, if there is one.
    fn sign_of_life(&self) -> BoxFuture<'_, Option<String>>;
}

/// Refuses a take-over in a rehearsal, or while the cluster that it replaces seems to run.
pub(super) async fn check(call: &Authed, id: FreezeId, is_forced: bool) -> Result<(), Problem> {
    // The ledger refuses anybody else.
    let may_end =
        call.caller.namespace == NamespaceId::DEFAULT && call.caller.agent.role.may_operate();
    if !may_end || call.app.gate.is_in_production() {
        return Ok(());
    }
    let read = call.read_at(Freshness::default(), |state, _, at| {
        let freezes = query::freezes(state, NamespaceId::DEFAULT, at.time)?;
        let is_of_restore = freezes.iter().any(|row| row.id == id && row.by.is_none());
        Ok(query::cluster_mode(state)?.filter(|_| is_of_restore))
    });
    let refuse = |message: String| Err(Problem::new(ErrorCode::TakeOverRefused, message));
    match (read.await?.0, &call.app.outside.old_cluster) {
        (Some(ClusterMode::Rehearsal), _) => refuse(
            "this cluster is a rehearsal, so its freeze never ends; to replace the old cluster, \
             restore again without --rehearsal"
                .into(),
        ),
        (Some(mode @ (ClusterMode::Standby | ClusterMode::Replaced)), Some(old)) if !is_forced => {
            let Some(sign) = old.sign_of_life().await else { return Ok(()) };
            let which = if mode == ClusterMode::Standby { "old" } else { "other" };
            refuse(format!(
                "the {which} cluster seems to be running: {sign}. Both would carry out the same \
                 writes, so stop all its nodes. Then wait two minutes, or pass \
                 --even-if-old-cluster-runs"
            ))
        }
        _ => Ok(()),
    }
}
