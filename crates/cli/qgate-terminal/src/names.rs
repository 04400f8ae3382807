//! Translates between the ids of agents and people and their names, in arguments and in tables.
//!
//! Invariant: JSON output is never changed, and a table shows the id if the name cannot be read.
//! An argument that has the form of an id is never taken for a name.

use std::collections::HashMap;

use std::time::Duration;

use client::{Client, Error, Request};
use tokio::time::{Instant, timeout_at};
use types::limits::PAGE_ROWS_MAX;
use types::{AgentId, Role};

use crate::failure::Failure;
use crate::output::{Output, harmless};

/// The longest time for which reading names delays one table.
const DELAY_MAX: Duration = Duration::from_secs(3);

/// Reads names from the gate, each one once.
pub struct Names<'c> {
    client: &'c Client,
    output: Output,
    known: HashMap<String, Option<String>>,
    /// Whether the caller may read other principals, once that was asked.
    reads_others: Option<bool>,
}

impl<'c> Names<'c> {
    /// Looks names up with this client.
    pub fn new(client: &'c Client, output: Output) -> Self {
        Self { client, output, known: HashMap::new(), reads_others: None }
    }

    /// Replaces each text that is the id of an agent or a person with its name.
    pub async fn replace(&mut self, ids: impl IntoIterator<Item = &mut String>) {
        if self.output.is_json() {
            return;
        }
        let deadline = Instant::now() + DELAY_MAX;
        for text in ids.into_iter().filter(|id| id.parse::<AgentId>().is_ok()) {
            let id = text.as_str();
            if self.reads_others.is_none() {
                let caller = timeout_at(deadline, own_profile(self.client)).await;
                let caller = caller.ok().and_then(Result::ok);
                self.reads_others = Some(caller.as_ref().is_none_or(reads_others));
                self.known.extend(caller.map(|caller| (caller.id, Some(caller.profile.name))));
            }
            if !self.known.contains_key(id)
                && self.reads_others == Some(true)
                && Instant::now() < deadline
                && let Ok(answer) =
                    timeout_at(deadline, self.client.get(&["v1", "agents", id])).await
            {
                let name = answer
                    .and_then(|answer| answer.read())
                    .ok()
                    .map(|agent: api::ListedAgent| agent.profile.name);
                self.known.insert(id.to_owned(), name);
            }
            if let Some(Some(name)) = self.known.get(id) {
                *text = label(self.output, name, id);
            }
        }
    }
}

/// The name, followed by the id in wide output.
pub fn label(output: Output, name: &str, id: &str) -> String {
    if output.is_wide() { format!("{name} ({id})") } else { name.to_owned() }
}

/// Replaces each argument that is the name of an agent or a person with its id. It sends no request
/// if all arguments are ids.
///
/// # Errors
/// A usage failure if a name is unknown or ambiguous, and errors of the gate.
pub async fn resolve(
    client: &Client,
    arguments: impl IntoIterator<Item = &mut String>,
) -> Result<(), Failure> {
    let names: Vec<_> =
        arguments.into_iter().filter(|text| text.parse::<AgentId>().is_err()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let caller = own_profile(client).await?;
    let (agents, advice) = if reads_others(&caller) {
        let advice = "see the names and ids in your namespace with `qgate agent list`";
        (list_agents(client).await?, advice)
    } else {
        (vec![caller], "use the id: this key can look up only its own name")
    };
    let describe = |agent: &&api::ListedAgent| {
        harmless(&format!("{} ({}, {})", agent.id, agent.profile.role, agent.profile.status))
    };
    for name in names {
        let found: Vec<_> = agents.iter().filter(|agent| agent.profile.name == *name).collect();
        match found.as_slice() {
            [agent] => *name = harmless(&agent.id),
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

async fn own_profile(client: &Client) -> Result<api::ListedAgent, Error> {
    client.get(&["v1", "agents", "self"]).await?.read()
}

/// A request that the role does not allow would be recorded in the audit log as a refused action,
/// although the user never asked for it.
fn reads_others(caller: &api::ListedAgent) -> bool {
    let mut roles = Role::ALL.into_iter();
    roles.find(|role| role.name() == caller.profile.role.as_str()).is_none_or(Role::may_read_all)
}

/// Lists all agents and people. It reads every page, because names are not unique.
///
/// # Errors
/// Errors of the gate.
pub async fn list_agents(client: &Client) -> Result<Vec<api::ListedAgent>, Error> {
    let (mut agents, mut after) = (Vec::new(), None::<String>);
    loop {
        let request = Request::get(&["v1", "agents"])
            .query("limit", PAGE_ROWS_MAX.to_string())
            .query_if("after", after.as_deref());
        let page: api::AgentList = client.fetch(request).await?.data;
        agents.extend(page.agents);
        match page.next {
            next @ Some(_) if next != after => after = next,
            _ => return Ok(agents),
        }
    }
}
