//! Finds the intent of a call: an equal one that it repeats, or else a new one.
//!
//! The gate joins calls that are exactly equal. This adds the repeats that the gate cannot see.

use std::time::Duration;

use calls::json::{Object, raw};
use calls::{Fingerprint, Intent, Phase, Submission, Submitted, not_asked};
use client::Error;
use tokio::time::timeout;

use super::approved;
use super::caller::Caller;
use super::identity::Relation;
use super::state::State;
use super::turns::Turn;
use crate::limits::BACKLOG_WAIT;

/// The member of `_meta` in which a client sends the context of a call.
const META_CONTEXT: &str = "quorum-gate/context";
/// The member of `_meta` in which a client names its conversation.
const META_RUN: &str = "quorum-gate/run";

/// The run that a request belongs to.
pub(super) fn run_of(state: &State, caller: &Caller) -> String {
    let named = caller.params.object("_meta").text(META_RUN);
    named.or_else(|| state.settings.run.clone()).unwrap_or_else(|| caller.client.run())
}

/// The intent of a call, or what the model is told instead.
pub(super) async fn submit(
    state: &State,
    caller: &Caller,
    (tool, may_start): (&str, bool),
    mut turn: Option<Turn>,
) -> Result<Submitted, String> {
    let late = "Quorum Gate has not listed the open calls yet. Nothing was done. Try again later; \
                do not work around the gate.";
    timeout(BACKLOG_WAIT, approved::loaded(state)).await.map_err(|_| late)?.map_err(not_asked)?;
    if let Some(turn) = &mut turn {
        turn.wait().await;
    }
    let fingerprint =
        state.fingerprint(caller.peer.user_id(), tool, caller.params.get("arguments"));
    let (intent, order) = match repeated(state, caller, fingerprint).await.map_err(not_asked)? {
        Some(intent) if state.relation(&intent).is_own() => (intent, None),
        Some(intent) => return Err(barred(&intent)),
        None => {
            let (none, meta) = (raw(&Object::default()), caller.params.object("_meta"));
            let run = run_of(state, caller);
            let call = Submission {
                tool,
                arguments: caller.params.raw("arguments").unwrap_or(&none),
                key: client::fresh_key(),
                origin: &state.identity.metadata,
                context: meta.raw(META_CONTEXT),
                claims: may_start && !caller.is_cancelled(),
                user: caller.peer.user_id(),
                trace: caller.trace(),
                run: Some(&run),
                action: None,
                repeats: None,
            };
            state.gate.submit(call).await.map_err(not_asked)?
        }
    };
    tracing::info!(intent = intent.id, ?tool, phase = intent.phase.name(), "submitted");
    // A call that waits for the client's input is continued by its repeat.
    let is_running = intent.phase == Phase::Claimed
        && order.is_none()
        && !state.suspended.lock().contains_key(&intent.id);
    if is_running
        && caller.key.is_some()
        && state.backlog.lock().is_overtaken(&intent.id, caller.client)
    {
        return Err(overtaken(state, &intent));
    }
    // The id of a duplicate is that of another call.
    if intent.phase != Phase::Duplicate {
        let mut backlog = state.backlog.lock();
        backlog.insert(&intent, state.relation(&intent), fingerprint);
        backlog.made(&intent, caller.client, caller.key.clone());
        drop(backlog);
        state.release(&intent.id, false);
    }
    Ok((intent, order))
}

/// The earlier call that this one repeats or that bars it, unless the gate will find that itself.
async fn repeated(
    state: &State,
    caller: &Caller,
    fingerprint: Fingerprint,
) -> Result<Option<Intent>, Error> {
    // A client that gave up on a call and makes it again wants it done once.
    let abandoned = state.abandoned.lock().get(&caller.client).cloned();
    if let Some((id, earlier)) = abandoned {
        let intent = match earlier == fingerprint {
            true => state.gate.read(&id, Duration::ZERO).await?,
            false => None,
        };
        if !intent.as_ref().is_some_and(|intent| intent.phase.is_open()) {
            state.abandoned.lock().remove(&caller.client);
        }
        let may_have_run = |it: &Intent| it.phase.is_open() || it.phase == Phase::Succeeded;
        if let Some(intent) = intent.filter(may_have_run) {
            return Ok(Some(intent));
        }
    }
    let equal = state.backlog.lock().equal(fingerprint);
    for (id, relation) in equal {
        // A join at the gate is recorded there, but needs the same labels.
        if relation == Relation::Same && state.settings.labels.is_empty() {
            continue;
        }
        let Some(intent) = state.refreshed(&id).await? else { continue };
        let may_have_run = matches!(intent.phase, Phase::Claimed | Phase::InDoubt);
        if may_have_run || (relation.is_own() && intent.phase.is_open()) {
            return Ok(Some(intent));
        }
    }
    Ok(None)
}

fn overtaken(state: &State, equal: &Intent) -> String {
    format!(
        "This call was not sent, because an equal one ({}) is still running. Get its result with \
         {}. Only if a later call of yours undoes it, make this call again after it has ended.",
        equal.id, state.settings.result_tool
    )
}

fn barred(equal: &Intent) -> String {
    format!(
        "This call was not sent, because an equal one was made through another proxy that may \
         write to the same place. {}",
        equal.described()
    )
}
