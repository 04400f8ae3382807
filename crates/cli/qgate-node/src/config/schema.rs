//! Generates `schemas/node.schema.json` from the types of the configuration.
//!
//! `UPDATE_GOLDEN=1 cargo test --lib node_schema` rewrites the file.

use std::{env, fs};

use schemars::Schema;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use serde_json::{Value, json};

use super::Config;

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../schemas/node.schema.json");

#[test]
fn node_schema_is_current() {
    // The usual transforms would wrap every reference that has a description in `allOf`.
    let mut schema = SchemaSettings::draft07()
        .with(|settings| settings.transforms.clear())
        .with_transform(RecursiveTransform(tidy_annotations))
        .with_transform(RecursiveTransform(list_variants))
        .with_transform(RecursiveTransform(replace_format))
        .with_transform(RecursiveTransform(accept_scalars))
        .into_generator()
        .into_root_schema_for::<Config>();
    schema.insert("$comment".into(), "Generated from the Rust types. Do not edit.".into());
    let text = serde_json::to_string_pretty(&schema).unwrap() + "\n";
    if env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(FILE, &text).unwrap();
    }
    let is_current = fs::read_to_string(FILE).is_ok_and(|found| found == text);
    assert!(is_current, "node.schema.json is out of date: run this test with UPDATE_GOLDEN=1");
}

/// Joins the lines of a comment, and drops an empty default.
fn tidy_annotations(schema: &mut Schema) {
    if let Some(Value::String(text)) = schema.get_mut("description") {
        *text = text.replace('\n', " ");
    }
    let empty = [Value::Null, json!(""), json!([]), json!({})];
    if schema.get("default").is_some_and(|default| empty.contains(default)) {
        schema.remove("default");
    }
}

/// Writes an enum as a list of words, as the other schemas do.
fn list_variants(schema: &mut Schema) {
    let Some(Value::Array(variants)) = schema.get("oneOf") else { return };
    let words: Option<Value> = variants.iter().map(|one| one.get("const").cloned()).collect();
    if let Some(words) = words {
        schema.remove("oneOf");
        schema.insert("type".into(), "string".into());
        schema.insert("enum".into(), words);
    }
}

/// Replaces a format, which editors may not know, with a pattern and the advice that they show.
fn replace_format(schema: &mut Schema) {
    let Some(Value::String(format)) = schema.remove("format") else { return };
    let (pattern, advice) = match format.as_str() {
        "uri" => ("^https?://", "Write a URL that begins with http:// or https://."),
        "socket-address" => (
            r"^([0-9.]+|\[.+\]):[0-9]+$",
            "Write an IP address and a port, such as 127.0.0.1:4000.",
        ),
        "secret-reference" => (
            r"^\$\{secret:[A-Za-z0-9._-]{1,64}\}$",
            "Write ${secret:NAME}, and declare NAME in the configuration of every node.",
        ),
        "uint32" | "uint64" => return,
        other => panic!("the format {other} needs a pattern"),
    };
    schema.insert("pattern".into(), pattern.into());
    schema.insert("patternErrorMessage".into(), advice.into());
}

/// The parser reads any YAML scalar as text, so `client_id: 4711` needs no quotes.
fn accept_scalars(schema: &mut Schema) {
    if schema.get("enum").is_some() || schema.get("pattern").is_some() {
        return;
    }
    let Some(declared) = schema.get_mut("type") else { return };
    let mut kinds = declared.as_array().cloned().unwrap_or_else(|| vec![declared.clone()]);
    if kinds[0] == "string" {
        kinds.extend([json!("number"), json!("boolean")]);
        *declared = kinds.into();
    }
}
