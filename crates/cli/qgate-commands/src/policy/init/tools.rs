//! A declaration and a gate for each tool of an MCP server, from its schema and annotations.
//!
//! Invariant: text from the server is only ever written as one quoted line, and a tool that claims
//! nothing about itself needs approval.

use mcp::Tool;
use qgate_terminal::output::{harmless, note};
use serde_json::{Value, json};

use super::files::{Draft, Resource};
use crate::policy::testing::yaml::string;

/// The characters of a description that a comment shows.
const COMMENT_CHARS_MAX: usize = 100;

const ALWAYS: &str = "require_approval: always";

/// The policy for the server that `qgate mcp` knows as `name`.
pub(super) fn draft(name: &str, tools: &[Tool]) -> Draft {
    let heading = format!(
        "# The tools of the MCP server behind `qgate mcp --name {name}`.\n\
         # The rules follow what the server says about its tools, so review them before you apply \
         them.\n\
         # A tool that the server adds later has no gate here, and is held unless another policy \
         covers it.\n"
    );
    let resources = tools.iter().map(resource).collect();
    Draft { id: format!("mcp-{name}"), heading, resources }
}

fn resource(tool: &Tool) -> Resource {
    let mut schema = tool.definition.get("inputSchema").filter(|one| one.is_object()).cloned();
    if let Some(schema) = &mut schema {
        simplify(schema, &tool.resource);
    }
    Resource { name: tool.resource.clone(), schema, gate: Some(gate(tool)) }
}

/// Removes the text that is meant for a model, and the patterns that the gate cannot match.
fn simplify(schema: &mut Value, resource: &str) {
    schema.as_array_mut().into_iter().flatten().for_each(|part| simplify(part, resource));
    let Some(keywords) = schema.as_object_mut() else { return };
    keywords.retain(|keyword, value| {
        match keyword.as_str() {
            "default" | "description" | "examples" | "title" => return false,
            "pattern" if policy_compiler::schema_fault(&json!({ "pattern": value })).is_some() => {
                note(&harmless(&format!("warning: {resource} does not check the pattern {value}")));
                return false;
            }
            "$defs" | "definitions" | "patternProperties" | "properties" => {
                for (_, part) in value.as_object_mut().into_iter().flatten() {
                    simplify(part, resource);
                }
            }
            // Not below `not`, `if` or `oneOf`, where a weaker schema can refuse more payloads.
            "additionalProperties" | "allOf" | "anyOf" | "items" | "prefixItems" => {
                simplify(value, resource);
            }
            _ => {}
        }
        true
    });
}

fn gate(Tool { resource, definition }: &Tool) -> String {
    let comment = |text: &str| string(&text.chars().take(COMMENT_CHARS_MAX).collect::<String>());
    let mut lines = Vec::new();
    if let Some(first) =
        definition["description"].as_str().and_then(|all| all.trim().lines().next())
    {
        lines.push(format!("  # {}", comment(first)));
    }
    lines.push(format!("  - name: {}", string(resource)));
    lines.push(format!("    resource: {}", string(resource)));
    lines.push("    policies:".into());
    lines.extend(rules(definition).iter().map(|(rule, why)| format!("      - {rule}  # {why}")));
    lines.join("\n") + "\n"
}

/// The rules of a tool, each with its reason.
fn rules(definition: &Value) -> Vec<(&'static str, &'static str)> {
    let (hints, properties) =
        (&definition["annotations"], &definition["inputSchema"]["properties"]);
    let has = |name: &str| !properties[name].is_null();
    let is_read = hints["readOnlyHint"] == true && hints["destructiveHint"] != true;
    if !is_read && hints["destructiveHint"] != false {
        return vec![(ALWAYS, "The server does not rule out that it destroys data.")];
    }
    if ["argv", "cmd", "command", "commands", "script"].into_iter().any(has) {
        return vec![(ALWAYS, "It takes a command. The pack coding-agent has finer rules.")];
    }
    let about_query = [&definition["description"], &properties["query"]["description"]];
    let names_sql = about_query.iter().any(|text| text.as_str().is_some_and(|t| t.contains("SQL")));
    let mut rules = Vec::new();
    if ["sql", "statement", "statements"].into_iter().any(has) || has("query") && names_sql {
        rules.push(("require_approval_when: sql.exists(s, !s.is_read)", "It takes SQL."));
    }
    if !is_read {
        rules.push(("require_approval_over: 50", "The server says that it only adds data."));
    }
    if !is_read && has("amount") {
        let rule = "require_approval_when: payload.?amount.orValue(null) == null";
        let mut required = definition["inputSchema"]["required"].as_array().into_iter().flatten();
        if !required.any(|name| name == "amount") || !properties["amount"]["type"].is_string() {
            rules.push((rule, "Remove this if a call without an amount moves no money."));
        }
        let rule = "require_approval_when: has(payload.amount) && payload.amount != null \
                    && (decimal(payload.amount) < 0 || decimal(payload.amount) > 0)";
        rules.push((rule, "Replace the last 0 with the amount that needs no approval."));
    }
    if rules.is_empty() {
        rules.push(("require_approval_when: \"false\"", "The server says that it only reads."));
    }
    rules
}
