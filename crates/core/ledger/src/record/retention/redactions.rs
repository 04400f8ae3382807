//! Recording redactions: one leaf states it, and rows lose the texts of people, agents and targets.
//!
//! Invariant: no leaf of the audit tree is touched. Searches must find every text that is erased
//! here, so a new one also belongs in [`crate::query::has_text`].

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::codec::{decode, encode};
use types::limits::{PRUNED_STEPS_MAX, REDACTION_ROWS_MAX};
use types::{Digest, ExecutionId, IntentId, LogTime, NamespaceId, Proposal, Salt, Stamp};

use crate::forms::audit::{Leaf, LeafBody, LeafDetail, LeafRetention};
use crate::forms::execution::{OrderReport, OrderRow};
use crate::forms::intents::{Content, ContentRow, Head};
use crate::forms::outward::DeliveryRow;
use crate::forms::retention::{Ends, Justification, PruningRow, Redaction, RetentionEvent};
use crate::forms::table::due::DueKind;
use crate::forms::{Fault, table};
use crate::query::audit::trail;
use crate::query::sameness::rejections;
use crate::query::{Direction, Read, outward, retention, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_retention(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &RetentionEvent,
    ) -> Result<(), Fault> {
        match event {
            RetentionEvent::Redacted { intent, by } => {
                self.redacted(stamp, namespace, *intent, by.as_deref())
            }
            RetentionEvent::WordsErased { intent, from } => {
                let Some(head) = state::head(&self.ledger, namespace, *intent)? else {
                    return Ok(());
                };
                match self.content(namespace, &head)?.redacted {
                    Some(redaction) => self.erase_words(
                        stamp,
                        namespace,
                        *intent,
                        *from,
                        REDACTION_ROWS_MAX,
                        redaction,
                    ),
                    None => Ok(()),
                }
            }
            RetentionEvent::Looked { look, next_leaf, again, kept, next_look } => {
                let look = *look;
                if retention::pruning(&self.ledger, namespace)?.look == look {
                    let row = PruningRow { look, next_leaf: *next_leaf, again: *again };
                    self.look_again(namespace, row, *next_look);
                }
                self.holds_kept(namespace, kept)
            }
            RetentionEvent::HoldPlaced { hold, salt } => {
                self.hold_placed(stamp, namespace, hold, *salt)
            }
            RetentionEvent::HoldLifted { hold, by } => self.hold_lifted(stamp, namespace, hold, by),
            RetentionEvent::Archive(event) => self.record_archive(stamp.time, event),
        }
    }

    /// Schedules a pruning pass immediately, since the retention time has changed. It does not scan
    /// again what legal holds keep, which may last for years.
    pub(crate) fn look_now(&mut self, now: LogTime, namespace: NamespaceId) -> Result<(), Fault> {
        let row = retention::pruning(&self.ledger, namespace)?;
        self.look_again(namespace, row, now);
        Ok(())
    }

    /// The same, beginning with what a legal hold has kept.
    pub(crate) fn look_back(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        kept: Ends,
    ) -> Result<(), Fault> {
        let row = retention::pruning(&self.ledger, namespace)?;
        let again = Some(kept.with(row.again));
        self.look_again(namespace, PruningRow { again, ..row }, now);
        Ok(())
    }

    /// Schedules the next pass, in place of any other.
    fn look_again(&mut self, namespace: NamespaceId, row: PruningRow, at: LogTime) {
        let row = PruningRow { look: row.look.saturating_add(1), ..row };
        self.schedule.add(at, namespace, DueKind::Pruning, &row.look.to_be_bytes());
        self.ledger.put(table::pruning(namespace), encode(&row));
    }

    fn redacted(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        by: Option<&Justification>,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        if self.content(namespace, &head)?.redacted.is_some() {
            // It was due for two reasons at once.
            return Ok(());
        }
        let redaction = Redaction { at: stamp.time, by: by.map(|by| by.agent), index: stamp.index };
        let reason = by.map(|by| by.salt.commit(by.reason.as_bytes()));
        let body = LeafBody::Retention(Box::new(LeafRetention::Redacted { reason }));
        // Before the intent changes: the leaf gets its search terms from it.
        self.leaf(stamp, namespace, redaction.by, Some(intent), body, &said(by))?;
        for key in rejections::keys(&self.ledger, namespace, &head)? {
            self.ledger.delete(key);
        }
        self.erase_labels(namespace, &head)?;
        for revision in 1..=head.revision {
            self.erase_revision(namespace, intent, revision, redaction)?;
        }
        self.erase_first_answer(namespace, intent, redaction)?;
        self.erase_lookups(namespace, intent)?;
        self.erase_previews(namespace, intent)?;
        self.erase_shadow(namespace, &mut head)?;
        if head.has_windows {
            self.ledger.delete(table::intent_windows(namespace, intent));
        }
        strip_head(&mut head);
        self.ledger.put(table::intent(namespace, intent), encode(&head));
        // Policy erases many intents in one batch.
        let steps = if by.is_some() { REDACTION_ROWS_MAX } else { PRUNED_STEPS_MAX };
        self.erase_words(stamp, namespace, intent, 0, steps, redaction)
    }

    fn erase_revision(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        revision: u32,
        redaction: Redaction,
    ) -> Result<(), Fault> {
        let key = table::content(namespace, intent, revision);
        let Some(bytes) = self.ledger.get(&key)? else { return Ok(()) };
        let row: ContentRow = decode(&bytes, "content")?;
        if row.payload.is_none() && row.content.proposal.payload_digest.is_some() {
            self.ledger.delete(table::payload(namespace, intent, revision));
        }
        let content = content_without_words(row.content, redaction);
        let row = ContentRow { content, payload: None, windows: Vec::new(), payload_of: None };
        self.ledger.put(key, encode(&row));
        Ok(())
    }

    fn erase_first_answer(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        redaction: Redaction,
    ) -> Result<(), Fault> {
        let key = table::first_answer(namespace, intent);
        let Some(bytes) = self.ledger.get(&key)? else { return Ok(()) };
        let (mut head, content): (Head, Content) = decode(&bytes, "first answer")?;
        strip_head(&mut head);
        let content = content_without_words(content, redaction);
        self.ledger.put(key, encode(&(head, content)));
        Ok(())
    }

    /// Erases the texts of this many leaves of an intent's trail, from one leaf on. A trail may
    /// have any number of them: what one batch leaves is due immediately.
    fn erase_words(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        from: u64,
        steps: usize,
        redaction: Redaction,
    ) -> Result<(), Fault> {
        self.ledger.chores().erasure = true;
        if outward::webhook(&self.ledger, namespace, intent)?.is_some() {
            self.ledger.delete(table::webhook(namespace, intent));
        }
        let has_more_replies = self.erase_replies(intent, steps)?;
        let before = from.checked_sub(1);
        let page = trail::trail(&self.ledger, namespace, intent, before, steps)?;
        for (leaf, detail) in &page.entries {
            self.erase_step(leaf, detail, redaction)?;
        }
        let next = match page.next {
            Some(last) => Some(last.saturating_add(1)),
            None => has_more_replies.then_some(u64::MAX),
        };
        if let Some(next) = next {
            let subject = [intent.0.to_be_bytes(), next.to_be_bytes()].concat();
            self.schedule.add(stamp.time, namespace, DueKind::Words, &subject);
        }
        Ok(())
    }

    fn erase_step(
        &mut self,
        leaf: &Leaf,
        detail: &LeafDetail,
        redaction: Redaction,
    ) -> Result<(), Fault> {
        if matches!(leaf.body, LeafBody::Retention(_)) {
            // The reason of a redaction or a legal hold is kept permanently.
            return Ok(());
        }
        let (namespace, sequence) = (leaf.namespace, leaf.sequence);
        self.erase_address(namespace, sequence, detail.address)?;
        let who = detail.without_words(redaction);
        if who != *detail {
            self.ledger.put(table::leaf_detail(namespace, sequence), encode(&who));
        }
        if let LeafBody::OrderIssued { execution, .. } = leaf.body {
            self.erase_report(namespace, execution)?;
        }
        self.erase_notices(namespace, sequence)
    }

    fn erase_report(
        &mut self,
        namespace: NamespaceId,
        execution: ExecutionId,
    ) -> Result<(), Fault> {
        let order = state::order(&self.ledger, namespace, execution)?;
        if let Some(order) = order.filter(order_has_words) {
            let key = table::order(namespace, execution);
            self.ledger.put(key, encode(&order_without_words(order)));
        }
        Ok(())
    }

    /// Erases the texts of notifications for the event of this leaf, and the responses of
    /// receivers.
    fn erase_notices(&mut self, namespace: NamespaceId, leaf: u64) -> Result<(), Fault> {
        let (first, end) = outward::deliveries_of_leaf(leaf);
        let (from, to) = (table::delivery(namespace, first), table::delivery(namespace, end));
        let mut rows = Vec::new();
        self.ledger.scan(&from, &to, Direction::Ascending, &mut |key, row| {
            rows.push((key.to_vec(), row.to_vec()));
            state::go_on(true)
        })?;
        for (key, row) in rows {
            let row: DeliveryRow = decode(&row, "delivery")?;
            if row.reason.is_some() || row.error.is_some() {
                self.ledger.put(key, encode(&DeliveryRow { reason: None, error: None, ..row }));
            }
        }
        Ok(())
    }
}

/// Who requested it, and why; that stays.
pub(crate) fn said(by: Option<&Justification>) -> LeafDetail {
    let Some(by) = by else { return LeafDetail::default() };
    LeafDetail {
        actor_name: Some(by.name.clone()),
        reason: Some(by.reason.clone()),
        salt: Some(by.salt),
        ..LeafDetail::default()
    }
}

/// Replaces erased texts.
pub(crate) const REDACTED: &str = "redacted";

/// Proposal and decision without the texts of agents and people.
pub(crate) fn content_without_words(content: Content, redaction: Redaction) -> Content {
    let Content { proposal, salt, mut decision, risk, record_count, trace, .. } = content;
    for reason in &mut decision.reasons {
        reason.message = REDACTED.into();
        reason.hits = Vec::new();
    }
    decision.rows = None;
    decision.grounds = None;
    let proposal = Proposal {
        action: REDACTED.into(),
        trigger: None,
        payload_digest: None,
        payload_type: None,
        record_count_claim: None,
        value_usd_micros: None,
        sensitivity_tags: Vec::new(),
        idempotency_key: None,
        on_behalf_of: None,
        on_behalf_of_verified: None,
        metadata: None,
        profile: None,
        ..proposal
    };
    let (salt, redacted) = (next(&salt), Some(redaction));
    let (environment, context, counted) = (None, None, None);
    Content {
        proposal,
        salt,
        decision,
        risk,
        record_count,
        environment,
        redacted,
        context,
        counted,
        by_value: None,
        trace,
        labels: None,
        place: None,
        resembles: Vec::new(),
        target_key: None,
        address: None,
    }
}

/// The salt of later leaves about the intent. It reveals nothing of the one before.
fn next(salt: &Salt) -> Salt {
    Salt(Digest::of_parts(&[b"quorum-gate redacted", &salt.0]).0)
}

/// Removes the texts of people, and the digests of what an agent did.
pub(crate) fn strip_head(head: &mut Head) {
    if let Some(decided) = &mut head.decided {
        decided.reason = None;
    }
    head.order_key = None;
    head.join_key = None;
    head.stated_join_key = None;
    head.repeat_binding = None;
    head.has_windows = false;
}

/// Whether an order has texts of a target or a worker.
pub(crate) fn order_has_words(order: &OrderRow) -> bool {
    let report = order.report.as_ref();
    order.account.is_some()
        || order.target_key.is_some()
        || report.is_some_and(|report| report.result.is_some() || report.states.is_some())
}

/// An order without the texts of its target or its worker.
pub(crate) fn order_without_words(order: OrderRow) -> OrderRow {
    let without =
        |report| OrderReport { result: None, states: None, digest: Digest([0; 32]), ..report };
    let report = order.report.map(without);
    OrderRow { report, account: None, target_key: None, ..order }
}
