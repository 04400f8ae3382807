//! Intents as tasks: of the Tasks extension, and of revision 2025-11-25 if a client asks for one.
//!
//! Invariant: a task's id is its intent's, so every proxy of the same server can answer for it.

use std::sync::Arc;
use std::time::Duration;

use calls::json::Object;
use calls::{Intent, Phase};
use client::Error;
use serde_json::json;

use super::call::{self, OTHER_ROOTS};
use super::caller::Caller;
use super::state::{Stage, State};
use super::{results, run, withdraw};
use crate::limits::RESULT_WAIT_MAX;
use crate::upstream::Peer;
use crate::wire::message::{
    INPUT_REQUESTS, INPUT_RESPONSES, INTERNAL_ERROR, INVALID_PARAMS, METHOD_NOT_FOUND,
    REQUEST_STATE,
};

/// How often clients are asked to poll, in milliseconds.
const POLL_MS: u64 = 2_000;
const RELATED_TASK: &str = "io.modelcontextprotocol/related-task";

/// The result that says that a call has become a task.
pub(super) fn created(state: &State, intent: &Intent, peer: &Peer) -> Object {
    let task = task(state, intent, peer).with("status", "working");
    match peer.is_stateless() {
        true => task.with("resultType", "task"),
        false => Object::default().with("task", &task),
    }
}

/// Answers a request about a task whose id has the form of an intent's.
pub(super) async fn answer(state: Arc<State>, caller: Caller) {
    let method = caller.method.as_str();
    if method == if caller.peer.is_stateless() { "tasks/result" } else { "tasks/update" } {
        return caller.error(METHOD_NOT_FOUND, "this revision has no such method").await;
    }
    match result(&state, &caller).await {
        Ok(Ok(result)) => caller.result(result).await,
        Ok(Err(why)) => caller.error(INVALID_PARAMS, why).await,
        Err(error) => {
            let why = format!("the task cannot be read from Quorum Gate now: {error}; ask again");
            caller.error(INTERNAL_ERROR, &why).await;
        }
    }
}

async fn result(state: &State, caller: &Caller) -> Result<Result<Object, &'static str>, Error> {
    let (id, peer) = (caller.params.text("taskId").unwrap_or_default(), &caller.peer);
    let intent = state.gate.read(&id, Duration::ZERO).await?;
    let intent = intent.filter(|intent| caller.owns(intent));
    let Some(intent) = intent.filter(|intent| state.may_show(intent)) else {
        return Ok(Err("no task of this server has this taskId"));
    };
    match caller.method.as_str() {
        "tasks/get" => detailed(state, caller, &intent).await.map(Ok),
        "tasks/result" => awaited(state, caller, intent).await,
        "tasks/update" => Ok(update(state, &id, caller).map(|()| Object::default())),
        _ => {
            state.gate.cancel(&id, withdraw::REASON).await?;
            // A call that waits for input ends when nobody can bring it any more.
            state.suspended.lock().remove(&id);
            if peer.is_stateless() {
                return Ok(Ok(Object::default()));
            }
            let now = state.gate.follow(&intent, Duration::ZERO).await?;
            let is_cancelled = intent.phase.is_pending() && now.phase == Phase::Cancelled;
            Ok(is_cancelled.then(|| task(state, &now, peer)).ok_or("the task has started or ended"))
        }
    }
}

async fn detailed(state: &State, caller: &Caller, intent: &Intent) -> Result<Object, Error> {
    let peer = &caller.peer;
    state.adopt(intent, peer);
    let task = task(state, intent, peer);
    if !peer.is_stateless() {
        return Ok(task);
    }
    if task.is("status", "completed") {
        let result = results::of(state, caller, intent).await?.with("resultType", "complete");
        return Ok(task.with("result", &result));
    }
    let suspended = state.suspended.lock();
    Ok(match suspended.get(&intent.id).and_then(|call| call.question.raw(INPUT_REQUESTS)) {
        Some(requests) => task.with("status", "input_required").with(INPUT_REQUESTS, requests),
        None => task,
    })
}

/// Blocks until the task has ended, as `tasks/result` must.
async fn awaited(
    state: &State,
    caller: &Caller,
    mut intent: Intent,
) -> Result<Result<Object, &'static str>, Error> {
    while intent.phase.is_pending() && !state.awaits_repeat(&intent) {
        let is_stopping = *state.stage.borrow() != Stage::Serving;
        let is_stuck = state.suspended.lock().contains_key(&intent.id);
        if is_stopping || is_stuck || !caller.is_listening() || caller.is_cancelled() {
            return Ok(Err("the task has not ended; ask again"));
        }
        intent = call::followed(state, caller, intent, RESULT_WAIT_MAX).await?;
    }
    let related = json!({"taskId": intent.id});
    let result = results::of(state, caller, &intent).await?;
    Ok(Ok(result.editing("_meta", |meta| meta.with(RELATED_TASK, &related))))
}

/// Answers to questions that are not open are ignored, as the extension says.
fn update(state: &State, intent: &str, caller: &Caller) -> Result<(), &'static str> {
    let question = state.suspended.lock().get(intent).map(|call| call.question.clone());
    let Some(question) = question else { return Ok(()) };
    let (asked, answers) = (question.object(INPUT_REQUESTS), caller.params.object(INPUT_RESPONSES));
    if answers.keys().any(|key| asked.has(key)) {
        let params = question.only(&[REQUEST_STATE]).with(INPUT_RESPONSES, &answers);
        if !run::accepts(state, intent, &params) {
            return Err(OTHER_ROOTS);
        }
        run::resume(state, intent, Caller::absent(caller.peer.clone(), params));
    }
    Ok(())
}

fn task(state: &State, intent: &Intent, peer: &Peer) -> Object {
    // In the extension, a result with `isError` completes its task; before, it fails it.
    let status = match intent.phase {
        phase if phase.is_pending() && !state.awaits_repeat(intent) => "working",
        Phase::Cancelled => "cancelled",
        Phase::Succeeded => "completed",
        _ if peer.is_stateless() => "completed",
        _ => "failed",
    };
    let (ttl, poll) = match peer.is_stateless() {
        true => ("ttlMs", "pollIntervalMs"),
        false => ("ttl", "pollInterval"),
    };
    Object::of(&json!({
        "taskId": intent.id, "status": status, "statusMessage": intent.described(),
        "createdAt": intent.created_at, "lastUpdatedAt": intent.changed_at,
        ttl: null, poll: POLL_MS,
    }))
}
