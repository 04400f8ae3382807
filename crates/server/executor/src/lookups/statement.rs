//! The statement of a look-up: a policy's query, made a subquery whose rows are JSON.
//!
//! Safety does not depend on how the text is scanned here. The server refuses a second statement in
//! a prepared one, a write in a subquery, and any write in a read-only transaction.

use types::limits::LOOKUP_ANSWER_BYTES_MAX;

use crate::connectors::postgres::lexer::after_token;
use crate::connectors::postgres::style::Style;

/// The statement for a query. Each row has its JSON text, which is null if it is too large to be
/// sent, and a column name that occurs twice, of which JSON would keep only one value.
pub(super) fn as_json(query: &str, is_single: bool, style: &Style) -> String {
    // The second row shows that there is more than one.
    let limit = if is_single { "LIMIT 2" } else { "OFFSET 0" };
    let json = style.spelled("to_jsonb(looked_up.*)::text");
    // The line ends keep a trailing comment away from the closing parenthesis.
    format!(
        "SELECT (SELECT j FROM (SELECT {json} OFFSET 0) AS s(j) \
         WHERE octet_length(j) <= {LOOKUP_ANSWER_BYTES_MAX}), \
         (SELECT k FROM json_object_keys(to_json(looked_up.*)) AS s(k) \
         GROUP BY k HAVING count(*) > 1 LIMIT 1) \
         FROM (SELECT * FROM (\n{query}\n) AS looked_up {limit}) AS looked_up"
    )
}

/// A query without the semicolon at its end and the comments after that.
///
/// # Errors
/// It has several statements.
pub fn without_terminator(query: &str) -> Result<&str, String> {
    let (mut rest, mut end) = (query, None);
    while let Some(first) = rest.chars().next() {
        let is_comment = rest.starts_with("--") || rest.starts_with("/*");
        if first == ';' {
            end = end.or(Some(query.len() - rest.len()));
        } else if end.is_some() && !is_comment && !first.is_whitespace() {
            return Err("the query has several statements; a look-up runs one SELECT".into());
        }
        rest = after_token(rest, first).unwrap_or_default();
    }
    Ok(&query[..end.unwrap_or(query.len())])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn only_a_semicolon_outside_of_quotes_and_comments_ends_a_query() {
        let cases = [
            ("select 1",                              Some("select 1")),
            ("select 1 ;; \n",                        Some("select 1 ")),
            ("select $1; -- it's done; really",       Some("select $1")),
            ("select 1; /* a /* b; */ c */",          Some("select 1")),
            ("select 1 -- a; b\n, 2;",                Some("select 1 -- a; b\n, 2")),
            ("select ';--', 'it''s;' as \"a;\";",     Some("select ';--', 'it''s;' as \"a;\"")),
            (r"select E'\';''\';', date'\';",         Some(r"select E'\';''\';', date'\'")),
            ("select $$;$$, $a$ $$; $a$, a$b$;",      Some("select $$;$$, $a$ $$; $a$, a$b$")),
            ("select 'never; closed",                 Some("select 'never; closed")),
            ("select 1; select 2",                    None),
            ("select 1; -- a\ncommit",                None),
        ];
        for (query, expected) in cases {
            assert_eq!(without_terminator(query).ok(), expected, "{query}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_scanned_to_its_end(query in r#"[-/*;'"$\\eé1 \n]{0,16}"#) {
            if let Ok(kept) = without_terminator(&query) {
                prop_assert!(query.starts_with(kept));
            }
        }
    }
}
