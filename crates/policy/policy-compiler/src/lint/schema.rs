//! The shape of the values that a JSON Schema describes.
//!
//! An object counts as having only the properties that its schema lists, unless the schema provides
//! for others. Keywords that are not understood restrict nothing.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use expression::analysis::{Bound, Form, Shape, TextRule, Type};
use expression::{Number, Value as Operand};
use regex::Regex;
use serde_json::Value;

use crate::schema::outline;

/// References can nest far deeper than a document does.
const DEPTH_MAX: usize = 24;

/// The name of each type, and the keywords that describe its values.
#[rustfmt::skip]
const TYPES: [(&str, Type, &[&str]); 7] = [
    ("object", Type::Map, &["properties", "additionalProperties", "patternProperties"]),
    ("array", Type::List, &["items", "prefixItems"]),
    ("string", Type::Text, &["pattern"]),
    ("number", Type::Number, &[]),
    ("integer", Type::Number, &[]),
    ("boolean", Type::Bool, &[]),
    ("null", Type::Null, &[]),
];

struct Reader<'v> {
    root: &'v Value,
    /// A reference that is still being read has any value.
    references: BTreeMap<&'v str, Shape>,
    depth: usize,
    /// Whether an object can have unlisted properties if its schema is silent about them.
    is_open: bool,
}

/// The shape for a schema in JSON.
pub(super) fn shape(schema: Option<&str>) -> Shape {
    read_root(schema, false)
}

/// The same, with every property that the schema does not forbid.
pub(super) fn permitted(schema: Option<&str>) -> Shape {
    read_root(schema, true)
}

fn read_root(schema: Option<&str>, is_open: bool) -> Shape {
    let root: Value = schema.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    Reader { root: &root, references: BTreeMap::new(), depth: 0, is_open }.read(&root)
}

impl<'v> Reader<'v> {
    /// A value fits all parts of its schema, so their union includes it and knows all its fields.
    fn read(&mut self, schema: &'v Value) -> Shape {
        if self.depth == DEPTH_MAX {
            return Shape::any();
        }
        let constant = schema.get("const").map(std::slice::from_ref);
        if let Some(values) = constant.or(schema["enum"].as_array().map(Vec::as_slice)) {
            return Shape::one_of(values.iter().map(Operand::from_json));
        }
        self.depth += 1;
        let mut parts = Vec::from_iter(schema["$ref"].as_str().map(|to| self.follow(to)));
        parts.extend(items(&schema["allOf"]).map(|part| self.read(part)));
        for choices in ["anyOf", "oneOf"].into_iter().filter_map(|key| schema.get(key)) {
            parts.push(items(choices).map(|choice| self.read(choice)).collect());
        }
        parts.retain(|part| !part.may_be(Type::Any));
        let has_parts = !parts.is_empty();
        for (name, kind, keywords) in TYPES {
            let is_described = keywords.iter().any(|key| schema.get(key).is_some());
            let is_allowed = match &schema["type"] {
                Value::Null => is_described,
                named => *named == name || items(named).any(|one| *one == name),
            };
            if is_allowed && (is_described || !has_parts) {
                parts.push(self.form(schema, kind).into());
            }
        }
        // These apply only to some values, so they can only add to what is possible.
        if !parts.is_empty() {
            let branches = ["then", "else"].into_iter().filter_map(|key| schema.get(key));
            let dependent = members(&schema["dependentSchemas"]).map(|(_, part)| part);
            let others = branches.chain(dependent).map(|part| self.read(part));
            parts.extend(others.filter(|part| !part.may_be(Type::Any)));
        }
        self.depth -= 1;
        if parts.is_empty() { Shape::any() } else { parts.into_iter().collect() }
    }

    fn follow(&mut self, reference: &'v str) -> Shape {
        if let Some(known) = self.references.get(reference) {
            return known.clone();
        }
        self.references.insert(reference, Shape::any());
        let target = outline::reference(&reference.into()).and_then(|at| self.root.pointer(&at));
        let shape = target.map_or_else(Shape::any, |schema| self.read(schema));
        self.references.insert(reference, shape.clone());
        shape
    }

    fn form(&mut self, schema: &'v Value, kind: Type) -> Form {
        let mut form = Form { kind, ..Form::default() };
        match kind {
            Type::Map => {
                let required = items(&schema["required"]).filter_map(Value::as_str);
                form.fields.extend(required.map(|name| (name.to_owned(), Shape::any())));
                // Testing a field for null is a precaution, whatever its schema says.
                for (name, field) in members(&schema["properties"]) {
                    form.fields.insert(name.clone(), self.read(field).or(Type::Null));
                }
                form.rest = match schema.get("additionalProperties") {
                    _ if schema.get("patternProperties").is_some() => Some(Shape::any()),
                    Some(Value::Bool(false)) => None,
                    Some(others) => Some(self.read(others).or(Type::Null)),
                    None if self.is_open => Some(Shape::any()),
                    None => members(&schema["properties"]).next().is_none().then(Shape::any),
                };
            }
            Type::List => {
                let first: Shape = items(&schema["prefixItems"]).map(|it| self.read(it)).collect();
                form.rest = Some(first.or(self.read(&schema["items"])));
                form.size_max = schema["maxItems"].as_i64();
            }
            Type::Text => {
                form.text = schema["pattern"].as_str().map(text_rule);
                form.size_max = schema["maxLength"].as_i64();
            }
            Type::Number => {
                let limit = |key: &str| Number::parse(schema[key].as_number()?.as_str());
                form.bounds.extend(limit("minimum").map(Bound::AtLeast));
                form.bounds.extend(limit("exclusiveMinimum").map(Bound::Above));
                form.bounds.extend(limit("maximum").map(Bound::AtMost));
                form.bounds.extend(limit("exclusiveMaximum").map(Bound::Below));
            }
            _ => {}
        }
        form
    }
}

fn text_rule(pattern: &str) -> TextRule {
    let rule = TextRule::without(&format!("of the pattern `{pattern}`"), |_| false);
    let pattern = pattern.to_owned();
    let regex = LazyCell::new(move || Regex::new(&pattern).ok());
    rule.accepting(move |text| regex.iter().all(|regex| regex.is_match(text)))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn members(map: &Value) -> impl Iterator<Item = (&String, &Value)> {
    map.as_object().into_iter().flatten()
}
