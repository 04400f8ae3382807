//! The resources that tools become.
//!
//! Invariant: different tools have different resources, and a resource names its tool.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::limits::TOOL_NAME_BYTES_MAX;

/// All but the characters that MCP recommends for the name of a tool.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'-').remove(b'.');

/// Whether a tool may have this name. Servers could trim or cut others to another tool's name.
pub fn is_tool_name(tool: &str) -> bool {
    (1..=TOOL_NAME_BYTES_MAX).contains(&tool.len())
        && tool.trim() == tool
        && !tool.contains(char::is_control)
}

/// The resource of a tool; unusual characters are percent-encoded.
pub fn resource_of(prefix: &str, tool: &str) -> String {
    let dot = if prefix.is_empty() { "" } else { "." };
    format!("{prefix}{dot}{}", utf8_percent_encode(tool, ESCAPED))
}

/// The tool of a resource, if [`resource_of`] would spell it so: what policy judged under another
/// spelling must not run.
pub fn tool_of(prefix: &str, resource: &str) -> Option<String> {
    let encoded = resource.strip_prefix(&resource_of(prefix, ""))?;
    let tool = percent_decode_str(encoded).decode_utf8().ok()?.into_owned();
    (is_tool_name(&tool) && resource_of(prefix, &tool) == resource).then_some(tool)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resource_names_its_tool_in_one_spelling() {
        for (tool, resource) in [
            ("write_file", "mcp.files.write_file"),
            ("admin.tools-2", "mcp.files.admin.tools-2"),
            ("a b/é*%", "mcp.files.a%20b%2F%C3%A9%2A%25"),
        ] {
            assert_eq!(resource_of("mcp.files", tool), resource);
            assert_eq!(tool_of("mcp.files", resource).as_deref(), Some(tool));
        }
        for other in ["mcp.files2.x", "mcp.files.", "mcp.files.%77rite", "mcp.files.a%00"] {
            assert_eq!(tool_of("mcp.files", other), None, "{other}");
        }
    }
}
