//! Rehearses a restore from a bucket in a scratch directory, and verifies the restored audit log.

use ledger::forms::cluster::CopyOf;
use ledger::query::{self, Read, TreeFault, archive};
use types::{LogTime, NodeId};

use crate::backup::read::{BucketSource, ReadProgress};
use crate::config::Config;
use crate::membership::restore::{RestoreError, RestoreReason, Restored, begun};
use crate::raft::apply::ApplyError;

const LEAVES_AT_ONCE: u64 = 4_096;

/// Restores into the empty data directory of `config`, as a node whose id is unused. Also
/// returns the time of the backup's last upload.
///
/// # Errors
/// [`RestoreError`]. The caller deletes the directory in any case.
pub async fn rehearse_restore(
    mut config: Config,
    from: &BucketSource<'_>,
) -> Result<(Restored, LogTime), RestoreError> {
    let (state, last_upload) = from.state(&config.data_dir, &config.master_key()).await?;
    state.with_view(|view, _| verify_leaves(view, from))??;
    let is_used = |node| state.with_view(|view, _| query::node(view, node));
    config.node = NodeId(1);
    while is_used(config.node)?.map_err(ApplyError::Fault)?.is_some() {
        config.node.0 += 1;
    }
    let mut words = RestoreReason::default();
    words.options.is_rehearsal = true;
    Ok((begun(&config, state, CopyOf::Backup, &words)?, last_upload))
}

/// The earlier leaves are in the archive, whose segments were verified when they were sealed.
fn verify_leaves(state: &dyn Read, source: &BucketSource<'_>) -> Result<(), TreeFault> {
    let (first, size) = (archive::state(state)?.sealed_to, query::tree_size(state)?);
    let mut from = first;
    while from < size {
        let to = size.min(from + LEAVES_AT_ONCE);
        query::tree_leaves(state, from, to)?;
        let (done, total) = (to - first, size - first);
        (source.report)(ReadProgress::Step { stage: "verifying the audit log", done, total });
        from = to;
    }
    Ok(())
}
