//! Recording previews and rollbacks: requested readings, their rows, judgements with these in view,
//! and rollbacks.

use alloc::boxed::Box;
use alloc::string::String;

use types::codec::encode;
use types::limits::REQUEST_KEY_KEPT_MS;
use types::{Feature, IntentId, LogTime, NamespaceId, Outcome, Phase, Reason, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, LeafRows};
use crate::forms::execution::{EXECUTOR, OrderStatus};
use crate::forms::intents::{Head, Judgement};
use crate::forms::previews::{
    Drifted, MEASURED, PREVIEW_FAILED, PreviewEvent, PreviewRetry, PreviewRow, RowsWanted,
};
use crate::forms::table::due::DueKind;
use crate::forms::{Effect, Fault, table};
use crate::query::previews::{self, effect_chunks};
use crate::query::retries::lookup_retry;
use crate::query::sameness::keys::needed_until;
use crate::query::undo::rollbacks::rollbacks_of;
use crate::query::{Read, state};
use crate::record::Recorder;
use crate::record::outward::deliveries::Attribution;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_preview(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &PreviewEvent,
    ) -> Result<(), Fault> {
        match event {
            PreviewEvent::RowsKept { intent, number, chunk, rows } => {
                if (*number, *chunk) == (MEASURED, 0) {
                    for old in 1..effect_chunks(&self.ledger, namespace, *intent)? {
                        self.ledger.delete(table::preview_chunk(namespace, *intent, MEASURED, old));
                    }
                }
                let key = table::preview_chunk(namespace, *intent, *number, *chunk);
                self.ledger.put(key, rows.as_slice());
                Ok(())
            }
            PreviewEvent::RowsWanted { intent, wanted, by } => {
                // A void decision may have been about another database.
                let before = previews::preview_row(&self.ledger, namespace, *intent)?;
                let is_retried = before.as_ref().is_some_and(|row| row.retry.is_some());
                let measured = before.and_then(|row| row.measured).filter(|_| !wanted.is_void);
                // The gate asks for a new decision, of which an earlier retry knows nothing.
                if by.is_none() && is_retried {
                    self.want_no_rows(namespace, *intent)?;
                }
                self.want_rows(namespace, *intent, *wanted, measured)?;
                let Some((person, name)) = by else { return Ok(()) };
                self.end_retries(stamp, namespace, *intent)?;
                let detail = LeafDetail { actor_name: Some(name.clone()), ..LeafDetail::default() };
                let body = LeafBody::RowsWanted;
                self.leaf(stamp, namespace, Some(*person), Some(*intent), body, &detail)
            }
            PreviewEvent::RollbackBegan { intent, rollback, by, name } => {
                let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
                if state::has_feature(&self.ledger, Feature::WriteEffects)? {
                    let earlier = rollbacks_of(&self.ledger, namespace, &head)?;
                    head.rollbacks = Some([earlier, alloc::vec![*rollback]].concat());
                }
                head.undone_by = Some(*rollback);
                self.note_undone(namespace, &head, *rollback)?;
                self.ledger.put(table::intent(namespace, *intent), encode(&head));
                let detail = LeafDetail { actor_name: Some(name.clone()), ..LeafDetail::default() };
                let body = LeafBody::RollbackBegan(*rollback);
                self.leaf(stamp, namespace, Some(*by), Some(*intent), body, &detail)
            }
            PreviewEvent::RowsRead { intent, row, judgement } => {
                self.rows_read(stamp, namespace, *intent, row, judgement.as_deref())
            }
            PreviewEvent::Postponed { intent, retry, reason } => {
                self.postponed(stamp, namespace, *intent, retry, reason)
            }
        }
    }

    /// Adds an intent to the list of those whose targets the executor reads.
    pub(crate) fn want_rows(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        wanted: RowsWanted,
        measured: Option<String>,
    ) -> Result<(), Fault> {
        let before = previews::preview_row(&self.ledger, namespace, intent)?.unwrap_or_default();
        let row = PreviewRow { wanted: Some(wanted), measured, ..before };
        self.ledger.put(table::preview(namespace, intent), encode(&row));
        self.ledger.put(table::rows_wanted(namespace, intent), []);
        self.effects.push(Effect::WorkChanged(namespace, intent));
        Ok(())
    }

    /// Removes an intent whose reading is not needed any more.
    pub(crate) fn want_no_rows(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<(), Fault> {
        let row = previews::preview_row(&self.ledger, namespace, intent)?;
        if let Some(row) = row.filter(|row| row.due().is_some()) {
            let row = PreviewRow { wanted: None, retry: None, ..row };
            self.ledger.put(table::preview(namespace, intent), encode(&row));
            self.ledger.delete(table::rows_wanted(namespace, intent));
        }
        Ok(())
    }

    fn postponed(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        retry: &PreviewRetry,
        reason: &Reason,
    ) -> Result<(), Fault> {
        let before = previews::preview_row(&self.ledger, namespace, intent)?.unwrap_or_default();
        let preview = PreviewRow { wanted: None, retry: Some(retry.clone()), ..before };
        self.ledger.put_encoded(table::preview(namespace, intent), &preview);
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        self.keep_first_answer(stamp.time, namespace, &head)?;
        let mut row = state::content_row(&self.ledger, namespace, intent, head.revision)?;
        row.content.decision.reasons.retain(|one| one.rule != PREVIEW_FAILED);
        row.content.decision.reasons.push(reason.clone());
        self.ledger.put_encoded(table::content(namespace, intent, head.revision), &row);
        self.mark(&mut head, stamp, Phase::Held)?;
        self.ledger.put_encoded(table::intent(namespace, intent), &head);
        let body = LeafBody::RowsRead(Box::new(LeafRows {
            number: preview.number.saturating_add(1),
            rows: None,
            counts: None,
            fault: Some(row.content.salt.commit(retry.why.as_bytes())),
            outcome: None,
            approval_digest: None,
        }));
        let (actor_name, reason) = (Some(EXECUTOR.into()), Some(retry.why.clone()));
        let detail = LeafDetail { actor_name, reason, ..LeafDetail::default() };
        self.leaf(stamp, namespace, None, Some(intent), body, &detail)
    }

    /// An outage must not reorder writes that need no reviewer, so an intent that only a retried
    /// preview holds keeps its place in the list of its `order_by` key.
    pub(crate) fn set_waiting_for_preview(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
        waits: bool,
    ) -> Result<(), Fault> {
        // Retried look-ups keep the place themselves.
        if head.order_key.is_some()
            && state::has_feature(&self.ledger, Feature::PreviewRetries)?
            && lookup_retry(&self.ledger, head)?.is_none()
        {
            self.set_waiting(namespace, head, waits);
        }
        Ok(())
    }

    fn rows_read(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        row: &PreviewRow,
        judgement: Option<&Judgement>,
    ) -> Result<(), Fault> {
        self.replace_preview(namespace, intent, Some(row))?;
        if row.retry.is_none() {
            self.ledger.delete(table::rows_wanted(namespace, intent));
        }
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        if let Some(judgement) = judgement {
            let objects = |one: &Reason| one.outcome > Outcome::Allow && one.rule != PREVIEW_FAILED;
            let waits = row.due().is_some_and(|wanted| wanted.may_allow)
                && !judgement.decision.reasons.iter().any(objects);
            self.set_waiting_for_preview(namespace, &head, waits)?;
            self.judged_with_rows(stamp, namespace, &mut head, judgement)?;
        }
        let content = self.content(namespace, &head)?;
        let body = LeafBody::RowsRead(Box::new(LeafRows {
            number: row.number,
            rows: row.rows.map(|rows| content.salt.commit(&rows.digest.0)),
            counts: row.rows.map(|rows| rows.counts),
            fault: row.fault.as_ref().map(|why| content.salt.commit(why.as_bytes())),
            outcome: judgement.map(|judgement| judgement.decision.outcome),
            approval_digest: judgement.map(|judgement| judgement.approval.digest),
        }));
        let detail = LeafDetail {
            actor_name: Some(EXECUTOR.into()),
            reason: row.fault.clone(),
            ..LeafDetail::default()
        };
        self.leaf(stamp, namespace, None, Some(intent), body, &detail)?;
        judgement.map_or(Ok(()), |new| self.approver_leaves(stamp, namespace, &head, &new.decision))
    }

    fn judged_with_rows(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &mut Head,
        judgement: &Judgement,
    ) -> Result<(), Fault> {
        let id = head.id;
        self.keep_first_answer(stamp.time, namespace, head)?;
        let mut row = state::content_row(&self.ledger, namespace, id, head.revision)?;
        row.content.decision = judgement.decision.clone();
        if judgement.revision != head.revision {
            // There may be any number of them, and a payload is large.
            row.payload_of = row.payload_of.or(Some(head.revision));
            head.revision = judgement.revision;
        }
        self.ledger.put(table::content(namespace, id, head.revision), encode(&row));
        head.approval = judgement.approval.clone();
        self.schedule_escalations(stamp.time, namespace, head);
        self.mark(head, stamp, Phase::Held)?;
        self.ledger.put(table::intent(namespace, id), encode(&*head));
        if judgement.decision.outcome > Outcome::Allow && !judgement.is_final {
            self.tell(stamp, namespace, head, Phase::Held, &Attribution::by_policy(&row.content))?;
        }
        Ok(())
    }

    pub(crate) fn drifted(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Drifted,
    ) -> Result<(), Fault> {
        let Drifted { intent, execution, why, wanted, measured } = event;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        self.keep_first_answer(stamp.time, namespace, &head)?;
        let mut row = state::content_row(&self.ledger, namespace, *intent, head.revision)?;
        row.content.decision.outcome = Outcome::Hold;
        row.content.decision.reasons.push(previews::pending_reason());
        self.ledger.put(table::content(namespace, *intent, head.revision), encode(&row));
        self.schedule_reminder(stamp.time, namespace, &head)?;
        head.approval.votes.clear();
        head.decided = None;
        head.allowed_at = None;
        head.attempts = head.attempts.saturating_sub(1);
        self.change_phase(stamp, namespace, head, Phase::Held)?;
        self.end_claim(namespace, *execution, OrderStatus::GivenBack, None)?;
        self.want_rows(namespace, *intent, *wanted, measured.clone())?;
        let why_digest = why.as_ref().map(|why| row.content.salt.commit(why.as_bytes()));
        let body = LeafBody::Drifted(*execution, why_digest);
        let detail = LeafDetail {
            actor_name: Some(EXECUTOR.into()),
            reason: why.clone(),
            ..LeafDetail::default()
        };
        self.leaf(stamp, namespace, None, Some(*intent), body, &detail)
    }

    /// Stores the first reply to a submit, before the judgement is rewritten, as long as an
    /// `Idempotency-Key` may replay it.
    pub(crate) fn keep_first_answer(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<(), Fault> {
        let first = table::first_answer(namespace, head.id);
        let needed_until = needed_until(&self.ledger, now, namespace, head.id)?;
        let kept_until = head.submitted_at.plus_ms(REQUEST_KEY_KEPT_MS).max(needed_until);
        if now < kept_until && self.ledger.get(&first)?.is_none() {
            let subject = head.id.0.to_be_bytes();
            self.schedule.add(kept_until, namespace, DueKind::FirstAnswer, &subject);
            let row = state::content_row(&self.ledger, namespace, head.id, head.revision)?;
            self.ledger.put(first, encode(&(head, &row.content)));
        }
        Ok(())
    }
}
