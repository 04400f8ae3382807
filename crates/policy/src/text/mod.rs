//! Inspecting payloads: paths, walks, tokens, folded text, decimals. Only with the feature `parse`.

pub(crate) mod amount;
pub(crate) mod case;
pub(crate) mod decimal;
pub(crate) mod fold;
pub(crate) mod html;
pub(crate) mod key;
pub(crate) mod mailbox;
pub mod mask;
pub(crate) mod path;
pub(crate) mod pii;
mod record_id;
pub(crate) mod selector;
pub(crate) mod sensitive;
pub(crate) mod tokens;
pub(crate) mod walk;

use types::limits::HIT_EXCERPT_CHARS_MAX;

/// The name of a person or a bot, in one form for all its spellings: José, `jose\u{301} ` and JOSÉ.
#[must_use]
pub fn person_name(name: &str) -> String {
    key::name(name)
}

/// The text cut to the length of an excerpt; a cut shows as `…`.
pub(crate) fn excerpt(text: &str) -> String {
    if text.len() <= HIT_EXCERPT_CHARS_MAX {
        return text.to_owned();
    }
    let mut characters = text.chars();
    let mut cut: String = characters.by_ref().take(HIT_EXCERPT_CHARS_MAX - 1).collect();
    match (characters.next(), characters.next()) {
        (None, _) => {}
        (Some(last), None) => cut.push(last),
        (Some(_), Some(_)) => cut.push('…'),
    }
    cut
}
