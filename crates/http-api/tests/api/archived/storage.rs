//! A bucket in memory, which counts its requests and can be unreachable.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use async_trait::async_trait;
use bucket::{Bucket, BucketError};
use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use parking_lot::{Mutex, MutexGuard};

#[derive(Default)]
pub(super) struct MemoryBucket {
    objects: Mutex<BTreeMap<String, Bytes>>,
    pub(super) requests: AtomicUsize,
    pub(super) is_down: AtomicBool,
}

impl MemoryBucket {
    fn request(&self) -> Result<MutexGuard<'_, BTreeMap<String, Bytes>>, BucketError> {
        self.requests.fetch_add(1, Ordering::SeqCst);
        if self.is_down.load(Ordering::SeqCst) {
            return Err(BucketError("connection refused".into()));
        }
        Ok(self.objects.lock())
    }
}

#[async_trait]
impl Bucket for MemoryBucket {
    async fn create(&self, name: &str, content: Bytes) -> Result<bool, BucketError> {
        let mut objects = self.request()?;
        let is_new = !objects.contains_key(name);
        objects.entry(name.into()).or_insert(content);
        Ok(is_new)
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, BucketError> {
        Ok(self.request()?.get(name).cloned())
    }

    fn list(&self, folder: &str) -> BoxStream<'static, Result<String, BucketError>> {
        let names = match self.request() {
            Ok(all) => {
                all.keys().filter(|name| name.starts_with(folder)).cloned().map(Ok).collect()
            }
            Err(error) => vec![Err(error)],
        };
        stream::iter(names).boxed()
    }

    async fn folders(&self) -> Result<Vec<String>, BucketError> {
        let objects = self.request()?;
        let mut folders: Vec<String> =
            objects.keys().filter_map(|name| Some(name.split_once('/')?.0.into())).collect();
        folders.dedup();
        Ok(folders)
    }

    async fn delete(&self, names: Vec<String>) -> Result<(), BucketError> {
        self.request()?.retain(|name, _| !names.contains(name));
        Ok(())
    }
}
