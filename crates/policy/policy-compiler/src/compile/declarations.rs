//! Reading `lists` and `lookups`, which every document of the set may refer to.

use payloads::text::decimal::Decimal;
use payloads::text::excerpt;
use policy::declared::{Lookup, NamedList};
use policy::resources::MEANING_VARIABLES;
use serde_json::Value;
use types::limits::EXPIRES_IN_MS_MAX;
use types::{Incomplete, LookupOptions, LookupSource};
use yaml_reader::{Fields, LISTS, Node, Report};

use super::expressions::{check, read_expression, read_expressions};
use super::resources::RESOURCES;
use super::schemas::read_schema;

/// The key of the named expressions.
pub(super) const EXPRESSIONS: &str = "expressions";
/// The key of the look-ups.
pub(super) const LOOKUPS: &str = "lookups";

const LOOKUP: [&str; 12] = [
    "destination",
    "id",
    "path",
    "query",
    "params",
    "rows",
    "for_each",
    "pin",
    "accept",
    "follow_links",
    "retry_for",
    "schema",
];

/// The variables that a document declares, such as `lists.own_domains` and `lookup.order`.
pub(super) fn variables(root: &Node) -> Vec<String> {
    let mut found = Vec::new();
    for (key, value) in root.map().unwrap_or_default() {
        let prefix = match key.text() {
            Some(LISTS) => "lists",
            Some(LOOKUPS) => "lookup",
            Some(EXPRESSIONS) => "expr",
            Some(RESOURCES) => {
                found.extend(MEANING_VARIABLES.map(String::from));
                continue;
            }
            _ => continue,
        };
        let names = value.map().unwrap_or_default().iter().filter_map(|(name, _)| name.text());
        found.extend(names.filter(|name| is_name(name)).map(|name| format!("{prefix}.{name}")));
    }
    found
}

/// Reads `lists`, each with the place of its name.
pub(super) fn read_lists(
    node: &Node,
    document: u32,
    report: &mut Report<'_>,
) -> Vec<(NamedList, Node)> {
    let mut lists = Vec::new();
    for (name, key, value) in members(node, "lists", report) {
        if let Some(items) = read_items(value, report) {
            let items = Value::Array(items).to_string();
            lists.push((NamedList { name, items, document, line: key.line }, key.clone()));
        }
    }
    lists
}

/// Reads `lookups`, each with the place of its name.
pub(super) fn read_lookups(
    node: &Node,
    document: u32,
    report: &mut Report<'_>,
) -> Vec<(Lookup, Node)> {
    let mut lookups = Vec::new();
    for (name, key, value) in members(node, "look-ups", report) {
        let lookup = read_lookup(value, (name, document, key.line), report);
        lookups.extend(lookup.map(|lookup| (lookup, key.clone())));
    }
    lookups
}

/// Reads `resource`, which is one name or a list. Returns the first name and the others, sorted.
pub(super) fn read_resource(node: &Node, report: &mut Report<'_>) -> Option<(String, Vec<String>)> {
    let Some(items) = node.list() else {
        return Some((report.name(node, "the resource")?, Vec::new()));
    };
    let mut names = report.text_list(node)?;
    for (item, name) in items.iter().zip(&names) {
        report.judge_name(item, name, "the resource");
    }
    names.sort();
    names.dedup();
    Some((names.remove(0), names))
}

/// The members of a mapping whose keys become parts of variables.
pub(super) fn members<'n>(
    node: &'n Node,
    what: &str,
    report: &mut Report<'_>,
) -> Vec<(String, &'n Node, &'n Node)> {
    let Some(members) = node.map() else {
        report.error(node, &format!("expected a mapping of named {what}, found {}", node.kind()));
        return Vec::new();
    };
    let mut named = Vec::new();
    for (key, value) in members {
        match report.key(key) {
            Some(name) if is_name(name) => named.push((name.to_owned(), key, value)),
            Some(name) => {
                let name = excerpt(name);
                let why = "a name has letters, digits and `_`, and begins with a letter";
                report.error(key, &format!("expressions cannot refer to `{name}`: {why}"));
            }
            None => {}
        }
    }
    named
}

pub(super) fn is_name(name: &str) -> bool {
    name.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}

/// The items of a list: all strings or all numbers, since unlike types cannot be compared.
fn read_items(node: &Node, report: &mut Report<'_>) -> Option<Vec<Value>> {
    let Some(items) = node.list() else {
        report.error(node, &format!("expected a list, found {}", node.kind()));
        return None;
    };
    if items.iter().all(|item| item.number().is_some()) {
        let number = |item| {
            let digits = Decimal::parse(&report.number(item)?)?.text();
            digits.parse().ok().map(Value::Number)
        };
        return items.iter().map(number).collect();
    }
    let text = |item: &Node| {
        let text = report.any_text(item)?;
        report.is_bare(item, &text).then_some(Value::String(text))
    };
    items.iter().map(text).collect()
}

fn read_lookup(
    node: &Node,
    (name, document, line): (String, u32, u32),
    report: &mut Report<'_>,
) -> Option<Lookup> {
    let fields = report.fields(node, &LOOKUP)?;
    let destination = report.required(node, &fields, "destination")?;
    let destination = report.name(destination, "the destination")?;
    let for_each = match fields.get("for_each") {
        Some(list) => Some(read_expression(list, false, report)?.source),
        None => None,
    };
    let has_item = for_each.is_some();
    let (source, keys) = match ["id", "path", "query"].map(|key| fields.get(key)) {
        [None, None, Some(query)] => read_query(query, &fields, has_item, report)?,
        _ if let Some(option) = fields.get("params").or(fields.get("rows")) => {
            report.error(option, "`params` and `rows` belong to a `query`");
            return None;
        }
        [Some(id), None, None] => {
            (LookupSource::Record, vec![read_expression(id, has_item, report)?.source])
        }
        [None, Some(path), None] => read_path(path, has_item, report)?,
        _ => {
            report.error(node, "a look-up needs exactly one of `id`, `path` and `query`");
            return None;
        }
    };
    let pins = fields.get("pin").map_or(Some(Vec::new()), |pin| read_pins(pin, report))?;
    let options = read_options(&fields, &source, report)?;
    let retry_for_ms = match fields.get("retry_for") {
        Some(node) => Some(report.span(node, "the time", EXPIRES_IN_MS_MAX)?),
        None => None,
    };
    Some(Lookup {
        name,
        destination,
        source,
        keys,
        for_each,
        document,
        line,
        pins,
        options,
        retry_for_ms,
        schema: fields.get("schema").and_then(|node| read_schema(node, report)),
    })
}

/// Reads `accept` and `follow_links`.
fn read_options(
    fields: &Fields<'_>,
    source: &LookupSource,
    report: &mut Report<'_>,
) -> Option<LookupOptions> {
    let mut options = LookupOptions::default();
    let applies = |sign: &Incomplete| match source {
        LookupSource::Record => true,
        LookupSource::Path(_) => *sign != Incomplete::HiddenRows,
        LookupSource::Row(_) | LookupSource::Rows(_) => *sign == Incomplete::HiddenRows,
        LookupSource::Before(_) => false,
    };
    if let Some(node) = fields.get("accept") {
        report.text_list(node)?;
        let signs = Incomplete::ALL.into_iter().filter(applies);
        let valid: Vec<&str> = signs.clone().map(Incomplete::name).collect();
        let names = node.list()?.iter().map(|item| report.word(item, "accept", &valid));
        let names: Vec<&str> = names.collect::<Option<_>>()?;
        options.accepted = signs.filter(|sign| names.contains(&sign.name())).collect();
    }
    if let Some(node) = fields.get("follow_links") {
        options.follows_links = report.flag(node)?;
        if !applies(&Incomplete::FirstPage) {
            report.error(node, "a `query` has no pages; remove `follow_links`");
        } else if options.follows_links && options.accepts(Incomplete::FirstPage) {
            report.error(node, "`follow_links` reads all pages; remove it or `first_page`");
        }
    }
    Some(options)
}

/// Reads `all`, or a list such as `[payee.iban, total]`.
fn read_pins(node: &Node, report: &mut Report<'_>) -> Option<Vec<String>> {
    if node.text() == Some("all") {
        return Some(vec![String::new()]);
    }
    let Some(items) = node.list() else {
        report.error(node, "expected `all`, or a list of dot paths such as `[payee.iban, total]`");
        return None;
    };
    let selects_items =
        |item: &&Node| item.text().is_some_and(|path| path.contains(['[', ']', '*']));
    if let Some(item) = items.iter().find(selects_items) {
        let message = "a pinned path has no brackets or `*`; write `lines.price` to pin the price \
                       of every item of `lines`";
        report.error(item, message);
        return None;
    }
    report.paths(node)
}

/// Reads `/flights/{item.number}/{item.date}`.
fn read_path(
    node: &Node,
    has_item: bool,
    report: &mut Report<'_>,
) -> Option<(LookupSource, Vec<String>)> {
    let text = report.text(node)?;
    let (mut parts, mut keys, mut start) = (Vec::new(), Vec::new(), 0);
    while let Some(open) = text[start..].find('{').map(|found| start + found) {
        let Some(close) = text[open..].find('}').map(|found| open + found) else { break };
        if text[open + 1..close].contains('{') {
            report.error(node, "a key of a path stands in single braces, as in `{payload.id}`");
            return None;
        }
        keys.push(check(node, (&text, open + 1..close), has_item, report)?.source);
        parts.push(text[start..open].to_owned());
        start = close + 1;
    }
    parts.push(text[start..].to_owned());
    let is_stray = |letter: char| !letter.is_ascii_graphic() || "{}#\\".contains(letter);
    if !text.starts_with('/') || parts.iter().any(|part| part.contains(is_stray)) {
        let message = "expected a path such as `/orders/{payload.order_id}`: it begins with `/`, \
                       its braces are paired, and other special characters are percent-encoded";
        report.error(node, message);
        return None;
    }
    Some((LookupSource::Path(parts), keys))
}

fn read_query(
    node: &Node,
    fields: &Fields<'_>,
    has_item: bool,
    report: &mut Report<'_>,
) -> Option<(LookupSource, Vec<String>)> {
    let query = report.text(node)?.trim().to_owned();
    let params = match fields.get("params") {
        Some(params) => read_expressions(params, has_item, report)?,
        None => Vec::new(),
    };
    if let Some(unused) = (1..=params.len()).find(|number| !query.contains(&format!("${number}"))) {
        report.error(node, &format!("the query does not use `${unused}`, which `params` lists"));
        return None;
    }
    let rows = match fields.get("rows") {
        Some(rows) => report.word(rows, "rows", &["one", "all"])?,
        None => "one",
    };
    let source = if rows == "all" { LookupSource::Rows(query) } else { LookupSource::Row(query) };
    Some((source, params.into_iter().map(|param| param.source).collect()))
}
