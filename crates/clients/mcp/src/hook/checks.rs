//! The checks of one agent's calls: the event before a call submits and claims, later ones report.
//!
//! Invariant: a call proceeds only under an order of the gate, and only if its agent will run it
//! with the arguments of that order.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use calls::json::{Object, raw};
use calls::limits::REVISED_CHARS_MAX;
use calls::names::is_tool_name;
use calls::{
    Claim, Gate, Intent, Nonces, Order, Outcome, Phase, Submission, Submitted, not_asked, revision,
};
use client::Error;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::agent::Agent;
use super::answer::{Answer, unusable};
use super::uses::Uses;
use super::{BEFORE, GATE_WAIT, HookSettings, OUTCOME_WAIT, PREVIEW_WAIT, call_key, input};
use crate::limits::CALLS_MAX;
use crate::names::Patterns;
use crate::tasks::Tasks;

/// The fields of an event that go into the intent: a command does something else elsewhere.
const ORIGIN_KEYS: [&str; 2] = ["session_id", "cwd"];

pub(super) struct Checks {
    pub(super) agent: Agent,
    /// Set at shutdown, when a closed connection no longer means that the user interrupted a call.
    pub(super) is_stopping: AtomicBool,
    gate: Gate,
    reading: Patterns,
    wait: Duration,
    uses: Uses,
    /// The newest uses that were denied because they are held, each with its intent.
    held: Mutex<VecDeque<(String, String)>>,
    tasks: Tasks,
}

/// An agent that waits to learn whether its call may run.
struct Caller {
    /// For the answer, or the reason of a denial.
    answer: oneshot::Sender<Result<Answer, String>>,
    /// How long it waits for a reviewer.
    wait: Duration,
    /// What it is told if the gate stops answering about a write that the gate makes by itself.
    if_late: Option<String>,
}

impl Checks {
    pub(super) fn new(agent: Agent, settings: &HookSettings) -> Self {
        let gate = Gate {
            client: settings.client.clone(),
            prefix: agent.prefix(settings.prefix.as_deref()),
            expires_in: settings.expires_in,
            keep: settings.keep,
            origin_keys: &ORIGIN_KEYS,
            // An agent gives no sign of life while its tool runs.
            lease: None,
            nonces: Nonces::default(),
        };
        let (reading, wait, uses) = (settings.reading.clone(), settings.wait, Uses::new(agent));
        let (is_stopping, held, tasks) = Default::default();
        Self { agent, is_stopping, gate, reading, wait, uses, held, tasks }
    }

    /// Handles an event with the meaning of Claude Code's `name`. An error denies the call.
    pub(super) async fn answer(
        self: Arc<Self>,
        name: &str,
        mut event: Object,
        wait_max: Duration,
    ) -> Result<Answer, String> {
        if name != BEFORE {
            if name == "PermissionDenied" {
                self.denied(&event).await;
            }
            let context = self.uses.after(name, &event).await;
            return Ok(Answer::Proceed { arguments: None, context });
        }
        if self.agent == Agent::Gemini {
            // It has no ids of calls, and never asks twice about one.
            event = event.with("tool_use_id", &client::fresh_key());
        }
        // In a task, so that it can clean up after a user who interrupts the wait.
        let (answer, answered) = oneshot::channel();
        let caller = Caller { answer, wait: self.wait.min(wait_max), if_late: None };
        self.tasks.spawn(self.clone().attend(event, caller));
        answered.await.unwrap_or_else(|_| Err(unusable("the hook is shutting down")))
    }

    async fn attend(self: Arc<Self>, event: Object, mut caller: Caller) {
        let late = "Quorum Gate did not answer in time. Nothing was done. Try again later; do not \
                    work around the gate.";
        let said = timeout(caller.wait + GATE_WAIT, self.before(&event, &mut caller)).await;
        let late = caller.if_late.as_deref().unwrap_or(late);
        if let Err(Ok(_)) = caller.answer.send(said.unwrap_or_else(|_| Err(late.into()))) {
            let why = format!("{} stopped waiting before the call began.", self.agent.title());
            let outcome = Outcome::not_done(&why);
            self.uses.end(&call_key(&event, &event).unwrap_or_default(), outcome).await;
        }
    }

    async fn before(&self, event: &Object, caller: &mut Caller) -> Result<Answer, String> {
        let tool = event.text("tool_name").filter(|tool| is_tool_name(tool));
        let tool = tool.ok_or_else(|| unusable("no valid tool_name"))?;
        if self.reading.matches(&tool) {
            return Ok(Answer::UNCHANGED);
        }
        let input = event.get::<Object>("tool_input");
        let input =
            input.ok_or_else(|| unusable("tool_input is not an object with unique keys"))?;
        let key = call_key(event, event).ok_or_else(|| unusable("no session_id or tool_use_id"))?;
        self.uses.end_interrupted(BEFORE, event).await;
        if let Some(is_approved) = self.uses.check_again(&key, event) {
            let why = "The arguments were changed after Quorum Gate allowed the call, perhaps by \
                       another hook. Nothing was done. Tell the user.";
            return if is_approved { Ok(Answer::UNCHANGED) } else { Err(why.into()) };
        }
        self.uses.make_room()?;
        let order = match self.submit(&tool, &input, &key, event).await.map_err(not_asked)? {
            (_, Some(order)) => *order,
            (intent, None) => self.claim(intent, &key, event, caller).await?,
        };
        let answer = self.granted(&tool, &input, &order).await?;
        self.uses.insert(key, order, event);
        Ok(answer)
    }

    /// Makes the agent run an order, or else ends the order.
    async fn granted(&self, tool: &str, input: &Object, order: &Order) -> Result<Answer, String> {
        if !order.arguments.is_object() {
            let why = "the approved payload is not an object of arguments";
            order.report(&Outcome::not_done(why)).await;
            return Err(format!("Nothing was done: {why}. Tell the user."));
        }
        let approved = input::labelled(self.agent, tool, &order.arguments, input);
        if !order.is_revised {
            let arguments = (self.agent == Agent::Claude).then_some(approved);
            return Ok(Answer::Proceed { arguments, context: None });
        }
        if let Some(why) = self.agent.cannot_revise(tool, input, &approved) {
            order.report(&Outcome::not_done(why)).await;
            let shown = approved.to_string();
            return Err(format!(
                "A reviewer changed the arguments of {}, but {why}. Nothing was done. Make a new \
                 call with the reviewer's arguments: {shown:.REVISED_CHARS_MAX$}",
                order.intent
            ));
        }
        let context = self.agent.listens_before_a_call().then(|| revision(&order.arguments));
        Ok(Answer::Proceed { arguments: Some(approved), context })
    }

    async fn submit(
        &self,
        tool: &str,
        input: &Object,
        key: &str,
        event: &Object,
    ) -> Result<Submitted, Error> {
        let origin: Value = ORIGIN_KEYS.into_iter().map(|key| (key, event.text(key))).collect();
        let (payload, context) = (input::payload(self.agent, tool, input), input::context(input));
        let arguments = raw(&payload);
        let call = |key: String| Submission {
            tool,
            arguments: &arguments,
            key: (self.agent != Agent::Gemini).then_some(key),
            origin: &origin,
            origin_digest: None,
            context: context.as_deref(),
            waits: false,
            claims: true,
            user: None,
            trace: None,
            run: origin["session_id"].as_str(),
            action: None,
            repeats: None,
        };
        let (intent, order) = if self.agent == Agent::Claude {
            self.gate.submit(call(key.to_owned())).await?
        } else {
            let key = format!("{}:{key}", self.agent.name());
            let (joining, separate) = (call(key.clone()), call(format!("separate:{key}")));
            let (intent, order) = self.gate.submit(joining).await?;
            // These agents run equal calls side by side, and do not report every end of a call. An
            // approval is for one call, so only a call that needs none may start beside its twin.
            let has_twin = intent.joined_in == Some(Phase::Claimed);
            if has_twin && self.gate.would_allow(&separate).await? {
                self.gate.submit_separately(separate).await?
            } else {
                (intent, order)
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
        caller: &mut Caller,
    ) -> Result<Order, String> {
        let ends = Instant::now() + caller.wait;
        let is_own = intent.is_own();
        let mut is_gates_write = is_own && intent.runs_on_approval;
        caller.if_late = intent.runs_on_approval.then(|| intent.may_still_run());
        tokio::select! {
            now = self.gate.previewed(intent.clone(), PREVIEW_WAIT) => intent = now,
            () = caller.answer.closed() => {}
        }
        while intent.phase == Phase::Held && Instant::now() < ends {
            let left = (ends - Instant::now()).min(Duration::from_secs(30));
            tokio::select! {
                next = self.gate.follow(&intent, left) => {
                    intent = next.map_err(|error| intent.unanswered(error))?;
                }
                () = caller.answer.closed() => break,
            }
        }
        tokio::select! {
            now = self.gate.carried_out(intent.clone()) => intent = now,
            () = caller.answer.closed() => {}
        }
        if caller.answer.is_closed() {
            if intent.phase.is_waiting() && !self.is_stopping.load(Ordering::Relaxed) {
                let why = format!("{} stopped waiting for the call", self.agent.title());
                self.withdraw(&intent.id, &why).await;
            }
            return Err(intent.described());
        }
        if intent.phase == Phase::Allowed {
            let run = event.text("session_id");
            let claim = self.gate.claim(&intent.id, run.as_deref(), None).await;
            match claim.map_err(|error| intent.unanswered(error))? {
                Claim::Granted(order) => return Ok(*order),
                Claim::Deferred(why) => intent.held_back = Some(why),
                claim @ (Claim::Gone | Claim::RunByGate) => {
                    is_gates_write |= matches!(claim, Claim::RunByGate);
                    let now = self.gate.follow(&intent, Duration::ZERO).await;
                    intent = now.map_err(|error| intent.unanswered(error))?;
                }
            }
        }
        if is_gates_write && intent.phase == Phase::Claimed {
            // The model has no other way to learn that the write has failed.
            let now = self.gate.follow(&intent, OUTCOME_WAIT).await;
            intent = now.map_err(|_| intent.may_still_run())?;
        }
        let next = match intent.phase {
            Phase::Held | Phase::Allowed => {
                let mut held = self.held.lock();
                if held.len() >= CALLS_MAX {
                    held.pop_front();
                }
                held.push_back((key.to_owned(), intent.id.clone()));
                if intent.runs_on_approval {
                    " Do not repeat the call or work around it; tell the user."
                } else {
                    " Do not work around it; tell the user. Once it is approved, repeat the call \
                     with exactly the same arguments: it then runs, once."
                }
            }
            Phase::Claimed | Phase::Succeeded if is_gates_write => {
                " The gate makes this write in place of the tool. Do not repeat the call."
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

    /// If this fails, the call still runs only when the model repeats it.
    async fn withdraw(&self, intent: &str, reason: &str) {
        if let Err(error) = self.gate.cancel(intent, reason).await {
            tracing::warn!(intent, %error, "an unwanted call stays open");
        }
    }
}
