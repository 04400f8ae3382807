//! Holds back a node's tasks: until the feature level lets it serve, and those that send to other
//! systems also until a restored cluster takes over.

use std::sync::Arc;
use std::time::Duration;

use gate::Gate;
use ledger::query::{self, ClusterMode};
use tokio::sync::watch;

/// The shortest pause between two looks at the cluster's mode.
const PAUSE: Duration = Duration::from_millis(50);

/// Holds back the tasks that act on other systems.
pub(crate) struct TakeOver {
    pub(crate) gate: Arc<Gate>,
    pub(crate) stopping: watch::Receiver<bool>,
}

impl TakeOver {
    /// Runs a task once this node serves a cluster in production, unless the node stops first.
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
        self.gate.until_serving().await;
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
            self.gate.log().wait_for_upload().await;
        }
    }
}

/// Runs a task that proposes commands, as soon as the feature level lets this node serve.
pub(crate) fn once_serving<T: Future<Output = ()>>(
    gate: &Arc<Gate>,
    task: T,
) -> impl Future<Output = ()> + use<T> {
    let gate = gate.clone();
    async move {
        gate.until_serving().await;
        task.await;
    }
}

/// Resolves when the node is told to stop.
pub(crate) async fn told_to(mut stopping: watch::Receiver<bool>) {
    // An error means that the node has stopped, which is the same.
    let _ = stopping.wait_for(|stop| *stop).await;
}
