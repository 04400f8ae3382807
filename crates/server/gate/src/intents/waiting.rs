//! What an open intent waits for: the ledger's answer, with the findings that it needs of a node.

use cluster_log::Progress;
use ledger::decide::{self, NodeFindings};
use ledger::forms::Fault;
use ledger::forms::intents::{Content, Head, WaitingFor};
use ledger::query::Read;
use policy::{Facts, RuleKind, RuleList};
use types::NamespaceId;

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::open_intent::{Answers, OpenIntent, Restored, standing_chunks};
use crate::people::queue::Held;

struct Findings<'v> {
    gate: &'v Gate,
    state: &'v dyn Read,
    progress: Progress,
    namespace: NamespaceId,
}

impl Gate {
    /// What an intent waits for in this view of the state; `None` once it has ended. All nodes give
    /// the same answer at the same log index.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn waiting_for(
        &self,
        state: &dyn Read,
        progress: Progress,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<Option<WaitingFor>, GateError> {
        let findings = Findings { gate: self, state, progress, namespace };
        decide::waiting_for(&state, namespace, head, progress.time, &findings)
    }
}

impl Held {
    /// What it waits for in the view that the queue was made for.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn waiting_for(
        &self,
        gate: &Gate,
        state: &dyn Read,
        progress: Progress,
        namespace: NamespaceId,
    ) -> Result<WaitingFor, GateError> {
        // Other intents change what a budget or an order rule says, so that answer lasts one entry.
        let changed = if self.summary.has_accounts {
            progress.index
        } else {
            gate.log.cache_version().changed
        };
        let mut known = self.waited_for.lock();
        if let Some((_, waiting)) = known.as_ref().filter(|(read_at, _)| *read_at >= changed) {
            return Ok(waiting.clone());
        }
        let waiting = gate.waiting_for(state, progress, namespace, &self.head)?;
        let waiting = waiting.ok_or_else(|| Fault("a held intent has ended".into()))?;
        Ok(known.insert((progress.index, waiting)).1.clone())
    }
}

impl NodeFindings for Findings<'_> {
    type Error = GateError;

    fn has_current_rules(&self, content: &Content) -> Result<bool, GateError> {
        self.gate.has_current_rules(self.state, self.namespace, content)
    }

    fn facts_for_limits(&self, head: &Head) -> Result<Option<Facts>, GateError> {
        let Self { gate, state, progress, namespace } = *self;
        let in_force = gate.engines.in_view(state, namespace)?;
        let mut kinds = in_force.engine.set().lists().flat_map(RuleList::all).map(|one| &one.kind);
        if !kinds
            .any(|kind| matches!(kind, RuleKind::Budget(_) | RuleKind::Order(_)) && kind.blocks())
        {
            return Ok(None);
        }
        let chunks = standing_chunks(state, namespace, head)?;
        let stored =
            OpenIntent::read(state, (namespace, progress.time), head, chunks, Answers::Stored)?;
        let Restored { material, known, .. } = stored.restore(&in_force);
        Ok(Some(material.facts(&in_force, &known)).filter(|facts| facts.wanted().is_empty()))
    }

    fn has_enough_approvers(&self, head: &Head, content: &Content) -> Result<bool, GateError> {
        let Self { gate, state, progress, namespace } = *self;
        let possible = gate.count_approvers(state, progress, namespace, head, content)?;
        Ok(possible >= head.approval.rule.count.max(1))
    }
}
