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

use crate::command::worker::Starter;
use crate::command::{Repeats, Submit};
use crate::event::Event;
use crate::event::intent::OpenEvent;
use crate::event::parts::RefusedBy;
use crate::intents::duplicates::refused;
use crate::intents::join::join_key;
use crate::query::state;
use crate::read::Read;
use crate::release::Context;
use crate::reply::Duplicate;
use crate::rows::{AgentRow, Head, IdempotencyKeyRow};
use crate::table;
use crate::transition::{Stop, Transition};

/// The shortest time between two checks of a binding whose intent is open.
const RECHECK_MS_MIN: u64 = 60_000;

/// Runs `submit` unless the command repeats an intent that has run, and binds it to its intent.
pub(crate) fn unless_repeated(
    context: &Context<'_, impl Read>,
    agent: &AgentRow,
    command: &Submit,
    submit: impl FnOnce() -> Result<Transition, Stop>,
) -> Result<Transition, Stop> {
    let Some(repeats) = command.repeats.filter(|repeats| repeats.window_ms > 0) else {
        return submit();
    };
    let Context { ledger, namespace, stamp } = *context;
    let digest = binding(&join_key(agent.id, &command.proposal), &repeats);
    // If the intent of a binding is archived, its window has passed.
    if let Some(bytes) = ledger.get(&table::idempotency_key(namespace, &digest))?
        && let row = decode::<IdempotencyKeyRow>(&bytes, "idempotency key")?
        && let Some(first) = state::head(ledger, namespace, row.first)?
    {
        let ends_at = kept_until(&first, row.window_ms.unwrap_or_default(), stamp.time);
        if first.phase.is_terminal() && stamp.time < ends_at {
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
            return Ok(refused(command, agent, duplicate, RefusedBy::Key { digest }));
        }
    }
    let mut done = submit()?;
    let intent = done.accepted().filter(|head| !head.phase.is_terminal()).map(|head| head.id);
    if let Some(intent) = intent {
        let window_ms = repeats.window_ms;
        done.events.push(Event::Open(OpenEvent::RepeatBound { intent, digest, window_ms }));
    }
    Ok(done)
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
