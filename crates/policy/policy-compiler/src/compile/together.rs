//! Approval rules as intents meet them: merged with the rules of every gate and entry that matches
//! whenever theirs does, and without the escalations that would begin after the intent has expired.
//!
//! Patterns that only overlap are not merged, nor are the `approvers` of several rules. A held
//! intent then says `too_few_approvers`.

use std::collections::{BTreeMap, BTreeSet};

use policy::ApprovalRule;
use policy::rules::RuleKind;
use policy::set::{PolicySet, Rule, RuleList};
use types::codec::encode;
use types::glob;

use super::Problem;

/// Other rules that a message names.
const PLACES_SHOWN: usize = 3;
const LATE: &str = "nobody can meet this rule in time: it needs an escalation that begins only \
                    after `expires_after`; shorten `after`, or lengthen `expires_after`";
const REVISER: &str = "a reviewer who revises the payload still counts as one of these approvers; \
                       add `reviser_may_approve: false`, or `true` if that is intended";

/// A list of rules, and the intents that it applies to.
#[derive(Clone, Copy)]
struct Scope<'s> {
    list: &'s RuleList,
    /// `None` for the default, which applies only where nothing else does.
    resource: Option<&'s str>,
    trigger: Option<&'s str>,
    /// It applies to only some of these intents: a named policy, or a gate with a `when`.
    is_selective: bool,
}

/// A problem for each list whose merged rule `objection` has something against.
pub(super) fn unmet_together(
    set: &PolicySet,
    mut objection: impl FnMut(&ApprovalRule) -> Option<String>,
) -> Vec<Problem> {
    let scopes = scopes(set, counts);
    if !scopes.iter().flat_map(|scope| scope.list.all()).any(has_groups) {
        return Vec::new();
    }
    let (mut found, mut told) = (Vec::new(), BTreeMap::new());
    for scope in &scopes {
        let mut lists: Vec<_> =
            scopes.iter().filter(|other| other.includes(scope)).map(|other| other.list).collect();
        // A gate has one scope for each of its resources.
        lists.dedup_by(|one, other| core::ptr::eq(*one, *other));
        let overlays = lists.iter().flat_map(|list| &list.environments);
        let environments: BTreeSet<_> = overlays.map(|one| Some(one.name.as_str())).collect();
        let mut cases = [None].into_iter().chain(environments).flat_map(|environment| {
            let own =
                in_force(scope.list, environment).iter().filter_map(|it| it.approvers.as_ref());
            [None].into_iter().chain(own.map(Some)).map(move |approvers| (environment, approvers))
        });
        let problem = cases.find_map(|(environment, approvers)| {
            let rules = lists.iter().flat_map(|list| in_force(list, environment));
            let (mut rule, expires_ms) = merged(rules);
            if let Some(approvers) = approvers {
                rule.add(approvers.count, &approvers.all_of);
            }
            let mut ask = |rule: &ApprovalRule| {
                let said = || objection(rule).filter(|_| !rule.all_of.is_empty());
                told.entry(encode(rule)).or_insert_with(said).clone()
            };
            ask(&rule.within(expires_ms))?;
            let said = ask(&rule).unwrap_or_else(|| LATE.into());
            let place = |list: &RuleList| {
                let first = in_force(list, environment).iter().find(|rule| counts(rule));
                set.place(list.document, first.map_or(list.line, |rule| rule.line))
            };
            let others = lists.iter().filter(|list| !core::ptr::eq(**list, scope.list));
            let others = others.take(PLACES_SHOWN).map(|list| place(list));
            let others: Vec<_> = others.map(|at| format!("{}:{}", at.file, at.line)).collect();
            let message = [
                environment.map(|name| format!("in environment `{name}`, ")),
                (!others.is_empty()).then(|| format!("together with {}, ", others.join(" and "))),
                Some(said),
            ];
            let (own, message) = (place(scope.list), message.into_iter().flatten().collect());
            Some(Problem { file: own.file, line: own.line, column: 1, message, nearest: None })
        });
        found.extend(problem);
    }
    found.dedup();
    found
}

/// A note for each rule that asks for a group or for several people, unless `reviser_may_approve`
/// is written for every intent that the rule applies to.
#[must_use]
pub fn reviser_notes(set: &PolicySet) -> Vec<Problem> {
    let is_choice = |rule: &Rule| matches!(rule.kind, RuleKind::ReviserMayApprove(_));
    let needs_several =
        |rule: &&Rule| has_groups(rule) || rule.approvals().is_some_and(|one| one.count > 1);
    let choosing = scopes(set, is_choice);
    let mut places = BTreeSet::new();
    for scope in scopes(set, counts) {
        let overlays = scope.list.environments.iter().map(|one| Some(one.name.as_str()));
        for environment in [None].into_iter().chain(overlays) {
            let mut others = choosing.iter().filter(|other| other.includes(&scope));
            if !others.any(|other| in_force(other.list, environment).iter().any(is_choice)) {
                let rules = in_force(scope.list, environment).iter().filter(needs_several);
                places.extend(rules.map(|rule| (scope.list.document, rule.line)));
            }
        }
    }
    let note = |(document, line)| {
        let file = set.place(document, line).file;
        Problem { file, line, column: 1, message: REVISER.into(), nearest: None }
    };
    places.into_iter().map(note).collect()
}

/// The lists that have a wanted rule.
fn scopes(set: &PolicySet, is_wanted: impl Fn(&Rule) -> bool) -> Vec<Scope<'_>> {
    let gates = set.gates.iter().flat_map(|gate| {
        gate.resources().map(move |resource| Scope {
            list: &gate.rules,
            resource: Some(resource),
            trigger: gate.trigger.as_deref(),
            is_selective: gate.when.is_some(),
        })
    });
    let entries = set.resources.iter().map(|entry| Scope {
        list: &entry.rules,
        resource: Some(&entry.resource),
        trigger: None,
        is_selective: false,
    });
    // A named policy applies to any resource, but only where a request names it.
    let named = set.named.iter().map(|policy| Scope {
        list: &policy.rules,
        resource: Some("*"),
        trigger: None,
        is_selective: true,
    });
    let default = set.default_policy.iter().map(|list| Scope {
        list,
        resource: None,
        trigger: None,
        is_selective: false,
    });
    gates
        .chain(entries)
        .chain(named)
        .chain(default)
        .filter(|scope| scope.list.all().any(&is_wanted))
        .collect()
}

impl Scope<'_> {
    /// Whether it applies to every intent that the other applies to. A pattern that matches the
    /// text of another matches all of that one's names.
    fn includes(&self, other: &Self) -> bool {
        let resources = self.resource.zip(other.resource);
        core::ptr::eq(self.list, other.list)
            || !self.is_selective
                && resources.is_some_and(|(own, others)| glob::matches(own, others))
                && (self.trigger.is_none() || self.trigger == other.trigger)
    }
}

fn counts(rule: &Rule) -> bool {
    rule.approvals().is_some() || matches!(rule.kind, RuleKind::ExpiresAfter(_))
}

fn has_groups(rule: &Rule) -> bool {
    rule.approvals().is_some_and(|needed| !needed.needs(&[]).is_empty())
}

fn in_force<'s>(list: &'s RuleList, environment: Option<&str>) -> &'s [Rule] {
    let overlay = list.environments.iter().find(|one| Some(one.name.as_str()) == environment);
    overlay.map_or(&list.rules, |one| &one.rules)
}

/// What these rules ask for together, and after how long the intent expires.
fn merged<'s>(rules: impl Iterator<Item = &'s Rule>) -> (ApprovalRule, u64) {
    let (mut merged, mut expires_ms) = (ApprovalRule::default(), u64::MAX);
    for rule in rules {
        match &rule.kind {
            RuleKind::RequireApprovals(needed) => merged.add(needed.count, &needed.needs(&[])),
            RuleKind::ExpiresAfter(expiry) => expires_ms = expires_ms.min(expiry.after_ms),
            _ => {}
        }
    }
    (merged, expires_ms)
}

#[cfg(test)]
mod tests {
    use super::reviser_notes;
    use crate::common::compiled;

    #[test]
    fn a_rule_for_several_people_gets_a_note_unless_policy_speaks_of_revisers() {
        let (two, choice) = ("{require_approvals: 2}", "{reviser_may_approve: false}");
        let other = "{expires_after: 1h}";
        // The rules of a gate for `a`, and the resource and rule of a second gate.
        let cases = [
            ("{require_approvals: 1}", "b", other, 0),
            (two, "b", other, 1),
            ("{require_approvals: {group: security}}", "b", other, 1),
            (two, "b", choice, 1),
            (two, "'*'", choice, 0),
            (two, "a", "{reviser_may_approve: true}", 0),
        ];
        for (rule, resource, second, notes) in cases {
            let gates = format!(
                "gates: [{{name: a, resource: a, policies: [{rule}]}}, \
                 {{name: b, resource: {resource}, policies: [{second}]}}]"
            );
            assert_eq!(reviser_notes(&compiled(&[("g.yaml", &gates)]).set).len(), notes, "{gates}");
        }
    }
}
