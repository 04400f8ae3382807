//! An upper estimate of the memory that listing a value's errors would take.
//!
//! The validator collects all errors before it returns the first, and the errors of `anyOf` and
//! `oneOf` contain copies of the value. With a recursive schema, their number can be exponential.

use serde_json::Value;

use super::outline::{Target, reference, subschemas, target};

/// The limit on the estimate, in bytes.
const BYTES_MAX: usize = 32 * 1024 * 1024;
/// The size of one error, apart from its path and what it copies.
const ERROR_BYTES: usize = 256;
/// The most subschemas that are applied inside each other.
const DEPTH_MAX: usize = 128;

struct Estimate<'s> {
    root: &'s Value,
    bytes_left: usize,
}

/// How a value was reached.
#[derive(Clone, Copy, Default)]
struct Route {
    depth: usize,
    path_bytes: usize,
    is_in_alternative: bool,
}

/// Whether the errors stay within the limit even if every keyword fails.
pub(super) fn can_list_errors(root: &Value, value: &Value) -> bool {
    Estimate { root, bytes_left: BYTES_MAX }.apply(root, value, Route::default()).is_some()
}

impl Estimate<'_> {
    fn apply(&mut self, schema: &Value, value: &Value, route: Route) -> Option<()> {
        let route =
            (route.depth < DEPTH_MAX).then_some(Route { depth: route.depth + 1, ..route })?;
        let copy = if route.is_in_alternative { bytes(value) } else { 0 };
        let error = ERROR_BYTES + route.path_bytes + copy;
        self.spend(error)?;
        for (keyword, argument) in schema.as_object().into_iter().flatten() {
            match (keyword.as_str(), target(keyword)) {
                ("$ref", _) => {
                    self.apply(self.root.pointer(&reference(argument)?)?, value, route)?;
                }
                ("required", _) => self.spend(error * argument.as_array().map_or(0, Vec::len))?,
                ("enum" | "const", _) => self.spend(bytes(argument))?,
                ("properties", _) => self.descend(value, route, |name| argument.get(name))?,
                (_, Some(Target::Children)) => {
                    for (_, schema) in subschemas(keyword, argument) {
                        self.descend(value, route, |_| Some(schema))?;
                    }
                }
                (word, Some(Target::Itself)) => {
                    let is_in_alternative =
                        route.is_in_alternative || matches!(word, "anyOf" | "oneOf");
                    for (_, schema) in subschemas(keyword, argument) {
                        self.apply(schema, value, Route { is_in_alternative, ..route })?;
                    }
                }
                (_, None) => {}
            }
        }
        Some(())
    }

    /// Applies to each member or item the schema for its name.
    fn descend<'s>(
        &mut self,
        value: &Value,
        route: Route,
        schema_for: impl Fn(&str) -> Option<&'s Value>,
    ) -> Option<()> {
        let members = value.as_object().into_iter().flatten();
        let items = value.as_array().into_iter().flatten().map(|item| ("", item));
        for (name, child) in members.map(|(name, member)| (name.as_str(), member)).chain(items) {
            self.spend(1 + name.len())?;
            if let Some(schema) = schema_for(name) {
                let path_bytes = route.path_bytes + name.len();
                self.apply(schema, child, Route { path_bytes, ..route })?;
            }
        }
        Some(())
    }

    fn spend(&mut self, bytes: usize) -> Option<()> {
        self.bytes_left = self.bytes_left.checked_sub(bytes)?;
        Some(())
    }
}

/// The memory that a copy of a value takes.
fn bytes(value: &Value) -> usize {
    let inner = match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(bytes).sum(),
        Value::Object(members) => members.iter().map(|(name, one)| name.len() + bytes(one)).sum(),
        _ => 0,
    };
    size_of::<Value>() + inner
}
