//! Taking back the marks of a write that is rolled back, so that it satisfies no `require_earlier`.
//!
//! Invariant: the marks are gone from the claim of a rollback on, and return only if that rollback
//! is known to have changed nothing.

use policy::budgets::Quantity;
use types::{Effect, Feature, IntentId, NamespaceId, Phase};

use crate::forms::intents::Head;
use crate::forms::{Fault, table};
use crate::query::{Read, state};
use crate::record::Recorder;
use crate::record::rules::bookings::Changes;

impl<R: Read> Recorder<R> {
    /// Notes a write in its new rollback, if it has left marks.
    pub(crate) fn note_undone(
        &mut self,
        namespace: NamespaceId,
        write: &Head,
        rollback: IntentId,
    ) -> Result<(), Fault> {
        if write.phase != Phase::Succeeded
            || write.booked_at.is_none()
            || !state::has_feature(&self.ledger, Feature::UndoneMarks)?
        {
            return Ok(());
        }
        let content = state::shared_content(&self.ledger, namespace, write)?;
        let mut marks = content.decision.grounds.iter().flat_map(|grounds| &grounds.marks);
        if content.proposal.undoes.is_none() && marks.any(|mark| mark.needs_success) {
            let mut head = state::expect_head(&self.ledger, namespace, rollback)?;
            head.revokes.get_or_insert_default().writes.push(write.id);
            self.ledger.put_encoded(table::intent(namespace, rollback), &head);
        }
        Ok(())
    }

    /// Takes back or restores the marks of the writes of a rollback that enters another phase.
    pub(crate) fn follow_rollback(
        &mut self,
        namespace: NamespaceId,
        rollback: &mut Head,
        phase: Phase,
    ) -> Result<(), Fault> {
        let Some(revoked) = &mut rollback.revokes else { return Ok(()) };
        let may_have_run = match phase {
            Phase::Claimed | Phase::InDoubt | Phase::Succeeded => true,
            Phase::Failed => rollback.effect != Some(Effect::None),
            Phase::Held => false,
            Phase::Allowed if rollback.phase == Phase::Claimed => false,
            _ => revoked.is_applied,
        };
        if may_have_run != revoked.is_applied {
            revoked.is_applied = may_have_run;
            for write in &revoked.writes {
                self.count_revocation(namespace, *write, may_have_run)?;
            }
        }
        Ok(())
    }

    /// Several rollbacks may each restore a part of one write. Its marks are gone while any counts.
    fn count_revocation(
        &mut self,
        namespace: NamespaceId,
        write: IntentId,
        is_added: bool,
    ) -> Result<(), Fault> {
        let Some(mut head) = state::head(&self.ledger, namespace, write)? else { return Ok(()) };
        let before = head.revocations.unwrap_or(0);
        let after = if is_added { before.saturating_add(1) } else { before.saturating_sub(1) };
        head.revocations = (after > 0).then_some(after);
        self.ledger.put_encoded(table::intent(namespace, write), &head);
        let change = match (before, after) {
            (0, 1) => (Quantity::ZERO, Quantity::ONE),
            (1, 0) => (Quantity::ONE, Quantity::ZERO),
            _ => return Ok(()),
        };
        let grounds = self.content(namespace, &head)?.decision.grounds;
        let marks = grounds.iter().flat_map(|grounds| &grounds.marks);
        for mark in marks.filter(|mark| mark.needs_success) {
            // The mark was booked when the write succeeded, which was its last change.
            let changes = Changes::from([(head.changed_at, change)]);
            self.change_bookings((namespace, &mark.account), changes)?;
        }
        Ok(())
    }
}
