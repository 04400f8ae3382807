//! Takes a node out of service if its files are lost while it runs, or if damage stops it.
//!
//! Promise: a node that has lost a file of its log stops voting and storing entries, and does not
//! start on what is left, which may be an older copy, until an operator has looked at it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use store::{FileWatch, Loss};

use crate::health::service;
use crate::health::unfit::StateFault;
use crate::membership::begin::StartError;
use crate::peers::probe::step_aside;
use crate::shared::Core;

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// How long a leader without its log tries to transfer leadership.
const HAND_OVER_WAIT: Duration = Duration::from_secs(1);

/// The file in the data directory that prevents the next start. It contains the reason.
const MARKER: &str = "files-lost";

/// Refuses a data directory whose log was lost under a running node.
pub(crate) fn check_marker(data_dir: &Path) -> Result<(), StartError> {
    let marker = data_dir.join(MARKER);
    if marker.exists() { Err(StartError::FilesLost(marker)) } else { Ok(()) }
}

/// Runs until it is aborted, or the log is lost.
pub(crate) async fn run(core: Arc<Core>, watch: Arc<FileWatch>) {
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
        // After a loss in the state, the probes transfer leadership.
        if let Some(Loss::Log(what)) = check(&core, watch.clone()).await {
            _ = tokio::time::timeout(HAND_OVER_WAIT, step_aside(&core)).await;
            return core.fail(format!("its Raft log is lost: {what}"));
        }
    }
}

/// Records damage as the node stops, which it may do before any periodic check has run.
pub(crate) async fn record_at_stop(core: &Core, watch: Arc<FileWatch>) {
    let fault = core.fault.borrow().clone();
    if let Some(reason) = fault {
        // A lost file can be put back, so the errors that it causes are not permanent damage.
        if check(core, watch).await.is_some() {
            return;
        }
        if store::reports_damage(&reason) {
            core.state.damage().note(reason);
        }
    }
    if let Some(why) = service::damage_found(core) {
        if !core.look.is_out_of_service() {
            core.take_out_of_service(StateFault::Damaged, &why);
        }
        service::remember(core, StateFault::Damaged, why).await;
    }
}

async fn check(core: &Core, watch: Arc<FileWatch>) -> Option<Loss> {
    let (log, state) = (core.log.clone(), core.state.clone());
    let data_dir = core.config.data_dir.clone();
    let checked = platform::blocking(move || {
        let loss = watch.check(&log, &state);
        // Without `raft/`, nothing is left that a start could mistake for this node's log.
        if let Some(Loss::Log(what)) = &loss
            && data_dir.join("raft").is_dir()
            && let Err(error) = std::fs::write(data_dir.join(MARKER), format!("{what}\n"))
        {
            tracing::error!(%error, "cannot record that files were lost; do not restart this node");
        }
        loss
    });
    let loss = checked.await.ok()??;
    if !core.look.is_out_of_service() {
        let (Loss::Log(what) | Loss::State(what)) = &loss;
        let why =
            format!("{what}; put the original back and restart this node, or replace the node");
        core.take_out_of_service(StateFault::Damaged, &why);
    }
    Some(loss)
}
