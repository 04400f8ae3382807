//! `qgate namespace …`: separate agents, policies, intents and audit views in one cluster.

use clap::{Args, Subcommand};
use client::{Request, Shape};
use serde_json::{Value, json};

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::output::{Column, note};

const COLUMNS: &[Column] = &[
    ("id", &["id"]),
    ("name", &["name"]),
    ("created", &["created_at"]),
    ("expires", &["expires_at"]),
    ("admin", &["/admin/agent_id"]),
    ("admin key", &["/admin/apiKey"]),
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

/// Create a namespace; the key of its first admin is shown once.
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
            let mut body = json!({"name": args.name});
            if let Some(lifetime) = args.expires_in {
                body["expires_in"] = lifetime.into();
            }
            let request = Request::post(&["v1", "namespaces"], &body);
            let request = request.expecting(&[("id", Shape::Number), ("admin", Shape::Any)]);
            let answer = client.send(request).await?;
            output.fields(&answer.body, COLUMNS);
            match answer.body.pointer("/admin/apiKey").and_then(Value::as_str) {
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
            let answer = client.send(request.expecting(&[("removed", Shape::Truth)])).await?;
            output.fields(&answer.body, &[("removed", &["name"])]);
        }
        NamespaceCommand::List => {
            let answer = client
                .send(Request::get(&["v1", "namespaces"]).expecting(&[("namespaces", Shape::List)]))
                .await?;
            output.rows(&answer.body, "namespaces", &COLUMNS[..4]);
        }
    }
    Ok(Exit::Done)
}
