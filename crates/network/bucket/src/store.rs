//! A [`Bucket`] on one of the stores of `object_store`.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{Error, ObjectStore, ObjectStoreExt as _, PutMode};
use url::Url;

use crate::access::{Access, Provider};
use crate::{Bucket, BucketError};

/// The URLs that [`open`] accepts, for messages.
pub const URL_FORMS: &str =
    "s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or file:///DIRECTORY";

/// Opens a URL, without making a request. `access` is not called for a directory.
///
/// # Errors
/// What is wrong with the URL or the access.
pub fn open(
    url: &str,
    access: impl FnOnce(Provider) -> Result<Access, String>,
) -> Result<Arc<dyn Bucket>, String> {
    let (bucket, prefix) =
        parse(url).ok_or_else(|| format!("the URL must have the form {URL_FORMS}"))?;
    let store = match bucket {
        Some((provider, name)) => access(provider)?.connect(&name)?,
        None => Box::new(LocalFileSystem::new().with_fsync(true).with_automatic_cleanup(true)),
    };
    Ok(Arc::new(Store(Box::new(PrefixStore::new(store, prefix)))))
}

/// Whether [`open`] accepts this URL.
#[must_use]
pub fn is_valid_url(url: &str) -> bool {
    parse(url).is_some()
}

/// The URL of a directory, if its path is absolute.
#[must_use]
pub fn directory_url(path: &std::path::Path) -> Option<String> {
    Url::from_file_path(path).ok().map(String::from)
}

/// Whether the objects of one URL are among those of the other.
#[must_use]
pub fn urls_overlap(one: &str, other: &str) -> bool {
    parse(one).zip(parse(other)).is_some_and(|((name, path), (other_name, other_path))| {
        name == other_name && (path.prefix_matches(&other_path) || other_path.prefix_matches(&path))
    })
}

/// The bucket's provider and name, unless it is a directory, and the prefix or the directory.
fn parse(url: &str) -> Option<(Option<(Provider, String)>, Path)> {
    let parsed = Url::parse(url).ok()?;
    let has_more = parsed.authority().contains(['@', ':']) || url.contains(['?', '#']);
    if has_more || !url.contains("://") {
        return None;
    }
    let prefix = Path::from_url_path(parsed.path()).ok()?;
    let provider = match parsed.scheme() {
        "s3" => Provider::S3,
        "gs" => Provider::Google,
        "az" => Provider::Azure,
        "file" if parsed.host().is_none() && !prefix.is_root() => return Some((None, prefix)),
        _ => return None,
    };
    Some((Some((provider, parsed.host_str()?.to_owned())), prefix))
}

struct Store(Box<dyn ObjectStore>);

#[async_trait]
impl Bucket for Store {
    async fn create(&self, name: &str, content: Bytes) -> Result<bool, BucketError> {
        match self.0.put_opts(&Path::from(name), content.into(), PutMode::Create.into()).await {
            Ok(_) => Ok(true),
            Err(Error::AlreadyExists { .. }) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, BucketError> {
        match self.0.get(&Path::from(name)).await {
            Ok(object) => Ok(Some(object.bytes().await?)),
            Err(Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    fn list(&self, folder: &str) -> BoxStream<'static, Result<String, BucketError>> {
        let objects = self.0.list(Some(&Path::from(folder)));
        objects.map_ok(|object| String::from(object.location)).map_err(BucketError::from).boxed()
    }

    async fn folders(&self) -> Result<Vec<String>, BucketError> {
        let listing = self.0.list_with_delimiter(None).await?;
        Ok(listing.common_prefixes.into_iter().map(String::from).collect())
    }

    async fn delete(&self, names: Vec<String>) -> Result<(), BucketError> {
        let paths = stream::iter(names).map(|name| Ok(Path::from(name))).boxed();
        let mut results = self.0.delete_stream(paths);
        while let Some(result) = results.next().await {
            match result {
                Ok(_) | Err(Error::NotFound { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }
}

impl From<Error> for BucketError {
    fn from(error: Error) -> Self {
        let text = match &error {
            Error::Generic { source, .. } => source.to_string(),
            other => other.to_string(),
        };
        // The rest of an answer from S3 may repeat the request with its session token.
        let message = match (element(&text, "Message"), element(&text, "Code")) {
            (Some(message), Some(code)) => format!("{message} ({code})"),
            (message, code) => message.or(code).unwrap_or(&text).to_owned(),
        };
        Self(message.replace(char::is_control, " "))
    }
}

fn element<'t>(xml: &'t str, name: &str) -> Option<&'t str> {
    xml.split_once(format!("<{name}>").as_str())?.1.split('<').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_error_has_only_the_message_and_the_code() {
        let answer = "404: <Error><Code>NoSuchBucket</Code><Message>It does not exist</Message>\
                      <Token>secret</Token></Error>";
        let error = BucketError::from(Error::Generic { store: "S3", source: answer.into() });
        assert_eq!(error.0, "It does not exist (NoSuchBucket)");
    }
}
