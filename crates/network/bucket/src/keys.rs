//! Keys that are read again from time to time, so that they can be replaced without a restart.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use object_store::azure::{AzureAccessKey, AzureCredential};
use outbound::SecretSource;
use tokio::sync::Mutex;

/// How soon a changed key takes effect.
const READ_KEY_EVERY: Duration = Duration::from_secs(30);

/// The sources of an access key for S3.
#[derive(Debug)]
pub struct AccessKey {
    /// Its id.
    pub id: SecretSource,
    /// Its secret.
    pub secret: SecretSource,
    /// The token of a temporary key.
    pub session_token: Option<SecretSource>,
}

/// The source of a key of an Azure storage account.
#[derive(Debug)]
pub(crate) struct AccountKey(pub(crate) SecretSource);

pub(crate) trait Key: Debug + Send + Sync {
    type Credential: Debug + Send + Sync;

    fn read(&self) -> impl Future<Output = Result<Self::Credential, String>> + Send;
}

#[derive(Debug)]
pub(crate) struct KeyReader<K: Key> {
    key: K,
    last: Mutex<Option<(Instant, Arc<K::Credential>)>>,
}

impl Key for AccessKey {
    type Credential = AwsCredential;

    async fn read(&self) -> Result<AwsCredential, String> {
        Ok(AwsCredential {
            key_id: read(&self.id).await?,
            secret_key: read(&self.secret).await?,
            token: match &self.session_token {
                Some(source) => Some(read(source).await?),
                None => None,
            },
        })
    }
}

impl Key for AccountKey {
    type Credential = AzureCredential;

    async fn read(&self) -> Result<AzureCredential, String> {
        // The library's error would show a byte of the key.
        let key = AzureAccessKey::try_new(&read(&self.0).await?).map_err(|_| "it is not Base64")?;
        Ok(AzureCredential::AccessKey(key))
    }
}

impl<K: Key> KeyReader<K> {
    pub(crate) fn new(key: K) -> Self {
        Self { key, last: Mutex::default() }
    }
}

#[async_trait]
impl<K: Key> CredentialProvider for KeyReader<K> {
    type Credential = K::Credential;

    async fn get_credential(&self) -> object_store::Result<Arc<K::Credential>> {
        let mut last = self.last.lock().await;
        if let Some((read_at, credential)) = &*last
            && read_at.elapsed() < READ_KEY_EVERY
        {
            return Ok(credential.clone());
        }
        let credential = Arc::new(self.key.read().await.map_err(|why| {
            let source = format!("the access key is unavailable: {why}").into();
            object_store::Error::Generic { store: "bucket", source }
        })?);
        *last = Some((Instant::now(), credential.clone()));
        Ok(credential)
    }
}

async fn read(source: &SecretSource) -> Result<String, String> {
    let value = source.read().await?;
    if value.contains(char::is_control) {
        return Err("it contains a line break or another control character".to_owned());
    }
    Ok(value.as_str().to_owned())
}
