//! The state of an intent, as a caller needs it.

use std::time::Duration;

use client::{awaits_preview, is_being_previewed};
use jiff::Timestamp;
use serde_json::Value;

use crate::told::{remark, revision};
use crate::user::UserId;

/// Reasons of a decision that a model is told.
const REASONS_SHOWN: usize = 20;
/// The type of the audit event that records a join.
const JOINED: &str = "intent_joined";

/// The state of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// It awaits approval.
    Held,
    /// It may start.
    Allowed,
    /// It is running.
    Claimed,
    /// Its outcome is unknown.
    InDoubt,
    /// It was carried out.
    Succeeded,
    /// It was attempted, and failed.
    Failed,
    /// Policy forbids it.
    Blocked,
    /// A reviewer has rejected it.
    Rejected,
    /// It was withdrawn.
    Cancelled,
    /// It was not approved or started in time.
    Expired,
    /// Not a phase at the gate: the call was refused, and the intent is the earlier one.
    Duplicate,
    /// Not a phase at the gate: it succeeded, but a rollback has undone it, or may have.
    Undone,
}

static PHASES: [(Phase, api::Phase); 10] = [
    (Phase::Held, api::Phase::Held),
    (Phase::Allowed, api::Phase::Allowed),
    (Phase::Claimed, api::Phase::Claimed),
    (Phase::InDoubt, api::Phase::InDoubt),
    (Phase::Succeeded, api::Phase::Succeeded),
    (Phase::Failed, api::Phase::Failed),
    (Phase::Blocked, api::Phase::Blocked),
    (Phase::Rejected, api::Phase::Rejected),
    (Phase::Cancelled, api::Phase::Cancelled),
    (Phase::Expired, api::Phase::Expired),
];

impl Phase {
    /// Returns `None` for a phase that calls do not have.
    pub fn from_api(found: &api::Phase) -> Option<Self> {
        PHASES.iter().find(|(_, known)| known == found).map(|(phase, _)| *phase)
    }

    /// Its name in the HTTP interface.
    pub fn name(self) -> &'static str {
        let at_gate = PHASES.iter().find(|(phase, _)| *phase == self);
        let own = if self == Self::Undone { "undone" } else { "duplicate" };
        at_gate.map_or(own, |(_, phase)| phase.as_str())
    }

    /// Whether it moves on without anybody resolving it.
    pub fn is_pending(self) -> bool {
        matches!(self, Self::Held | Self::Allowed | Self::Claimed)
    }

    /// Whether it has not started yet, and still can.
    pub fn is_waiting(self) -> bool {
        matches!(self, Self::Held | Self::Allowed)
    }

    /// Whether an equal call joins it.
    pub fn is_open(self) -> bool {
        self.is_pending() || self == Self::InDoubt
    }
}

/// A call, as the gate knows it.
#[derive(Debug, Clone)]
pub struct Intent {
    /// Empty if the call is a duplicate of one that its user may not see.
    pub id: String,
    /// The end of its resource.
    pub tool: String,
    /// Its state when it was read.
    pub phase: Phase,
    /// The verified user for whom it was submitted.
    pub user: Option<UserId>,
    /// The run that it belongs to, if it was read.
    pub run: Option<String>,
    /// When it was submitted.
    pub created_at: String,
    /// When it last changed.
    pub changed_at: String,
    /// Whether people decided it, not policy alone.
    pub is_reviewed: bool,
    /// What a model is told if a reviewer changed its arguments.
    pub revision: Option<String>,
    /// Its metadata, which says where the call was made.
    pub origin: Value,
    /// The place in the audit log at which the agent last made the call.
    pub position: u64,
    /// Whether the submit that it answers created it.
    pub is_new: bool,
    /// Its phase at the moment when that submit joined it, if it did.
    pub joined_in: Option<Phase>,
    /// Whether the gate has ever joined an equal call to it.
    pub was_joined: bool,
    /// Why it cannot start though it is allowed.
    pub held_back: Option<String>,
    /// Whether it cannot be decided until the gate has read its target.
    pub awaits_preview: bool,
    /// What has to happen next.
    pub(crate) waiting_for: Option<api::WaitingFor>,
    /// Whether it is open, and the gate carries it out by itself once it is allowed. A repeat of
    /// the call could then write a second time.
    pub runs_on_approval: bool,
    /// Whether a caller has started it, and not the gate by itself.
    pub was_requested: bool,
    /// For a duplicate, whether its own repeat window refused it, and not a rule of the policy.
    pub is_in_repeat_window: bool,
    pub(crate) execution: Option<String>,
    /// The log index at which it was read, if that is known.
    pub(crate) index: Option<u64>,
    pub(crate) expires_at: String,
    /// The reasons why it was held or refused.
    pub rules: String,
    /// Whether it was read, and is held for no other reason than `no_policy`.
    pub lacks_only_a_policy: bool,
    /// In the words of whoever rejected or cancelled it.
    pub(crate) remark: String,
    /// Whether the reviewer who rejected it asks for a corrected call.
    pub(crate) changes_requested: bool,
    /// Whether policy lets the agent's owner confirm it.
    pub(crate) owner_may_confirm: bool,
    /// What a reviewer said of an equal call. A model that was not waiting learns it only so.
    pub(crate) rejected_before: Option<api::RejectedBefore>,
    /// Whether it has failed without any effect.
    pub changed_nothing: bool,
}

impl Intent {
    /// Whether the submit has created it, or has joined it before it started.
    #[must_use]
    pub fn is_own(&self) -> bool {
        self.joined_in.is_none_or(Phase::is_waiting)
    }

    /// An intent of which only the phase and the reasons are known.
    pub(crate) fn new(id: String, tool: String, phase: Phase, rules: String) -> Self {
        Self {
            id,
            tool,
            phase,
            user: None,
            run: None,
            created_at: String::new(),
            changed_at: String::new(),
            is_reviewed: false,
            revision: None,
            origin: Value::Null,
            position: 0,
            is_new: false,
            joined_in: None,
            was_joined: false,
            held_back: None,
            awaits_preview: false,
            waiting_for: None,
            runs_on_approval: false,
            was_requested: false,
            is_in_repeat_window: false,
            execution: None,
            index: None,
            expires_at: String::new(),
            rules,
            lacks_only_a_policy: false,
            remark: String::new(),
            changes_requested: false,
            owner_may_confirm: false,
            rejected_before: None,
            changed_nothing: false,
        }
    }

    pub(crate) fn from_submit(tool: String, phase: Phase, answer: api::SubmitAnswer) -> Self {
        let api::SubmitAnswer { intent, notes, order, runs_on_approval, .. } = answer;
        let created = intent.created.as_ref();
        let created_at = created.map(|new| new.created_at.clone()).unwrap_or_default();
        let rules = rules(
            created.map_or(&[], |new| &new.reasons),
            created.and_then(|new| new.block_reason.as_deref()),
        );
        Self {
            changed_at: created_at.clone(),
            created_at,
            revision: order
                .filter(|order| order.revision > 1)
                .map(|order| revision(&order.payload)),
            position: created.map_or(0, |new| new.audit_leaf),
            held_back: intent.held_back.map(|why| why.replace('_', " ")),
            awaits_preview: created.is_some_and(|new| awaits_preview(&intent.phase, &new.reasons)),
            waiting_for: notes.waiting_for,
            runs_on_approval,
            expires_at: intent.expires_at,
            owner_may_confirm: created.is_some_and(|new| new.owner_may_confirm == Some(true)),
            rejected_before: notes.rejected_before,
            ..Self::new(intent.intent_id, tool, phase, rules)
        }
    }

    pub(crate) fn from_read(
        tool: String,
        phase: Phase,
        intent: api::Intent,
        origin: Value,
    ) -> Self {
        let is_undone = phase == Phase::Succeeded && intent.undone_by.is_some();
        let phase = if is_undone { Phase::Undone } else { phase };
        let awaits_preview = is_being_previewed(&intent);
        let summary = intent.summary;
        let rules = rules(&intent.reasons, summary.block_reason.as_deref());
        Self {
            user: verified_user(&summary),
            run: summary.run,
            changed_at: summary.changed_at,
            created_at: summary.created_at,
            is_reviewed: !intent.votes.is_empty(),
            lacks_only_a_policy: phase == Phase::Held
                && intent
                    .reasons
                    .iter()
                    .all(|one| one.outcome == api::Outcome::Allow || one.rule == "no_policy"),
            revision: (summary.revision > 1).then(|| revision(&intent.payload)),
            origin,
            position: position(&intent.audit_trail),
            was_joined: intent.audit_trail.iter().any(|event| event.event_type == JOINED),
            held_back: intent.held_back.map(|why| match intent.pause_reason {
                Some(cause) => format!("destination paused: {cause}"),
                None => why.replace('_', " "),
            }),
            awaits_preview,
            waiting_for: intent.waiting_for,
            runs_on_approval: intent.runs_on_approval,
            was_requested: intent
                .audit_trail
                .iter()
                .any(|event| event.event_type == "execution_requested"),
            execution: intent.execution_id,
            expires_at: summary.expires_at,
            remark: remark(intent.decided.and_then(|decided| decided.reason)),
            changes_requested: summary.changes_requested,
            owner_may_confirm: summary.owner_may_confirm == Some(true),
            rejected_before: intent.rejected_before,
            changed_nothing: summary.effect == Some(api::Effect::None),
            ..Self::new(summary.id, tool, phase, rules)
        }
    }

    /// The time since it last changed.
    pub fn age(&self) -> Duration {
        let age = self.changed_at.parse().map(|at| Timestamp::now().duration_since(at));
        age.ok().and_then(|age| age.try_into().ok()).unwrap_or_default()
    }
}

/// Whether a text has the form of an intent's id.
pub fn is_intent_id(text: &str) -> bool {
    let digits = text.strip_prefix("int_").unwrap_or_default();
    digits.len() == 16 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

pub(crate) fn verified_user(intent: &api::IntentSummary) -> Option<UserId> {
    intent.on_behalf_of.as_deref().filter(|_| intent.on_behalf_of_verified).map(UserId::new)
}

fn position(trail: &[api::AuditEvent]) -> u64 {
    let last = trail.iter().rfind(|event| event.event_type == JOINED).or(trail.first());
    last.map_or(0, |event| event.sequence)
}

fn rules(reasons: &[api::Reason], block_reason: Option<&str>) -> String {
    let rule = |api::Reason { message, rule, file, line, .. }: &api::Reason| match (file, line) {
        (Some(file), Some(line @ 1..)) => format!("{message} (rule {rule}, {file}:{line})"),
        _ => format!("{message} (rule {rule})"),
    };
    // What one rule blocks, such as a missing order, often makes the expressions of others fail.
    let is_blocked = reasons.iter().any(|reason| reason.outcome == api::Outcome::Block);
    let useful = reasons.iter().filter(|one| !is_blocked || one.evaluation_failed != Some(true));
    let mut objections = useful.filter(|reason| reason.outcome != api::Outcome::Allow).map(rule);
    let mut shown: Vec<String> = objections.by_ref().take(REASONS_SHOWN).collect();
    if let more @ 1.. = objections.count() {
        shown.push(format!("and {more} more"));
    }
    match shown.is_empty() {
        true => block_reason.unwrap_or("no reason was given").to_owned(),
        false => shown.join("; "),
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_model_is_told_every_objection_up_to_a_limit() {
        for (count, last) in [(5, "fix 5 (rule r)"), (23, "fix 20 (rule r); and 3 more")] {
            let reason = |outcome: &str, n| api::Reason {
                gate: None,
                policy: None,
                rule: "r".into(),
                outcome: outcome.into(),
                message: format!("fix {n}"),
                file: None,
                line: None,
                hits: Vec::new(),
                hits_total: 0,
                evaluation_failed: (n == 2).then_some(true),
            };
            let mut reasons: Vec<_> = (1..=count).map(|n| reason("hold", n)).collect();
            reasons.push(reason("allow", 0));
            let text = rules(&reasons, None);
            assert!(text.starts_with("fix 1 (rule r); fix 2") && text.ends_with(last), "{text}");
            reasons[0] = reason("block", 1);
            assert!(rules(&reasons, None).starts_with("fix 1 (rule r); fix 3"));
        }
    }
}
