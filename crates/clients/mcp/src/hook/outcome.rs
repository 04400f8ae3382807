//! The outcome that an agent reports when a tool has returned.
//!
//! Invariant: a call succeeds only if its agent says so, and never because of what it printed.

use calls::json::Object;
use calls::{Effect, Outcome};

use super::agent::Agent;

const IN_BACKGROUND: &str =
    "The call continues in the background, and its outcome is not reported.";
const INTERRUPTED: &str = "The call was interrupted.";
const NOT_REPORTED: &str = "The call has run, but the agent does not report whether it succeeded.";
const FAILED: &str = "The tool reported a failure.";

/// The outcome that the event after a call shows.
pub(super) fn completed(agent: Agent, tool: &str, event: &Object) -> Outcome {
    // Each of these says why the call is not a known success.
    let doubt = match agent {
        Agent::Claude => claude(event),
        Agent::Codex => codex(tool, event),
        Agent::Gemini => gemini(tool, &event.object("tool_response")),
        Agent::Opencode => opencode(tool, &event.object("tool_response")),
    };
    let done = || Outcome { effect: Effect::Done, result: Object::default() };
    let outcome = doubt.map_or_else(done, Outcome::unconfirmed);
    Outcome { result: outcome.result.with("value", &event.raw("tool_response")), ..outcome }
}

fn claude(event: &Object) -> Option<&'static str> {
    let response = event.object("tool_response");
    let is_in_background = event.object("tool_input").get("run_in_background") == Some(true)
        || event.is("tool_name", "Monitor")
        // Claude Code also moves a command there when it times out, or when the user asks.
        || response.has("backgroundTaskId")
        || matches!(response.text("status").as_deref(), Some("async_launched" | "remote_launched"));
    if is_in_background {
        return Some(IN_BACKGROUND);
    }
    (response.get("interrupted") == Some(true)).then_some(INTERRUPTED)
}

fn codex(tool: &str, event: &Object) -> Option<&'static str> {
    let response = event.object("tool_response");
    if tool.starts_with("mcp__") && response.has("content") {
        return (response.get("isError") == Some(true)).then_some(FAILED);
    }
    // The response to a shell command is only its output, which can start like this too.
    let has_code_zero = |text: String| text.starts_with("Exit code: 0\n");
    let is_applied =
        tool == "apply_patch" && event.text("tool_response").is_some_and(has_code_zero);
    (!is_applied).then_some(NOT_REPORTED)
}

fn gemini(tool: &str, response: &Object) -> Option<&'static str> {
    if response.has("error") {
        return Some(FAILED);
    }
    // A command that fails has no `error`, and the text for the model may be a summary.
    (tool == "run_shell_command" || !response.has("llmContent")).then_some(NOT_REPORTED)
}

fn opencode(tool: &str, response: &Object) -> Option<&'static str> {
    let metadata = response.object("metadata");
    match metadata.get::<i64>("exit") {
        _ if response.get("isError") == Some(true) => Some(FAILED),
        _ if metadata.get("background") == Some(true) => Some(IN_BACKGROUND),
        Some(code) => (code != 0).then_some(FAILED),
        None => (tool == "bash" || response.is_empty()).then_some(NOT_REPORTED),
    }
}
