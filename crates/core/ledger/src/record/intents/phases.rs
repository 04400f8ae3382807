//! Recording decisions on intents and changes of their phase: head, lists, windows, leaf.

use alloc::format;

use types::codec::{decode, encode};
use types::{Digest, Feature, LogTime, NamespaceId, Phase, Stamp};

use crate::forms::Fault;
use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::intents::{
    Allowed, ApprovalVoided, Approved, Content, DuplicateRefused, Ended, Head, PolicyChanged,
    RefusedBy, WINDOWS_WITH_CONTENT_MAX,
};
use crate::forms::table::{self, inline, phase_byte};
use crate::query::sameness::windows::{self, Change};
use crate::query::{Read, state};
use crate::record::outward::deliveries::Attribution;
use crate::record::{Recorder, commit_reason, detail_of};

impl<R: Read> Recorder<R> {
    pub(crate) fn approval_voided(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &ApprovalVoided,
    ) -> Result<(), Fault> {
        let ApprovalVoided { intent, vote } = event;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        head.approval.votes.retain(|other| other != vote);
        let phase = head.phase;
        self.mark(&mut head, stamp, phase)?;
        self.ledger.put_encoded(inline::intent(namespace, head.id), &head);
        let body = LeafBody::ApprovalVoided(vote.agent);
        let detail = LeafDetail {
            voters: head.approval.votes.iter().map(|v| v.shown_name().into()).collect(),
            ..LeafDetail::default()
        };
        self.leaf(stamp, namespace, None, Some(*intent), body, &detail)
    }

    pub(crate) fn approved(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Approved,
    ) -> Result<(), Fault> {
        let Approved { intent, vote, digest, votes, required, reason } = event;
        self.end_retries(stamp, namespace, *intent)?;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        let content = self.content(namespace, &head)?;
        head.approval.votes.push(vote.clone());
        let phase = head.phase;
        self.mark(&mut head, stamp, phase)?;
        self.ledger.put_encoded(inline::intent(namespace, head.id), &head);
        let body = LeafBody::Approved {
            digest: *digest,
            votes: *votes,
            required: *required,
            credential: vote.credential,
            reason: commit_reason(&content.salt, reason.as_ref()),
            owner: vote.owner.as_ref().map(|owner| content.salt.commit(owner.as_bytes())),
            origin: vote.origin,
        };
        let detail = LeafDetail {
            actor_name: Some(vote.shown_name().into()),
            reason: reason.clone(),
            voters: head.approval.votes.iter().map(|v| v.shown_name().into()).collect(),
            ..LeafDetail::default()
        };
        self.leaf(stamp, namespace, Some(vote.agent), Some(*intent), body, &detail)
    }

    pub(crate) fn allowed(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Allowed,
    ) -> Result<(), Fault> {
        let Allowed { intent, decided, runs_by } = event;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        if decided.by.is_some() {
            self.add_wait(namespace, decided.at.since_ms(head.submitted_at))?;
        }
        head.was_allowed = true;
        head.allowed_at = Some(decided.at);
        head.decided = Some(decided.clone());
        head.runs_by = *runs_by;
        let content = self.content(namespace, &head)?;
        self.book(stamp.time, namespace, &mut head, content.decision.grounds.as_deref())?;
        self.tell(stamp, namespace, &head, Phase::Allowed, &Attribution::by(decided))?;
        self.change_phase(stamp, namespace, head, Phase::Allowed)?;
        let detail = LeafDetail { reason: None, ..detail_of(decided) };
        self.leaf(stamp, namespace, decided.by, Some(*intent), LeafBody::Allowed, &detail)
    }

    pub(crate) fn ended(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Ended,
    ) -> Result<(), Fault> {
        let Ended { intent, phase, decided } = event;
        self.end_retries(stamp, namespace, *intent)?;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        let content = self.content(namespace, &head)?;
        head.decided = Some(decided.clone());
        // A webhook that waits for the decision has no event for a block.
        let told = if *phase == Phase::Blocked { Phase::Rejected } else { *phase };
        self.tell(stamp, namespace, &head, told, &Attribution::by(decided))?;
        self.change_phase(stamp, namespace, head, *phase)?;
        if *phase == Phase::Rejected {
            self.remember_rejection(stamp.time, namespace, *intent)?;
        }
        let reason = commit_reason(&content.salt, decided.reason.as_ref());
        let body = LeafBody::Ended { phase: *phase, reason, rejection: decided.rejection };
        self.leaf(stamp, namespace, decided.by, Some(*intent), body, &detail_of(decided))
    }

    pub(crate) fn policy_changed(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &PolicyChanged,
    ) -> Result<(), Fault> {
        let PolicyChanged { intent, decision, approval } = event;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        let mut row = state::content_row(&self.ledger, namespace, *intent, head.revision)?;
        self.keep_first_answer(stamp.time, namespace, &head)?;
        self.end_lookup_wait(&head)?;
        // What was booked is known from the decision that is replaced here.
        self.settle(stamp.time, namespace, &mut head, Phase::Held)?;
        row.content.decision = decision.as_ref().clone();
        head.approval = approval.clone();
        self.schedule_escalations(stamp.time, namespace, &head);
        self.ledger.put_encoded(table::content(namespace, head.id, head.revision), &row);
        self.tell(stamp, namespace, &head, Phase::Held, &Attribution::by_policy(&row.content))?;
        if head.phase == Phase::Held {
            self.mark(&mut head, stamp, Phase::Held)?;
            self.ledger.put_encoded(inline::intent(namespace, head.id), &head);
        } else {
            self.schedule_reminder(stamp.time, namespace, &head)?;
            head.decided = None;
            head.allowed_at = None;
            self.change_phase(stamp, namespace, head.clone(), Phase::Held)?;
        }
        let body = LeafBody::PolicyChanged {
            policy_version: decision.policy_version,
            rules_digest: decision.rules_digest,
            outcome: decision.outcome,
            approval_digest: approval.digest,
            is_retry: None,
        };
        self.leaf(stamp, namespace, None, Some(*intent), body, &LeafDetail::default())?;
        self.approver_leaves(stamp, namespace, &head, decision)?;
        self.end_retries(stamp, namespace, *intent)
    }

    pub(crate) fn content(&self, namespace: NamespaceId, head: &Head) -> Result<Content, Fault> {
        state::content(&self.ledger, namespace, head.id, head.revision)
    }

    pub(crate) fn duplicate_refused(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &DuplicateRefused,
    ) -> Result<(), Fault> {
        let DuplicateRefused { first, agent, name, payload_commitment, salt, by, .. } = event;
        let head = state::expect_head(&self.ledger, namespace, *first)?;
        let content = self.content(namespace, &head)?;
        let (gate, fingerprint) = match by {
            RefusedBy::Window { gate, fingerprint } => (Some(gate.clone()), fingerprint),
            RefusedBy::Key { digest } => (None, digest),
        };
        let body = LeafBody::DuplicateRefused {
            gate,
            fingerprint: content.salt.commit(&fingerprint.0),
            payload: *payload_commitment,
        };
        let has_origins = state::has_feature(&self.ledger, Feature::Origins)?;
        let detail = LeafDetail {
            actor_name: Some(name.clone()),
            salt: Some(*salt),
            credential: has_origins.then_some(event.credential),
            address: event.address,
            ..LeafDetail::default()
        };
        self.leaf(stamp, namespace, Some(*agent), Some(*first), body, &detail)?;
        self.count(table::duplicate_count(namespace), 1)
    }

    /// Moves an intent to another phase with its lists, counts and windows.
    pub(crate) fn change_phase(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        mut head: Head,
        phase: Phase,
    ) -> Result<(), Fault> {
        let id = head.id;
        if !self.end_early_claim(stamp.time, namespace, &mut head, phase) {
            self.ledger.delete(inline::intent_by_phase(namespace, phase_byte(head.phase), id));
        }
        if head.has_early_claim.is_none() {
            self.ledger.put(inline::intent_by_phase(namespace, phase_byte(phase), id), []);
        }
        self.count_phase(namespace, head.phase, -1)?;
        self.count_phase(namespace, phase, 1)?;
        self.list_runnable(namespace, &head, phase);
        let leaves_hold = head.phase == Phase::Held && phase != Phase::Held;
        if leaves_hold {
            self.unlist_retry(namespace, &head)?;
        }
        self.end_lookup_wait(&head)?;
        self.change_turn(namespace, &head, phase)?;
        if leaves_hold {
            self.want_no_rows(namespace, id)?;
        }
        self.settle(stamp.time, namespace, &mut head, phase)?;
        self.follow_rollback(namespace, &mut head, phase)?;
        self.follow_in_shadow(namespace, stamp.time, &mut head, phase)?;
        head.standing.take_if(|_| phase == Phase::Held);
        if phase.is_terminal() {
            self.unlist_joinable(namespace, &mut head)?;
        }
        if head.has_windows {
            let change = self.window_change(&head, phase)?;
            self.change_windows(stamp.time, namespace, &head, change)?;
            if change == Change::Released {
                head.has_windows = false;
            }
        }
        self.mark(&mut head, stamp, phase)?;
        self.put_head(namespace, head)
    }

    /// Writes a head, and hands it on to the next steps of the session, which then need not decode
    /// it. Nodes end their sessions at different entries, so it must equal what they would decode.
    pub(crate) fn put_head(&mut self, namespace: NamespaceId, head: Head) -> Result<(), Fault> {
        if self.is_checked && decode::<Head>(&encode(&head), "intent")? != head {
            return Err(Fault(format!("the head of {} changes when it is stored", head.id)));
        }
        self.ledger.put_decoded(&inline::intent(namespace, head.id), head);
        Ok(())
    }

    /// What entering `phase` does to the windows of an intent, also in shadow mode.
    pub(crate) fn window_change(&self, head: &Head, phase: Phase) -> Result<Change, Fault> {
        let is_held_again = (head.phase, phase) == (Phase::Allowed, Phase::Held)
            && state::has_feature(&self.ledger, Feature::PresentRules)?;
        Ok(if is_held_again { Change::HeldAgain } else { windows::change(head, phase) })
    }

    pub(crate) fn change_windows(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &Head,
        change: Change,
    ) -> Result<(), Fault> {
        let held = windows::windows(&self.ledger, namespace, head)?;
        // Neither change is followed by another one.
        let is_last = matches!(change, Change::Released | Change::Resumed);
        if is_last && held.len() > WINDOWS_WITH_CONTENT_MAX {
            self.ledger.delete(table::intent_windows(namespace, head.id));
        }
        self.change_held_windows(namespace, now, head, &held, change)
    }

    /// The same for a caller that knows which windows the intent holds.
    pub(crate) fn change_held_windows(
        &mut self,
        namespace: NamespaceId,
        now: LogTime,
        head: &Head,
        held: &[(Digest, u64)],
        change: Change,
    ) -> Result<(), Fault> {
        for (fingerprint, window_ms) in held.iter().copied() {
            let key = inline::window(namespace, &fingerprint);
            let row = windows::window(&self.ledger, namespace, &fingerprint)?;
            let standing = row.filter(|row| row.first == head.id || windows::is_open(row, now));
            match standing {
                // The window ended and belongs to a later intent by now.
                Some(row) if row.first != head.id => {}
                Some(row) => match windows::changed(&row, change, now) {
                    // Its end is on the schedule already.
                    Some(same) if same.ends_at == row.ends_at => {
                        self.ledger.put_encoded(key, &same);
                    }
                    Some(row) => self.put_window(now, namespace, &fingerprint, &row)?,
                    None => self.release_window(namespace, &fingerprint)?,
                },
                None => {
                    if let Some(row) = windows::reopened(head.id, window_ms, change, now) {
                        self.put_window(now, namespace, &fingerprint, &row)?;
                    }
                }
            }
        }
        Ok(())
    }

    pub(crate) fn count_phase(
        &mut self,
        namespace: NamespaceId,
        phase: Phase,
        change: i64,
    ) -> Result<(), Fault> {
        self.count(inline::phase_count(namespace, phase_byte(phase)), change)
    }

    pub(crate) fn count(&mut self, key: impl AsRef<[u8]>, change: i64) -> Result<(), Fault> {
        let count: u64 = match self.ledger.get_borrowed(key.as_ref())? {
            Some(bytes) => decode(&bytes, "count")?,
            None => 0,
        };
        self.ledger.put_encoded(key, &self.changed_count(count, change, "intents")?);
        Ok(())
    }

    fn add_wait(&mut self, namespace: NamespaceId, ms: u64) -> Result<(), Fault> {
        let mut waits = state::approval_waits(&self.ledger, namespace)?;
        waits.count = waits.count.saturating_add(1);
        waits.sum_ms = waits.sum_ms.saturating_add(ms);
        self.ledger.put_encoded(table::approval_waits(namespace), &waits);
        Ok(())
    }
}
