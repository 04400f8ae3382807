//! Backups of the state of a running node, in its configured directory.
//!
//! Invariant: one at a time, and none of a state that differs from the majority's.

use cluster_log::{Backup, ChangeError};
use types::LogIndex;

use crate::membership::members::refused;
use crate::shared::Core;

/// Writes one. It continues, and is completed, even if nobody waits for it any more.
pub(crate) async fn back_up(core: &Core) -> Result<Backup, ChangeError> {
    let Some(to) = core.config.backup_dir.clone() else {
        return Err(refused(
            "no backup directory is configured; set `backup_dir` in this node's configuration",
        ));
    };
    if !core.is_in_service() {
        return Err(refused("the state of this node cannot be trusted; ask another one"));
    }
    let Ok(one) = core.backing_up.clone().try_lock_owned() else {
        return Err(refused("this node is already writing a backup; wait until it is complete"));
    };
    if core.state.unerased().is_some() {
        tracing::warn!(
            "this backup can contain redacted or unencrypted data that the node has not erased \
             from its files yet; make another one when gate_erasure_pending_seconds is 0"
        );
    }
    let state = core.state.clone();
    let written = platform::blocking(move || {
        let _one = one;
        state.back_up(&to)
    });
    let made = written.await.map_err(|error| refused(error.to_string()))?;
    let store::state::Backup { dir, manifest, .. } =
        made.map_err(|error| refused(error.to_string()))?;
    tracing::info!(path = %dir.display(), index = manifest.index, "backup complete");
    Ok(Backup {
        path: dir,
        index: LogIndex(manifest.index),
        state_hash: manifest.state_hash,
        tree_size: manifest.tree_size,
        tree_root: manifest.tree_root,
        head: manifest.head,
    })
}
