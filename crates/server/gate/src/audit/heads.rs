//! Signed heads of the audit tree for witnesses, and their cosignatures.

use ledger::forms::audit::{CheckpointRow, CosignedRow, Note, ProofError};
use ledger::forms::{Command, Fault};
use ledger::query;
use types::NamespaceId;

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::CommandReply;

/// The newest signed head.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewestHead {
    /// The stored form.
    pub row: CheckpointRow,
    /// The public form that anybody can verify.
    pub note: Note,
}

impl Gate {
    /// The newest signed head; `None` before the first, and while this node is not the leader.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn newest_head(&self) -> Result<Option<NewestHead>, GateError> {
        if !self.leads() {
            return Ok(None);
        }
        let (found, _) = self.look(|state, _| {
            let Some(row) = query::checkpoint(state)? else { return Ok(None) };
            let cluster = query::cluster(state)?;
            Ok(cluster.map(|cluster| NewestHead { note: row.note(&cluster), row }))
        })?;
        Ok(found)
    }

    /// The consistency proof between two sizes of the audit tree.
    ///
    /// # Errors
    /// [`GateError::Archive`], and [`GateError::Fault`], also for sizes that it has not reached.
    pub async fn consistency_proof(&self, old: u64, new: u64) -> Result<Vec<[u8; 32]>, GateError> {
        let read = self.read_local(|state, _| Ok(query::consistency_proof(state, old, new)));
        let (proof, _) = read.await?;
        proof.map_err(|error| match error {
            ProofError::Nodes(fault) => self.without_tree(fault),
            other => Fault(other.to_string()).into(),
        })
    }

    /// Stores the cosignatures of a head. Repeated calls have no further effect.
    ///
    /// # Errors
    /// [`GateError`]: it is unknown whether they were stored.
    pub async fn keep_cosigned(&self, row: CosignedRow) -> Result<CommandReply, GateError> {
        self.without_key(NamespaceId::CLUSTER, Command::KeepCosigned(Box::new(row))).await
    }
}
