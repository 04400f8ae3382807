//! Delegations, as their leaves record them: none is used before its start, or on what the admin
//! who arranged it has submitted or revised.
//!
//! Invariant: one that was created before the first leaf is not checked.

use std::collections::BTreeMap;

use ledger::forms::audit::{Leaf, LeafBody};
use ledger::forms::people::LeafPeople;
use types::{AgentId, DelegationId, LogTime};

/// Those whose creation was seen.
#[derive(Default)]
pub(crate) struct Delegations(BTreeMap<DelegationId, Terms>);

struct Terms {
    starts_at: Option<LogTime>,
    arranged_by: Option<AgentId>,
}

impl Delegations {
    /// Continues with a leaf. `authors` have submitted or revised its intent.
    pub(crate) fn take(&mut self, leaf: &Leaf, authors: &[AgentId]) -> Result<(), String> {
        let LeafBody::People(people) = &leaf.body else { return Ok(()) };
        match **people {
            LeafPeople::DelegationCreated { id, to, starts_at, from, .. } => {
                let arranged_by = from.and(leaf.actor);
                if arranged_by == Some(to) {
                    return Err(format!("{id}: arranged by its own delegate"));
                }
                self.0.insert(id, Terms { starts_at, arranged_by });
            }
            LeafPeople::DelegationUsed(id, _) => {
                let Some(terms) = self.0.get(&id) else { return Ok(()) };
                if terms.starts_at.is_some_and(|start| leaf.time < start) {
                    return Err(format!("{id}: used before its start"));
                }
                if terms.arranged_by.is_some_and(|admin| authors.contains(&admin)) {
                    return Err(format!("{id}: used on what its admin submitted or revised"));
                }
            }
            _ => {}
        }
        Ok(())
    }
}
