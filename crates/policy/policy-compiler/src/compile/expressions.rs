//! Reading expressions, conditions and messages, with errors at their place in the file.

use expression::{CompileError, Program};
use types::limits::{EXPRESSIONS_MAX, RULE_MESSAGE_BYTES_MAX};
use yaml_reader::{Node, Report};

use crate::conditions::{ITEM, VARIABLES};

/// The key of a rule's message.
pub(super) const MESSAGE: &str = "message";
/// The keys of a condition that is written as a mapping.
pub(super) const CONDITION: [&str; 2] = ["if", MESSAGE];

/// A valid expression.
pub(super) struct Checked {
    /// With its named expressions written out.
    pub(super) source: String,
    /// Whether it may use values that were read from a target, which agents must not see.
    pub(super) reads_target: bool,
}

/// Reads `EXPRESSION` or `{if: EXPRESSION, message: TEXT}`.
pub(super) fn read_condition(
    node: &Node,
    report: &mut Report<'_>,
) -> Option<(String, Option<String>)> {
    if !node.is_map() {
        return Some((read_expression(node, false, report)?.source, None));
    }
    let fields = report.fields(node, &CONDITION)?;
    let condition = report.required(node, &fields, "if")?;
    let source = read_expression(condition, false, report)?.source;
    match fields.get(MESSAGE) {
        Some(message) => Some((source, Some(read_message(message, report)?))),
        None => Some((source, None)),
    }
}

/// Reads the message of a rule.
pub(super) fn read_message(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let message = report.text(node)?.trim().to_owned();
    if message.is_empty() || message.len() > RULE_MESSAGE_BYTES_MAX {
        report.error(node, &format!("a message has 1 to {RULE_MESSAGE_BYTES_MAX} bytes"));
        return None;
    }
    Some(message)
}

/// Reads one expression, or a list of them.
pub(super) fn read_expressions(
    node: &Node,
    has_item: bool,
    report: &mut Report<'_>,
) -> Option<Vec<Checked>> {
    let items = node.list().unwrap_or(std::slice::from_ref(node));
    let all: Vec<_> = items.iter().map(|item| read_expression(item, has_item, report)).collect();
    all.into_iter().collect()
}

/// Reads an expression. `has_item` says whether it may use the variable `item`.
pub(super) fn read_expression(
    node: &Node,
    has_item: bool,
    report: &mut Report<'_>,
) -> Option<Checked> {
    let flag = node.flag().map(|flag| flag.to_string());
    let Some(text) = flag.as_deref().or(node.written()) else {
        let hint = if node.is_null() { "" } else { "; put it in quotes if it begins with [ or {" };
        report.error(node, &format!("expected an expression, found {}{hint}", node.kind()));
        return None;
    };
    if lost_its_negation(&report.source, node, text) {
        report.error(node, yaml_reader::LEADING_TAG);
        return None;
    }
    check(node, (text, 0..text.len()), has_item, report)
}

/// Checks the expression that is this part of a node's text.
pub(super) fn check(
    node: &Node,
    (text, part): (&str, std::ops::Range<usize>),
    has_item: bool,
    report: &mut Report<'_>,
) -> Option<Checked> {
    report.expressions += 1;
    if report.expressions > EXPRESSIONS_MAX {
        report.error(node, &format!("more than {EXPRESSIONS_MAX} expressions in one document"));
        return None;
    }
    let declared = report.declared.iter().map(String::as_str);
    let names: Vec<&str> =
        VARIABLES.into_iter().chain(has_item.then_some(ITEM)).chain(declared).collect();
    let is_declared = |prefix| names.iter().any(|name| name.starts_with(prefix));
    let written = &text[part.clone()];
    let expansion = match report.named.expand(written) {
        Ok(expansion) => expansion,
        Err(error) => {
            let place = locate(&report.source, node, text, part.start + offset(written, &error));
            report.error(&place, &error.message);
            return None;
        }
    };
    report.used_names.extend(expansion.names().map(str::to_owned));
    let source = expansion.source.as_str();
    match Program::compile(source, &names) {
        Ok(program) => {
            if let Some(name) = program.variables().iter().find(|name| name.starts_with("expr.")) {
                report.error(node, &format!("write `{name}` without any other punctuation"));
                return None;
            }
            let has_lookups = program.variables().iter().any(|name| name.starts_with("lookup."));
            let reads_target = has_lookups || source.contains("before");
            Some(Checked { source: source.trim().to_owned(), reads_target })
        }
        Err(error) => {
            let at = offset(source, &error);
            let place =
                locate(&report.source, node, text, part.start + expansion.written_offset(at));
            let within = expansion.name_at(at).map(|name| format!("in `expr.{name}`: "));
            let hint = match error.message.split('`').nth(1) {
                Some("lookup") if !is_declared("lookup.") => "; declare it under `lookups`",
                Some("lists") if !is_declared("lists.") => "; declare it under `lists`",
                Some("expr") if !is_declared("expr.") => "; declare it under `expressions`",
                _ => "",
            };
            report.error(&place, &format!("{}{}{hint}", within.unwrap_or_default(), error.message));
            None
        }
    }
}

/// YAML reads `! has(x)` as the text `has(x)` with an empty tag, which would invert the rule.
fn lost_its_negation(file: &str, node: &Node, text: &str) -> bool {
    let Some(line) = file.lines().nth(node.line.saturating_sub(1) as usize) else { return false };
    let before: String = line.chars().take(node.column.saturating_sub(1) as usize).collect();
    let is_at_tag = line[before.len()..].starts_with('!') && !text.starts_with('!');
    is_at_tag || before.trim_end().ends_with('!')
}

/// The byte of an expression at which an error is.
fn offset(source: &str, error: &CompileError) -> usize {
    let lines = source.split_inclusive('\n').take(error.line.saturating_sub(1) as usize);
    let start: usize = lines.map(str::len).sum();
    let columns = source[start..].chars().take(error.column.saturating_sub(1) as usize);
    start + columns.map(char::len_utf8).sum::<usize>()
}

/// The place in the file of a byte of a node's text.
///
/// YAML removes quotes, escapes and indentation, but keeps the order of all other characters. So
/// the visible characters of the text are matched one by one with those of the file.
fn locate(file: &str, node: &Node, text: &str, byte: usize) -> Node {
    let visible = |(_, letter): &(usize, char)| !letter.is_whitespace();
    let mut wanted = text.char_indices().filter(visible).peekable();
    let lines = (1..).zip(file.lines()).skip(node.line.saturating_sub(1) as usize);
    let letters = lines.flat_map(|(line, text)| (1..).zip(text.chars()).map(move |at| (line, at)));
    let mut place = Node::null_at(node);
    for (line, (column, letter)) in letters {
        if line == node.line && column < node.column {
            continue;
        }
        let Some((at, _)) = wanted.next_if(|(_, wanted)| *wanted == letter) else { continue };
        (place.line, place.column) = (line, column);
        if at >= byte || wanted.peek().is_none() {
            return place;
        }
    }
    Node::null_at(node)
}
