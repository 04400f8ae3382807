//! An undo needs the strictest approvals among the gates that may apply to its intents.

use super::named::{Candidates, Nomination, seats, unknown_nominations, with_seats};
use super::quorum::Quorum;
use super::verdict::Severity;
use super::{Intent, Model};
use crate::scenario::*;

impl Model {
    /// What a new undo needs under the policy in force.
    pub(super) fn quorum_of_undo(
        &self,
        undo: &Intent,
        is_restricted: bool,
        has_whole_rule: bool,
    ) -> Quorum {
        let gates = || self.policy.enforced(undo.request.resource);
        let mut quorum = Quorum::default();
        quorum.insiders_only = is_restricted || gates().any(hides_everything);
        let bars_starter = gates().any(|gate| gate.rules.contains(&Rule::ExcludeRevisers));
        let mut intents = undo.selected.iter().map(|name| &self.intents[name]);
        let was_hidden = intents
            .any(|one| one.is_restricted || one.stays_hidden || one.shown.quorum.insiders_only);
        let is_hidden = |one: &Intent| {
            let restricted = gates().filter(|gate| gate.is_restricted);
            let mut hidden = restricted.flat_map(|gate| self.intents_under(gate, undo));
            was_hidden || hidden.any(|other| other.name == one.name)
        };
        let mut all_named = Vec::new();
        for gate in gates() {
            if gate.when.is_none() {
                gate.rules.iter().for_each(|rule| quorum.add(*rule));
            }
            for &rule in &gate.rules {
                if !undo.skipped_rules.contains(&(gate.id, rule)) {
                    add_own_approvers(&mut quorum, gate, rule);
                }
                // The intents count like the records of one intent.
                let mut entries = vec![Vec::new(); unknown_nominations(rule).len()];
                for one in self.intents_under(gate, undo) {
                    quorum.add(rule);
                    let starter = bars_starter.then_some(STARTER);
                    let excluded = one.requester().into_iter().chain(starter).collect();
                    let among =
                        Candidates { excluded, insiders_only: is_hidden(one), earlier: &[] };
                    let named = if self.can_be_judged(one) && !self.lacks_lookup(gate, one) {
                        self.nominations(rule, &one.request, one.stored(), &among)
                    } else {
                        unknown_nominations(rule)
                    };
                    entries.iter_mut().zip(named).for_each(|(all, own)| Nomination::add(all, own));
                }
                all_named.push((rule, entries));
            }
        }
        if has_whole_rule {
            let excluded = Vec::from_iter(quorum.no_revisers.then_some(STARTER));
            let among = Candidates { excluded, insiders_only: quorum.insiders_only, earlier: &[] };
            all_named = self.without_overlaps(&quorum, all_named, &among);
        }
        with_seats(&quorum, &all_named)
    }

    /// Adds what the policy has begun to demand since the undo started. Its intents are not judged
    /// again, so a gate that has changed counts, and a new `from` needs its fallback.
    pub(super) fn with_later_demands(&self, undo: &Intent, mut quorum: Quorum) -> Quorum {
        let first = undo.first_policy.as_ref().expect("an undo remembers its policy");
        for gate in self.policy.enforced(undo.request.resource) {
            quorum.insiders_only |= hides_everything(gate);
            let unchanged = first.enforced(undo.request.resource).find(|old| {
                (old.id, old.when) == (gate.id, gate.when) && first.declares_like(&self.policy)
            });
            if unchanged.is_some() && undo.skipped_gates.contains(&gate.id) {
                continue;
            }
            for &rule in &gate.rules {
                quorum.add(rule);
                if unchanged.is_none() || !undo.skipped_rules.contains(&(gate.id, rule)) {
                    add_own_approvers(&mut quorum, gate, rule);
                }
                if !unchanged.is_some_and(|old| old.rules.contains(&rule)) {
                    let needed = seats(rule, &unknown_nominations(rule));
                    needed.into_iter().for_each(|seats| quorum.require(seats));
                }
            }
        }
        quorum
    }

    /// The gates whose `when` is false for all intents of a new undo.
    pub(super) fn gates_to_skip(&self, undo: &Intent) -> Vec<usize> {
        let gates = self.policy.enforced(undo.request.resource);
        let is_false =
            |gate: &&Gate| gate.when.is_some() && self.intents_under(gate, undo).is_empty();
        gates.filter(is_false).map(|gate| gate.id).collect()
    }

    /// The rules with `approvers` that are known to hold none of the intents of a new undo.
    pub(super) fn rules_to_skip(&self, undo: &Intent) -> Vec<(usize, Rule)> {
        let may_hold = |gate: &Gate, rule, one: &Intent| {
            matches!(rule, Rule::RequireEarlier(_) | Rule::HoldAfter(_))
                || !self.can_be_judged(one)
                || gate.when.is_some_and(|when| self.evaluate(when, one, one.stored()).is_none())
                || !self.causes(gate, rule, one, one.stored()).is_empty()
        };
        let mut skipped = Vec::new();
        for gate in self.policy.enforced(undo.request.resource) {
            for &rule in gate.rules.iter().filter(|rule| gate.approvers_of(**rule).is_some()) {
                if !self.intents_under(gate, undo).iter().any(|one| may_hold(gate, rule, one)) {
                    skipped.push((gate.id, rule));
                }
            }
        }
        skipped
    }

    fn intents_under(&self, gate: &Gate, undo: &Intent) -> Vec<&Intent> {
        let may_apply = |one: &&Intent| {
            let is_false = |when| self.evaluate(when, one, one.stored()) == Some(false);
            !(self.can_be_judged(one) && gate.when.is_some_and(is_false))
        };
        undo.selected.iter().map(|name| &self.intents[name]).filter(may_apply).collect()
    }

    /// Whether a gate's `when` needs a look-up that was not stored. Its rules are then not read.
    fn lacks_lookup(&self, gate: &Gate, intent: &Intent) -> bool {
        let fails = |when: Condition| {
            when.looks_up().is_some() && self.evaluate(when, intent, Lookup::Failed).is_none()
        };
        intent.stored_lookup.is_none() && gate.when.is_some_and(fails)
    }

    /// No rule can read a payload that was erased, or that breaks its schema.
    fn can_be_judged(&self, intent: &Intent) -> bool {
        let objection = self.objection_of_declarations(&intent.request);
        !intent.is_redacted && objection.is_none_or(|one| one.severity != Severity::Block)
    }
}

/// Budgets do not apply to an undo, so their approvers are not asked.
fn add_own_approvers(quorum: &mut Quorum, gate: &Gate, rule: Rule) {
    if let Some(who) = gate.approvers_of(rule).filter(|_| !matches!(rule, Rule::Budget(_))) {
        quorum.add(Rule::Approvers(who));
    }
}

fn hides_everything(gate: &Gate) -> bool {
    gate.is_restricted && gate.when.is_none()
}
