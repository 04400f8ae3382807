//! The task that backs the cluster up while this node leads.
//!
//! Invariant: no request waits for it, and it queues nothing. It reads what it lacks from the log.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use crate::backup::chain::{Chain, End};
use crate::backup::error::BackupError;
use crate::backup::settings::BackupSettings;
use crate::backup::{maintain, marker};
use crate::shared::Core;

/// How soon a change of leader is noticed.
const POLL_EVERY: Duration = Duration::from_millis(100);

/// How often a lasting failure is logged.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// Runs until it is aborted.
pub(crate) async fn run(core: Arc<Core>, settings: BackupSettings) {
    loop {
        sleep(POLL_EVERY).await;
        let Some(term) = uploading_term(&core) else { continue };
        let Some(chain) = Chain::new(&core, &settings) else { continue };
        let deposed = async {
            while uploading_term(&core) == Some(term) {
                sleep(POLL_EVERY).await;
            }
        };
        tokio::select! {
            biased;
            () = deposed => {}
            () = upload_log(&chain) => {}
            () = maintain::run(&chain) => {}
        }
        core.backup.is_maintenance_failing.store(false, Ordering::Relaxed);
        core.backup.unexpiring_folders.lock().clear();
    }
}

/// A leader that has lost its majority still uploads, because it may be the last node left.
fn uploading_term(core: &Core) -> Option<u64> {
    let is_fit = core.is_in_service() && core.time.is_known() && !*core.stopping.borrow();
    core.leading_term().filter(|_| is_fit && core.may_upload())
}

async fn upload_log(chain: &Chain) {
    let (mut end, mut marked) = (None, false);
    let mut warned_at: Option<Instant> = None;
    loop {
        let next = Instant::now() + chain.settings.upload_every;
        match round(chain, &mut end, &mut marked).await {
            Ok(()) if warned_at.is_some() => {
                warned_at = None;
                tracing::info!("uploads to the backup work again");
            }
            Err(error) if warned_at.is_none_or(|at| at.elapsed() >= WARN_EVERY) => {
                warned_at = Some(Instant::now());
                tracing::warn!(%error, "cannot upload the log to the backup, retrying");
            }
            _ => {}
        }
        sleep_until(next).await;
    }
}

async fn round(chain: &Chain, end: &mut Option<End>, marked: &mut bool) -> Result<(), BackupError> {
    let known = match end.take() {
        Some(known) => known,
        None => chain.find_end().await?,
    };
    chain.catch_up(end.insert(known)).await?;
    // The checks for a successor keep the file on every node, but an outage may precede the next.
    if !*marked {
        marker::set(&chain.core, &chain.settings)?;
        *marked = true;
    }
    Ok(())
}
