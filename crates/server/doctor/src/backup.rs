//! Checks that a node can reach the bucket of the continuous backup, and that uploads succeed.

use std::time::Duration;

use cluster_log::Warning;
use tokio::time::{Instant, sleep};

use crate::checks::Checks;
use crate::connections::RESTART;
use crate::node::Context;

const BUCKET: &str = "bucket";
const UPLOADS: &str = "uploads";
const SEE_LOG: &str =
    "see the leader's log, and check that its credentials may write to the bucket";

/// The leader uploads every two seconds, so an older backup has missed several uploads.
const CURRENT_WITHIN: Duration = Duration::from_secs(15);
/// How long a node that has just started may take to learn of an upload.
const UPLOAD_WAIT: Duration = Duration::from_secs(8);
const POLL_EVERY: Duration = Duration::from_millis(100);

pub(crate) async fn examine(context: &Context<'_>, checks: &mut Checks) {
    let log = context.gate.log();
    let Some(bucket) = &context.outbound.backup else {
        let cure = format!("set `backup.bucket` {RESTART}");
        if log.oldest_backup().is_some() {
            let message = "other nodes have uploaded a backup, but it stops while this one leads";
            checks.fail(BUCKET, message, cure);
        } else {
            checks.warn(BUCKET, "there is no continuous backup", cure);
        }
        return;
    };
    checks.plan(&[(BUCKET, true), (UPLOADS, true)]);
    if !context.may_connect(checks) {
        return;
    }
    if let Err(error) = bucket.folders().await {
        let cure = format!("repair the bucket, or correct `backup.bucket` {RESTART}");
        checks.fail(
            BUCKET,
            format!("the bucket cannot be listed: {}", without_times(&error.0)),
            cure,
        );
        return;
    }
    checks.pass(&[BUCKET]);

    let is_current = || {
        let age = log.status().backup.and_then(|backup| backup.age);
        age.is_some_and(|age| age <= CURRENT_WITHIN)
    };
    let deadline = Instant::now() + UPLOAD_WAIT;
    while !is_current() && Instant::now() < deadline {
        sleep(POLL_EVERY).await;
    }
    let warnings = log.status().warnings;
    let has = |code| warnings.iter().any(|warning: &Warning| warning.code == code);
    if has("backup_stale") {
        checks.fail(UPLOADS, "the backup has not been up to date for over a minute", SEE_LOG);
    } else if has("backup_maintenance_failing") {
        let message = "the backup is damaged, or a base backup or an expiry has failed";
        checks.fail(UPLOADS, message, SEE_LOG);
    } else if is_current() {
        checks.pass(&[UPLOADS]);
    } else {
        checks.warn(UPLOADS, "the backup is not up to date", SEE_LOG);
    }
}

/// Drops the duration and the retries from a store's error, which differ between nodes.
fn without_times(error: &str) -> String {
    let parts = error.split_once(" in ").filter(|(_, rest)| rest.starts_with(char::is_numeric));
    match parts.and_then(|(request, rest)| Some((request, rest.split_once(" - ")?.1))) {
        Some((request, cause)) => format!("{request}: {cause}"),
        None => error.to_owned(),
    }
}
