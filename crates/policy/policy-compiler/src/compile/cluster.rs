//! Rules checked against their cluster: how many people they ask for, and the feature level that
//! they need.

use std::collections::BTreeSet;

use payloads::shell::actions::GUESSED;
use policy::ApprovalRule;
use policy::declared::OWNER_MAY_CONFIRM;
use policy::rules::{APPROVERS, RuleKind};
use policy::set::{PolicySet, Rule, RuleList};
use policy::visibility::VISIBLE_TO;
use types::Feature;

use super::Problem;
use super::together::unmet_together;
use crate::conditions::{Declarations, Expression};
use crate::expressions::RuleExpressions;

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

/// A problem for each rule that needs a higher feature level than this one.
#[must_use]
pub fn beyond_level(set: &PolicySet, level: u32) -> Vec<Problem> {
    let mut problems = told_of(set, |rule| {
        let needed = Some(rule.feature_level()).filter(|needed| *needed > level)?;
        let word = match &rule.kind {
            _ if rule.approvers.is_some() => APPROVERS,
            _ if rule.kind.feature_level() < needed => "message",
            RuleKind::FieldChecks(_) => "message",
            RuleKind::Budget(budget) if budget.is_short_form => "within",
            RuleKind::RequireApprovalIfClears(_) => "except",
            RuleKind::RateLimits(_) => "of: gate",
            RuleKind::RequireApprovals(rule) if !rule.from.is_empty() => "from",
            RuleKind::RequireApprovals(_) => "group",
            RuleKind::Condition(rule) if rule.owner_may_confirm => OWNER_MAY_CONFIRM,
            rule => rule.key(),
        };
        Some(needs_level(word, needed, level))
    });
    let quotas = set
        .quotas
        .iter()
        .map(|quotas| ("quotas", Feature::Quotas.level(), quotas.document, quotas.line));
    let lists = set
        .named_lists
        .iter()
        .map(|list| ("lists", Feature::Conditions.level(), list.document, list.line));
    let lookups = set.lookups.iter().map(|lookup| {
        let (key, needed) = match lookup {
            _ if lookup.schema.is_some() => ("schema", Feature::Declarations.level()),
            _ if !lookup.pins.is_empty() => ("pin", Feature::LookupOptions.level()),
            _ if !lookup.options.accepted.is_empty() => ("accept", Feature::LookupOptions.level()),
            _ if lookup.options.follows_links => ("follow_links", Feature::LookupOptions.level()),
            _ if lookup.retry_for_ms.is_some() => ("retry_for", Feature::LookupOptions.level()),
            _ => ("lookups", Feature::Conditions.level()),
        };
        (key, needed, lookup.document, lookup.line)
    });
    let conditions = set.gates.iter().filter_map(|gate| {
        Some(("when", Feature::Conditions.level(), gate.rules.document, gate.when.as_ref()?.line))
    });
    let declarations = set.gates.iter().filter_map(|gate| {
        let declared = gate.records.as_ref()?;
        Some((declared.key(), Feature::Statements.level(), gate.rules.document, declared.line))
    });
    let presentations = set.gates.iter().filter_map(|gate| {
        let declared = gate.presentation.as_ref()?;
        let key = if declared.title.is_some() { "title" } else { "key_fields" };
        Some((key, Feature::Review.level(), gate.rules.document, declared.line))
    });
    let shadows = set.shadow_gates.iter().map(|gate| &gate.rules);
    let shadows =
        shadows.map(|list| ("mode: shadow", Feature::Shadow.level(), list.document, list.line));
    let others = quotas.chain(lists).chain(lookups).chain(conditions).chain(shadows);
    let others = others.chain(declarations).chain(presentations).chain(newer_syntax(set));
    let renamed = set.gates.iter().chain(&set.shadow_gates).filter(|gate| gate.formerly.is_some());
    let renamed = renamed.map(|gate| {
        ("formerly", Feature::FormerNames.level(), gate.rules.document, gate.rules.line)
    });
    let others = others.chain(renamed).chain(shadow_approvers(set));
    let others = others.chain(set.gates.iter().chain(&set.shadow_gates).filter_map(|gate| {
        Some((
            VISIBLE_TO,
            Feature::Privacy.level(),
            gate.rules.document,
            gate.visible_to.as_ref()?.line,
        ))
    }));
    let others = others.chain(set.declarations.iter().map(|one| match one.programs {
        Some(_) => ("programs", Feature::GuessedCommands.level(), one.document, one.line),
        None => ("resources", Feature::Declarations.level(), one.document, one.line),
    }));
    if let Some(place) = set.complete.clone().filter(|_| !Feature::Declarations.is_on_at(level)) {
        let message = needs_level("resources_complete", Feature::Declarations.level(), level);
        problems.push(Problem {
            file: place.file,
            line: place.line,
            column: 1,
            message,
            nearest: None,
        });
    }
    for (word, needed, document, line) in others.filter(|(_, needed, ..)| *needed > level) {
        let (file, message) = (set.place(document, line).file, needs_level(word, needed, level));
        problems.push(Problem { file, line, column: 1, message, nearest: None });
    }
    problems
}

/// Each use of `approvers` in shadow mode, with its level and place.
fn shadow_approvers(set: &PolicySet) -> BTreeSet<(&'static str, u32, u32, u32)> {
    let lists = set.shadow_gates.iter().map(|gate| &gate.rules);
    let rules = lists.flat_map(|list| list.all().map(|rule| (list.document, rule)));
    rules
        .filter(|(_, rule)| rule.approvers.is_some())
        .map(|(document, rule)| (APPROVERS, rule.feature_level(), document, rule.line))
        .collect()
}

/// Each use of a variable or a syntax that is newer than conditions, with its level and place.
fn newer_syntax(set: &PolicySet) -> BTreeSet<(&'static str, u32, u32, u32)> {
    const NEWER: [(&str, u32); 7] = [
        ("shell", Feature::Statements.level()),
        ("sql", Feature::Statements.level()),
        ("user", Feature::VerifiedUsers.level()),
        ("rollback", Feature::ReleaseChecks.level()),
        ("write_time", Feature::WriteTime.level()),
        ("reversible", Feature::WriteEffects.level()),
        ("actions", Feature::Actions.level()),
    ];
    let declarations = Declarations::new(&set.named_lists, &set.lookups);
    let mut found = BTreeSet::new();
    let mut look = |expression: &Expression, document, line| {
        let used = NEWER.into_iter().filter(|(name, _)| expression.uses(name));
        found.extend(used.map(|(name, level)| (name, level, document, line)));
        let fields = expression.item_fields("shell");
        let newer = payloads::shell::TARGET_FIELDS.into_iter().filter(|it| fields.contains(*it));
        found.extend(newer.map(|name| (name, Feature::ShellTargets.level(), document, line)));
        if expression.item_fields("actions").contains(GUESSED) {
            found.insert((GUESSED, Feature::GuessedCommands.level(), document, line));
        }
        if expression.has_two_variable_macro {
            found.insert((
                "macro(key, value, …)",
                Feature::ShorterPolicies.level(),
                document,
                line,
            ));
        }
    };
    let named = set.named_expressions.iter();
    let mut keys: Vec<_> = named.map(|one| ("expressions", one.document, one.line)).collect();
    for list in set.lists().chain(set.shadow_gates.iter().map(|gate| &gate.rules)) {
        for rule in list.all() {
            let compiled = RuleExpressions::new(&rule.kind, &set.digest, &declarations);
            let expressions = compiled.iter().flat_map(RuleExpressions::all);
            expressions.for_each(|expression| look(expression, list.document, rule.line));
            if let RuleKind::Order(order) = &rule.kind {
                if !order.other_resources.is_empty() {
                    keys.push(("resource: […]", list.document, rule.line));
                }
                let earlier = order.same_as.iter().map(|source| declarations.compile(source));
                earlier.for_each(|expression| look(&expression, list.document, rule.line));
            }
        }
    }
    for gate in set.gates.iter().chain(&set.shadow_gates) {
        if !gate.other_resources.is_empty() {
            keys.push(("resource: […]", gate.rules.document, gate.rules.line));
        }
        if let Some(when) = &gate.when {
            look(&declarations.compile(&when.source), gate.rules.document, when.line);
        }
    }
    for (key, document, line) in keys {
        found.insert((key, Feature::ShorterPolicies.level(), document, line));
    }
    found
}

/// The message for a key of a document that needs a higher feature level.
#[must_use]
pub fn needs_level(word: &str, needed: u32, level: u32) -> String {
    format!(
        "`{word}` needs feature level {needed}, and {level} is in force: once every node runs this \
         build, raise it with `qgate cluster raise-level`"
    )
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

    #[test]
    fn a_rule_that_older_nodes_do_not_know_waits_for_the_feature_level() {
        let set = compiled(&[("p.yaml", "block_if_terms: [a]\nexpires_after: 3d")]).set;
        let told: Vec<String> = beyond_level(&set, 2).iter().map(ToString::to_string).collect();
        assert_eq!(told.len(), 1);
        assert!(
            told[0].starts_with("p.yaml:2:1: `expires_after` needs feature level 3"),
            "{told:?}"
        );
        assert!(beyond_level(&set, 3).is_empty());
        let quotas = ("g.yaml", "gate: {quotas: {per_agent: {intents_per_day: 1}}}");
        let set = compiled(&[quotas, ("p.yaml", "rate_limits: {per_agent_per_day: 1, of: gate}")]);
        assert_eq!((beyond_level(&set.set, 5).len(), beyond_level(&set.set, 6).len()), (2, 0));
    }
}
