//! Characters that no name may contain: invisible ones, and what was copied along with a name.
//!
//! Rules and requests are matched by name, character by character. A name with an invisible or
//! accidental character is another name, and a gate under it guards nothing. Code that accepts a
//! name of a resource, a trigger, a policy, an agent or a destination calls [`name_fault`] first.

use alloc::string::String;
use core::fmt;

/// A character that a name may not contain there. Displayed as words that follow "the name has":
/// ``a typographic quote (U+201C “) at its start``.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NameFault {
    /// The character.
    pub character: char,
    /// Its position in the name, from 1.
    pub number: usize,
    place: CharPosition,
    what: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CharPosition {
    Start,
    Inside,
    End,
}

impl fmt::Display for NameFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (U+{:04X}", self.what, u32::from(self.character))?;
        if !is_unseen(self.character) {
            write!(f, " {}", self.character)?;
        }
        match self.place {
            CharPosition::Start => f.write_str(") at its start"),
            CharPosition::Inside => write!(f, ") as character {}", self.number),
            CharPosition::End => f.write_str(") at its end"),
        }
    }
}

impl core::error::Error for NameFault {}

/// The first character that makes `name` invalid, or `None` if it is valid.
///
/// Refused are: white space at the ends, control characters, zero-width characters and direction
/// marks, spaces other than U+0020, typographic quotes, straight quotes around the whole name, and
/// a comma or semicolon at the end. Letters of every script and emoji are accepted. So is the empty
/// name: callers check the length.
#[must_use]
pub fn name_fault(name: &str) -> Option<NameFault> {
    let mut before = None;
    let mut rest = name.chars();
    let mut number = 0;
    while let Some(character) = rest.next() {
        number += 1;
        let place = match (before, rest.as_str().is_empty()) {
            (None, _) => CharPosition::Start,
            (_, true) => CharPosition::End,
            _ => CharPosition::Inside,
        };
        let what = anywhere(character, before).or_else(|| at_an_end(character, place, name));
        if let Some(what) = what {
            return Some(NameFault { character, number, place, what });
        }
        before = Some(character);
    }
    None
}

/// Describes a character that no name may contain, wherever it is.
fn anywhere(character: char, before: Option<char>) -> Option<&'static str> {
    Some(match character {
        '\t' => "a tab",
        '\n' => "a line feed",
        '\r' => "a carriage return",
        _ if character.is_control() => "a control character",
        '\u{a0}' | '\u{2007}' | '\u{202f}' => "a no-break space",
        '\u{1680}' | '\u{2000}'..='\u{200a}' | '\u{205f}' => "a space of another width",
        '\u{2028}' | '\u{2029}' => "a line separator",
        '\u{feff}' => "a byte-order mark",
        // Emoji may be sequences of several characters, joined by these.
        '\u{200d}' | '\u{fe0f}' if before.is_some_and(is_symbol) => return None,
        '\u{200b}' => "a zero width space",
        '\u{200c}' | '\u{200d}' | '\u{2060}' => "a zero width joiner",
        '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
            "a direction mark"
        }
        '\u{ad}' => "a soft hyphen",
        _ if is_unseen(character) && !character.is_whitespace() => "an invisible character",
        '«' | '»' | '\u{2018}'..='\u{201f}' | '‹' | '›' | '\u{301d}'..='\u{301f}' | '＂' | '＇' => {
            "a typographic quote"
        }
        _ => return None,
    })
}

/// Describes a character that no name may begin or end with.
fn at_an_end(character: char, place: CharPosition, name: &str) -> Option<&'static str> {
    let ends = place != CharPosition::Inside;
    match character {
        _ if ends && character.is_whitespace() => Some("a space"),
        '"' | '\'' | '`' if place == CharPosition::Start && name.len() > 1 => {
            name.ends_with(character).then_some("a quote")
        }
        // A name of one character ends where it starts.
        ',' | '，' | '、' | '،' if place == CharPosition::End || name.chars().nth(1).is_none() => {
            Some("a comma")
        }
        ';' | '；' if place == CharPosition::End => Some("a semicolon"),
        _ => None,
    }
}

/// A text on one line, with each invisible character but the space written as `\u{202e}`.
#[must_use]
pub fn visible(text: &str) -> String {
    let mut line = String::with_capacity(text.len());
    for character in text.chars() {
        if character != ' ' && is_unseen(character) {
            line.extend(character.escape_unicode());
        } else {
            line.push(character);
        }
    }
    line
}

/// True if the character is invisible.
#[must_use]
pub fn is_unseen(character: char) -> bool {
    character.is_control()
        || character.is_whitespace()
        || matches!(
            character,
            '\u{ad}'
                | '\u{34f}'
                | '\u{61c}'
                | '\u{115f}'
                | '\u{1160}'
                | '\u{17b4}'
                | '\u{17b5}'
                | '\u{180b}'..='\u{180f}'
                | '\u{200b}'..='\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}'
                | '\u{2800}'
                | '\u{3164}'
                | '\u{fe00}'..='\u{fe0f}'
                | '\u{feff}'
                | '\u{ffa0}'
                | '\u{fff0}'..='\u{fffb}'
                | '\u{1d173}'..='\u{1d17a}'
                | '\u{e0000}'..='\u{e0fff}'
        )
}

/// True for a sign or a part of an emoji, which joiners may follow.
fn is_symbol(character: char) -> bool {
    let joins = character == '\u{fe0f}';
    joins || !(character.is_ascii() || character.is_alphanumeric() || is_unseen(character))
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::*;

    #[test]
    fn a_name_that_looks_like_another_is_told_by_its_character() {
        for (name, fault) in [
            (" crm", "a space (U+0020) at its start"),
            ("crm ", "a space (U+0020) at its end"),
            (" ", "a space (U+0020) at its start"),
            ("crm\u{3000}", "a space (U+3000) at its end"),
            ("crm\n", "a line feed (U+000A) at its end"),
            ("crm\r", "a carriage return (U+000D) at its end"),
            ("c\trm", "a tab (U+0009) as character 2"),
            ("crm\0", "a control character (U+0000) at its end"),
            ("crm\u{85}x", "a control character (U+0085) as character 4"),
            ("crm\u{a0}", "a no-break space (U+00A0) at its end"),
            ("crm\u{202f}x", "a no-break space (U+202F) as character 4"),
            ("crm\u{2009}x", "a space of another width (U+2009) as character 4"),
            ("crm\u{2028}x", "a line separator (U+2028) as character 4"),
            ("\u{feff}crm", "a byte-order mark (U+FEFF) at its start"),
            ("crm.\u{200b}x", "a zero width space (U+200B) as character 5"),
            ("crm\u{200d}x", "a zero width joiner (U+200D) as character 4"),
            ("\u{202e}crm", "a direction mark (U+202E) at its start"),
            ("crm\u{200e}", "a direction mark (U+200E) at its end"),
            ("con\u{ad}tacts", "a soft hyphen (U+00AD) as character 4"),
            ("crm\u{fe0f}", "an invisible character (U+FE0F) at its end"),
            ("crm\u{3164}", "an invisible character (U+3164) at its end"),
            ("crm\u{e0020}", "an invisible character (U+E0020) at its end"),
            ("“crm.contacts”", "a typographic quote (U+201C “) at its start"),
            ("crm.contacts”", "a typographic quote (U+201D ”) at its end"),
            ("ann’s", "a typographic quote (U+2019 ’) as character 4"),
            ("«crm»", "a typographic quote (U+00AB «) at its start"),
            ("„crm“", "a typographic quote (U+201E „) at its start"),
            ("\"crm\"", "a quote (U+0022 \") at its start"),
            ("'crm'", "a quote (U+0027 ') at its start"),
            ("crm,", "a comma (U+002C ,) at its end"),
            (",", "a comma (U+002C ,) at its start"),
            ("crm，", "a comma (U+FF0C ，) at its end"),
            ("crm;", "a semicolon (U+003B ;) at its end"),
        ] {
            let found = name_fault(name).map(|fault| fault.to_string());
            assert_eq!(found.as_deref(), Some(fault), "{name:?}");
        }
    }

    #[test]
    fn names_of_every_script_pass() {
        for name in [
            "",
            "*",
            "crm.*",
            "crm.contacts",
            "POST /v1/contacts?a=1,2;b",
            "CRM contacts (EU)",
            "12\" pipes",
            "ann's leads",
            "Kundenstämme",
            "ku\u{308}hl",
            "顧客 リスト",
            "田中\u{3000}太郎",
            "हिन्दी",
            "العملاء",
            "⚠\u{fe0f} writes",
            "👩\u{200d}💻 leads",
            "❤\u{fe0f}\u{200d}🔥",
        ] {
            assert_eq!(name_fault(name), None, "{name:?}");
        }
    }
}
