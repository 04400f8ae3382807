//! The objects of one cluster in a bucket: their names and their encryption.
//!
//! ```text
//! CLUSTER-CREATED/log/NUMBER              a segment
//! CLUSTER-CREATED/head/NUMBER             empty; says that this segment was stored
//! CLUSTER-CREATED/base/NUMBER-ID/PART     a part of a base backup
//! ```

use std::ops::Range;
use std::sync::Arc;

use bucket::Bucket;
use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use ledger::forms::cluster::ClusterRow;
use store::MasterKey;
use types::LogTime;
use types::codec::{decode, encode_into};

use crate::backup::error::BackupError;
use crate::backup::segment::{Base, Catalog, FORMAT, Segment};

pub(super) const LOG: &str = "log";
pub(super) const HEAD: &str = "head";
pub(super) const BASE: &str = "base";

/// The size of a part, and the limit of a segment that has several entries.
pub(super) const OBJECT_BYTES: usize = 4 * 1024 * 1024;

/// Segments are mostly small, so many are read at once.
const SEGMENTS_AT_ONCE: usize = 16;
pub(super) const PARTS_AT_ONCE: usize = 4;
const DELETIONS_AT_ONCE: usize = 1_000;

/// How many damaged segments at the end are skipped in search of a catalog.
pub(super) const SKIPPED_SEGMENTS_MAX: usize = 1_000;

const NUMBER_DIGITS: usize = 12;

#[derive(Clone)]
pub(super) struct Folder {
    pub(super) bucket: Arc<dyn Bucket>,
    pub(super) key: MasterKey,
    pub(super) cluster_id: String,
    /// Tells apart two clusters that were created with the same certificates.
    pub(super) created_at: LogTime,
}

impl Folder {
    pub(super) fn new(bucket: Arc<dyn Bucket>, key: MasterKey, cluster: &ClusterRow) -> Self {
        Self { bucket, key, cluster_id: cluster.id.clone(), created_at: cluster.created_at }
    }

    /// The folders of all clusters in a bucket, oldest first.
    pub(super) async fn all(
        bucket: &Arc<dyn Bucket>,
        key: &MasterKey,
    ) -> Result<Vec<Self>, BackupError> {
        let mut folders = Vec::new();
        for name in bucket.folders().await? {
            if let Some((cluster_id, time)) = name.rsplit_once('-')
                && let Ok(created_at) = time.parse().map(LogTime)
            {
                let (bucket, key) = (bucket.clone(), key.clone());
                folders.push(Self { bucket, key, cluster_id: cluster_id.into(), created_at });
            }
        }
        folders.sort_by_key(|folder| folder.created_at);
        Ok(folders)
    }

    pub(super) fn name(&self) -> String {
        folder_name(&self.cluster_id, self.created_at)
    }

    pub(super) fn object(&self, kind: &str, number: u64) -> String {
        format!("{}/{kind}/{number:0NUMBER_DIGITS$}", self.name())
    }

    /// What the names of a base's parts begin with.
    pub(super) fn base_prefix(&self, base: Base) -> String {
        format!("{}-{:016x}/", self.object(BASE, base.segment), base.id)
    }

    pub(super) fn part_name(&self, base: Base, part: u64) -> String {
        format!("{}{part:08}", self.base_prefix(base))
    }

    /// Encrypts and stores an object, or returns false if its name is taken.
    pub(super) async fn create(&self, name: &str, content: Vec<u8>) -> Result<bool, BackupError> {
        let (key, context) = (self.key.clone(), name.to_owned());
        let sealed = blocking(move || Ok(key.seal_object(&context, &content))).await?;
        Ok(self.bucket.create(name, sealed.into()).await?)
    }

    pub(super) async fn create_segment(&self, segment: Segment) -> Result<bool, BackupError> {
        let name = self.object(LOG, segment.catalog.number);
        let encoded = blocking(move || {
            let mut content = vec![FORMAT];
            encode_into(&mut content, &segment);
            Ok(content)
        });
        self.create(&name, encoded.await?).await
    }

    pub(super) async fn create_head(&self, number: u64) -> Result<bool, BackupError> {
        Ok(self.bucket.create(&self.object(HEAD, number), Bytes::new()).await?)
    }

    pub(super) async fn read(&self, name: String) -> Result<Vec<u8>, BackupError> {
        let Some(sealed) = self.bucket.get(&name).await? else {
            return Err(BackupError::Missing(name));
        };
        let key = self.key.clone();
        blocking(move || key.open_object(&name, &sealed).ok_or(BackupError::Changed(name))).await
    }

    pub(super) async fn segment(&self, number: u64) -> Result<Segment, BackupError> {
        let content = self.read(self.object(LOG, number)).await?;
        let known = content.strip_prefix(&[FORMAT]).and_then(|rest| decode(rest, "segment").ok());
        known.ok_or_else(|| BackupError::Newer(self.object(LOG, number)))
    }

    /// The segments with these numbers, in order.
    pub(super) fn segments(
        &self,
        numbers: Range<u64>,
    ) -> BoxStream<'_, Result<Segment, BackupError>> {
        let reads = stream::iter(numbers).map(move |number| self.segment(number));
        reads.buffered(SEGMENTS_AT_ONCE).boxed()
    }

    /// The parts of a base, in order.
    pub(super) fn parts(&self, base: Base) -> BoxStream<'_, Result<Vec<u8>, BackupError>> {
        let reads =
            stream::iter(0..base.parts).map(move |part| self.read(self.part_name(base, part)));
        reads.buffered(PARTS_AT_ONCE).boxed()
    }

    /// Reads a base, and the segments after it up to and including `last`.
    pub(super) async fn verify(&self, base: Base, last: u64) -> Result<(), BackupError> {
        let mut parts = self.parts(base);
        while parts.try_next().await?.is_some() {}
        let mut segments = self.segments(base.segment + 1..last + 1);
        let mut reached = base.index;
        while let Some(segment) = segments.try_next().await? {
            let Catalog { number, unbroken_since, last_index, .. } = segment.catalog;
            if unbroken_since < number && segment.first_index() > reached + 1 {
                return Err(BackupError::Unconnected(self.object(LOG, number)));
            }
            reached = last_index;
        }
        Ok(())
    }

    /// The highest number among the objects of a kind, or 0.
    pub(super) async fn last_number(&self, kind: &str) -> Result<u64, BackupError> {
        let mut last = 0;
        self.visit(kind, |number, _| last = last.max(number)).await?;
        Ok(last)
    }

    /// The number of the newest segment, and the newest catalog among this many segments.
    pub(super) async fn last_segment(
        &self,
        segments: usize,
    ) -> Result<(u64, Option<Catalog>), BackupError> {
        // There are far fewer heads than segments.
        let mut last = match self.last_number(HEAD).await? {
            0 => self.last_number(LOG).await?,
            number => number,
        };
        let mut newest = None;
        // A leader may have stopped between a segment and its head.
        loop {
            match self.segment(last + 1).await {
                Ok(segment) => newest = Some(segment.catalog),
                Err(BackupError::Changed(_)) => newest = None,
                Err(BackupError::Missing(_)) => break,
                Err(error) => return Err(error),
            }
            last += 1;
        }
        Ok((last, if newest.is_some() { newest } else { self.catalog(last, segments).await? }))
    }

    /// The newest catalog that can be read among this many segments, from `last` backwards.
    pub(super) async fn catalog(
        &self,
        last: u64,
        segments: usize,
    ) -> Result<Option<Catalog>, BackupError> {
        for number in (1..=last).rev().take(segments) {
            match self.segment(number).await {
                Ok(segment) => return Ok(Some(segment.catalog)),
                Err(error) if error.is_damage() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    /// Calls `see` with the number and the name of each object of a kind.
    pub(super) async fn visit(
        &self,
        kind: &str,
        mut see: impl FnMut(u64, &str),
    ) -> Result<(), BackupError> {
        self.delete_if(kind, |number, name| {
            see(number, name);
            false
        })
        .await
    }

    /// Deletes the objects of a kind that `is_unwanted` selects by their number and name.
    pub(super) async fn delete_if(
        &self,
        kind: &str,
        mut is_unwanted: impl FnMut(u64, &str) -> bool,
    ) -> Result<(), BackupError> {
        let folder = format!("{}/{kind}", self.name());
        let digits = folder.len() + 1..folder.len() + 1 + NUMBER_DIGITS;
        let (mut names, mut unwanted) = (self.bucket.list(&folder), Vec::new());
        while let Some(name) = names.try_next().await? {
            let number = name.get(digits.clone()).and_then(|text| text.parse().ok());
            if number.is_some_and(|number| is_unwanted(number, &name)) {
                unwanted.push(name);
            }
            if unwanted.len() == DELETIONS_AT_ONCE {
                self.bucket.delete(std::mem::take(&mut unwanted)).await?;
            }
        }
        if !unwanted.is_empty() {
            self.bucket.delete(unwanted).await?;
        }
        Ok(())
    }
}

pub(super) fn folder_name(cluster_id: &str, created_at: LogTime) -> String {
    format!("{cluster_id}-{}", created_at.0)
}

/// Keeps work on large objects away from the threads that serve requests.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
) -> Result<T, BackupError> {
    platform::blocking(work).await.map_err(BackupError::other)?
}
