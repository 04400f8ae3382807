//! Reading one entry of a list of rules, with its `message` and its `approvers`.
//!
//! Both stand inside the rule's mapping or next to the rule. An entry is one rule, apart from
//! `budgets`, which is a rule for each budget.

use policy::budgets::{BUDGETS, HOLD_AFTER, REQUIRE_EARLIER};
use policy::declared::{BLOCK_WHEN, Condition, OWNER_MAY_CONFIRM, REQUIRE_APPROVAL_WHEN};
use policy::rules::{APPROVERS, RuleKind};
use policy::set::Rule;
use yaml_reader::{Node, Report};

use super::approvers::read_approvers;
use super::budgets::{WINDOW, read_budget, read_order, read_short_form};
use super::expressions::{MESSAGE, read_expression, read_message};
use crate::rules::{Site, parse_rule};

/// The keys of a `require_approval_when` or `block_when` that is written as a mapping.
pub(super) const CONDITION_RULE: [&str; 4] = ["if", MESSAGE, APPROVERS, OWNER_MAY_CONFIRM];

/// What stands next to the key of a rule.
#[derive(Default)]
pub(super) struct Beside<'n> {
    pub(super) message: Option<String>,
    pub(super) approvers: Option<&'n Node>,
}

/// Reads the rules under one key.
pub(super) fn read_entry(
    (key, name): (&Node, &str),
    value: &Node,
    beside: &Beside<'_>,
    site: Site,
    report: &mut Report<'_>,
) -> Vec<Rule> {
    let parts: Vec<(u32, &Node)> = match value.list() {
        Some([]) if name == BUDGETS => {
            report.error(value, "expected at least one budget");
            Vec::new()
        }
        Some(budgets) if name == BUDGETS => budgets.iter().map(|one| (one.line, one)).collect(),
        _ => vec![(key.line, value)],
    };
    let read = |(line, node)| {
        let (node, message) = take_member(node, MESSAGE);
        let (node, approvers) = take_member(&node, APPROVERS);
        let message = match message {
            Some(own) => Some(read_message(&own, report)?),
            None => beside.message.clone(),
        };
        let kind = read_kind(name, &node, site, report)?;
        let approvers = match (approvers.as_ref(), beside.approvers) {
            (Some(own), Some(_)) => {
                report.error(own, "write `approvers` either inside the rule or next to it");
                return None;
            }
            (Some(one), None) | (None, Some(one)) => {
                Some(read_approvers(one, &kind, site, report)?)
            }
            (None, None) => None,
        };
        Some(Rule { line, kind, message, approvers })
    };
    parts.into_iter().filter_map(read).collect()
}

/// Refuses two budgets of one name in a list: they would share their totals.
pub(super) fn refuse_equal_budgets(rules: &[Rule], report: &mut Report<'_>) {
    let mut names = std::collections::BTreeSet::new();
    for rule in rules {
        if let RuleKind::Budget(budget) = &rule.kind
            && !names.insert(&budget.name)
        {
            let message = format!("there is already a budget `{}` here", budget.name);
            report.error(&Node::at_line(rule.line), &message);
        }
    }
}

fn read_kind(name: &str, node: &Node, site: Site, report: &mut Report<'_>) -> Option<RuleKind> {
    let is_window = |(key, _): &(Node, Node)| key.text().is_some_and(|key| WINDOW.contains(&key));
    match name {
        REQUIRE_APPROVAL_WHEN | BLOCK_WHEN => {
            read_condition_rule(node, name == BLOCK_WHEN, report).map(RuleKind::Condition)
        }
        BUDGETS => read_budget(node, report).map(|budget| RuleKind::Budget(budget.into())),
        "require_approval_over" if node.map().is_some_and(|all| all.iter().any(is_window)) => {
            read_short_form(node, report).map(|budget| RuleKind::Budget(budget.into()))
        }
        REQUIRE_EARLIER | HOLD_AFTER => {
            read_order(node, name == REQUIRE_EARLIER, report).map(RuleKind::Order)
        }
        _ => parse_rule(name, node, site, report),
    }
}

fn read_condition_rule(node: &Node, blocks: bool, report: &mut Report<'_>) -> Option<Condition> {
    let (mut condition, mut owner_may_confirm) = (node, false);
    if node.is_map() {
        let fields = report.fields(node, &CONDITION_RULE)?;
        condition = report.required(node, &fields, "if")?;
        if let Some(flag) = fields.get(OWNER_MAY_CONFIRM) {
            owner_may_confirm = report.flag(flag)?;
            if blocks {
                let why = "nobody can confirm what a rule blocks; write `require_approval_when`";
                report.error(flag, why);
            }
        }
    }
    let source = read_expression(condition, false, report)?.source;
    Some(Condition { source, blocks, owner_may_confirm })
}

/// A rule's value without one of its members, and the value of that member.
fn take_member(node: &Node, name: &str) -> (Node, Option<Node>) {
    let members = node.map().unwrap_or_default().iter().cloned();
    let (taken, others): (Vec<_>, Vec<_>) = members.partition(|(key, _)| key.text() == Some(name));
    let Some((_, value)) = taken.into_iter().next() else { return (node.clone(), None) };
    let rest = if others.is_empty() { Node::null_at(node) } else { Node::mapping_at(node, others) };
    (rest, Some(value))
}
