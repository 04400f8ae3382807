//! `view=status`: where an intent stands, for callers that only wait.
//!
//! Invariant: each member has the name and the value that it has in the full view.

use ledger::{Head, Read, query};
use serde::Serialize;
use types::{Effect, LogTime, NamespaceId};

use crate::response::problem::Problem;
use crate::response::times::iso;

/// The members of an intent that change during its life.
#[derive(Serialize)]
pub(crate) struct StatusView {
    id: String,
    status: &'static str,
    phase: &'static str,
    revision: u32,
    expires_at: String,
    held_back: Option<&'static str>,
    frozen_by: Option<String>,
    execution_id: Option<String>,
    effect: Option<&'static str>,
}

impl StatusView {
    /// Reads neither the trail, nor equal intents, nor a large payload.
    ///
    /// # Errors
    /// If state cannot be read.
    pub(crate) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
        now: LogTime,
    ) -> Result<Self, Problem> {
        let content = query::content(state, namespace, head.id, head.revision)?;
        let holdup = query::holdup(state, namespace, (head, &content.proposal.destination), now)?;
        Ok(Self {
            id: head.id.to_string(),
            status: head.phase.status(),
            phase: head.phase.name(),
            revision: head.revision,
            expires_at: iso(head.expires_at),
            held_back: holdup.reason,
            frozen_by: holdup.frozen_by.map(|id| id.to_string()),
            execution_id: head.execution.map(|id| id.to_string()),
            effect: head.effect.map(Effect::name),
        })
    }
}
