//! Small objects by which clusters on one bucket learn that they share segments.
//!
//! A restored cluster says in its own folder how many steps it has inherited, so deleting that
//! folder ends its claim. A cluster on copied disks has no folder of its own. It is noticed because
//! each cluster names its newest audit segment, which the other one does not know.

use bytes::Bytes;
use futures::TryStreamExt as _;
use gate::Freshness;
use ledger::query::{self, archive};

use crate::error::ArchiveError;
use crate::folder::Folder;
use crate::leader::Leader;
use crate::node::{look, newest_seal};

/// Brings this cluster's markers up to date. `marked` is the end of the last marked audit segment.
pub(crate) async fn update(leader: &Leader<'_>, marked: &mut u64) -> Result<(), ArchiveError> {
    let newest = look(&leader.node.gate, newest_seal)?;
    let Some(newest) = newest.filter(|newest| newest.end > *marked) else { return Ok(()) };
    leader.confirm_bucket().await?;
    if *marked == 0 {
        claim_inheritance(leader).await?;
    }
    let bucket = leader.node.bucket();
    bucket.create(&leader.folder.seal_marker(&newest), Bytes::new()).await?;
    let mut older = own_seal_markers(leader).await?;
    older.retain(|name| leader.folder.number_in(name).is_some_and(|leaf| leaf < newest.from));
    if !older.is_empty() {
        bucket.delete(older).await?;
    }
    *marked = newest.end;
    Ok(())
}

/// The first step whose object no other cluster can need.
pub(crate) async fn first_unshared_step(leader: &Leader<'_>) -> Result<u64, ArchiveError> {
    leader.confirm_bucket().await?;
    own_seal_markers(leader).await?;
    let (bucket, mut first) = (leader.node.bucket(), 0);
    for name in bucket.folders().await? {
        if let Some(other) = Folder::parse(name).filter(|folder| *folder != leader.folder)
            && let Some(claim) = bucket.get(&other.restore_marker(&leader.cluster_id)).await?
        {
            first = String::from_utf8_lossy(&claim).parse().unwrap_or(u64::MAX).max(first);
        }
    }
    Ok(first)
}

/// The first marker stays. If it is written late, it claims more than is needed, but never less.
async fn claim_inheritance(leader: &Leader<'_>) -> Result<(), ArchiveError> {
    let (step, ancestors) = look(&leader.node.gate, |state| {
        Ok((archive::state(state)?.step, query::ancestors(state)?))
    })?;
    for ancestor in ancestors {
        let name = leader.folder.restore_marker(&ancestor);
        leader.node.bucket().create(&name, step.to_string().into()).await?;
    }
    Ok(())
}

/// Lists the markers of audit segments, and fails if one is not from this cluster's history.
async fn own_seal_markers(leader: &Leader<'_>) -> Result<Vec<String>, ArchiveError> {
    let (folder, gate) = (&leader.folder, &leader.node.gate);
    let names: Vec<String> =
        leader.node.bucket().list(&folder.seal_markers()).try_collect().await?;
    // A deposed leader must not mistake its successor for a copy.
    gate.read(Freshness::default(), |_, _| Ok(())).await?;
    for name in &names {
        let Some(leaf) = folder.number_in(name) else { continue };
        let segment = look(gate, |state| archive::audit_segment(state, leaf))?;
        if segment.is_none_or(|segment| folder.seal_marker(&segment) != *name) {
            return Err(ArchiveError::SharedFolder(name.clone()));
        }
    }
    Ok(names)
}
