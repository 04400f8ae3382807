//! `qgate whoami`: whose key is in use, and at which gate.

use client::Request;

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::output::{Column, cell};

struct Caller {
    agent: api::Agent,
    endpoint: String,
    context: Option<String>,
}

const CALLER: &[Column<Caller>] = &[
    ("name", |row| cell(&row.agent.profile.name)),
    ("id", |row| cell(&row.agent.id)),
    ("role", |row| cell(&row.agent.profile.role)),
    ("status", |row| cell(&row.agent.profile.status)),
    ("owner", |row| cell(&row.agent.profile.owner)),
    ("namespace", |row| cell(&row.agent.namespace)),
    ("endpoint", |row| cell(&row.endpoint)),
    ("context", |row| cell(&row.context)),
];

/// Runs `qgate whoami`.
pub(crate) async fn run(global: &Global) -> Outcome {
    let request = Request::get(&["v1", "agents", "self"]);
    let mut answer = global.client()?.send(request).await?;
    let context = global.connection()?.name.clone();
    let caller = Caller { agent: answer.read()?, endpoint: answer.endpoint, context };
    answer.body["endpoint"] = caller.endpoint.clone().into();
    answer.body["context"] = caller.context.clone().into();
    global.output().fields(&answer.body, &caller, CALLER);
    Ok(Exit::Done)
}
