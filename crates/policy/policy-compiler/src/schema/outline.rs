//! Walks a schema before the validator compiles it, and refuses one whose cost has no bound.

use std::collections::BTreeSet;

use percent_encoding::percent_decode_str;
use serde_json::Value;
use types::limits::{SCHEMA_DEPTH_MAX, SCHEMA_PARTS_MAX};

/// The keywords of drafts 4 to 2020-12, and the annotations of OpenAPI.
#[rustfmt::skip]
pub(crate) const KEYWORDS: &[&str] = &[
    "$anchor", "$comment", "$defs", "$id", "$ref", "$schema", "additionalItems",
    "additionalProperties", "allOf", "anyOf", "const", "contains", "contentEncoding",
    "contentMediaType", "contentSchema", "default", "definitions", "dependencies",
    "dependentRequired", "dependentSchemas", "deprecated", "description", "discriminator", "else",
    "enum", "example", "examples", "exclusiveMaximum", "exclusiveMinimum", "externalDocs", "format",
    "if", "items", "maxContains", "maxItems", "maxLength", "maxProperties", "maximum",
    "minContains", "minItems", "minLength", "minProperties", "minimum", "multipleOf", "not",
    "oneOf", "pattern", "patternProperties", "prefixItems", "properties", "propertyNames",
    "readOnly", "required", "then", "title", "type", "unevaluatedItems", "unevaluatedProperties",
    "uniqueItems", "writeOnly", "xml",
];

/// Why a schema is refused.
pub(crate) struct SchemaError {
    /// The JSON pointer of the place in the schema.
    pub(crate) pointer: String,
    pub(crate) message: String,
}

/// What a walk has found. Places are JSON pointers.
#[derive(Default)]
pub(crate) struct Outline {
    /// The keywords that validators ignore, apart from extensions that begin with `x-`.
    pub(crate) unknown: BTreeSet<String>,
    /// The regular expressions.
    pub(crate) patterns: BTreeSet<String>,
    /// Whether it has `anyOf` or `oneOf`.
    pub(super) has_alternatives: bool,
    /// Whether a `const` or an `enum` contains an object.
    pub(super) compares_objects: bool,
    parts: usize,
    /// The subschemas that lead to the current one, each with the depth of its value.
    open: Vec<(String, usize)>,
}

/// What the subschemas of a keyword are applied to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    Itself,
    Children,
}

impl Outline {
    pub(crate) fn new(root: &Value) -> Result<Self, SchemaError> {
        let mut outline = Self::default();
        outline.visit(root, "", 0)?;
        Ok(outline)
    }

    fn visit(&mut self, root: &Value, pointer: &str, depth: usize) -> Result<(), SchemaError> {
        match self.open.iter().find(|(open, _)| open == pointer) {
            Some((_, earlier)) if *earlier < depth => return Ok(()),
            Some(_) => return Err(error(pointer, "it refers to itself for the same value")),
            None => {}
        }
        self.parts += 1;
        if self.parts > SCHEMA_PARTS_MAX || self.open.len() >= SCHEMA_DEPTH_MAX {
            let message = format!(
                "with each `$ref` written out, it has more than {SCHEMA_PARTS_MAX} subschemas or \
                 {SCHEMA_DEPTH_MAX} levels; leave out the parts that no rule needs"
            );
            return Err(error("", &message));
        }
        self.open.push((pointer.to_owned(), depth));
        let members = root.pointer(pointer).and_then(Value::as_object);
        for (keyword, value) in members.into_iter().flatten() {
            let place = join(pointer, keyword);
            match keyword.as_str() {
                "$ref" => {
                    let target = reference(value).filter(|target| root.pointer(target).is_some());
                    let why = "`$ref` must point to a part of this schema, as in `#/$defs/address`";
                    self.visit(root, &target.ok_or_else(|| error(&place, why))?, depth)?;
                }
                "$id" if pointer.is_empty() => {}
                "$id" | "$dynamicRef" | "$recursiveRef" => {
                    let why = format!("`{keyword}` is not supported here; use `$ref` with `$defs`");
                    return Err(error(&place, &why));
                }
                "anyOf" | "oneOf" => self.has_alternatives = true,
                "const" | "enum" => self.compares_objects |= contains_object(value),
                "pattern" => _ = self.patterns.insert(place.clone()),
                known if KEYWORDS.contains(&known) || known.starts_with("x-") => {}
                _ => _ = self.unknown.insert(place.clone()),
            }
            let Some(target) = target(keyword) else { continue };
            for (name, _) in subschemas(keyword, value) {
                let place = name.map_or_else(|| place.clone(), |name| join(&place, &name));
                self.visit(root, &place, depth + usize::from(target == Target::Children))?;
                if keyword == "patternProperties" {
                    self.patterns.insert(place);
                }
            }
        }
        self.open.pop();
        Ok(())
    }
}

/// `None` for a keyword that applies no subschemas.
#[rustfmt::skip]
pub(super) fn target(keyword: &str) -> Option<Target> {
    match keyword {
        "allOf" | "anyOf" | "oneOf" | "not" | "if" | "then" | "else" | "dependentSchemas"
        | "dependencies" => Some(Target::Itself),
        "properties" | "patternProperties" | "additionalProperties" | "unevaluatedProperties"
        | "propertyNames" | "items" | "prefixItems" | "additionalItems" | "unevaluatedItems"
        | "contains" => Some(Target::Children),
        _ => None,
    }
}

/// The subschemas of a keyword that has a [`target`], with their names or positions in its value.
pub(super) fn subschemas<'s>(keyword: &str, value: &'s Value) -> Vec<(Option<String>, &'s Value)> {
    const MAPS: [&str; 4] = ["properties", "patternProperties", "dependentSchemas", "dependencies"];
    match value {
        Value::Object(members) if MAPS.contains(&keyword) => {
            members.iter().map(|(name, schema)| (Some(name.clone()), schema)).collect()
        }
        Value::Array(items) => {
            items.iter().enumerate().map(|(at, schema)| (Some(at.to_string()), schema)).collect()
        }
        schema => vec![(None, schema)],
    }
}

/// The JSON pointer in the value of a `$ref`.
pub(crate) fn reference(value: &Value) -> Option<String> {
    let fragment = value.as_str()?.strip_prefix('#')?;
    Some(percent_decode_str(fragment).decode_utf8().ok()?.into_owned())
}

fn contains_object(value: &Value) -> bool {
    value.is_object() || value.as_array().is_some_and(|items| items.iter().any(contains_object))
}

fn join(pointer: &str, name: &str) -> String {
    format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"))
}

fn error(pointer: &str, message: &str) -> SchemaError {
    SchemaError { pointer: pointer.into(), message: message.into() }
}
