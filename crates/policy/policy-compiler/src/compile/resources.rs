//! Reading the top-level `resources`, whose declarations apply to every document of the set.

use std::collections::{BTreeMap, BTreeSet};

use expression::Program;
use payloads::meanings::currency_decimals;
use policy::budgets::Quantity;
use policy::resources::{
    AmountDeclaration, Comparison, DIALECTS, KnownPrograms, OPERATIONS, ResourceDeclaration,
    SubjectDeclaration,
};
use yaml_reader::{Node, Report};

use super::declarations::members;
use super::expressions::read_expression;
use super::schemas::read_schema;

/// The key of the declared resources.
pub(super) const RESOURCES: &str = "resources";
/// The key by which a set says that it declares all of its resources.
pub(super) const COMPLETE: &str = "resources_complete";

const DECLARATION: [&str; 10] = [
    "schema",
    "amount",
    "subjects",
    "operation",
    "recipients",
    "attachments",
    "mime",
    "dialect",
    "harmless_functions",
    "programs",
];

/// Reads `resources`, each with the place of its name.
pub(super) fn read_resources(
    node: &Node,
    document: u32,
    report: &mut Report<'_>,
) -> Vec<(ResourceDeclaration, Node)> {
    let Some(entries) = node.map().filter(|entries| !entries.is_empty()) else {
        report.error(node, "expected a mapping from resources to their declarations");
        return Vec::new();
    };
    let mut all = Vec::new();
    for (key, value) in entries {
        let Some(resource) = report.name(key, "the resource") else { continue };
        let Some(read) = read_declaration(value, report) else { continue };
        all.push((ResourceDeclaration { resource, document, line: key.line, ..read }, key.clone()));
    }
    all
}

/// A part that cannot be read is left out. Its problem is reported, which refuses the document.
fn read_declaration(node: &Node, report: &mut Report<'_>) -> Option<ResourceDeclaration> {
    let fields = report.fields(node, &DECLARATION)?;
    let [
        schema,
        amount,
        subjects,
        operation,
        recipients,
        attachments,
        mime,
        dialect,
        functions,
        programs,
    ] = DECLARATION.map(|key| fields.get(key));
    Some(ResourceDeclaration {
        schema: schema.and_then(|node| read_schema(node, report)),
        amount: amount.and_then(|node| read_amount(node, report)),
        subjects: subjects.map(|node| read_subjects(node, report)).unwrap_or_default(),
        operation: operation.and_then(|node| read_operation(node, report)),
        recipients: recipients.map(|node| read_meanings(node, report)).unwrap_or_default(),
        attachments: attachments.map(|node| read_meanings(node, report)).unwrap_or_default(),
        mime: mime.and_then(|node| read_meaning(node, report)),
        dialect: dialect.and_then(|node| report.word(node, "dialect", DIALECTS)).map(Into::into),
        harmless_functions: functions
            .and_then(|node| read_functions(node, report))
            .unwrap_or_default(),
        programs: programs.and_then(|node| read_programs(node, report)),
        ..ResourceDeclaration::default()
    })
}

fn read_functions(node: &Node, report: &mut Report<'_>) -> Option<Vec<String>> {
    if node.list().is_some_and(<[Node]>::is_empty) {
        return None;
    }
    let names = report.text_list(node)?;
    let is_in_name = |sign: char| sign.is_alphanumeric() || "_.$-".contains(sign);
    for (item, name) in node.list()?.iter().zip(&names) {
        if !name.chars().all(is_in_name) {
            report.error(item, "expected only the name of a function, such as `reports.total`");
        }
    }
    Some(names)
}

fn read_programs(node: &Node, report: &mut Report<'_>) -> Option<KnownPrograms> {
    let fields = report.fields(node, &["known", "stop_words"])?;
    let known = read_words(report.required(node, &fields, "known")?, report)?;
    let stop_words = fields.get("stop_words").and_then(|node| read_words(node, report));
    Some(KnownPrograms { known, stop_words: stop_words.unwrap_or_default() })
}

/// Reads a list of words. An item can be a list too, so that an alias can add a named list.
fn read_words(node: &Node, report: &mut Report<'_>) -> Option<Vec<String>> {
    let Some(items) = node.list() else {
        report.error(node, "expected a list of words, such as `[git, rm]`");
        return None;
    };
    let mut words = BTreeSet::new();
    for item in items.iter().flat_map(|item| item.list().unwrap_or(std::slice::from_ref(item))) {
        let word = report.any_text(item)?;
        if word.contains(|sign: char| sign.is_whitespace() || sign == '/') {
            report.error(item, "expected one word without a directory, such as `git`");
        }
        words.insert(word);
    }
    Some(Vec::from_iter(words))
}

fn read_amount(node: &Node, report: &mut Report<'_>) -> Option<AmountDeclaration> {
    let fields = report.fields(node, &["value", "currency", "unit", "decimals"])?;
    let [value, currency, unit] =
        ["value", "currency", "unit"].map(|key| report.required(node, &fields, key));
    let value = read_meaning(value?, report)?;
    let is_minor = report.word(unit?, "unit", &["minor", "major"])? == "minor";
    let decimals = fields.get("decimals").map(|node| read_decimals(node, report));
    let (decimals, currency) = (decimals.unwrap_or_default(), currency?);
    let currency = match bare_word(currency).map(str::to_ascii_uppercase) {
        None => read_meaning(currency, report)?,
        Some(code) if decimals.contains_key(&code) || currency_decimals(&code).is_some() => {
            format!("'{code}'")
        }
        Some(_) => {
            let message = "expected an ISO 4217 code such as `USD`, a code that `decimals` lists, \
                           or an expression such as `payload.currency`";
            report.error(currency, message);
            return None;
        }
    };
    Some(AmountDeclaration { value, currency, is_minor, decimals })
}

fn read_decimals(node: &Node, report: &mut Report<'_>) -> BTreeMap<String, u32> {
    let entries = members(node, "currencies", report).into_iter().filter_map(|(code, _, value)| {
        let decimals = report.whole_number(value, Quantity::PLACES.into())?;
        Some((code.to_ascii_uppercase(), u32::try_from(decimals).ok()?))
    });
    entries.collect()
}

fn read_subjects(node: &Node, report: &mut Report<'_>) -> Vec<SubjectDeclaration> {
    let entries = members(node, "subjects", report).into_iter();
    entries.filter_map(|(name, _, value)| read_subject(name, value, report)).collect()
}

fn read_subject(name: String, node: &Node, report: &mut Report<'_>) -> Option<SubjectDeclaration> {
    let (mut id, mut compare) = (node, Comparison::Exact);
    if node.is_map() {
        let fields = report.fields(node, &["id", "compare"])?;
        id = report.required(node, &fields, "id")?;
        if let Some(word) = fields.get("compare") {
            compare = match report.word(word, "compare", &["exact", "ignore_case", "numeric"])? {
                "ignore_case" => Comparison::IgnoreCase,
                "numeric" => Comparison::Numeric,
                _ => Comparison::Exact,
            };
        }
    }
    Some(SubjectDeclaration { name, id: read_meaning(id, report)?, compare })
}

fn read_operation(node: &Node, report: &mut Report<'_>) -> Option<String> {
    match bare_word(node) {
        Some(_) => report.word(node, "operation", &OPERATIONS).map(|word| format!("'{word}'")),
        None => read_meaning(node, report),
    }
}

/// A constant that is written without the quotes that an expression would need.
fn bare_word(node: &Node) -> Option<&str> {
    node.text().filter(|text| text.chars().all(|letter| letter.is_ascii_alphanumeric()))
}

/// Reads one expression, or a list of them. An empty list declares that there is nothing.
fn read_meanings(node: &Node, report: &mut Report<'_>) -> Vec<String> {
    match node.list().unwrap_or(std::slice::from_ref(node)) {
        [] => vec!["[]".into()],
        items => items.iter().filter_map(|item| read_meaning(item, report)).collect(),
    }
}

fn read_meaning(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let source = read_expression(node, false, report)?.source;
    if Program::compile(&source, &["payload"]).is_err() {
        report.error(node, "a declaration can use only the variable `payload`, as in `payload.id`");
        return None;
    }
    Some(source)
}
