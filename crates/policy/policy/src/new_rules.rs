//! The order rules that came into force after an intent was submitted.

use alloc::collections::BTreeSet;

use crate::facts::Facts;
use crate::rules::RuleKind;
use crate::set::{PolicySet, Rule, RuleList};

impl Facts {
    /// Notes the order rules of `set` whose marks nobody left under the policies of the submit.
    pub fn note_new_order_rules(&mut self, set: &PolicySet, at_submit: &PolicySet) {
        if !self.has_present_rules || set.digest == at_submit.digest {
            return;
        }
        let group = |rule: &Rule| match &rule.kind {
            RuleKind::Order(order) => Some(order.group()),
            _ => None,
        };
        let known: BTreeSet<_> =
            at_submit.lists().flat_map(RuleList::all).filter_map(group).collect();
        let is_new = |rule: &Rule| group(rule).is_some_and(|group| !known.contains(&group));
        for scope in &mut self.findings {
            let rules = set.list(scope.scope).and_then(|list| list.in_force(scope.environment));
            let new = (0..).zip(rules.unwrap_or_default()).filter(|(_, rule)| is_new(rule));
            scope.new_order_rules = new.map(|(position, _)| position).collect();
        }
    }
}
