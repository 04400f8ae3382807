//! A client's roots, which are part of the place of its calls.
//!
//! In a session, the server keeps the roots that it was told, so a call runs only in a session that
//! has its roots. Without sessions, the server asks during a call, and the proxy answers.
//! Invariant: no server is told other roots for a call than those for which it was allowed.

use std::time::Duration;

use calls::json::{Object, raw};
use hyper::HeaderMap;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};

use super::caller::Caller;
use super::state::State;
use crate::limits::{EXIT_WAIT, ROOTS_WAIT};
use crate::upstream::{Peer, Request, Roots};
use crate::wire::message::{
    self, INPUT_REQUESTS, INPUT_RESPONSES, INTERNAL_ERROR, Message, REQUEST_STATE,
};
use crate::wire::sse::Event;

pub(super) const CHANGED: &str = "notifications/roots/list_changed";
const LIST: &str = "roots/list";
/// Names the proxy's own question: in its id, or as its key and its `requestState`.
const OWN_QUESTION: &str = "quorum-gate/roots";
/// How often a wait for the roots checks whether the client is still there.
const CLIENT_POLL: Duration = Duration::from_millis(200);

/// The roots of a caller's session, for which the client is asked if necessary.
pub(super) async fn of_session(state: &State, caller: &mut Caller) -> Option<Roots> {
    let (sessions, id) = (&state.sessions, state.sessions.id(&caller.peer)?);
    let mut told = sessions.told.subscribe();
    if let Some(roots) = sessions.roots(&id) {
        return Some(roots);
    }
    if !sessions.is_known(&id) {
        // If the session has ended, its client needs the server's status 404, and not a stream.
        state.upstream.response(caller.peer.request("ping", Object::default())).await.ok()?;
        sessions.adopt(&id);
    }
    let question = format!("{OWN_QUESTION}:{}", client::fresh_key());
    let question = Message::new(Some(question.into()), LIST, Object::default()).text;
    let ends = Instant::now() + ROOTS_WAIT;
    match &state.output {
        Some(output) => output.upgrade()?.send_timeout(question, ROOTS_WAIT).await.ok()?,
        None if caller.is_listening() => {
            caller.open(HeaderMap::new());
            caller.relay(Event::new(question)).await;
        }
        None => return None,
    }
    while sessions.roots(&id).is_none() {
        if caller.is_cancelled() || state.deliveries.has_input_ended(caller) {
            return None;
        }
        if Instant::now() >= ends {
            tracing::warn!("the MCP client has not listed its roots; keeping the earlier ones");
            sessions.keep_roots(&id);
            break;
        }
        let _ = timeout(CLIENT_POLL, told.changed()).await;
    }
    sessions.roots(&id)
}

/// Learns from a client's response, and returns what the server gets in its place, if anything.
pub(super) fn observed(state: &State, mut request: Request) -> Option<Request> {
    let Some(session) = state.sessions.id_in(&request.headers) else { return Some(request) };
    let id = request.message.id.clone().unwrap_or_default();
    let roots = listed(&Object::parse(&request.message.text).unwrap_or_default().object("result"));
    if id.as_str().is_some_and(|id| id.starts_with(OWN_QUESTION)) {
        match roots {
            Some(roots) => state.sessions.set_roots(&session, Some(roots)),
            None => state.sessions.keep_roots(&session),
        }
        state.retry_all();
        return None;
    }
    if let Some(roots) = roots {
        if !state.sessions.offer_roots(&session, &roots) {
            let why = "the roots have changed during a call that was allowed for the earlier ones";
            request.message = Message::response(&message::error(&id, INTERNAL_ERROR, why));
        }
        state.retry_all();
    }
    Some(request)
}

/// Runs a call unless its session has moved to other roots, and keeps the server in its roots.
pub(super) async fn pinned<T>(
    state: &State,
    peer: &Peer,
    call: impl Future<Output = T>,
) -> Option<T> {
    let (Some(id), Some(roots)) = (state.sessions.id(peer), &peer.roots) else {
        return Some(call.await);
    };
    state.sessions.pin(&id, roots).then_some(())?;
    let end = call.await;
    if state.sessions.unpin(&id, roots) {
        let changed = peer.notification(CHANGED, Object::default());
        let _ = timeout(EXIT_WAIT, state.upstream.post(changed)).await;
    }
    Some(end)
}

/// The result that asks a client without a session for its roots, before its call is submitted.
pub(super) fn question() -> Object {
    Object::of(&json!({
        "resultType": "input_required",
        INPUT_REQUESTS: {OWN_QUESTION: {"method": LIST, "params": {}}},
        REQUEST_STATE: OWN_QUESTION,
    }))
}

/// Takes the answer to [`question`] out of a call.
pub(super) fn take_answer(caller: &mut Caller) {
    if caller.params.is(REQUEST_STATE, OWN_QUESTION) {
        let answer = caller.params.object(INPUT_RESPONSES).object(OWN_QUESTION);
        caller.peer.roots = Some(listed(&answer).unwrap_or_default());
        caller.roots_answer = answer.has("roots").then(|| raw(&answer));
        caller.params = caller.params.clone().without(REQUEST_STATE).without(INPUT_RESPONSES);
    }
}

/// The roots in each of a call's answers that lists any.
pub(super) fn in_answers(params: &Object) -> Vec<Roots> {
    let answers = params.object(INPUT_RESPONSES);
    answers.keys().filter_map(|key| listed(&answers.object(key))).collect()
}

/// Whether a server's `input_required` asks for the roots, and for nothing else.
pub(super) fn is_asked(question: &Object) -> bool {
    let requests = question.object(INPUT_REQUESTS);
    !requests.is_empty() && requests.keys().all(|key| requests.object(key).is("method", LIST))
}

/// Makes a call the retry that answers such a question with these roots.
pub(super) fn answer(caller: &mut Caller, question: &Object, roots: &Roots) {
    let listed: Vec<Value> = roots.iter().map(|uri| json!({"uri": uri})).collect();
    let answer = caller.roots_answer.clone().unwrap_or_else(|| raw(&json!({"roots": listed})));
    let requests = question.object(INPUT_REQUESTS);
    let answers = requests.keys().fold(Object::default(), |all, key| all.with(key, &answer));
    let params = caller.params.clone().without(REQUEST_STATE).with(INPUT_RESPONSES, &answers);
    caller.params = match question.raw(REQUEST_STATE) {
        Some(state) => params.with(REQUEST_STATE, state),
        None => params,
    };
}

fn listed(result: &Object) -> Option<Roots> {
    let roots: Vec<Value> = result.get("roots")?;
    let uri = |root: &Value| root["uri"].as_str().map_or_else(|| root.to_string(), str::to_owned);
    Some(roots.iter().map(uri).collect())
}
