//! The members of a variable that a template may read. In doubt, a member counts as read.

use crate::secret_marks::pieces;
use crate::template::variables;

/// What one template reads of one variable.
pub struct MembersRead<'t> {
    names: Vec<String>,
    is_whole: bool,
    /// The parser reports neither the key in `a["b"]` nor the variable in `a.b[:2]`.
    tags_with_brackets: Vec<&'t str>,
}

impl<'t> MembersRead<'t> {
    /// Returns `None` if no tag of the template mentions the variable.
    #[must_use]
    pub fn new(template: &'t str, variable: &str) -> Option<Self> {
        let mut tags = pieces(template);
        tags.retain(|(is_literal, text)| !is_literal && text.contains(variable));
        if tags.is_empty() {
            return None;
        }
        let paths = variables(template).unwrap_or_default();
        let names = paths.iter().filter_map(|path| {
            path.strip_prefix(variable)?.strip_prefix('.')?.split('.').next().map(str::to_owned)
        });
        let tags = tags.into_iter().map(|(_, text)| text);
        let mut uses = tags.clone().flat_map(|tag| tag.split(variable).skip(1));
        let has_only_keys =
            uses.all(|rest| [".", "['", "[\""].iter().any(|start| rest.starts_with(start)));
        Some(Self {
            names: names.collect(),
            is_whole: !has_only_keys && paths.iter().any(|path| path == variable),
            tags_with_brackets: tags.filter(|tag| tag.contains('[')).collect(),
        })
    }

    /// Whether the template may read this member.
    #[must_use]
    pub fn contains(&self, member: &str) -> bool {
        let spellings = [format!(".{member}"), format!("'{member}'"), format!("\"{member}\"")];
        self.is_whole
            || self.names.iter().any(|name| name == member)
            || self.tags_with_brackets.iter().any(|tag| spellings.iter().any(|s| tag.contains(s)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_member_is_found_however_it_is_read() {
        let cases = [
            ("/metadata.shop/{{ payload.metadata.shop }}", [false, false]),
            ("${secret:a} {{ metadata . shop.id }}",       [true,  false]),
            ("{{ metadata['shop'] }}",                     [true,  false]),
            ("{{ metadata.shop[:2] }}",                    [true,  false]),
            ("{% set all = metadata %}{{ all.shop }}",     [true,  true]),
            ("{{ metadata[record.id] }}",                  [true,  true]),
        ];
        for (template, expected) in cases {
            let read = MembersRead::new(template, "metadata").unwrap();
            assert_eq!(["shop", "ticket"].map(|name| read.contains(name)), expected, "{template}");
        }
    }
}
