//! Carries out an order: calls the server, relays what it sends, and reports the outcome.
//!
//! Invariant: the server is called once, and again only where it asked for a retry with input.
//! The outcome is "nothing done" only where the call provably did not reach the tool.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use calls::json::{Object, Raw};
use calls::names::resource_of;
use calls::{Effect, Order, Outcome, Phase};
use hyper::StatusCode;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use traces::{TRACEPARENT, TraceContext};

use super::caller::Caller;
use super::end::End;
use super::exchange::{Exchange, Step};
use super::spans::{self, CallSpan};
use super::state::{Stage, State, Suspended};
use super::{roots, tools};
use crate::limits::{EXIT_WAIT, INPUT_WAIT, TOOLS_MAX};
use crate::upstream::{Peer, Request, Roots, SendError, Sender, Upstream};
use crate::wire::headers::{self, PARAM};
use crate::wire::message::{
    self, CALL, CANCELLED, INPUT_REQUESTS, INPUT_RESPONSES, INTERNAL_ERROR, METHOD_NOT_FOUND,
    Message, REQUEST_STATE, own_id,
};
use crate::wire::sse::{Event, JsonEvent as _};

/// Bounds of the interval at which a server's task is polled.
const POLL_MIN: Duration = Duration::from_millis(100);
const POLL_MAX: Duration = Duration::from_secs(5);

struct Run<'r> {
    state: &'r State,
    order: &'r Order,
    tool: &'r str,
    arguments: Raw,
    /// `None` if the call was allowed at once, and its client has not been asked for them.
    roots: Option<Roots>,
    /// The context that the server is sent.
    trace: Option<TraceContext>,
    /// Who is waiting for the response, if anybody is.
    caller: Option<Caller>,
    /// What tells the server to stop what is under way.
    stop: Option<Request>,
    /// The request that the server has not answered yet.
    open: Option<Exchange>,
}

pub(super) async fn carry_out(state: &Arc<State>, order: Order, tool: &str, caller: Caller) {
    let is_call = caller.params.is("name", tool);
    let arguments = order.arguments_like(caller.params.raw("arguments").filter(|_| is_call));
    // Over HTTP without sessions only closing the stream cancels a call, so it cannot stay open.
    let may_answer_late =
        !caller.peer.is_stateless() || matches!(state.upstream, Upstream::Child(_));
    let resource = resource_of(&state.gate.prefix, tool);
    let mut span = CallSpan::run(resource, caller.trace().or(order.trace));
    let (peer, roots) = (caller.peer.clone(), caller.peer.roots.clone());
    let (caller, trace) = (Some(caller), span.context());
    let mut run =
        Run { state, order: &order, tool, arguments, roots, trace, caller, stop: None, open: None };
    let end = roots::pinned(state, &peer, run.until_over()).await;
    let end = end.unwrap_or_else(|| End::of(Outcome::not_done("the client's roots have changed")));
    span.note(&order.intent, end.phase());
    drop(span);
    state.suspended.lock().remove(&order.intent);
    let open = run.open.take().filter(|_| may_answer_late);
    if let Some(stop) = run.stop.take() {
        let _ = timeout(EXIT_WAIT, state.upstream.post(stop)).await;
    }
    tracing::info!(intent = order.intent, ?tool, effect = ?end.outcome.effect, "called");
    let is_reported = end.report(state, &order).await;
    if let Some(mut caller) = run.caller {
        caller.note(&order.intent, end.phase());
        let response = end.for_client(state, &caller, tool, &order).await;
        if end.phase() != Phase::InDoubt {
            state.deliveries.deliver(&caller, &order.intent);
        }
        caller.respond(end.status, end.event, response).await;
    }
    match open {
        // If the report was lost, the end of the lease makes the call a doubt all the same.
        Some(open) => open.settle_late(state, order, state.settings.atomic.matches(tool)),
        None if !is_reported => order.report_again(&end.outcome).await,
        None => {}
    }
}

/// Whether a client's answers name no other roots than those of the call that waits for them.
pub(super) fn accepts(state: &State, intent: &str, params: &Object) -> bool {
    let own = state.suspended.lock().get(intent).and_then(|call| call.roots.clone());
    own.is_none_or(|own| roots::in_answers(params).iter().all(|given| *given == own))
}

/// Hands a client's answers to the call that waits for them; returns the caller if none does.
pub(super) fn resume(state: &State, intent: &str, caller: Caller) -> Option<Caller> {
    let suspended = state.suspended.lock().remove(intent);
    match suspended {
        Some(call) => call.resume.send(caller).err(),
        None => Some(caller),
    }
}

/// A response that creates a task, with an intent's task in place of the server's.
fn with_task_id(response: Object, peer: &Peer, intent: &str) -> Object {
    let renamed = |task: Object| {
        task.with("taskId", intent).with("status", "working").without("result").without("error")
    };
    response.editing("result", |result| match peer.is_stateless() {
        true => renamed(result),
        false => result.editing("task", renamed),
    })
}

impl Run<'_> {
    async fn until_over(&mut self) -> End {
        let (state, order) = (self.state, self.order);
        tokio::select! {
            end = self.rounds() => end,
            () = order.over() => End::unknown("its order ended before the server answered"),
            () = state.reached(Stage::Aborting) => {
                End::unknown("the proxy stopped during the call")
            }
        }
    }

    async fn rounds(&mut self) -> End {
        if !self.order.arguments.is_object() {
            return End::of(Outcome::not_done(
                "the approved payload is not an object of arguments",
            ));
        }
        let (mut is_first, mut has_told_roots) = (true, false);
        loop {
            let peer = self.caller().peer.clone();
            let mut end = self.round().await;
            let result = end.response.as_ref().map(|response| response.object("result"));
            let result = result.unwrap_or_default();
            let task = match peer.is_stateless() {
                true => result.is("resultType", "task").then(|| result.clone()),
                false => result.get("task").filter(|_| self.caller().params.has("task")),
            };
            if let Some(task) = task {
                let (state, order) = (self.state, self.order);
                let is_attended = self.caller().sender != Sender::Proxy && !order.is_revised;
                if order.is_revised {
                    // The result of the server's own task would not mention the revision.
                    end.response = end.response.map(|it| with_task_id(it, &peer, &order.intent));
                } else {
                    // The client gets the result from the server's task.
                    state.deliveries.deliver(self.caller(), &order.intent);
                }
                self.answer_early(end).await;
                return self.await_task(&peer, task, is_attended).await;
            }
            if !result.is("resultType", "input_required") {
                // An earlier round may have changed something.
                if !is_first && end.outcome.effect == Effect::Nothing && !self.is_atomic() {
                    end.outcome.effect = Effect::Failed;
                }
                return end;
            }
            is_first = false;
            // A server that asks again is not satisfied with the answer, so the client is asked.
            has_told_roots = !has_told_roots && self.tell_roots(&result);
            if has_told_roots {
                continue;
            }
            self.caller = self.suspend(peer, result, end).await;
            if self.caller.is_none() {
                let effect = if self.is_atomic() { Outcome::not_done } else { Outcome::unknown };
                return End::of(effect("the server asked for input, and no client answered"));
            }
            if self.roots.is_none() {
                self.roots = roots::in_answers(&self.caller().params).pop();
                if let Some(roots) = &self.roots {
                    self.state.deliveries.set_roots(&self.order.intent, roots);
                }
            }
        }
    }

    /// Answers a question for the roots if the call has its own, and returns whether it did.
    fn tell_roots(&mut self, question: &Object) -> bool {
        if !roots::is_asked(question) {
            return false;
        }
        let mut tools = self.state.rooted_tools.lock();
        if tools.len() < TOOLS_MAX {
            tools.insert(self.tool.to_owned());
        }
        drop(tools);
        let (own, caller) = (self.roots.clone(), self.caller());
        let own = own.filter(|_| caller.peer.declares_roots());
        own.inspect(|own| roots::answer(caller, question, own)).is_some()
    }

    /// One request and its response, unless the client cancels it.
    async fn round(&mut self) -> End {
        let request = self.request().await;
        // Getting a token takes time, and a call that is cancelled meanwhile is not in doubt.
        if let Some(credentials) = self.state.upstream.credentials()
            && let Err(why) = credentials.token(request.user.as_ref(), None).await
        {
            return End::of(Outcome::not_done(&SendError::NotSent(why).to_string()));
        }
        if self.caller().is_cancelled() {
            return End::of(Outcome::not_done("the client cancelled it before it was sent"));
        }
        let params = Object::of(&json!({"requestId": request.message.id}));
        self.stop = Some(self.caller().peer.notification(CANCELLED, params));
        let cancellation = self.caller().cancellation();
        self.open = Some(Exchange::new(self.state.upstream.clone(), request));
        let end = tokio::select! {
            // The call must be on its way before its cancellation is.
            biased;
            end = self.exchange() => end,
            () = cancellation => return End::unknown("the client cancelled it while it ran"),
        };
        (self.stop, self.open) = (None, None);
        end
    }

    async fn request(&mut self) -> Request {
        let (state, tool, is_revised) = (self.state, self.tool, self.order.is_revised);
        let (arguments, trace) = (self.arguments.clone(), self.trace);
        let caller = self.caller();
        // What the protocol does not define was not judged, and is not sent.
        let params = caller.params.only(&["_meta", "task", INPUT_RESPONSES, REQUEST_STATE]);
        let params = params.with("name", tool).with("arguments", &arguments);
        let params = spans::traced(caller.peer.with_meta(params), trace);
        let mut request = caller.peer.send(Some(own_id(&caller.id)), CALL, params);
        request.sender = caller.sender;
        let is_as_sent = caller.sender == Sender::Http && caller.params.is("name", tool);
        let is_as_sent = is_as_sent && !is_revised;
        for (name, value) in &caller.headers {
            let is_param = name.as_str().starts_with(PARAM);
            if (is_param && is_as_sent) || name.as_str().starts_with("trace") {
                request.headers.append(name, value.clone());
            }
        }
        if let Some(trace) = trace {
            headers::set(&mut request.headers, TRACEPARENT, &trace.to_string());
        }
        if !is_as_sent {
            tools::mirror(state, tool, &mut request).await;
        }
        request
    }

    async fn exchange(&mut self) -> End {
        let id = self.open.as_ref().map(|open| open.id.clone()).unwrap_or_default();
        let (mut status, mut refusal) = (StatusCode::OK, None);
        while let Some(open) = &mut self.open
            && let Some(step) = open.next().await
        {
            let event = match step {
                Step::Event(event) => event,
                Step::Head(found, stream) => {
                    status = found;
                    if let Some(headers) = stream {
                        self.caller().open(headers);
                    }
                    continue;
                }
                Step::Failed(error @ SendError::NotSent(_)) => {
                    return End::of(Outcome::not_done(&error.to_string()));
                }
                Step::Failed(error) => return End::unknown(&error.to_string()),
            };
            match event.message() {
                Some(response) if message::answers(&response, &id) => {
                    return End { status, event, ..End::judged(response, self.is_atomic()) };
                }
                Some(asked) if asked.has("id") && asked.has("method") => {
                    self.relay_request(&asked, event).await;
                }
                Some(error) if error.has("error") => refusal = Some(error),
                _ => self.caller().relay(event).await,
            }
        }
        let code = status.as_u16();
        let said = refusal.as_ref().and_then(|refusal| refusal.raw("error"));
        // The transport refuses with these before it looks at the message.
        if matches!(code, 400 | 403..=406 | 413 | 415 | 421 | 429) {
            let why = format!("the MCP server refused the request with status {code}");
            let end = End::of(Outcome::not_done(&why)).quoting(said);
            let response = refusal.or_else(|| Some(message::error(&id, INTERNAL_ERROR, &why)));
            return End { status, response, ..end };
        }
        End::unknown(&format!("the MCP server did not answer the call (status {code})"))
            .quoting(said)
    }

    /// Relays a request of the server, or refuses it where no client would answer.
    async fn relay_request(&mut self, asked: &Object, event: Event) {
        let state = self.state;
        let caller = self.caller();
        if caller.is_listening() {
            return caller.relay(event).await;
        }
        let id: Value = asked.get("id").unwrap_or_default();
        let response = match asked.is("method", "ping") {
            true => message::result(&id, &Object::default()),
            false => message::error(&id, METHOD_NOT_FOUND, "no client is waiting for this call"),
        };
        let Peer { headers, user, .. } = caller.peer.clone();
        let request =
            Request { sender: Sender::Proxy, user, headers, message: Message::response(&response) };
        // If it does not arrive, the server's own time-out ends its request.
        let _ = state.upstream.post(request).await;
    }

    /// Keeps the order until a client brings the answers that the server has asked for.
    async fn suspend(&mut self, peer: Peer, question: Object, end: End) -> Option<Caller> {
        if self.caller().sender == Sender::Proxy && question.object(INPUT_REQUESTS).is_empty() {
            sleep(POLL_MAX / 5).await;
            return Some(Caller::absent(peer, question.only(&[REQUEST_STATE])));
        }
        let (resume, resumed) = oneshot::channel();
        let call = Suspended { roots: self.roots.clone(), question, resume };
        self.state.suspended.lock().insert(self.order.intent.clone(), call);
        self.answer_early(end).await;
        tokio::select! {
            caller = timeout(INPUT_WAIT, resumed) => caller.ok()?.ok(),
            () = self.state.reached(Stage::Draining) => None,
        }
    }

    /// Polls a task of the server to its end. A client that got the task answers its questions.
    async fn await_task(&mut self, peer: &Peer, mut task: Object, is_attended: bool) -> End {
        let named = task.only(&["taskId"]);
        self.stop = Some(peer.request("tasks/cancel", named.clone()));
        let (upstream, mut wait) = (&self.state.upstream, Duration::ZERO);
        let mut ended = pin!(upstream.ended());
        let response = loop {
            tokio::select! {
                () = sleep(wait) => {}
                _ = &mut ended => return End::unknown("the MCP server ended during its task"),
            }
            let interval = task.get("pollIntervalMs").or_else(|| task.get("pollInterval"));
            wait = Duration::from_millis(interval.unwrap_or(1_000)).clamp(POLL_MIN, POLL_MAX);
            let polled = upstream.response(peer.request("tasks/get", named.clone())).await;
            let Ok((_, polled)) = polled else { continue };
            task = polled.object("result");
            match task.text("status").as_deref() {
                Some("working") => {}
                Some("input_required") if is_attended => {}
                Some("completed" | "failed") if peer.is_stateless() => {
                    break task.only(&["result", "error"]);
                }
                Some("completed" | "failed") => {
                    match upstream.response(peer.request("tasks/result", named.clone())).await {
                        Ok((_, response)) => break response,
                        Err(why) => return End::unknown(&why),
                    }
                }
                Some("input_required") => {
                    return End::unknown("the server's task asked for input, and no client has it");
                }
                _ => {
                    let said = task.raw("statusMessage").or_else(|| polled.raw("error"));
                    return End::unknown("the server's task was cancelled or lost").quoting(said);
                }
            }
        };
        self.stop = None;
        End::judged(response, self.is_atomic())
    }

    /// Relays a response that is not the call's last word.
    async fn answer_early(&mut self, end: End) {
        if let (Some(mut caller), Some(response)) = (self.caller.take(), end.response) {
            caller.note(&self.order.intent, Phase::Claimed);
            caller.respond(end.status, end.event, response).await;
        }
    }

    fn is_atomic(&self) -> bool {
        self.state.settings.atomic.matches(self.tool)
    }

    fn caller(&mut self) -> &mut Caller {
        self.caller.as_mut().expect("a round has a caller")
    }
}
