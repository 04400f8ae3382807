//! What the caller of a submit is told: the ledger's reply, and what has happened since.

use std::borrow::Cow;

use gate::{Caller, CommandReply, Gate, Withheld};
use ledger::forms::Reply;
use ledger::forms::intents::{Decision, Head};
use ledger::query::{self, Holdup};
use types::{IntentId, NamespaceId, Phase};

use crate::intents::submitted::{
    AnswerForm, SubmitOutcome, accepted, duplicate, joined, twins_open,
};
use crate::request::LOG_TARGET;
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;

/// The answer to a submit.
///
/// # Errors
/// The ledger's refusals. A repeat also fails if its earlier intent cannot be read, since it must
/// not pass for a success if that was undone.
pub(crate) fn told(
    gate: &Gate,
    caller: &Caller,
    answer: &CommandReply,
    form: AnswerForm,
) -> Result<SubmitOutcome, Problem> {
    let ((reply, replayed), namespace) = (answer.unwrapped(), caller.namespace);
    let meaning = || gate.answer_to_submit(namespace, &answer.reply);
    Ok(match reply {
        Reply::Submitted(head, content) => {
            let was_allowed = replayed && head.phase == Phase::Allowed;
            let (holdup, meaning) = (holdup(gate, namespace, head.id, was_allowed), meaning()?);
            let mut content = Cow::Borrowed(&**content);
            let withheld = Withheld::new(caller.agent.role, head, &content);
            if withheld.values && !content.decision.reasons.is_empty() {
                let decision = &mut content.to_mut().decision;
                let has_budget = decision.reasons.iter().any(|reason| reason.rule == "budgets");
                let has_lookups = has_budget && may_have_lookups(gate, namespace, head, decision);
                withheld.with_lookups(has_lookups).filter_reasons(&mut decision.reasons);
            }
            accepted(head, &content, form.for_answer(meaning))
                .with_holdup(&holdup)
                .with_meaning(meaning)
        }
        Reply::Duplicate(found) => {
            SubmitOutcome::Duplicate(Box::new(duplicate(found))).with_meaning(meaning()?)
        }
        Reply::Joined(open) => {
            let holdup = holdup(gate, namespace, open.id, false);
            joined(open).with_holdup(&holdup).with_meaning(meaning()?)
        }
        Reply::Twins { twins, is_complete } => {
            let of_other_keys = gate.submitted_with_other_keys(caller, twins)?;
            let unstated = gate.submitted_without_call_metadata(namespace, twins)?;
            let problem = twins_open(twins, &of_other_keys, &unstated, *is_complete);
            return Err(problem.committed(answer));
        }
        _ => return Err(not_accepted(answer)),
    })
}

/// Whether the decision of a reply may rest on look-ups, which the ledger leaves out of it.
fn may_have_lookups(gate: &Gate, namespace: NamespaceId, head: &Head, first: &Decision) -> bool {
    let found = gate.look(|state, _| {
        let Some(now) = query::head(state, namespace, head.id)? else { return Ok(true) };
        let stored = query::content(state, namespace, now.id, head.revision)?.decision;
        Ok(stored.lookups().is_some() || stored.policy_version != first.policy_version)
    });
    !matches!(found, Ok((false, _)))
}

/// What holds an intent back now, also for a replay. The intent is stored, so a failed read is no
/// error; but it must not say that nothing holds it back.
fn holdup(gate: &Gate, namespace: NamespaceId, id: IntentId, was_allowed: bool) -> Holdup {
    gate.holdup_of_submit(namespace, id, was_allowed).unwrap_or_else(|error| {
        tracing::warn!(
            target: LOG_TARGET, %error, intent = %id,
            "cannot read whether an intent is held back"
        );
        Holdup { reason: Some("unknown"), frozen_by: None }
    })
}
