//! GraphQL requests: their mutations, the REST twins of those, and what an answer says of them.

use std::collections::{BTreeMap, BTreeSet};

use calls::Effect;
use payloads::http::{Format, form};
use payloads::reading::statements::graphql;
use serde_json::Value;

use crate::body::Body;
use crate::route::Route;

/// The mutations in a request, whichever operation it selects. Returns `None` if the server may run
/// something else, such as a stored query or a second document in the URL.
pub(crate) fn mutations(query: &[(String, String)], body: &Body) -> Option<Vec<String>> {
    let in_url = form::nest(query).ok()?;
    let fields = match body.format {
        Format::None => in_url.as_object()?,
        _ => body.value.as_object().filter(|_| query.is_empty())?,
    };
    let are_known =
        fields.keys().all(|name| matches!(name.as_str(), "query" | "variables" | "operationName"));
    let document = fields.get("query")?.as_str()?;
    // Parsers disagree on whether a lone carriage return ends a comment.
    if document.lines().any(|line| line.contains('\r')) {
        return None;
    }
    let operations = graphql::operations(document)?;
    (are_known && !operations.has_unnamed_mutation).then_some(operations.mutations)
}

/// The twins that these routes give the mutations which a request may call.
pub(crate) fn twins<'r>(
    routes: impl Iterator<Item = &'r Route>,
    may_call: impl Fn(&str) -> bool,
) -> BTreeSet<&'r str> {
    let called = routes.flat_map(|route| &route.twins).filter(|(name, _)| may_call(name));
    called.flat_map(|(_, resources)| resources).map(String::as_str).collect()
}

/// What a mutation has changed whose answer has a status of success. An error can also come after
/// the write, so it rules one out only if it has one of the `harmless` values.
pub(crate) fn effect(answer: &[u8], harmless: &BTreeMap<String, Vec<Value>>) -> Effect {
    let answer: Value = serde_json::from_slice(answer).unwrap_or_default();
    let errors = answer["errors"].as_array().map_or(&[][..], Vec::as_slice);
    let mut results = answer["data"].as_object().into_iter().flat_map(|data| data.values());
    if errors.is_empty() || results.any(|result| !result.is_null()) {
        return Effect::Done;
    }
    let is_harmless = |error: &Value| {
        harmless.iter().any(|(path, values)| {
            values.contains(path.split('.').fold(error, |parent, name| &parent[name]))
        })
    };
    if errors.iter().all(is_harmless) { Effect::Nothing } else { Effect::Unknown }
}
