//! A bucket whose requests fail, hang, lose their answers or arrive late.
//!
//! It never loses an object. No partition keeps a deposed leader from reaching it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bucket::{Bucket, BucketError};
use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::Notify;

use crate::canary;

/// Clones share their objects. The default bucket has no faults.
#[derive(Clone, Default)]
pub(crate) struct FaultyBucket {
    store: Arc<Mutex<Store>>,
    uploads: Arc<Notify>,
}

/// How often requests go wrong.
#[derive(Clone, Copy, Default)]
pub(crate) struct Odds {
    /// Nine of this many writes fail.
    pub(crate) writes: u32,
    /// The same for reads.
    pub(crate) reads: u32,
    /// Whether one more hangs and then succeeds, so that a deposed leader continues its work.
    pub(crate) answers_late: bool,
}

/// How many requests have gone wrong.
#[derive(Clone, Copy, Default)]
pub(crate) struct BucketFaults {
    pub(crate) all: u64,
    pub(crate) failed_uploads: u64,
    pub(crate) unanswered_uploads: u64,
    pub(crate) hung_uploads: u64,
}

type Objects = BTreeMap<String, Bytes>;
type LateRequest = Box<dyn FnOnce(&mut Objects) + Send>;

#[derive(Default)]
struct Store {
    objects: Objects,
    /// Requests that take effect at these times, even if their sender has been killed.
    late: Vec<(Duration, LateRequest)>,
    /// `None` once the faults have ended.
    numbers: Option<StdRng>,
    odds: Odds,
    faults: BucketFaults,
    last_upload_ends: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Upload,
    Delete,
}

impl FaultyBucket {
    pub(crate) fn new(seed: u64, odds: Odds) -> Self {
        let store = Store { numbers: Some(StdRng::seed_from_u64(seed)), odds, ..Store::default() };
        Self { store: Arc::new(Mutex::new(store)), uploads: Arc::default() }
    }

    /// A copy of the present objects, which answers at once.
    pub(crate) fn reliable_copy(&self) -> Self {
        let copy = Self::default();
        copy.store.lock().objects = self.objects();
        copy
    }

    pub(crate) fn objects(&self) -> Objects {
        self.store.lock().objects.clone()
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.store.lock().objects.contains_key(name)
    }

    /// Waits until an upload begins.
    pub(crate) async fn next_upload(&self) {
        self.uploads.notified().await;
    }

    /// When the newest upload got its result, or will get it.
    pub(crate) fn last_upload_ends(&self) -> Duration {
        self.store.lock().last_upload_ends
    }

    /// Lets all further requests succeed.
    pub(crate) fn end_faults(&self) {
        self.store.lock().numbers = None;
    }

    pub(crate) fn faults(&self) -> BucketFaults {
        self.store.lock().faults
    }

    async fn send<T>(
        self,
        access: Access,
        request: impl FnOnce(&mut Objects) -> T + Send + 'static,
    ) -> Result<T, BucketError> {
        let now = turmoil::sim_elapsed().unwrap_or_default();
        let (wait, answer) = self.store.lock().receive(now, access, request);
        if access == Access::Upload {
            self.store.lock().last_upload_ends = now + wait;
        }
        if !wait.is_zero() {
            tokio::time::sleep(wait).await;
        }
        answer.ok_or_else(|| BucketError("there was no answer".into()))
    }
}

impl Store {
    /// Returns how long the caller waits, and the answer if there is one.
    fn receive<T>(
        &mut self,
        now: Duration,
        access: Access,
        request: impl FnOnce(&mut Objects) -> T + Send + 'static,
    ) -> (Duration, Option<T>) {
        for (_, late) in self.late.extract_if(.., |(at, _)| *at <= now) {
            late(&mut self.objects);
        }
        let Some(numbers) = &mut self.numbers else {
            return (Duration::ZERO, Some(request(&mut self.objects)));
        };
        let (mut wait, mut answer) = (Duration::from_millis(numbers.random_range(1..30)), None);
        let odds = if access == Access::Read { self.odds.reads } else { self.odds.writes };
        let uploads = match numbers.random_range(0..odds) {
            0..3 => &mut self.faults.failed_uploads,
            3..8 => {
                _ = request(&mut self.objects);
                &mut self.faults.unanswered_uploads
            }
            8 => {
                wait = Duration::from_millis(numbers.random_range(500..4_000));
                let at = now + Duration::from_millis(numbers.random_range(0..8_000));
                self.late.push((at, Box::new(move |objects| _ = request(objects))));
                &mut self.faults.hung_uploads
            }
            9 if self.odds.answers_late => {
                wait = Duration::from_millis(numbers.random_range(500..2_000));
                answer = Some(request(&mut self.objects));
                &mut self.faults.hung_uploads
            }
            _ => return (wait, Some(request(&mut self.objects))),
        };
        *uploads += u64::from(access == Access::Upload);
        self.faults.all += 1;
        (wait, answer)
    }
}

#[async_trait]
impl Bucket for FaultyBucket {
    async fn create(&self, name: &str, content: Bytes) -> Result<bool, BucketError> {
        assert!(canary::find_all(&content).is_empty(), "the object {name} shows payload text");
        self.uploads.notify_waiters();
        let name = name.to_owned();
        let create = move |objects: &mut Objects| {
            let is_new = !objects.contains_key(&name);
            objects.entry(name).or_insert(content);
            is_new
        };
        self.clone().send(Access::Upload, create).await
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, BucketError> {
        let name = name.to_owned();
        self.clone().send(Access::Read, move |objects| objects.get(&name).cloned()).await
    }

    fn list(&self, folder: &str) -> BoxStream<'static, Result<String, BucketError>> {
        let prefix = format!("{folder}/");
        let list = move |objects: &mut Objects| -> Vec<Result<String, BucketError>> {
            objects.keys().filter(|name| name.starts_with(&prefix)).cloned().map(Ok).collect()
        };
        let answer = self.clone().send(Access::Read, list);
        let names =
            answer.map(|names| stream::iter(names.unwrap_or_else(|error| vec![Err(error)])));
        names.flatten_stream().boxed()
    }

    async fn folders(&self) -> Result<Vec<String>, BucketError> {
        let folders = |objects: &mut Objects| -> BTreeSet<String> {
            objects.keys().filter_map(|name| Some(name.split_once('/')?.0.to_owned())).collect()
        };
        Ok(self.clone().send(Access::Read, folders).await?.into_iter().collect())
    }

    async fn delete(&self, names: Vec<String>) -> Result<(), BucketError> {
        self.clone()
            .send(Access::Delete, move |objects| objects.retain(|name, _| !names.contains(name)))
            .await
    }
}
