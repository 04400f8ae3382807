//! Changes of the cluster's membership: recorded in the ledger, then applied.
//!
//! Promise: every change has a leaf in the audit tree before it happens. Invariant: a change names
//! the desired state, so a retry under the same `Idempotency-Key` is recorded once and applied if
//! it has not been yet.

use std::time::Duration;

use cluster_keys::join_token;
use cluster_log::{Backup, Change, ChangeError};
use ledger::forms::cluster::{ChangeCluster, NewNode};
use ledger::forms::{Command, Reply, RequestKey};
use ledger::query;
use types::limits::{BACKUP_MS_MAX, CLUSTER_CHANGE_MS_MAX};
use types::{LogIndex, LogTime, NodeId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::{Caller, CommandReply};

/// A change that was applied, or that the ledger refused.
#[derive(Debug, Clone)]
pub struct ChangedCluster {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// The last log entry of the change, or that of the refusal.
    pub index: LogIndex,
}

/// The ledger's answer, and the backup if it allowed one.
#[derive(Debug, Clone)]
pub struct NewBackup {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// `None` if it was refused.
    pub backup: Option<Backup>,
}

/// A join token.
#[derive(Debug, Clone)]
pub struct JoinToken {
    /// Show it to the operator who sets up the node, do not store it.
    pub token: String,
    /// When it expires.
    pub expires_at: LogTime,
    /// The cluster that it is valid for.
    pub cluster_id: String,
}

/// The ledger's answer, and the token if it allowed one.
#[derive(Debug, Clone)]
pub struct NewJoinToken {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// `None` if it was refused.
    pub token: Option<JoinToken>,
}

impl Gate {
    /// Records a change of the cluster and applies it.
    ///
    /// # Errors
    /// [`GateError::Change`] if it was not applied, or if that is unknown; refusals of the ledger
    /// are answers.
    pub async fn change_cluster(
        &self,
        caller: &Caller,
        change: Change,
        request_key: Option<RequestKey>,
    ) -> Result<ChangedCluster, GateError> {
        let mut is_made = false;
        let command = match change {
            Change::Promote(node) => ChangeCluster::Promote(node),
            Change::Demote(node) => ChangeCluster::Demote(node),
            Change::Remove(node) => {
                // A removed id cannot be used again, so check first that the node can be removed.
                is_made = self.has_left(node)?;
                if !is_made {
                    self.log.check_removal(node).await?;
                }
                ChangeCluster::Remove(node)
            }
            Change::TransferLeader(node) => ChangeCluster::TransferLeader(node),
        };
        let answer = self.command(caller, request_key, Command::ChangeCluster(command)).await?;
        if is_made || answer.unwrapped().0 != &Reply::Done {
            return Ok(ChangedCluster { index: answer.index, answer });
        }
        let log = self.log.clone();
        let limit = Duration::from_millis(CLUSTER_CHANGE_MS_MAX);
        // In a separate task: the caller may disconnect before it is done.
        let made = tokio::spawn(async move {
            let late = |_| Err(ChangeError::Unknown("it timed out".into()));
            tokio::time::timeout(limit, log.change(change)).await.unwrap_or_else(late)
        });
        let made = made.await.map_err(|error| ChangeError::Unknown(error.to_string()))?;
        let index = made?.max(answer.index);
        Ok(ChangedCluster { answer, index })
    }

    /// Says why a replaced data key might still decrypt new storage keys, and what to do about it.
    #[must_use]
    pub fn unfinished_key_replacement(&self) -> Option<String> {
        let (key, status) = (&self.settings().data_key, self.log().status());
        status.members.iter().find_map(|member| {
            let problem = match &member.seen {
                _ if member.node == status.node => {
                    key.has_next().then_some("still has a data key that is marked `next`")
                }
                Some(seen) => seen.has_other_data_key.then_some("uses another data key"),
                None => key.others().next().map(|_| "does not answer, so its data key is unknown"),
            }?;
            Some(format!(
                "node {} {problem}; a replaced key could then decrypt the new storage keys, so \
                 first run every node with the same data.key, without `next`",
                member.node.0
            ))
        })
    }

    /// Makes every node encrypt its data with new keys, in the background.
    ///
    /// # Errors
    /// [`GateError`]; refusals of the ledger are answers.
    pub async fn rotate_storage_keys(
        &self,
        caller: &Caller,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let command = Command::ChangeCluster(ChangeCluster::RotateStorageKeys);
        self.command(caller, request_key, command).await
    }

    /// Ends the precaution by which a restored cluster holds intents that may repeat lost ones.
    ///
    /// # Errors
    /// [`GateError`]; refusals of the ledger are answers.
    pub async fn end_precaution(
        &self,
        caller: &Caller,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let command = Command::ChangeCluster(ChangeCluster::EndPrecaution);
        self.command(caller, request_key, command).await
    }

    /// Records a backup, and has this node write it. The backup includes that record.
    ///
    /// # Errors
    /// [`GateError::Change`] if it failed, or if that is unknown; refusals of the ledger are
    /// answers.
    pub async fn back_up(
        &self,
        caller: &Caller,
        request_key: Option<RequestKey>,
    ) -> Result<NewBackup, GateError> {
        let command = Command::ChangeCluster(ChangeCluster::BackUp(self.node()));
        let answer = self.command(caller, request_key, command).await?;
        if answer.unwrapped().0 != &Reply::Done {
            return Ok(NewBackup { answer, backup: None });
        }
        let limit = Duration::from_millis(BACKUP_MS_MAX);
        let late = |_| Err(ChangeError::Unknown("the backup timed out".into()));
        let made = tokio::time::timeout(limit, self.log.back_up()).await.unwrap_or_else(late);
        Ok(NewBackup { answer, backup: Some(made?) })
    }

    /// Whether a node was removed already; refuses one that cannot be removed.
    fn has_left(&self, node: NodeId) -> Result<bool, GateError> {
        let members = self.log.status().members;
        let refused = |why: String| Err(ChangeError::Refused(why).into());
        if members.iter().all(|member| member.node != node) {
            let (row, _) = self.look(|state, _| Ok(query::node(state, node)?))?;
            if row.is_some_and(|row| row.removed_at.is_some()) {
                return Ok(true);
            }
            return refused(format!("node {node} is not a member"));
        }
        let mut voters = members.iter().filter(|member| member.voter);
        if voters.all(|voter| voter.node == node) {
            return refused(format!("node {node} is the only voter; promote another one first"));
        }
        Ok(false)
    }

    /// Records that a token is issued, and signs it.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn join_token(
        &self,
        caller: &Caller,
        valid_for: Duration,
        request_key: Option<RequestKey>,
    ) -> Result<NewJoinToken, GateError> {
        let valid_ms = u64::try_from(valid_for.as_millis()).unwrap_or(u64::MAX);
        let command = Command::ChangeCluster(ChangeCluster::IssueJoinToken { valid_ms });
        let answer = self.command(caller, request_key, command).await?;
        let token = match *answer.unwrapped().0 {
            Reply::JoinToken { expires_at } => {
                let cluster_id = self.log.status().cluster_id;
                let key = &self.settings().data_key;
                let token = join_token::sign(key, &cluster_id, expires_at);
                Some(JoinToken { token, expires_at, cluster_id })
            }
            _ => None,
        };
        Ok(NewJoinToken { answer, token })
    }

    /// This node with its incarnation, if it is a member.
    pub(crate) fn own_node(&self) -> Option<NewNode> {
        let members = self.log.status().members;
        let own = members.into_iter().find(|member| member.node == self.node())?;
        Some(NewNode { id: own.node, incarnation: own.incarnation })
    }
}
