//! Translates between the ids of agents and people and their names, in arguments and in tables.
//!
//! Invariant: JSON output is never changed, and a table shows the id if the name cannot be read.
//! An argument that has the form of an id is never taken for a name.

use std::collections::HashMap;
use std::slice;
use std::time::Duration;

use client::{Client, Error, Request, Shape};
use serde_json::Value;
use tokio::time::{Instant, timeout_at};
use types::AgentId;
use types::limits::PAGE_ROWS_MAX;

use crate::terminal::failure::Failure;
use crate::terminal::output::{Output, harmless};

/// The longest time for which reading names delays one table.
const DELAY_MAX: Duration = Duration::from_secs(3);

/// Reads names from the gate, each one once.
pub(crate) struct Names<'c> {
    client: &'c Client,
    output: Output,
    known: HashMap<String, Option<String>>,
}

impl<'c> Names<'c> {
    pub(crate) fn new(client: &'c Client, output: Output) -> Self {
        Self { client, output, known: HashMap::new() }
    }

    /// Replaces the id or the list of ids at a JSON pointer, in one row or in a list of rows.
    pub(crate) async fn replace(&mut self, rows: &mut Value, pointer: &str) {
        if self.output.is_json() {
            return;
        }
        let deadline = Instant::now() + DELAY_MAX;
        let fields = items(rows).iter_mut().filter_map(|row| row.pointer_mut(pointer));
        for value in fields.flat_map(items) {
            let Some(id) = value.as_str().filter(|id| id.parse::<AgentId>().is_ok()) else {
                continue;
            };
            if !self.known.contains_key(id)
                && Instant::now() < deadline
                && let Ok(answer) =
                    timeout_at(deadline, self.client.get(&["v1", "agents", id])).await
            {
                let name = answer.ok().and_then(|agent| agent.text("name").map(str::to_owned));
                self.known.insert(id.to_owned(), name);
            }
            if let Some(Some(name)) = self.known.get(id) {
                *value = label(self.output, name, id).into();
            }
        }
    }
}

/// The name, followed by the id in wide output.
pub(crate) fn label(output: Output, name: &str, id: &str) -> String {
    if output.is_wide() { format!("{name} ({id})") } else { name.to_owned() }
}

/// Replaces each argument that is the name of an agent or a person with its id. It sends no request
/// if all arguments are ids.
///
/// # Errors
/// A usage failure if a name is unknown or ambiguous, and errors of the gate.
pub(crate) async fn resolve(
    client: &Client,
    arguments: impl IntoIterator<Item = &mut String>,
) -> Result<(), Failure> {
    let names: Vec<_> =
        arguments.into_iter().filter(|text| text.parse::<AgentId>().is_err()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let (agents, advice) = match list_agents(client).await {
        Err(Error::Refused(refusal)) if refusal.status == 403 => {
            let caller = client.get(&["v1", "agents", "self"]).await?.body;
            (vec![caller], "use the id: this key can look up only its own name")
        }
        listed => (listed?, "see the names and ids in your namespace with `qgate agent list`"),
    };
    let text = |agent: &Value, field: &str| harmless(agent[field].as_str().unwrap_or_default());
    let describe = |agent: &&Value| {
        format!("{} ({}, {})", text(agent, "id"), text(agent, "role"), text(agent, "status"))
    };
    for name in names {
        let found: Vec<_> = agents.iter().filter(|agent| agent["name"] == *name).collect();
        match found.as_slice() {
            [agent] => *name = text(agent, "id"),
            [] => {
                let what = format!("found no agent or person named `{}`", harmless(name));
                return Err(Failure::usage(what).next(advice));
            }
            several => {
                let what = format!("several agents or people are named `{}`", harmless(name));
                let ids = several.iter().map(describe).collect::<Vec<_>>().join(", ");
                return Err(Failure::usage(what).next(format!("use one of these ids: {ids}")));
            }
        }
    }
    Ok(())
}

/// Reads every page, because names are not unique.
async fn list_agents(client: &Client) -> Result<Vec<Value>, Error> {
    let (mut agents, mut after) = (Vec::new(), None::<String>);
    loop {
        let request = Request::get(&["v1", "agents"])
            .query("limit", PAGE_ROWS_MAX.to_string())
            .query_if("after", after.as_deref())
            .expecting(&[("agents", Shape::List)]);
        let mut page = client.send(request).await?;
        agents.extend(items(&mut page.body["agents"]).iter_mut().map(Value::take));
        match page.text("next") {
            Some(next) if Some(next) != after.as_deref() => after = Some(next.to_owned()),
            _ => return Ok(agents),
        }
    }
}

fn items(value: &mut Value) -> &mut [Value] {
    match value {
        Value::Array(items) => items,
        one => slice::from_mut(one),
    }
}
