//! The coding agents that the hook serves, and how their events and their calls differ.
//!
//! The hook works with Claude Code's names of events. Invariant: an agent other than Claude Code
//! is named by the request, and never guessed from its event.

use calls::json::Object;

use super::BEFORE;

/// A coding agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Agent {
    /// Claude Code, which posts its events itself. The others run `qgate hook ask`.
    Claude,
    /// OpenAI's Codex.
    Codex,
    /// Google's Gemini CLI.
    Gemini,
    /// opencode, through the plugin of `qgate hook settings`.
    Opencode,
}

/// An event that the hook handles.
pub(super) struct EventName {
    /// As its agent spells it.
    pub(super) own: &'static str,
    /// The event of Claude Code that has the same meaning.
    pub(super) meaning: &'static str,
}

impl Agent {
    /// Every agent, starting with Claude Code.
    pub const ALL: [Self; 4] = [Self::Claude, Self::Codex, Self::Gemini, Self::Opencode];

    /// Its name on the command line and in resources.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Claude => "claude",
            Self::Codex => "codex",
            Self::Gemini => "gemini",
            Self::Opencode => "opencode",
        }
    }

    /// The agent with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|agent| agent.name() == name)
    }

    /// Its name in a sentence.
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Claude => "Claude Code",
            Self::Codex => "Codex",
            Self::Gemini => "Gemini CLI",
            Self::Opencode => "opencode",
        }
    }

    /// The start of its resources, given the hook's `--prefix`.
    pub(super) fn prefix(self, given: Option<&str>) -> String {
        match given {
            None => self.name().to_owned(),
            Some(given) if self == Self::Claude => given.to_owned(),
            Some(given) => format!("{given}.{}", self.name()),
        }
    }

    /// The events that its settings send to the hook.
    #[rustfmt::skip]
    pub(super) fn events(self) -> impl Iterator<Item = EventName> {
        let (equal, renamed): (&[&str], &[(&str, &str)]) = match self {
            Self::Claude => (&[
                BEFORE, "PostToolUse", "PostToolUseFailure", "PermissionDenied", "PostToolBatch",
                "UserPromptSubmit", "Stop", "SubagentStop", "SessionEnd",
            ], &[]),
            Self::Codex => (
                &[BEFORE, "PostToolUse", "UserPromptSubmit", "Stop", "SubagentStop", "SessionEnd"],
                &[("Interrupt", "Stop")],
            ),
            Self::Gemini => (&[], &[
                ("BeforeTool", BEFORE), ("AfterTool", "PostToolUse"),
                ("BeforeAgent", "UserPromptSubmit"), ("AfterAgent", "Stop"),
                ("SessionEnd", "SessionEnd"),
            ]),
            Self::Opencode => (&[], &[
                ("tool.execute.before", BEFORE), ("tool.execute.after", "PostToolUse"),
                ("tool.execute.error", "PostToolUseFailure"), ("session.idle", "Stop"),
            ]),
        };
        let all = equal.iter().map(|name| (*name, *name)).chain(renamed.iter().copied());
        all.map(|(own, meaning)| EventName { own, meaning })
    }

    /// The name of an event, if it is one of [`Agent::events`].
    pub(super) fn event_name(self, event: &Object) -> Option<EventName> {
        self.events().find(|name| event.is("hook_event_name", name.own))
    }

    /// Whether the tool's `description` only tells people what a call is for.
    pub(super) fn has_label(self, tool: &str) -> bool {
        match self {
            Self::Claude => matches!(tool, "Bash" | "PowerShell" | "Monitor" | "Agent" | "Task"),
            Self::Codex => false,
            Self::Gemini => tool == "run_shell_command",
            Self::Opencode => matches!(tool, "bash" | "task"),
        }
    }

    /// Whether an answer before a call can tell the model something without denying the call.
    pub(super) fn listens_before_a_call(self) -> bool {
        matches!(self, Self::Claude | Self::Codex)
    }

    /// Why it might not run a call with exactly the revised arguments.
    pub(super) fn cannot_revise(
        self,
        tool: &str,
        asked: &Object,
        revised: &Object,
    ) -> Option<&'static str> {
        match self {
            Self::Codex if matches!(tool, "Bash" | "apply_patch") => {
                let is_command =
                    revised.keys().eq(["command"]) && revised.text("command").is_some();
                (!is_command).then_some("Codex takes only the text `command` from a revision")
            }
            // Its manual says that it merges the revised arguments into the model's.
            Self::Gemini => {
                let is_removed = |name: &str| revised.keys().all(|kept| kept != name);
                asked.keys().any(is_removed).then_some("Gemini CLI may keep a removed argument")
            }
            _ => None,
        }
    }
}
