//! The JSON Schemas of the types, as the components of an OpenAPI document.
//!
//! utoipa describes a flattened struct with `allOf`. That would publish how the Rust types are
//! divided, and cannot express an optional part, so the parts are merged into one object here.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use utoipa::ToSchema;
use utoipa::openapi::{Ref, RefOr, Schema};

use crate::legacy::aliases::BY_SCHEMA;

/// Collects the schemas that a document refers to.
#[derive(Default)]
pub struct Schemas {
    derived: BTreeMap<String, Value>,
    added: Vec<String>,
}

impl Schemas {
    /// Adds a type and the types that it contains, and returns a reference to it.
    pub fn add<T: ToSchema>(&mut self) -> RefOr<Schema> {
        self.add_named(T::name().into_owned(), T::schema, T::schemas)
    }

    fn add_named(
        &mut self,
        name: String,
        schema: fn() -> RefOr<Schema>,
        add_contained: fn(&mut Vec<(String, RefOr<Schema>)>),
    ) -> RefOr<Schema> {
        if !self.derived.contains_key(&name) {
            let mut found = vec![(name.clone(), schema())];
            add_contained(&mut found);
            self.derived.extend(found.into_iter().map(|(name, schema)| (name, json!(schema))));
        }
        self.added.push(name.clone());
        Ref::from_schema_name(name).into()
    }

    /// The schemas by name. Structs that are only ever flattened into others are left out.
    #[must_use]
    pub fn finish(mut self) -> BTreeMap<String, Value> {
        let mut finished = BTreeMap::new();
        while let Some(name) = self.added.pop() {
            finished.entry(name).or_insert_with_key(|name| {
                let schema = self.flattened(name);
                collect_references(&schema, &mut self.added);
                schema
            });
        }
        finished
    }

    fn flattened(&self, name: &str) -> Value {
        let mut schema = self.derived[name].clone();
        if let Some(Value::Array(parts)) =
            schema.as_object_mut().and_then(|all| all.remove("allOf"))
        {
            let (own, others): (Vec<_>, Vec<_>) =
                parts.iter().partition(|part| part["type"] == "object");
            for (keyword, value) in own.into_iter().filter_map(Value::as_object).flatten() {
                schema[keyword] = value.clone();
            }
            schema["type"] = "object".into();
            for part in others {
                let mut names = Vec::new();
                collect_references(part, &mut names);
                // An optional part is a choice between null and the reference.
                let is_required = part.get("$ref").is_some();
                for name in names {
                    merge(
                        &mut schema,
                        &self.flattened(&name),
                        is_required,
                        name.starts_with("Legacy"),
                    );
                }
            }
        }
        for (_, aliases) in BY_SCHEMA.iter().filter(|(request, _)| *request == name) {
            add_aliases(&mut schema["properties"], aliases);
        }
        schema
    }
}

/// Adds the properties of a part that the schema does not have yet.
fn merge(schema: &mut Value, part: &Value, is_required: bool, is_deprecated: bool) {
    for (name, property) in part["properties"].as_object().into_iter().flatten() {
        if schema["properties"].get(name).is_none() {
            schema["properties"][name] = property.clone();
            if is_deprecated {
                schema["properties"][name]["deprecated"] = true.into();
            }
        }
    }
    if let Some(required) = part["required"].as_array().filter(|_| is_required) {
        let known = schema["required"].as_array().into_iter().flatten();
        schema["required"] = known.chain(required).cloned().collect();
    }
}

/// Adds the name of each pair that the type does not declare, as a deprecated copy of the other.
fn add_aliases(properties: &mut Value, aliases: &[(&str, &str)]) {
    for &(first, second) in aliases {
        let (known, alias) =
            if properties.get(first).is_some() { (first, second) } else { (second, first) };
        let mut copy = properties[known].clone();
        if copy["deprecated"] != true {
            copy["description"] = format!("Use `{known}`.").into();
            copy["deprecated"] = true.into();
        }
        properties[alias] = copy;
    }
}

fn collect_references(schema: &Value, names: &mut Vec<String>) {
    let name = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next());
    names.extend(name.map(Into::into));
    let members = schema.as_object().into_iter().flat_map(Map::values);
    for inner in members.chain(schema.as_array().into_iter().flatten()) {
        collect_references(inner, names);
    }
}
