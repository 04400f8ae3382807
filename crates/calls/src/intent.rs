//! The state of an intent, and how a model is told of it.
//!
//! Invariant: every text says whether something was done, and whether to repeat the call.

use std::time::Duration;

use client::{Error, awaits_preview};
use jiff::Timestamp;
use serde_json::Value;

use crate::limits::REVISED_CHARS_MAX;
use crate::user::UserId;

/// Reasons of a decision that a model is told.
const REASONS_SHOWN: usize = 20;
/// The type of the audit event that records a join.
const JOINED: &str = "intent_joined";
/// `int_` and 16 digits.
const INTENT_ID_BYTES: usize = 20;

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
    /// Whether it is open, and the gate carries it out by itself once it is allowed. A repeat of
    /// the call could then write a second time.
    pub runs_on_approval: bool,
    /// Whether a caller has started it, and not the gate by itself.
    pub was_requested: bool,
    /// For a duplicate, whether its own repeat window refused it, and not a rule of the policy.
    pub is_in_repeat_window: bool,
    pub(crate) execution: Option<String>,
    expires_at: String,
    /// The reasons why it was held or refused.
    pub rules: String,
    /// In the words of whoever rejected or cancelled it.
    remark: String,
    /// Whether the reviewer who rejected it asks for a corrected call.
    changes_requested: bool,
    /// Whether policy lets the agent's owner confirm it.
    owner_may_confirm: bool,
    /// What a reviewer said of an equal call. A model that was not waiting learns it only so.
    pub(crate) rejected_before: Option<api::RejectedBefore>,
    /// Whether it has failed without any effect.
    pub changed_nothing: bool,
}

impl Intent {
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
            runs_on_approval: false,
            was_requested: false,
            is_in_repeat_window: false,
            execution: None,
            expires_at: String::new(),
            rules,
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
        let summary = intent.summary;
        let rules = rules(&intent.reasons, summary.block_reason.as_deref());
        Self {
            user: verified_user(&summary),
            run: summary.run,
            changed_at: summary.changed_at,
            created_at: summary.created_at,
            is_reviewed: !intent.votes.is_empty(),
            revision: (summary.revision > 1).then(|| revision(&intent.payload)),
            origin,
            position: position(&intent.audit_trail),
            was_joined: intent.audit_trail.iter().any(|event| event.event_type == JOINED),
            held_back: intent.held_back.map(|why| why.replace('_', " ")),
            awaits_preview: awaits_preview(&summary.phase, &intent.reasons),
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

    /// Why its claim was deferred. The gate's message ends with the advice to ask again, which does
    /// not apply to a write that the gate starts by itself.
    pub fn obstacle<'m>(&self, message: &'m str) -> &'m str {
        let cause = message.rsplit_once("; ").filter(|_| self.runs_on_approval);
        cause.map_or(message, |(cause, _)| cause)
    }

    /// What a model is told if the gate fails to answer about it.
    pub fn unanswered(&self, error: Error) -> String {
        if !self.runs_on_approval {
            return not_asked(error);
        }
        tracing::warn!(intent = self.id, %error, "the state of a call is unknown");
        self.may_still_run()
    }

    /// The same if the gate carries it out by itself.
    pub fn may_still_run(&self) -> String {
        format!(
            "Quorum Gate did not answer about {}, and may still make the write by itself. Do not \
             repeat the call; tell the user.",
            self.id
        )
    }

    /// Its state for a model. While it is pending, the caller adds how to learn more.
    pub fn described(&self) -> String {
        let Self { id, remark, expires_at, .. } = self;
        let earlier_rejection =
            self.rejected_before.clone().map(earlier_rejection).unwrap_or_default();
        // Rules compare the calls of all users, and their reasons may name one.
        let rules = if self.user.is_some() { without_ids(&self.rules) } else { self.rules.clone() };
        let stop = "Nothing was done. Do not repeat the call or work around it; tell the user.";
        let owner = match self.owner_may_confirm {
            true => " This agent's owner can confirm it with their own sign-in; tell the user.",
            false => "",
        };
        let (written, starts) = match self.runs_on_approval {
            true => (
                "Nothing has been written yet. Once it is approved, the gate carries it out by \
                 itself.",
                " The gate carries it out by itself.",
            ),
            false => ("Nothing was done.", ""),
        };
        match self.phase {
            Phase::Held if self.awaits_preview => format!(
                "{id} is not decided yet: the gate is still reading its target, and may still make \
                 the write."
            ),
            Phase::Held => format!(
                "Held for a person's approval as {id}, until {expires_at}: {rules}. \
                 {written}{owner}{earlier_rejection}"
            ),
            Phase::Allowed => {
                let why = self.held_back.as_ref().map(|why| format!(" ({})", self.obstacle(why)));
                format!("Allowed as {id}, but not started{}.{starts}", why.unwrap_or_default())
            }
            Phase::Claimed => format!("The call is being carried out as {id}."),
            Phase::Succeeded => format!("The call was carried out as {id}."),
            Phase::Undone => format!(
                "The call {id} was carried out, but a rollback has since undone some or all of \
                 it, or may have. It was not carried out again. Do not repeat it; tell the user."
            ),
            Phase::Failed if self.changed_nothing => {
                format!("The call {id} failed and changed nothing. It may be repeated.")
            }
            Phase::Failed => failed(id),
            Phase::InDoubt => in_doubt(id),
            Phase::Blocked => format!(
                "Blocked by policy as {id}: {rules}. Nothing was done. Do not repeat the call or \
                 work around it. If a reason says how to correct the arguments, make a corrected \
                 call; otherwise tell the user."
            ),
            Phase::Rejected if self.changes_requested => format!(
                "A reviewer requested changes to {id}{remark}. Nothing was done. Make a new call \
                 with these changes; do not repeat this one unchanged."
            ),
            Phase::Rejected => format!("A reviewer rejected {id}{remark}. {stop}"),
            Phase::Cancelled => format!("The call {id} was cancelled{remark}. {stop}"),
            Phase::Expired => format!(
                "The call {id} expired before it was approved or started. Nothing was done. \
                 Repeat it only if it is still wanted."
            ),
            Phase::Duplicate if id.is_empty() => format!(
                "Refused as a duplicate of another call: {rules}. This call did nothing. Do not \
                 repeat it."
            ),
            Phase::Duplicate => format!(
                "Refused as a duplicate of {id}: {rules}. This call did nothing. Do not repeat it."
            ),
        }
    }
}

/// What a model is told about a call that failed with an unknown effect.
pub fn failed(id: &str) -> String {
    format!(
        "The call {id} failed. It may have changed something: unless the error rules that out, \
         check what it did before you correct or repeat it."
    )
}

/// What a model is told about a call whose arguments a reviewer replaced with these.
pub fn revision(arguments: &impl ToString) -> String {
    let all = arguments.to_string();
    let rest = if all.chars().nth(REVISED_CHARS_MAX).is_some() { " (shortened)" } else { "" };
    format!(
        "A reviewer changed the arguments before approving. The call was made with these instead \
         of yours: {all:.REVISED_CHARS_MAX$}{rest}"
    )
}

/// What a model is told about a call whose outcome was lost.
pub fn in_doubt(id: &str) -> String {
    format!(
        "The call {id} is in doubt. It may have changed something, so an equal call is not sent \
         until a reviewer has resolved it. Tell the user."
    )
}

/// Logs that the gate gave no decision or no order, and returns what the model is told.
#[expect(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
pub fn not_asked(error: Error) -> String {
    tracing::warn!(%error, "a call was refused: the gate did not allow it");
    let next = match &error {
        Error::Refused(refusal) if matches!(refusal.status, 400 | 413) => "Correct the arguments.",
        Error::Refused(refusal) if refusal.status < 429 => "Tell the user.",
        _ => "Try again later; do not work around the gate.",
    };
    format!("Quorum Gate did not allow the call: {error}. Nothing was done. {next}")
}

/// Whether a text has the form of an intent's id.
pub fn is_intent_id(text: &str) -> bool {
    let digits = text.strip_prefix("int_").unwrap_or_default();
    digits.len() == 16 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

pub(crate) fn verified_user(intent: &api::IntentSummary) -> Option<UserId> {
    intent.on_behalf_of.as_deref().filter(|_| intent.on_behalf_of_verified).map(UserId::new)
}

fn without_ids(text: &str) -> String {
    let words = text.split_inclusive(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let hidden = |word: &str| match word.split_at_checked(INTENT_ID_BYTES) {
        Some((id, rest)) if is_intent_id(id) => format!("an earlier call{rest}"),
        _ => word.to_owned(),
    };
    words.map(hidden).collect()
}

fn position(trail: &[api::AuditEvent]) -> u64 {
    let last = trail.iter().rfind(|event| event.event_type == JOINED).or(trail.first());
    last.map_or(0, |event| event.sequence)
}

fn remark(reason: Option<String>) -> String {
    reason.map(|text| format!(" ({text:?})")).unwrap_or_default()
}

fn earlier_rejection(before: api::RejectedBefore) -> String {
    let (id, remark) = (before.intent, remark(before.reason));
    if before.changes_requested {
        format!(
            " A reviewer requested changes to an equal call, {id}{remark}. Make a new call with \
             these changes."
        )
    } else {
        format!(" A reviewer rejected an equal call, {id}{remark}.")
    }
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
    fn a_model_is_told_if_the_owner_can_confirm() {
        let held = Intent::new("int_1".into(), "rm".into(), Phase::Held, "local work".into());
        assert!(!held.described().contains("owner"));
        let text = Intent { owner_may_confirm: true, ..held }.described();
        assert!(text.contains("Nothing was done. This agent's owner can confirm it"), "{text}");
    }

    #[test]
    fn a_write_of_the_gate_is_never_said_to_need_a_repeat_or_to_be_over() {
        let held = Intent::new("int_1".into(), "sql".into(), Phase::Held, "large".into());
        let held = Intent { runs_on_approval: true, ..held };
        let outage = Error::NotAGate { endpoint: "the gate".into(), what: "nothing".into() };
        let held_back = Some("frozen: a; b; retry once the freeze has ended".into());
        let frozen = Intent { phase: Phase::Allowed, held_back, ..held.clone() };
        let cases = [
            (frozen.described(), "(frozen: a; b). The gate carries it out by itself"),
            (
                Intent { awaits_preview: true, ..held.clone() }.described(),
                "may still make the write",
            ),
            (held.described(), "the gate carries it out by itself"),
            (held.unanswered(outage), "may still make the write"),
        ];
        for (text, expected) in cases {
            assert!(text.contains(expected) && !text.contains("Nothing was done"), "{text}");
        }
    }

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
