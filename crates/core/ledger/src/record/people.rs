//! Recording the events of people who decide together: their rows, and one leaf each.
//!
//! Invariant: the leaves that name the approvers whom data has required follow every leaf that
//! gives a held intent its approval rule, so the verifier checks the votes against the ones since
//! then.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use types::limits::REJECTION_KEPT_MS;
use types::{
    AgentId, Digest, Feature, IntentId, LogTime, NamespaceId, Notice, Outcome, Phase, Reason, Stamp,
};

use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::intents::{Announced, Announcement, ApprovalState, Decision, Factor, Head};
use crate::forms::people::{
    Actor, Addition, ChangeGroup, DelegationRow, GrantEvent, GroupEntry, GroupRow, LeafApprovers,
    LeafPeople, PeopleEvent, StoredGroup, group_key, identity_key,
};
use crate::forms::table::due::DueKind;
use crate::forms::{Fault, table};
use crate::query::people::grants::stored_group;
use crate::query::sameness::rejections;
use crate::query::{Read, state};
use crate::record::Recorder;
use crate::record::outward::deliveries::Attribution;

/// A leaf with its actor and its intent.
type Entry = (LeafPeople, Option<Actor>, Option<IntentId>);

impl<R: Read> Recorder<R> {
    pub(crate) fn record_people(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &PeopleEvent,
    ) -> Result<(), Fault> {
        let Some((leaf, actor, intent)) = self.people_rows(stamp, namespace, event)? else {
            return Ok(());
        };
        let by = actor.as_ref().map(|actor| actor.id);
        let detail =
            actor.map_or_else(LeafDetail::default, |Actor { name, reason, .. }| LeafDetail {
                actor_name: Some(name),
                salt: reason.as_ref().map(|reason| reason.salt),
                reason: reason.map(|reason| reason.text),
                ..LeafDetail::default()
            });
        self.leaf(stamp, namespace, by, intent, LeafBody::People(Box::new(leaf)), &detail)
    }

    /// Writes what people do to groups, standing approvals and delegations.
    #[deny(clippy::wildcard_enum_match_arm)]
    fn grant_rows(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &GrantEvent,
    ) -> Result<Entry, Fault> {
        let (leaf, by) = match event {
            GrantEvent::GroupChanged(ChangeGroup::Set(row), by) => {
                self.put_group(namespace, row, by.id)?;
                (LeafPeople::GroupSet(row.clone()), by)
            }
            GrantEvent::GroupChanged(ChangeGroup::Remove(name), by) => {
                self.ledger.delete(group_key(namespace, name));
                (LeafPeople::GroupRemoved(name.clone()), by)
            }
            GrantEvent::StandingCreated(row, by) => {
                self.ledger.put_encoded(row.key(namespace), row);
                let (id, like, limits, required) =
                    (row.id, row.like, row.limits, row.rule.count.max(1));
                (
                    LeafPeople::StandingCreated {
                        id,
                        like,
                        limits,
                        required,
                        reason: committed(by),
                        is_for_run: row.run.as_ref().map(|_| true),
                    },
                    by,
                )
            }
            GrantEvent::StandingApproved(row, by, key) => {
                self.ledger.put_encoded(row.key(namespace), row);
                let votes = u32::try_from(row.votes.len()).unwrap_or(u32::MAX);
                let origin = row.votes.last().and_then(|vote| vote.origin);
                (LeafPeople::StandingApproved(row.id, votes, *key, origin), by)
            }
            GrantEvent::StandingRevoked(row, by) => {
                self.ledger.put_encoded(row.key(namespace), row);
                (LeafPeople::StandingRevoked(row.id, committed(by)), by)
            }
            GrantEvent::DelegationCreated(row, by) => {
                (self.delegation_created(stamp, namespace, row, by)?, by)
            }
            GrantEvent::DelegationRevoked(row, by) => {
                self.ledger.put_encoded(row.key(namespace), row);
                (LeafPeople::DelegationRevoked(row.id, committed(by)), by)
            }
        };
        Ok((leaf, Some(by.clone()), None))
    }

    fn delegation_created(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        row: &DelegationRow,
        by: &Actor,
    ) -> Result<LeafPeople, Fault> {
        self.ledger.put_encoded(row.key(namespace), row);
        let DelegationRow { id, to, resources, until, starts_at, .. } = row.clone();
        if let Some(start) = starts_at {
            self.schedule.add(start, namespace, DueKind::DelegationStart, &id.0.to_be_bytes());
        }
        let from = row.arranged_by.map(|_| row.from);
        if from.is_some() {
            self.tell_delegator(stamp, namespace, row, &by.name)?;
        }
        let reason = committed(by);
        Ok(LeafPeople::DelegationCreated { id, to, resources, until, reason, starts_at, from })
    }

    /// Writes the rows of an event, and returns its leaf if it has one.
    #[deny(clippy::wildcard_enum_match_arm)]
    fn people_rows(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &PeopleEvent,
    ) -> Result<Option<Entry>, Fault> {
        Ok(Some(match event {
            PeopleEvent::Grant(event) => self.grant_rows(stamp, namespace, event)?,
            PeopleEvent::StandingApplied(row, intent, records, required) => {
                self.ledger.put_encoded(row.key(namespace), row);
                self.change_head(namespace, *intent, |head| head.standing = Some(row.id))?;
                (
                    LeafPeople::StandingApplied(row.id, row.used_intents, *records, *required),
                    None,
                    Some(*intent),
                )
            }
            PeopleEvent::StandingBounded(row, by) => {
                let max = row.total().map(|total| total.max);
                (
                    LeafPeople::StandingBounded(row.id, committed(by), max),
                    Some(by.clone()),
                    Some(row.like),
                )
            }
            PeopleEvent::DelegationUsed(intent, id, from, by) => {
                (LeafPeople::DelegationUsed(*id, *from), Some(by.clone()), Some(*intent))
            }
            PeopleEvent::SlackUsed(intent, by, rejects) => {
                let factor = rejects.then_some(Factor::Slack);
                self.change_head(namespace, *intent, |head| head.rejected_through = factor)?;
                (LeafPeople::SlackUsed, Some(by.clone()), Some(*intent))
            }
            PeopleEvent::Escalated(intent, at, groups) => {
                let head = state::expect_head(&self.ledger, namespace, *intent)?;
                // It is on the schedule once for each time that it was judged.
                if head.phase != Phase::Held || head.escalated_at >= Some(*at) {
                    return Ok(None);
                }
                self.change_head(namespace, *intent, |head| head.escalated_at = Some(*at))?;
                let content = self.content(namespace, &head)?;
                self.notify(
                    stamp,
                    namespace,
                    &head,
                    Notice::Escalated,
                    &Attribution::by_policy(&content),
                )?;
                (LeafPeople::Escalated(groups.clone()), None, Some(*intent))
            }
            PeopleEvent::Announced(one) => self.announced(stamp, namespace, one)?,
            PeopleEvent::ApproversReplaced(intent, approval) => {
                return self.approvers_replaced(stamp, namespace, *intent, approval).map(|()| None);
            }
            PeopleEvent::SignedIn(row, session) => {
                self.put_agent(namespace, row)?;
                self.put_key(session);
                let mut groups = Vec::new();
                if let Some(identity) = &row.identity {
                    self.ledger.put_encoded(identity_key(namespace, identity), &row.id);
                    groups.clone_from(&identity.groups);
                }
                let (key, expires_at, role) = (session.id, session.expires_at, row.role);
                (
                    LeafPeople::SignedIn { key, expires_at, role, groups },
                    Some(Actor::of(row, None)),
                    None,
                )
            }
            PeopleEvent::SignedOut(row, key) => {
                self.put_agent(namespace, row)?;
                (LeafPeople::SignedOut(*key), Some(Actor::of(row, None)), None)
            }
            PeopleEvent::Access(event) => {
                return self.record_access(stamp, namespace, event).map(|()| None);
            }
            PeopleEvent::Forgotten(keys) => {
                keys.iter().for_each(|key| self.ledger.delete(key));
                return Ok(None);
            }
        }))
    }

    fn announced(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        &Announcement { intent, digest, impasse, notifies }: &Announcement,
    ) -> Result<Entry, Fault> {
        let announced = Announced { at: stamp.time, digest, impasse };
        self.change_head(namespace, intent, |head| head.announced = Some(Box::new(announced)))?;
        if notifies {
            let head = state::expect_head(&self.ledger, namespace, intent)?;
            let content = self.content(namespace, &head)?;
            self.notify(stamp, namespace, &head, Notice::Held, &Attribution::by_policy(&content))?;
        }
        let leaf = impasse.map_or(LeafPeople::AskedAgain, LeafPeople::NobodyCanApprove);
        Ok((leaf, None, Some(intent)))
    }

    fn approvers_replaced(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        approval: &ApprovalState,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        self.keep_first_answer(stamp.time, namespace, &head)?;
        let content = self.content(namespace, &head)?;
        head.approval = approval.clone();
        self.schedule_escalations(stamp.time, namespace, &head);
        self.tell(stamp, namespace, &head, Phase::Held, &Attribution::by_policy(&content))?;
        self.mark(&mut head, stamp, Phase::Held)?;
        self.ledger.put_encoded(table::intent(namespace, intent), &head);
        let body = LeafBody::People(Box::new(LeafPeople::ApproversReplaced(approval.digest)));
        self.leaf(stamp, namespace, None, Some(intent), body, &LeafDetail::default())?;
        self.approver_leaves(stamp, namespace, &head, &content.decision)
    }

    /// Lets equal requests find an intent that was just rejected.
    pub(crate) fn remember_rejection(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<(), Fault> {
        let head = state::expect_head(&self.ledger, namespace, intent)?;
        let keys = rejections::keys(&self.ledger, namespace, &head)?;
        if !keys.is_empty() {
            let until = now.plus_ms(REJECTION_KEPT_MS);
            self.schedule.add(until, namespace, DueKind::Rejection, &intent.0.to_be_bytes());
        }
        keys.into_iter().for_each(|key| self.ledger.put(key, []));
        Ok(())
    }

    fn change_head(
        &mut self,
        namespace: NamespaceId,
        id: IntentId,
        change: impl FnOnce(&mut Head),
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, id)?;
        change(&mut head);
        self.ledger.put_encoded(table::intent(namespace, id), &head);
        Ok(())
    }

    /// Schedules the escalations that lie ahead of a held intent under its present rule.
    pub(crate) fn schedule_escalations(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &Head,
    ) {
        let escalations =
            head.approval.rule.all_of.iter().filter_map(|need| need.escalation.as_ref());
        let times: BTreeSet<_> =
            escalations.map(|one| head.submitted_at.plus_ms(one.after_ms)).collect();
        for at in times.into_iter().filter(|at| now < *at && *at < head.expires_at) {
            self.schedule.add(at, namespace, DueKind::Escalation, &head.id.0.to_be_bytes());
        }
    }
}

fn committed(by: &Actor) -> Option<Digest> {
    by.reason.as_ref().map(|reason| reason.salt.commit(reason.text.as_bytes()))
}

impl<R: Read> Recorder<R> {
    /// Appends one leaf for each approval that data requires, if a reason calls for approvals.
    pub(crate) fn approver_leaves(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &Head,
        decision: &Decision,
    ) -> Result<(), Fault> {
        // A standing approval allows the intent, but keeps the reasons that would hold it.
        let is_holding = |reason: &Reason| reason.outcome == Outcome::Hold;
        if decision.outcome == Outcome::Block || !decision.reasons.iter().any(is_holding) {
            return Ok(());
        }
        for need in &head.approval.rule.all_of {
            let Some(approvers) = need.named.clone() else { continue };
            let escalation = need.escalation.as_ref();
            let escalates_at = escalation.map(|one| head.submitted_at.plus_ms(one.after_ms));
            let leaf = LeafApprovers { count: need.count, approvers, escalates_at };
            let body = LeafBody::People(Box::new(LeafPeople::ApproversNamed(leaf)));
            self.leaf(stamp, namespace, None, Some(head.id), body, &LeafDetail::default())?;
        }
        Ok(())
    }

    /// Stores a group. From feature level 11 on, the row also says who added each entry.
    pub(crate) fn put_group(
        &mut self,
        namespace: NamespaceId,
        row: &GroupRow,
        by: AgentId,
    ) -> Result<(), Fault> {
        let GroupRow { name, members, claims, claims_max_age_seconds } = row.clone();
        let mut additions = Vec::new();
        if state::has_feature(&self.ledger, Feature::Review)? {
            let mut earlier = BTreeMap::new();
            if let Some(old) = stored_group(&self.ledger, namespace, &name)? {
                earlier.extend(GroupEntry::all(&old.members, &old.claims).map(|one| (one, None)));
                earlier.extend(old.additions.into_iter().map(|one| (one.entry.clone(), Some(one))));
            }
            let sequence = self.next_leaf();
            additions.extend(GroupEntry::all(&members, &claims).filter_map(|entry| {
                earlier.get(&entry).cloned().unwrap_or(Some(Addition { entry, by, sequence }))
            }));
        }
        let key = group_key(namespace, &name);
        let stored = StoredGroup { name, members, claims, additions, claims_max_age_seconds };
        self.ledger.put_encoded(key, &stored);
        Ok(())
    }
}
