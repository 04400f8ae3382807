//! The archive's commands, and the recall of intents that other commands name.
//!
//! The ledger never reads the archive, so it refuses an archived intent as unknown. The gate then
//! brings the intent back through the log, and sends the command again.

use std::sync::Arc;

use cluster_keys::random;
use cluster_log::Warning;
use ledger::decide;
use ledger::forms::archive::{ArchiveCommand, Object};
use ledger::forms::{Command, Envelope, Fault, Refusal, Reply, encode_command};
use ledger::query::{self, Read, archive};
use types::{ExecutionId, IntentId, KeyId, NamespaceId};

use crate::archive::fetch::{ArchiveSource, Fetches, RECALL_TRIES_MAX, overtaken};
use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::CommandReply;
use crate::read::Freshness;

impl Gate {
    /// Sets where this node reads the archive. Only the first call has an effect.
    pub fn set_archive(&self, source: Arc<dyn ArchiveSource>) {
        _ = self.archive.source.set(source);
    }

    /// Records why this node fails to read or maintain the archive, if it does.
    pub fn set_archive_failure(&self, failure: Option<String>) {
        *self.archive.failure.lock() = failure;
    }

    /// What is wrong with the archive on this node, if anything.
    #[must_use]
    pub fn archive_warning(&self) -> Option<Warning> {
        let is_unconfigured = self.archive.source.get().is_none()
            && self.sealed_leaves().is_ok_and(|leaves| leaves > 0);
        let (code, message) = if is_unconfigured {
            ("archive_unconfigured", GateError::ArchiveUnconfigured.to_string())
        } else {
            ("archive_failing", self.archive.failure.lock().clone()?)
        };
        Some(Warning { code, is_only_advice: false, node: Some(self.log().status().node), message })
    }

    /// Sends a command of the archive. Returns false if it was outdated, and so had no effect.
    ///
    /// # Errors
    /// [`GateError::Log`], after which it may or may not have been applied.
    pub async fn archive(&self, command: ArchiveCommand) -> Result<bool, GateError> {
        let envelope = Envelope {
            request: random(),
            credential: None,
            namespace: NamespaceId::CLUSTER,
            request_key: None,
            command: Command::Archive(Box::new(command)),
        };
        let answer = self.answer(self.queue(&envelope, || encode_command(&envelope))).await?;
        Ok(answer.reply == Reply::Done)
    }

    /// Makes archived intents live again. It skips those that are live or do not exist.
    ///
    /// # Errors
    /// [`GateError::Archive`] and [`GateError::Log`].
    pub async fn recall(&self, namespace: NamespaceId, ids: &[IntentId]) -> Result<(), GateError> {
        'tries: for _ in 0..RECALL_TRIES_MAX {
            for command in self.recall_commands(namespace, ids).await? {
                if !self.archive(command).await? {
                    continue 'tries;
                }
            }
            return Ok(());
        }
        Err(overtaken())
    }

    /// Recalls what a command was refused for not knowing. Returns whether to send it again.
    ///
    /// The caller's access to an intent, and an order's token, must have been checked before.
    pub(crate) async fn recall_unknown(
        &self,
        namespace: NamespaceId,
        key: Option<KeyId>,
        answer: &CommandReply,
    ) -> Result<bool, GateError> {
        let Reply::Refused(refusal) = &answer.reply else { return Ok(false) };
        let order = if let Refusal::UnknownExecution { id } = refusal { Some(*id) } else { None };
        let unknown = unknown_intents(refusal);
        if (unknown.is_empty() && order.is_none()) || self.sealed_leaves()? == 0 {
            return Ok(false);
        }
        let read = self.read(Freshness::including(answer.index), |state, _| {
            let reported = order.map(|id| intent_of_order(state, id, key)).transpose()?.flatten();
            let namespace = reported.map_or(namespace, |(namespace, _)| namespace);
            let mut ids = Vec::new();
            for id in unknown.iter().copied().chain(reported.map(|(_, id)| id)) {
                // This includes an intent that another request has just recalled.
                if archive::intent_segment(state, namespace, id)?.is_some()
                    && query::head(state, namespace, id)?.is_some()
                {
                    ids.push(id);
                }
            }
            Ok((namespace, ids))
        });
        let ((namespace, ids), _) = read.await?;
        self.recall(namespace, &ids).await?;
        Ok(!ids.is_empty())
    }

    /// How many audit leaves the archive has.
    pub(crate) fn sealed_leaves(&self) -> Result<u64, GateError> {
        Ok(self.look(|state, _| Ok(archive::state(state)?.sealed_to))?.0)
    }

    async fn recall_commands(
        &self,
        namespace: NamespaceId,
        ids: &[IntentId],
    ) -> Result<Vec<ArchiveCommand>, GateError> {
        let mut fetches = Fetches::default();
        loop {
            let mut missed = Vec::new();
            let found = self.look(|state, _| {
                Ok(decide::recalls(state, namespace, ids, |segment, id| {
                    let Some(object) = &segment.object else { return Ok(None) };
                    let fetched = fetches.objects.get(&object.hash).map(Arc::as_ref);
                    let Some(Object::Intents { bundles, .. }) = fetched else {
                        missed.push(object.clone());
                        return Err(Fault("a segment has not been fetched".into()));
                    };
                    Ok(bundles.iter().find(|bundle| bundle.intent == id).cloned())
                })?)
            });
            if missed.is_empty() {
                return Ok(found?.0);
            }
            self.archive.fetch(&mut fetches, missed).await?;
        }
    }
}

fn unknown_intents(refusal: &Refusal) -> Vec<IntentId> {
    match refusal {
        Refusal::UnknownIntent { id } => vec![*id],
        Refusal::SelectionChanged(all) => {
            all.iter().flat_map(|(_, refusal)| unknown_intents(refusal)).collect()
        }
        _ => Vec::new(),
    }
}

/// The intent of an order, unless this key may not report on it.
fn intent_of_order(
    state: &dyn Read,
    id: ExecutionId,
    key: Option<KeyId>,
) -> Result<Option<(NamespaceId, IntentId)>, Fault> {
    let Some((namespace, order)) = query::find_order(state, id)? else { return Ok(None) };
    if let Some(key) = key {
        let key = query::key(state, key)?.filter(|key| key.namespace == namespace);
        let agent = key.map(|key| query::agent(state, namespace, key.agent)).transpose()?.flatten();
        let head = query::head(state, namespace, order.intent)?;
        if !agent.zip(head).is_some_and(|(agent, head)| order.belongs_to(&agent, &head)) {
            return Ok(None);
        }
    }
    Ok(Some((namespace, order.intent)))
}
