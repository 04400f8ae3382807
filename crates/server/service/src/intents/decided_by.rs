//! Who allowed or stopped an intent, for a row of a list.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use ledger::forms::Fault;
use ledger::forms::intents::Head;
use ledger::query::{self, Read};
use types::{AgentId, NamespaceId, Phase};

/// The names of the principals of one page; each is read once.
pub(super) struct Names<'s> {
    state: &'s dyn Read,
    namespace: NamespaceId,
    known: HashMap<AgentId, Option<String>>,
}

impl<'s> Names<'s> {
    pub(super) fn new(state: &'s dyn Read, namespace: NamespaceId) -> Self {
        Self { state, namespace, known: HashMap::new() }
    }

    pub(super) fn get(&mut self, id: AgentId) -> Result<Option<String>, Fault> {
        Ok(match self.known.entry(id) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(new) => {
                let row = query::agent(self.state, self.namespace, id)?;
                new.insert(row.map(|row| row.name)).clone()
            }
        })
    }

    /// `None` while an intent is held, and if it expired undecided. These are the names of the
    /// accounts, because a vote can be cast under any name.
    pub(super) fn decided_by(&mut self, head: &Head) -> Result<Option<api::DecidedBy>, Fault> {
        let ender = head.decided.as_ref().and_then(|decided| decided.by);
        let (kind, is_voted) = match head.phase {
            Phase::Held => return Ok(None),
            Phase::Rejected => ("rejection", false),
            Phase::Cancelled => ("cancellation", false),
            Phase::Blocked => ("policy", false),
            _ if head.allowed_at.is_none() => return Ok(None),
            _ if head.standing.is_some() => ("standing_approval", false),
            _ if head.step_of().is_some() => ("undo", false),
            _ if head.is_confirmed() => ("confirmation", true),
            _ if head.is_decided_by_people() => ("approval", true),
            _ => ("policy", false),
        };
        let mut names = Vec::new();
        if matches!(head.phase, Phase::Rejected | Phase::Cancelled) {
            names.extend(ender.map(|id| self.name(id)).transpose()?);
        }
        for vote in head.approval.votes.iter().filter(|_| is_voted) {
            let name = self.name(vote.agent)?;
            names.push(match vote.counts_as() {
                own if own == vote.agent => name,
                other => format!("{name} for {}", self.name(other)?),
            });
        }
        Ok(Some(api::DecidedBy { kind: kind.into(), names }))
    }

    fn name(&mut self, id: AgentId) -> Result<String, Fault> {
        Ok(self.get(id)?.unwrap_or_else(|| id.to_string()))
    }
}
