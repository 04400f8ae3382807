//! Events that carry a call, but that the hook does not know, such as those of other coding agents.
//!
//! Invariant: such an event never gets the empty answer, which would let its call run unchecked.

use calls::json::Object;
use serde_json::Value;

use super::{deny, unusable};

/// The events that the hook handles, and `PermissionRequest`, whose call it has already checked.
#[rustfmt::skip]
const KNOWN_EVENTS: [&str; 10] = [
    "PermissionDenied", "PermissionRequest", "PostToolBatch", "PostToolUse", "PostToolUseFailure",
    "PreToolUse", "SessionEnd", "Stop", "SubagentStop", "UserPromptSubmit",
];

/// The members that show a call, besides those whose name starts with `tool`.
const CALL_MEMBERS: [&str; 6] = ["args", "arguments", "command", "edits", "input", "parameters"];

/// The answer to an unknown event that carries a call.
pub(super) fn denial(event: &Object) -> Option<Value> {
    let name = event.text("hook_event_name")?;
    let has_call = event.keys().any(|key| key.starts_with("tool") || CALL_MEMBERS.contains(&key))
        || name.starts_with("before") && event.has("file_path");
    if KNOWN_EVENTS.contains(&name.as_str()) || !has_call {
        return None;
    }
    let why = unusable("it checks calls only in Claude Code's event PreToolUse");
    let mut answer = deny(&why);
    // Gemini CLI reads the first two members, and Cursor the others.
    answer["decision"] = "block".into();
    answer["reason"] = why.as_str().into();
    answer["permission"] = "deny".into();
    answer["agent_message"] = why.into();
    Some(answer)
}
