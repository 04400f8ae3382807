//! A bucket whose requests fail, hang, lose their answers or arrive late, and restores from it.
//!
//! It never loses an object, so a restore must never miss one. No partition keeps a deposed leader
//! from reaching it.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bucket::{Bucket, BucketError};
use bytes::Bytes;
use cluster_keys::seal::DataKey;
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use replica::{BackupError, BackupSettings, BucketSource, CheckedBackup, check_backup};

/// Smaller seeds have no backup: they include the recorded runs of the other planted bugs.
const FIRST_SEED: u64 = 200_000;

/// Nine of this many writes fail.
const WRITE_ODDS: u32 = 100;
/// The same for reads. An expiry needs dozens of them in a row.
const READ_ODDS: u32 = 600;

/// The continuous backup of a run.
pub(crate) struct Backup {
    store: Arc<Mutex<Store>>,
    attempts: Cell<u64>,
    /// The last entry of the last successful restore.
    restored: Cell<u64>,
}

impl Backup {
    pub(crate) fn for_seed(seed: u64) -> Option<Self> {
        let store = Store { faults: Some(StdRng::seed_from_u64(seed)), ..Store::default() };
        let store = Arc::new(Mutex::new(store));
        let is_in_run = seed >= FIRST_SEED && seed % 11 >= 3;
        is_in_run.then(|| Self { store, attempts: Cell::new(0), restored: Cell::new(0) })
    }

    pub(crate) fn settings(&self) -> BackupSettings {
        BackupSettings {
            bucket: Arc::new(Client(self.store.clone())),
            upload_every: Duration::from_millis(250),
            base_every: Duration::from_secs(10),
            retention: Duration::from_secs(12),
        }
    }

    /// Lets all further requests succeed, and returns how many have failed.
    pub(crate) fn end_faults(&self) -> u64 {
        let mut store = self.store.lock();
        store.faults = None;
        store.failed
    }

    /// Builds the state as if all nodes were lost now. `None` while the backup waits for a base.
    pub(crate) async fn restore(&self, key: &DataKey) -> Option<CheckedBackup> {
        let copy = Store { objects: self.store.lock().objects.clone(), ..Store::default() };
        let bucket = Arc::new(Client(Arc::new(Mutex::new(copy))));
        let source = BucketSource { bucket, cluster: None, at: None, report: &|_| {} };
        self.attempts.set(self.attempts.get() + 1);
        let dir = PathBuf::from(format!("restore-{}", self.attempts.get()));
        let checked = check_backup(&source, key, &dir).await;
        _ = std::fs::remove_dir_all(dir);
        match checked {
            Ok(checked) => {
                let index = checked.last_index.0;
                assert!(self.restored.replace(index) <= index, "the backup went back to {index}");
                Some(checked)
            }
            Err(BackupError::NotFound) if self.restored.get() == 0 => None,
            Err(BackupError::EndsEarly { cause, .. }) if matches!(*cause, BackupError::Gap(_)) => {
                None
            }
            Err(error) => panic!("the backup cannot be restored: {error}"),
        }
    }
}

type Objects = BTreeMap<String, Bytes>;
type LateRequest = Box<dyn FnOnce(&mut Objects) + Send>;

#[derive(Default)]
struct Store {
    objects: Objects,
    /// Requests that take effect at these times, even if their sender has been killed.
    late: Vec<(Duration, LateRequest)>,
    faults: Option<StdRng>,
    failed: u64,
}

impl Store {
    /// Returns how long the caller waits, and the answer if there is one.
    fn receive<T>(
        &mut self,
        odds: u32,
        request: impl FnOnce(&mut Objects) -> T + Send + 'static,
    ) -> (Duration, Option<T>) {
        let now = turmoil::sim_elapsed().unwrap_or_default();
        for (_, late) in self.late.extract_if(.., |(at, _)| *at <= now) {
            late(&mut self.objects);
        }
        let Some(numbers) = &mut self.faults else {
            return (Duration::ZERO, Some(request(&mut self.objects)));
        };
        let mut wait = Duration::from_millis(numbers.random_range(1..30));
        match numbers.random_range(0..odds) {
            0..3 => {}
            3..8 => _ = request(&mut self.objects),
            8 => {
                wait = Duration::from_millis(numbers.random_range(500..4_000));
                let at = now + Duration::from_millis(numbers.random_range(0..8_000));
                self.late.push((at, Box::new(move |objects| _ = request(objects))));
            }
            _ => return (wait, Some(request(&mut self.objects))),
        }
        self.failed += 1;
        (wait, None)
    }
}

#[derive(Clone)]
struct Client(Arc<Mutex<Store>>);

impl Client {
    async fn send<T>(
        self,
        odds: u32,
        request: impl FnOnce(&mut Objects) -> T + Send + 'static,
    ) -> Result<T, BucketError> {
        let (wait, answer) = self.0.lock().receive(odds, request);
        if !wait.is_zero() {
            tokio::time::sleep(wait).await;
        }
        answer.ok_or_else(|| BucketError("there was no answer".into()))
    }
}

#[async_trait]
impl Bucket for Client {
    async fn create(&self, name: &str, content: Bytes) -> Result<bool, BucketError> {
        let name = name.to_owned();
        let create = move |objects: &mut Objects| {
            let is_new = !objects.contains_key(&name);
            objects.entry(name).or_insert(content);
            is_new
        };
        self.clone().send(WRITE_ODDS, create).await
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, BucketError> {
        let name = name.to_owned();
        self.clone().send(READ_ODDS, move |objects| objects.get(&name).cloned()).await
    }

    fn list(&self, folder: &str) -> BoxStream<'static, Result<String, BucketError>> {
        let prefix = format!("{folder}/");
        let list = move |objects: &mut Objects| -> Vec<Result<String, BucketError>> {
            objects.keys().filter(|name| name.starts_with(&prefix)).cloned().map(Ok).collect()
        };
        let answer = self.clone().send(READ_ODDS, list);
        let names =
            answer.map(|names| stream::iter(names.unwrap_or_else(|error| vec![Err(error)])));
        names.flatten_stream().boxed()
    }

    async fn folders(&self) -> Result<Vec<String>, BucketError> {
        let folders = |objects: &mut Objects| -> BTreeSet<String> {
            objects.keys().filter_map(|name| Some(name.split_once('/')?.0.to_owned())).collect()
        };
        Ok(self.clone().send(READ_ODDS, folders).await?.into_iter().collect())
    }

    async fn delete(&self, names: Vec<String>) -> Result<(), BucketError> {
        self.clone()
            .send(WRITE_ODDS, move |objects| objects.retain(|name, _| !names.contains(name)))
            .await
    }
}
