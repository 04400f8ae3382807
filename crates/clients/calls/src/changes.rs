//! The feed of changes to an agent's intents.

use std::time::Duration;

use client::{Error, Request};

use crate::gate::{Gate, waiting};
use crate::intent::Phase;

/// How long one request for changes waits.
const CHANGES_WAIT: Duration = Duration::from_secs(30);

/// A position in the feed of changes. The gate refuses one that a restore has lost.
#[derive(Debug, Clone, Copy)]
pub struct Cursor {
    after: u64,
    pub(crate) seen_index: Option<u64>,
}

/// One intent that changed its phase.
pub struct Change {
    /// The intent's id.
    pub id: String,
    /// `None` for a phase that calls do not have.
    pub phase: Option<Phase>,
}

impl Gate {
    /// Waits for changes after a cursor, and returns them with the next; without one, only that.
    pub async fn changes(&self, after: Option<Cursor>) -> Result<(Vec<Change>, Cursor), Error> {
        let request = Request::get(&["v1", "changes"]);
        let request = match after {
            Some(Cursor { after, seen_index }) => waiting(
                request.query("after", after.to_string()).seen_index(seen_index),
                CHANGES_WAIT,
            ),
            None => request,
        };
        let answer = self.client.send(request).await?;
        let api::Changes { changes, next } = answer.read()?;
        let next = Cursor { after: next, seen_index: answer.index() };
        let change =
            |row: api::Change| Change { id: row.intent_id, phase: Phase::from_api(&row.phase) };
        Ok((changes.into_iter().map(change).collect(), next))
    }
}
