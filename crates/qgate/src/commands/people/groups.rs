//! `qgate group`: the groups of people that approval rules name.

use clap::Subcommand;
use client::{Request, Shape};
use serde_json::{Value, json};

use crate::commands::agent::seconds;
use crate::commands::policy::warn;
use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::names::{self, Names, label};
use crate::terminal::output::Column;

const COLUMNS: &[Column] = &[
    ("group", &["name"]),
    ("members", &["members"]),
    ("claims", &["claims"]),
    ("members by claim", &["members_by_claim"]),
    ("claims max age (s)", &["claims_max_age_seconds"]),
];

/// See `qgate group --help`.
#[derive(Debug, Subcommand)]
pub(crate) enum GroupCommand {
    /// Create a group, or replace all its members and claims.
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

            let mut body = json!({ "members": members, "claims": claims });
            if let Some(seconds) = claims_max_age {
                body["claims_max_age_seconds"] = seconds.into();
            }
            let mut answer = client.put(&["v1", "groups", &name], &body).await?;
            warn(&answer.body, &[]);
            Names::new(&client, output).replace(&mut answer.body, "/members").await;
            output.fields(&answer.body, COLUMNS);
        }
        GroupCommand::Delete { name } => {
            let answer = client.delete(&["v1", "groups", &name]).await?;
            warn(&answer.body, &[]);
            output.fields(&answer.body, &[("deleted", &["name"])]);
        }
        GroupCommand::List => {
            let request = Request::get(&["v1", "groups"]).expecting(&[("groups", Shape::List)]);
            let mut body = client.send(request).await?.body;
            let groups = body["groups"].as_array_mut().filter(|_| !output.is_json());
            let fields = groups.into_iter().flatten().filter_map(Value::as_object_mut).flatten();
            let members = fields.filter(|(name, _)| name.starts_with("members"));
            let members = members.filter_map(|(_, list)| list.as_array_mut());
            for member in members.flatten() {
                let text = |name: &str| member[name].as_str().unwrap_or("-");
                *member = Value::from(label(output, text("name"), text("agent_id")));
            }
            output.rows(&body, "groups", COLUMNS);
        }
    }
    Ok(Exit::Done)
}
