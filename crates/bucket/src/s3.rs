//! How an S3 server is reached: its credentials, and the node's own HTTP client.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use http::{Method, Request};
use http_body_util::BodyExt as _;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, AwsCredential};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::{ClientOptions, CredentialProvider, RetryConfig};
use outbound::{Client, SecretSource, SendError};
use tokio::sync::Mutex;

/// More than any object that the gate writes.
const OBJECT_BYTES_MAX: usize = 128 * 1024 * 1024;

/// The time-out of an empty upload. It is short, because later uploads wait for it.
const UPLOAD_WITHIN: Duration = Duration::from_secs(10);

/// A slower upload times out.
const UPLOAD_BYTES_PER_SECOND_MIN: u64 = 128 * 1024;

/// The time-out of other requests.
const ANSWER_WITHIN: Duration = Duration::from_secs(60);

const RETRIES_MAX: usize = 3;

/// How soon a changed access key takes effect.
const READ_KEY_EVERY: Duration = Duration::from_secs(30);

/// The variables with which AWS tells a pod or a task where it gets credentials.
const ROLE_VARIABLES: [(&str, AmazonS3ConfigKey); 6] = [
    ("AWS_ROLE_ARN", AmazonS3ConfigKey::RoleArn),
    ("AWS_WEB_IDENTITY_TOKEN_FILE", AmazonS3ConfigKey::WebIdentityTokenFile),
    ("AWS_ENDPOINT_URL_STS", AmazonS3ConfigKey::StsEndpoint),
    ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", AmazonS3ConfigKey::ContainerCredentialsRelativeUri),
    ("AWS_CONTAINER_CREDENTIALS_FULL_URI", AmazonS3ConfigKey::ContainerCredentialsFullUri),
    ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", AmazonS3ConfigKey::ContainerAuthorizationTokenFile),
];

/// What requests to an S3 server need.
#[derive(Debug)]
pub struct S3Access {
    /// The server's URL, without the name of the bucket.
    pub endpoint: String,
    /// The region for which requests are signed.
    pub region: String,
    /// What they are signed with.
    pub credentials: Credentials,
    /// Sends them.
    pub client: Client,
}

/// Where credentials come from.
#[derive(Debug)]
pub enum Credentials {
    /// The node's configuration names their sources.
    Key(AccessKey),
    /// AWS issues them for the role of the pod, the task or the machine.
    Instance,
}

/// The sources of an access key.
#[derive(Debug)]
pub struct AccessKey {
    /// Its id.
    pub id: SecretSource,
    /// Its secret.
    pub secret: SecretSource,
    /// The token of a temporary key.
    pub session_token: Option<SecretSource>,
}

impl S3Access {
    pub(crate) fn connect(self, bucket: &str) -> Result<AmazonS3, String> {
        outbound::host_of(&self.endpoint).map_err(|why| format!("invalid endpoint: {why}"))?;
        let mut builder = AmazonS3Builder::new()
            .with_bucket_name(bucket)
            .with_endpoint(self.endpoint)
            .with_region(self.region)
            .with_retry(RetryConfig { max_retries: RETRIES_MAX, ..RetryConfig::default() })
            .with_http_connector(Transport(Arc::new(self.client)));
        match self.credentials {
            Credentials::Key(key) => {
                let reader = KeyReader { key, last: Mutex::default() };
                builder = builder.with_credentials(Arc::new(reader));
            }
            Credentials::Instance => {
                for (variable, key) in ROLE_VARIABLES {
                    if let Ok(value) = std::env::var(variable) {
                        builder = builder.with_config(key, value);
                    }
                }
            }
        }
        builder.build().map_err(|error| error.to_string())
    }
}

#[derive(Debug)]
struct KeyReader {
    key: AccessKey,
    last: Mutex<Option<(Instant, Arc<AwsCredential>)>>,
}

#[async_trait]
impl CredentialProvider for KeyReader {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut last = self.last.lock().await;
        if let Some((read_at, credential)) = &*last
            && read_at.elapsed() < READ_KEY_EVERY
        {
            return Ok(credential.clone());
        }
        let credential = Arc::new(AwsCredential {
            key_id: read(&self.key.id).await?,
            secret_key: read(&self.key.secret).await?,
            token: match &self.key.session_token {
                Some(source) => Some(read(source).await?),
                None => None,
            },
        });
        *last = Some((Instant::now(), credential.clone()));
        Ok(credential)
    }
}

async fn read(source: &SecretSource) -> object_store::Result<String> {
    let why = match source.read().await {
        Ok(value) if !value.contains(char::is_control) => return Ok(value.as_str().to_owned()),
        Ok(_) => "it contains a line break or another control character".to_owned(),
        Err(why) => why,
    };
    let source = format!("the access key is unavailable: {why}").into();
    Err(object_store::Error::Generic { store: "S3", source })
}

#[derive(Debug, Clone)]
struct Transport(Arc<Client>);

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let timeout = if head.method == Method::PUT {
            UPLOAD_WITHIN + Duration::from_secs(body.len() as u64 / UPLOAD_BYTES_PER_SECOND_MIN)
        } else {
            ANSWER_WITHIN
        };
        match self.0.transfer(Request::from_parts(head, body), timeout, OBJECT_BYTES_MAX).await {
            Ok(response) => Ok(response.map(Into::into)),
            Err(error @ SendError::NotSent(_)) => {
                Err(HttpError::new(HttpErrorKind::InvalidRequest, error))
            }
            // This kind is retried, which is safe for every request that a bucket makes.
            Err(error) => Err(HttpError::new(HttpErrorKind::Request, error)),
        }
    }
}
