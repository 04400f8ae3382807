//! Which gates of a set restrict an intent, and to which groups.

use alloc::string::String;
use alloc::vec::Vec;

use crate::coverage::resembled_coverage;
use crate::set::{GateRules, PolicySet};
use crate::visibility::Restriction;

impl GateRules {
    /// The restriction of an intent to which this gate applies.
    #[must_use]
    pub fn restriction(&self) -> Option<Restriction> {
        let groups = self.visible_to.as_ref()?.groups.clone();
        Some(Restriction { gate: self.history_name().into(), groups, is_provisional: false })
    }
}

impl PolicySet {
    /// Whether an enforced gate has `visible_to`.
    #[must_use]
    pub fn has_restrictions(&self) -> bool {
        self.gates.iter().any(|gate| gate.visible_to.is_some())
    }

    /// The groups that a stored restriction admits under this set.
    #[must_use]
    pub fn groups_admitted_by<'a>(&'a self, restriction: &'a Restriction) -> &'a [String] {
        let gate = self.gates.iter().find(|gate| gate.history_name() == restriction.gate);
        let current = gate.and_then(|gate| gate.visible_to.as_ref());
        current.map_or(&restriction.groups, |current| &current.groups)
    }

    /// The gates with `visible_to` that match these names, whatever their `when` says. An agent
    /// cannot avoid them with a trigger that no gate watches.
    pub fn restricting_gates<'a>(
        &'a self,
        resource: &str,
        trigger: Option<&str>,
    ) -> impl Iterator<Item = &'a GateRules> + use<'a> {
        let found = resembled_coverage(self, resource, trigger);
        let gates = found.scopes.into_iter().filter_map(move |scope| self.gate(scope));
        gates.filter(|gate| gate.visible_to.is_some())
    }

    /// The lists of groups that restrict an intent now. A gate without a `when` also restricts the
    /// intents that are older than its `visible_to`.
    #[must_use]
    pub fn audiences<'a>(
        &'a self,
        stored: &'a [Restriction],
        resource: &str,
        trigger: Option<&str>,
    ) -> Vec<&'a [String]> {
        let gates = self.restricting_gates(resource, trigger).filter(|gate| gate.when.is_none());
        let current = gates.filter_map(|gate| Some(gate.visible_to.as_ref()?.groups.as_slice()));
        stored.iter().map(|one| self.groups_admitted_by(one)).chain(current).collect()
    }
}
