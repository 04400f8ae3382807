//! A new admin for a cluster whose admin keys are lost.
//!
//! Invariant: no route calls this. The node does, for someone who has access to its files.

use ledger::forms::cluster::FirstKey;
use ledger::forms::{Command, Reply};
use types::{AgentId, Digest, Feature, KeyId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;

/// Why no admin was created, or why that is unknown.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// The cluster has this feature level, and the caller has not agreed to raise it.
    #[error(
        "this needs feature level {needed}, and the cluster has {0}; upgrade every node and add \
         --raise-level, which cannot be undone",
        needed = Feature::AdminRecovery.level()
    )]
    LevelTooLow(u32),
    /// The ledger refused the command, or the level cannot be raised.
    #[error("{0}")]
    Refused(String),
    /// The command has no answer.
    #[error(transparent)]
    Gate(#[from] GateError),
}

impl Gate {
    /// Creates an admin of the namespace `default`, whose API key has this hash.
    ///
    /// # Errors
    /// [`RecoveryError`].
    pub async fn recover_admin(
        &self,
        name: String,
        key_hash: Digest,
        may_raise_level: bool,
    ) -> Result<AgentId, RecoveryError> {
        let level = self.level_for(Feature::AdminRecovery.level()).await?;
        // Below its level, the ledger raises the level together with the recovery.
        if !Feature::AdminRecovery.is_on_at(level) {
            if !may_raise_level {
                return Err(RecoveryError::LevelTooLow(level));
            }
            let needed = Some(Feature::AdminRecovery.level());
            self.level_to_raise_to(needed, level).map_err(RecoveryError::Refused)?;
        }
        let (agent, key) = (AgentId(self.ids.next()), KeyId(self.ids.next()));
        let command = Command::RecoverAdmin(self.node(), FirstKey { agent, name, key, key_hash });
        match self.without_key(NamespaceId::DEFAULT, command).await?.reply {
            Reply::Agent(admin) => Ok(admin.id),
            Reply::Refused(refusal) => Err(RecoveryError::Refused(refusal.to_string())),
            _ => Err(RecoveryError::Refused("the key or its id is in use; try again".into())),
        }
    }
}
