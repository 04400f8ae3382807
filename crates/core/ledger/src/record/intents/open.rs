//! Recording joins and revisions, which leave the phase of an intent as it is.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::codec::{decode, encode};
use types::limits::REQUEST_KEY_KEPT_MS;
use types::{Digest, Feature, IntentId, NamespaceId, Phase, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, LeafRevision};
use crate::forms::intents::{Content, Head, OpenEvent, Revision};
use crate::forms::previews::RowsWanted;
use crate::forms::sameness::{
    IdempotencyKeyRow, IndexRow, WindowRow, index_key, join_key, twin_key,
};
use crate::forms::table::due::DueKind;
use crate::forms::{Fault, table};
use crate::query::sameness::windows;
use crate::query::{Read, state};
use crate::record::intents::submit::EncodedContent;
use crate::record::intents::submit::lists;
use crate::record::outward::deliveries::Attribution;
use crate::record::{Recorder, commit_reason};

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_open(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &OpenEvent,
    ) -> Result<(), Fault> {
        match event {
            OpenEvent::Joined { intent, credential, address } => {
                let agent = state::expect_head(&self.ledger, namespace, *intent)?.agent;
                let actor_name = state::agent(&self.ledger, namespace, agent)?.map(|row| row.name);
                let detail = LeafDetail { actor_name, address: *address, ..LeafDetail::default() };
                let body = LeafBody::Joined(*credential);
                self.leaf(stamp, namespace, Some(agent), Some(*intent), body, &detail)
            }
            OpenEvent::Undo(undo, event) => self.record_undo(stamp, namespace, *undo, event),
            OpenEvent::Revised(revision) => self.revised(stamp, namespace, revision),
            OpenEvent::TwinIndexed { intent, digest } => {
                self.index_twin(namespace, *intent, digest)
            }
            OpenEvent::TwinIndexAdvanced { next } => {
                self.ledger.put_encoded(index_key(namespace), &IndexRow { next: next.clone() });
                Ok(())
            }
            OpenEvent::RepeatBound { intent, digest, window_ms } => {
                self.bind_repeats(stamp, namespace, *intent, digest, *window_ms)
            }
            OpenEvent::StartedInRun { intent, run } => self.move_to_run(namespace, *intent, run),
            OpenEvent::KeptLonger { kind, subject, until } => {
                self.schedule.add(*until, namespace, *kind, subject);
                match (kind, subject.as_slice().try_into()) {
                    (DueKind::RequestKey, Ok(key)) => {
                        self.keep_request_key(namespace, &Digest(key))
                    }
                    _ => Ok(()),
                }
            }
        }
    }

    fn bind_repeats(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        digest: &Digest,
        window_ms: u64,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        if let Some(replaced) = head.repeat_binding.replace(Box::new(*digest)) {
            let key = table::idempotency_key(namespace, &replaced);
            let row: Option<IdempotencyKeyRow> = self
                .ledger
                .get(&key)?
                .map(|bytes| decode(&bytes, "idempotency key"))
                .transpose()?;
            if let Some(row) = row.filter(|row| row.first == intent) {
                self.ledger.put_encoded(key, &IdempotencyKeyRow { window_ms: Some(0), ..row });
            }
        }
        head.bind_for(window_ms);
        self.ledger.put(table::intent(namespace, intent), encode(&head));
        let bound_until = stamp.time.plus_ms(window_ms);
        let row = IdempotencyKeyRow { first: intent, bound_until, window_ms: Some(window_ms) };
        self.ledger.put_encoded(table::idempotency_key(namespace, digest), &row);
        self.schedule.add(bound_until, namespace, DueKind::IdempotencyKey, &digest.0);
        Ok(())
    }

    /// Keeps an intent live for the `Idempotency-Key` of a submit that has joined it.
    pub(crate) fn bind_request_key(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        lifetime_ms: u64,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        let before = (head.binds_ms, head.key_lifetime_ms);
        head.bind_for(lifetime_ms);
        if lifetime_ms > head.key_lifetime_ms.unwrap_or(REQUEST_KEY_KEPT_MS) {
            head.key_lifetime_ms = Some(lifetime_ms);
        }
        if (head.binds_ms, head.key_lifetime_ms) != before {
            self.ledger.put_encoded(table::intent(namespace, intent), &head);
        }
        Ok(())
    }

    /// Lets equal submits find a new intent, from feature level 5 on.
    pub(crate) fn list_joinable(
        &mut self,
        namespace: NamespaceId,
        head: &mut Head,
        content: &Content,
    ) -> Result<(), Fault> {
        if state::has_feature(&self.ledger, Feature::GuardedCalls)? {
            let key = head.join_key.unwrap_or_else(|| join_key(head.agent, &content.proposal));
            self.ledger.put(table::joinable(namespace, &key, Some(head.id)), []);
            head.join_key = Some(key);
        }
        if let Some(key) = &head.stated_join_key {
            self.ledger.put(table::joinable(namespace, key, Some(head.id)), []);
        }
        Ok(())
    }

    /// Removes an intent that has ended from the joinable ones, and from the index of twins.
    pub(crate) fn unlist_joinable(
        &mut self,
        namespace: NamespaceId,
        head: &mut Head,
    ) -> Result<(), Fault> {
        head.repeat_binding = None;
        if let Some(key) = head.stated_join_key.take() {
            self.ledger.delete(table::joinable(namespace, &key, Some(head.id)));
        }
        let Some(key) = head.join_key.take() else { return Ok(()) };
        let joinable = table::joinable(namespace, &key, Some(head.id));
        if let Some(twin) = self.ledger.get(&joinable)?.filter(|twin| !twin.is_empty()) {
            self.ledger.delete(twin);
        }
        self.ledger.delete(joinable);
        Ok(())
    }

    fn index_twin(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        digest: &Digest,
    ) -> Result<(), Fault> {
        let head = state::expect_head(&self.ledger, namespace, intent)?;
        let Some(key) = head.join_key else { return Ok(()) };
        let joinable = table::joinable(namespace, &key, Some(intent));
        if self.ledger.get(&joinable)?.is_some_and(|twin| twin.is_empty()) {
            let twin = twin_key(namespace, digest, intent);
            self.ledger.put(&twin, []);
            self.ledger.put(joinable, twin);
        }
        Ok(())
    }

    fn revised(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        revision: &Revision,
    ) -> Result<(), Fault> {
        let Revision { content, payload, .. } = revision;
        let id = revision.head.id;
        let old = state::expect_head(&self.ledger, namespace, id)?;
        let replaced = self.content(namespace, &old)?.proposal.payload_digest;
        self.keep_first_answer(stamp.time, namespace, &old)?;
        if old.has_windows {
            // The old payload is withdrawn; if it was allowed once, its agent may have acted on it.
            let change = windows::change(&old, Phase::Cancelled);
            self.change_windows(stamp.time, namespace, &old, change)?;
        }
        // A reading in flight is refused later.
        self.want_no_rows(namespace, id)?;
        self.replace_preview(namespace, id, None)?;
        self.unlist_retry(namespace, &old)?;
        self.set_waiting_for_preview(namespace, &old, false)?;
        self.mark_unlisted(namespace, &old)?;

        let mut head = revision.head.clone();
        self.mark(&mut head, stamp, Phase::Held)?;
        self.schedule_escalations(stamp.time, namespace, &head);
        let opened: Vec<(Digest, u64)> =
            revision.windows.iter().map(|window| (window.fingerprint, window.window_ms)).collect();
        let proposal = encode(&content.proposal);
        self.put_content(
            namespace,
            &head,
            EncodedContent { content, proposal: &proposal },
            payload.as_deref(),
            &opened,
        );
        for (fingerprint, window_ms) in &opened {
            head.bind_for(*window_ms);
            let row = WindowRow {
                first: id,
                window_ms: *window_ms,
                since: stamp.time,
                ends_at: None,
                removed_at: None,
            };
            self.put_window(stamp.time, namespace, fingerprint, &row)?;
        }
        self.ledger.put(table::intent(namespace, id), encode(&head));
        if revision.reads_rows {
            self.want_rows(namespace, id, RowsWanted { may_allow: false, is_void: false }, None)?;
        } else {
            self.tell(stamp, namespace, &head, Phase::Held, &Attribution::by_policy(content))?;
        }
        self.revision_leaves(stamp, namespace, revision, (replaced, &opened))?;
        self.approver_leaves(stamp, namespace, &head, &content.decision)
    }

    fn revision_leaves(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        revision: &Revision,
        (replaced, windows): (Option<Digest>, &[(Digest, u64)]),
    ) -> Result<(), Fault> {
        let Revision { head, content, by, .. } = revision;
        let commit = |digest: Digest| content.salt.commit(&digest.0);
        let (lists, further) = lists(content, windows).divided();
        let body = LeafBody::Revised(Box::new(LeafRevision {
            revision: head.revision,
            payload_before: replaced.map(commit),
            payload: content.proposal.payload_digest.map(commit),
            proposal: content.salt.commit(&encode(&content.proposal)),
            policy_version: content.decision.policy_version,
            rules_digest: content.decision.rules_digest,
            lists,
            approval_digest: head.approval.digest,
            approvals_needed: head.approval.rule.count,
            credential: revision.credential,
            reason: commit_reason(&content.salt, revision.reason.as_ref()),
        }));
        let (actor_name, reason) = (Some(revision.name.clone()), revision.reason.clone());
        let detail = LeafDetail { actor_name, reason, ..LeafDetail::default() };
        self.leaf(stamp, namespace, Some(*by), Some(head.id), body, &detail)?;
        for lists in further {
            let body = LeafBody::SubmissionContinued(Box::new(lists));
            self.leaf(stamp, namespace, Some(*by), Some(head.id), body, &LeafDetail::default())?;
        }
        Ok(())
    }
}
