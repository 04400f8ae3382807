//! How a cloud's store is reached: its endpoint and credentials, for a back end of `object_store`.

use std::fmt::Display;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use object_store::ObjectStore;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::GoogleCloudStorageBuilder;
use outbound::{Client, SecretSource};

use crate::keys::{AccessKey, AccountKey, KeyReader};
use crate::transport::{Retries, Transport};

/// The variables with which AWS tells a pod or a task where it gets credentials.
const AWS_VARIABLES: [(&str, AmazonS3ConfigKey); 6] = [
    ("AWS_ROLE_ARN", AmazonS3ConfigKey::RoleArn),
    ("AWS_WEB_IDENTITY_TOKEN_FILE", AmazonS3ConfigKey::WebIdentityTokenFile),
    ("AWS_ENDPOINT_URL_STS", AmazonS3ConfigKey::StsEndpoint),
    ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", AmazonS3ConfigKey::ContainerCredentialsRelativeUri),
    ("AWS_CONTAINER_CREDENTIALS_FULL_URI", AmazonS3ConfigKey::ContainerCredentialsFullUri),
    ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", AmazonS3ConfigKey::ContainerAuthorizationTokenFile),
];

/// The same for Azure.
const AZURE_VARIABLES: [(&str, AzureConfigKey); 5] = [
    ("AZURE_CLIENT_ID", AzureConfigKey::ClientId),
    ("AZURE_TENANT_ID", AzureConfigKey::AuthorityId),
    ("AZURE_FEDERATED_TOKEN_FILE", AzureConfigKey::FederatedTokenFile),
    ("AZURE_AUTHORITY_HOST", AzureConfigKey::AuthorityHost),
    ("IDENTITY_ENDPOINT", AzureConfigKey::MsiEndpoint),
];

/// The kind of store that a URL names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Provider {
    /// `s3://`: Amazon S3, or a compatible server.
    S3,
    /// `gs://`: Google Cloud Storage.
    Google,
    /// `az://`: Azure Blob Storage.
    Azure,
}

/// What requests to a store need.
#[derive(Debug)]
pub struct Access {
    /// The server's URL, without the name of the bucket.
    pub endpoint: String,
    /// How requests are authorised.
    pub login: Login,
    /// Sends them.
    pub client: Client,
    /// How long a failed one is retried.
    pub retries: Retries,
}

/// The settings of one [`Provider`].
#[derive(Debug)]
pub enum Login {
    /// For [`Provider::S3`].
    S3 {
        /// The region for which requests are signed.
        region: String,
        /// What they are signed with.
        credentials: Credentials<AccessKey>,
        /// The KMS key with which the store encrypts uploads.
        kms_key_id: Option<String>,
    },
    /// For [`Provider::Google`]. The key is the JSON file of a service account.
    Google(Credentials<PathBuf>),
    /// For [`Provider::Azure`].
    Azure {
        /// The name of the storage account.
        account: String,
        /// The key is one of the account's two.
        credentials: Credentials<SecretSource>,
    },
}

/// Where credentials come from.
#[derive(Debug)]
pub enum Credentials<Key> {
    /// The node's configuration names their source.
    Key(Key),
    /// The cloud issues them for the identity of the pod, the task or the machine.
    Instance,
}

impl Access {
    pub(crate) fn connect(self, bucket: &str) -> Result<Box<dyn ObjectStore>, String> {
        let Self { endpoint, login, client, retries } = self;
        outbound::host_of(&endpoint)
            .map_err(|why| format!("invalid endpoint: {why}; write it as https://HOST"))?;
        let transport = Transport::new(client, retries);
        let store = match login {
            Login::S3 { region, credentials, kms_key_id } => {
                let builder = s3(credentials, kms_key_id).with_region(region);
                let builder = builder.with_bucket_name(bucket).with_endpoint(endpoint);
                boxed(builder.with_retry(retries.config()).with_http_connector(transport).build())
            }
            Login::Google(credentials) => {
                let builder = google(credentials)?.with_bucket_name(bucket);
                let builder = builder.with_base_url(endpoint.trim_end_matches('/'));
                boxed(builder.with_retry(retries.config()).with_http_connector(transport).build())
            }
            Login::Azure { account, credentials } => {
                let builder = azure(credentials).with_account(account).with_container_name(bucket);
                let builder = builder.with_endpoint(endpoint.trim_end_matches('/').to_owned());
                boxed(builder.with_retry(retries.config()).with_http_connector(transport).build())
            }
        };
        store.map_err(|error| error.to_string())
    }
}

fn s3(credentials: Credentials<AccessKey>, kms_key_id: Option<String>) -> AmazonS3Builder {
    // A bucket with Object Lock refuses uploads without a checksum.
    let mut builder = AmazonS3Builder::new().with_checksum_algorithm(Checksum::SHA256);
    if let Some(id) = kms_key_id {
        builder = builder.with_sse_kms_encryption(id);
    }
    match credentials {
        Credentials::Key(key) => builder.with_credentials(Arc::new(KeyReader::new(key))),
        Credentials::Instance => from_environment(&AWS_VARIABLES)
            .fold(builder, |builder, (key, value)| builder.with_config(key, value)),
    }
}

fn google(credentials: Credentials<PathBuf>) -> Result<GoogleCloudStorageBuilder, String> {
    let builder = GoogleCloudStorageBuilder::new();
    let Credentials::Key(file) = credentials else { return Ok(builder) };
    let unusable = |why: &dyn Display| format!("cannot use {}: {why}", file.display());
    let text = fs::read_to_string(&file).map_err(|error| unusable(&error))?;
    let key = text.trim_start_matches('\u{feff}').trim();
    if !key.starts_with('{') {
        return Err(unusable(&"it is not the JSON file of a service account's key"));
    }
    Ok(builder.with_service_account_key(key))
}

fn azure(credentials: Credentials<SecretSource>) -> MicrosoftAzureBuilder {
    let builder = MicrosoftAzureBuilder::new();
    match credentials {
        Credentials::Key(key) => {
            builder.with_credentials(Arc::new(KeyReader::new(AccountKey(key))))
        }
        Credentials::Instance => from_environment(&AZURE_VARIABLES)
            .fold(builder, |builder, (key, value)| builder.with_config(key, value)),
    }
}

fn from_environment<K: Copy>(variables: &[(&str, K)]) -> impl Iterator<Item = (K, String)> {
    variables.iter().filter_map(|(name, key)| Some((*key, std::env::var(name).ok()?)))
}

fn boxed(
    store: object_store::Result<impl ObjectStore>,
) -> object_store::Result<Box<dyn ObjectStore>> {
    Ok(Box::new(store?))
}
