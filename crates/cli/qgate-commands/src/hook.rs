//! `qgate hook`: the gate as a hook of coding agents.

use std::net::SocketAddr;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use mcp::{Agent, Ending, HookAccess, HookSettings, ServerUrl};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::logging;
use qgate_terminal::logging::Log;
use qgate_terminal::output;
use qgate_terminal::signals::StopSignals;

use super::mcp::{CallArgs, agent, listen, plain_name, time};

/// The longest wait for a person, in milliseconds: a day.
const WAIT_MS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// Serve a hook for Claude Code, Codex, Gemini CLI and opencode. Tool calls become intents for the
/// resource `AGENT.TOOL`.
#[derive(Debug, Args)]
#[command(
    subcommand_negates_reqs = true,
    mut_arg("keep", |keep| keep.default_value("outcome")),
    after_help = "Example: \
    qgate hook --listen 127.0.0.1:4011 --read 'Read,Glob,Grep'\n\n\
    Then give each agent the settings that `qgate hook settings` prints."
)]
pub(crate) struct HookArgs {
    /// Address to listen on, e.g. 127.0.0.1:4011
    #[arg(long, value_name = "ADDRESS", required = true)]
    listen: Option<SocketAddr>,
    /// Environment variable with the bearer token that agents must send, e.g. HOOK_TOKEN. Required
    /// unless listening on a loopback address
    #[arg(long, value_name = "VARIABLE")]
    token_env: Option<String>,
    /// Prefix of the resource names, e.g. ci. They are then `PREFIX.TOOL` for Claude Code, and
    /// `PREFIX.AGENT.TOOL` for the other agents
    #[arg(long, value_name = "PREFIX", value_parser = prefix)]
    prefix: Option<String>,
    #[command(flatten)]
    calls: CallArgs,
    /// How long a held tool call waits for a reviewer before the hook denies this attempt, e.g. 5m
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = time(0, WAIT_MS_MAX))]
    wait: Duration,
    #[command(subcommand)]
    pub(crate) command: Option<Box<HookCommand>>,
}

/// The commands for the agent's side of a hook. They need no API key.
#[derive(Debug, Subcommand)]
pub(crate) enum HookCommand {
    /// Print the settings that make a coding agent ask the hook.
    #[command(after_help = "Example: \
        qgate hook settings --agent codex --wait 5m > /etc/codex/requirements.toml")]
    Settings {
        /// Coding agent, e.g. codex
        #[arg(long, value_name = "NAME", value_parser = one_of(&Agent::ALL))]
        agent: Agent,
        #[command(flatten)]
        access: AccessArgs,
        /// The hook's --wait, which the agent's time-outs must allow for, e.g. 5m
        #[arg(long, value_name = "TIME", default_value = "0s", value_parser = time(0, WAIT_MS_MAX))]
        wait: Duration,
    },
    /// Pass a coding agent's event from standard input to the running hook, and print the answer.
    /// If anything fails, deny the call with exit code 2.
    #[command(after_help = "Example: qgate hook ask --agent codex < event.json")]
    Ask {
        /// Coding agent that sends the event, e.g. codex
        #[arg(long, value_name = "NAME", value_parser = one_of(&Agent::ALL[1..]))]
        agent: Agent,
        #[command(flatten)]
        access: AccessArgs,
        /// Time after which the call is denied, which must be shorter than the agent's time-out for
        /// hooks, e.g. 325s. The wait for a reviewer ends 25 seconds earlier
        #[arg(long, value_name = "TIME", default_value = "55s",
            value_parser = time(1_000, 2 * WAIT_MS_MAX))]
        timeout: Duration,
    },
}

#[derive(Debug, Args)]
pub(crate) struct AccessArgs {
    /// Where the hook listens, e.g. http://127.0.0.1:4011/
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:4011/", value_parser = url)]
    url: ServerUrl,
    /// Environment variable of the agent with the hook's bearer token, e.g. HOOK_TOKEN
    #[arg(long, value_name = "VARIABLE", value_parser = plain_name)]
    token_env: Option<String>,
}

impl HookCommand {
    /// Runs `qgate hook settings` or `qgate hook ask`.
    pub(crate) fn run(self) -> Outcome {
        match self {
            Self::Settings { agent, access, wait } => {
                let settings = mcp::agent_settings(&access.for_agent(agent), &program()?, wait);
                output::line(&settings.text);
                output::note(settings.advice);
                Ok(Exit::Done)
            }
            Self::Ask { agent, access, timeout } => {
                let printed = mcp::ask_hook(access.for_agent(agent), timeout);
                printed.output.as_deref().into_iter().for_each(output::line);
                printed.error.as_deref().into_iter().for_each(output::note);
                Ok(match printed.ending {
                    Ending::Answered => Exit::Done,
                    Ending::NotReported => Exit::Refused,
                    Ending::Denied => Exit::Usage,
                })
            }
        }
    }
}

impl AccessArgs {
    fn for_agent(self, agent: Agent) -> HookAccess {
        HookAccess { agent, url: self.url, token_env: self.token_env }
    }
}

/// Runs `qgate hook`.
pub(crate) async fn serve(global: &Global, args: HookArgs) -> Outcome {
    let address = args.listen.expect("--listen is required without a subcommand");
    let settings = HookSettings {
        client: agent(global)?,
        prefix: args.prefix,
        reading: args.calls.read.into_iter().collect(),
        expires_in: args.calls.expires_in,
        keep: args.calls.keep,
        wait: args.wait,
    };
    logging::start(&Log::default())?;
    let stop = StopSignals::new()?.received();
    let listener = listen(address, args.token_env.as_deref(), "/").await?;
    mcp::serve_hook(settings, listener, stop).await;
    Ok(Exit::Done)
}

/// The absolute path of this program.
fn program() -> Result<String, Failure> {
    let path = std::env::current_exe().ok().and_then(|path| path.to_str().map(str::to_owned));
    path.filter(|path| !path.contains(char::is_control)).ok_or_else(|| {
        Failure::refused("the path of this program is unknown, or is not plain text")
            .next("install qgate in a directory such as /usr/local/bin, and run it from there")
    })
}

fn one_of(agents: &[Agent]) -> impl TypedValueParser<Value = Agent> + use<> {
    let names = PossibleValuesParser::new(agents.iter().map(|agent| agent.name()));
    names.try_map(|name| Agent::from_name(&name).ok_or("no such agent"))
}

fn url(text: &str) -> Result<ServerUrl, &'static str> {
    text.parse().map_err(|_| "write it like http://127.0.0.1:4011/, without credentials")
}

fn prefix(text: &str) -> Result<String, &'static str> {
    let why = "use letters, digits, _ and -, in parts that dots separate";
    text.split('.').all(mcp::is_plain_name).then(|| text.to_owned()).ok_or(why)
}
