//! `qgate cluster check-backup` and `rehearse`, which read a backup into a temporary directory.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use bucket::{Bucket, Retries};
use cluster_keys::seal::DataKey;
use jiff::Timestamp;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::output::{Column, Output, cell, note};
use qgate_terminal::recovery::{BackupArgs, CheckBackupArgs, RehearseArgs};
use replica::raft::NodeAddress;
use replica::{ArchiveObjects, BucketSource};
use serde_json::{Value, json};
use tempfile::TempDir;
use types::{LogTime, NodeId};

use crate::bucket_backup::{failed, log_time, on_own_runtime, open, reporter, time_text};
use crate::config::Config;
use crate::keys::data_key;
use crate::{archive_check, restore};

/// Even an idle cluster uploads once a minute.
const STALE_AFTER_SECONDS: u64 = 120;

/// The limit on the file with a node's certificate.
const CERTIFICATE_BYTES_MAX: usize = 64 * 1024;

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
    ("archive objects read", |row| cell(&row["archive_objects"])),
];

const REHEARSED: &[Column<Value>] = &[
    ("cluster", |row| cell(&row["cluster_id"])),
    ("last upload", |row| cell(&row["newest"])),
    ("age in seconds", |row| cell(&row["age_seconds"])),
    ("seconds to restore", |row| cell(&row["restore_seconds"])),
    ("last entry", |row| cell(&row["last_index"])),
    ("audit leaves", |row| cell(&row["tree_size"])),
    ("put in doubt", |row| cell(&row["in_doubt"])),
    ("archive objects read", |row| cell(&row["archive_objects"])),
];

/// What both commands work with.
struct Check {
    output: Output,
    args: BackupArgs,
    config: Config,
    bucket: Arc<dyn Bucket>,
    data_key: DataKey,
    /// It is deleted when this is dropped.
    scratch: TempDir,
    began: LogTime,
}

/// Runs `qgate cluster check-backup`.
pub fn check_backup(output: Output, args: CheckBackupArgs) -> Outcome {
    on_own_runtime(move || async move { Check::new(output, args.backup)?.all_objects().await })
}

/// Runs `qgate cluster rehearse`.
pub fn rehearse(output: Output, args: RehearseArgs) -> Outcome {
    on_own_runtime(move || async move { Check::new(output, args.backup)?.rehearsal().await })
}

impl Check {
    fn new(output: Output, args: BackupArgs) -> Result<Self, Failure> {
        let config = Config::load(&args.config).map_err(Failure::usage)?;
        let bucket = open(&config, args.from.as_deref(), Retries::Patient(note))?;
        let data_key = data_key::load(&config.data_key_file, false)?;
        let place = args.scratch.clone().unwrap_or_else(std::env::temp_dir);
        let cannot_create = |why: String| {
            Failure::refused(format!("cannot create a scratch directory: {why}"))
                .next("name a directory with free space with --scratch")
        };
        let scratch = tempfile::Builder::new().prefix("qgate-check-").tempdir_in(place);
        let scratch = scratch.map_err(|error| cannot_create(error.to_string()))?;
        let began = log_time(Timestamp::now());
        let check = Self { output, args, config, bucket, data_key, scratch, began };
        qgate_terminal::files::make_private_dir(&check.data_dir())
            .map_err(|error| cannot_create(error.to_string()))?;
        Ok(check)
    }

    fn data_dir(&self) -> PathBuf {
        self.scratch.path().join("data")
    }

    async fn all_objects(self) -> Outcome {
        let (report, dir) = (reporter(self.output), self.data_dir());
        let (bucket, cluster) = (self.bucket.clone(), self.cluster()?);
        let source = BucketSource { bucket, cluster, at: None, report: &report };
        let checked = replica::check_backup(&source, &self.data_key, &dir).await;
        let checked = checked.map_err(|error| failed(&error))?;
        let names = ArchiveObjects::open(&dir, &self.data_key)
            .and_then(|objects| objects.names_since(checked.oldest_index));
        let archive_objects = self.verify_archive(&names.map_err(|error| failed(&error))?).await?;
        let body = json!({
            "folder": checked.folder,
            "oldest": time_text(checked.oldest),
            "unbroken_since": time_text(checked.unbroken_since),
            "newest": time_text(checked.newest),
            "age_seconds": self.age_seconds(checked.newest),
            "bases": checked.bases,
            "last_index": checked.last_index.0,
            "state_hash": checked.state_hash.to_string(),
            "tree_size": checked.tree_size,
            "tree_root": checked.tree_root.to_string(),
            "archive_objects": archive_objects,
        });
        self.output.fields(&body, &body, CHECKED);
        self.judge_age(checked.newest)
    }

    async fn rehearsal(self) -> Outcome {
        let (bucket, cluster) = (self.bucket.clone(), self.args.cluster.clone());
        let (report, began) = (reporter(self.output), Instant::now());
        let source = BucketSource { bucket, cluster, at: None, report: &report };
        let (address, key) = (NodeAddress::default(), self.data_key.clone());
        let node = replica::Config::new(self.data_dir(), NodeId(1), address, key);
        let rehearsed = replica::rehearse_restore(node, &source).await;
        let (restored, newest) = rehearsed.map_err(|error| restore::failed(&error))?;
        let restore_seconds = began.elapsed().as_millis().div_ceil(1_000);
        let body = json!({
            "cluster_id": restored.old_cluster_id,
            "newest": time_text(newest),
            "age_seconds": self.age_seconds(newest),
            "restore_seconds": restore_seconds,
            "last_index": restored.last_index.0,
            "tree_size": restored.tree_size,
            "in_doubt": restored.in_doubt,
            "archive_objects": self.verify_archive(&restored.archive_objects).await?,
        });
        self.output.fields(&body, &body, REHEARSED);
        self.judge_age(newest)
    }

    /// The cluster that the options name, or else the one of the node's certificate.
    fn cluster(&self) -> Result<Option<String>, Failure> {
        let tls = self.config.peer.as_ref().and_then(|peer| peer.tls.as_ref());
        let is_named = self.args.cluster.is_some() || self.args.from.is_some();
        let Some(tls) = tls.filter(|tls| !is_named && tls.certificate.is_file()) else {
            return Ok(self.args.cluster.clone());
        };
        let invalid = |why: String| Failure::refused(format!("peer.tls.certificate: {why}"));
        let pem = qgate_terminal::files::read(&tls.certificate, CERTIFICATE_BYTES_MAX);
        let name = tls::node_name_in(&pem.map_err(|error| invalid(error.to_string()))?);
        Ok(Some(name.map_err(invalid)?.cluster_id().to_owned()))
    }

    /// Returns how many objects were read.
    async fn verify_archive(&self, names: &[String]) -> Result<usize, Failure> {
        let names = if self.args.skip_archive { &[] } else { names };
        archive_check::verify_all(&self.config, names, self.output).await?;
        Ok(names.len())
    }

    fn age_seconds(&self, last_upload: LogTime) -> u64 {
        self.began.since_ms(last_upload) / 1_000
    }

    fn judge_age(&self, last_upload: LogTime) -> Outcome {
        let seconds = self.age_seconds(last_upload);
        let advice = "if the cluster is running, check `qgate cluster status` and that it backs up \
                      to this URL";
        match self.args.max_age {
            Some(max_age) if seconds > max_age.as_secs() => {
                let what = format!("the last upload was {seconds} s ago, which exceeds --max-age");
                return Err(Failure::refused(what).next(advice));
            }
            None if seconds > STALE_AFTER_SECONDS => note(&format!(
                "warning: the backup is stale, as its last upload was {} minutes ago; {advice}",
                seconds / 60
            )),
            _ => {}
        }
        Ok(Exit::Done)
    }
}
