//! A bucket in a node's configuration.
//!
//! Invariant: neither the endpoint nor the credentials have a default, and no document can use the
//! credentials.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bucket::{Access, AccessKey, Bucket, Credentials, Login, Provider, Retries};
use node::Egress;
use outbound::{SecretSource, ValueSource};
use serde::Deserialize;

/// A bucket of S3, Google Cloud Storage or Azure, or a directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Bucket")]
pub(crate) struct BucketSettings {
    /// `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`, or else
    /// `file:///DIRECTORY` for a directory that all nodes share.
    #[schemars(extend("pattern" = "^((s3|gs|az)://[^/]|file:///.)"))]
    pub(crate) url: String,
    /// The URL of the server, such as `https://s3.eu-west-1.amazonaws.com`. Only a directory needs
    /// none.
    #[schemars(url)]
    endpoint: Option<String>,
    /// The region of an S3 bucket.
    #[schemars(extend("default" = DEFAULT_REGION))]
    region: Option<String>,
    /// The source of the access key's id.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "ValueSource")]
    access_key_id: Option<ValueSource>,
    /// The source of the access key's secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "ValueSource")]
    secret_access_key: Option<ValueSource>,
    /// The source of the session token, if the access key is temporary.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "ValueSource")]
    session_token: Option<ValueSource>,
    /// The id or ARN of the KMS key with which S3 encrypts the objects (SSE-KMS).
    kms_key_id: Option<String>,
    /// The JSON file with the key of a Google service account.
    service_account_file: Option<PathBuf>,
    /// The name of an Azure storage account.
    account: Option<String>,
    /// The source of a key of that account.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "ValueSource")]
    account_key: Option<ValueSource>,
    /// Whether to use the cloud identity of the pod, task or machine instead of a key.
    #[serde(default)]
    instance_credentials: bool,
}

/// Servers without regions expect this one.
const DEFAULT_REGION: &str = "us-east-1";

impl BucketSettings {
    /// A directory, whose path must be absolute.
    pub(crate) fn directory(path: &Path) -> Option<Self> {
        Some(Self { url: bucket::directory_url(path)?, ..Self::default() })
    }

    /// Whether one of the two places contains the other.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.endpoint == other.endpoint && bucket::urls_overlap(&self.url, &other.url)
    }

    /// Opens the bucket without making a request. Files are relative to `base`.
    pub(crate) fn open(
        &self,
        egress: &Egress,
        base: &Path,
        retries: Retries,
    ) -> Result<Arc<dyn Bucket>, String> {
        bucket::open(&self.url, |provider| {
            let (name, example) = describe(provider);
            let no_endpoint = || format!("{name} needs an `endpoint`, such as {example}");
            Ok(Access {
                endpoint: self.endpoint.clone().ok_or_else(no_endpoint)?,
                login: self.login(provider, base)?,
                client: egress.bucket_client(),
                retries,
            })
        })
    }

    fn login(&self, provider: Provider, base: &Path) -> Result<Login, String> {
        let name = describe(provider).0;
        if let Some(key) = self.foreign_key(provider) {
            return Err(format!("`{key}` is not a setting of {name}"));
        }
        let needs = |keys| format!("{name} needs either {keys}, or `instance_credentials: true`");
        Ok(match provider {
            Provider::S3 => {
                let needs = || needs("`access_key_id` and `secret_access_key`");
                let key = match (&self.access_key_id, &self.secret_access_key) {
                    (Some(id), Some(secret)) => Some(AccessKey {
                        id: source(id, base)?,
                        secret: source(secret, base)?,
                        session_token: optional_source(self.session_token.as_ref(), base)?,
                    }),
                    (None, None) if self.session_token.is_none() => None,
                    _ => return Err(needs()),
                };
                Login::S3 {
                    region: self.region.as_deref().unwrap_or(DEFAULT_REGION).to_owned(),
                    credentials: self.credentials(key).ok_or_else(needs)?,
                    kms_key_id: self.kms_key_id.clone(),
                }
            }
            Provider::Google => {
                let file = self.service_account_file.as_ref().map(|file| base.join(file));
                let credentials = self.credentials(file);
                Login::Google(credentials.ok_or_else(|| needs("`service_account_file`"))?)
            }
            Provider::Azure => {
                let key = optional_source(self.account_key.as_ref(), base)?;
                Login::Azure {
                    account: self.account.clone().ok_or("Azure needs an `account`")?,
                    credentials: self.credentials(key).ok_or_else(|| needs("`account_key`"))?,
                }
            }
        })
    }

    /// A key that is set, although only another provider has it.
    fn foreign_key(&self, provider: Provider) -> Option<&'static str> {
        let keys = [
            ("region", Provider::S3, self.region.is_some()),
            ("access_key_id", Provider::S3, self.access_key_id.is_some()),
            ("secret_access_key", Provider::S3, self.secret_access_key.is_some()),
            ("session_token", Provider::S3, self.session_token.is_some()),
            ("kms_key_id", Provider::S3, self.kms_key_id.is_some()),
            ("service_account_file", Provider::Google, self.service_account_file.is_some()),
            ("account", Provider::Azure, self.account.is_some()),
            ("account_key", Provider::Azure, self.account_key.is_some()),
        ];
        keys.into_iter().find_map(|(key, of, is_set)| (is_set && of != provider).then_some(key))
    }

    /// `None` unless the settings choose exactly one of the key and the instance's identity.
    fn credentials<Key>(&self, key: Option<Key>) -> Option<Credentials<Key>> {
        match (key, self.instance_credentials) {
            (Some(key), false) => Some(Credentials::Key(key)),
            (None, true) => Some(Credentials::Instance),
            _ => None,
        }
    }
}

/// The name of a provider, and an example of its endpoint.
fn describe(provider: Provider) -> (&'static str, &'static str) {
    match provider {
        Provider::S3 => ("S3", "https://s3.eu-west-1.amazonaws.com"),
        Provider::Google => ("Google Cloud Storage", "https://storage.googleapis.com"),
        Provider::Azure => ("Azure", "https://ACCOUNT.blob.core.windows.net"),
    }
}

fn source(value: &ValueSource, base: &Path) -> Result<SecretSource, &'static str> {
    value.read(base).ok_or("a source needs exactly one of `env`, `file` and `command`")
}

fn optional_source(
    value: Option<&ValueSource>,
    base: &Path,
) -> Result<Option<SecretSource>, &'static str> {
    value.map(|value| source(value, base)).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// No client is built here, so nothing can be contacted.
    #[test]
    #[rustfmt::skip]
    fn credentials_must_be_named_explicitly() {
        use Provider::{Azure, Google, S3};
        let key = "access_key_id: {env: A}\nsecret_access_key: {file: b}";
        let both = format!("{key}\ninstance_credentials: true");
        let cases = [
            (S3,     key,                                      "Key("),
            (S3,     "instance_credentials: true",             "Instance"),
            (S3,     "",                                       "needs either"),
            (S3,     "access_key_id: {env: A}",                "needs either"),
            (S3,     &both,                                    "needs either"),
            (Google, "service_account_file: key.json",         "Key(\"/key.json"),
            (Google, "instance_credentials: true",             "Instance"),
            (Google, "",                                       "needs either"),
            (Google, key,                                      "`access_key_id` is not"),
            (Azure,  "account: a\naccount_key: {env: A}",      "Key("),
            (Azure,  "account: a\ninstance_credentials: true", "Instance"),
            (Azure,  "account: a",                             "needs either"),
            (Azure,  "account_key: {env: A}",                  "needs an `account`"),
            (Azure,  "account: a\nkms_key_id: k",              "`kms_key_id` is not"),
        ];
        for (provider, text, expected) in cases {
            let settings: BucketSettings =
                serde_yaml::from_str(&format!("url: s3://b\n{text}")).unwrap();
            let found = format!("{:?}", settings.login(provider, Path::new("/")));
            assert!(found.contains(expected), "{text}: {found}");
        }
    }
}
