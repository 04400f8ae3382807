//! What the commands share that read a continuous backup: opening it, progress, and errors.

use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bucket::{Bucket, Retries};
use jiff::Timestamp;
use qgate_terminal::failure::{Failure, Outcome};
use qgate_terminal::output::{Output, harmless, note};
use qgate_terminal::runtime::block_on;
use qgate_terminal::shell;
use replica::{BackupError, BackupKind, ListedBackup, ReadProgress};
use types::LogTime;

use crate::config::Config;
use crate::config::backup::invalid_bucket;
use crate::config::egress::outward;

const REPORT_EVERY: Duration = Duration::from_secs(2);

/// The client commands call these commands synchronously, from a thread that has a runtime.
pub(crate) fn on_own_runtime<F: Future<Output = Outcome>>(
    command: impl FnOnce() -> F + Send,
) -> Outcome {
    let joined =
        std::thread::scope(|scope| scope.spawn(|| block_on(1, Box::pin(command()))).join());
    joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Opens the configured bucket, or another URL with the configured endpoint and credentials.
pub(crate) fn open(
    config: &Config,
    url: Option<&str>,
    retries: Retries,
) -> Result<Arc<dyn Bucket>, Failure> {
    if config.backup.is_none() && url.is_none() {
        let failure = Failure::usage("the configuration has no `backup`");
        return Err(failure.next("add that section, or name the backup's URL with --from"));
    }
    let mut settings = config.backup.clone().map(|backup| backup.bucket).unwrap_or_default();
    if let Some(url) = url {
        if !bucket::is_valid_url(url) {
            return Err(needs_url(Path::new(url.trim_start_matches("file://"))));
        }
        url.clone_into(&mut settings.url);
    }
    settings.open(&outward(config)?, &config.base, retries).map_err(|why| invalid_bucket(&why))
}

/// The URL for a directory that has a continuous backup, or is one cluster's folder in it.
pub(crate) fn directory_url(path: &Path) -> Option<String> {
    let is_folder = |dir: &Path| dir.join("base").is_dir() || dir.join("head").is_dir();
    let path = path.canonicalize().ok()?;
    let top = if is_folder(&path) { path.parent()? } else { path.as_path() };
    let has_folder = top.read_dir().ok()?.flatten().any(|entry| is_folder(&entry.path()));
    has_folder.then(|| format!("file://{}", top.display()))
}

pub(crate) fn needs_url(from: &Path) -> Failure {
    let url = directory_url(from).map(|url| shell::word(&url));
    Failure::usage("--from is not a valid URL, which a continuous backup needs")
        .next(format!("write --from {}", url.as_deref().unwrap_or(bucket::URL_FORMS)))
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
        ReadProgress::Chosen { passed_over: [], .. } => {}
        ReadProgress::Chosen { chosen, passed_over } => note(&format!(
            "reading {}: {}\nthe URL also has these backups{}",
            harmless(&chosen.folder),
            describe(chosen),
            passed_over.iter().map(choice).collect::<String>()
        )),
        ReadProgress::SkippedBase(error) => {
            note(&format!("warning: {error}; starting from an older base backup instead"));
        }
    }
}

pub(crate) fn failed(error: &BackupError) -> Failure {
    let failure = Failure::refused(error.to_string());
    match error {
        BackupError::EndsEarly { at, cause } => {
            let first = remedy(cause).map(|text| format!("{text}; as a last resort, "));
            failure.next(format!(
                "{}restore with `--at {}`, which gives up everything after that time",
                first.unwrap_or_default(),
                time_text(*at)
            ))
        }
        BackupError::BeginsLater(oldest) => {
            failure.next(format!("the earliest possible time is `--at {}`", time_text(*oldest)))
        }
        BackupError::SeveralClusters(all) => failure.next(format!(
            "choose one; `qgate cluster status` shows the id of a running cluster{}",
            all.iter().map(choice).collect::<String>()
        )),
        BackupError::UnknownCluster(all) => {
            failure.next(format!("choose one{}", all.iter().map(choice).collect::<String>()))
        }
        BackupError::NotFound => failure.next("use the URL that the nodes have in backup.bucket"),
        BackupError::Bucket(_) => failure
            .next("check that the bucket exists, and the endpoint and the key in backup.bucket"),
        _ => Failure { next: remedy(error).map(str::to_owned), ..failure },
    }
}

/// How to repair the backup without losing anything.
fn remedy(error: &BackupError) -> Option<&'static str> {
    match error {
        BackupError::Missing(_) => {
            Some("recover the object from a copy or from the bucket's deleted versions")
        }
        BackupError::Changed(_) => Some(
            "put the cluster's newest data.key, with all its lines, in data_key_file and try \
             again. Only if no line is missing, the object is damaged: recover it from a copy",
        ),
        _ => None,
    }
}

fn choice(backup: &ListedBackup) -> String {
    format!("\n  {}\n      {}", shell::option("cluster", &backup.folder), describe(backup))
}

fn describe(backup: &ListedBackup) -> String {
    let kind = match backup.kind {
        BackupKind::Production => "production",
        BackupKind::Replaced => "replaced by a later cluster",
        BackupKind::Copy => "a copy that has not taken over",
        BackupKind::Unknown => "not known to be production",
    };
    let origin = match &backup.restored_from {
        Some(id) => format!("restored from {}", harmless(id)),
        None => "created".to_owned(),
    };
    let state = match backup.last_upload {
        Some(time) => format!("last upload at {}", time_text(time)),
        None => "its log is missing or damaged, or needs another data.key".to_owned(),
    };
    format!("{kind}; {origin} at {}; {state}", time_text(backup.created_at))
}

pub(crate) fn log_time(time: Timestamp) -> LogTime {
    LogTime(u64::try_from(time.as_millisecond()).unwrap_or(0))
}

pub(crate) fn time_text(time: LogTime) -> String {
    let time = Timestamp::from_millisecond(time.0.cast_signed()).unwrap_or(Timestamp::MAX);
    format!("{time:.3}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_begins_with_the_key_only_if_an_object_does_not_decrypt() {
        let advice = |cause: BackupError| {
            failed(&BackupError::EndsEarly { at: LogTime(1), cause: Box::new(cause) }).next.unwrap()
        };
        assert!(advice(BackupError::Changed("a".into())).starts_with("put the cluster's newest"));
        assert!(!advice(BackupError::Missing("a".into())).contains("key"));
    }

    #[test]
    fn directory_of_a_continuous_backup_is_recognised() {
        let home = tempfile::tempdir().unwrap();
        let top = home.path().canonicalize().unwrap();
        assert_eq!(directory_url(&top), None);
        std::fs::create_dir_all(top.join("a-1/base")).unwrap();
        for path in [top.clone(), top.join("a-1")] {
            assert_eq!(directory_url(&path), Some(format!("file://{}", top.display())));
        }
    }
}
