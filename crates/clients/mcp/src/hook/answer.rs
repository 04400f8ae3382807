//! What the hook answers to an event, and the form in which each agent obeys it.

use calls::json::Object;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::agent::Agent;

/// The answer to an event. `qgate hook ask` receives it in this form.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Answer {
    /// The call must not run, for this reason.
    Deny(String),
    /// The gate has no objection. The agent's own permissions still apply.
    Proceed {
        /// They replace the call's arguments.
        arguments: Option<Object>,
        /// What the model is told.
        context: Option<String>,
    },
}

impl Answer {
    pub(super) const UNCHANGED: Self = Self::Proceed { arguments: None, context: None };

    /// What an agent reads as this answer to its event of this name.
    pub(super) fn output(&self, agent: Agent, event: &str) -> Object {
        let (arguments, context) = match self {
            Self::Deny(why) => return denial(agent, why),
            Self::Proceed { arguments, context } => (arguments, context),
        };
        let mut members = Object::default();
        if let Some(arguments) = arguments {
            members = match agent {
                Agent::Claude => members.with("updatedInput", arguments),
                // Without `allow`, Codex runs the original.
                Agent::Codex => {
                    members.with("permissionDecision", "allow").with("updatedInput", arguments)
                }
                Agent::Gemini | Agent::Opencode => members.with("tool_input", arguments),
            };
        }
        if let Some(context) = context {
            members = members.with("additionalContext", context);
        }
        match agent {
            Agent::Opencode => members.with("decision", "proceed"),
            _ if members.is_empty() => members,
            _ => specific(event, members),
        }
    }
}

/// It has no other members, because Codex ignores an answer with one that it does not know.
pub(super) fn denial(agent: Agent, why: &str) -> Object {
    match agent {
        Agent::Claude | Agent::Codex => {
            let members = json!({"permissionDecision": "deny", "permissionDecisionReason": why});
            specific(super::BEFORE, Object::of(&members))
        }
        Agent::Gemini | Agent::Opencode => Object::of(&json!({"decision": "deny", "reason": why})),
    }
}

/// The reason for denying a call that the gate was not asked about.
pub(super) fn unusable(why: &str) -> String {
    format!("The Quorum Gate hook cannot check this call: {why}. Nothing was done. Tell the user.")
}

fn specific(event: &str, members: Object) -> Object {
    Object::default().with("hookSpecificOutput", &members.with("hookEventName", event))
}
