//! Case folding: the one form that a letter's upper and lower case share.

/// Writes a letter, case-folded. Folding is idempotent.
pub fn fold(letter: char, folded: &mut String) {
    if letter.is_ascii() {
        folded.push(letter.to_ascii_lowercase());
        return;
    }
    // Through upper case, which ς shares with σ, and ß with ss; lower case comes first, because ẞ
    // is its own upper case.
    let capitals = letter.to_lowercase().flat_map(char::to_uppercase);
    folded.extend(capitals.flat_map(char::to_lowercase));
}

/// The text, case-folded.
pub(crate) fn folded(text: &str) -> String {
    let mut folded = String::with_capacity(text.len());
    text.chars().for_each(|letter| fold(letter, &mut folded));
    folded
}
