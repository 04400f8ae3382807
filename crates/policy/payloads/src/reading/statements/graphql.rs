//! GraphQL as data: the arguments of each call that a mutation makes.
//!
//! `mutation { updateContact(id: 5, phone: "") { id } }` reads as
//! `{"calls": [{"id": 5, "phone": ""}]}`; its variables' values are next to it in the payload.
//! A call that names no thing may be about any number of them, so its text stays a statement.

use apollo_parser::cst::{CstNode as _, Definition, Selection};
use apollo_parser::{Lexer, Parser, TokenKind, cst};
use serde_json::{Map, Value, json};
use types::limits::GRAPHQL_TOKENS_MAX;

use crate::highlight::{Canvas, DESTRUCTIVE_VERBS, MarkKind};
use crate::reading::names::{Name, QUERIES};

const DEPTH_MAX: usize = 64;
/// Bytes of the name of a field, and of the path to it.
const NAME_BYTES_MAX: usize = 256;

/// The member that holds the calls of a mutation.
pub(crate) const CALLS: &str = "calls";

/// Quick check whether a text may be a mutation.
pub fn may_be(text: &str) -> bool {
    text.strip_prefix("mutation").is_some_and(|rest| rest.contains('{'))
}

/// The calls of a text that is a mutation.
pub(crate) fn opened(text: &str) -> Option<Value> {
    if !may_be(text) {
        return None;
    }
    let mut calls = Vec::new();
    for definition in parse(text)?.definitions() {
        let Definition::OperationDefinition(operation) = definition else { continue };
        if operation.operation_type()?.mutation_token().is_none() {
            continue;
        }
        for selection in operation.selection_set()?.selections() {
            let Selection::Field(field) = selection else { return None };
            calls.push(call(&field)?);
        }
    }
    (!calls.is_empty()).then(|| json!({ CALLS: calls }))
}

/// What the operations of a document do.
#[derive(Default)]
pub struct Operations {
    /// The fields that its mutations call, without their aliases.
    pub mutations: Vec<String>,
    /// Whether a mutation calls further fields through a fragment.
    pub has_unnamed_mutation: bool,
}

/// The operations of a text; `None` if it is not a GraphQL document with an operation.
pub fn operations(text: &str) -> Option<Operations> {
    let starts = ["#", "{", "fragment", "mutation", "query", "subscription"];
    starts.iter().find(|start| text.trim_start().starts_with(**start))?;
    let mut found: Option<Operations> = None;
    for definition in parse(text)?.definitions() {
        let Definition::OperationDefinition(operation) = definition else { continue };
        let found = found.get_or_insert_default();
        if operation.operation_type().and_then(|kind| kind.mutation_token()).is_none() {
            continue;
        }
        for selection in operation.selection_set()?.selections() {
            match selection {
                Selection::Field(field) => found.mutations.push(field.name()?.text().to_string()),
                _ => found.has_unnamed_mutation = true,
            }
        }
    }
    found
}

/// Highlights a document. A mutation whose name says that it deletes is marked as destructive.
pub fn paint(text: &str, canvas: &mut Canvas) {
    const KEYWORDS: [&str; 8] =
        ["false", "fragment", "mutation", "null", "on", "query", "subscription", "true"];
    let mutations: std::collections::BTreeSet<String> =
        operations(text).unwrap_or_default().mutations.into_iter().collect();
    for token in Lexer::new(text).flatten() {
        let word = token.data();
        let kind = match token.kind() {
            TokenKind::Comment => MarkKind::Comment,
            TokenKind::StringValue => MarkKind::String,
            TokenKind::Int | TokenKind::Float => MarkKind::Number,
            TokenKind::Name if mutations.contains(word) => {
                let name = word.to_ascii_lowercase();
                let destroys = DESTRUCTIVE_VERBS.iter().any(|verb| name.contains(verb));
                if destroys { MarkKind::Destructive } else { MarkKind::Name }
            }
            TokenKind::Name if KEYWORDS.contains(&word) => MarkKind::Keyword,
            _ => continue,
        };
        canvas.paint(token.index()..token.index() + word.len(), kind);
    }
}

/// What a document calls, such as `mutation deleteContact`: the fields at the top of each
/// definition, and those below that take arguments. Returns `None` if it is not GraphQL.
pub fn called_fields(text: &str) -> Option<Vec<String>> {
    if !text.contains('{') {
        return None;
    }
    let mut operations = Vec::new();
    for definition in parse(text)?.definitions() {
        let (verb, selections) = match definition {
            Definition::OperationDefinition(operation) => {
                let verb = match operation.operation_type() {
                    Some(verb) if verb.mutation_token().is_some() => "mutation",
                    Some(verb) if verb.subscription_token().is_some() => "subscription",
                    _ => "query",
                };
                (verb, operation.selection_set()?)
            }
            Definition::FragmentDefinition(fragment) => ("fragment", fragment.selection_set()?),
            _ => return None,
        };
        add_calls(&selections, (&format!("{verb} "), true), &mut operations)?;
    }
    Some(operations)
}

/// Aliases are left out, because the caller chooses them.
fn add_calls(
    selections: &cst::SelectionSet,
    (path, is_top): (&str, bool),
    calls: &mut Vec<String>,
) -> Option<()> {
    for selection in selections.selections() {
        match selection {
            Selection::Field(field) => {
                let name = field.name()?.text().to_string();
                if name.len() > NAME_BYTES_MAX || path.len() > NAME_BYTES_MAX {
                    return None;
                }
                if let Some(below) = field.selection_set() {
                    add_calls(&below, (&format!("{path}{name}."), false), calls)?;
                }
                if is_top || field.arguments().is_some() {
                    calls.push(format!("{path}{name}"));
                }
            }
            Selection::InlineFragment(fragment) => {
                add_calls(&fragment.selection_set()?, (path, is_top), calls)?;
            }
            // The fields of a fragment are listed with its definition.
            Selection::FragmentSpread(_) => calls.extend(is_top.then(|| format!("{path}…"))),
        }
    }
    Some(())
}

fn parse(text: &str) -> Option<cst::Document> {
    let tree = Parser::new(text).recursion_limit(DEPTH_MAX).token_limit(GRAPHQL_TOKENS_MAX).parse();
    tree.errors().next().is_none().then(|| tree.document())
}

fn call(field: &cst::Field) -> Option<Value> {
    let mut arguments = Map::new();
    for argument in field.arguments()?.arguments() {
        let (name, given) = (argument.name()?.text().to_string(), argument.value()?);
        let filled = match &given {
            // What is a filter here has another name among the variables.
            cst::Value::Variable(variable)
                if Name::of(&name).is_in(&QUERIES)
                    && !Name::of(&variable.text()).is_in(&QUERIES) =>
            {
                json!({ "condition": format!("${}", variable.text()) })
            }
            given => value(given)?,
        };
        arguments.insert(name, filled);
    }
    let name = field.name()?.text().to_lowercase();
    // Its lists are no parts of one thing, and they are elsewhere.
    if name.contains("bulk") {
        return None;
    }
    let makes = ["add", "create", "insert", "send"];
    let is_clear = makes.iter().any(|verb| name.starts_with(verb) || name.ends_with(verb))
        || arguments.iter().any(|(name, value)| names_thing(name, value));
    is_clear.then_some(Value::Object(arguments))
}

/// Whether an argument says which things are meant, or holds what is counted or held as such.
fn names_thing(name: &str, value: &Value) -> bool {
    let letters = Name::of(name);
    match value {
        Value::Array(_) => true,
        Value::Object(members) => {
            letters.is_in(&["filter", "where"])
                || members.iter().any(|(name, value)| names_thing(name, value))
        }
        _ => {
            let wraps = ["data", "filter", "input", "object", "where"];
            letters.is_id() || letters.is_ids() || letters.is_in(&wraps)
        }
    }
}

fn value(value: &cst::Value) -> Option<Value> {
    Some(match value {
        cst::Value::StringValue(text) => String::from(text).into(),
        cst::Value::ListValue(list) => {
            list.values().map(|item| self::value(&item)).collect::<Option<_>>()?
        }
        cst::Value::ObjectValue(object) => {
            let field = |field: cst::ObjectField| {
                Some((field.name()?.text().to_string(), self::value(&field.value()?)?))
            };
            Value::Object(object.object_fields().map(field).collect::<Option<_>>()?)
        }
        // Numbers, `true`, `null`; a variable and a word of an enumeration by their names.
        other => {
            let word = other.source_string();
            let word = word.trim();
            serde_json::from_str(word).unwrap_or_else(|_| word.into())
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mutations_read_as_calls() {
        let cases = [
            (
                "mutation { updateContact(id: 5, phone: \"\", tags: [A, B]) { id } }",
                json!([{"id": 5, "phone": "", "tags": ["A", "B"]}]),
            ),
            (
                "mutation M($id: ID!) { a: remove(id: $id) { ok } b: remove(id: \"c2\") { ok } }",
                json!([{"id": "$id"}, {"id": "c2"}]),
            ),
            (
                "mutation($input: ContactInput!) { contactCreate(input: $input) { id } }",
                json!([{"input": "$input"}]),
            ),
            (
                "mutation { update(where: {vip: {_eq: true}}, _set: {phone: null}) { n } }",
                json!([{"where": {"vip": {"_eq": true}}, "_set": {"phone": null}}]),
            ),
        ];
        for (text, calls) in cases {
            assert_eq!(opened(text), Some(json!({ CALLS: calls })), "{text}");
        }
        let others = [
            "mutation { deleteAllContacts { count } }",
            "mutation { purge(status: LOST) { count } }",
            "mutation { ...all }",
            "mutation { variantsBulkUpdate(id: 5, variants: $v) { id } }",
            "mutation { a(id: 5) { ",
            "query { contacts { id } }",
            "mutations happen {often}",
        ];
        for text in others {
            assert_eq!(opened(text), None, "{text}");
        }
    }

    #[test]
    fn hostile_mutations_are_refused() {
        let nested = format!("mutation {{ a(id: {}1{}) }}", "[".repeat(9_000), "]".repeat(9_000));
        assert_eq!(opened(&nested), None);
        assert_eq!(opened(&format!("mutation {{ {} }}", "a(id: 1) ".repeat(20_000))), None);
        for open in ["{ a ", "[", "{ b: ", "(", "@a(b: ["] {
            for start in ["mutation { a(id: ", "mutation { a(id: 1) ", "mutation($a: "] {
                assert_eq!(opened(&format!("{start}{} }}", open.repeat(100_000))), None);
            }
        }
        assert_eq!(opened(r#"mutation { a(id: "\ud800") }"#), None);
    }
}
