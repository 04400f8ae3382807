//! What a model is told about a call.
//!
//! Invariant: every text says whether something was done, and whether to repeat the call.

use api::WaitKind;
use client::Error;

use crate::intent::{Intent, Phase, is_intent_id};
use crate::limits::REVISED_CHARS_MAX;

/// `int_` and 16 digits.
const INTENT_ID_BYTES: usize = 20;

impl Intent {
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
            Phase::Held => match self.waiting_for.as_ref().filter(|it| it.kind != WaitKind::People)
            {
                Some(api::WaitingFor { message, .. }) => format!(
                    "Held as {id}, until {expires_at}: {rules}. {message} \
                     {written}{earlier_rejection}"
                ),
                None => format!(
                    "Held for a person's approval as {id}, until {expires_at}: {rules}. \
                     {written}{owner}{earlier_rejection}"
                ),
            },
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
            Phase::InDoubt => match &self.waiting_for {
                Some(waiting) if waiting.kind != WaitKind::Resolution => format!(
                    "The call {id} is in doubt. It may have changed something, and the gate \
                     continues it by itself. {} Do not repeat it; tell the user.",
                    waiting.message
                ),
                _ => in_doubt(id),
            },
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

fn without_ids(text: &str) -> String {
    let words = text.split_inclusive(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let hidden = |word: &str| match word.split_at_checked(INTENT_ID_BYTES) {
        Some((id, rest)) if is_intent_id(id) => format!("an earlier call{rest}"),
        _ => word.to_owned(),
    };
    words.map(hidden).collect()
}

pub(crate) fn remark(reason: Option<String>) -> String {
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
    fn a_model_is_told_if_no_person_is_awaited() {
        let held = Intent::new("int_1".into(), "pay".into(), Phase::Held, "large".into());
        let (kind, message) = (WaitKind::Nobody, "Nobody can approve it.".into());
        let waiting = api::WaitingFor { kind, cause: None, message, approvers: Vec::new() };
        let text = Intent { waiting_for: Some(waiting), ..held }.described();
        assert!(
            text.contains("large. Nobody can approve it.") && !text.contains("person"),
            "{text}"
        );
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
}
