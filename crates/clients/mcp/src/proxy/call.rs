//! A gated `tools/call`, from its submit to its answer, and the tool that asks for a result later.

use std::sync::Arc;
use std::time::Duration;

use calls::names::resource_of;
use calls::{Claim, Intent, Phase, is_intent_id};
use client::Error;
use tokio::time::{Instant, sleep};

use super::caller::Caller;
use super::spans::CallSpan;
use super::state::{Stage, State};
use super::submit::{NotSubmitted, run_of, submit};
use super::turns::Turn;
use super::{approved, results, roots, run, tasks, withdraw};
use crate::limits::{RESULT_WAIT_MAX, RUNNING_POLL, RUNNING_WAIT, SETTLE_WAIT};
use crate::wire::message::{INPUT_RESPONSES, INVALID_PARAMS, REQUEST_STATE};

/// How often a doubt that the gate may settle is read again.
const SETTLE_POLL: Duration = Duration::from_millis(100);

pub(super) const OTHER_ROOTS: &str = "the call was allowed for other roots than those in \
    inputResponses; nothing was sent, so answer with the roots in which it was made";
const UNKNOWN_STATE: &str = "requestState belongs to no call that waits for input at this proxy: \
    it was changed or used already, or the retry reached another proxy; nothing was sent";

/// Submits a call and answers it.
pub(super) fn gated(state: Arc<State>, caller: Caller) -> impl Future<Output = ()> {
    // It is taken before the task starts, since tasks start in any order. Requests without a
    // session arrive on separate connections, and have no order to keep.
    let turn = caller.key.is_some().then(|| state.turns.take(caller.client));
    in_turn(state, caller, turn)
}

async fn in_turn(state: Arc<State>, mut caller: Caller, turn: Option<Turn>) {
    let tool = caller.params.text("name").unwrap_or_default();
    let resource = resource_of(&state.gate.prefix, &tool);
    caller.span = Some(CallSpan::call(resource, &caller.params, &caller.headers));
    roots::take_answer(&mut caller);
    if let Some(intent) = continued(&state, &caller, &tool) {
        return resume(&state, caller, &intent).await;
    }
    // A retry with a server's state continues a call, and must not start one.
    if caller.params.has(REQUEST_STATE) {
        return caller.error(INVALID_PARAMS, UNKNOWN_STATE).await;
    }
    let submitted = submit(&state, &mut caller, &tool, turn).await;
    caller.is_piped = state.deliveries.has_input_ended(&caller);
    match submitted {
        Ok((_, Some(order))) => run::carry_out(&state, *order, &tool, caller).await,
        Ok((intent, None)) => {
            let intent = previewed(&state, &caller, intent).await;
            let intent = carried_out(&state, &caller, intent).await;
            decided(&state, caller, intent).await;
        }
        Err(NotSubmitted::Refused(why)) => caller.result(results::failure(&why)).await,
        Err(NotSubmitted::NeedsRoots) => caller.result(roots::question()).await,
    }
}

/// Waits for the preview of a call, since the gate may allow the call without a person.
async fn previewed(state: &State, caller: &Caller, intent: Intent) -> Intent {
    if !intent.awaits_preview || caller.is_cancelled() {
        return intent;
    }
    tokio::select! {
        now = state.gate.previewed(intent.clone(), RUNNING_WAIT) => now,
        () = state.reached(Stage::Draining) => intent,
    }
}

async fn carried_out(state: &State, caller: &Caller, intent: Intent) -> Intent {
    if !intent.runs_on_approval || caller.is_cancelled() {
        return intent;
    }
    tokio::select! {
        now = state.gate.carried_out(intent.clone()) => now,
        () = caller.cancellation() => intent,
        () = state.reached(Stage::Draining) => intent,
    }
}

/// The intent whose server has asked the question that this call answers.
fn continued(state: &State, caller: &Caller, tool: &str) -> Option<String> {
    let given = caller.params.text(REQUEST_STATE);
    let is_plain_answer = caller.params.has(INPUT_RESPONSES) && !caller.params.has(REQUEST_STATE);
    if given.is_none() && !is_plain_answer {
        return None;
    }
    let equal = state.backlog.lock().equal(state.fingerprint_of(caller, tool));
    let has_asked = |id: &String| {
        state.suspended.lock().get(id).is_some_and(|it| it.question.text(REQUEST_STATE) == given)
    };
    let is_own = |id: &String| state.backlog.lock().has_client(id, caller.client);
    // A server may give the equal calls of several clients the same state.
    let asking = equal.into_iter().map(|(id, _)| id).filter(has_asked);
    let asking = asking.filter(|id| given.is_some() || is_own(id));
    asking.min_by_key(|id| (!is_own(id), !run::accepts(state, id, &caller.params)))
}

/// Answers a call of the result tool.
pub(super) async fn result(state: Arc<State>, mut caller: Caller) {
    let arguments = caller.params.object("arguments");
    let id = arguments.text("intent_id").unwrap_or_default();
    let wait = arguments.get::<f64>("wait_seconds").unwrap_or_default();
    let wait = Duration::from_secs_f64(wait.clamp(0.0, RESULT_WAIT_MAX.as_secs_f64()));
    let withdraws = arguments.get::<bool>("withdraw");
    if withdraws.is_none() && arguments.has("withdraw") {
        let text = "Nothing was withdrawn: withdraw must be true or false.";
        return caller.result(results::failure(text)).await;
    }
    let found = match is_intent_id(&id) {
        true => state.gate.read(&id, Duration::ZERO).await,
        false => Ok(None),
    };
    caller.is_piped = state.deliveries.has_input_ended(&caller);
    if matches!(&found, Ok(Some(intent)) if intent.phase.is_waiting() && withdraws != Some(true)) {
        roots::of_session(&state, &mut caller).await;
    }
    // Another user's call is answered like one that does not exist.
    let result = match found.map(|intent| intent.filter(|intent| caller.owns(intent))) {
        Ok(Some(intent)) if !state.may_show(&intent) => results::foreign(&intent),
        Ok(Some(intent)) if withdraws == Some(true) => withdraw::asked(&state, &intent).await,
        Ok(Some(intent)) => match followed(&state, &caller, intent, wait).await {
            Ok(intent) => return resume_or_tell(&state, caller, &intent).await,
            Err(error) => results::unreadable(&error),
        },
        Ok(None) => results::failure(
            "No call of this server has this intent_id. Pass the id that the held call named, \
             like int_2c2846cac3071a90.",
        ),
        Err(error) => results::unreadable(&error),
    };
    caller.result(result).await;
}

/// Waits this long while an intent is held, and a while in any case once it is allowed; but not
/// while it waits for the client.
pub(super) async fn followed(
    state: &State,
    caller: &Caller,
    mut intent: Intent,
    wait: Duration,
) -> Result<Intent, Error> {
    let began = Instant::now();
    loop {
        state.adopt(&intent, &caller.peer);
        if intent.phase == Phase::InDoubt {
            return settled(state, intent).await;
        }
        if state.awaits_repeat(&intent) {
            return Ok(intent);
        }
        let is_stuck = intent.phase == Phase::Held
            || intent.held_back.is_some()
            || state.is_misplaced(&intent, &caller.peer)
            || approved::confirmed(state, || state.held_before(&intent.id)).await?.is_some();
        let left = if is_stuck { wait } else { wait.max(RUNNING_WAIT) };
        let left = left.saturating_sub(began.elapsed());
        let is_over = left.is_zero() || !caller.is_listening() || caller.is_cancelled();
        if is_over || !intent.phase.is_pending() || state.suspended.lock().contains_key(&intent.id)
        {
            return Ok(intent);
        }
        let step = if intent.phase == Phase::Held { left } else { left.min(RUNNING_POLL) };
        tokio::select! {
            next = state.gate.follow(&intent, step) => intent = next?,
            () = state.reached(Stage::Draining) => return Ok(intent),
        }
    }
}

/// Gives the gate a moment to settle a doubt about its own write, as after a change of leader.
async fn settled(state: &State, mut intent: Intent) -> Result<Intent, Error> {
    let ends = Instant::now() + SETTLE_WAIT;
    if state.gate.is_run_by_gate(&intent).await? {
        while intent.phase.is_open() && Instant::now() < ends {
            sleep(SETTLE_POLL).await;
            intent = state.gate.follow(&intent, Duration::ZERO).await?;
        }
    }
    Ok(intent)
}

async fn decided(state: &Arc<State>, mut caller: Caller, mut intent: Intent) {
    caller.note(&intent.id, intent.phase);
    if intent.phase == Phase::Claimed && state.suspended.lock().contains_key(&intent.id) {
        return resume_or_tell(state, caller, &intent).await;
    }
    if intent.phase.is_waiting() && caller.is_cancelled() {
        // One that it joined is still wanted, unless its other requests are cancelled too.
        let unwanted = caller.key.as_ref().and_then(|key| state.backlog.lock().cancel_request(key));
        if intent.is_new || unwanted.is_some() {
            withdraw::cancelled(state, &intent.id).await;
        }
        return caller.error(INVALID_PARAMS, "the call was cancelled; nothing was sent").await;
    }
    // A call that has had to wait runs in the roots of its intent, even if there are none.
    caller.peer.roots.get_or_insert_default();
    let mut may_start = intent.phase == Phase::Allowed;
    if may_start && !intent.is_new && !state.runs_on_repeat() {
        match approved::predecessor(state, &intent.id).await {
            Ok(earlier) => may_start = earlier.is_none(),
            Err(error) => return caller.result(results::unreadable(&error)).await,
        }
    }
    if may_start {
        let run_name = run_of(state, &caller);
        match state.gate.claim(&intent.id, Some(&run_name), None).await {
            Ok(Claim::Granted(order)) => {
                return run::carry_out(state, *order, &intent.tool, caller).await;
            }
            Ok(Claim::Deferred(why)) => {
                intent.held_back = Some(why);
                state.backlog.lock().queue(&intent.id);
            }
            Ok(Claim::Gone | Claim::RunByGate) => {
                match state.gate.follow(&intent, Duration::ZERO).await {
                    Ok(now) => intent = now,
                    Err(error) => return caller.result(results::unreadable(&error)).await,
                }
            }
            Err(error) => return caller.result(results::failure(&intent.unanswered(error))).await,
        }
    }
    if intent.phase == Phase::Held {
        state.remember(&intent.id, &caller.peer);
    }
    state.adopt(&intent, &caller.peer);
    // A task promises to finish without another call.
    let wants_task = caller.peer.knows_tasks()
        && intent.phase.is_pending()
        && (intent.phase == Phase::Claimed || !state.needs_repeat(&intent));
    let asks_for_task = !caller.peer.is_stateless() && caller.params.has("task");
    // The duplicate of another user's call has no id that a task could have.
    if wants_task || (asks_for_task && !intent.id.is_empty()) {
        let task = tasks::created(state, &intent, &caller.peer);
        return caller.result(task).await;
    }
    match followed(state, &caller, intent, Duration::ZERO).await {
        Ok(intent) => resume_or_tell(state, caller, &intent).await,
        Err(error) => caller.result(results::unreadable(&error)).await,
    }
}

/// Continues a call that waits for the client, or else tells the intent's state or result.
async fn resume_or_tell(state: &State, mut caller: Caller, intent: &Intent) {
    caller.note(&intent.id, intent.phase);
    let question = state.suspended.lock().get(&intent.id).map(|call| call.question.clone());
    let Some(question) = question.filter(|_| caller.peer.is_stateless()) else {
        let result = results::of(state, &caller, intent).await;
        return caller.result(result.unwrap_or_else(|error| results::unreadable(&error))).await;
    };
    let given = caller.params.text(REQUEST_STATE);
    if caller.params.has(REQUEST_STATE) && given != question.text(REQUEST_STATE) {
        return caller.error(INVALID_PARAMS, UNKNOWN_STATE).await;
    }
    // Without answers, the server would begin again what it has begun.
    if given.is_none() && !caller.params.has(INPUT_RESPONSES) {
        return caller.result(question).await;
    }
    resume(state, caller, &intent.id).await;
}

async fn resume(state: &State, caller: Caller, intent: &str) {
    if !run::accepts(state, intent, &caller.params) {
        caller.error(INVALID_PARAMS, OTHER_ROOTS).await;
    } else if let Some(caller) = run::resume(state, intent, caller) {
        caller.error(INVALID_PARAMS, UNKNOWN_STATE).await;
    }
}
