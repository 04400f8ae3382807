//! Standing approvals, as their leaves record them: none is used without its approvals, beyond its
//! limits, or after its end.
//!
//! Invariant: one that was created before the first leaf is not checked.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::people::{LeafPeople, StandingLimits};
use types::{AgentId, LogTime, StandingId};

/// Those whose creation was seen.
#[derive(Default)]
pub(crate) struct StandingApprovals(BTreeMap<StandingId, Grant>);

struct Grant {
    limits: StandingLimits,
    required: u32,
    votes: u32,
    voters: BTreeSet<AgentId>,
    intents: u64,
    records: u64,
    is_revoked: bool,
}

impl StandingApprovals {
    /// How many approvals one has, if its creation was seen.
    pub(crate) fn votes(&self, id: StandingId) -> Option<u32> {
        self.0.get(&id).map(|grant| grant.votes)
    }

    /// Who has approved one, if its creation was seen.
    pub(crate) fn voters(&self, id: StandingId) -> Option<&BTreeSet<AgentId>> {
        self.0.get(&id).map(|grant| &grant.voters)
    }

    /// Continues with a leaf of this actor and time; the error says what is wrong with it.
    pub(crate) fn take(
        &mut self,
        leaf: &LeafPeople,
        actor: Option<AgentId>,
        at: LogTime,
    ) -> Result<(), String> {
        let id = match *leaf {
            LeafPeople::StandingCreated { id, limits, required, .. } => {
                let new = Grant {
                    limits,
                    required,
                    votes: 0,
                    voters: BTreeSet::new(),
                    intents: 0,
                    records: 0,
                    is_revoked: false,
                };
                let is_second = self.0.insert(id, new).is_some();
                return if is_second { Err(format!("{id}: created twice")) } else { Ok(()) };
            }
            LeafPeople::StandingApproved(id, ..)
            | LeafPeople::StandingRevoked(id, _)
            | LeafPeople::StandingApplied(id, ..) => id,
            _ => return Ok(()),
        };
        let Some(grant) = self.0.get_mut(&id) else { return Ok(()) };
        grant.voters.extend(actor.filter(|_| matches!(leaf, LeafPeople::StandingApproved(..))));
        grant.step(leaf, at).map_err(|what| format!("{id}: {what}"))
    }
}

impl Grant {
    fn step(&mut self, leaf: &LeafPeople, at: LogTime) -> Result<(), &'static str> {
        match *leaf {
            // Others may have become void, so the number may also fall.
            LeafPeople::StandingApproved(_, votes, ..) if votes > self.votes.saturating_add(1) => {
                return Err("its number of approvals is wrong");
            }
            LeafPeople::StandingApproved(_, votes, ..) => self.votes = votes,
            LeafPeople::StandingRevoked(..) => self.is_revoked = true,
            LeafPeople::StandingApplied(_, _, records, _) => {
                self.intents = self.intents.saturating_add(1);
                self.records = self.records.saturating_add(records);
                let StandingLimits { intents, records, until } = self.limits;
                if self.votes < self.required {
                    return Err("used without the required approvals");
                }
                if self.is_revoked || at >= until {
                    return Err("used after its end");
                }
                if self.intents > intents || records.is_some_and(|max| self.records > max) {
                    return Err("used beyond its limits");
                }
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use types::{IntentId, KeyId};

    use super::*;

    #[test]
    fn a_use_is_within_what_people_approved() {
        let id = StandingId(1);
        let limits = StandingLimits { intents: 2, records: Some(10), until: LogTime(100) };
        let created = LeafPeople::StandingCreated {
            id,
            like: IntentId(1),
            limits,
            required: 1,
            reason: None,
            is_for_run: None,
        };
        let vote = |votes| LeafPeople::StandingApproved(id, votes, KeyId(1), None);
        let used = |records| LeafPeople::StandingApplied(id, 0, records, None);
        let cases = [
            (vec![vote(1), used(5), used(5)], 99, None),
            (vec![used(1)], 0, Some("used without the required approvals")),
            (vec![vote(2)], 0, Some("its number of approvals is wrong")),
            (vec![vote(1), used(5), used(6)], 0, Some("used beyond its limits")),
            (vec![vote(1), used(1), used(1), used(1)], 0, Some("used beyond its limits")),
            (vec![vote(1), used(1)], 100, Some("used after its end")),
            (
                vec![vote(1), LeafPeople::StandingRevoked(id, None), used(1)],
                0,
                Some("used after its end"),
            ),
        ];
        for (leaves, at, expected) in cases {
            let mut all = StandingApprovals::default();
            let fault = [&created]
                .into_iter()
                .chain(&leaves)
                .find_map(|leaf| all.take(leaf, None, LogTime(at)).err());
            assert_eq!(fault, expected.map(|what| format!("{id}: {what}")), "{leaves:?}");
        }
    }
}
