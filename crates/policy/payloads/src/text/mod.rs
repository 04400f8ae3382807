//! Inspecting payloads: paths, walks, tokens, folded text, decimals.

pub mod amount;
pub mod case;
pub mod decimal;
pub mod fold;
pub mod html;
pub mod key;
pub mod mailbox;
pub mod mask;
pub mod path;
pub mod pii;
mod record_id;
pub mod selector;
pub mod sensitive;
pub mod title;
pub mod tokens;
pub mod walk;

use types::limits::HIT_EXCERPT_CHARS_MAX;

/// The name of a person or a bot, in one form for all its spellings: José, `jose\u{301} ` and JOSÉ.
#[must_use]
pub fn person_name(name: &str) -> String {
    key::name(name)
}

/// The text cut to the length of an excerpt; a cut shows as `…`.
pub fn excerpt(text: &str) -> String {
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
