//! Object storage: S3 and compatible stores, Google Cloud Storage, Azure, or a directory.
//!
//! Promise: an object appears whole or not at all, and is never overwritten.
//! Invariant: only the configured endpoint and the configured source of credentials are used.
#![forbid(unsafe_code)]

mod access;
mod keys;
mod store;
mod transport;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;

pub use access::{Access, Credentials, Login, Provider};
pub use keys::AccessKey;
pub use store::{URL_FORMS, directory_url, is_valid_url, open, urls_overlap};
pub use transport::Retries;

/// A request has failed. If it was a write, it may still take effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the request to the bucket failed: {0}")]
pub struct BucketError(pub String);

/// The objects below one URL. Names are relative to it, and `/` separates their folders.
#[async_trait]
pub trait Bucket: Send + Sync {
    /// Stores an object, or returns false if the name is taken. An earlier attempt of this very
    /// call may have taken it.
    async fn create(&self, name: &str, content: Bytes) -> Result<bool, BucketError>;

    /// Reads an object, if it exists.
    async fn get(&self, name: &str) -> Result<Option<Bytes>, BucketError>;

    /// The names of all objects below a folder, in any order.
    fn list(&self, folder: &str) -> BoxStream<'static, Result<String, BucketError>>;

    /// The folders at the top. Some stores include empty ones.
    async fn folders(&self) -> Result<Vec<String>, BucketError>;

    /// Deletes those of the objects that exist.
    async fn delete(&self, names: Vec<String>) -> Result<(), BucketError>;
}
