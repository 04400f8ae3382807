//! The calls of one run, as the ledger has them.

use std::time::Duration;

use client::{Error, Request};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::gate::{Gate, not_a_gate, parse, phase};
use crate::intent::{Intent, Phase};

/// The intents of a run.
#[derive(Default)]
pub struct Listing {
    /// Oldest first.
    pub intents: Vec<Listed>,
    /// Intents from before this time may be missing because they are archived, in Unix
    /// milliseconds.
    pub live_since_ms: Option<i64>,
}

/// An intent in the list of a run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Listed {
    /// Its id.
    pub id: String,
    /// Its phase in the HTTP interface.
    pub phase: String,
    /// Its resource.
    pub resource: String,
    /// A summary of its payload.
    pub title: String,
    /// Whether a reviewer has changed its payload.
    #[serde(default)]
    pub is_revised: bool,
    /// The time since it was submitted.
    #[serde(skip)]
    pub age: Duration,
}

/// A call as its agent sent it.
pub struct Sent {
    /// Its present state.
    pub intent: Intent,
    /// Its label.
    pub action: String,
    /// Its payload before any revision.
    pub arguments: Value,
    /// When it was submitted, in Unix milliseconds.
    pub created_ms: i64,
    /// When it last changed.
    pub changed_ms: i64,
}

impl Listed {
    /// Whether it has not started yet, and still can.
    pub fn is_waiting(&self) -> bool {
        [Phase::Held, Phase::Allowed].iter().any(|phase| self.phase == phase.name())
    }
}

impl Gate {
    /// The intents of a run. Returns `None` if there are more than `max`. Without an `agent`, the
    /// key of an admin also finds the runs of others that have this name.
    pub async fn run(
        &self,
        run: &str,
        agent: Option<&str>,
        max: usize,
    ) -> Result<Option<Listing>, Error> {
        let (mut all, mut before) = (Vec::new(), None);
        loop {
            let request = Request::get(&["v1", "intents"]).query("run", run).query("limit", "1000");
            let page: api::IntentList = self
                .client
                .fetch(request.query_if("agent", agent).query_if("before", before))
                .await?
                .data;
            all.extend(page.intents.into_iter().map(listed));
            before = page.next;
            if all.len() > max {
                return Ok(None);
            }
            if before.is_none() {
                all.reverse();
                let live_since_ms = page.live_since.as_deref().map(unix_ms).transpose()?;
                return Ok(Some(Listing { intents: all, live_since_ms }));
            }
        }
    }

    /// Reads a call. Returns `None` if the intent is not one of the caller's, or was erased.
    pub async fn sent(&self, id: &str) -> Result<Option<Sent>, Error> {
        let whole = self.client.whole(Request::get(&["v1", "intents", id])).await?.data;
        let origin = parse(&whole.metadata)?;
        let Some(tool) = self.tool_in(&whole.summary, &origin) else { return Ok(None) };
        let is_revised = whole.summary.revision > 1;
        let arguments = if is_revised { self.asked(id).await? } else { parse(&whole.payload)? };
        let (action, phase) = (whole.summary.action.clone(), phase(&whole.summary.phase)?);
        let intent = Intent::from_read(tool, phase, whole, origin);
        let (created_ms, changed_ms) = (unix_ms(&intent.created_at)?, unix_ms(&intent.changed_at)?);
        Ok(Some(Sent { intent, action, arguments, created_ms, changed_ms }))
    }
}

pub(crate) fn unix_ms(time: &str) -> Result<i64, Error> {
    time.parse().map(Timestamp::as_millisecond).map_err(|_| not_a_gate("an invalid time"))
}

fn listed(api::ListedIntent { summary, description, .. }: api::ListedIntent) -> Listed {
    let age = summary.created_at.parse().map(|at| Timestamp::now().duration_since(at));
    Listed {
        id: summary.id,
        phase: summary.phase.as_str().to_owned(),
        resource: summary.resource,
        title: description.title,
        is_revised: summary.revision > 1,
        age: age.ok().and_then(|age| age.try_into().ok()).unwrap_or_default(),
    }
}
