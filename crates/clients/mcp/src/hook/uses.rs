//! Uses of tools that the gate has granted, from the grant to their report.
//!
//! Invariant: a use succeeds only if its agent says that it ran to its end, and with the approved
//! arguments.

use std::collections::HashMap;

use calls::json::{Object, raw};
use calls::{Effect, Fingerprint, Order, Outcome, revision};
use futures::future::join_all;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::agent::Agent;
use super::answer::unusable;
use super::outcome::completed;
use super::{BEFORE, GATE_WAIT, call_key, input};
use crate::limits::{CALLS_MAX, ORDER_LIFE};
use crate::tasks::Tasks;

const REPLACED: &str = "The call ran with other arguments than Quorum Gate allowed, perhaps \
                        because another hook changed them.";

/// Those of one agent.
pub(super) struct Uses {
    agent: Agent,
    /// By [`call_key`].
    open: Mutex<HashMap<String, Use>>,
    reports: Tasks,
}

struct Use {
    order: Order,
    tool: String,
    /// The input that the grant answered last.
    asked: Fingerprint,
    /// The members of its `PreToolUse` that say where and when it was made.
    place: Object,
    since: Instant,
}

impl Uses {
    pub(super) fn new(agent: Agent) -> Self {
        Self { agent, open: Mutex::default(), reports: Tasks::default() }
    }

    pub(super) fn make_room(&self) -> Result<(), String> {
        let mut open = self.open.lock();
        if open.len() >= CALLS_MAX {
            open.retain(|_, granted| granted.since.elapsed() < ORDER_LIFE);
        }
        let why = "too many calls were not reported; compare the agent's settings with \
                   `qgate hook settings`";
        if open.len() < CALLS_MAX { Ok(()) } else { Err(unusable(why)) }
    }

    pub(super) fn insert(&self, key: String, order: Order, event: &Object) {
        let tool = event.text("tool_name").unwrap_or_default();
        let place = event.only(&["session_id", "cwd", "agent_id", "prompt_id", "tool_use_id"]);
        let granted = Use { order, tool, asked: self.asked(event), place, since: Instant::now() };
        self.open.lock().insert(key, granted);
    }

    /// Claude Code asks a managed hook about a use again if its input has changed since the grant,
    /// if only in the spelling of a path. For such an event, returns whether the input is approved.
    pub(super) fn check_again(&self, key: &str, event: &Object) -> Option<bool> {
        let mut open = self.open.lock();
        let granted = open.get_mut(key).filter(|_| self.agent == Agent::Claude)?;
        let now = self.asked(event);
        let is_changed = std::mem::replace(&mut granted.asked, now) != now;
        is_changed
            .then(|| event.is("tool_name", &granted.tool) && granted.allows(self.agent, event))
    }

    /// Reports what an event says about granted uses, and returns what the model must be told.
    pub(super) async fn after(&self, name: &str, event: &Object) -> Option<String> {
        let none = raw(&Value::Null);
        let member = |key| event.raw(key).unwrap_or(&none);
        let tool = event.text("tool_name").unwrap_or_default();
        let mut outcome = match name {
            "PostToolUse" => completed(self.agent, &tool, event),
            "PostToolUseFailure" => Outcome::new(Effect::Failed, "error", member("error")),
            "PermissionDenied" => Outcome::new(Effect::Nothing, "message", member("reason")),
            // Nothing else tells of a call that was declined at Claude Code's own prompt.
            "PostToolBatch" => {
                for call in event.get::<Vec<Object>>("tool_calls").unwrap_or_default() {
                    let said = call.raw("tool_response").unwrap_or(&none);
                    let outcome = Outcome::new(Effect::Failed, "error", said);
                    self.end(&call_key(event, &call).unwrap_or_default(), outcome).await;
                }
                return None;
            }
            _ => {
                self.end_interrupted(name, event).await;
                return None;
            }
        };
        let granted = self.take(event)?;
        let has_run = outcome.effect != Effect::Nothing && event.has("tool_input");
        let is_replaced = has_run && !granted.allows(self.agent, event);
        let ran = member("tool_input");
        if is_replaced {
            tracing::warn!(intent = granted.order.intent, "a call ran with other arguments");
            let result = outcome.result.with("message", REPLACED).with("ran_with", ran);
            outcome = Outcome { effect: Effect::Failed, result };
        }
        let told = if is_replaced {
            Some(format!("{REPLACED} Check what it did, and tell the user."))
        } else {
            let is_news = granted.order.is_revised && !self.agent.listens_before_a_call();
            is_news.then(|| revision(&granted.order.arguments))
        };
        self.report(granted.order, outcome).await;
        told
    }

    /// Removes the use that an event reports on.
    fn take(&self, event: &Object) -> Option<Use> {
        let mut open = self.open.lock();
        if self.agent != Agent::Gemini {
            return open.remove(&call_key(event, event)?);
        }
        // Gemini CLI has no ids of calls. Of equal uses, an older one may have been declined at its
        // prompt. If none has these arguments, a call has run with others than were approved.
        let session = event.text("session_id")?;
        let candidates = open.iter().filter(|(_, it)| {
            it.place.is("session_id", &session) && event.is("tool_name", &it.tool)
        });
        let (key, _) = candidates.max_by_key(|(_, it)| (it.allows(self.agent, event), it.since))?;
        let key = key.clone();
        open.remove(&key)
    }

    /// Reports the uses that this event shows to be over. An interrupt has no event of its own.
    pub(super) async fn end_interrupted(&self, name: &str, event: &Object) {
        let background = event.get::<Vec<Object>>("background_tasks");
        let is_idle = background.is_some_and(|tasks| tasks.is_empty());
        let parent = event.text("parent_tool_use_id");
        let is_over = |Use { place, tool, .. }: &Use| {
            let differs = |key| place.text(key) != event.text(key);
            !differs("session_id")
                && match name {
                    "SessionEnd" => true,
                    "Stop" if is_idle => true,
                    // Such a prompt is announced when it is queued, while tools may be running.
                    "UserPromptSubmit" if event.is("source", "poll_event") => false,
                    // A subagent in the background runs on through the user's prompts.
                    "UserPromptSubmit" | "Stop" | "SubagentStop" => !differs("agent_id"),
                    // Codex reports neither a patch that does not apply, nor a command that it has
                    // turned into a patch.
                    BEFORE if self.agent == Agent::Codex => {
                        tool == "apply_patch" && !differs("agent_id") && differs("tool_use_id")
                            || parent.as_ref().is_some_and(|id| place.is("tool_use_id", id))
                    }
                    BEFORE => {
                        let is_main = |it: &Object| it.has("prompt_id") && !it.has("agent_id");
                        is_main(place) && is_main(event) && differs("prompt_id")
                    }
                    _ => false,
                }
        };
        let over: Vec<_> = self.open.lock().extract_if(|_, it| is_over(it)).collect();
        let why = match self.agent {
            Agent::Claude => "The call was interrupted: Claude Code went on without reporting it.",
            _ => "The agent went on without reporting how the call ended.",
        };
        let report = |(_, it): (String, Use)| self.report(it.order, Outcome::unconfirmed(why));
        join_all(over.into_iter().map(report)).await;
    }

    pub(super) async fn end(&self, key: &str, outcome: Outcome) {
        let granted = self.open.lock().remove(key);
        if let Some(granted) = granted {
            self.report(granted.order, outcome).await;
        }
    }

    async fn report(&self, order: Order, outcome: Outcome) {
        let (done, attempted) = oneshot::channel::<()>();
        // In a task, so that it is made even if the agent does not wait for the answer.
        self.reports.spawn(async move {
            let is_reported = order.report(&outcome).await;
            drop(done);
            if !is_reported {
                order.report_again(&outcome).await;
            }
        });
        let _ = timeout(GATE_WAIT, attempted).await;
    }

    fn asked(&self, event: &Object) -> Fingerprint {
        let tool = event.text("tool_name").unwrap_or_default();
        let is_label = |name: &str| name == input::LABEL && self.agent.has_label(&tool);
        Fingerprint::new(&tool, event.get("tool_input").unwrap_or_default(), is_label)
    }
}

impl Use {
    fn allows(&self, agent: Agent, event: &Object) -> bool {
        let given = event.get("tool_input").unwrap_or_default();
        let directory = self.place.text("cwd").unwrap_or_default();
        input::is_approved(agent, &self.tool, &self.order.arguments, &given, &directory)
    }
}
