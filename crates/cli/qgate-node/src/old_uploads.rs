//! Finds out whether the cluster that this one was restored from still uploads its backup.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use gate::Gate;
use http_api::OldCluster;
use ledger::query;
use replica::ListedBackup;
use tokio::time::timeout;

use crate::bucket_backup::{self, time_text};
use crate::config::Config;

/// The loss of the old cluster may have taken its bucket too, so a take-over does not wait long.
const BUCKET_ANSWERS_WITHIN: Duration = Duration::from_secs(4);

/// Looks for uploads of the old cluster, at the restored URL and at this node's own.
pub(crate) struct OldUploads {
    pub(crate) gate: Arc<Gate>,
    pub(crate) config: Config,
}

impl OldCluster for OldUploads {
    fn sign_of_life(&self) -> Pin<Box<dyn Future<Output = Option<String>> + Send + '_>> {
        Box::pin(async {
            let restore = self.gate.look(|state, _| Ok(query::last_restore(state)?)).ok()?.0;
            let own = self.config.backup.as_ref().map(|backup| backup.bucket.url.clone());
            let mut urls = Vec::from_iter(restore.and_then(|row| row.options.backup_url));
            urls.extend(own.filter(|own| !urls.contains(own)));
            for url in urls {
                let found = timeout(BUCKET_ANSWERS_WITHIN, self.running_at(&url)).await;
                match found.unwrap_or_else(|_| Err("the bucket does not answer".into())) {
                    Ok(Some(ListedBackup { folder, last_upload: Some(time), .. })) => {
                        return Some(format!(
                            "it uploaded to {url}/{folder} at {}",
                            time_text(time)
                        ));
                    }
                    Ok(_) => {}
                    Err(error) => {
                        tracing::warn!(url, error, "cannot see whether the old cluster uploads");
                    }
                }
            }
            None
        })
    }
}

impl OldUploads {
    async fn running_at(&self, url: &str) -> Result<Option<ListedBackup>, String> {
        let bucket = bucket_backup::open(&self.config, Some(url), bucket::Retries::Brief)
            .map_err(|failure| failure.what)?;
        let read =
            self.gate.look(|state, _| Ok((query::cluster(state)?, query::ancestors(state)?)));
        let (Some(own), ancestors) = read.map_err(|error| error.to_string())?.0 else {
            return Ok(None);
        };
        let (key, now) = (&self.gate.settings().data_key, self.gate.now());
        let found = replica::running_predecessor(bucket, key, &own, &ancestors, now).await;
        found.map_err(|error| error.to_string())
    }
}
