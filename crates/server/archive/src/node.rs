//! One node's access to the ledger and the bucket, whether it leads or not.

use std::sync::Arc;
use std::time::Duration;

use bucket::Bucket;
use gate::{Gate, GateError, Reader};
use ledger::forms::Fault;
use ledger::forms::archive::AuditSegment;
use ledger::query::Read;
use ledger::query::archive::{self, View};
use types::{LogTime, NamespaceId};

use crate::error::ArchiveError;
use crate::meters::Meters;
use crate::object::download;
use crate::settings::{Settings, millis};
use crate::source::Source;

/// The archiver takes turns with the other long reads.
const READER: Reader = (NamespaceId::CLUSTER, None);

pub(crate) struct Node {
    pub(crate) gate: Arc<Gate>,
    pub(crate) settings: Settings,
    pub(crate) source: Source,
    pub(crate) meters: Meters,
}

impl Node {
    pub(crate) fn bucket(&self) -> &dyn Bucket {
        self.settings.bucket.as_ref()
    }

    /// What happened before this time has been old enough for the archive for `extra`.
    pub(crate) fn cutoff(&self, extra: Duration) -> LogTime {
        let age = self.settings.after.saturating_add(extra);
        LogTime(self.gate.now().0.saturating_sub(millis(age)))
    }

    pub(crate) async fn read_live<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Read) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, ArchiveError> {
        Ok(self.gate.read_aside(READER, move |_, state, _| Ok(read(state)?)).await?)
    }

    /// `read` is repeated after each fetch.
    pub(crate) async fn read_archived<T: Send + 'static>(
        &self,
        read: impl Fn(&View<'_>) -> Result<T, Fault> + Send + Sync + 'static,
    ) -> Result<T, ArchiveError> {
        Ok(self.gate.read_archived(READER, move |view, _| Ok(read(view)?)).await?)
    }

    /// Fails unless the bucket has the cluster's archive. Returns false if there is none yet.
    pub(crate) async fn check_bucket(&self) -> Result<bool, ArchiveError> {
        let Some(newest) = look(&self.gate, newest_seal)? else { return Ok(false) };
        match download(self.bucket(), &newest.object).await {
            // The loss of one object must not stop the archive for ever.
            Err(error) if error.is_damage() => {
                let first = look(&self.gate, |state| archive::audit_segment(state, 0))?;
                download(self.bucket(), &first.ok_or(error)?.object).await.map(|_| true)
            }
            result => result.map(|_| true),
        }
    }
}

/// Reads a few live rows on this thread.
pub(crate) fn look<T>(
    gate: &Gate,
    read: impl Fn(&dyn Read) -> Result<T, Fault>,
) -> Result<T, GateError> {
    Ok(gate.look(|state, _| Ok(read(state)?))?.0)
}

pub(crate) fn newest_seal(state: &dyn Read) -> Result<Option<AuditSegment>, Fault> {
    archive::audit_segment(state, archive::state(state)?.sealed_to.saturating_sub(1))
}
