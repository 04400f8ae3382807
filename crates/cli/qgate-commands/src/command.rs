//! The list of the client commands, and the function that runs each.

use clap::{ArgMatches, FromArgMatches, Subcommand};
use futures::future::LocalBoxFuture;
use qgate_terminal::failure::Outcome;
use qgate_terminal::global::{Caller, Global};
use qgate_terminal::recovery::Recovery;
use qgate_terminal::runtime::block_on;

use crate::people::{accounts, grants, groups, queue};
use crate::{
    agent, apply, audit, bench, budget, channel, cluster, completion, context, destination, doctor,
    execution, freeze, health, hook, http_proxy, intent, legal_hold, mcp, namespace, policy, quota,
    sink, undo, verify, whoami,
};

/// A parsed client command. Its options stay private to this crate.
#[derive(Debug)]
pub struct ClientCommand(Command);

/// What the client commands need from the binary that they are part of.
#[derive(Debug, Clone, Copy)]
pub struct Program {
    /// The whole command line, for shell completion.
    pub definition: fn() -> clap::Command,
    /// The subcommands of `cluster` that open a node's data.
    pub recovery: Recovery,
}

#[derive(Debug, Subcommand)]
enum Command {
    Health(health::HealthArgs),
    /// Show the name and role that belong to your API key, and the gate that you are connected to.
    #[command(after_help = "Example: qgate whoami --context production")]
    Whoami,
    /// Save connection settings as named contexts, and switch between them.
    #[command(subcommand, after_help = "Example: qgate context use production")]
    Context(context::ContextCommand),
    Completion(completion::CompletionArgs),
    Apply(apply::ApplyArgs),
    /// Check, apply, read and simulate policies.
    #[command(
        subcommand,
        after_help = "Example: qgate policy lint policies && qgate policy apply policies"
    )]
    Policy(policy::PolicyCommand),
    /// Configure destinations, which define how allowed intents are executed.
    #[command(
        subcommand,
        after_help = "Example: qgate destination put leads.outbound_call phone.yaml"
    )]
    Destination(destination::DestinationCommand),
    /// Configure channels, which send notifications about intents.
    #[command(subcommand, after_help = "Example: qgate channel put ops ops.yaml")]
    Channel(channel::ChannelCommand),
    /// Configure sinks, which receive the audit log as it grows, and show their progress.
    #[command(subcommand, after_help = "Example: qgate sink put siem siem.yaml")]
    Sink(sink::SinkCommand),
    /// Submit, read, approve and reject intents. An intent is an agent's request to make one write.
    #[command(subcommand, after_help = "Example: qgate intent list --status held")]
    Intent(intent::IntentCommand),
    /// Review held intents in groups of similar ones, called kinds, and approve or reject many at
    /// once.
    #[command(subcommand, after_help = "Example: qgate queue list")]
    Queue(queue::QueueCommand),
    /// Manage standing approvals, which approve a limited number of similar intents in advance.
    #[command(subcommand, after_help = "Example: qgate standing list")]
    Standing(grants::StandingCommand),
    /// Let another reviewer approve in your place.
    #[command(subcommand, after_help = "Example: qgate delegation list")]
    Delegation(grants::DelegationCommand),
    /// Add, list and remove reviewers and other people.
    #[command(subcommand, after_help = "Example: qgate person add rita --email rita@example.com")]
    Person(accounts::PersonCommand),
    /// Manage the groups of people that approval rules refer to.
    #[command(subcommand, after_help = "Example: qgate group list")]
    Group(groups::GroupCommand),
    /// Act as a worker: claim allowed intents to execute, send heartbeats and report results.
    #[command(
        subcommand,
        after_help = "Example: qgate execution claim --destination 'crm.*' --wait 30s"
    )]
    Execution(execution::ExecutionCommand),
    Mcp(Box<mcp::McpArgs>),
    Hook(hook::HookArgs),
    Proxy(http_proxy::ProxyArgs),
    /// Register and administer agents, workers and people.
    #[command(subcommand, after_help = "Example: qgate agent register crm-bot --owner team-a")]
    Agent(agent::AgentCommand),
    /// Create and list namespaces, and remove temporary namespaces.
    #[command(subcommand, after_help = "Example: qgate namespace create sales")]
    Namespace(namespace::NamespaceCommand),
    /// Search, export and verify the audit log.
    #[command(subcommand, after_help = "Example: qgate audit show int_2c2846cac3071a90")]
    Audit(audit::AuditCommand),
    /// Show the status of the cluster, and manage its nodes and backups.
    #[command(
        subcommand,
        after_help = "Example: qgate cluster token > join.token && qgate cluster status"
    )]
    Cluster(cluster::ClusterCommand),
    Freeze(freeze::FreezeArgs),
    Unfreeze(freeze::UnfreezeArgs),
    Undo(Box<undo::UndoArgs>),
    /// Manage legal holds, which prevent payloads from being erased.
    #[command(subcommand, after_help = "Example: qgate legal-hold list")]
    LegalHold(legal_hold::LegalHoldCommand),
    Doctor(doctor::DoctorArgs),
    Verify(verify::VerifyArgs),
    /// Limit the requests, intents and bytes that agents may send, and show their current usage.
    #[command(subcommand, after_help = "Example: qgate quota list")]
    Quota(quota::QuotaCommand),
    /// Show how much of each budget is used, and when more becomes available.
    #[command(subcommand, after_help = "Example: qgate budget list")]
    Budget(budget::BudgetCommand),
    Bench(bench::command::BenchArgs),
}

impl ClientCommand {
    /// On whose behalf the command calls the gate.
    pub fn caller(&self) -> Caller {
        match self.0 {
            Command::Mcp(_) | Command::Hook(_) | Command::Proxy(_) => Caller::Agent,
            Command::Bench(_) | Command::Verify(_) => Caller::Probe,
            _ => Caller::User,
        }
    }

    /// Whether it makes more changes than one idempotency key can name.
    pub fn makes_many_changes(&self) -> bool {
        match &self.0 {
            Command::Apply(_) => true,
            Command::Hook(args) => args.command.is_none(),
            Command::Mcp(_) | Command::Proxy(_) | Command::Bench(_) | Command::Verify(_) => true,
            _ => false,
        }
    }

    /// Whether it can print CSV.
    pub fn has_csv(&self) -> bool {
        matches!(&self.0, Command::Audit(audit) if audit.has_csv())
            || matches!(
                &self.0,
                Command::Intent(intent::IntentCommand::List(_) | intent::IntentCommand::Totals(_))
            )
    }

    /// Runs the command to its end.
    pub fn run(self, global: &Global, program: Program) -> Outcome {
        match self.0 {
            // A runtime that fails to start would end `hook ask` without a denial.
            Command::Hook(hook::HookArgs { command: Some(command), .. }) => command.run(),
            command => block_on(1, Box::pin(run(global, command, program))),
        }
    }
}

impl FromArgMatches for ClientCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Command::from_arg_matches(matches).map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.update_from_arg_matches(matches)
    }
}

impl Subcommand for ClientCommand {
    fn augment_subcommands(parent: clap::Command) -> clap::Command {
        Command::augment_subcommands(parent)
    }

    fn augment_subcommands_for_update(parent: clap::Command) -> clap::Command {
        Command::augment_subcommands_for_update(parent)
    }

    fn has_subcommand(name: &str) -> bool {
        Command::has_subcommand(name)
    }
}

/// Each future is boxed, because the compiler would otherwise merge all into one huge function.
async fn run(global: &Global, command: Command, program: Program) -> Outcome {
    let running: LocalBoxFuture<'_, Outcome> = match command {
        Command::Health(args) => Box::pin(async move { health::run(global, &args).await }),
        Command::Whoami => Box::pin(whoami::run(global)),
        Command::Context(command) => return context::run(global, command),
        Command::Completion(args) => return Ok(completion::run((program.definition)(), &args)),
        Command::Apply(args) => Box::pin(apply::run(global, args)),
        Command::Policy(command) => Box::pin(policy::run(global, command)),
        Command::Destination(command) => Box::pin(destination::run(global, command)),
        Command::Channel(command) => Box::pin(channel::run(global, command)),
        Command::Sink(command) => Box::pin(sink::run(global, command)),
        Command::Intent(command) => Box::pin(intent::run(global, command)),
        Command::Queue(command) => Box::pin(queue::run(global, command)),
        Command::Standing(command) => Box::pin(grants::standing(global, command)),
        Command::Delegation(command) => Box::pin(grants::delegation(global, command)),
        Command::Person(command) => Box::pin(accounts::run(global, command)),
        Command::Group(command) => Box::pin(groups::run(global, command)),
        Command::Execution(command) => Box::pin(execution::run(global, command)),
        Command::Mcp(args) => Box::pin(mcp::run(global, *args)),
        Command::Hook(args) => Box::pin(hook::serve(global, args)),
        Command::Proxy(args) => Box::pin(http_proxy::run(global, args)),
        Command::Agent(command) => Box::pin(agent::run(global, command)),
        Command::Namespace(command) => Box::pin(namespace::run(global, command)),
        Command::Audit(command) => Box::pin(audit::run(global, command)),
        Command::Cluster(command) => Box::pin(cluster::run(global, command, program.recovery)),
        Command::Freeze(args) => Box::pin(freeze::freeze(global, args)),
        Command::Unfreeze(args) => Box::pin(freeze::unfreeze(global, args)),
        Command::Undo(args) => Box::pin(undo::run(global, *args)),
        Command::Quota(command) => Box::pin(quota::run(global, command)),
        Command::Budget(command) => Box::pin(budget::run(global, command)),
        Command::LegalHold(command) => Box::pin(legal_hold::run(global, command)),
        Command::Doctor(args) => Box::pin(doctor::run(global, args)),
        Command::Verify(args) => Box::pin(async move { verify::run(global, &args).await }),
        Command::Bench(args) => Box::pin(bench::command::run(global, args)),
    };
    running.await
}
