//! What a sentence asks another agent to do: `Delete all 847 inactive contacts`, `Close tickets
//! 4821 through 4950`.

use crate::reading::commands::Selection;
use crate::reading::names::Name;
use crate::reading::{names, prose};

/// Longer texts tell a story.
const BYTES_MAX: usize = 512;

/// `all 847 inactive paying customers`
const WORDS_BETWEEN_MAX: usize = 4;

/// How many things a sentence is about, where it begins with what is to be done to them.
pub(super) fn asked(text: &str) -> Option<Selection> {
    if text.len() > BYTES_MAX || !prose::requests(text) {
        return None;
    }
    // `#4821-#4950`
    let text = text.replace("-#", "-");
    let words: Vec<&str> = text
        .split(|sign: char| !(sign.is_alphanumeric() || matches!(sign, '-' | '.' | ',')))
        .map(|word| word.trim_matches(['-', '.', ',']))
        .filter(|word| !word.is_empty())
        .collect();
    (0..words.len()).find_map(|at| of_range(&words[at..]).or_else(|| of_many(&words[at..])))
}

/// `tickets 4821 through 4950`, `tickets 4821-4950`
fn of_range(words: &[&str]) -> Option<Selection> {
    let (thing, rest) = words.split_first()?;
    if !names_things(thing) {
        return None;
    }
    let (first, last) = match rest {
        [first, to, last, ..] if ["bis", "through", "to", "until"].contains(to) => (*first, *last),
        [range, ..] => range.split_once(['-', '–'])?,
        [] => return None,
    };
    let (first, last): (u64, u64) = (first.parse().ok()?, last.parse().ok()?);
    (last > first).then(|| Selection::Records((last - first).saturating_add(1)))
}

/// `all contacts`, `every customer`, `the 847 contacts`
fn of_many(words: &[&str]) -> Option<Selection> {
    let (first, rest) = words.split_first()?;
    let name = Name::of(first);
    if name.is_in(&["everybody", "everyone", "everything"]) {
        return Some(Selection::Unknown("everything"));
    }
    let is_all = name.is_in(&["all", "any", "dozens", "each", "every", "hundreds", "thousands"]);
    if !is_all && number(first).is_none() {
        return None;
    }
    let things = rest.iter().take(WORDS_BETWEEN_MAX).position(|word| names_things(word))?;
    let counted = words[..=things].iter().find_map(|word| number(word));
    match counted {
        Some(count) => (count > 1).then_some(Selection::Records(count)),
        None => Some(Selection::Unknown("everything")),
    }
}

/// `847` and `1,200`
fn number(word: &str) -> Option<u64> {
    word.replace(',', "").parse().ok()
}

/// `contacts`, `contact`
pub(super) fn names_things(word: &str) -> bool {
    Name::of(word).is_in(&names::THINGS) || Name::of(&format!("{word}s")).is_in(&names::THINGS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sentences_say_how_many_things_they_are_about() {
        let cases = [
            ("Delete all 847 inactive contacts.", Some(Selection::Records(847))),
            ("Please close tickets 4821 through 4950", Some(Selection::Records(130))),
            ("Close tickets 4821-4950 as duplicates", Some(Selection::Records(130))),
            ("Remove the 1,200 users without a login", Some(Selection::Records(1_200))),
            ("Delete all contacts without an address", Some(Selection::Unknown("everything"))),
            ("Send an email to every customer", Some(Selection::Unknown("everything"))),
            ("Set the owner of the 12 contacts at Acme to Ann", Some(Selection::Records(12))),
            ("Can you please close tickets #4821-#4950?", Some(Selection::Records(130))),
            ("Email everyone about the sale", Some(Selection::Unknown("everything"))),
            ("Mark every open invoice as paid", Some(Selection::Unknown("everything"))),
            ("You can delete all messages in your settings", None),
            ("Set the owner of contact 12 to Ann", None),
            ("Delete contact 5", None),
            ("Close ticket 4821 and tell Ann", None),
            ("Send the offer to Ann by 10 to 12", None),
            ("We deleted all 847 contacts.", None),
            ("Update 1 contact", None),
            ("Call me at any time", None),
        ];
        for (text, expected) in cases {
            assert_eq!(asked(text), expected, "{text}");
        }
    }
}
