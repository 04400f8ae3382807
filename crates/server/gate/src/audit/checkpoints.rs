//! Checkpoints: while this node is the leader, it signs the head of the growing audit tree.
//!
//! Promise: new leaves are signed after a second, or as soon as there are a thousand.
//! Invariant: a signed head is applied here, and valid only after every replica has compared it
//! with its own tree.

use std::sync::Arc;
use std::time::Duration;

use failpoints::Bug;
use ledger::forms::audit::{Checkpoint, EndorseKey, KeepCheckpoint, SigningKey, origin};
use ledger::forms::{Command, Refusal, Reply};
use ledger::query;
use tokio::time::Instant;
use types::NamespaceId;
use types::limits::{CHECKPOINT_LEAVES_MAX, CHECKPOINT_MS};

use crate::errors::GateError;
use crate::handle::Gate;

/// The shortest pause between two looks at the tree.
const PAUSE: Duration = Duration::from_millis(100);

/// Signs with this key while this node is the leader, until `stop` resolves.
pub async fn run_checkpoints(gate: Arc<Gate>, key: SigningKey, stop: impl Future<Output = ()>) {
    tokio::pin!(stop);
    let (mut wakeups, mut wait) = (gate.wakeups(PAUSE), Duration::ZERO);
    let mut signs_at = Instant::now();
    loop {
        tokio::select! {
            () = &mut stop => return,
            () = wakeups.after_entry_or(wait) => {}
        }
        if !gate.leads() {
            // A new leader may not know the time yet.
            wait = if gate.leading_term().is_some() { PAUSE } else { Duration::MAX };
            continue;
        }
        let left = signs_at.saturating_duration_since(Instant::now());
        wait = match gate.sign_head(&key, left.is_zero()).await {
            Ok(true) => {
                signs_at = Instant::now() + Duration::from_millis(CHECKPOINT_MS);
                Duration::MAX
            }
            Ok(false) if left.is_zero() => Duration::MAX,
            Ok(false) => left,
            Err(error) => {
                tracing::debug!(%error, "a checkpoint got no reply; retrying");
                PAUSE
            }
        };
    }
}

impl Gate {
    /// Signs the head of the tree as applied here, if one is due.
    async fn sign_head(&self, key: &SigningKey, waited: bool) -> Result<bool, GateError> {
        let (found, _) = self.look(|state, _| {
            let signed = query::checkpoint(state)?.map_or(0, |row| row.size);
            let least = if waited { 1 } else { CHECKPOINT_LEAVES_MAX };
            // Most looks end here.
            if query::tree_size(state)? < signed.saturating_add(least) {
                return Ok(None);
            }
            let (size, root) = query::tree(state)?;
            let Some(cluster) = query::cluster(state)? else { return Ok(None) };
            Ok(Some((size, root, origin(&cluster), query::key_of(state, self.node())?)))
        })?;
        let Some((size, mut root, origin, known)) = found else { return Ok(false) };
        if known.is_none_or(|row| row.public != key.public()) {
            let command = Command::EndorseKey(EndorseKey { public: key.public() });
            let reply = self.without_key(NamespaceId::CLUSTER, command).await?.reply;
            // A removed node is refused; it need not retry at once.
            return Ok(matches!(reply, Reply::Refused(_)));
        }
        if Bug::ForkSigned.is_planted() {
            root.0[0] ^= 1;
        }
        let signature = key.sign(&Checkpoint { origin, size, root: root.0 }.text());
        let command = Command::KeepCheckpoint(Box::new(KeepCheckpoint { size, root, signature }));
        let reply = self.without_key(NamespaceId::CLUSTER, command).await?.reply;
        if let Reply::Refused(refusal @ Refusal::ForeignTree { .. }) = reply {
            self.log().give_up(format!("its audit tree differs from the cluster's: {refusal}"));
        }
        Ok(true)
    }
}
