//! Recording a new intent: head, content, payload, lists, windows, schedule, leaf.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::limits::IDEMPOTENCY_KEY_KEPT_MS;
use types::{Digest, LogTime, NamespaceId, Phase, Stamp};

use crate::forms::Fault;
use crate::forms::audit::{LeafBody, LeafDetail, LeafLists, LeafReason};
use crate::forms::intents::{
    AgentSubmit, Content, Head, NewContent, NewContentRow, PAYLOAD_WITH_CONTENT_MAX, PayloadRow,
    Submitted, WINDOWS_WITH_CONTENT_MAX,
};
use crate::forms::sameness::{IdempotencyKeyRow, WindowRow};
use crate::forms::table::due::DueKind;
use crate::forms::table::{self, inline, phase_byte};
use crate::query::Read;
use crate::query::intents::lists;
use crate::record::Recorder;
use crate::record::audit::leaves::About;
use crate::record::outward::deliveries::Attribution;

/// The content of an intent, with its proposal as that is stored and committed to.
#[derive(Clone, Copy)]
pub(crate) struct EncodedContent<'c> {
    pub(crate) content: &'c Content,
    pub(crate) proposal: &'c [u8],
}

impl<R: Read> Recorder<R> {
    pub(crate) fn submitted(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Submitted,
    ) -> Result<(), Fault> {
        let Submitted {
            head,
            content,
            encoded_proposal,
            payload,
            windows,
            bound_key,
            is_joinable,
            rows,
        } = event;
        let mut head = head.as_ref().clone();
        head.first_leaf = self.next_leaf();
        head.last_leaf = self.stores_fewer_rows()?.then_some(head.first_leaf);
        let id = head.id;
        let opened: Vec<(Digest, u64)> =
            windows.iter().map(|window| (window.fingerprint, window.window_ms)).collect();
        head.number = self.count_submit(stamp.time, namespace, &head)?;
        if head.phase == Phase::Held || (*is_joinable && head.phase == Phase::Allowed) {
            self.list_joinable(namespace, &mut head, content)?;
        } else {
            (head.join_key, head.stated_join_key) = (None, None);
        }
        if head.phase == Phase::Allowed {
            self.book(stamp.time, namespace, &mut head, content.decision.grounds.as_deref())?;
        }
        self.put_content(
            namespace,
            &head,
            EncodedContent { content, proposal: encoded_proposal },
            payload.as_deref(),
            &opened,
        );
        let listed = inline::intent_by_phase(namespace, phase_byte(head.phase), id);
        if head.phase == Phase::Allowed {
            // A claim in the same entry takes the intent off these lists before they are stored.
            self.ledger.note_absent(&listed);
            self.ledger.note_absent(&table::runnable(namespace, id));
        }
        self.ledger.put(listed, []);
        self.count_phase(namespace, head.phase, 1)?;
        self.index_address(namespace, &head, content, content.address)?;
        self.index_labels(namespace, &head, content)?;
        let asks_people = head.phase == Phase::Held;
        match rows {
            // People are asked once they can see what it would change.
            Some(wanted) => self.want_rows(namespace, id, *wanted, None)?,
            None if asks_people => {
                self.tell(stamp, namespace, &head, Phase::Held, &Attribution::by_policy(content))?;
            }
            None => {}
        }
        self.list_runnable(namespace, &head, head.phase);
        self.change_turn(namespace, &head, head.phase)?;
        if !head.phase.is_terminal() {
            let subject = id.0.to_be_bytes();
            self.schedule.add(head.expires_at, namespace, DueKind::IntentExpiry, &subject);
        }
        if asks_people {
            self.schedule_reminder(stamp.time, namespace, &head)?;
            self.schedule_escalations(stamp.time, namespace, &head);
        }
        if let Some(digest) = bound_key {
            let bound_until = stamp.time.plus_ms(IDEMPOTENCY_KEY_KEPT_MS);
            let row = IdempotencyKeyRow { first: id, bound_until, window_ms: None };
            self.ledger.put_encoded(table::idempotency_key(namespace, digest), &row);
            self.schedule.add(bound_until, namespace, DueKind::IdempotencyKey, &digest.0);
        }
        for window in windows {
            let runs_out = head.phase == Phase::Allowed && head.runs_by.is_none();
            let ends_at = runs_out.then(|| stamp.time.plus_ms(window.window_ms));
            let row = WindowRow {
                first: id,
                window_ms: window.window_ms,
                since: stamp.time,
                ends_at,
                removed_at: None,
            };
            self.put_window(stamp.time, namespace, &window.fingerprint, &row)?;
        }
        self.put_head(namespace, head.clone())?;
        self.submitted_leaves(
            stamp,
            namespace,
            &head,
            EncodedContent { content, proposal: encoded_proposal },
            &opened,
        )?;
        self.approver_leaves(stamp, namespace, &head, &content.decision)
    }

    /// One leaf, and more after it where that has no room for all rules and windows.
    fn submitted_leaves(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &Head,
        EncodedContent { content, proposal }: EncodedContent<'_>,
        windows: &[(Digest, u64)],
    ) -> Result<(), Fault> {
        let (own, behind) = lists(content, windows).divided();
        let behind = behind.into_iter().map(|lists| LeafBody::SubmissionContinued(Box::new(lists)));
        let mut previous = None;
        for body in
            core::iter::once(submitted_leaf(head, EncodedContent { content, proposal }, own))
                .chain(behind)
        {
            let terms = self.intent_terms(head, content);
            let about = About { intent: head.id, agent: head.agent, previous, terms };
            previous = Some(self.next_leaf());
            // The agent's own row has its name.
            let detail = LeafDetail::default();
            self.append(stamp, namespace, Some(head.agent), Some(about), body, &detail)?;
        }
        Ok(())
    }

    /// Counts the agent's submits, and returns the number of this one.
    fn count_submit(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<u64, Fault> {
        let key = inline::submit_counter(namespace, head.agent);
        let number = lists::submits(&self.ledger, namespace, head.agent)?;
        self.ledger.put_encoded(key, &number.saturating_add(1));
        let row = AgentSubmit { intent: head.id, at: now };
        self.ledger.put_encoded(inline::intent_by_agent(namespace, head.agent, number), &row);
        Ok(number)
    }

    /// Writes proposal and decision, with the payload and the windows it opened: small ones in the
    /// same row, large ones in rows of their own.
    pub(crate) fn put_content(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
        EncodedContent { content, proposal }: EncodedContent<'_>,
        payload: Option<&[u8]>,
        windows: &[(Digest, u64)],
    ) {
        let (id, revision) = (head.id, head.revision);
        let (small, large) = match payload {
            Some(bytes) if bytes.len() > PAYLOAD_WITH_CONTENT_MAX => (None, Some(bytes)),
            other => (other, None),
        };
        if let Some(bytes) = large {
            let row = PayloadRow { bytes: bytes.to_vec() };
            self.ledger.put_encoded(table::payload(namespace, id, revision), &row);
        }
        let few = windows.len() <= WINDOWS_WITH_CONTENT_MAX;
        if !few {
            self.ledger.put_encoded(table::intent_windows(namespace, id), &windows);
        }
        let (payload, windows) = (small.map(Into::into), if few { windows } else { &[] });
        let row = NewContentRow { content: NewContent::new(content, proposal), payload, windows };
        self.ledger.put_encoded(inline::content(namespace, id, revision), &row);
    }
}

pub(crate) fn lists(content: &Content, windows: &[(Digest, u64)]) -> LeafLists {
    let reasons = content.decision.reasons.iter().map(LeafReason::from);
    let windows = windows.iter().map(|(fingerprint, _)| content.salt.commit(&fingerprint.0));
    LeafLists { reasons: reasons.collect(), windows: windows.collect() }
}

fn submitted_leaf(
    head: &Head,
    EncodedContent { content, proposal }: EncodedContent<'_>,
    lists: LeafLists,
) -> LeafBody {
    let salt = &content.salt;
    let decision = &content.decision;
    LeafBody::Submitted {
        phase: head.phase,
        destination: content.proposal.destination.clone(),
        policy: content.proposal.policy.clone(),
        payload: content.proposal.payload_digest.map(|digest| salt.commit(&digest.0)),
        proposal: salt.commit(proposal),
        policy_version: decision.policy_version,
        policy_digest: decision.policy_digest,
        rules_digest: decision.rules_digest,
        reasons: lists.reasons,
        approval_digest: salt.commit(&head.approval.digest.0),
        approvals_needed: head.approval.rule.count,
        windows: lists.windows,
        expires_at: head.expires_at,
        credential: head.credential,
    }
}
