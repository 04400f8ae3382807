//! The gate as a hook of coding agents. Claude Code posts its events, and `ask` those of others.
//!
//! Claude Code runs the tool if a hook fails, so whatever is wrong is answered with 200 and a deny.
//! Invariant: Claude Code is never answered `allow`, which would skip its own permission prompts; a
//! call that the gate has granted gets no decision, only its approved arguments.

mod agent;
mod answer;
mod ask;
mod checks;
mod foreign;
mod input;
mod outcome;
mod settings;
mod uses;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use calls::Keep;
use calls::json::Object;
use client::Client;
use futures::future::LocalBoxFuture;
use hyper::body::Incoming;
use hyper::{Request, StatusCode};
use tokio::sync::SemaphorePermit;

pub use agent::Agent;
pub use ask::{Ending, HookAccess, Printed, ask_hook};
pub use settings::{AgentSettings, agent_settings};

use crate::listener::{Admission, Listener, response};
use crate::names::Patterns;
use crate::refused::Refused;
use crate::wire::reply::Reply;
use answer::{Answer, denial, unusable};
use checks::Checks;

/// How long the gate gets for one event, besides the wait for a person.
const GATE_WAIT: Duration = Duration::from_secs(20);
/// How much of that time it gets for a preview.
const PREVIEW_WAIT: Duration = Duration::from_secs(15);
/// How long the outcome of a write that the gate has started is awaited, within the same time.
const OUTCOME_WAIT: Duration = Duration::from_secs(10);
/// With this header, `ask` names the agent whose event it passes on.
const AGENT_HEADER: &str = "gate-hook-agent";

const BEFORE: &str = "PreToolUse";

/// How a hook treats the tools of coding agents.
pub struct HookSettings {
    /// With the agent's key.
    pub client: Client,
    /// Without it, a resource is `<agent>.<tool>`. With it, a resource is `<prefix>.<tool>` for
    /// Claude Code, and `<prefix>.<agent>.<tool>` for the others.
    pub prefix: Option<String>,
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
    claude: Arc<Checks>,
    others: [Arc<Checks>; 3],
}

/// Answers the events of coding agents until `stop` completes.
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
    let [claude, others @ ..] = Agent::ALL.map(|agent| Arc::new(Checks::new(agent, &settings)));
    let hook = Arc::new(Hook { claude, others });
    let stopping = hook.clone();
    let stop = async {
        stop.await;
        for checks in stopping.others.iter().chain([&stopping.claude]) {
            checks.is_stopping.store(true, Ordering::Relaxed);
        }
    };
    let answer = move |admission: Arc<Admission>, request: Request<Incoming>| {
        let hook = hook.clone();
        async move {
            let said = if request.headers().contains_key(AGENT_HEADER) {
                Object::of(&hook.answer_ask(&admission, request).await.unwrap_or_else(Answer::Deny))
            } else {
                let said = hook.answer_claude(&admission, request).await;
                said.unwrap_or_else(|why| denial(Agent::Claude, &why))
            };
            response(Reply::json(StatusCode::OK, &said))
        }
    };
    listener.serve(answer, stop).await;
}

impl Hook {
    /// The output for Claude Code, or why the call is denied.
    async fn answer_claude(
        &self,
        admission: &Admission,
        request: Request<Incoming>,
    ) -> Result<Object, String> {
        let (event, _permit) = read(admission, request).await?;
        if let Some(denial) = foreign::denial(&event) {
            return Ok(denial);
        }
        let name = event.text("hook_event_name").ok_or_else(|| unusable("no hook_event_name"))?;
        let answer = self.claude.clone().answer(&name, event, Duration::MAX).await?;
        Ok(answer.output(Agent::Claude, &name))
    }

    /// The answer for `ask`, or why the call is denied.
    async fn answer_ask(
        &self,
        admission: &Admission,
        request: Request<Incoming>,
    ) -> Result<Answer, String> {
        let named = &request.headers()[AGENT_HEADER];
        let checks = self.others.iter().find(|checks| named == checks.agent.name());
        let (body, _permit) = read(admission, request).await?;
        let checks = checks.ok_or_else(|| unusable("it does not know this agent"))?;
        let event = body.object("event");
        let name = checks.agent.event_name(&event);
        let name = name.ok_or_else(|| unusable("it does not know this event"))?;
        let wait_max = Duration::from_secs(body.get("wait_seconds").unwrap_or_default());
        checks.clone().answer(name.meaning, event, wait_max).await
    }
}

/// The body of a request, which counts against the listener's limit until the permit is dropped.
async fn read(
    admission: &Admission,
    request: Request<Incoming>,
) -> Result<(Object, SemaphorePermit<'_>), String> {
    let refused = |(Refused { why, .. }, _)| unusable(&why);
    let (_, bytes, permit) = admission.body(request).await.map_err(refused)?;
    let body = serde_json::from_slice(&bytes).map_err(|error| unusable(&error.to_string()))?;
    Ok((body, permit))
}

/// Names one use of a tool, also as its `Idempotency-Key`.
fn call_key(event: &Object, call: &Object) -> Option<String> {
    Some(format!("hook:{}:{}", event.text("session_id")?, call.text("tool_use_id")?))
}
