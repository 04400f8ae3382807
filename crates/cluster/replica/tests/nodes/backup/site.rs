//! A directory as the bucket, with faults on request, and the nodes that use it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bucket::{Bucket, BucketError};
use bytes::Bytes;
use cluster_keys::seal::DataKey;
use cluster_log::Log as _;
use futures::stream::BoxStream;
use ledger::forms::cluster::RestoreOptions;
use replica::{
    BackupError, BackupSettings, Begin, BucketSource, CheckedBackup, Config, Replica, RestoreError,
    RestoreReason, Restored, check_backup, restore_from_bucket,
};
use tempfile::TempDir;
use tokio::sync::watch;
use types::{LogTime, NodeId};

use crate::common::cluster::LONG;
use crate::common::{bootstrap, config, propose};

pub(super) const NEVER: Duration = Duration::from_secs(86_400);
pub(super) const AT_ONCE: Duration = Duration::from_millis(1);

/// What happens to uploads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Uploads {
    Work,
    Hang,
    LoseTheirAnswers,
    FailForBases,
    /// They work, but the list of folders never arrives.
    WorkWithoutFolders,
}

pub(super) struct Site {
    pub(super) key: DataKey,
    pub(super) uploads: watch::Sender<Uploads>,
    pub(super) settings: BackupSettings,
    home: TempDir,
}

impl Site {
    pub(super) fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let url = format!("file://{}/bucket", home.path().display());
        let inner = bucket::open(&url, |_| Err("it is a directory".into())).unwrap();
        let (uploads, mode) = watch::channel(Uploads::Work);
        let settings = BackupSettings {
            bucket: Arc::new(Faulty { inner, mode }),
            url,
            upload_every: Duration::from_millis(20),
            base_every: NEVER,
            retention: NEVER,
        };
        Self { key: DataKey::draw(), uploads, settings, home }
    }

    pub(super) fn config(&self, node: u64) -> Config {
        Config {
            node: NodeId(node),
            data_key: self.key.clone(),
            backup: Some(self.settings.clone()),
            ..config(&self.home.path().join(format!("node-{node}")))
        }
    }

    /// Creates a cluster of one node, and waits for its first base backup.
    pub(super) async fn create(&self, node: u64) -> Arc<Replica> {
        let replica = start(self.config(node)).await;
        propose(&replica, bootstrap()).await;
        backed_up(&replica).await;
        replica
    }

    pub(super) fn source(&self) -> BucketSource<'static> {
        let bucket = self.settings.bucket.clone();
        BucketSource { bucket, cluster: None, at: None, report: &|_| {} }
    }

    pub(super) async fn check(&self) -> Result<CheckedBackup, BackupError> {
        let scratch = tempfile::tempdir().unwrap();
        check_backup(&self.source(), &self.key, scratch.path()).await
    }

    /// Waits for the uploads, and checks that they give the node's state.
    pub(super) async fn assert_has(&self, replica: &Replica) -> CheckedBackup {
        backed_up(replica).await;
        let checked = self.check().await.unwrap();
        assert_eq!(checked.state_hash, replica.state().state_hash().unwrap().1);
        checked
    }

    pub(super) async fn restore(
        &self,
        node: u64,
        at: Option<LogTime>,
    ) -> Result<Restored, BackupError> {
        self.restore_as(node, BucketSource { at, ..self.source() }, false).await
    }

    pub(super) async fn restore_as(
        &self,
        node: u64,
        source: BucketSource<'_>,
        is_rehearsal: bool,
    ) -> Result<Restored, BackupError> {
        let config = Config { begin: Begin::Resume, ..self.config(node) };
        let options = RestoreOptions { is_rehearsal, backup_url: None };
        let words =
            RestoreReason { by: "Ada".into(), reason: "the site burnt down".into(), options };
        match restore_from_bucket(&config, &source, &words).await {
            Err(RestoreError::Bucket(error)) => Err(error),
            other => Ok(other.unwrap()),
        }
    }

    /// Moves the bucket's directory away, or back.
    pub(super) fn set_mounted(&self, is_mounted: bool) {
        let [here, away] = ["bucket", "away"].map(|name| self.home.path().join(name));
        let (from, to) = if is_mounted { (away, here) } else { (here, away) };
        fs::rename(from, to).unwrap();
    }

    /// The objects whose paths contain a text, sorted.
    pub(super) fn objects(&self, text: &str) -> Vec<PathBuf> {
        let mut found = files(&self.home.path().join("bucket"));
        found.retain(|path| path.to_str().is_some_and(|at| at.contains(text) && !at.contains('#')));
        found.sort();
        found
    }
}

pub(super) fn files(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files(&entry.path())).collect(),
        Err(_) => Vec::from_iter(path.is_file().then(|| path.to_owned())),
    }
}

pub(super) async fn start(config: Config) -> Arc<Replica> {
    fs::create_dir_all(&config.data_dir).unwrap();
    let replica = Replica::start(config, None).await.unwrap();
    replica.wait_for_leader(LONG).await.unwrap();
    replica
}

pub(super) async fn stop(replica: Arc<Replica>) {
    replica.shutdown().await;
}

/// Waits until the leader's status says that the backup has everything from before this call.
pub(super) async fn backed_up(leader: &Replica) {
    until("the leader knows the time", || leader.leader_time().is_some()).await;
    let called = leader.leader_time().unwrap();
    until("the backup is up to date", || is_complete_after(leader, called)).await;
}

pub(super) fn is_complete_after(leader: &Replica, time: LogTime) -> bool {
    let passed = Duration::from_millis(leader.leader_time().unwrap().since_ms(time));
    leader.status().backup.unwrap().age.is_some_and(|age| age < passed)
}

pub(super) async fn until(what: &str, is_so: impl Fn() -> bool) {
    let ends = Instant::now() + LONG;
    while !is_so() {
        assert!(Instant::now() < ends, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

struct Faulty {
    inner: Arc<dyn Bucket>,
    mode: watch::Receiver<Uploads>,
}

#[async_trait]
impl Bucket for Faulty {
    async fn create(&self, name: &str, content: Bytes) -> Result<bool, BucketError> {
        let mut changes = self.mode.clone();
        let mode = *changes.wait_for(|mode| *mode != Uploads::Hang).await.unwrap();
        if mode == Uploads::FailForBases && name.contains("/base/") {
            return Err(BucketError("refused".into()));
        }
        let is_created = self.inner.create(name, content).await?;
        if mode == Uploads::LoseTheirAnswers {
            return Err(BucketError("the answer was lost".into()));
        }
        Ok(is_created)
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, BucketError> {
        self.inner.get(name).await
    }

    fn list(&self, folder: &str) -> BoxStream<'static, Result<String, BucketError>> {
        self.inner.list(folder)
    }

    async fn folders(&self) -> Result<Vec<String>, BucketError> {
        let mut changes = self.mode.clone();
        changes.wait_for(|mode| *mode != Uploads::WorkWithoutFolders).await.map(drop).unwrap();
        self.inner.folders().await
    }

    async fn delete(&self, names: Vec<String>) -> Result<(), BucketError> {
        self.inner.delete(names).await
    }
}
