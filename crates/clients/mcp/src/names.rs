//! Names of tools, and patterns over them.

use std::str::FromStr;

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
}
