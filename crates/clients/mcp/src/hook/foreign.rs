//! Events that carry a call and arrive as Claude Code's, but are unknown or those of another agent.
//!
//! Invariant: such an event never gets the empty answer, which would let its call run unchecked.

use calls::json::Object;

use super::BEFORE;
use super::agent::Agent;
use super::answer::{self, unusable};

/// The members that show a call, besides those whose name starts with `tool`.
const CALL_MEMBERS: [&str; 6] = ["args", "arguments", "command", "edits", "input", "parameters"];

/// The answer to such an event.
pub(super) fn denial(event: &Object) -> Option<Object> {
    let name = event.text("hook_event_name")?;
    if name == BEFORE && event.has("turn_id") {
        let why = "the event has turn_id, so it is not Claude Code's. For Codex, install what \
                   `qgate hook settings --agent codex` prints";
        return Some(answer::denial(Agent::Codex, &unusable(why)));
    }
    // The call of a `PermissionRequest` has already been checked.
    let is_known = Agent::Claude.event_name(event).is_some() || name == "PermissionRequest";
    let has_call = event.keys().any(|key| key.starts_with("tool") || CALL_MEMBERS.contains(&key))
        || name.starts_with("before") && event.has("file_path");
    if is_known || !has_call {
        return None;
    }
    let why = unusable(
        "it checks calls only in Claude Code's event PreToolUse. For another agent, install what \
         `qgate hook settings` prints",
    );
    // Gemini CLI reads the first two members, and Cursor the others.
    let answer = answer::denial(Agent::Claude, &why).with("decision", "block").with("reason", &why);
    Some(answer.with("permission", "deny").with("agent_message", &why))
}
