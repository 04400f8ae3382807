//! What the caller of a submit is told: the ledger's reply, and what has happened since.

use std::borrow::Cow;

use gate::{Caller, CommandReply, Gate};
use ledger::forms::Reply;
use ledger::query::{self, Holdup};
use types::{IntentId, NamespaceId, Phase};

use crate::access::withheld::Withheld;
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
            if !content.decision.reasons.is_empty() {
                let withheld = Withheld::new(caller.agent.role, head, &content);
                let reasons = &mut content.to_mut().decision.reasons;
                let has_budget = reasons.iter().any(|reason| reason.rule == "budgets");
                let is_target_read = has_budget && may_have_lookups(gate, namespace, head.id);
                withheld.filter_reasons(reasons, is_target_read);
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

/// Whether an intent may have been judged with look-ups, which a reply does not say.
fn may_have_lookups(gate: &Gate, namespace: NamespaceId, id: IntentId) -> bool {
    let found = gate.look(|state, _| {
        let Some(head) = query::head(state, namespace, id)? else { return Ok(true) };
        Ok(query::content(state, namespace, id, head.revision)?.decision.lookups().is_some())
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
