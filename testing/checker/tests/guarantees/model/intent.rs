//! What the model remembers of an intent, and how that changes with its phase.

use super::Moment;
use super::people::{Approval, CastVote};
use super::verdict::{Objection, Verdict};
use crate::scenario::*;

#[derive(Clone)]
pub(crate) struct Intent {
    pub(crate) name: Name,
    pub(crate) request: Request,
    pub(crate) phase: Phase,
    pub(crate) awaits_preview: bool,
    /// Whether the gate retries its preview after a passing fault. People can decide meanwhile.
    pub(crate) retries_preview: bool,
    /// Whether such a retry has read its first rows.
    pub(super) has_late_rows: bool,
    /// The request as the agent sent it, before any revision.
    pub(super) original: Request,
    pub(super) submitted_at: Moment,
    pub(super) expires_at: Seconds,
    /// The values that it would replace, according to its latest preview.
    pub(super) row: Option<Fields>,
    /// The verdict that reviewers see, or that allowed it without them.
    pub(super) shown: Verdict,
    /// When the look-up of that verdict was read.
    pub(super) read_at: Moment,
    /// Whether a person was asked for a decision, so that policy alone need not allow it any more.
    pub(super) is_with_people: bool,
    /// Until when its failed look-up is retried. It is `None` once a reviewer has acted.
    pub(super) retried_until: Option<Seconds>,
    pub(super) votes: Vec<CastVote>,
    /// Whether a sweep has replaced its approvers, and kept its decision.
    pub(super) has_other_approvers: bool,
    pub(super) revisers: Vec<Reviewer>,
    /// The people whose revision weakened its approval rule.
    pub(super) barred: Vec<Reviewer>,
    /// Present from when it is allowed until it is known to have had no effect.
    pub(super) release: Option<Release>,
    /// The gates whose dedup windows it opened.
    pub(super) windows: Vec<usize>,
    /// Those of them that ran out, and that another intent had when this one last moved on.
    pub(super) lost_windows: Vec<usize>,
    /// The windows of allowed payloads that revisions replaced, and when each began. They run to
    /// their end, because the agent may have acted.
    pub(super) replaced_windows: Vec<(usize, Moment)>,
    /// When it was last allowed, or claimed or revised after that. This starts its dedup windows
    /// and its lease.
    pub(super) timer: Option<Moment>,
    pub(super) ended_at: Option<Moment>,
    /// The executor began with it in its turn, which it may keep while it is allowed.
    pub(super) is_stalled: bool,
    /// It is approved, and its look-up has met a passing fault. This counts only while it is
    /// allowed.
    pub(super) awaits_lookup: bool,
    /// Whether it has ever waited for that.
    pub(super) has_awaited_lookup: bool,
    /// Whoever made the write has reported that it may have arrived.
    pub(super) may_have_arrived: bool,
    /// The look-up with which its first attempt was granted, unless that had failed.
    pub(super) first_lookup: Option<Lookup>,
    /// Whether its last attempt ended between two requests.
    pub(super) has_paused: bool,
    pub(super) has_resumed: bool,
    /// When it was first claimed, if that was with a key that the bank honours.
    pub(super) key_sent_at: Option<Seconds>,
    pub(super) was_stopped_halfway: bool,
    pub(super) is_joinable: bool,
    /// Whether a gate with `visible_to` has applied to it. No edit or revision undoes that.
    pub(super) is_restricted: bool,
    /// Whether such a gate might have applied to an earlier payload, or under an earlier policy.
    pub(super) stays_hidden: bool,
    pub(super) is_redacted: bool,
    pub(super) has_states: bool,
    pub(super) step_of: Option<Name>,
    /// For a rollback, the intents that it undoes.
    pub(super) restores: Vec<Name>,
    /// The rules that were enforced at its submit. It is `None` until then, and for a step.
    pub(super) first_rules: Option<Vec<Rule>>,
    /// The look-up that the gate showed with it when an undo selected it.
    pub(super) stored_lookup: Option<Lookup>,
    /// For an undo, the intents that it withdraws, and those that may have written.
    pub(super) selected: Vec<Name>,
    /// For an undo, the policy under which it started.
    pub(super) first_policy: Option<Policy>,
    /// The gates of that policy whose approvals the undo does not need.
    pub(super) skipped_gates: Vec<usize>,
    /// The rules of that policy whose `approvers` it does not need, each with its gate.
    pub(super) skipped_rules: Vec<(usize, Rule)>,
    /// Whether it awaited approval in the copy that a cluster was restored from.
    pub(super) was_held_at_restore: bool,
    /// Whether it was allowed or had started in such a copy.
    pub(super) was_released_at_restore: bool,
    /// Whether the precaution after a restore has held it.
    pub(crate) has_met_precaution: bool,
}

/// How an intent was allowed. This is also its booking in budgets and order rules.
#[derive(Clone)]
pub(super) struct Release {
    pub(super) by: Authority,
    pub(super) approvals: Vec<Approval>,
    pub(super) verdict: Verdict,
    /// What the sample of its standing approval looked up, if that is about the same account.
    pub(super) sample_lookup: Option<Lookup>,
}

impl Release {
    pub(super) fn new(by: Authority, approvals: Vec<Approval>, verdict: Verdict) -> Self {
        Self { by, approvals, verdict, sample_lookup: None }
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Authority {
    Policy,
    StandingApproval,
    People,
}

impl Intent {
    pub(super) fn new(name: Name, request: Request, now: Moment) -> Self {
        Self {
            name,
            request,
            phase: Phase::Held,
            awaits_preview: false,
            retries_preview: false,
            has_late_rows: false,
            original: request,
            submitted_at: now,
            expires_at: now.time + EXPIRY,
            row: None,
            shown: Verdict::default(),
            read_at: now,
            is_with_people: false,
            retried_until: None,
            votes: Vec::new(),
            has_other_approvers: false,
            revisers: Vec::new(),
            barred: Vec::new(),
            release: None,
            windows: Vec::new(),
            lost_windows: Vec::new(),
            replaced_windows: Vec::new(),
            timer: None,
            ended_at: None,
            is_stalled: false,
            awaits_lookup: false,
            has_awaited_lookup: false,
            may_have_arrived: false,
            first_lookup: None,
            has_paused: false,
            has_resumed: false,
            key_sent_at: None,
            was_stopped_halfway: false,
            is_joinable: false,
            is_restricted: false,
            stays_hidden: false,
            is_redacted: false,
            has_states: false,
            step_of: None,
            restores: Vec::new(),
            first_rules: None,
            stored_lookup: None,
            selected: Vec::new(),
            first_policy: None,
            skipped_gates: Vec::new(),
            skipped_rules: Vec::new(),
            was_held_at_restore: false,
            was_released_at_restore: false,
            has_met_precaution: false,
        }
    }

    /// The rules that applied to it when it was last judged.
    pub(crate) fn rules(&self) -> impl Iterator<Item = Rule> {
        self.shown.rules.iter().map(|(_, rule)| *rule)
    }

    pub(crate) fn is_undo(&self) -> bool {
        self.request.agent == STARTER_AS_AGENT && self.step_of.is_none()
    }

    pub(crate) fn is_running_undo(&self) -> bool {
        self.is_undo() && self.phase == Phase::Allowed
    }

    pub(crate) fn may_be_hidden(&self) -> bool {
        self.stays_hidden || self.shown.quorum.insiders_only
    }

    pub(crate) fn was_allowed(&self) -> bool {
        self.timer.is_some()
    }

    pub(crate) fn has_lookup(&self) -> bool {
        self.shown.lookup.is_some()
    }

    pub(crate) fn is_held_with_failed_lookup(&self) -> bool {
        self.phase == Phase::Held && self.shown.lookup == Some(Lookup::Failed)
    }

    pub(crate) fn has_standing_approval(&self) -> bool {
        self.release.as_ref().is_some_and(|release| release.by == Authority::StandingApproval)
    }

    /// The rare ways to be allowed, and whether it was allowed in each.
    pub(crate) fn rare_releases(&self) -> [(&'static str, bool); 14] {
        let (release, is_standing) = (self.release.as_ref(), self.has_standing_approval());
        let is_in_excess = release.is_some_and(|one| !one.verdict.exceeded.is_empty());
        let is_confirmed =
            release.is_some_and(|one| one.approvals.iter().any(|it| it.is_confirmation));
        let is_reviewed = release.is_some_and(|one| one.by != Authority::Policy);
        let named = || self.shown.quorum.named().filter(|_| is_reviewed).map(|(who, _)| who);
        let asks = |one: &Objection| one.approvers.is_some() && one.key() == "budgets";
        let has_named = named().any(|who| *who != Nominees::Fallback);
        [
            ("above a budget in an approved run", is_standing && is_in_excess),
            ("after their preview was retried", release.is_some() && self.has_late_rows),
            ("and ran after waiting for a look-up", self.has_awaited_lookup && self.has_written()),
            ("by a confirmation", is_confirmed),
            ("by the approvers of a budget", is_reviewed && self.shown.objections.iter().any(asks)),
            ("by approvers from data", has_named),
            ("by a standing approval of approvers from data", is_standing && has_named),
            ("by approvers who replaced others", is_reviewed && self.has_other_approvers),
            ("by a fallback group", named().any(|who| *who == Nominees::Fallback)),
            ("as an undo that skips a gate", is_reviewed && !self.skipped_gates.is_empty()),
            ("by new votes after a restore", is_reviewed && self.was_held_at_restore),
            ("after the precaution held it", is_reviewed && self.has_met_precaution),
            ("and resumed after a pause", self.has_resumed),
            ("and stopped halfway", self.was_stopped_halfway),
        ]
    }

    pub(crate) fn can_be_sample(&self, is_for_run: bool) -> bool {
        !self.shown.needs_people(is_for_run)
            && (!is_for_run || self.request.run.is_some())
            && self.revisers.is_empty()
            && !self.request.is_rollback()
    }

    /// The reviewer who owns its agent.
    pub(super) fn requester(&self) -> Option<Reviewer> {
        (self.request.agent == 0).then_some(Reviewer::Owner)
    }

    /// A look-up that was never stored cannot be evaluated.
    pub(super) fn stored(&self) -> Lookup {
        self.stored_lookup.unwrap_or(Lookup::Failed)
    }

    pub(super) fn has_written(&self) -> bool {
        self.phase == Phase::Succeeded || (self.phase == Phase::Failed && self.release.is_some())
    }

    pub(super) fn is_run_by_gate(&self) -> bool {
        self.request.resource != Resource::Payout
    }

    pub(super) fn inherit_restrictions(&mut self, original: &Self) {
        self.is_restricted = original.is_restricted;
        self.stays_hidden = original.may_be_hidden();
    }

    pub(super) fn allow(&mut self, release: Release) {
        self.phase = Phase::Allowed;
        self.retries_preview = false;
        self.timer = Some(release.verdict.at);
        self.is_with_people |= release.by != Authority::Policy;
        self.release = Some(release);
    }

    pub(super) fn hold(&mut self) {
        self.phase = Phase::Held;
        self.is_stalled = false;
        self.awaits_lookup = false;
        self.retried_until = None;
        self.release = None;
        self.votes.clear();
    }

    /// Opens the dedup windows of a revised payload.
    pub(super) fn replace_windows(&mut self, now: Moment) {
        let old = std::mem::replace(&mut self.windows, self.shown.gates_with(Rule::Dedup));
        if let Some(since) = self.timer {
            let held = old.into_iter().filter(|gate| !self.lost_windows.contains(gate));
            self.replaced_windows.extend(held.map(|gate| (gate, since)));
            self.replaced_windows.retain(|(gate, _)| !self.windows.contains(gate));
            self.timer = Some(now);
        }
        self.lost_windows.clear();
    }

    pub(super) fn end(&mut self, phase: Phase, now: Moment) {
        self.phase = phase;
        self.ended_at = Some(now);
    }

    /// Gives back its bookings and its dedup windows.
    pub(super) fn end_without_effect(&mut self, phase: Phase, now: Moment) {
        self.release = None;
        self.windows.clear();
        self.end(phase, now);
    }

    /// An agent that was told "allowed" may have acted, so only the gate's own writes are unbooked.
    pub(super) fn end_unclaimed(&mut self, phase: Phase, now: Moment) {
        if self.is_run_by_gate() {
            self.release = None;
        }
        self.end(phase, now);
    }

    pub(super) fn lose_executor(&mut self) {
        if self.phase == Phase::Claimed && self.is_run_by_gate() {
            self.phase = Phase::InDoubt;
        }
    }

    pub(super) fn apply_deadlines(&mut self, now: Moment) {
        if self.phase.is_waiting() && now.time >= self.expires_at {
            self.end_unclaimed(Phase::Expired, now);
        }
        let lease_is_over = self.timer.is_some_and(|claim| now.time >= claim.time + LEASE);
        if self.phase == Phase::Claimed && lease_is_over {
            self.phase = Phase::InDoubt;
        }
    }
}
