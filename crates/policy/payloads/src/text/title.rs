//! The syntax of a gate's `title`: text with dot paths into the payload, such as `{{customer.id}}`.

use types::limits::{TITLE_CHARS_MAX, TITLE_PLACEHOLDERS_MAX};

use super::path;

/// Why a title cannot be used.
pub fn fault(title: &str) -> Option<String> {
    if title.chars().count() > TITLE_CHARS_MAX {
        return Some(format!("a title has at most {TITLE_CHARS_MAX} characters; shorten it"));
    }
    if title.trim().is_empty() || title.contains(char::is_control) {
        return Some("a title is one line of text, such as `Refund {{amount}}`".into());
    }
    let Some(paths) = placeholders(title) else {
        return Some("the braces of this title are not paired; write `{{amount}}`".into());
    };
    if paths.len() > TITLE_PLACEHOLDERS_MAX {
        return Some(format!(
            "a title has at most {TITLE_PLACEHOLDERS_MAX} placeholders; list other fields in \
             `key_fields`"
        ));
    }
    paths.into_iter().find_map(|path| {
        let why = "a placeholder is a dot path into the payload, such as `{{customer.id}}`, \
                   without filters or expressions";
        if path.contains(['|', '(', '{', '}']) { Some(why.into()) } else { path::fault(path) }
    })
}

/// The dot paths of the placeholders; `None` if the braces are not paired.
pub fn placeholders(title: &str) -> Option<Vec<&str>> {
    Some(pieces(title)?.into_iter().filter_map(|(_, path)| path).collect())
}

/// Each stretch of fixed text, with the placeholder that follows it.
pub fn pieces(title: &str) -> Option<Vec<(&str, Option<&str>)>> {
    let (mut pieces, mut rest) = (Vec::new(), title);
    while let Some((text, after)) = rest.split_once("{{") {
        let (path, after) = after.split_once("}}")?;
        pieces.push((text, Some(path.trim())));
        rest = after;
    }
    pieces.push((rest, None));
    pieces.iter().all(|(text, _)| !text.contains("}}")).then_some(pieces)
}
