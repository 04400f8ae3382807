//! The task with which every node checks the bucket for a cluster that has replaced its own.
//!
//! Promise: only a cluster that returns from an outage waits for the bucket, and for more than a
//! few seconds only if it has had a backup there. Invariant: a failed check never ends what a
//! successful one has found.

use std::sync::Arc;
use std::time::Duration;

use cluster_log::{Consistency, Reach};
use futures::{StreamExt as _, stream};
use ledger::forms::cluster::{RecordSuccessor, Successor};
use ledger::forms::{Command, Envelope, Fault};
use ledger::query::{self, ClusterMode, Read};
use tokio::time::{Instant, sleep, timeout};
use types::codec::encode;
use types::levels::OLDEST_SERVING_LEVEL;
use types::{LogIndex, NamespaceId, Salt};

use crate::backup::error::BackupError;
use crate::backup::folder::Folder;
use crate::backup::histories::History;
use crate::backup::marker;
use crate::backup::mode::{BUCKET_WAIT_MAX, Finding};
use crate::backup::settings::BackupSettings;
use crate::reads;
use crate::shared::Core;

/// The number of intervals between uploads from one check to the next.
const CHECK_INTERVALS: u32 = 5;

/// A slow check continues after the cluster has stopped waiting for it, but not for longer.
const CHECK_WITHIN: Duration = Duration::from_secs(60);

/// The bucket may return from the same outage a moment after the nodes.
const RETRY_SOON: Duration = Duration::from_millis(500);

const POLL_EVERY: Duration = Duration::from_millis(100);
const POLL_SOON: Duration = Duration::from_millis(10);

const FOLDERS_AT_ONCE: usize = 8;

/// No segment of a folder with another data key can be read, so only the newest are tried.
const SEGMENTS_TRIED_MAX: usize = 3;

const MISSING: &str = "it has no backup of this cluster any more";

/// Runs until it is aborted.
pub(crate) async fn run(core: Arc<Core>, settings: BackupSettings) {
    let checks = async {
        loop {
            catch_up(&core).await;
            let expects_backup = marker::is_set(&core, &settings);
            core.backup.succession.lock().begin_checks(expects_backup);
            tokio::select! {
                biased;
                () = until_outage(&core, &settings) => {}
                () = check_regularly(&core, &settings) => {}
            }
        }
    };
    tokio::join!(checks, follow_mode(&core));
}

/// Waits for a leader and its entries: a node that has crashed lacks even some of its own.
async fn catch_up(core: &Arc<Core>) {
    while core.leader().is_none()
        || reads::read_point(core, Consistency::Linearizable, LogIndex(0)).await.is_err()
    {
        sleep(POLL_SOON).await;
    }
}

/// Waits for the first check, and then keeps it valid while there is a leader.
async fn until_outage(core: &Core, settings: &BackupSettings) {
    let began = Instant::now();
    while !core.has_checked() && began.elapsed() < BUCKET_WAIT_MAX {
        sleep(POLL_SOON).await;
    }
    if !core.has_checked() {
        if core.backup.succession.lock().finding == Finding::Nothing {
            publish(core, Finding::Unknown("the backup's bucket does not answer".into()));
        }
        while core.awaits_backup() && marker::is_set(core, settings) {
            sleep(POLL_EVERY).await;
        }
        core.note_successor_check(core.config.time.read());
    }
    core.backup.succession.lock().expects_backup = false;
    loop {
        // It is read first, so that a pause of the process cannot be counted as contact.
        let now = core.config.time.read();
        if !core.has_checked() {
            return;
        }
        if core.leader().is_some() {
            core.note_successor_check(now);
        }
        sleep(POLL_EVERY).await;
    }
}

async fn check_regularly(core: &Core, settings: &BackupSettings) {
    let mut is_first = true;
    loop {
        let began = core.config.time.read();
        let checked = timeout(CHECK_WITHIN, check(core, settings)).await;
        let checked = checked.unwrap_or_else(|_| Err(BackupError::other("it does not answer")));
        let pause = match checked {
            Ok(finding) => {
                core.backup.succession.lock().expects_backup = false;
                publish(core, finding);
                if std::mem::take(&mut is_first) {
                    core.note_successor_check(began);
                }
                settings.upload_every * CHECK_INTERVALS
            }
            Err(error) => {
                let why = format!("the backup's bucket cannot be read: {error}");
                publish(core, Finding::Unknown(why));
                if core.has_checked() { settings.upload_every } else { RETRY_SOON }
            }
        };
        sleep(pause).await;
    }
}

async fn check(core: &Core, settings: &BackupSettings) -> Result<Finding, BackupError> {
    let read = |view: &dyn Read, _| -> Result<_, Fault> {
        Ok((query::cluster_mode(view)?, query::cluster(view)?, query::ancestors(view)?))
    };
    let (mode, own, ancestors) = core.state.with_view(read)?.map_err(BackupError::other)?;
    let (Some(ClusterMode::Production | ClusterMode::Replaced), Some(own)) = (mode, own) else {
        return Ok(Finding::Nothing);
    };
    let mut folders = Folder::all(&settings.bucket, &core.config.master_key()).await?;
    let listed = folders.len();
    folders.retain(|folder| (&folder.cluster_id, folder.created_at) != (&own.id, own.created_at));
    let has_own = folders.len() < listed;
    let mut failure = match (has_own, core.awaits_backup()) {
        // A directory that is not mounted looks like an empty bucket.
        (false, true) => Some(BackupError::other(MISSING)),
        (true, false) => marker::set(core, settings).err(),
        (false, false) | (true, true) => None,
    };
    let newest_record = |folder| History::from_newest(folder, SEGMENTS_TRIED_MAX);
    let reads = stream::iter(folders).map(newest_record).buffered(FOLDERS_AT_ONCE).boxed();
    let mut others = Vec::new();
    for read in reads.collect::<Vec<_>>().await {
        match read {
            Ok(other) => others.push(other),
            Err(error) => failure = Some(error),
        }
    }
    let successors = others.iter().filter(|other| other.succeeds(&own, &ancestors));
    let stops = |other: &History| !other.catalog.take_overs().is_empty();
    let newest = successors.max_by_key(|other| (stops(other), other.began(None)));
    let is_unreadable = |other: &&History| {
        other.last > 0 && other.catalog.number == 0 && other.folder.created_at > own.created_at
    };
    Ok(match (newest, failure) {
        (Some(other), _) if stops(other) => {
            let cluster_id = other.folder.cluster_id.clone();
            Finding::Successor(Successor { cluster_id, since: other.began(None) })
        }
        (_, Some(error)) => return Err(error),
        (Some(other), None) => Finding::OlderRecord(other.folder.name()),
        (None, None) => others.iter().find(is_unreadable).map_or(Finding::Nothing, |other| {
            let name = other.folder.name();
            Finding::Unknown(format!(
                "the backup folder {name} is damaged, or has another data key"
            ))
        }),
    })
}

/// Keeps the result of a check, and logs a new kind of doubt.
fn publish(core: &Core, finding: Finding) {
    let is_doubt = matches!(finding, Finding::OlderRecord(_) | Finding::Unknown(_));
    let is_replaced = core.cluster_mode() == Some(ClusterMode::Replaced);
    if is_replaced && matches!(finding, Finding::Unknown(_)) {
        return;
    }
    let kind = std::mem::discriminant(&finding);
    let before = std::mem::replace(&mut core.backup.succession.lock().finding, finding);
    if is_doubt
        && kind != std::mem::discriminant(&before)
        && let Some(warning) = core.successor_warning()
    {
        tracing::warn!("{}", warning.message);
    }
}

/// Records a successor in the ledger. After a return, holds the senders back for its upload.
async fn follow_mode(core: &Core) {
    loop {
        let is_replaced = core.cluster_mode() == Some(ClusterMode::Replaced);
        let was_replaced = core.backup.succession.lock().awaits_upload;
        if is_replaced {
            core.backup.succession.lock().awaits_upload = true;
            if !was_replaced && let Some(warning) = core.successor_warning() {
                tracing::error!("{}", warning.message);
            }
            record(core).await;
        } else if was_replaced {
            // Otherwise, the next restore could pass over a cluster that has already written.
            let applied = core.listeners.progress.borrow().index.0;
            core.wait_for_upload(applied).await;
            core.backup.succession.lock().awaits_upload = false;
            tracing::info!("this cluster is in production again");
        }
        sleep(POLL_EVERY).await;
    }
}

/// Proposes the successor that was found, unless the ledger has it or cannot record it.
async fn record(core: &Core) {
    let finding = core.backup.succession.lock().finding.clone();
    let Finding::Successor(successor) = finding else { return };
    if core.is_recorded_as_replaced() || core.feature_level() < OLDEST_SERVING_LEVEL {
        return;
    }
    let command = RecordSuccessor { successor, salt: Salt(cluster_keys::random()) };
    let envelope = Envelope {
        request: cluster_keys::random(),
        credential: None,
        namespace: NamespaceId::DEFAULT,
        request_key: None,
        command: Command::RecordSuccessor(Box::new(command)),
    };
    // After a failure, the caller's next round proposes it again.
    if let Ok(answer) = core.queue.push(encode(&envelope), Reach::Cluster) {
        _ = timeout(core.config.propose_wait, answer).await;
    }
}
