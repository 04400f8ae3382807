//! `qgate cluster restore` and `force-new`: a new cluster from a backup or from a surviving node.
//!
//! Invariant: both work offline. They fill an empty data directory, on which the node of the
//! configuration starts.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use ledger::forms::cluster::RestoreOptions;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::output::{Column, Output, cell, note};
use qgate_terminal::recovery::{BeginArgs, ForceNewArgs, RestoreArgs};
use qgate_terminal::shell;
use replica::{
    BucketSource, ListedBackup, RestoreError, RestoreReason, Restored, Source, StoreError,
    restore_cluster, restore_from_bucket,
};
use serde_json::{Value, json};

use crate::archive_check;
use crate::bucket_backup::{self, on_own_runtime, reporter, time_text};
use crate::config::Config;
use crate::keys::data_key;
use crate::replication::{identity, replica_config};

/// The loss of the other nodes may have taken the bucket too.
const COMPARE_WITHIN: Duration = Duration::from_secs(15);

const BEGUN: &[Column<Value>] = &[
    ("cluster", |row| cell(&row["cluster_id"])),
    ("continues", |row| cell(&row["old_cluster_id"])),
    ("last entry", |row| cell(&row["last_index"])),
    ("of term", |row| cell(&row["last_term"])),
    ("written at", |row| cell(&row["last_time"])),
    ("audit leaves", |row| cell(&row["tree_size"])),
    ("put in doubt", |row| cell(&row["in_doubt"])),
    ("node", |row| cell(&row["node_id"])),
    ("data", |row| cell(&row["data_dir"])),
];

/// Runs `qgate cluster restore`.
pub fn restore(output: Output, args: RestoreArgs) -> Outcome {
    if args.from.to_string_lossy().contains("://") {
        return on_own_runtime(move || from_bucket(output, args));
    }
    if bucket_backup::directory_url(&args.from).is_some() {
        return Err(bucket_backup::needs_url(&args.from));
    }
    if args.at.is_some() || args.cluster.is_some() {
        let what = "--at and --cluster need a continuous backup, but --from is not a URL";
        return Err(Failure::usage(what).next(format!("write {}", bucket::URL_FORMS)));
    }
    let options = RestoreOptions { is_rehearsal: args.rehearsal, backup_url: None };
    let node = NewNode::prepare(args.begin, options)?;
    let restored = node.fill_from(&Source::Backup(args.from))?;
    on_own_runtime(|| node.finish(output, &restored))
}

/// Runs `qgate cluster force-new`.
pub fn force_new(output: Output, args: ForceNewArgs) -> Outcome {
    let node = NewNode::prepare(args.begin, RestoreOptions::default())?;
    let restored = node.fill_from(&Source::Node(args.from))?;
    let compares = !args.even_if_backup_is_newer;
    on_own_runtime(|| async {
        if compares {
            node.refuse_newer_backup(&restored).await?;
        }
        node.finish(output, &restored).await
    })
}

async fn from_bucket(output: Output, args: RestoreArgs) -> Outcome {
    let url = args.from.to_string_lossy().into_owned();
    let options = RestoreOptions { is_rehearsal: args.rehearsal, backup_url: Some(url.clone()) };
    let (node, report) = (NewNode::prepare(args.begin, options)?, reporter(output));
    let source = BucketSource {
        bucket: bucket_backup::open(&node.config, Some(&url), bucket::Retries::Patient(note))?,
        cluster: args.cluster,
        at: args.at.map(bucket_backup::log_time),
        report: &report,
    };
    let restored = restore_from_bucket(&node.settings, &source, &node.words).await;
    node.finish(output, &restored.map_err(|error| failed(&error))?).await
}

/// The first node of the new cluster.
struct NewNode {
    config_file: PathBuf,
    config: Config,
    settings: replica::Config,
    words: RestoreReason,
}

impl NewNode {
    fn prepare(args: BeginArgs, options: RestoreOptions) -> Result<Self, Failure> {
        let config = Config::load(&args.config).map_err(Failure::usage)?;
        if config.cluster.join.is_some() {
            let what = "cluster.join is for a node that joins a cluster, and this one creates one";
            return Err(Failure::usage(what).next("remove it from the configuration"));
        }
        // The old one: no other key decrypts what is sealed in the state.
        let data_key = data_key::load(&config.data_key_file, false)?;
        let settings = replica_config(&config, &data_key, identity(&config)?, true)?;
        files::make_private_dir(&config.data_dir)
            .map_err(|error| Failure::refused(error.to_string()))?;
        let words = RestoreReason { by: args.by, reason: args.reason, options };
        Ok(Self { config_file: args.config, config, settings, words })
    }

    fn fill_from(&self, source: &Source) -> Result<Restored, Failure> {
        restore_cluster(&self.settings, source, &self.words).map_err(|error| failed(&error))
    }

    async fn finish(&self, output: Output, restored: &Restored) -> Outcome {
        self.report(output, restored);
        archive_check::warn_unless_present(&self.config, &restored.archive_objects).await;
        Ok(Exit::Done)
    }

    /// Empties the data directory again if it refuses, so that no node starts there.
    async fn refuse_newer_backup(&self, restored: &Restored) -> Result<(), Failure> {
        let Some(url) = self.config.backup.as_ref().map(|backup| &backup.bucket.url) else {
            return Ok(());
        };
        let compared = async {
            let bucket = bucket_backup::open(&self.config, None, bucket::Retries::Brief);
            let bucket = bucket.map_err(|failure| failure.what)?;
            let newer = replica::newer_backup(bucket, &self.settings.data_key, restored).await;
            newer.map_err(|error| error.to_string())
        };
        let compared = tokio::time::timeout(COMPARE_WITHIN, compared).await;
        let failure = match compared.unwrap_or_else(|_| Err("the bucket does not answer".into())) {
            Ok(None) => return Ok(()),
            Ok(Some(ListedBackup { folder, last_upload, .. })) => {
                let what = format!(
                    "the backup is newer than the surviving node; its last upload was at {}",
                    last_upload.map(time_text).unwrap_or_default()
                );
                Failure::refused(what).next(format!(
                    "run `qgate cluster restore` with `{} {}`, or add --even-if-backup-is-newer \
                     to lose the backup's later changes",
                    shell::option("from", url),
                    shell::option("cluster", &folder),
                ))
            }
            Err(why) => {
                let what = format!(
                    "the surviving node cannot be compared with the backup at {url}, which may \
                     have later changes: {why}"
                );
                Failure::refused(what).next(
                    "mount or repair the bucket, or add --even-if-backup-is-newer to go on \
                     without it",
                )
            }
        };
        let data_dir = &self.config.data_dir;
        if let Err(error) = empty(data_dir) {
            note(&format!("warning: empty {} yourself: {error}", shell::path(data_dir)));
        }
        Err(failure)
    }

    fn report(&self, output: Output, restored: &Restored) {
        let body = json!({
            "cluster_id": restored.cluster_id,
            "old_cluster_id": restored.old_cluster_id,
            "last_index": restored.last_index.0,
            "last_term": restored.last_term,
            "last_time": time_text(restored.last_time),
            "tree_size": restored.tree_size,
            "in_doubt": restored.in_doubt,
            "node_id": self.config.node.id,
            "data_dir": self.config.data_dir.display().to_string(),
        });
        output.fields(&body, &body, BEGUN);
        let config = shell::path(&self.config_file);
        let start = format!("start it with `qgate serve --config {config}`");
        if self.words.options.is_rehearsal {
            return note(&format!(
                "{start}; as a rehearsal, it sends and uploads nothing, and cannot take over"
            ));
        }
        note(&format!(
            "{start}; it sends nothing to other systems until somebody has checked what is in \
             doubt and ended the freeze (`qgate freeze --list`)"
        ));
        note(&format!(
            "data that was redacted after {} is back; repeat those erasures",
            time_text(restored.last_time)
        ));
        note(
            "intents with an idempotency key, a deduplication rule or a budget can be held for \
             review until the precaution expires, or you run `qgate cluster end-precaution`",
        );
    }
}

/// Removes what a restore has written. It began with nothing but a mount point's `lost+found`.
fn empty(data_dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(data_dir)? {
        let path = entry?.path();
        if !path.is_dir() {
            fs::remove_file(path)?;
        } else if !path.ends_with("lost+found") {
            fs::remove_dir_all(path)?;
        }
    }
    Ok(())
}

pub(crate) fn failed(error: &RestoreError) -> Failure {
    let failure = Failure::refused(error.to_string());
    match error {
        RestoreError::Bucket(error) => bucket_backup::failed(error),
        RestoreError::IdUsed { .. } => {
            failure.next("set another node.id, e.g. the highest plus one")
        }
        RestoreError::OtherKey(_) | RestoreError::Store(StoreError::OtherDataKey) => {
            failure.next("copy the old data.key to data_key_file; it decrypts the data")
        }
        RestoreError::SameCluster(_) => {
            failure.next("generate an id (`openssl rand -hex 16`) for `qgate cluster certificates`")
        }
        _ => failure,
    }
}
