//! `qgate mcp`: the gate in front of an MCP server.
//!
//! Invariant: secrets come from the environment or a file, never from the command line.

mod oauth;

use std::ffi::OsString;
use std::net::SocketAddr;
use std::time::Duration;

use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser};
use clap::{ArgGroup, Args};
use client::Client;
use mcp::{ChildCommand, Keep, Listener, Patterns, ProxySettings, RunOn, Server, ServerUrl};
use oauth::{UpstreamArgs, UserArgs};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::logging;
use qgate_terminal::logging::Log;
use qgate_terminal::output::note;
use qgate_terminal::signals::StopSignals;
use qgate_terminal::trace_export::TraceExport;
use types::limits::{EXPIRES_IN_MS_MAX, LEASE_MS_MIN, ORDER_MS};

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::commands::mcp";

/// Run a proxy for an MCP server. Tool calls become intents for the resource `mcp.NAME.TOOL`.
#[derive(Debug, Args)]
#[command(
    group(ArgGroup::new("server").required(true).args(["upstream", "command"])),
    after_help = "Examples:\n  \
    qgate mcp --name files --read 'read_*,list_*' -- \
    npx @modelcontextprotocol/server-filesystem /data\n  \
    qgate mcp --name crm --listen 127.0.0.1:4010 --upstream https://crm.example/mcp"
)]
pub(crate) struct McpArgs {
    /// Name of the MCP server in resource names (`mcp.NAME.TOOL`), e.g. files. Use the same name
    /// for all its proxies
    #[arg(long, value_name = "NAME", value_parser = plain_name)]
    name: String,
    /// Label for the system and account that the MCP server writes to, e.g. production. Proxies
    /// with the same name and scope recognise and run each other's calls. The default is derived
    /// from the server's start command and environment variables, or from its URL
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    scope: Option<String>,
    /// Run by which the calls can be found and undone, e.g. ticket-4711. The default is a new run
    /// for each client session
    #[arg(long, env = "QGATE_RUN", value_name = "TEXT")]
    run: Option<String>,
    #[command(flatten)]
    calls: CallArgs,
    /// Whether a held tool call runs as soon as it is approved, or only when the agent then repeats
    /// it, e.g. repeat
    #[arg(long, value_name = "EVENT", default_value = "approval",
        value_parser = choice([("approval", RunOn::Approval), ("repeat", RunOn::Repeat)]))]
    run_on: RunOn,
    /// Descriptive tool arguments to ignore when checking whether a call repeats an earlier call,
    /// e.g. explanation
    #[arg(long, value_name = "ARGUMENT,...")]
    label: Vec<Patterns>,
    /// Tools that change nothing when they return an error, e.g. 'move_file,create_*'. For other
    /// tools, the gate records that a failed call may have changed something
    #[arg(long, value_name = "TOOL,...")]
    atomic: Vec<Patterns>,
    /// Name of the extra tool that the proxy offers for fetching the results of held tool calls,
    /// e.g. files_result
    #[arg(long, value_name = "NAME", default_value = "gate_result", value_parser = plain_name)]
    result_tool: String,
    /// Time after which a running call is marked as in doubt if the proxy dies, from `5s` to `15m`,
    /// e.g. 30s
    #[arg(long, value_name = "TIME", default_value = "60s",
        value_parser = time(LEASE_MS_MIN, ORDER_MS))]
    lease: Duration,
    /// Serve Streamable HTTP at `/mcp` on this address, instead of using standard input and output,
    /// e.g. 127.0.0.1:4010
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// Environment variable with the bearer token that clients must send, e.g. MCP_TOKEN. Required
    /// unless listening on a loopback address or using --oauth-issuer
    #[arg(long, value_name = "VARIABLE", requires = "listen")]
    token_env: Option<String>,
    /// The MCP server's Streamable HTTP endpoint, e.g. https://crm.example/mcp
    #[arg(long, value_name = "URL")]
    upstream: Option<ServerUrl>,
    /// Environment variable with the bearer token to send to the MCP server, e.g. CRM_TOKEN
    #[arg(long, value_name = "VARIABLE", conflicts_with = "command")]
    upstream_token_env: Option<String>,
    /// Header to send to the MCP server, and the environment variable that contains its value
    /// (repeatable), e.g. X-Api-Key=CRM_KEY
    #[arg(long, value_name = "HEADER=VARIABLE", conflicts_with = "command")]
    upstream_header_env: Vec<String>,
    /// Command that starts the MCP server, given after `--`, e.g. npx
    /// @modelcontextprotocol/server-filesystem /data
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
    #[command(flatten)]
    users: UserArgs,
    #[command(flatten)]
    upstream_oauth: UpstreamArgs,
}

/// What the proxy and the hook have in common.
#[derive(Debug, Args)]
pub(super) struct CallArgs {
    /// Read-only tools, whose calls bypass the gate, e.g. 'read_*,list_*'. All other tools are
    /// treated as writes
    #[arg(long, value_name = "TOOL,...")]
    pub(super) read: Vec<Patterns>,
    /// How long reviewers have to approve or reject a held tool call, up to 30 days, e.g. 4h
    #[arg(long, value_name = "TIME", default_value = "3d",
        value_parser = time(1_000, EXPIRES_IN_MS_MAX))]
    pub(super) expires_in: Duration,
    /// Whether the gate stores what a tool returned, or only whether it succeeded, e.g. outcome
    #[arg(long, value_name = "WHAT", default_value = "result",
        value_parser = choice([("result", Keep::Result), ("outcome", Keep::Outcome)]))]
    pub(super) keep: Keep,
}

/// Runs `qgate mcp`.
pub(crate) async fn run(global: &Global, args: McpArgs) -> Outcome {
    let mut server = server(&args)?;
    let (users, credentials) = (args.users.settings(), args.upstream_oauth.settings(&args.users)?);
    logging::start(&Log::default())?;
    if let (Server::Url(url), Some(credentials)) = (&mut server, credentials) {
        *url = url.clone().with_oauth(credentials).await.map_err(refused)?;
    }
    if args.upstream_oauth.upstream_sign_in {
        note("signed in; the tokens are stored");
        return Ok(Exit::Done);
    }
    let settings = ProxySettings {
        client: agent(global)?,
        name: args.name,
        scope: args.scope,
        run: args.run.filter(|run| !run.is_empty()),
        key: global.connection()?.values.key.clone().unwrap_or_default(),
        labels: args.label.into_iter().collect(),
        run_on: args.run_on,
        keep: args.calls.keep,
        reading: args.calls.read.into_iter().collect(),
        atomic: args.atomic.into_iter().collect(),
        result_tool: args.result_tool,
        expires_in: args.calls.expires_in,
        lease: args.lease,
    };
    if users.is_some() {
        oauth::check_agent(&settings.client).await?;
    }
    let _traces = TraceExport::start("qgate-mcp", None)
        .inspect_err(|warning| tracing::warn!(target: LOG_TARGET, "{warning}"));
    let stop = StopSignals::new()?.received();
    let served = match args.listen {
        Some(address) => {
            let listener = match users {
                Some(users) => announced(Listener::bind_for_users(address, users).await, "/mcp")?,
                None => listen(address, args.token_env.as_deref(), "/mcp").await?,
            };
            mcp::serve_http(settings, server, listener, stop).await
        }
        None => mcp::serve_stdio(settings, server, stop).await,
    };
    served.map_err(refused)?;
    Ok(Exit::Done)
}

/// A client with a key: without one, every call would be refused.
pub(super) fn agent(global: &Global) -> Result<Client, Failure> {
    let client = global.client()?;
    if !client.has_key() {
        return Err(Failure::usage("there is no API key to submit calls with")
            .next("set QGATE_API_KEY to an agent's key, or name its context with --context"));
    }
    Ok(client)
}

/// Binds the address, and says so.
pub(super) async fn listen(
    address: SocketAddr,
    token_env: Option<&str>,
    path: &str,
) -> Result<Listener, Failure> {
    announced(Listener::bind(address, token_env.map(secret).transpose()?).await, path)
}

fn announced(listener: Result<Listener, mcp::Error>, path: &str) -> Result<Listener, Failure> {
    let listener = listener.map_err(|error| Failure::usage(error.what).next(error.next))?;
    note(&format!("listening on http://{}{path}", listener.address()));
    Ok(listener)
}

fn refused(error: mcp::Error) -> Failure {
    Failure::refused(error.what).next(error.next)
}

/// A parser of times like `30s`, `4h` or `3d` within these bounds.
pub(super) fn time(
    least_ms: u64,
    most_ms: u64,
) -> impl Fn(&str) -> Result<Duration, String> + Clone + Send + Sync + 'static {
    const UNITS: [(char, u64); 4] =
        [('d', 86_400_000), ('h', 3_600_000), ('m', 60_000), ('s', 1_000)];
    let shown = |ms: u64| {
        let unit = UNITS.iter().find(|(_, size)| ms >= *size).unwrap_or(&UNITS[3]);
        format!("{}{}", ms / unit.1, unit.0)
    };
    move |text| {
        let ms = yaml_reader::duration::parse_seconds(text).map(|seconds| seconds * 1_000);
        let ms = ms.filter(|ms| (least_ms..=most_ms).contains(ms));
        let bounds = || format!("write a time from {} to {}", shown(least_ms), shown(most_ms));
        ms.map(Duration::from_millis).ok_or_else(bounds)
    }
}

/// A parser of two words, each with its meaning.
fn choice<T: Copy + Send + Sync + 'static>(
    [first, second]: [(&'static str, T); 2],
) -> impl TypedValueParser<Value = T> {
    let meaning = move |word: String| if word == first.0 { first.1 } else { second.1 };
    PossibleValuesParser::new([first.0, second.0]).map(meaning)
}

fn server(args: &McpArgs) -> Result<Server, Failure> {
    let Some(mut url) = args.upstream.clone() else {
        let mut words = args.command.iter().cloned();
        return Ok(Server::Command(ChildCommand {
            program: words.next().unwrap_or_default(),
            arguments: words.collect(),
            hidden: args.token_env.iter().cloned().collect(),
        }));
    };
    if let Some(variable) = &args.upstream_token_env {
        let value = format!("Bearer {}", secret(variable)?);
        url = url.with_header("Authorization", &value).map_err(Failure::usage)?;
    }
    for pair in &args.upstream_header_env {
        let wrong = || Failure::usage("--upstream-header-env takes HEADER=VARIABLE");
        let (header, variable) = pair.split_once('=').ok_or_else(wrong)?;
        url = url.with_header(header, &secret(variable)?).map_err(Failure::usage)?;
    }
    Ok(Server::Url(url))
}

fn secret(variable: &str) -> Result<String, Failure> {
    let value = std::env::var(variable).unwrap_or_default();
    if value.trim().is_empty() {
        return Err(Failure::usage(format!("the environment variable {variable} is not set"))
            .next("set it to the secret; the option takes the variable's name"));
    }
    Ok(value.trim().to_owned())
}

/// A parser of names that are one part of a resource.
pub(crate) fn plain_name(text: &str) -> Result<String, &'static str> {
    let why = "use 1 to 64 letters, digits, _ and -";
    mcp::is_plain_name(text).then(|| text.to_owned()).ok_or(why)
}
