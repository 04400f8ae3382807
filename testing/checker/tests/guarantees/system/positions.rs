//! What the open intents wait for, as their pages and the leader's sweep say.

use gate::DecideRequest;
use ledger::forms::intents::{Impasse, OwnRead, WaitingFor};
use ledger::query;
use types::Feature;

use super::views::phase;
use super::{NS, System, accepted, answered};
use crate::scenario::*;

/// Where an open intent stands. It differs from an earlier one if the intent has moved on.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Position {
    pub(crate) name: Name,
    pub(crate) request: Request,
    pub(crate) phase: Phase,
    pub(crate) waiting: WaitingFor,
    pub(crate) is_undo: bool,
    /// The number of its round of approvals.
    pub(crate) round: u32,
    /// Whether the leader has announced what it waits for.
    pub(crate) is_announced: bool,
    pub(crate) escalates_in: Option<Seconds>,
    pub(crate) expires_in: Seconds,
    votes: usize,
    /// The steps of an undo that were submitted or skipped.
    steps_taken: Option<u64>,
}

impl System {
    /// Whether a sweep may have something to do. Most histories save the time for one.
    pub(crate) fn needs_sweep(&self) -> bool {
        self.positions().iter().any(|one| {
            let has_data =
                self.head(one.name).is_some_and(|head| head.approval.rule.asked.is_some());
            (one.phase == Phase::Held && has_data)
                || (one.waiting.impasse().is_some() && !one.is_announced)
        })
    }

    pub(super) async fn sweep(&mut self) -> Option<()> {
        self.executor()?;
        let (before, first_leaf) = (self.positions(), self.audit.len());
        answered(self.gate.sweep().await);
        // The next sweep says if nobody can approve under a rule that this one has changed.
        if self.positions() != before {
            answered(self.gate.sweep().await);
        }
        let follows = answered(self.gate.has_feature(Feature::FollowedApprovers));
        let mut swept = Vec::new();
        for one in before.iter().filter(|one| one.phase == Phase::Held && !one.is_undo) {
            let (view, head) = (self.view(one.name)?, self.head(one.name)?);
            let has_entry = |kind| {
                let mut leaves = self.audit[first_leaf..].iter();
                leaves.any(|leaf| leaf.intent == Some(head.id) && leaf.body.kind() == kind)
            };
            let has_voted = |who: &Reviewer| {
                head.approval.votes.iter().any(|vote| vote.agent == self.reviewer(*who).agent.id)
            };
            let kept_votes = (has_entry("approvers_replaced") && !has_entry("policy_changed"))
                .then(|| Reviewer::ALL.into_iter().filter(has_voted).collect());
            let lacks_people = matches!(
                one.waiting,
                WaitingFor::People(_)
                    | WaitingFor::Nobody(Impasse::TooFewApprovers)
                    | WaitingFor::Read(OwnRead::Successor)
            );
            swept.push(Swept { view, is_followed: follows && lacks_people, kept_votes });
        }
        self.emit(Event::Swept(swept))
    }

    pub(crate) fn positions(&self) -> Vec<Position> {
        let now = self.time_in(0);
        let position = |(&name, submitted): (&Name, &super::Submitted)| {
            let head = self.head(name)?;
            let read = self.gate.look(|state, at| {
                let at = cluster_log::Progress { time: now, ..at };
                self.gate.waiting_for(state, at, NS, &head)
            });
            let waiting = answered(read).0?;
            let escalations = head.approval.rule.all_of.iter().flat_map(|need| &need.escalation);
            let escalations = escalations.map(|one| head.submitted_at.plus_ms(one.after_ms));
            let ahead = escalations.filter(|at| *at > now && phase(&head) == Phase::Held).min();
            let announced = head.announced.as_deref();
            Some(Position {
                name,
                request: submitted.request,
                phase: phase(&head),
                is_undo: head.is_undo(),
                round: head.approval.digests,
                is_announced: announced.is_some_and(|last| {
                    (last.digest, last.impasse) == (head.approval.digest, waiting.impasse())
                }),
                escalates_in: ahead.map(|at| at.since_ms(now) / 1_000),
                expires_in: head.expires_at.since_ms(now) / 1_000,
                votes: head.approval.votes.len(),
                steps_taken: head
                    .is_undo()
                    .then(|| self.query(|state| query::undo_row(state, NS, head.id)).next),
                waiting,
            })
        };
        self.intents.iter().filter_map(position).collect()
    }

    /// Whether the admin's approval ends the present round of approvals.
    pub(crate) async fn admin_completes(&self, name: Name) -> bool {
        let Some(head) = self.head(name) else { return false };
        let request = DecideRequest { digest: Some(head.approval.digest), ..Default::default() };
        accepted(self.gate.approve(&self.principals.admin, head.id, request).await);
        self.head(name).is_some_and(|now| {
            now.phase != head.phase || now.approval.digest != head.approval.digest
        })
    }
}
