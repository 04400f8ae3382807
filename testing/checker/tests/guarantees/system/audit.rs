//! Reading what the audit log says about the approvers of an intent.

use ledger::forms::audit::{Leaf, LeafBody};
use ledger::forms::people::{LeafApprovers, LeafPeople};
use ledger::query;
use types::IntentId;

use super::System;
use crate::scenario::*;

impl System {
    /// The approvers from data, as the last command that named any has recorded them.
    pub(super) fn named_approvers(&self, id: IntentId) -> Vec<(Nominees, usize)> {
        let (mut named, mut last) = (Vec::new(), None);
        for leaf in self.leaves(id) {
            if let LeafBody::People(people) = &leaf.body
                && let LeafPeople::ApproversNamed(entry) = &**people
            {
                if last.replace(leaf.index) != Some(leaf.index) {
                    named.clear();
                }
                named.push((self.nominees(entry), entry.count as usize));
            }
        }
        named
    }

    /// Whether the last vote on an intent is recorded as a confirmation.
    pub(super) fn is_confirmed(&self, id: IntentId) -> bool {
        let mut kinds = self.leaves(id).iter().map(|leaf| leaf.body.kind()).collect::<Vec<_>>();
        kinds.retain(|kind| ["approval_vote_recorded", "confirmation_recorded"].contains(kind));
        kinds.last() == Some(&"confirmation_recorded")
    }

    /// The entries since the start of the history, as of the last step.
    pub(crate) fn audit_log(&self) -> &[Leaf] {
        &self.audit
    }

    /// Reads the entries that the log has gained.
    pub(super) fn read_audit_log(&mut self) {
        let size = self.query(|state| query::tree_size(state));
        for sequence in self.first_leaf + self.audit.len() as u64..size {
            let (leaf, _) = self.query(|state| query::leaf(state, sequence)).expect("it exists");
            self.audit.push(leaf);
        }
    }

    fn leaves(&self, id: IntentId) -> Vec<&Leaf> {
        self.audit.iter().filter(|leaf| leaf.intent == Some(id)).collect()
    }

    fn nominees(&self, LeafApprovers { approvers, .. }: &LeafApprovers) -> Nominees {
        let is_named = |who: &Reviewer| approvers.people.contains(&self.reviewer(*who).agent.id);
        let people = Vec::from_iter(Reviewer::ALL.into_iter().filter(is_named));
        assert_eq!(people.len(), approvers.people.len(), "only reviewers are named");
        let groups = Vec::from_iter(approvers.groups.iter().map(String::as_str));
        match (groups.as_slice(), people.is_empty(), approvers.is_fallback) {
            (["finance"], true, true) => Nominees::Fallback,
            (["finance"], true, false) => Nominees::Group(Group::Finance),
            (["security"], true, false) => Nominees::Group(Group::Security),
            ([], false, false) => Nominees::People(people),
            _ => panic!("no value names {approvers:?}"),
        }
    }
}
