//! Where the tokens of a SQL text end, by the lexical rules of PostgreSQL.
//!
//! It assumes `standard_conforming_strings`, so a backslash is an escape only in `E'…'`.

/// What follows the comment, quoted text, word or single character at the start of a text, or
/// `None` if that is never closed.
pub(crate) fn after_token(text: &str, first: char) -> Option<&str> {
    let rest = &text[first.len_utf8()..];
    match first {
        '-' if rest.starts_with('-') => Some(rest.split_once(['\n', '\r'])?.1),
        '/' if rest.starts_with('*') => after_block_comment(&rest[1..]),
        // A doubled quote reads as two quoted texts in a row, which end at the same place.
        '\'' | '"' => Some(rest.split_once(first)?.1),
        'e' | 'E' if rest.starts_with('\'') => after_escape_string(&rest[1..]),
        '$' if !rest.starts_with(|letter: char| letter.is_ascii_digit()) => {
            let Some(body) = rest.trim_start_matches(is_letter).strip_prefix('$') else {
                return Some(rest);
            };
            Some(body.split_once(&text[..text.len() - body.len()])?.1)
        }
        _ if is_letter(first) => Some(rest.trim_start_matches(|c| is_letter(c) || c == '$')),
        _ => Some(rest),
    }
}

/// Block comments nest in PostgreSQL.
fn after_block_comment(mut rest: &str) -> Option<&str> {
    let mut depth = 1_usize;
    while depth > 0 {
        let close = rest.find("*/")?;
        let open = rest[..=close].find("/*");
        depth = if open.is_some() { depth + 1 } else { depth - 1 };
        rest = &rest[open.unwrap_or(close) + 2..];
    }
    Some(rest)
}

/// In `E'…'` a backslash escapes the next character.
fn after_escape_string(text: &str) -> Option<&str> {
    let mut letters = text.chars();
    loop {
        match letters.next()? {
            '\'' if !letters.as_str().starts_with('\'') => return Some(letters.as_str()),
            '\'' | '\\' => _ = letters.next(),
            _ => {}
        }
    }
}

/// The server takes every character outside of ASCII for a letter of a name.
pub(super) fn is_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_' || !letter.is_ascii()
}
