//! Reading the `approvers` of a rule, and the `from` of `require_approvals`.
//!
//! Invariant: the names come from a look-up or from a table in the policy. What an agent sends can
//! select among them, but is never a name itself.

use std::collections::BTreeMap;

use expression::composed;
use payloads::text::excerpt;
use policy::approvers::{NAMES_MAX, NamesAt};
use policy::rules::{RequireApprovals, RuleKind};
use yaml_reader::{Node, Report};

use super::declarations::is_name;
use super::expressions::{check, read_expression};
use crate::rules::{Site, require_approvals};

const FORMS: &str = "expected a field of a look-up, such as `lookup.centre.owner`, or a table, \
                     such as `{by: payload.centre, table: {CC-1: ann@acme.example}}`; an agent \
                     must not name its own approver, so no other expression is allowed";

/// Reads the `approvers` of a rule.
pub(super) fn read_approvers(
    node: &Node,
    rule: &RuleKind,
    site: Site,
    report: &mut Report<'_>,
) -> Option<RequireApprovals> {
    let approvers = require_approvals::parse(node, report)?;
    let why = if rule.blocks() {
        "nobody can approve what a rule blocks; remove `approvers`, or use a rule that holds"
    } else if !rule.holds() {
        "only a rule that holds intents has `approvers`; move them to such a rule"
    } else if matches!(rule, RuleKind::Condition(rule) if rule.owner_may_confirm) {
        "write either `approvers` or `owner_may_confirm`"
    } else if site.named && rule.step().is_some() {
        "a named policy can skip this rule, and would then not ask its `approvers`; move the rule \
         to a gate"
    } else if !approvers.from.is_empty() {
        "`approvers` cannot come from data; name a `group`, or write `require_approvals` in a gate \
         with `when`"
    } else {
        return Some(approvers);
    };
    report.error(node, why);
    None
}

/// Returns the expression to evaluate, and how its value leads to names.
pub(crate) fn read_from(node: &Node, report: &mut Report<'_>) -> Option<(String, NamesAt)> {
    if node.is_map() {
        let fields = report.fields(node, &["by", "table"])?;
        let key = read_expression(report.required(node, &fields, "by")?, false, report)?;
        let table = read_table(report.required(node, &fields, "table")?, report)?;
        return Some((key.source, NamesAt::Table(table)));
    }
    let text = node.text().unwrap_or_default().trim();
    let is_field = |name: &&str| {
        !name.is_empty() && name.chars().all(|one| one.is_alphanumeric() || "_-".contains(one))
    };
    match text.split('.').collect::<Vec<_>>().as_slice() {
        ["lookup", name, path @ ..]
            if is_name(name) && !path.is_empty() && path.iter().all(is_field) =>
        {
            let lookup = check(node, (text, 0.."lookup.".len() + name.len()), false, report)?;
            let path = path.iter().map(|field| (*field).to_owned()).collect();
            Some((lookup.source, NamesAt::Path(path)))
        }
        _ => {
            report.error(node, FORMS);
            None
        }
    }
}

fn read_table(node: &Node, report: &mut Report<'_>) -> Option<Vec<(String, Vec<String>)>> {
    let Some(rows) = node.map().filter(|rows| !rows.is_empty()) else {
        report.error(node, "expected keys with their approvers, such as `CC-1: ann@acme.example`");
        return None;
    };
    let (mut table, mut lines) = (BTreeMap::new(), BTreeMap::new());
    for (key, value) in rows {
        let names = match value.list() {
            Some(_) => report.text_list(value)?,
            None => vec![report.text(value)?],
        };
        if names.len() > NAMES_MAX {
            report.error(value, &format!("more than {NAMES_MAX} names; name a group instead"));
            return None;
        }
        let text = report.key(key)?;
        // YAML takes `100` and `"100"` for two keys.
        if let Some(line) = lines.insert(composed(text.into()), key.line) {
            let message = format!(
                "the key `{}` is also on line {line}, and only one row counts; write one row \
                 with a list of names",
                excerpt(text)
            );
            report.warn(key, &message);
        }
        table.insert(text.to_owned(), names);
    }
    Some(table.into_iter().collect())
}
