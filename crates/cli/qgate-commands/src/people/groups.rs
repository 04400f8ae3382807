//! `qgate group`: the groups of people that approval rules name.

use clap::Subcommand;
use client::Request;
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::names::{self, Names, label};
use qgate_terminal::output::{Column, cell};

use crate::duration::seconds;
use crate::policy::warn;

const COLUMNS: &[Column<api::GroupSaved>] = &[
    ("group", |row| cell(&row.name)),
    ("members", |row| cell(&row.members)),
    ("claims", |row| cell(&row.claims)),
    ("claims max age (s)", |row| cell(&row.claims_max_age_seconds)),
];

const LIST: &[Column<api::Group>] = &[
    ("group", |row| cell(&row.name)),
    ("members", |row| names_of(&row.members)),
    ("claims", |row| cell(&row.claims)),
    ("members by claim", |row| names_of(&row.members_by_claim)),
    ("claims max age (s)", |row| cell(&row.claims_max_age_seconds)),
];

/// See `qgate group --help`.
#[derive(Debug, Subcommand)]
pub(crate) enum GroupCommand {
    /// Create a group, or replace its members and its linked identity provider groups.
    #[command(
        after_help = "Example: qgate group put security --member agt_2c2846cac3071a90 --claim sec"
    )]
    Put {
        /// Name of the group, e.g. security
        #[arg(value_name = "NAME")]
        name: String,
        /// Member of the group, by name or id (repeatable), e.g. rita
        #[arg(long = "member", value_name = "AGENT")]
        members: Vec<String>,
        /// Group at your identity provider whose members also belong to this group (repeatable),
        /// e.g. sec-team
        #[arg(long = "claim", value_name = "VALUE")]
        claims: Vec<String>,
        /// How long membership through --claim lasts after a person's last sign-in, e.g. 7d
        #[arg(long, value_name = "TIME", value_parser = seconds)]
        claims_max_age: Option<u64>,
    },
    /// List groups with their members.
    #[command(after_help = "Example: qgate group list")]
    List,
    /// Delete a group. Approval rules that require it can then no longer be satisfied.
    #[command(after_help = "Example: qgate group delete security")]
    Delete {
        /// Name of the group, e.g. security
        #[arg(value_name = "NAME")]
        name: String,
    },
}

/// Runs `qgate group …`.
pub(crate) async fn run(global: &Global, command: GroupCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        GroupCommand::Put { name, mut members, claims, claims_max_age } => {
            names::resolve(&client, &mut members).await?;

            let body = api::GroupRequest {
                members: Some(members),
                claims: Some(claims),
                claims_max_age_seconds: claims_max_age,
            };
            let mut answer =
                client.put(&["v1", "groups", &name], &body).await?.typed::<api::GroupSaved>()?;
            warn(&answer.data.warnings, &[]);
            Names::new(&client, output).replace(&mut answer.data.members).await;
            output.answer(&answer, COLUMNS);
        }
        GroupCommand::Delete { name } => {
            let answer =
                client.delete(&["v1", "groups", &name]).await?.typed::<api::GroupDeleted>()?;
            warn(&answer.data.warnings, &[]);
            output.answer(&answer, &[("deleted", |row| cell(&row.name))]);
        }
        GroupCommand::List => {
            let request = Request::get(&["v1", "groups"]);
            let mut answer = client.fetch::<api::GroupList>(request).await?;
            for group in &mut answer.data.groups {
                for member in group.members.iter_mut().chain(&mut group.members_by_claim) {
                    let name = member.name.as_deref().unwrap_or("-");
                    member.name = Some(label(output, name, &member.agent_id));
                }
            }
            output.rows(&answer.body, &answer.data.groups, LIST);
        }
    }
    Ok(Exit::Done)
}

fn names_of(members: &[api::PersonRef]) -> Option<String> {
    cell(&members.iter().map(|member| &member.name).collect::<Vec<_>>())
}
