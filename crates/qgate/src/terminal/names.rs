//! Shows agents and people by name where an answer has only their ids.
//!
//! Invariant: JSON output is never changed, and a name that cannot be read never fails a command:
//! the id is shown instead.

use std::collections::HashMap;
use std::slice;
use std::time::Duration;

use client::Client;
use serde_json::Value;
use tokio::time::{Instant, timeout_at};
use types::AgentId;

use crate::terminal::output::Output;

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

fn items(value: &mut Value) -> &mut [Value] {
    match value {
        Value::Array(items) => items,
        one => slice::from_mut(one),
    }
}
