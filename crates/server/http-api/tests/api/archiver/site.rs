//! A cluster that archives to a bucket in memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use archive::{ArchiveError, Archiver, Settings};
use async_trait::async_trait;
use bucket::{Bucket, BucketError};
use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use ledger::query;
use parking_lot::Mutex;
use serde_json::json;
use types::NamespaceId;

use crate::audit::signed::sign;
use crate::support::{BASIC, TestApi, TestResponse, basic};

pub(super) const HOUR_MS: u64 = 60 * 60 * 1_000;

#[derive(Default)]
pub(crate) struct MemoryBucket {
    /// Downloads fail.
    pub(crate) is_down: AtomicBool,
    pub(super) objects: Mutex<BTreeMap<String, Bytes>>,
    /// Uploads succeed, but lose their first byte.
    pub(super) truncates: AtomicBool,
    /// Uploads wait for this lock.
    pub(super) uploading: tokio::sync::Mutex<()>,
    pub(super) upload_began: tokio::sync::Notify,
    pub(crate) downloads: AtomicUsize,
}

/// Intents move after a minute, and replaced objects are kept for an hour.
pub(super) struct Site {
    pub(super) api: TestApi,
    pub(super) bucket: Arc<MemoryBucket>,
    pub(super) archiver: Archiver,
}

impl Site {
    /// A cluster with finished intents that are old enough for three segments or more.
    pub(super) async fn new() -> (Self, Vec<String>) {
        let site = Self::with(TestApi::policed(&[("basic", BASIC)]).await, Arc::default());
        let ids = site.fill().await;
        (site, ids)
    }

    /// A cluster on a copy of this one's disks.
    pub(super) async fn copy(&self, bucket: Arc<MemoryBucket>) -> Self {
        Self::with(self.unconfigured_copy().await, bucket)
    }

    pub(super) async fn unconfigured_copy(&self) -> TestApi {
        let (admin, agent) = (self.api.admin.clone(), self.api.agent.clone());
        let api = TestApi { admin, agent, ..TestApi::open().await };
        let state = self.api.log.state.read().clone();
        *api.log.state.write() = state;
        api.tick().await;
        api
    }

    /// Submits blocked intents until one more audit segment can be sealed, and lets them age.
    pub(super) async fn fill(&self) -> Vec<String> {
        let size = || query::tree_size(&self.api.log.state.read().rows).unwrap();
        let (end, mut ids) = (size().next_multiple_of(256), Vec::new());
        while size() <= end {
            let mut body = basic(1);
            body["payload"] = format!("guarantee {}", size()).into();
            ids.push(self.api.submit(body).await);
            self.api.log.advance_ms(1);
        }
        sign(&self.api).await;
        self.api.log.advance_ms(HOUR_MS / 2);
        self.api.tick().await;
        ids
    }

    pub(super) async fn after_hours(&mut self, hours: u64) -> Result<(), ArchiveError> {
        self.api.log.advance_ms(hours * HOUR_MS);
        self.api.tick().await;
        self.archiver.catch_up().await
    }

    /// Redacts an archived intent, and returns the object that this replaces.
    pub(super) async fn redact(&mut self, id: &str) -> String {
        let (replaced, path) = (self.object_of(id), format!("/v1/intents/{id}/redact"));
        self.api.post(&path, &self.api.admin, json!({ "reason": "request" })).await.is(200);
        self.archiver.catch_up().await.unwrap();
        assert_ne!(self.object_of(id), replaced);
        replaced
    }

    pub(super) async fn read(&self, id: &str) -> TestResponse {
        self.archiver.clear_cache();
        self.api.get(&format!("/v1/intents/{id}"), &self.api.admin).await
    }

    pub(super) fn object_of(&self, id: &str) -> String {
        let state = self.api.log.state.read();
        let segment =
            query::archive::intent_segment(&state.rows, NamespaceId::DEFAULT, id.parse().unwrap());
        segment.unwrap().unwrap().object.unwrap().name
    }

    pub(super) fn is_live(&self, id: &str) -> bool {
        let state = self.api.log.state.read();
        query::head(&state.rows, NamespaceId::DEFAULT, id.parse().unwrap()).unwrap().is_some()
    }

    fn with(api: TestApi, bucket: Arc<MemoryBucket>) -> Self {
        let settings = Settings {
            keep_replaced: Some(Duration::from_millis(HOUR_MS)),
            intents_max: 32,
            ..Settings::new(bucket.clone(), Duration::from_secs(60))
        };
        Self { archiver: Archiver::new(api.gate.clone(), settings), api, bucket }
    }
}

impl MemoryBucket {
    pub(super) fn count(&self, part: &str) -> usize {
        self.objects.lock().keys().filter(|name| name.contains(part)).count()
    }
}

#[async_trait]
impl Bucket for MemoryBucket {
    async fn create(&self, name: &str, content: Bytes) -> Result<bool, BucketError> {
        self.upload_began.notify_waiters();
        let _turn = self.uploading.lock().await;
        let lost = usize::from(self.truncates.load(Ordering::SeqCst)).min(content.len());
        let is_new = !self.objects.lock().contains_key(name);
        self.objects.lock().entry(name.to_owned()).or_insert(content.slice(lost..));
        Ok(is_new)
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, BucketError> {
        self.downloads.fetch_add(1, Ordering::SeqCst);
        if self.is_down.load(Ordering::SeqCst) {
            return Err(BucketError("connection refused".into()));
        }
        Ok(self.objects.lock().get(name).cloned())
    }

    fn list(&self, folder: &str) -> BoxStream<'static, Result<String, BucketError>> {
        let mut names: Vec<String> = self.objects.lock().keys().cloned().collect();
        names.retain(|name| name.starts_with(folder));
        stream::iter(names).map(Ok).boxed()
    }

    async fn folders(&self) -> Result<Vec<String>, BucketError> {
        let objects = self.objects.lock();
        let mut folders: Vec<String> =
            objects.keys().filter_map(|name| Some(name.split_once('/')?.0.to_owned())).collect();
        folders.dedup();
        Ok(folders)
    }

    async fn delete(&self, names: Vec<String>) -> Result<(), BucketError> {
        self.objects.lock().retain(|name, _| !names.contains(name));
        Ok(())
    }
}
