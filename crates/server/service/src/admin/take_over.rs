//! Checks that a restored or a replaced cluster may take over, which it does when its freeze ends.

use futures::future::BoxFuture;
use gate::{ErrorCode, Freshness};
use ledger::query::{self, ClusterMode, Read};
use types::{FreezeId, NamespaceId, Phase};

use crate::request::call::Authed;
use crate::response::problem::Problem;

/// Going back to a replaced cluster marks all its open intents in one log entry.
const OPEN_INTENTS_MAX: u64 = 20_000;
const OPEN_PHASES: [Phase; 3] = [Phase::Held, Phase::Allowed, Phase::Claimed];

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
        let mode = query::cluster_mode(state)?.filter(|_| is_of_restore);
        if mode == Some(ClusterMode::Replaced) {
            check_open_intents(state)?;
        }
        Ok(mode)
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

fn check_open_intents(state: &dyn Read) -> Result<(), Problem> {
    let mut open = 0;
    for namespace in query::namespaces(state)? {
        let counts = query::phase_counts(state, namespace.id)?.into_iter();
        let counts = counts.filter(|(phase, _)| OPEN_PHASES.contains(phase));
        open += counts.map(|(_, count)| count).sum::<u64>();
    }
    if open <= OPEN_INTENTS_MAX {
        return Ok(());
    }
    let message = format!(
        "this cluster has {open} open intents, and can take over again with at most \
         {OPEN_INTENTS_MAX}; stop it, and recover from one of its nodes with \
         `qgate cluster force-new`"
    );
    Err(Problem::new(ErrorCode::TakeOverRefused, message))
}
