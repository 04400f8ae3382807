//! `qgate cluster check-backup`, and what it shares with a restore from a bucket.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bucket::Bucket;
use jiff::Timestamp;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::output::{Column, Output, cell, harmless, note};
use qgate_terminal::recovery::CheckBackupArgs;
use qgate_terminal::runtime::block_on;
use replica::{BackupError, BucketSource, ReadProgress};
use serde_json::{Value, json};
use types::LogTime;

use crate::config::Config;
use crate::config::backup::invalid_bucket;
use crate::keys::data_key;
use crate::serve::outward;

const REPORT_EVERY: Duration = Duration::from_secs(2);

const CHECKED: &[Column<Value>] = &[
    ("folder", |row| cell(&row["folder"])),
    ("oldest state", |row| cell(&row["oldest"])),
    ("no gap since", |row| cell(&row["unbroken_since"])),
    ("last upload", |row| cell(&row["newest"])),
    ("base backups", |row| cell(&row["bases"])),
    ("last entry", |row| cell(&row["last_index"])),
    ("state hash", |row| cell(&row["state_hash"])),
    ("audit leaves", |row| cell(&row["tree_size"])),
    ("audit root", |row| cell(&row["tree_root"])),
];

/// Runs `qgate cluster check-backup`.
pub fn check_backup(output: Output, args: CheckBackupArgs) -> Outcome {
    on_own_runtime(move || check(output, args))
}

async fn check(output: Output, args: CheckBackupArgs) -> Outcome {
    let config = Config::load(&args.config).map_err(Failure::usage)?;
    let bucket = open(&config, args.from.as_deref())?;
    let data_key = data_key::load(&config.data_key_file, false)?;
    let place = args.scratch.unwrap_or_else(std::env::temp_dir);
    let cannot_create = |why: String| {
        Failure::refused(format!("cannot create a scratch directory: {why}"))
            .next("name a directory with free space with --scratch")
    };
    let scratch = tempfile::Builder::new().prefix("qgate-check-").tempdir_in(place);
    let scratch = scratch.map_err(|error| cannot_create(error.to_string()))?;
    let dir = scratch.path().join("data");
    qgate_terminal::files::make_private_dir(&dir)
        .map_err(|error| cannot_create(error.to_string()))?;
    let report = reporter(output);
    let source = BucketSource { bucket, cluster: args.cluster, at: None, report: &report };
    let checked = replica::check_backup(&source, &data_key, &dir).await;
    let checked = checked.map_err(|error| failed(&error))?;
    let body = json!({
        "folder": checked.folder,
        "oldest": time_text(checked.oldest),
        "unbroken_since": time_text(checked.unbroken_since),
        "newest": time_text(checked.newest),
        "bases": checked.bases,
        "last_index": checked.last_index.0,
        "state_hash": checked.state_hash.to_string(),
        "tree_size": checked.tree_size,
        "tree_root": checked.tree_root.to_string(),
    });
    output.fields(&body, &body, CHECKED);
    Ok(Exit::Done)
}

/// The client commands call these commands synchronously, from a thread that has a runtime.
pub(crate) fn on_own_runtime<F: Future<Output = Outcome>>(
    command: impl FnOnce() -> F + Send,
) -> Outcome {
    let joined =
        std::thread::scope(|scope| scope.spawn(|| block_on(1, Box::pin(command()))).join());
    joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Opens the configured bucket, or another URL with the configured endpoint and credentials.
pub(crate) fn open(config: &Config, url: Option<&str>) -> Result<Arc<dyn Bucket>, Failure> {
    if config.backup.is_none() && url.is_none() {
        let failure = Failure::usage("the configuration has no `backup`");
        return Err(failure.next("add that section, or name the backup's URL with --from"));
    }
    let mut settings = config.backup.clone().map(|backup| backup.bucket).unwrap_or_default();
    if let Some(url) = url {
        url.clone_into(&mut settings.url);
    }
    settings.open(&outward(config)?, &config.base).map_err(|why| invalid_bucket(&why))
}

/// Prints progress every few seconds, and at the end of each stage.
pub(crate) fn reporter(output: Output) -> impl Fn(ReadProgress<'_>) {
    let reported_at = Cell::new(Instant::now());
    move |progress| match progress {
        ReadProgress::Step { stage, done, total } => {
            if done == total || reported_at.get().elapsed() >= REPORT_EVERY {
                reported_at.set(Instant::now());
                output.remark(&format!("{stage}: {done} of {total}"));
            }
        }
        ReadProgress::SkippedBase(error) => {
            note(&format!("warning: {error}; starting from an older base backup instead"));
        }
    }
}

pub(crate) fn failed(error: &BackupError) -> Failure {
    let failure = Failure::refused(error.to_string());
    match error {
        BackupError::EndsEarly { at, .. } => failure.next(format!(
            "to give up everything after that point, restore with `--at {}`",
            time_text(*at)
        )),
        BackupError::BeginsLater(oldest) => {
            failure.next(format!("the earliest possible time is `--at {}`", time_text(*oldest)))
        }
        BackupError::SeveralClusters(folders) => {
            let choices = folders.iter().map(|(folder, time)| {
                let time = time.map_or_else(|| "unreadable".to_owned(), time_text);
                format!("`--cluster {}` (last upload: {time})", harmless(folder))
            });
            failure.next(format!("choose {}", choices.collect::<Vec<_>>().join(" or ")))
        }
        BackupError::Missing(_) | BackupError::Changed(_) => failure.next(
            "check that data_key_file has all lines of the cluster's data.key, or recover the \
             object; a running cluster starts a complete backup if you give it another URL",
        ),
        BackupError::NotFound => failure.next("use the URL that the nodes have in backup.bucket"),
        BackupError::Bucket(_) => failure.next("check the endpoint and the key in backup.bucket"),
        _ => failure,
    }
}

pub(crate) fn time_text(time: LogTime) -> String {
    let time = Timestamp::from_millisecond(time.0.cast_signed()).unwrap_or(Timestamp::MAX);
    format!("{time:.3}")
}
