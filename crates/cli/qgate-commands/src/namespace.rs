//! `qgate namespace …`: separate agents, policies, intents and audit views in one cluster.

use clap::{Args, Subcommand};
use client::Request;
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, note};

const COLUMNS: &[Column<api::Namespace>] = &[
    ("id", |row| cell(&row.id)),
    ("name", |row| cell(&row.name)),
    ("created", |row| cell(&row.created_at)),
    ("expires", |row| cell(&row.expires_at)),
];

const CREATED: &[Column<api::NamespaceCreated>] = &[
    ("id", |row| cell(&row.id)),
    ("name", |row| cell(&row.name)),
    ("admin", |row| cell(&row.admin.agent_id)),
    ("admin key", |row| cell(&row.admin.api_key)),
];

/// Namespaces.
#[derive(Debug, Subcommand)]
pub(crate) enum NamespaceCommand {
    Create(CreateArgs),
    /// List every namespace of the cluster.
    #[command(after_help = "Example: qgate namespace list")]
    List,
    /// Remove a temporary namespace with everything in it.
    #[command(after_help = "Example: qgate namespace remove trial")]
    Remove {
        /// Name of the namespace, e.g. trial
        name: String,
    },
}

/// Create a namespace. The API key of its first admin is shown only once.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate namespace create sales")]
pub(crate) struct CreateArgs {
    /// Name of the namespace, e.g. sales
    name: String,
    /// Create a temporary namespace that is removed after this time (one day at most) and cannot
    /// call other systems, e.g. 2h
    #[arg(long, value_name = "TIME")]
    expires_in: Option<String>,
}

/// Runs `qgate namespace …`.
pub(crate) async fn run(global: &Global, command: NamespaceCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        NamespaceCommand::Create(args) => {
            let body = api::NamespaceRequest { name: args.name, expires_in: args.expires_in };
            let request = Request::post(&["v1", "namespaces"], &body);
            let answer = client.fetch::<api::NamespaceCreated>(request).await?;
            output.answer(&answer, CREATED);
            match answer.data.admin.api_key {
                Some(_) => note("this key is shown once; store it now"),
                // The first response was lost, and the key with it.
                None => note(
                    "the namespace exists, but the response with its admin's key was lost; create \
                 another namespace under another name",
                ),
            }
        }
        NamespaceCommand::Remove { name } => {
            let request = Request::delete(&["v1", "namespaces", &name]);
            let answer = client.fetch::<api::NamespaceRemoved>(request).await?;
            output.answer(&answer, &[("removed", |row| cell(&row.name))]);
        }
        NamespaceCommand::List => {
            let answer =
                client.fetch::<api::NamespaceList>(Request::get(&["v1", "namespaces"])).await?;
            output.rows(&answer.body, &answer.data.namespaces, COLUMNS);
        }
    }
    Ok(Exit::Done)
}
