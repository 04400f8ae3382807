//! A restored cluster sends nothing to other systems until it takes over.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use gate::Gate;
use http_api::OldCluster;
use ledger::query::{self, ClusterMode};
use replica::{ListedBackup, Replica};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::bucket_backup::{self, time_text};
use crate::config::Config;
use crate::listeners::told_to;

/// The shortest pause between two looks at the cluster's mode.
const PAUSE: Duration = Duration::from_millis(50);

/// The loss of the old cluster may have taken its bucket too, so a take-over does not wait long.
const BUCKET_ANSWERS_WITHIN: Duration = Duration::from_secs(4);

/// Holds back the tasks that act on other systems.
#[derive(Clone)]
pub(crate) struct TakeOver {
    pub(crate) gate: Arc<Gate>,
    pub(crate) replica: Arc<Replica>,
    pub(crate) stopping: watch::Receiver<bool>,
}

/// Looks for uploads of the old cluster, at the restored URL and at this node's own.
pub(crate) struct OldUploads {
    pub(crate) gate: Arc<Gate>,
    pub(crate) config: Config,
}

impl TakeOver {
    /// Runs a task once the cluster is in production, unless the node stops first.
    pub(crate) async fn then(self, task: impl Future<Output = ()>) {
        tokio::select! {
            () = self.in_production() => {}
            () = told_to(self.stopping.clone()) => return,
        }
        task.await;
    }

    /// Logs why a restored copy is silent, and when that ends.
    pub(crate) async fn announce(self) {
        let mode = self.gate.look(|state, _| Ok(query::cluster_mode(state)?));
        match mode.map(|(mode, _)| mode) {
            Ok(Some(ClusterMode::Rehearsal)) => {
                tracing::info!("this cluster is a rehearsal, and sends and uploads nothing");
            }
            Ok(Some(ClusterMode::Standby)) => {
                tracing::info!("this cluster is a restored copy, and sends nothing while frozen");
                self.then(async { tracing::info!("this cluster has taken over") }).await;
            }
            _ => {}
        }
    }

    async fn in_production(&self) {
        let (mut wakeups, mut was_copy) = (self.gate.wakeups(PAUSE), false);
        loop {
            match self.gate.look(|state, _| Ok(query::cluster_mode(state)?)) {
                Ok((Some(ClusterMode::Production), _)) => break,
                Ok((mode, _)) => was_copy |= mode.is_some(),
                // Whoever needs the state reports that.
                Err(_) => {}
            }
            wakeups.after_entry().await;
        }
        if was_copy {
            // Otherwise, the next restore could pass over a cluster that has already written.
            self.replica.wait_for_upload().await;
        }
    }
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
        let bucket =
            bucket_backup::open(&self.config, Some(url)).map_err(|failure| failure.what)?;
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
