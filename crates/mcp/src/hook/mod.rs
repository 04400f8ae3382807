//! The gate as an HTTP hook of Claude Code: `PreToolUse` submits and claims, later events report.
//!
//! Claude Code runs the tool if a hook fails, so whatever is wrong is answered with 200 and a deny.
//! Invariant: the hook never answers `allow`, which would skip Claude Code's own permission
//! prompts; a call that the gate has granted gets no decision, only its approved arguments.

mod earlier;
mod foreign;
mod input;
mod uses;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use calls::json::{Object, raw};
use calls::names::is_tool_name;
use calls::{
    Claim, Gate, Intent, Keep, Nonces, Order, Outcome, Phase, Submission, Submitted, not_asked,
    revision,
};
use client::{Client, Error};
use futures::future::LocalBoxFuture;
use hyper::body::Incoming;
use hyper::{Request, StatusCode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use crate::limits::CALLS_MAX;
use crate::listener::{Admission, Listener, response};
use crate::names::Patterns;
use crate::refused::Refused;
use crate::tasks::Tasks;
use crate::wire::reply::Reply;
use earlier::Earlier;
use uses::Uses;

/// How long the gate gets for one event, besides the wait for a person.
const GATE_WAIT: Duration = Duration::from_secs(20);
/// The fields of an event that go into the intent: a command does something else elsewhere.
const ORIGIN_KEYS: [&str; 2] = ["session_id", "cwd"];

const BEFORE: &str = "PreToolUse";

/// The way back to Claude Code, for the hook's output or the reason of a denial.
type OutputSender = oneshot::Sender<Result<Value, String>>;

/// How a hook treats the tools of Claude Code.
pub struct HookSettings {
    /// With the agent's key.
    pub client: Client,
    /// Of resources, `<prefix>.<tool>`.
    pub prefix: String,
    /// Tools that only read, and are not submitted.
    pub reading: Patterns,
    /// How long a held call waits for its decision at the gate.
    pub expires_in: Duration,
    /// What the gate stores of a call that has run.
    pub keep: Keep,
    /// How long the hook waits for a decision before it denies the call.
    pub wait: Duration,
}

struct Hook {
    gate: Gate,
    reading: Patterns,
    wait: Duration,
    uses: Uses,
    earlier: Earlier,
    /// The newest uses that were denied because they are held, each with its intent.
    held: Mutex<VecDeque<(String, String)>>,
    /// Set at shutdown, when a closed connection no longer means that the user interrupted a call.
    is_stopping: AtomicBool,
    tasks: Tasks,
}

/// Answers the events of Claude Code until `stop` completes.
pub fn serve_hook(
    settings: HookSettings,
    listener: Listener,
    stop: LocalBoxFuture<'static, ()>,
) -> LocalBoxFuture<'static, ()> {
    Box::pin(serve_until_stopped(settings, listener, stop))
}

async fn serve_until_stopped(
    settings: HookSettings,
    listener: Listener,
    stop: LocalBoxFuture<'static, ()>,
) {
    let HookSettings { client, prefix, reading, expires_in, keep, wait } = settings;
    // Orders have no lease, since Claude Code gives no sign of life while its tool runs.
    let (lease, nonces) = (None, Nonces::default());
    let gate = Gate { client, prefix, expires_in, keep, origin_keys: &ORIGIN_KEYS, lease, nonces };
    let (uses, earlier, held, is_stopping, tasks) = Default::default();
    let hook = Arc::new(Hook { gate, reading, wait, uses, earlier, held, is_stopping, tasks });
    let stopping = hook.clone();
    let stop = async {
        stop.await;
        stopping.is_stopping.store(true, Ordering::Relaxed);
    };
    let answer = move |admission: Arc<Admission>, request| {
        let hook = hook.clone();
        async move {
            let said = hook.answer(&admission, request).await.unwrap_or_else(|why| deny(&why));
            response(Reply::json(StatusCode::OK, &Object::of(&said)))
        }
    };
    listener.serve(answer, stop).await;
}

impl Hook {
    /// The hook's output, or why the call is denied.
    async fn answer(
        self: Arc<Self>,
        admission: &Admission,
        request: Request<Incoming>,
    ) -> Result<Value, String> {
        let refused = |(Refused { why, .. }, _)| unusable(&why);
        let (_, bytes, _permit) = admission.body(request).await.map_err(refused)?;
        let event: Object =
            serde_json::from_slice(&bytes).map_err(|error| unusable(&error.to_string()))?;
        if let Some(denial) = foreign::denial(&event) {
            return Ok(denial);
        }
        let name = event.text("hook_event_name").ok_or_else(|| unusable("no hook_event_name"))?;
        if name != BEFORE {
            if name == "PermissionDenied" {
                self.denied(&event).await;
            }
            let told = self.uses.after(&name, &event).await;
            return Ok(told.map_or(json!({}), |it| output(&name, json!({"additionalContext": it}))));
        }
        // In a task, so that it can clean up after a user who interrupts the wait.
        let (answer, answered) = oneshot::channel();
        self.tasks.spawn(self.clone().attend(event, answer));
        answered.await.unwrap_or_else(|_| Err(unusable("the hook is shutting down")))
    }

    async fn attend(self: Arc<Self>, event: Object, mut answer: OutputSender) {
        let late = "Quorum Gate did not answer in time. Nothing was done. Try again later; do not \
                    work around the gate.";
        let said = timeout(self.wait + GATE_WAIT, self.before(&event, &mut answer)).await;
        if let Err(Ok(_)) = answer.send(said.unwrap_or_else(|_| Err(late.into()))) {
            let outcome = Outcome::not_done("Claude Code stopped waiting before the call began.");
            self.uses.end(&call_key(&event, &event).unwrap_or_default(), outcome).await;
        }
    }

    async fn before(&self, event: &Object, answer: &mut OutputSender) -> Result<Value, String> {
        let tool = event.text("tool_name").filter(|tool| is_tool_name(tool));
        let tool = tool.ok_or_else(|| unusable("no valid tool_name"))?;
        if self.reading.matches(&tool) {
            return Ok(json!({}));
        }
        let input = event.get::<Object>("tool_input");
        let input =
            input.ok_or_else(|| unusable("tool_input is not an object with unique keys"))?;
        let key = call_key(event, event).ok_or_else(|| unusable("no session_id or tool_use_id"))?;
        self.uses.end_interrupted(BEFORE, event).await;
        if let Some(is_approved) = self.uses.check_again(&key, event) {
            let why = "The arguments were changed after Quorum Gate allowed the call, perhaps by \
                       another hook. Nothing was done. Tell the user.";
            return if is_approved { Ok(json!({})) } else { Err(why.into()) };
        }
        self.uses.make_room()?;
        let order = match self.submit(&tool, &input, &key, event).await.map_err(not_asked)? {
            (_, Some(order)) => *order,
            (intent, None) => self.claim(intent, &key, event, answer).await?,
        };
        if !order.arguments.is_object() {
            let why = "the approved payload is not an object of arguments";
            order.report(&Outcome::not_done(why)).await;
            return Err(format!("Nothing was done: {why}. Tell the user."));
        }
        let mut granted = json!({"updatedInput": input::labelled(&tool, &order.arguments, &input)});
        if order.is_revised {
            granted["additionalContext"] = revision(&order.arguments).into();
        }
        self.uses.insert(key, order, event);
        Ok(output(BEFORE, granted))
    }

    async fn submit(
        &self,
        tool: &str,
        input: &Object,
        key: &str,
        event: &Object,
    ) -> Result<Submitted, Error> {
        let origin: Value = ORIGIN_KEYS.into_iter().map(|key| (key, event.text(key))).collect();
        let (payload, context) = (input::payload(tool, input), input::context(input));
        let earlier = self.earlier.repeated(&self.gate, tool, (&payload, &origin)).await?;
        let (intent, order) = match earlier {
            Some(intent) => (intent, None),
            None => {
                let (arguments, context) = (&*raw(&payload), context.as_deref());
                let (key, origin) = (key.to_owned(), &origin);
                let call = Submission {
                    tool,
                    arguments,
                    key,
                    origin,
                    origin_digest: None,
                    context,
                    claims: true,
                    user: None,
                    trace: None,
                    run: origin["session_id"].as_str(),
                    action: None,
                    repeats: None,
                };
                self.gate.submit(call).await?
            }
        };
        tracing::info!(intent = intent.id, ?tool, phase = intent.phase.name(), "submitted");
        Ok((intent, order))
    }

    async fn claim(
        &self,
        mut intent: Intent,
        key: &str,
        event: &Object,
        answer: &mut OutputSender,
    ) -> Result<Order, String> {
        let ends = Instant::now() + self.wait;
        while intent.phase == Phase::Held && Instant::now() < ends {
            let left = (ends - Instant::now()).min(Duration::from_secs(30));
            tokio::select! {
                next = self.gate.follow(&intent, left) => intent = next.map_err(not_asked)?,
                () = answer.closed() => break,
            }
        }
        if answer.is_closed() {
            if intent.phase.is_waiting() && !self.is_stopping.load(Ordering::Relaxed) {
                self.withdraw(&intent.id, "Claude Code stopped waiting for the call").await;
            }
            return Err(intent.described());
        }
        if intent.phase == Phase::Allowed {
            let run = event.text("session_id");
            match self.gate.claim(&intent.id, run.as_deref(), None).await.map_err(not_asked)? {
                Claim::Granted(order) => return Ok(*order),
                Claim::Deferred(why) => intent.held_back = Some(why),
                Claim::Gone | Claim::RunByGate => {
                    intent = self.gate.follow(&intent, Duration::ZERO).await.map_err(not_asked)?;
                }
            }
        }
        let next = match intent.phase {
            Phase::Held | Phase::Allowed => {
                let mut held = self.held.lock();
                if held.len() >= CALLS_MAX {
                    held.pop_front();
                }
                held.push_back((key.to_owned(), intent.id.clone()));
                " Do not work around it; tell the user. Once it is approved, repeat the call with \
                 exactly the same arguments: it then runs, once."
            }
            Phase::Claimed | Phase::Succeeded => {
                " This call did not run it again. Do not repeat it."
            }
            _ => "",
        };
        Err(intent.described() + next)
    }

    /// Withdraws a held call that Claude Code itself has denied.
    async fn denied(&self, event: &Object) {
        let key = call_key(event, event);
        let held = self.held.lock().iter().find(|(held, _)| Some(held) == key.as_ref()).cloned();
        if let Some((_, intent)) = held {
            self.withdraw(&intent, "Claude Code denied the call").await;
        }
    }

    /// If this fails, the call still runs only when Claude repeats it.
    async fn withdraw(&self, intent: &str, reason: &str) {
        if let Err(error) = self.gate.cancel(intent, reason).await {
            tracing::warn!(intent, %error, "an unwanted call stays open");
        }
    }
}

/// Names one use of a tool, also as its `Idempotency-Key`.
fn call_key(event: &Object, call: &Object) -> Option<String> {
    Some(format!("hook:{}:{}", event.text("session_id")?, call.text("tool_use_id")?))
}

fn deny(why: &str) -> Value {
    output(BEFORE, json!({"permissionDecision": "deny", "permissionDecisionReason": why}))
}

fn output(event: &str, mut members: Value) -> Value {
    members["hookEventName"] = event.into();
    json!({"hookSpecificOutput": members})
}

fn unusable(why: &str) -> String {
    format!("The Quorum Gate hook cannot check this call: {why}. Nothing was done. Tell the user.")
}
