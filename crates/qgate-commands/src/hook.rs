//! `qgate hook`: the gate as an HTTP hook of Claude Code.

use std::net::SocketAddr;
use std::time::Duration;

use clap::Args;
use mcp::HookSettings;
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::logging;
use qgate_terminal::logging::Log;
use qgate_terminal::signals::StopSignals;

use super::mcp::{CallArgs, agent, listen, time};

/// The longest wait for a person, in milliseconds: a day.
const WAIT_MS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// Serve a hook for Claude Code. Tool calls become intents for the resource `PREFIX.TOOL`.
#[derive(Debug, Args)]
#[command(after_help = "Example: \
    qgate hook --listen 127.0.0.1:4011 --read 'Read,Glob,Grep' --keep outcome\n\n\
    In Claude Code, add this server as an http hook for PreToolUse, with \"onFailure\":\n\
    \"block\" and a timeout 30 seconds longer than --wait. Also add it for PostToolUse,\n\
    PostToolUseFailure, PermissionDenied, PostToolBatch, UserPromptSubmit, Stop, SubagentStop\n\
    and SessionEnd.")]
pub(crate) struct HookArgs {
    /// Address to listen on, e.g. 127.0.0.1:4011
    #[arg(long, value_name = "ADDRESS")]
    listen: SocketAddr,
    /// Environment variable with the bearer token that Claude Code must send, e.g. HOOK_TOKEN.
    /// Required unless listening on a loopback address
    #[arg(long, value_name = "VARIABLE")]
    token_env: Option<String>,
    /// Prefix of the resource names, which have the form `PREFIX.TOOL`, e.g. claude.ci
    #[arg(long, value_name = "PREFIX", default_value = "claude", value_parser = prefix)]
    prefix: String,
    #[command(flatten)]
    calls: CallArgs,
    /// How long a held tool call waits for a reviewer before the hook denies this attempt, e.g. 5m
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = time(0, WAIT_MS_MAX))]
    wait: Duration,
}

/// Runs `qgate hook`.
pub(crate) async fn run(global: &Global, args: HookArgs) -> Outcome {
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
    let listener = listen(args.listen, args.token_env.as_deref(), "/").await?;
    mcp::serve_hook(settings, listener, stop).await;
    Ok(Exit::Done)
}

fn prefix(text: &str) -> Result<String, &'static str> {
    let why = "use letters, digits, _ and -, in parts that dots separate";
    text.split('.').all(mcp::is_plain_name).then(|| text.to_owned()).ok_or(why)
}
