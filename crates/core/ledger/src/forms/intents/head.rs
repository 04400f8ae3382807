//! The head of an intent: its phase, the decision of policy, and how people decide it.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::ApprovalRule;
use types::ids::ExecutionId;
use types::limits::WINDOW_MS_MAX;
use types::{
    AgentId, Digest, Effect, IntentId, KeyId, LogIndex, LogTime, Outcome, Phase, Reason, StandingId,
};

use crate::forms::access::principals::AgentRow;
use crate::forms::intents::links::LinkMark;
use crate::forms::intents::votes::{Exclusion, Factor, Involved, Rejection, Vote};
use crate::forms::intents::waiting::Announced;
use crate::forms::rules::grounds::Grounds;
use crate::forms::undo::{Revoked, UndoPart};

/// An intent: the part that changes.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Head {
    /// Its id.
    #[n(0)]
    pub id: IntentId,
    /// From 1; a revised payload is a new revision.
    #[n(1)]
    pub revision: u32,
    /// Who asks.
    #[n(2)]
    pub agent: AgentId,
    /// With which key.
    #[n(3)]
    pub credential: KeyId,
    /// Its phase.
    #[n(4)]
    pub phase: Phase,
    /// When it was accepted.
    #[n(5)]
    pub submitted_at: LogTime,
    /// When it expires: from then on it cannot be decided or run.
    #[n(6)]
    pub expires_at: LogTime,
    /// Digest of the request that created it.
    #[n(7)]
    pub request_digest: Digest,
    /// What people approve, and who has approved it.
    #[n(8)]
    pub approval: ApprovalState,
    /// How it left `held` or ended.
    #[n(9)]
    pub decided: Option<Decided>,
    /// The known effect of a failed intent.
    #[n(10)]
    pub effect: Option<Effect>,
    /// It was `allowed` at some time, so its agent may have acted.
    #[n(11)]
    pub was_allowed: bool,
    /// It holds dedup windows.
    #[n(12)]
    pub has_windows: bool,
    /// Audit sequence of its first leaf.
    #[n(13)]
    pub first_leaf: u64,
    /// Log index of its last change.
    #[n(14)]
    pub changed_index: LogIndex,
    /// Time of its last change.
    #[n(15)]
    pub changed_at: LogTime,
    /// How often it was handed out.
    #[n(16)]
    pub attempts: u32,
    /// The newest order.
    #[n(17)]
    pub execution: Option<ExecutionId>,
    /// The destination document whose connector runs it without a request, once it is allowed.
    #[n(18)]
    pub runs_by: Option<Digest>,
    /// Approval links to it, if any was issued.
    #[n(21)]
    pub link: Option<LinkMark>,
    /// When it was allowed, by policy or the last vote; `None` once it is held again.
    #[n(22)]
    pub allowed_at: Option<LogTime>,
    /// Which of its agent's submits it was, from 0.
    #[n(23)]
    pub number: u64,
    /// The newest rollback of it.
    #[n(24)]
    pub undone_by: Option<IntentId>,
    /// Intents for the same destination with the same key are carried out serially.
    #[n(25)]
    pub order_key: Option<Digest>,
    /// What equal submits join it by, while it is open.
    #[n(26)]
    pub join_key: Option<Digest>,
    /// How often people have revised its payload, if at all.
    #[n(27)]
    pub revised: Option<u32>,
    /// The standing approval that allowed it; `None` once it is held again.
    #[n(28)]
    pub standing: Option<StandingId>,
    /// When the last of its escalations began that was announced.
    #[n(29)]
    pub escalated_at: Option<LogTime>,
    /// How it was rejected, if neither with a key nor through a link.
    #[n(30)]
    pub rejected_through: Option<Factor>,
    /// When it was booked in budgets and order rules; `None` once that is given back.
    #[n(31)]
    pub booked_at: Option<LogTime>,
    /// Present while it has a share in the counters of gates in shadow mode.
    #[n(32)]
    pub counts_in_shadow: Option<bool>,
    /// The longest lifetime of a key or window that names it; from feature level 16 on.
    #[n(33)]
    pub binds_ms: Option<u64>,
    /// Its part in an undo; from feature level 16 on.
    #[n(40)]
    pub undo: Option<UndoPart>,
    /// The digest that its repeat window is bound to, while it is open; from feature level 16 on.
    #[n(41)]
    pub repeat_binding: Option<Box<Digest>>,
    /// Like `join_key`, with what its submit stated for its metadata; from feature level 17 on.
    #[n(42)]
    pub stated_join_key: Option<Box<Digest>>,
    /// The longest lifetime that a submit has asked for its key; from feature level 17 on.
    #[n(43)]
    pub key_lifetime_ms: Option<u64>,
    /// For a rollback: the writes whose marks for `require_earlier` it takes back; from feature
    /// level 17 on.
    #[n(44)]
    pub revokes: Option<Box<Revoked>>,
    /// How many rollbacks have taken back its marks; from feature level 17 on.
    #[n(45)]
    pub revocations: Option<u32>,
    /// All its rollbacks, oldest first, once one was requested at feature level 17 or later.
    #[n(46)]
    pub rollbacks: Option<Vec<IntentId>>,
    /// Its newest leaf at the end of the last log entry, if it was submitted at feature level 17
    /// or later.
    #[n(47)]
    pub last_leaf: Option<u64>,
    /// Present while it has a claim that the executor made in the log entry of its submit; from
    /// feature level 17 on.
    #[n(48)]
    pub has_early_claim: Option<bool>,
    /// What the leader last announced about who can approve it; from feature level 18 on.
    #[n(52)]
    pub announced: Option<Box<Announced>>,
}

impl Head {
    /// Whether people have decided it, one by one or by a standing approval.
    #[must_use]
    pub fn is_decided_by_people(&self) -> bool {
        self.standing.is_some() || self.is_approved()
    }

    /// For an allowed intent, whether people voted on this very one.
    pub(crate) fn is_approved(&self) -> bool {
        self.decided.as_ref().is_some_and(|decided| decided.by.is_some())
    }

    /// Whether it was carried out, at least partially.
    #[must_use]
    pub fn has_written(&self) -> bool {
        let in_part = self.phase == Phase::Failed && self.effect == Some(Effect::Partial);
        self.phase == Phase::Succeeded || in_part
    }

    /// Whether a rollback may be requested, by its own agent or by reviewers.
    #[must_use]
    pub fn may_be_undone_by(&self, person: &AgentRow) -> bool {
        self.agent == person.id || person.role.may_decide()
    }

    /// Whether its agent's owner may confirm it now.
    #[must_use]
    pub fn is_confirmable(&self, decision: &Decision) -> bool {
        self.phase == Phase::Held && self.asks_owner(decision)
    }

    /// Whether its agent's owner has confirmed it, or could do so while it was held. The ledger can
    /// add reasons to a decision, such as an exceeded budget, which the rule does not show.
    #[must_use]
    pub fn asks_owner(&self, decision: &Decision) -> bool {
        let is_permitted = self.approval.rule.owner_may_confirm
            && decision.reasons.iter().all(Reason::permits_confirmation);
        is_permitted || (self.phase != Phase::Held && self.is_confirmed())
    }

    /// Whether it was allowed by the confirmation of its agent's owner.
    #[must_use]
    pub fn is_confirmed(&self) -> bool {
        self.approval.votes.iter().any(Vote::is_confirmation)
    }

    /// Takes note of another key or window.
    pub(crate) fn bind_for(&mut self, lifetime_ms: u64) {
        self.binds_ms = self.binds_ms.map(|longest| longest.max(lifetime_ms));
    }

    /// The time by which all keys and windows of a finished intent have ended.
    pub(crate) fn bound_until(&self) -> LogTime {
        self.changed_at.plus_ms(self.binds_ms.unwrap_or(WINDOW_MS_MAX))
    }

    /// Whether it is an undo, whose payload is a plan.
    #[must_use]
    pub fn is_undo(&self) -> bool {
        self.undo == Some(UndoPart::Whole)
    }

    /// The undo that it is a step of.
    #[must_use]
    pub fn step_of(&self) -> Option<IntentId> {
        if let Some(UndoPart::StepOf(undo)) = self.undo { Some(undo) } else { None }
    }

    /// Whether its submitter may approve it. Whoever starts an undo chooses none of its values.
    #[must_use]
    pub fn submitter_may_approve(&self) -> bool {
        self.is_undo() && !self.approval.rule.excludes_revisers
    }
}

/// The approval of one intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApprovalState {
    /// How many approvals are needed, and of whom.
    #[n(0)]
    pub rule: ApprovalRule,
    /// The distinct people who approved the present digest.
    #[n(1)]
    pub votes: Vec<Vote>,
    /// The digest that they approve.
    #[n(2)]
    pub digest: Digest,
    /// How many digests there have been since it was held; above 1 a vote must name one.
    #[n(3)]
    pub digests: u32,
    /// Who has changed the intent or its rule; from feature level 11 on.
    #[n(4)]
    pub involved: Option<Involved>,
}

impl ApprovalState {
    /// The authors of the intent's revisions.
    #[must_use]
    pub fn revisers(&self) -> &[AgentId] {
        self.involved.as_ref().map_or(&[], |involved| &involved.revisers)
    }

    /// The people whose approval does not count because of what they changed.
    pub fn excluded(&self) -> impl Iterator<Item = (AgentId, Exclusion)> {
        self.involved.iter().flat_map(|involved| {
            let revisers = involved.revisers.iter().filter(|_| self.rule.excludes_revisers);
            let lowerers = involved.lowered_by.iter().map(|id| (*id, Exclusion::Lowered));
            revisers.map(|id| (*id, Exclusion::Revised)).chain(lowerers)
        })
    }
}

/// How an intent was decided.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Decided {
    /// When.
    #[n(0)]
    pub at: LogTime,
    /// By whom; `None` for policy and time.
    #[n(1)]
    pub by: Option<AgentId>,
    /// The name at that time, or `system`.
    #[n(2)]
    pub name: String,
    /// Their reason.
    #[n(3)]
    pub reason: Option<String>,
    /// More about a rejection; from feature level 11 on.
    #[n(4)]
    pub rejection: Option<Rejection>,
}

/// How long held intents waited until people allowed them, from the submit to the last approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct ApprovalWaits {
    /// How many; an intent that was held again and allowed again counts again.
    #[n(0)]
    pub count: u64,
    /// In milliseconds of log time.
    #[n(1)]
    pub sum_ms: u64,
}

impl ApprovalWaits {
    /// In whole milliseconds; `None` before the first.
    #[must_use]
    pub fn average_ms(self) -> Option<u64> {
        self.sum_ms.checked_div(self.count)
    }
}

/// The decision of policy.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Decision {
    /// The most severe outcome.
    #[n(0)]
    pub outcome: Outcome,
    /// Rule by rule, most severe first.
    #[n(1)]
    pub reasons: Vec<Reason>,
    /// The version in force; 0 if there was none.
    #[n(2)]
    pub policy_version: u64,
    /// Digest of that version's bytes.
    #[n(3)]
    pub policy_digest: Option<Digest>,
    /// Digest of the rules that matched.
    #[n(4)]
    pub rules_digest: Digest,
    /// When.
    #[n(5)]
    pub at: LogTime,
    /// Digest of the destination document that served the resource; `None` if there was none.
    #[n(6)]
    pub destination: Option<Digest>,
    /// Digest of the target's rows that were in view.
    #[n(7)]
    pub rows: Option<Digest>,
    /// When the rate limits that blocked it end; from feature level 6 on.
    #[n(8)]
    pub rate_limit_ends_at: Option<LogTime>,
    /// What it rests on besides the payload; from feature level 8 on.
    #[n(9)]
    pub grounds: Option<Box<Grounds>>,
}

/// Why an intent is held again that awaited approval in the data from which a cluster was restored.
pub(crate) const HELD_BEFORE_RESTORE: &str = "held_before_restore";

impl Decision {
    /// The warning that a restore has added.
    pub(crate) fn restore_warning(&self) -> Option<&Reason> {
        self.reasons.iter().find(|reason| reason.rule == HELD_BEFORE_RESTORE)
    }

    /// The digest of the look-ups that it was made with, if there were any.
    #[must_use]
    pub fn lookups(&self) -> Option<Digest> {
        self.grounds.as_ref()?.lookups
    }

    /// The reason that names the first blocking rule that could not be evaluated.
    #[must_use]
    pub fn unchecked(&self) -> Option<&Reason> {
        self.reasons.iter().find(|reason| reason.rule == policy::judge::BLOCK_UNCHECKED)
    }

    /// See [`policy::Evidence::is_volatile`].
    #[must_use]
    pub fn is_volatile(&self) -> bool {
        self.grounds.as_ref().is_some_and(|grounds| grounds.is_volatile)
    }

    /// Whether a vote reads the look-ups again, since a blocking rule may be evaluated then.
    #[must_use]
    pub fn retries_lookups(&self) -> bool {
        self.unchecked().is_some() && self.lookups().is_some()
    }
}
