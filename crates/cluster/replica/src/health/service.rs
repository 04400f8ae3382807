//! A node takes itself out of service when its state cannot be trusted: it answers nothing from it
//! any more.
//!
//! Promise: nor does it after a restart, where the fault is certain. Invariant: the node continues
//! to vote and to store entries, so that it costs no majority; it does not lead.

use store::StoreError;
use store::log::LogStore;

use crate::health::unfit::StateFault;
use crate::peers::probe::step_aside;
use crate::shared::Core;

impl Core {
    /// Stops answering from this node's state.
    pub(crate) fn take_out_of_service(&self, unfit: StateFault, why: &str) {
        tracing::error!(why, "out of service");
        self.meters.out_of_service(unfit);
        self.bar(|bars| bars.unfit = Some(unfit));
        self.queue.close();
    }
}

/// Takes a node out of service, permanently if `for_good`, and transfers leadership.
pub(crate) async fn leave(core: &Core, unfit: StateFault, why: String, for_good: bool) {
    core.take_out_of_service(unfit, &why);
    if for_good {
        futures::future::join(remember(core, unfit, why), step_aside(core)).await;
    } else {
        step_aside(core).await;
    }
}

/// Keeps a node out of service after its next start.
pub(crate) async fn remember(core: &Core, unfit: StateFault, why: String) {
    let log = core.log.clone();
    let save = move || log.save_meta_wait(unfit.kept_as(), why.as_bytes());
    if let Ok(Err(error)) = platform::blocking(save).await {
        // After a restart it detects the fault again.
        tracing::error!(%error, "cannot save that this node is out of service");
    }
}

/// The damage that any part of this node has found, with what to do about it.
pub(crate) fn damage_found(core: &Core) -> Option<String> {
    let what = core.state.damage().what()?;
    Some(format!("{what}; remove this node and let it join under a new id"))
}

/// The permanent fault of the state that was saved before a restart, and its reason.
pub(crate) fn remembered(log: &LogStore) -> Result<Option<(StateFault, String)>, StoreError> {
    for unfit in [StateFault::Differs, StateFault::Damaged] {
        if let Some(why) = log.meta(unfit.kept_as())? {
            return Ok(Some((unfit, String::from_utf8_lossy(&why).into_owned())));
        }
    }
    Ok(None)
}
