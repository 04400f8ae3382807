//! The marks (delimiters) of placeholders that the default set knows, by their first character.
//!
//! Some are hardly anything else and count anywhere: `{{x}}`, `*|X|*`. Others are ordinary text as
//! well, `[x]` or `%x%`: they count around the name of a known field, or after a greeting. Each but
//! the five of [`PAIRS`] ends within [`LENGTH_MAX`] bytes, so that a scan stays linear.

use super::defaults::Scan;
use super::fields::{Confidence, known};
use super::greetings::{begins_with_greeting, greeted, tells_reader};

/// Two marks with anything between them, at any distance.
pub(super) struct Pair {
    pub(super) open: &'static str,
    pub(super) close: &'static str,
    /// A letter must come first, after any of these.
    pub(super) letter_after: Option<&'static [char]>,
}

const BLANKS: &[char] = &['=', '-', ' ', '\t', '\n', '\r'];
/// `<%= @user.name %>` and `<%[First Name]%>` as well.
const SIGNS: &[char] = &['=', '-', ' ', '\t', '\n', '\r', '@', '[', '(', '#', '$', ':'];

pub(super) const PAIRS: [Pair; 5] = [
    Pair { open: "{{", close: "}}", letter_after: None },
    Pair { open: "{%", close: "%}", letter_after: None },
    Pair { open: "${", close: "}", letter_after: None },
    Pair { open: "<%", close: "%>", letter_after: Some(SIGNS) },
    Pair { open: "[[", close: "]]", letter_after: Some(BLANKS) },
];
const DOUBLE_CURLY: usize = 0;
const STATEMENT: usize = 1;
const DOLLAR_CURLY: usize = 2;
const ANGLE_PERCENT: usize = 3;
const DOUBLE_SQUARE: usize = 4;

/// What JavaScript prints for an object.
const OBJECT: &str = "[object Object]";

/// Expressions, as in `%%=Format(@slot, "dddd")=%%`.
pub(super) const LENGTH_MAX: usize = 400;
/// Names of fields with their defaults.
pub(super) const NAME_MAX: usize = 100;

/// What models leave to be filled in, with a capital: "see you at [Time]".
#[rustfmt::skip]
const SLOTS: [&str; 13] = [
    "time", "month", "year", "number", "price", "product", "role", "industry", "topic", "deadline",
    "sender", "recipient", "day",
];

impl Scan<'_> {
    /// Where the token ends that starts at `at` with one of the characters of marks.
    pub(super) fn mark_at(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        let length = match rest.as_bytes() {
            [b'{', ..] => return self.curly(at),
            [b'[', b'[', ..] => return self.pair(DOUBLE_SQUARE, at),
            [b'[', b'%', ..] => template_toolkit(rest),
            [b'[', b'o', ..] if rest.starts_with(OBJECT) => Some(OBJECT.len()),
            [b'[', ..] => return self.field(at, "[", "]"),
            [b'<', b'%', ..] => return self.pair(ANGLE_PERCENT, at),
            [b'<', ..] => return self.angle(at),
            [b'$', b'{', ..] => return self.pair(DOLLAR_CURLY, at),
            [b'$', ..] => return self.dollar(at),
            [b'%', ..] => return self.percent(at),
            [b'*', b'|', ..] => self.mailchimp(at),
            [b'#', ..] => return self.hash(at),
            [b'@', ..] => return self.at_sign(at),
            [b'~', b'~', ..] => return self.twins(at, "~~", Confidence::Word),
            [b'~', ..] => return self.twins(at, "~", Confidence::Field),
            [b':', b':', ..] => return self.twins(at, "::", Confidence::Head),
            [b'_', b'_', ..] => return self.twins(at, "__", Confidence::Field),
            [b'-', ..] => return self.twins(at, "-", Confidence::Field),
            [b'(', ..] => return self.round(at),
            [0xC2, 0xAB, ..] => return self.field(at, "«", "»"),
            _ => None,
        };
        length.map(|length| at + length)
    }

    fn curly(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        let length = match rest.as_bytes() {
            [b'{', b'{', ..] => {
                let end = self.pair(DOUBLE_CURLY, at)?;
                let third = rest.starts_with("{{{") && self.text[end..].starts_with('}');
                return Some(end + usize::from(third));
            }
            [b'{', b'%', ..] => return self.pair(STATEMENT, at),
            [b'{', b'!', ..] => {
                let inner = within(rest, "{!", "}", LENGTH_MAX)?;
                // `{!open && <Menu/>}` is a script.
                let names = inner.starts_with(char::is_alphabetic) && !inner.contains(['&', '<']);
                let negates = self.text[..at].ends_with('=') && known(inner) < Confidence::Word;
                (names && !negates).then_some(inner.len() + 3)
            }
            [b'{', b'|', ..] => {
                let inner = within(rest, "{|", "|}", NAME_MAX)?;
                (known(inner) >= Confidence::Word).then_some(inner.len() + 4)
            }
            [b'{', b'$', ..] => {
                let inner = within(rest, "{$", "}", NAME_MAX)?;
                let names = inner.starts_with(|first: char| first.is_ascii_alphabetic())
                    && !inner.contains(['$', '\\', '{'])
                    && !self.text[..at].ends_with(['#', '\\', '$']);
                (names && !self.is_code()).then_some(inner.len() + 3)
            }
            _ => {
                let inner = within(rest, "{", "}", NAME_MAX)?;
                if is_directive(inner) || inner.contains('|') && begins_with_greeting(inner) {
                    return Some(at + inner.len() + 2);
                }
                return self.field(at, "{", "}");
            }
        };
        length.map(|length| at + length)
    }

    /// `[x]`, `{x}` and `«x»`: a field, or anything after a greeting.
    fn field(&mut self, at: usize, open: &str, close: &str) -> Option<usize> {
        let inner = within(&self.text[at..], open, close, NAME_MAX)?;
        let end = at + open.len() + inner.len() + close.len();
        let (before, after) = (&self.text[..at], &self.text[end..]);
        if after.starts_with(['(', '[']) {
            return None;
        }
        let slot = open == "[" && SLOTS.iter().any(|slot| inner.eq_ignore_ascii_case(slot));
        let stands = match known(inner) {
            Confidence::Field => self.stands_free(at, end),
            // `[email]ann@x.example[/email]` is how forums write links.
            Confidence::Word => {
                self.stands_free(at, end)
                    && !after.starts_with(char::is_alphanumeric)
                    && !heads_settings(before, after)
            }
            // "Your total is {total}."
            Confidence::Head if open == "{" && tells_reader(before) => true,
            // At the start of a line it is a label.
            Confidence::Head | Confidence::Not => {
                slot && inner.starts_with(char::is_uppercase)
                    && !before.trim_end_matches(' ').ends_with('\n')
                    && !before.is_empty()
                    && self.stands_free(at, end)
            }
        };
        // These are quotes, too.
        let may_name = open != "«" && could_name(inner, open);
        let counts = stands || may_name && greeted(before).is_some();
        (counts && !self.is_code()).then_some(end)
    }

    /// `<<x>>`, `<First Name>`, `<#if x>`, `<?= x ?>`. Tags of HTML and XML are none.
    fn angle(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        let length = match rest.as_bytes() {
            [b'<', b'<', ..] => {
                let inner = within(rest, "<<", ">>", NAME_MAX)?;
                let named = known(inner) >= Confidence::Word
                    || could_name(inner, "<<") && greeted(&self.text[..at]).is_some();
                (named && is_tight(inner)).then_some(inner.len() + 4)
            }
            [b'<', b'?', ..] => {
                let prints = |open| within(rest, open, "?>", LENGTH_MAX).map(|inner| (open, inner));
                let (open, inner) = prints("<?=").or_else(|| prints("<?php "))?;
                Some(open.len() + inner.len() + 2)
            }
            [b'<', b'#', ..] | [b'<', b'/', b'#', ..] => {
                let inner = within(rest, "<", ">", LENGTH_MAX)?;
                let word = inner.trim_start_matches(['/', '#']);
                let directives = ["if", "list", "else", "assign", "include", "switch"];
                let directive = directives.iter().any(|known| word.starts_with(known));
                directive.then_some(inner.len() + 2)
            }
            [b'<', letter, ..] if letter.is_ascii_alphabetic() => {
                let inner = within(rest, "<", ">", NAME_MAX)?;
                // Campaign Monitor's own.
                if ["unsubscribe", "webversion"].contains(&inner) {
                    return Some(at + inner.len() + 2);
                }
                let after = &rest[inner.len() + 2..];
                // A tag has no second word without `=`; what precedes `,` and `!` is text.
                let spaced = inner.contains(' ') && !inner.contains(['=', '/', '"']);
                let said = after.starts_with([',', '!']) && greeted(&self.text[..at]).is_some();
                let field = match known_if(spaced || said, inner) {
                    Confidence::Field => true,
                    Confidence::Word => said,
                    Confidence::Head | Confidence::Not => false,
                };
                (field && !self.is_code()).then_some(inner.len() + 2)
            }
            _ => None,
        };
        length.map(|length| at + length)
    }

    /// `*|X|*`. Emphasis in a table looks alike: `|*Name*|Age|*City*|`.
    fn mailchimp(&self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        let inner = within(rest, "*|", "|*", LENGTH_MAX)?;
        let letter = |found: Option<char>| found.is_some_and(char::is_alphanumeric);
        let after = &rest[inner.len() + 4..];
        let emphasis = letter(self.text[..at].chars().next_back()) && letter(after.chars().next());
        let tag = inner.starts_with(|first: char| first.is_ascii_alphabetic())
            && (!emphasis || !inner.contains(char::is_lowercase));
        tag.then_some(inner.len() + 4)
    }

    /// `(first name)` after a greeting.
    fn round(&self, at: usize) -> Option<usize> {
        greeted(&self.text[..at])?;
        let inner = within(&self.text[at..], "(", ")", NAME_MAX)?;
        (known(inner) == Confidence::Field).then_some(at + inner.len() + 2)
    }
}

/// What lies between the marks, if the second is near; names lie in one line.
pub(super) fn within<'t>(
    rest: &'t str,
    open: &str,
    close: &str,
    length_max: usize,
) -> Option<&'t str> {
    let inner = rest.strip_prefix(open)?;
    let near = &inner.as_bytes()[..inner.len().min(length_max + close.len())];
    let first = close.as_bytes().first()?;
    let mut end = 0;
    loop {
        end += near[end..].iter().position(|byte| byte == first)?;
        if near[end..].starts_with(close.as_bytes()) {
            break;
        }
        end += 1;
    }
    let inner = &inner[..end];
    (length_max > NAME_MAX || !inner.contains('\n')).then_some(inner)
}

/// Letters, digits and the signs that join them in names.
pub(super) fn identifier(text: &str) -> &str {
    let end = text
        .bytes()
        .take(NAME_MAX)
        .position(|byte| {
            !byte.is_ascii_alphanumeric() && !matches!(byte, b'_' | b'.' | b'-' | b'+')
        })
        .unwrap_or(text.len().min(NAME_MAX));
    text.get(..end).filter(|name| name.starts_with(char::is_alphabetic)).unwrap_or_default()
}

/// A letter or `_` first, then words.
pub(super) fn is_name(inner: &str) -> bool {
    let first = |letter: char| letter.is_alphabetic() || letter == '_';
    let joins =
        |letter: char| letter.is_alphanumeric() || matches!(letter, '_' | '.' | ' ' | '-' | ':');
    inner.starts_with(first) && inner.chars().all(joins)
}

pub(super) fn is_tight(inner: &str) -> bool {
    !inner.is_empty() && inner.trim().len() == inner.len()
}

/// Whether a person's name may be meant: after "Dear" that is any word in marks.
fn could_name(inner: &str, open: &str) -> bool {
    // What editors put in brackets.
    const REMARKS: [&str; 4] = ["sic", "redacted", "name withheld", "name removed"];
    let positional = open == "{" && inner.bytes().all(|byte| byte.is_ascii_digit());
    let letters = inner.chars().filter(|letter| letter.is_alphabetic()).take(2).count();
    let starts =
        inner.trim_start().starts_with(|first: char| first.is_alphabetic() || first == '$');
    let text = !inner.contains(['{', '<', '\\', ';']);
    positional || starts && letters == 2 && text && !REMARKS.contains(&inner)
}

fn known_if(asked: bool, inner: &str) -> Confidence {
    if asked { known(inner) } else { Confidence::Not }
}

/// Fields of Word's mail merge, and conditions of Smarty.
fn is_directive(inner: &str) -> bool {
    let word = inner.trim_start();
    ["MERGEFIELD ", "ADDRESSBLOCK", "GREETINGLINE", "if $", "foreach $"]
        .iter()
        .any(|known| word.get(..known.len()).is_some_and(|found| found.eq_ignore_ascii_case(known)))
}

/// `[% x %]` at the start: a word of two letters comes first, so no `[%d%]`.
fn template_toolkit(rest: &str) -> Option<usize> {
    let inner = within(rest, "[%", "%]", LENGTH_MAX)?;
    let word = inner.trim_start_matches(['-', '+', '=', '~', '#', ' ', '\n']);
    let letters = word.bytes().take_while(u8::is_ascii_alphabetic).count();
    (letters >= 2 && !inner.contains('%')).then_some(inner.len() + 4)
}

/// `[company]` alone in its line, and settings below it.
fn heads_settings(before: &str, after: &str) -> bool {
    let mut lines = after.split('\n');
    let alone = lines.next().is_some_and(|rest| rest.trim().is_empty());
    let next = lines.next().unwrap_or_default();
    alone && (before.is_empty() || before.ends_with('\n')) && next.contains('=')
}
