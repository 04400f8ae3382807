//! The input of a tool: which part of it is the call, and whether two inputs are the same call.
//!
//! Invariant: only the description of one of an agent's own tools is a label. For any other tool,
//! such as one that creates a ticket, `description` is data.

use std::path::{Component, Path, PathBuf};

use calls::json::{Object, Raw, raw};
use serde_json::{Value, json};

use super::agent::Agent;
use crate::limits::REASON_CHARS_MAX;

pub(super) const LABEL: &str = "description";
/// Members that Claude Code makes absolute.
const PATHS: [&str; 2] = ["file_path", "notebook_path"];

/// What is submitted and approved: the input without its label.
pub(super) fn payload(agent: Agent, tool: &str, input: &Object) -> Object {
    if agent.has_label(tool) { input.clone().without(LABEL) } else { input.clone() }
}

/// The model's description of a call, as the reason in its context.
pub(super) fn context(input: &Object) -> Option<Raw> {
    let reason: String = input.text(LABEL)?.chars().take(REASON_CHARS_MAX).collect();
    (!reason.is_empty()).then(|| raw(&json!({ "reason": reason })))
}

/// The approved arguments with the label of this input, which some tools require.
pub(super) fn labelled(agent: Agent, tool: &str, approved: &Value, input: &Object) -> Object {
    let approved = Object::of(approved);
    match input.raw(LABEL).filter(|_| agent.has_label(tool) && !approved.has(LABEL)) {
        Some(label) => approved.with(LABEL, label),
        None => approved,
    }
}

/// Whether an input is the approved one, apart from what the agent itself fills in.
pub(super) fn is_approved(
    agent: Agent,
    tool: &str,
    approved: &Value,
    input: &Value,
    directory: &str,
) -> bool {
    let (Some(approved), Some(input)) = (approved.as_object(), input.as_object()) else {
        return false;
    };
    approved.keys().chain(input.keys()).all(|name| {
        match (tool, name.as_str(), approved.get(name), input.get(name)) {
            (_, LABEL, ..) if agent.has_label(tool) => true,
            (_, _, one, other) if agent != Agent::Claude => one == other,
            // The user supplies these at Claude Code's own prompt.
            ("AskUserQuestion", "answers" | "annotations", ..) | ("ExitPlanMode", ..) => true,
            ("Edit", "replace_all", None, Some(Value::Bool(false))) => true,
            (_, name, Some(Value::String(one)), Some(Value::String(other)))
                if PATHS.contains(&name) && !tool.starts_with("mcp__") =>
            {
                absolute(directory, one) == absolute(directory, other)
            }
            (_, _, one, other) => one == other,
        }
    })
}

fn absolute(directory: &str, path: &str) -> PathBuf {
    let in_home = path.strip_prefix("~/").and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    let mut absolute = PathBuf::new();
    for part in in_home.unwrap_or_else(|| Path::new(directory).join(path)).components() {
        match part {
            Component::ParentDir => _ = absolute.pop(),
            part => absolute.push(part),
        }
    }
    absolute
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn only_what_claude_code_fills_in_may_differ() {
        let cases = [
            ("Bash",   json!({"command": "a"}),      json!({"command": "a", LABEL: "b"}),   true),
            ("Bash",   json!({"command": "a"}),      json!({"command": "a "}),              false),
            ("Bash",   json!({"command": "a"}),      json!({"command": "a", "timeout": 1}), false),
            ("Bash",   json!({"command": "a"}),      json!({}),                             false),
            ("mcp__t", json!({LABEL: "a"}),          json!({LABEL: "b"}),                   false),
            ("Write",  json!({"file_path": "../a"}), json!({"file_path": "/srv/./a"}),      true),
            ("Write",  json!({"file_path": "a"}),    json!({"file_path": "/a"}),            false),
            ("Edit",   json!({}),                    json!({"replace_all": false}),         true),
            ("Edit",   json!({}),                    json!({"replace_all": true}),          false),
        ];
        for (tool, approved, input, expected) in cases {
            let found = is_approved(Agent::Claude, tool, &approved, &input, "/srv/shop");
            assert_eq!(found, expected, "{input}");
        }
    }
}
