//! What the leader's jobs share during one term, and how they commit a segment.
//!
//! Invariant: an upload is deleted only if it was never proposed, or if another command has won
//! its step. No listing decides that, since an unknown object may belong to a copy of the cluster.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use failpoints::Bug;
use gate::GateError;
use ledger::forms::archive::{Object, ObjectRef};
use ledger::query;
use ledger::query::archive::Draft;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;
use types::Digest;

use crate::error::{ArchiveError, blocking};
use crate::folder::Folder;
use crate::node::{Node, look};
use crate::object::{download, encrypt};

/// Uploads also succeed in a bucket that was emptied or replaced, so it is checked this often.
const CONFIRM_EVERY: Duration = Duration::from_secs(60);

/// Further failed uploads of one step are not remembered.
const ATTEMPTS_MAX: usize = 1_000;

pub(crate) struct Leader<'n> {
    pub(crate) node: &'n Node,
    pub(crate) cluster_id: String,
    pub(crate) folder: Folder,
    /// How long a segment that is not full waits for more.
    pub(crate) patience: Duration,
    attempts: Mutex<Attempts>,
    confirmed_at: Mutex<Option<Instant>>,
}

/// The objects that this leader has uploaded for one step.
#[derive(Default)]
pub(crate) struct Attempts {
    step: u64,
    names: Vec<String>,
}

/// The right to prepare and commit the next step. The jobs get it in turn.
pub(crate) type Turn<'l> = MutexGuard<'l, Attempts>;

impl<'n> Leader<'n> {
    /// `None` until the cluster exists.
    pub(crate) fn new(node: &'n Node, patience: Duration) -> Result<Option<Self>, ArchiveError> {
        let cluster = look(&node.gate, |state| query::cluster(state))?;
        Ok(cluster.map(|cluster| Self {
            node,
            folder: Folder::new(&cluster),
            cluster_id: cluster.id,
            patience,
            attempts: Mutex::default(),
            confirmed_at: Mutex::default(),
        }))
    }

    pub(crate) async fn turn(&self) -> Turn<'_> {
        self.attempts.lock().await
    }

    /// Keeps a node with other settings from splitting the archive over two places.
    pub(crate) async fn confirm_bucket(&self) -> Result<(), ArchiveError> {
        let mut confirmed_at = self.confirmed_at.lock().await;
        if confirmed_at.is_none_or(|at| at.elapsed() >= CONFIRM_EVERY) {
            *confirmed_at = self.node.check_bucket().await?.then(Instant::now);
        }
        Ok(())
    }

    /// Separates an error of one segment, which is returned as a value, from those that would also
    /// stop the work on all others.
    pub(crate) async fn isolate(
        &self,
        result: Result<(), ArchiveError>,
    ) -> Result<Option<ArchiveError>, ArchiveError> {
        match result {
            Ok(()) => Ok(None),
            Err(error @ ArchiveError::Outdated) => Ok(Some(error)),
            Err(error @ ArchiveError::Gate(GateError::Archive(_))) => {
                self.node.check_bucket().await.map(|_| Some(error))
            }
            Err(error) => Err(error),
        }
    }

    /// Uploads the draft's object and proposes its command. `step` is from the draft's own view.
    pub(crate) async fn commit(
        &self,
        mut turn: Turn<'_>,
        step: u64,
        mut draft: Draft,
    ) -> Result<(), ArchiveError> {
        if turn.step != step {
            // One of those uploads may have been committed without an answer.
            *turn = Attempts { step, names: Vec::new() };
        }
        let stored = match draft.object.take() {
            Some(content) => Some(self.store(&mut turn, content).await?),
            None => None,
        };
        let winner = stored.as_ref().map(|object| object.name.clone());
        if !self.node.gate.archive(draft.command(stored)).await? {
            return Err(ArchiveError::Outdated);
        }
        let mut losers = std::mem::take(&mut turn.names);
        drop(turn);
        losers.retain(|name| Some(name) != winner.as_ref());
        self.discard(losers).await;
        Ok(())
    }

    async fn store(
        &self,
        attempts: &mut Attempts,
        content: Object,
    ) -> Result<ObjectRef, ArchiveError> {
        self.confirm_bucket().await?;
        let is_audit = matches!(content, Object::Audit { .. });
        let key: [u8; 32] = cluster_keys::random();
        let (hash, stored, audit) = blocking(move || {
            let stored = encrypt(&key, &content);
            (Digest::of(&stored), stored, is_audit.then_some(content))
        })
        .await?;
        let kind = if is_audit { "audit" } else { "intents" };
        let name = self.folder.segment(kind, attempts.step, &hash);
        if attempts.names.len() < ATTEMPTS_MAX {
            attempts.names.push(name.clone());
        }
        let object = ObjectRef { name, hash, bytes: stored.len() as u64, key };
        self.upload(&object, stored).await?;
        // The next moves and exports read these leaves.
        if let Some(content) = audit {
            self.node.source.insert(hash, Arc::new(content));
        }
        Ok(object)
    }

    async fn upload(&self, object: &ObjectRef, stored: Bytes) -> Result<(), ArchiveError> {
        let created = self.node.bucket().create(&object.name, stored).await;
        if Bug::ArchiveSkipsReadBack.is_planted() {
            return Ok(());
        }
        created?;
        let read_back = download(self.node.bucket(), object).await.map(drop);
        if read_back.is_err() {
            // Otherwise, retries would fill a bucket that accepts writes and refuses reads.
            self.discard(vec![object.name.clone()]).await;
        }
        read_back
    }

    async fn discard(&self, names: Vec<String>) {
        if !names.is_empty()
            && let Err(error) = self.node.bucket().delete(names).await
        {
            tracing::debug!(%error, "an unused upload stays in the archive");
        }
    }
}
