//! Checks segments by their names, which is all that the ledger keeps of a replaced segment.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bucket::{Bucket, BucketError};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::time::timeout;
use types::Digest;

use crate::error::{ArchiveError, blocking};
use crate::folder::is_named_after;

const DOWNLOADS_AT_ONCE: usize = 8;

/// A restored cluster can serve without its archive, so a restore does not wait long for it.
const LIST_WITHIN: Duration = Duration::from_secs(15);

/// Downloads segments, and returns a line for each one that is missing or changed.
///
/// # Errors
/// If the bucket fails.
pub async fn find_damaged(
    bucket: &dyn Bucket,
    names: &[String],
) -> Result<Vec<String>, ArchiveError> {
    let checks = stream::iter(names).map(|name| damage(bucket, name));
    let found: Vec<_> = checks.buffered(DOWNLOADS_AT_ONCE).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

/// The segments that the bucket does not list. It downloads nothing.
///
/// # Errors
/// If the bucket fails or does not answer.
pub async fn find_missing(
    bucket: &dyn Bucket,
    names: &[String],
) -> Result<Vec<String>, ArchiveError> {
    let mut folders: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
    for name in names {
        let folder = name.rsplit_once('/').map_or("", |(folder, _)| folder);
        folders.entry(folder).or_default().push(name);
    }
    let mut missing = Vec::new();
    for (folder, needed) in folders {
        let listing = timeout(LIST_WITHIN, bucket.list(folder).try_collect::<BTreeSet<_>>()).await;
        let stored = listing.map_err(|_| BucketError("no answer in time".into()))??;
        missing.extend(needed.into_iter().filter(|name| !stored.contains(*name)).cloned());
    }
    Ok(missing)
}

async fn damage(bucket: &dyn Bucket, name: &str) -> Result<Option<String>, ArchiveError> {
    let Some(stored) = bucket.get(name).await? else {
        return Ok(Some(format!("{name} is missing")));
    };
    let hash = blocking(move || Digest::of(&stored)).await?;
    Ok((!is_named_after(name, &hash)).then(|| format!("{name} has been changed")))
}
