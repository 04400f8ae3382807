//! Whether one name is probably a misspelling of another.

pub use crate::letter_case::is_same_name;

/// Shorter names are often one letter apart, as `cc` and `bcc` are.
const SLIP_BYTES_MIN: usize = 5;

/// Whether two names differ only by one dropped letter or two swapped ones. A plural or another
/// digit does not count, because such names often exist side by side.
pub fn is_slip(one: &str, other: &str) -> bool {
    let (short, long) = if one.len() <= other.len() { (one, other) } else { (other, one) };
    if long.len() < SLIP_BYTES_MIN || long.strip_suffix('s') == Some(short) {
        return false;
    }
    match difference(short, long) {
        ([], [letter]) => letter.is_ascii_alphabetic(),
        ([a, b], [c, d]) => a == d && b == c && !a.is_ascii_digit(),
        _ => false,
    }
}

/// Whether a name differs from a known one only by letter case, or by one edit of its letters.
pub fn is_near(name: &str, known: &str) -> bool {
    let is_one_edit = match difference(name, known) {
        ([], []) => return false,
        ([], [letter]) | ([letter], [] | [_]) => !letter.is_ascii_digit() && known.len() > 3,
        ([a, b], [c, d]) => a == d && b == c,
        _ => false,
    };
    is_one_edit || is_same_name(name, known)
}

/// The known name to suggest for one that is certainly wrong.
pub fn nearest<'k>(name: &str, known: &[&'k str]) -> Option<&'k str> {
    let names = || known.iter().copied().filter(|other| *other != name);
    let is_part = |part: &str, whole: &str| part.len() > 2 && whole.contains(part);
    (names().find(|other| is_near(name, other)))
        .or_else(|| crate::compile::nearest(name, names()))
        .or_else(|| names().find(|other| is_part(name, other) || is_part(other, name)))
}

/// What is left of two names without their common start and end.
fn difference<'n>(one: &'n str, other: &'n str) -> (&'n [u8], &'n [u8]) {
    let start = one.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
    let (one, other) = (&one.as_bytes()[start..], &other.as_bytes()[start..]);
    let end = one.iter().rev().zip(other.iter().rev()).take_while(|(a, b)| a == b).count();
    (&one[..one.len() - end], &other[..other.len() - end])
}
