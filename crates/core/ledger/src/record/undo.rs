//! Records the events of undos.

use types::{Effect, IntentId, NamespaceId, Phase, Stamp};

use crate::forms::Fault;
use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::undo::{LeafUndo, UndoEvent};
use crate::query::undo::undos::{row_key, step_key, unfinished_key, write_key};
use crate::query::{Read, state};
use crate::record::Recorder;
use crate::record::outward::deliveries::Attribution;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_undo(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        undo: IntentId,
        event: &UndoEvent,
    ) -> Result<(), Fault> {
        let (mut actor, mut detail) = (None, LeafDetail::default());
        let (intent, leaf) = match event {
            UndoEvent::Planned(row) => {
                self.ledger.put_encoded(row_key(namespace, undo), row);
                return Ok(());
            }
            UndoEvent::Started { steps, writes, withdrawn } => {
                self.ledger.put(unfinished_key(namespace, undo), []);
                for write in writes {
                    self.ledger.put(write_key(namespace, *write, undo), []);
                }
                let head = state::expect_head(&self.ledger, namespace, undo)?;
                actor = Some(head.agent);
                detail.actor_name =
                    state::agent(&self.ledger, namespace, head.agent)?.map(|row| row.name);
                let writes = writes.len() as u64;
                (undo, LeafUndo::Started { writes, steps: *steps, withdrawn: *withdrawn })
            }
            UndoEvent::Advanced(row) => {
                self.ledger.put_encoded(row_key(namespace, undo), row);
                let Some(step) = row.last else { return Ok(()) };
                let number = row.next.saturating_sub(1);
                self.ledger.put_encoded(step_key(namespace, undo, number), &step);
                (step, LeafUndo::StepOf(undo))
            }
            UndoEvent::Finished(phase) => {
                self.ledger.delete(unfinished_key(namespace, undo));
                let Some(phase) = *phase else { return Ok(()) };
                let mut head = state::expect_head(&self.ledger, namespace, undo)?;
                head.effect = (phase == Phase::Failed).then_some(Effect::Partial);
                let by_gate = Attribution { actor: "system", reason: None };
                self.tell(stamp, namespace, &head, phase, &by_gate)?;
                self.change_phase(stamp, namespace, head, phase)?;
                (undo, LeafUndo::Finished(phase))
            }
        };
        let body = LeafBody::Undo(leaf);
        self.leaf(stamp, namespace, actor, Some(intent), body, &detail)
    }
}
