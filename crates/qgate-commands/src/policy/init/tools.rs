//! One gate for each tool of an MCP server, from the tool's annotations and its input schema.
//!
//! Invariant: text from the server is only ever written as one quoted line, and a tool that claims
//! nothing about itself needs approval.

use mcp::Tool;
use serde_json::Value;

use crate::policy::testing::yaml::string;

/// The characters of a description, and of a list of arguments, that a comment shows.
const COMMENT_CHARS_MAX: usize = 100;

const ALWAYS: &str = "require_approval: always";

/// The text of the policy file.
pub(super) fn policy(name: &str, tools: &[Tool]) -> String {
    let head = format!(
        "# The tools of the MCP server behind `qgate mcp --name {name}`.\n\
         # The rules follow what the server says about its tools, so review them before you apply \
         them.\n\
         # A tool that the server adds later has no gate here, and is held unless another policy \
         covers it.\n\
         gates:\n"
    );
    head + &tools.iter().map(gate).collect::<Vec<_>>().join("\n")
}

fn gate(Tool { resource, definition }: &Tool) -> String {
    let comment = |text: &str| string(&text.chars().take(COMMENT_CHARS_MAX).collect::<String>());
    let properties = definition["inputSchema"]["properties"].as_object();
    let arguments: Vec<&str> = properties.into_iter().flatten().map(|(name, _)| &**name).collect();
    let mut lines = Vec::new();
    if let Some(first) =
        definition["description"].as_str().and_then(|all| all.trim().lines().next())
    {
        lines.push(format!("  # {}", comment(first)));
    }
    if !arguments.is_empty() {
        lines.push(format!("  # Arguments: {}", comment(&arguments.join(", "))));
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
        let rule =
            "require_approval_when: decimal(payload.amount) < 0 || decimal(payload.amount) > 0";
        rules.push((rule, "Replace the last 0 with the amount that needs no approval."));
    }
    if rules.is_empty() {
        rules.push(("require_approval_when: \"false\"", "The server says that it only reads."));
    }
    rules
}
