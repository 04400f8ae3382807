//! Repeats: a submit can ask to be refused if an equal one has run.
//!
//! Joins cover equal intents that are open. To cover those that have ended, such a submit binds a
//! digest of its proposal and its key to its intent, in the table of idempotency keys. Ending,
//! revising or redacting the intent touches no binding: the intent's head says whether it counts.
//! An equal call with another key that starts the intent takes its binding over.
//! Invariant: a binding refuses submits from its intent's end until its window has passed, unless
//! the intent is known to have changed nothing.

use types::codec::decode;
use types::{Digest, Effect, LogTime, Phase};

use crate::decide::release::context::Context;
use crate::decide::sameness::duplicates::refused;
use crate::decide::sameness::join::call_keys;
use crate::decide::sameness::submission::Submission;
use crate::decide::transition::Transition;
use crate::forms::execution::Starter;
use crate::forms::intents::{Head, OpenEvent, RefusedBy, Repeats};
use crate::forms::sameness::IdempotencyKeyRow;
use crate::forms::{Duplicate, Event, Fault, table};
use crate::query::{Read, state};

/// The shortest time between two checks of a binding whose intent is open.
const RECHECK_MS_MIN: u64 = 60_000;

/// Refuses a submit that repeats an intent that has run.
pub(crate) fn refusal(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
) -> Result<Option<Transition>, Fault> {
    let refusal = |(digest, _)| refusal_by(context, submission, digest).transpose();
    bindings(submission).find_map(refusal).transpose()
}

fn refusal_by(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
    digest: Digest,
) -> Result<Option<Transition>, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let Some(bytes) = ledger.get(&table::idempotency_key(namespace, &digest))? else {
        return Ok(None);
    };
    let row = decode::<IdempotencyKeyRow>(&bytes, "idempotency key")?;
    // If the intent of a binding is archived, its window has passed.
    let Some(first) = state::head(ledger, namespace, row.first)? else { return Ok(None) };
    let ends_at = kept_until(&first, row.window_ms.unwrap_or_default(), stamp.time);
    if !first.phase.is_terminal() || stamp.time >= ends_at {
        return Ok(None);
    }
    let duplicate = Duplicate {
        first: first.id,
        phase: first.phase,
        message: alloc::format!(
            "An equal request has already run ({}), and repeats are refused until {}",
            first.phase.name(),
            policy::budgets::shown_time(ends_at)
        ),
        gate: None,
        rule: "repeat_window".into(),
        window_ends_at: Some(ends_at),
    };
    Ok(Some(refused(submission, duplicate, RefusedBy::Key { digest })))
}

/// Binds a submit to the intent that it has created, if it asks to refuse its repeats.
pub(crate) fn bind(submission: &Submission<'_>, done: &mut Transition) {
    let intent = done.accepted().filter(|head| !head.phase.is_terminal()).map(|head| head.id);
    if let Some(intent) = intent
        && let Some((digest, window_ms)) = bindings(submission).next()
    {
        done.events.push(Event::Open(OpenEvent::RepeatBound { intent, digest, window_ms }));
    }
}

/// The binding of a submit for each of its [`call_keys`], with its window in milliseconds.
fn bindings(submission: &Submission<'_>) -> impl Iterator<Item = (Digest, u64)> {
    let repeats = submission.command.repeats.filter(|repeats| repeats.window_ms > 0);
    repeats.into_iter().flat_map(move |repeats| {
        call_keys(submission).map(move |call| (binding(&call, &repeats), repeats.window_ms))
    })
}

/// The events that give an intent the key and the run of the call that starts it.
pub(crate) fn started_by(head: &Head, starter: &Starter) -> impl Iterator<Item = Event> {
    let intent = head.id;
    let bound = head.join_key.zip(starter.repeats).map(|(call, repeats)| OpenEvent::RepeatBound {
        intent,
        digest: binding(&call, &repeats),
        window_ms: repeats.window_ms,
    });
    let moved = starter.run.clone().map(|run| OpenEvent::StartedInRun { intent, run });
    bound.into_iter().chain(moved).map(Event::Open)
}

fn binding(call: &Digest, repeats: &Repeats) -> Digest {
    let key = repeats.key.as_ref().map_or(&[][..], |key| &key.0[..]);
    Digest::of_parts(&[b"repeat", &call.0, key])
}

/// Until when a binding to this intent is needed, as far as is known now.
pub(crate) fn kept_until(head: &Head, window_ms: u64, now: LogTime) -> LogTime {
    match head.phase {
        Phase::Failed if head.effect == Some(Effect::None) => now,
        Phase::Succeeded | Phase::Delivered | Phase::Failed => head.changed_at.plus_ms(window_ms),
        phase if phase.is_terminal() => now,
        _ => now.plus_ms(window_ms.max(RECHECK_MS_MIN)),
    }
}
