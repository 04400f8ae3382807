//! The settings that make an agent ask the hook, and fail closed as far as it can.
//!
//! Invariant: an agent waits longer than the hook and `qgate hook ask` take to deny a call.

use std::fmt::Write as _;
use std::time::Duration;

use serde_json::{Map, Value, json};

use super::BEFORE;
use super::agent::{Agent, EventName};
use super::ask::{ANSWER_WAIT, HookAccess};

/// How much longer an agent waits than `qgate hook ask`.
const START_WAIT: Duration = Duration::from_secs(5);
/// Codex allows no more for its events `SessionEnd` and `Interrupt`.
const CODEX_EXIT_WAIT: Duration = Duration::from_secs(3);
const PLUGIN: &str = include_str!("opencode.js");

/// A file of settings.
#[derive(Debug)]
pub struct AgentSettings {
    /// Its content.
    pub text: String,
    /// Where an administrator installs it.
    pub advice: &'static str,
}

/// The settings of an agent that runs `program` as `qgate`, for a hook with this `--wait`.
#[must_use]
pub fn agent_settings(access: &HookAccess, program: &str, wait: Duration) -> AgentSettings {
    let writer = Writer { access, program, wait };
    let (text, advice) = match access.agent {
        Agent::Claude => (writer.claude(), "Save this as /etc/claude-code/managed-settings.json."),
        Agent::Codex => (writer.codex(), "Save this as /etc/codex/requirements.toml."),
        Agent::Gemini => (writer.gemini(), "Save this as /etc/gemini-cli/settings.json."),
        Agent::Opencode => (
            writer.opencode(),
            "Save this as /etc/opencode/quorum-gate.js, and add \
             \"file:///etc/opencode/quorum-gate.js\" to the list `plugin` in \
             /etc/opencode/opencode.json.",
        ),
    };
    AgentSettings { text, advice }
}

struct Writer<'w> {
    access: &'w HookAccess,
    program: &'w str,
    wait: Duration,
}

impl Writer<'_> {
    fn claude(&self) -> String {
        let hooks = self.hooks(|event| {
            let mut hook = json!({"type": "http", "url": self.access.url.url.to_string()});
            if event.meaning == BEFORE {
                hook["timeout"] = self.agent_timeout(event).as_secs().into();
                hook["onFailure"] = "block".into();
            }
            if let Some(variable) = &self.access.token_env {
                hook["headers"] = json!({"Authorization": format!("Bearer ${variable}")});
                hook["allowedEnvVars"] = json!([variable]);
            }
            hook
        });
        format!("{:#}", json!({"allowManagedHooksOnly": true, "hooks": hooks}))
    }

    fn codex(&self) -> String {
        let mut text = "allow_managed_hooks_only = true\n\n[features]\nhooks = true".to_owned();
        for event in Agent::Codex.events() {
            // A string of JSON is also one of TOML.
            let (name, command) = (event.own, Value::from(self.shell_line(&event)));
            let is_exit = matches!(name, "SessionEnd" | "Interrupt");
            let timeout = if is_exit { CODEX_EXIT_WAIT } else { self.agent_timeout(&event) };
            _ = write!(
                text,
                "\n\n[[hooks.{name}]]\n[[hooks.{name}.hooks]]\ntype = \"command\"\n\
                 command = {command}\ntimeout = {}",
                timeout.as_secs()
            );
            if event.meaning == BEFORE {
                text.push_str("\nonFailure = \"block\"");
            }
        }
        text
    }

    fn gemini(&self) -> String {
        let hooks = self.hooks(|event| {
            json!({
                "name": "quorum-gate",
                "type": "command",
                "command": self.shell_line(event),
                "timeout": self.agent_timeout(event).as_secs() * 1_000,
            })
        });
        format!("{:#}", json!({"hooksConfig": {"enabled": true}, "hooks": hooks}))
    }

    fn opencode(&self) -> String {
        let command = |event: EventName| {
            let timeout = self.agent_timeout(&event).as_secs() * 1_000;
            (event.own.to_owned(), json!({"words": self.words(&event), "timeout": timeout}))
        };
        let lines = Agent::Opencode.events().map(command);
        let lines = lines.map(|(name, command)| format!("  \"{name}\": {command},\n"));
        let commands = format!("const COMMANDS = {{\n{}}};", lines.collect::<String>());
        PLUGIN.trim_end().replacen("const COMMANDS = {};", &commands, 1)
    }

    /// The member `hooks` of Claude Code and of Gemini CLI.
    fn hooks(&self, hook: impl Fn(&EventName) -> Value) -> Map<String, Value> {
        let entry = |event: EventName| (event.own.to_owned(), json!([{"hooks": [hook(&event)]}]));
        self.access.agent.events().map(entry).collect()
    }

    fn shell_line(&self, event: &EventName) -> String {
        let words: Vec<String> = self.words(event).iter().map(|word| quoted(word)).collect();
        let on_failure = match self.access.agent {
            // Exit code 2 would hide a result, or keep the agent from stopping.
            _ if event.meaning != BEFORE => " || true",
            // Gemini CLI has no `onFailure`, and runs the tool if its hook is killed.
            Agent::Gemini => " || { echo 'Quorum Gate did not allow the call.' >&2; exit 2; }",
            _ => "",
        };
        words.join(" ") + on_failure
    }

    fn words(&self, event: &EventName) -> Vec<String> {
        let HookAccess { agent, url, token_env } = self.access;
        let (url, timeout) = (url.url.to_string(), format!("{}s", self.timeout(event).as_secs()));
        let mut words = vec![self.program, "hook", "ask", "--agent", agent.name()];
        words.extend(["--url", &url, "--timeout", &timeout]);
        words.extend(token_env.iter().flat_map(|variable| ["--token-env", variable]));
        words.into_iter().map(str::to_owned).collect()
    }

    /// That of `qgate hook ask`.
    fn timeout(&self, event: &EventName) -> Duration {
        if event.meaning == BEFORE { self.wait + ANSWER_WAIT } else { ANSWER_WAIT }
    }

    fn agent_timeout(&self, event: &EventName) -> Duration {
        self.timeout(event) + START_WAIT
    }
}

/// One word for a shell. No name follows a `$`, because Gemini CLI would replace it in quotes too.
fn quoted(word: &str) -> String {
    if word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/:._-".contains(&byte)) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''").replace('$', "$''"))
}
