//! Rules checked against their cluster: how many people they ask for.

use std::collections::BTreeSet;

use policy::ApprovalRule;
use policy::rules::APPROVERS;
use policy::set::{PolicySet, Rule, RuleList};

use super::Problem;
use super::together::unmet_together;

/// The most people that a rule of the set asks for.
#[must_use]
pub fn people_needed(set: &PolicySet) -> u32 {
    let rules = set.lists().flat_map(RuleList::all);
    rules.filter_map(needed).max().unwrap_or(0)
}

/// A warning for each rule that asks for more people than may approve.
#[must_use]
pub fn beyond_people(set: &PolicySet, people: u32) -> Vec<Problem> {
    told_of(set, |rule| {
        let count = needed(rule).filter(|count| *count > people)?;
        let key = if rule.approvers.is_some() { APPROVERS } else { rule.kind.key() };
        Some(format!(
            "`{key}: {count}` asks for more people than may approve, {people}: nothing that it \
             holds is ever allowed"
        ))
    })
}

/// A problem for each rule with groups that `objection` has something against: alone, or else with
/// the rules that apply to every intent that it applies to.
pub fn beyond_groups(
    set: &PolicySet,
    mut objection: impl FnMut(&ApprovalRule) -> Option<String>,
) -> Vec<Problem> {
    let alone = told_of(set, |rule| {
        let rule = rule.approvals().filter(|rule| !rule.needs(&[]).is_empty())?;
        let mut alone = ApprovalRule::default();
        alone.add(rule.count, &rule.needs(&[]));
        objection(&alone)
    });
    if alone.is_empty() { unmet_together(set, objection) } else { alone }
}

/// The problems that `say` finds in rules, at most one per line.
fn told_of(set: &PolicySet, mut say: impl FnMut(&Rule) -> Option<String>) -> Vec<Problem> {
    // An environment repeats the rules that it keeps.
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    for list in set.lists() {
        for rule in list.all() {
            let said = say(rule).filter(|_| seen.insert((list.document, rule.line)));
            if let Some(message) = said {
                let file = set.place(list.document, rule.line).file;
                found.push(Problem { file, line: rule.line, column: 1, message, nearest: None });
            }
        }
    }
    found
}

fn needed(rule: &Rule) -> Option<u32> {
    rule.approvals().filter(|rule| rule.needs(&[]).is_empty()).map(|rule| rule.count)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::compiled;

    #[test]
    fn more_people_than_there_are_is_told_once_for_each_rule() {
        let gates = "gates:\n- name: g\n  resource: r\n  policies:\n  - require_approvals: 10\n  \
                     - environments: {prod: {require_approvals: 4}, dev: {}}\n";
        let set = compiled(&[("g.yaml", gates), ("p.yaml", "require_approvals: 3")]).set;
        assert_eq!(people_needed(&set), 10);
        let told = |people| -> Vec<String> {
            beyond_people(&set, people).iter().map(ToString::to_string).collect()
        };
        assert!(told(10).is_empty());
        assert_eq!(
            told(4),
            ["g.yaml:5:1: `require_approvals: 10` asks for more people than may approve, 4: \
              nothing that it holds is ever allowed"]
        );
        assert_eq!(told(2).len(), 3);
    }
}
