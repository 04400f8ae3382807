//! `qgate person`: the accounts of people, which the API keeps together with those of agents.

use clap::{Args, Subcommand};
use client::{Client, ReleasedForm, Request};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{AgentRef, Global};
use qgate_terminal::names;
use qgate_terminal::output::{Column, cell, harmless};
use serde_json::json;
use types::Role;

use crate::agent;

const ADDED: &[Column<api::Registered>] = &[
    ("id", |row| cell(&row.agent_id)),
    ("name", |row| cell(&row.profile.name)),
    ("role", |row| cell(&row.profile.role)),
    ("email", |row| cell(&row.profile.owner)),
    ("destinations", |row| cell(&row.profile.allowed_destinations).filter(|all| !all.is_empty())),
    ("key", |row| cell(&row.api_key)),
];

const LIST: &[Column<api::ListedAgent>] = &[
    ("id", |row| cell(&row.id)),
    ("name", |row| cell(&row.profile.name)),
    ("role", |row| cell(&row.profile.role)),
    ("status", |row| cell(&row.profile.status)),
    ("email", |row| cell(&row.profile.owner)),
];

/// See `qgate person --help`.
#[derive(Debug, Subcommand)]
pub(crate) enum PersonCommand {
    Add(AddArgs),
    /// List the people in the namespace.
    #[command(after_help = "Example: qgate person list")]
    List,
    /// End a person's access permanently. The audit log and the list keep their name.
    #[command(after_help = "Example: qgate person remove rita")]
    Remove {
        /// Name or id of the person, e.g. rita
        #[arg(value_name = "NAME")]
        name: String,
    },
}

/// Add a reviewer, or a person with another role. Their API key is shown only once.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate person add rita --email rita@example.com\n  \
    qgate person add ada --role auditor\n\n\
    To put people into a group, use `qgate group put`.")]
pub(crate) struct AddArgs {
    /// Name of the person, e.g. rita
    name: String,
    /// Role to assign: reviewer, auditor, operator or admin, e.g. auditor
    #[arg(long, default_value = "reviewer", value_parser = role)]
    role: Role,
    /// Mail address by which rules and the `--owner` of an agent can name the person,
    /// e.g. rita@example.com
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    email: Option<String>,
    /// Restrict the reviewer or auditor to this destination (repeatable), e.g. crm.contacts. By
    /// default they see all
    #[arg(long = "allow-destination", value_name = "NAME")]
    destinations: Vec<String>,
}

/// Runs `qgate person …`.
pub(crate) async fn run(global: &Global, command: PersonCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        PersonCommand::Add(args) => {
            // Without a key, a gate with open registration would create an agent instead.
            if !client.has_key() {
                return Err(Failure::usage("adding a person needs an admin's API key")
                    .next("name it with --key or QGATE_API_KEY, or use a context with one"));
            }
            agent::register(global, &registration(args).released_form(), ADDED).await?;
        }
        PersonCommand::List => {
            let mut people = names::list_agents(&client).await?;
            people.retain(is_person);
            output.rows(&json!({ "people": people }), &people, LIST);
        }
        PersonCommand::Remove { name } => {
            let person = person_named(&client, name).await?;
            let answer = agent::change(&client, person, "revoke", &api::Empty {}).await?;
            output.answer(&answer, agent::CHANGED);
            output
                .remark("to stop their mail, remove their address from any channel that lists it");
        }
    }
    Ok(Exit::Done)
}

fn registration(args: AddArgs) -> api::RegisterRequest {
    api::RegisterRequest {
        name: args.name,
        role: Some(args.role.name().into()),
        owner: args.email,
        framework: None,
        risk_tier: None,
        allowed_policies: None,
        allowed_destinations: Some(args.destinations).filter(|list| !list.is_empty()),
        verifies_users: None,
        metadata: None,
    }
}

async fn person_named(client: &Client, mut id: String) -> Result<AgentRef, Failure> {
    names::resolve(client, [&mut id]).await?;
    let found: api::ListedAgent = client.fetch(Request::get(&["v1", "agents", &id])).await?.data;
    if !is_person(&found) {
        let what = format!("`{}` is a program, not a person", harmless(&found.profile.name));
        return Err(
            Failure::usage(what).next(format!("to end its access: qgate agent revoke {id}"))
        );
    }
    Ok(AgentRef { id })
}

fn is_person(account: &api::ListedAgent) -> bool {
    role(account.profile.role.as_str()).is_ok()
}

fn role(text: &str) -> Result<Role, &'static str> {
    text.parse::<Role>().ok().filter(|role| !role.is_for_programs()).ok_or(
        "a person is a reviewer, an auditor, an operator or an admin; add a program with \
         `qgate agent register`",
    )
}

fn address(text: &str) -> Result<String, &'static str> {
    let has_parts = text.split_once('@').is_some_and(|(to, at)| !to.is_empty() && !at.is_empty());
    let is_address = has_parts && !text.contains(char::is_whitespace);
    is_address.then(|| text.to_owned()).ok_or("write it like rita@example.com")
}
