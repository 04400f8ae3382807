//! Recording the rows of runs. They change no intent, and have no audit leaves.

use types::{AgentId, Digest, NamespaceId};

use crate::forms::Fault;
use crate::forms::runs::{RunRow, run_id, run_key};
use crate::forms::table::due::DueKind;
use crate::query::{Read, runs};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    /// A row is on the schedule once, however often it changes.
    pub(crate) fn run_changed(
        &mut self,
        namespace: NamespaceId,
        id: &Digest,
        row: &RunRow,
    ) -> Result<(), Fault> {
        if runs::stored(&self.ledger, namespace, id)?.is_none() {
            self.schedule.add(row.kept_until, namespace, DueKind::RunEnd, &id.0);
        }
        self.ledger.put_encoded(run_key(namespace, id), row);
        Ok(())
    }

    /// Notes that a run has lost an intent, whose write a later start would make again.
    pub(crate) fn mark_run_erased(
        &mut self,
        namespace: NamespaceId,
        agent: AgentId,
        name: &str,
    ) -> Result<(), Fault> {
        let id = run_id(agent, &Digest::of(name.as_bytes()));
        if let Some(row) = runs::stored(&self.ledger, namespace, &id)? {
            self.ledger.put_encoded(run_key(namespace, &id), &RunRow { is_erased: true, ..row });
        }
        Ok(())
    }
}
