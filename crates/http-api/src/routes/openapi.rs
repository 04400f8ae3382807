//! The OpenAPI document, generated from the table of routes.

use serde_json::{Map, Value, json};

use crate::request::body::NDJSON;
use crate::routes::route::{Access, Route};
use crate::routes::schemas::schemas;

/// The document as bytes.
pub(crate) fn document(routes: Vec<Route>, version: &str) -> Vec<u8> {
    let mut paths: Map<String, Value> = Map::new();
    for route in routes {
        // OpenAPI has no wildcard parameters.
        let methods = paths.entry(route.path.replace("{*", "{")).or_insert_with(|| json!({}));
        methods[route.method.as_str().to_ascii_lowercase()] = operation(&route);
    }
    let document = json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Quorum Gate",
            "version": version,
            "description": "An approval gate for writes of AI agents. Errors are JSON: `error`, \
                `message`, `request_id`, and further members by kind.",
        },
        "paths": paths,
        "components": {
            "securitySchemes": { "key": { "type": "http", "scheme": "bearer" } },
            "schemas": schemas(),
        },
    });
    // Values have string keys only and cannot fail otherwise.
    serde_json::to_vec(&document).unwrap_or_default()
}

fn operation(route: &Route) -> Value {
    let mut responses = Map::new();
    for (status, schema) in route.answers {
        let answer = match status {
            204 => json!({ "description": "No content" }),
            _ => response("Success", schema),
        };
        responses.insert(status.to_string(), answer);
    }
    responses.insert("default".into(), response("An error", "Problem"));
    let mut operation = json!({
        "summary": route.summary,
        "parameters": parameters(route),
        "responses": responses,
    });
    match route.who {
        Access::Open => operation["security"] = json!([]),
        Access::Token(which) => {
            operation["security"] = json!([]);
            operation["description"] = format!("Needs {which}.").into();
        }
        Access::Key(roles) => {
            operation["security"] = json!([{ "key": [] }]);
            operation["description"] = format!("Needs a key: {roles}.").into();
        }
    }
    if let Some(schema) = route.body {
        let kind = media_type(schema);
        operation["requestBody"] = json!({ "content": { kind: { "schema": reference(schema) } } });
    }
    operation
}

fn response(description: &str, schema: &str) -> Value {
    let content = json!({ media_type(schema): { "schema": reference(schema) } });
    json!({ "description": description, "content": content })
}

fn media_type(schema: &str) -> &'static str {
    match schema {
        "LogoutForm" => "application/x-www-form-urlencoded",
        "Yaml" => "application/yaml",
        "File" => "*/*",
        "Form" => "application/x-www-form-urlencoded",
        // The schema is that of one line.
        "ProposeLine" | "ProposeLineAnswer" => NDJSON,
        _ => "application/json",
    }
}

fn reference(schema: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{schema}") })
}

fn parameters(route: &Route) -> Vec<Value> {
    let text = json!({ "type": "string" });
    let in_path = route.path.split('/').filter_map(|part| {
        let name = part.strip_prefix('{')?.strip_suffix('}')?.trim_start_matches('*');
        Some(json!({ "name": name, "in": "path", "required": true, "schema": text }))
    });
    let in_query = route
        .query
        .iter()
        .map(|name| json!({ "name": name, "in": "query", "required": false, "schema": text }));
    let mut parameters: Vec<Value> = in_path.chain(in_query).collect();
    if route.remembers_requests() {
        parameters.push(json!({
            "name": "Idempotency-Key", "in": "header", "required": false, "schema": text,
        }));
    }
    if matches!((route.path, route.body), ("/v1/intents" | "/v1/propose", Some(_))) {
        let header =
            |name| json!({ "name": name, "in": "header", "required": false, "schema": text });
        parameters.extend(["Gate-Claim", "Gate-Lease"].map(header));
    }
    if matches!(
        route.body,
        Some("Yaml" | "PolicySet" | "DestinationSet" | "ChannelSet" | "SinkSet")
    ) {
        parameters.push(json!({
            "name": "If-Match", "in": "header", "required": false, "schema": text,
        }));
    }
    parameters
}
