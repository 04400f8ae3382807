//! Names of tools: patterns over them, and the resources that they become.
//!
//! Invariant: different tools have different resources, and a resource names its tool.

use std::str::FromStr;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::limits::TOOL_NAME_BYTES_MAX;

/// All but the characters that MCP recommends for the name of a tool.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'-').remove(b'.');

/// Names of tools, in which `*` stands for any characters. Case matters.
#[derive(Debug, Clone, Default)]
pub struct Patterns(Vec<String>);

impl Patterns {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn matches(&self, tool: &str) -> bool {
        self.0.iter().any(|pattern| matches(pattern, tool))
    }
}

impl FromStr for Patterns {
    type Err = String;

    /// Reads a list like `read_*, list_*`.
    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
        let patterns: Vec<String> = parts.map(str::to_owned).collect();
        match patterns.iter().find(|pattern| pattern.contains(['?', '[', '|', '\'', '"'])) {
            Some(odd) => Err(format!("`{odd}`: separate names by commas; only * is a wildcard")),
            None => Ok(Self(patterns)),
        }
    }
}

impl FromIterator<Self> for Patterns {
    fn from_iter<T: IntoIterator<Item = Self>>(lists: T) -> Self {
        Self(lists.into_iter().flat_map(|list| list.0).collect())
    }
}

/// Whether a text has 1 to 64 letters, digits, `_` and `-`, and so is one part of a resource.
#[must_use]
pub fn is_plain_name(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    (1..=64).contains(&text.len()) && text.bytes().all(is_plain)
}

/// Whether a tool may have this name. Servers could trim or cut others to another tool's name.
pub(crate) fn is_tool_name(tool: &str) -> bool {
    (1..=TOOL_NAME_BYTES_MAX).contains(&tool.len())
        && tool.trim() == tool
        && !tool.contains(char::is_control)
}

/// The resource of a tool; unusual characters are percent-encoded.
pub(crate) fn resource_of(prefix: &str, tool: &str) -> String {
    format!("{prefix}.{}", utf8_percent_encode(tool, ESCAPED))
}

/// The tool of a resource, if [`resource_of`] would spell it so: what policy judged under another
/// spelling must not run.
pub(crate) fn tool_of(prefix: &str, resource: &str) -> Option<String> {
    let encoded = resource.strip_prefix(prefix)?.strip_prefix('.')?;
    let tool = percent_decode_str(encoded).decode_utf8().ok()?.into_owned();
    (is_tool_name(&tool) && resource_of(prefix, &tool) == resource).then_some(tool)
}

fn matches(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    let after = |text, part| str::split_once(text, part).map(|(_, rest)| rest);
    inner.and_then(|inner| middle.split('*').try_fold(inner, after)).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_whole_names() {
        let cases = [
            ("read_*, list_*", "list_files", true),
            ("read_*", "read_", true),
            ("read_*", "Read_file", false),
            ("read_*", "unread_file", false),
            ("get", "get_all", false),
            ("*_info", "get_file_info", true),
            ("a*b*c", "a-c-b-c", true),
            ("a*b*c", "ac", false),
            ("ab*ba", "aba", false),
            ("", "anything", false),
        ];
        for (patterns, tool, expected) in cases {
            let found = patterns.parse::<Patterns>().unwrap().matches(tool);
            assert_eq!(found, expected, "{patterns} {tool}");
        }
        assert!("Read|Glob".parse::<Patterns>().is_err());
    }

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
