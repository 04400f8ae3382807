//! `qgate agent …`: principals, their roles and their keys.

use clap::{Args, Subcommand};
use client::{ReleasedForm, Request, TypedBody};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{AgentRef, Global};
use qgate_terminal::names;
use qgate_terminal::output::{Column, cell, harmless, note};
use serde_json::Value;
use types::Role;

use crate::duration::seconds;

const SHOWN_ONCE: &str = "this key is shown once; store it now";

const LIST: &[Column<api::ListedAgent>] = &[
    ("id", |row| cell(&row.id)),
    ("name", |row| cell(&row.profile.name)),
    ("role", |row| cell(&row.profile.role)),
    ("status", |row| cell(&row.profile.status)),
    ("owner", |row| cell(&row.profile.owner)),
    ("created", |row| cell(&row.profile.created_at)),
];

const ONE: &[Column<api::Agent>] = &[
    ("id", |row| cell(&row.id)),
    ("name", |row| cell(&row.profile.name)),
    ("role", |row| cell(&row.profile.role)),
    ("status", |row| cell(&row.profile.status)),
    ("owner", |row| cell(&row.profile.owner)),
    ("framework", |row| cell(&row.profile.framework)),
    ("risk tier", |row| cell(&row.profile.risk_tier)),
    ("policies", |row| cell(&row.profile.allowed_policies)),
    ("destinations", |row| cell(&row.profile.allowed_destinations)),
    ("verifies users", |row| row.profile.verifies_users.then(|| "yes".into())),
    ("metadata", |row| cell(&row.metadata)),
    ("created", |row| cell(&row.profile.created_at)),
    ("keys", |row| cell(&row.keys)),
];

const REGISTERED: &[Column<api::Registered>] = &[
    ("id", |row| cell(&row.agent_id)),
    ("name", |row| cell(&row.profile.name)),
    ("role", |row| cell(&row.profile.role)),
    ("status", |row| cell(&row.profile.status)),
    ("owner", |row| cell(&row.profile.owner)),
    ("framework", |row| cell(&row.profile.framework)),
    ("risk tier", |row| cell(&row.profile.risk_tier)),
    ("policies", |row| cell(&row.profile.allowed_policies)),
    ("destinations", |row| cell(&row.profile.allowed_destinations)),
    ("verifies users", |row| row.profile.verifies_users.then(|| "yes".into())),
    ("created", |row| cell(&row.profile.created_at)),
    ("key id", |row| cell(&row.key_id)),
    ("key", |row| cell(&row.api_key)),
];

pub(crate) const CHANGED: &[Column<api::AgentChanged>] = &[
    ("id", |row| cell(&row.agent_id)),
    ("role", |row| cell(&row.role)),
    ("status", |row| cell(&row.status)),
];

const ROTATED: &[Column<api::RotatedKey>] = &[
    ("id", |row| cell(&row.agent_id)),
    ("key id", |row| cell(&row.key_id)),
    ("key", |row| cell(&row.api_key)),
    ("older keys valid for seconds", |row| cell(&row.overlap_seconds)),
];

/// Principals.
#[derive(Debug, Subcommand)]
pub(crate) enum AgentCommand {
    Register(RegisterArgs),
    List(ListArgs),
    Top(super::quota::TopArgs),
    /// Show an agent, a worker or a person.
    #[command(after_help = "Example: qgate agent show crm-bot")]
    Show(AgentRef),
    /// Suspend an agent or a person until they are resumed. Only an admin can suspend a person.
    #[command(after_help = "Example: qgate agent suspend agt_45c0f6b0910eccd2")]
    Suspend(AgentRef),
    /// Resume a suspended agent or person. Reviewers can lift only suspensions made by a reviewer.
    #[command(after_help = "Example: qgate agent resume agt_45c0f6b0910eccd2")]
    Resume(AgentRef),
    /// Revoke the access of an agent or a person permanently. Only an admin can revoke a person.
    #[command(after_help = "Example: qgate agent revoke agt_45c0f6b0910eccd2")]
    Revoke(AgentRef),
    Role(RoleArgs),
    RotateKey(RotateArgs),
}

/// List the agents, workers and people in the namespace.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate agent list --output json")]
pub(crate) struct ListArgs {
    /// Maximum number of rows to show, e.g. 20
    #[arg(long, value_name = "N")]
    limit: Option<u64>,
    /// Continue the list after this agent, by name or id, e.g. agt_45c0f6b0910eccd2
    #[arg(long, value_name = "AGENT")]
    after: Option<String>,
}

/// Register an agent, a worker or a person. The new API key is shown only once.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  \
    qgate agent register crm-bot --owner team-a --allow-destination crm.contacts\n\n\
    To add a reviewer or another person, use `qgate person add`.")]
pub(crate) struct RegisterArgs {
    /// Name of the new agent, worker or person, e.g. crm-bot
    name: String,
    /// Person or team responsible for the agent, e.g. team-a. An owner cannot approve the agent's
    /// intents
    #[arg(long)]
    owner: Option<String>,
    /// Framework that the agent is built with, e.g. langgraph
    #[arg(long)]
    framework: Option<String>,
    /// Label of your choice for how risky the agent is, e.g. high
    #[arg(long, value_name = "WORD")]
    risk_tier: Option<String>,
    /// Named policy that the agent may request when it submits an intent (repeatable), e.g.
    /// crm-basic. By default it may request any
    #[arg(long = "allow-policy", value_name = "ID")]
    policies: Vec<String>,
    /// Restrict the agent, worker, reviewer or auditor to this destination (repeatable), e.g.
    /// crm.import. By default it may use any
    #[arg(long = "allow-destination", value_name = "NAME")]
    destinations: Vec<String>,
    /// Let the agent mark the user in `on_behalf_of` as verified. Grant this only to a program that
    /// authenticates its users, such as `qgate mcp` with OAuth
    #[arg(long)]
    verifies_users: bool,
    /// Role to assign: agent, worker, reviewer, auditor, operator or admin, e.g. reviewer
    #[arg(long, default_value = "agent", value_parser = role)]
    role: Role,
}

/// Change the role of an agent or a person.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate agent role agt_45c0f6b0910eccd2 reviewer")]
pub(crate) struct RoleArgs {
    #[command(flatten)]
    agent: AgentRef,
    /// New role: agent, worker, reviewer, auditor, operator or admin, e.g. reviewer
    #[arg(value_parser = role)]
    role: Role,
}

/// Issue a new API key, which is shown only once. Older keys stay valid for the --overlap time.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate agent rotate-key agt_45c0f6b0910eccd2 --overlap 1h")]
pub(crate) struct RotateArgs {
    #[command(flatten)]
    agent: AgentRef,
    /// How long older keys stay valid, e.g. 1h. After a leak, use `0s`
    #[arg(long, value_name = "TIME", value_parser = seconds)]
    overlap: u64,
}

/// Runs `qgate agent …`.
pub(crate) async fn run(global: &Global, command: AgentCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        AgentCommand::Top(args) => return super::quota::top(global, args).await,
        AgentCommand::List(args) => return list(global, args).await,
        AgentCommand::Register(args) => register(global, &registration(args), REGISTERED).await?,
        AgentCommand::Show(mut agent) => {
            names::resolve(&client, [&mut agent.id]).await?;

            let request = Request::get(&["v1", "agents", &agent.id]);
            output.answer(&client.fetch(request).await?, ONE);
        }
        AgentCommand::Suspend(agent) => {
            output.answer(&change(&client, agent, "suspend", &api::Empty {}).await?, CHANGED);
        }
        AgentCommand::Resume(agent) => {
            output.answer(&change(&client, agent, "resume", &api::Empty {}).await?, CHANGED);
        }
        AgentCommand::Revoke(agent) => {
            output.answer(&change(&client, agent, "revoke", &api::Empty {}).await?, CHANGED);
        }
        AgentCommand::Role(args) => {
            let body = api::RoleRequest { role: args.role.name().into() };
            output.answer(&change(&client, args.agent, "role", &body).await?, CHANGED);
        }
        AgentCommand::RotateKey(args) => {
            let body = api::RotateKeyRequest { overlap_seconds: Some(args.overlap) };
            let answer: TypedBody<api::RotatedKey> =
                change(&client, args.agent, "rotate-key", &body).await?;
            let key = answer.data.api_key.as_deref();
            note(&kept_or_lost(&answer.data.agent_id, key, args.overlap));
            output.answer(&answer, ROTATED);
        }
    }
    Ok(Exit::Done)
}

async fn list(global: &Global, mut args: ListArgs) -> Outcome {
    let client = global.client()?;
    names::resolve(&client, &mut args.after).await?;

    let request = Request::get(&["v1", "agents"])
        .query_if("limit", args.limit.map(|limit| limit.to_string()))
        .query_if("after", args.after);
    let answer = client.fetch::<api::AgentList>(request).await?;
    let output = global.output();
    output.rows(&answer.body, &answer.data.agents, LIST);
    if let Some(next) = answer.data.next {
        output.say(&format!("\nmore: qgate agent list --after {next}"));
    }
    Ok(Exit::Done)
}

pub(crate) async fn change<T: serde::de::DeserializeOwned>(
    client: &client::Client,
    mut agent: AgentRef,
    verb: &str,
    body: &impl serde::Serialize,
) -> Result<TypedBody<T>, Failure> {
    names::resolve(client, [&mut agent.id]).await?;

    let request = Request::post(&["v1", "agents", &agent.id, verb], body);
    Ok(client.fetch(request).await?)
}

/// Creates an account, and prints it with its key.
pub(crate) async fn register(
    global: &Global,
    body: &Value,
    columns: &[Column<api::Registered>],
) -> Result<(), Failure> {
    let client = global.client()?;
    let request = Request::post(&["v1", "agents", "register"], body);
    let answer = client.fetch(request).await?;
    global.output().answer(&answer, columns);
    note(&kept_or_lost(&answer.data.agent_id, answer.data.api_key.as_deref(), 0));
    for warning in &answer.data.warnings {
        note(&format!("warning: {}", harmless(warning)));
    }
    Ok(())
}

/// What to do about a key: store it, or create another if the first response was lost and the key
/// with it.
fn kept_or_lost(agent: &str, key: Option<&str>, overlap: u64) -> String {
    match key {
        Some(_) => SHOWN_ONCE.to_owned(),
        None => format!(
            "the response with the key was lost; create another key: \
             qgate agent rotate-key {agent} --overlap {overlap}s"
        ),
    }
}

/// The body of a registration: the given options, and nothing else.
fn registration(args: RegisterArgs) -> Value {
    let request = api::RegisterRequest {
        name: args.name,
        role: (args.role != Role::Agent).then(|| args.role.name().into()),
        owner: args.owner,
        framework: args.framework,
        risk_tier: args.risk_tier,
        allowed_policies: Some(args.policies).filter(|list| !list.is_empty()),
        allowed_destinations: Some(args.destinations).filter(|list| !list.is_empty()),
        verifies_users: args.verifies_users.then_some(true),
        metadata: None,
    };
    request.released_form()
}

fn role(text: &str) -> Result<Role, String> {
    let names = Role::ALL.map(Role::name).join(", ");
    text.parse().map_err(|()| format!("no such role; the roles are {names}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_registration_says_what_was_said_and_nothing_else() {
        let args = |role, owner: Option<&str>, policies: &[&str]| RegisterArgs {
            verifies_users: false,
            name: "n".into(),
            owner: owner.map(str::to_owned),
            framework: None,
            risk_tier: None,
            policies: policies.iter().map(|&id| id.to_owned()).collect(),
            destinations: Vec::new(),
            role,
        };
        let cases = [
            (args(Role::Agent, None, &[]), json!({"name": "n"})),
            (
                args(Role::Reviewer, Some("o"), &["a", "b"]),
                json!({
                    "name": "n", "owner": "o", "role": "reviewer", "allowed_policies": ["a", "b"],
                }),
            ),
        ];
        for (args, expected) in cases {
            assert_eq!(registration(args), expected);
        }
    }
}
