//! Reading `visible_to`, and checking it against the other rules for the same intents.

use policy::budgets::Measure;
use policy::visibility::VisibleTo;
use policy::{GateRules, PolicySet, Rule, RuleKind, ScopeRef};
use types::glob;
use types::group::{GROUP_NAME, is_group_name};
use types::limits::{POLICY_PROBLEMS_MAX, RULE_GROUPS_MAX};
use yaml_reader::{Node, Problem, Report};

/// How the intents of a scope relate to those of a restricted gate.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Overlap {
    Certain,
    /// It depends on the `when` of one of them.
    Conditional,
}

pub(super) fn read_visible_to(node: &Node, report: &mut Report<'_>) -> Option<VisibleTo> {
    let mut groups = report.text_list(node)?;
    groups.sort();
    groups.dedup();
    if groups.len() > RULE_GROUPS_MAX {
        let message = format!("`visible_to` lists at most {RULE_GROUPS_MAX} groups; merge some");
        report.error(node, &message);
    } else if !groups.iter().all(|name| is_group_name(name)) {
        report.error(node, GROUP_NAME);
    }
    Some(VisibleTo { line: node.line, groups })
}

/// Adds warnings about what `visible_to` does not hide.
///
/// # Errors
/// The rules that need approvers who could not see what they approve.
pub(super) fn check(set: &PolicySet, warnings: &mut Vec<Problem>) -> Result<(), Vec<Problem>> {
    let problem = |document, line, message| Problem {
        file: set.place(document, line).file,
        line,
        column: 1,
        message,
        nearest: None,
    };
    for gate in &set.shadow_gates {
        let Some(visible_to) = &gate.visible_to else { continue };
        let message = "`visible_to` hides nothing while its gate is in shadow mode";
        warnings.push(problem(gate.rules.document, visible_to.line, message.to_owned()));
    }
    let mut errors = Vec::new();
    for gate in &set.gates {
        let Some(VisibleTo { groups, .. }) = &gate.visible_to else { continue };
        for scope in set.scopes() {
            let Some(list) = set.list(scope) else { continue };
            let overlap = overlap(set, scope, gate);
            for rule in list.all() {
                let name = &gate.name;
                let (found, message) = if overlap.is_some()
                    && let Some(group) = outside_approver(rule, groups)
                {
                    let message = format!(
                        "group `{group}` cannot see the intents of gate `{name}`, so it cannot \
                         approve them; add it to that gate's `visible_to`, or ask another group"
                    );
                    let is_error = overlap == Some(Overlap::Certain);
                    (if is_error { &mut errors } else { &mut *warnings }, message)
                } else if overlap.is_some()
                    && adds_up_values(&rule.kind)
                    && !is_as_private(set, scope, gate)
                {
                    let message = format!(
                        "this budget includes the amounts of the restricted gate `{name}`, and \
                         other intents show its total; give that gate a budget of its own"
                    );
                    (&mut *warnings, message)
                } else if watches(&rule.kind, gate) && !is_as_private(set, scope, gate) {
                    let message = format!(
                        "this rule's reasons tell other reviewers which keys the intents of the \
                         restricted gate `{name}` had; move it to a gate with the same `visible_to`"
                    );
                    (&mut *warnings, message)
                } else {
                    continue;
                };
                // Environments repeat the rules that they keep.
                let new = problem(list.document, rule.line, message);
                if found.len() < POLICY_PROBLEMS_MAX && !found.contains(&new) {
                    found.push(new);
                }
            }
        }
    }
    if errors.is_empty() { Ok(()) } else { Err(errors) }
}

/// Returns `None` if nothing shows that an intent meets both. A held intent that does all the same
/// reports `too_few_approvers`.
fn overlap(set: &PolicySet, scope: ScopeRef, gate: &GateRules) -> Option<Overlap> {
    let resources: Vec<&str> = match scope {
        ScopeRef::Gate(_) => set.gate(scope)?.resources().collect(),
        ScopeRef::Resource(_) => vec![set.name(scope)?],
        ScopeRef::Named(_) => vec![gate.matching("*")?],
        ScopeRef::Default | ScopeRef::Shadow(_) => return None,
    };
    let is_wider = gate.resources().any(|own| resources.iter().any(|one| glob::matches(one, own)));
    let is_narrower = resources.iter().any(|one| gate.matching(one).is_some());
    let trigger = set.gate(scope).and_then(|other| other.trigger.as_ref());
    let triggers_differ = trigger.zip(gate.trigger.as_ref()).is_some_and(|(one, two)| one != two);
    if triggers_differ || !(is_wider || is_narrower) {
        return None;
    }
    let is_certain = match (set.when(scope), &gate.when) {
        (Some(one), Some(other)) if one.source != other.source => return None,
        (Some(_), None) => is_narrower,
        (None, Some(_)) => is_wider,
        _ => true,
    };
    Some(if is_certain { Overlap::Certain } else { Overlap::Conditional })
}

fn outside_approver<'r>(rule: &'r Rule, admitted: &[String]) -> Option<&'r String> {
    let rule = rule.approvals()?;
    let needs = rule.all_of.iter().chain(rule.from.iter().map(|from| &from.fallback));
    let escalations = needs.clone().filter_map(|need| Some(&need.escalation.as_ref()?.to));
    let mut groups = needs.map(|need| &need.group).chain(escalations);
    groups.find(|group| !admitted.contains(group))
}

fn watches(rule: &RuleKind, gate: &GateRules) -> bool {
    matches!(rule, RuleKind::Order(order) if order.resources().any(|one| gate.overlaps(one)))
}

fn adds_up_values(rule: &RuleKind) -> bool {
    let RuleKind::Budget(budget) = rule else { return false };
    !budget.is_short_form && matches!(budget.measure, Measure::Sum(_))
}

/// Whether everybody who sees the intents of a scope is admitted by the gate.
fn is_as_private(set: &PolicySet, scope: ScopeRef, gate: &GateRules) -> bool {
    let Some(other) = set.gate(scope) else { return false };
    let is_included = gate.when.is_none()
        && other.resources().all(|one| gate.matching(one).is_some())
        && (gate.trigger.is_none() || gate.trigger == other.trigger);
    let lists = other.visible_to.as_ref().zip(gate.visible_to.as_ref());
    is_included
        || lists.is_some_and(|(own, all)| own.groups.iter().all(|one| all.groups.contains(one)))
}

#[cfg(test)]
mod tests {
    use crate::{SourceFile, compile};

    /// What the compiler says about privacy for a restricted gate and a second gate.
    fn verdict(visible_to: &str, keys: &str, rule: &str) -> &'static str {
        let text = format!(
            "gates:\n- {{name: hr, resource: hr.*, trigger: write, visible_to: {visible_to}, \
             policies: [require_approval: always]}}\n\
             - {{name: other, {keys}, policies: [{rule}]}}"
        );
        let is_ours = |problem: &super::Problem| {
            ["visible_to", "restricted", "group's"].iter().any(|w| problem.message.contains(w))
        };
        match compile(&[SourceFile { name: "g.yaml".into(), bytes: text.into() }]) {
            Err(problems) if problems.iter().all(is_ours) => "error",
            Err(problems) => panic!("{problems:?}"),
            Ok(compiled) if compiled.warnings.iter().any(is_ours) => "warning",
            Ok(_) => "fine",
        }
    }

    #[test]
    #[rustfmt::skip]
    fn approvers_must_be_able_to_see_what_they_approve() {
        let (hr, it) = ("require_approvals: {group: hr}", "require_approvals: {group: it}");
        let later = "require_approvals: {group: hr, escalate: {after: 1m, to: it}}";
        let in_prod = "environments: {prod: {require_approvals: {group: it}}}";
        let sum = "budgets: [{name: all, sum: payload.amount, max: 9, within: 1h}]";
        let after = "hold_after: {resource: '*.pay', same: payload.who, within: 1h}";
        let other = "hold_after: {resource: 'crm.*', same: payload.who, within: 1h}";
        let cases = [
            ("[hr]",     "resource: hr.pay",                            hr,      "fine"),
            ("[hr]",     "resource: hr.pay",                            it,      "error"),
            ("[hr, it]", "resource: hr.pay",                            it,      "fine"),
            ("[hr]",     "resource: hr.pay",                            later,   "error"),
            ("[hr]",     "resource: hr.pay",                            in_prod, "error"),
            ("[hr]",     "resource: '*'",                               it,      "error"),
            ("[hr]",     "resource: crm",                               it,      "fine"),
            ("[hr]",     "resource: [crm, hr.pay]",                     it,      "error"),
            ("[hr]",     "resource: hr.pay, trigger: read",             it,      "fine"),
            ("[hr]",     "resource: hr.pay, when: payload.amount > 1",  it,      "error"),
            ("[hr]",     "resource: '*', when: payload.amount > 1",     it,      "warning"),
            ("[hr]",     "resource: a, mode: shadow, visible_to: [it]", it,      "warning"),
            ("[hr]",     "resource: '*'",                               sum,     "warning"),
            ("[hr]",     "resource: hr.pay, trigger: write",            sum,     "fine"),
            ("[hr]",     "resource: crm",                               after,   "warning"),
            ("[hr]",     "resource: crm, visible_to: [hr]",             after,   "fine"),
            ("[hr]",     "resource: crm",                               other,   "fine"),
            ("[h r]",    "resource: crm",                               hr,      "error"),
        ];
        for (visible_to, keys, rule, expected) in cases {
            assert_eq!(verdict(visible_to, keys, rule), expected, "{visible_to}, {keys}, {rule}");
        }
    }
}
