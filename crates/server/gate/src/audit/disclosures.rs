//! Records a read in the audit log before its answer is sent.

use std::time::Duration;

use cluster_log::ProposeError;
use ledger::decide;
use ledger::forms::Command;
use ledger::forms::access::{ChangeAccess, Disclosed, Disclosure};
use tokio::time::timeout;
use types::NamespaceId;
use types::limits::READ_WAIT_MS_MAX;

use crate::errors::GateError;
use crate::handle::Gate;

impl Gate {
    /// Records a disclosure, unless the log has it already.
    ///
    /// # Errors
    /// [`GateError::Log`] if the opening of a restricted intent cannot be recorded, in which case
    /// it must not be shown. Receipts and exports stay available without a quorum, since they are
    /// needed to recover a cluster.
    pub async fn record_disclosure(
        &self,
        namespace: NamespaceId,
        disclosure: Disclosure,
    ) -> Result<(), GateError> {
        let now = self.now();
        let (is_new, _) = self.look(|state, _| {
            Ok(decide::disclosure_has_effect(state, namespace, disclosure, now)?)
        })?;
        if !is_new {
            return Ok(());
        }
        let is_required = matches!(disclosure.what, Disclosed::Intent(_));
        if is_required || self.log.status().leader.is_some() {
            let command = Command::ChangeAccess(Box::new(ChangeAccess::Disclosed(disclosure)));
            let limit = Duration::from_millis(READ_WAIT_MS_MAX);
            // Only a live intent gets the entry in its trail. The log gets it in any case.
            if let Some(id) = disclosure.what.intent() {
                let recalled = timeout(limit, Box::pin(self.recall(namespace, &[id]))).await;
                if !matches!(recalled, Ok(Ok(()))) {
                    tracing::warn!(%id, ?recalled, "the intent's trail will lack a disclosure");
                }
            }
            let recording = Box::pin(self.without_key(namespace, command));
            if let Ok(Ok(_)) = timeout(limit, recording).await {
                return Ok(());
            }
        }
        if is_required {
            return Err(ProposeError::NoLeader.into());
        }
        let (kind, reader) = (disclosure.what.kind(), disclosure.to);
        tracing::warn!(kind, %reader, "a disclosure may be missing from the audit log");
        Ok(())
    }
}
