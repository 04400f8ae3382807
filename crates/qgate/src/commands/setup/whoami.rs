//! `qgate whoami`: whose key is in use, and at which gate.

use client::{Request, Shape};

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::output::Column;

const CALLER: &[Column] = &[
    ("name", &["name"]),
    ("id", &["id"]),
    ("role", &["role"]),
    ("status", &["status"]),
    ("owner", &["owner"]),
    ("namespace", &["namespace"]),
    ("endpoint", &["endpoint"]),
    ("context", &["context"]),
];

/// Runs `qgate whoami`.
pub(crate) async fn run(global: &Global) -> Outcome {
    let request = Request::get(&["v1", "agents", "self"])
        .expecting(&[("name", Shape::Text), ("role", Shape::Text)]);
    let mut answer = global.client()?.send(request).await?;
    answer.body["endpoint"] = answer.endpoint.into();
    answer.body["context"] = global.connection()?.name.clone().into();
    global.output().fields(&answer.body, CALLER);
    Ok(Exit::Done)
}
