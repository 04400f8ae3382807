//! Reading the `schema` of a resource or a look-up, with errors at their place in the file.

use expression::Number;
use payloads::text::excerpt;
use serde_json::{Map, Value};
use yaml_reader::{Node, Report, nearest};

use crate::schema::{KEYWORDS, Outline, Schema, SchemaError};

/// Reads a JSON Schema, and returns it as JSON.
pub(super) fn read_schema(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let source = to_json(node, report)?;
    let json = source.to_string();
    report.compiles(node, json.len())?;
    let outline = accepted(Outline::new(&source), node, report)?;
    for pointer in &outline.patterns {
        report.has_pattern(locate(node, pointer))?;
    }
    accepted(Schema::compile(source), node, report)?;
    for pointer in &outline.unknown {
        let keyword = excerpt(pointer.rsplit('/').next().unwrap_or_default());
        let advice = match nearest(&keyword, KEYWORDS) {
            _ if keyword == "nullable" => "add \"null\" to `type` instead".to_owned(),
            Some(meant) => format!("did you mean `{meant}`?"),
            None => "a field belongs under `properties`".to_owned(),
        };
        let message = format!("`{keyword}` is not a JSON Schema keyword, and is ignored; {advice}");
        report.warn(locate(node, pointer), &message);
    }
    Some(json)
}

fn accepted<T>(result: Result<T, SchemaError>, node: &Node, report: &mut Report<'_>) -> Option<T> {
    if let Err(SchemaError { pointer, message }) = &result {
        report.error(locate(node, pointer), &format!("invalid schema: {message}"));
    }
    result.ok()
}

fn to_json(node: &Node, report: &mut Report<'_>) -> Option<Value> {
    if let Some(members) = node.map() {
        let mut object = Map::new();
        for (key, value) in members {
            object.insert(report.key(key)?.to_owned(), to_json(value, report)?);
        }
        Some(Value::Object(object))
    } else if let Some(items) = node.list() {
        items.iter().map(|item| to_json(item, report)).collect()
    } else if let Some(written) = node.number() {
        let number = Number::parse(written).and_then(|number| number.to_string().parse().ok());
        if number.is_none() {
            report.error(node, &format!("expected a decimal number, found {}", excerpt(written)));
        }
        number.map(Value::Number)
    } else {
        Some(node.flag().map_or_else(|| node.text().into(), Value::Bool))
    }
}

/// The node at a JSON pointer, or the last one on the way there.
fn locate<'n>(mut node: &'n Node, pointer: &str) -> &'n Node {
    for segment in pointer.split('/').skip(1) {
        let name = segment.replace("~1", "/").replace("~0", "~");
        let mut members = node.map().unwrap_or_default().iter();
        let member = members.find(|(key, _)| key.written() == Some(name.as_str()));
        let item = node.list().and_then(|items| items.get(name.parse::<usize>().ok()?));
        let Some(next) = member.map(|(_, value)| value).or(item) else { break };
        node = next;
    }
    node
}
