//! A bucket in a node's configuration.
//!
//! Invariant: neither the endpoint nor the credentials have a default, and no document can use the
//! credentials.

use std::path::Path;
use std::sync::Arc;

use bucket::{AccessKey, Bucket, Credentials, S3Access};
use outbound::ValueSource;
use serde::Deserialize;

use crate::config::egress::Egress;

/// An S3-compatible bucket, or a directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Bucket")]
pub(crate) struct BucketSettings {
    /// Either `s3://BUCKET/PREFIX`, or `file:///DIRECTORY` for a directory that all nodes share.
    #[schemars(extend("pattern" = "^(s3://[^/]|file:///.)"))]
    pub(crate) url: String,
    /// The URL of the S3 server, such as `https://s3.eu-west-1.amazonaws.com`. S3 requires it.
    #[schemars(url)]
    endpoint: Option<String>,
    /// The region of the bucket.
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
    /// Whether to use the AWS role of the pod, task or machine instead of an access key.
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
    pub(crate) fn open(&self, egress: &Egress, base: &Path) -> Result<Arc<dyn Bucket>, String> {
        bucket::open(&self.url, || {
            let no_endpoint = "S3 needs an `endpoint`, such as https://s3.eu-west-1.amazonaws.com";
            Ok(S3Access {
                endpoint: self.endpoint.clone().ok_or(no_endpoint)?,
                region: self.region.as_deref().unwrap_or(DEFAULT_REGION).to_owned(),
                credentials: self.credentials(base)?,
                client: egress.bucket_client(),
            })
        })
    }

    fn credentials(&self, base: &Path) -> Result<Credentials, String> {
        let read = |source: &ValueSource| {
            source.read(base).ok_or("a source needs exactly one of `env`, `file` and `command`")
        };
        match (&self.access_key_id, &self.secret_access_key, self.instance_credentials) {
            (Some(id), Some(secret), false) => Ok(Credentials::Key(AccessKey {
                id: read(id)?,
                secret: read(secret)?,
                session_token: self.session_token.as_ref().map(read).transpose()?,
            })),
            (None, None, true) if self.session_token.is_none() => Ok(Credentials::Instance),
            _ => Err("S3 needs either `access_key_id` and `secret_access_key`, or \
                      `instance_credentials: true`"
                .to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// No client is built here, so nothing can be contacted.
    #[test]
    #[rustfmt::skip]
    fn credentials_must_be_named_explicitly() {
        let key = "access_key_id: {env: A}\nsecret_access_key: {file: b}";
        let cases = [
            (key.to_owned(),                               "key"),
            ("instance_credentials: true".to_owned(),      "instance"),
            (String::new(),                                "refused"),
            ("access_key_id: {env: A}".to_owned(),         "refused"),
            (format!("{key}\ninstance_credentials: true"), "refused"),
        ];
        for (text, expected) in cases {
            let settings: BucketSettings =
                serde_yaml::from_str(&format!("url: s3://b\n{text}")).unwrap();
            let found = match settings.credentials(Path::new("/")) {
                Ok(Credentials::Key(_)) => "key",
                Ok(Credentials::Instance) => "instance",
                Err(_) => "refused",
            };
            assert_eq!(found, expected, "{text}");
        }
    }
}
