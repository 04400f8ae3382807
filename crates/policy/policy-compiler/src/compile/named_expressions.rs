//! Reading `expressions`, the named expressions that every document of the set may refer to.

use std::collections::BTreeSet;

use expression::NAMED_MAX;
use policy::declared::NamedExpression;
use policy::set::PolicySet;
use yaml_reader::{Node, Problem, Report};

use super::declarations::{EXPRESSIONS, members};
use super::expressions::read_expression;

/// The names and sources in a document, before any of them is checked.
pub(super) fn sources(root: &Node) -> impl Iterator<Item = (String, String)> {
    let top = root.map().unwrap_or_default();
    let section = top.iter().find(|(key, _)| key.text() == Some(EXPRESSIONS));
    let entries = section.and_then(|(_, value)| value.map()).unwrap_or_default();
    entries.iter().filter_map(|(name, value)| Some((name.text()?.to_owned(), written(value))))
}

/// Reads and checks the definitions, each with the place of its name.
pub(super) fn read_named(
    node: &Node,
    document: u32,
    report: &mut Report<'_>,
) -> Vec<(NamedExpression, Node)> {
    let mut all = Vec::new();
    for (name, key, value) in members(node, EXPRESSIONS, report) {
        if !report.named.contains(&name) {
            report.error(key, &format!("more than {NAMED_MAX} named expressions in the set"));
        } else if read_expression(value, false, report).is_some() {
            let source = written(value);
            all.push((NamedExpression { name, source, document, line: key.line }, key.clone()));
        }
    }
    all
}

/// A warning for each name that no expression of the set uses.
pub(super) fn unused(set: &PolicySet, used: &BTreeSet<String>) -> Vec<Problem> {
    let warning = |named: &NamedExpression| Problem {
        file: set.place(named.document, named.line).file,
        line: named.line,
        column: 1,
        message: format!("no rule uses `expr.{}`; use it or remove it", named.name),
        nearest: None,
    };
    set.named_expressions.iter().filter(|one| !used.contains(&one.name)).map(warning).collect()
}

fn written(node: &Node) -> String {
    match node.flag() {
        Some(flag) => flag.to_string(),
        None => node.written().unwrap_or_default().to_owned(),
    }
}
