//! `qgate whoami`: whose key is in use, and at which gate.

use client::{Request, TypedBody};
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell};
use serde_json::json;

#[derive(serde::Serialize)]
struct Caller {
    #[serde(flatten)]
    agent: TypedBody<api::Agent>,
    endpoint: String,
    context: Option<String>,
}

const CALLER: &[Column<Caller>] = &[
    ("name", |row| cell(&row.agent.data.profile.name)),
    ("id", |row| cell(&row.agent.data.id)),
    ("role", |row| cell(&row.agent.data.profile.role)),
    ("status", |row| cell(&row.agent.data.profile.status)),
    ("owner", |row| cell(&row.agent.data.profile.owner)),
    ("namespace", |row| cell(&row.agent.data.namespace)),
    ("endpoint", |row| cell(&row.endpoint)),
    ("context", |row| cell(&row.context)),
];

/// Runs `qgate whoami`.
pub(crate) async fn run(global: &Global) -> Outcome {
    let request = Request::get(&["v1", "agents", "self"]);
    let answer = global.client()?.send(request).await?;
    let context = global.connection()?.name.clone();
    let caller = Caller { endpoint: answer.endpoint.clone(), agent: answer.typed()?, context };
    global.output().fields(&json!(caller), &caller, CALLER);
    Ok(Exit::Done)
}
