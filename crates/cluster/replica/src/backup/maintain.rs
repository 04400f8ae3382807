//! Takes base backups when they are due, looks for lost objects, and deletes what has expired.
//!
//! Invariant: a base expires only after the newest one and all segments since have been read back.
//! An object of this cluster is deleted only after a stored catalog has dropped it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use types::LogTime;

use crate::backup::base;
use crate::backup::chain::Chain;
use crate::backup::error::BackupError;
use crate::backup::folder::{BASE, Folder, HEAD, LOG};
use crate::backup::histories::{self, History};
use crate::backup::segment::{Base, Catalog, Status};

/// The longest time between two sweeps. One also follows each base backup, each election, and a
/// take-over.
const SWEEP_EVERY: Duration = Duration::from_secs(60 * 60);

/// The number of intervals between uploads from one spot check to the next.
const SPOT_CHECK_INTERVALS: u32 = 15;

/// The longest delay after a failure.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(5 * 60);

const POLL_EVERY: Duration = Duration::from_millis(100);

/// When a sweep ended, and the cluster's status in it.
struct Sweep {
    at: Instant,
    status: Option<Status>,
}

/// Runs until it is dropped.
pub(super) async fn run(chain: &Chain) {
    let (mut last_sweep, mut delay) = (None, Duration::ZERO);
    let mut spot_check = SpotCheck { at: Instant::now(), segment: 0 };
    loop {
        let result = step(chain, &mut last_sweep, &mut spot_check).await;
        chain.core.backup.is_maintenance_failing.store(result.is_err(), Ordering::Relaxed);
        delay = match result {
            Ok(()) => chain.settings.upload_every,
            Err(error) => {
                tracing::warn!(%error, "the maintenance of the backup failed, retrying");
                let longest = RETRY_AFTER_MAX.min(chain.settings.base_every);
                (2 * delay).max(chain.settings.upload_every).min(longest)
            }
        };
        sleep(delay).await;
    }
}

async fn step(
    chain: &Chain,
    last_sweep: &mut Option<Sweep>,
    spot_check: &mut SpotCheck,
) -> Result<(), BackupError> {
    let mut catalog = wait_for(chain, |catalog| catalog.last_index <= chain.applied()).await;
    spot_check.repeat_if_due(chain, &catalog).await?;
    let due = ago(chain, chain.settings.base_every);
    if chain.usable_base(&catalog).is_none_or(|base| base.time <= due) {
        if catalog.current_base().is_none() && !catalog.bases.is_empty() {
            tracing::warn!("the backup has a gap, and is out of date until it has a new base");
        }
        tracing::info!("uploading a base backup");
        let base = base::upload(chain, catalog.number).await?;
        chain.wanted.lock().base = Some(base);
        catalog = wait_for(chain, |catalog| !catalog.accepts(base.segment)).await;
        if catalog.bases.contains(&base) {
            tracing::info!(index = base.index, parts = base.parts, "base backup complete");
        }
        *last_sweep = None;
    }
    let is_recent = |last: &Sweep| last.at.elapsed() < SWEEP_EVERY && last.status == catalog.status;
    if !last_sweep.as_ref().is_some_and(is_recent) {
        sweep(chain, &catalog).await?;
        *last_sweep = Some(Sweep { at: Instant::now(), status: catalog.status });
    }
    Ok(())
}

/// Reads two objects back, because uploads also succeed in a bucket that was emptied or replaced.
struct SpotCheck {
    at: Instant,
    /// The newest segment at that time.
    segment: u64,
}

impl SpotCheck {
    async fn repeat_if_due(&mut self, chain: &Chain, catalog: &Catalog) -> Result<(), BackupError> {
        let is_due = self.at.elapsed() >= chain.settings.upload_every * SPOT_CHECK_INTERVALS;
        let Some(base) = chain.usable_base(catalog).filter(|_| is_due) else { return Ok(()) };
        let (folder, segment) = (&chain.folder, self.segment.max(base.segment + 1));
        *self = Self { at: Instant::now(), segment: catalog.number };
        for name in [folder.part_name(base, 0), folder.object(LOG, segment)] {
            // The uploads report a bucket that does not answer.
            if let Some(error) = folder.read(name).await.err().filter(BackupError::is_damage) {
                chain.wanted.lock().damaged = Some(base.segment);
                return Err(error);
            }
        }
        Ok(())
    }
}

/// Waits until this node has a majority, and a stored catalog that meets a condition.
async fn wait_for(chain: &Chain, is_ready: impl Fn(&Catalog) -> bool) -> Catalog {
    loop {
        let confirmed = chain.confirmed.lock().clone();
        if let Some(catalog) = confirmed
            && is_ready(&catalog)
            && chain.core.hears_majority()
        {
            return catalog;
        }
        sleep(POLL_EVERY).await;
    }
}

fn ago(chain: &Chain, span: Duration) -> LogTime {
    let span_ms = u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
    LogTime(chain.core.now().0.saturating_sub(span_ms))
}

async fn sweep(chain: &Chain, catalog: &Catalog) -> Result<(), BackupError> {
    let folder = &chain.folder;
    let Some(newest) = catalog.current_base() else { return delete_unused(folder, catalog).await };
    // The first call succeeds if the head was lost.
    if folder.create_head(catalog.number).await? && folder.create_head(catalog.number).await? {
        return Err(BackupError::other(
            "the store ignores If-None-Match, so two leaders could overwrite each other's objects; \
             use a store that supports conditional writes",
        ));
    }
    // A wrong date must not expire anything.
    let is_paused = !chain.core.retention_pause().is_zero();
    let cutoff = if is_paused { LogTime(0) } else { ago(chain, chain.settings.retention) };
    let keep_from = catalog.base_at(cutoff).map_or(0, |base| base.segment);
    let is_trimmed = |catalog: &Catalog| catalog.bases.iter().all(|base| base.segment >= keep_from);
    let replaced = sort_out_relatives(chain, catalog, cutoff).await?;
    let expires = !is_trimmed(catalog) || !replaced.is_empty();
    if expires || !is_listed(folder, newest, catalog.number).await? {
        let verified = folder.verify(newest, catalog.number).await;
        if verified.as_ref().is_err_and(BackupError::is_damage) {
            chain.wanted.lock().damaged = Some(newest.segment);
        }
        verified?;
    }
    chain.wanted.lock().keep_from = keep_from;
    delete_unused(folder, &wait_for(chain, is_trimmed).await).await?;
    for History { folder, last, .. } in replaced {
        folder.delete_if(BASE, |_, _| true).await?;
        folder.delete_if(HEAD, |_, _| true).await?;
        // The last segment stays to the end, so that an interrupted deletion is taken up again.
        folder.delete_if(LOG, |number, _| number != last).await?;
        folder.delete_if(LOG, |_, _| true).await?;
        tracing::info!(folder = folder.name(), "deleted the expired backup of a former cluster");
    }
    Ok(())
}

/// Whether all objects exist that a restore from this base up to segment `last` needs.
async fn is_listed(folder: &Folder, base: Base, last: u64) -> Result<bool, BackupError> {
    let (prefix, needed) = (folder.base_prefix(base), base.segment + 1..=last);
    let mut found = 0;
    folder.visit(BASE, |_, name| found += u64::from(name.starts_with(&prefix))).await?;
    folder.visit(LOG, |number, _| found += u64::from(needed.contains(&number))).await?;
    Ok(found == base.parts + last - base.segment)
}

/// Deletes what neither this catalog nor any later one can refer to.
async fn delete_unused(folder: &Folder, catalog: &Catalog) -> Result<(), BackupError> {
    let kept: Vec<String> = catalog.bases.iter().map(|base| folder.base_prefix(*base)).collect();
    let is_unused = |segment: u64, name: &str| {
        !catalog.accepts(segment) && !kept.iter().any(|prefix| name.starts_with(prefix))
    };
    let oldest = catalog.bases.first().map_or(0, |base| base.segment);
    folder.delete_if(BASE, is_unused).await?;
    folder.delete_if(LOG, |number, _| number <= oldest).await?;
    folder.delete_if(HEAD, |number, _| number < catalog.number).await
}

/// Notes the backups of the same descent that nobody will delete, and returns those that have
/// expired: this cluster has replaced them, and the retention of both has passed since then and
/// since their last upload.
async fn sort_out_relatives(
    chain: &Chain,
    catalog: &Catalog,
    cutoff: LogTime,
) -> Result<Vec<History>, BackupError> {
    if !matches!(catalog.status, Some(Status::Production { .. })) {
        return Ok(Vec::new());
    }
    let folder = chain.folder.clone();
    let own = History { folder, last: catalog.number, catalog: catalog.clone() };
    let all = histories::relatives(&chain.folder, &chain.ancestors).await?;
    let (unexpiring, mut others): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|other| other.is_copy_at(None) || other.is_ambiguous());
    *chain.core.backup.unexpiring_folders.lock() =
        unexpiring.iter().map(|other| other.folder.name()).collect();
    others.retain(|other| {
        let retention = Duration::from_secs(other.catalog.retention_seconds.unwrap_or(0));
        let last_in_use = other.catalog.time.max(own.began(None));
        last_in_use <= cutoff.min(ago(chain, retention))
            && catalog.replaced().contains(&other.folder.name())
            && own.replaces(other, None)
    });
    Ok(others)
}
