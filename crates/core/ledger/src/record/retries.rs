//! Recording the list of intents whose look-ups are retried, and their new decisions.

use types::{IntentId, NamespaceId, Outcome, Phase, Stamp};

use crate::forms::Fault;
use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::intents::{ApprovalState, Decision, Head};
use crate::forms::retries::{RETRYING, RetryEvent};
use crate::forms::table::{self, inline};
use crate::query::retries::{key, waits_for_lookup};
use crate::query::{Read, previews, state};
use crate::record::Recorder;
use crate::record::outward::deliveries::Attribution;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_retry(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &RetryEvent,
    ) -> Result<(), Fault> {
        match event {
            RetryEvent::Began(retry) => {
                let head = state::expect_head(&self.ledger, namespace, retry.intent)?;
                self.ledger.put_encoded(key(&head), retry);
                if !retry.is_approved {
                    // An outage must not reorder writes that need no reviewer.
                    self.set_waiting(namespace, &head, retry.may_allow);
                }
                Ok(())
            }
            RetryEvent::Ended(intent) => self.end_retries(stamp, namespace, *intent),
            RetryEvent::GivenUp(intent) => {
                self.end_retries(stamp, namespace, *intent)?;
                let body = LeafBody::LeftToPeople;
                self.leaf(stamp, namespace, None, Some(*intent), body, &LeafDetail::default())
            }
            RetryEvent::Judged { intent, decision, approval } => {
                self.judged_after_retry(stamp, namespace, *intent, decision, approval)
            }
        }
    }

    /// Removes an intent from the list, together with the reason that promises a retry.
    pub(crate) fn end_retries(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        if head.phase != Phase::Held {
            return self.end_lookup_wait(&head);
        }
        if !self.unlist_retry(namespace, &head)? {
            return Ok(());
        }
        self.keep_first_answer(stamp.time, namespace, &head)?;
        let mut row = state::content_row(&self.ledger, namespace, intent, head.revision)?;
        row.content.decision.reasons.retain(|reason| reason.rule != RETRYING);
        self.ledger.put_encoded(table::content(namespace, intent, head.revision), &row);
        self.mark(&mut head, stamp, Phase::Held)?;
        self.ledger.put_encoded(inline::intent(namespace, intent), &head);
        Ok(())
    }

    /// Removes an approved intent from the list. It keeps its place in its `order_by` queue.
    pub(crate) fn end_lookup_wait(&mut self, head: &Head) -> Result<(), Fault> {
        if waits_for_lookup(&self.ledger, head)? {
            self.ledger.delete(key(head));
        }
        Ok(())
    }

    /// Removes a held intent from the list, and returns whether it was there.
    pub(crate) fn unlist_retry(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<bool, Fault> {
        // Deleting a row that does not exist would change the write hash of older logs.
        let is_listed = self.ledger.get(&key(head))?.is_some();
        if is_listed {
            self.ledger.delete(key(head));
            self.set_waiting(namespace, head, false);
        }
        Ok(is_listed)
    }

    fn judged_after_retry(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        decision: &Decision,
        approval: &ApprovalState,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        self.unlist_retry(namespace, &head)?;
        self.keep_first_answer(stamp.time, namespace, &head)?;
        let mut row = state::content_row(&self.ledger, namespace, intent, head.revision)?;
        row.content.decision = decision.clone();
        self.ledger.put_encoded(table::content(namespace, intent, head.revision), &row);
        head.approval = approval.clone();
        self.mark(&mut head, stamp, Phase::Held)?;
        self.ledger.put_encoded(inline::intent(namespace, intent), &head);
        if decision.outcome == Outcome::Hold
            && !decision.reasons.contains(&previews::pending_reason())
        {
            self.schedule_escalations(stamp.time, namespace, &head);
            self.tell(stamp, namespace, &head, Phase::Held, &Attribution::by_policy(&row.content))?;
        }
        let body = LeafBody::PolicyChanged {
            policy_version: decision.policy_version,
            rules_digest: decision.rules_digest,
            outcome: decision.outcome,
            approval_digest: approval.digest,
            is_retry: Some(true),
        };
        self.leaf(stamp, namespace, None, Some(intent), body, &LeafDetail::default())?;
        self.approver_leaves(stamp, namespace, &head, decision)
    }
}
