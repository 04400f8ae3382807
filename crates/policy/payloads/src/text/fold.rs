//! Folding: the form in which terms and texts are compared.
//!
//! Lower case; accents of Latin letters dropped, by a table over Latin-1, Latin Extended-A and
//! Latin Extended Additional; combining marks and invisible characters dropped; full-width forms
//! made plain; 0→o, 1→i, 3→e, 4→a, 5→s; everything else that is neither letter nor digit becomes
//! one space. Three or more single letters in a row also count as one word.
//! Limits: look-alike letters of other scripts stay what they are, and a word that is cut by
//! other means than spaces and punctuation (such as a letter replaced by `*`) is another word.

/// Folds texts with buffers of its own.
#[derive(Default)]
pub struct Folder {
    plain: String,
    joined: String,
}

impl Folder {
    /// Index of the first term, all of them folded, that occurs in the text.
    pub fn first_of(&mut self, text: &str, terms: &[String]) -> Option<usize> {
        self.plain.clear();
        fold_into(text, &mut self.plain);
        self.joined.clear();
        let joined = join_spaced(&self.plain, &mut self.joined);
        terms.iter().position(|term| {
            self.plain.contains(term.as_str()) || (joined && self.joined.contains(term.as_str()))
        })
    }
}

/// The folded text.
pub fn fold(text: &str) -> String {
    let mut folded = String::with_capacity(text.len());
    fold_into(text, &mut folded);
    folded
}

fn fold_into(text: &str, folded: &mut String) {
    let mut gap = false;
    let mut push = |character: char, folded: &mut String| {
        if character == ' ' {
            gap = !folded.is_empty();
            return;
        }
        if gap {
            folded.push(' ');
            gap = false;
        }
        folded.push(character);
    };
    let (mut rest, mut before) = (text, ' ');
    while let Some(character) = rest.chars().next() {
        rest = &rest[character.len_utf8()..];
        // A word that is hyphenated at the end of a line.
        if character == '-' && before.is_alphabetic() && rest.starts_with(['\n', '\r']) {
            let line = rest.trim_start_matches(['\r', '\n', ' ', '\t']);
            if line.starts_with(char::is_lowercase) {
                rest = line;
                continue;
            }
        }
        before = character;
        if character.is_ascii() {
            push(fold_ascii(character), folded);
        } else {
            fold_wide(character, &mut |character| push(character, folded));
        }
    }
}

fn fold_ascii(character: char) -> char {
    match character.to_ascii_lowercase() {
        '0' => 'o',
        '1' => 'i',
        '3' => 'e',
        '4' => 'a',
        '5' => 's',
        lower if lower.is_ascii_alphanumeric() => lower,
        _ => ' ',
    }
}

fn fold_wide(character: char, push: &mut dyn FnMut(char)) {
    match character {
        // Soft hyphen, combining marks, joiners and direction marks, word joiner, variation
        // selectors, byte order mark: invisible inside a word.
        '\u{ad}'
        | '\u{34f}'
        | '\u{300}'..='\u{36f}'
        | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{2064}'
        | '\u{fe00}'..='\u{fe0f}'
        | '\u{feff}' => {}
        '\u{ff01}'..='\u{ff5e}' => {
            let plain = char::from_u32(u32::from(character) - 0xfee0).unwrap_or(' ');
            push(fold_ascii(plain));
        }
        _ => {
            for lower in character.to_lowercase() {
                match latin(lower) {
                    Some(letters) => letters.chars().for_each(&mut *push),
                    None if lower.is_ascii() => push(fold_ascii(lower)),
                    None if matches!(lower, '\u{300}'..='\u{36f}') => {}
                    None if lower.is_alphanumeric() => push(lower),
                    None => push(' '),
                }
            }
        }
    }
}

/// Plain letters of a lower-case Latin letter with an accent.
#[rustfmt::skip]
fn latin(lower: char) -> Option<&'static str> {
    Some(match lower {
        'à'..='å' | 'ā' | 'ă' | 'ą' | 'ǎ' | 'ạ' | 'ả' | 'ấ' | 'ầ' | 'ẩ' | 'ẫ' | 'ậ' | 'ắ' | 'ằ'
            | 'ẳ' | 'ẵ' | 'ặ' | 'ª' => "a",
        'æ' => "ae",
        'ç' | 'ć' | 'ĉ' | 'ċ' | 'č' => "c",
        'ď' | 'đ' | 'ð' | 'ḍ' => "d",
        'è'..='ë' | 'ē' | 'ĕ' | 'ė' | 'ę' | 'ě' | 'ẹ' | 'ẻ' | 'ẽ' | 'ế' | 'ề' | 'ể' | 'ễ'
            | 'ệ' => "e",
        'ĝ' | 'ğ' | 'ġ' | 'ģ' | 'ǧ' => "g",
        'ĥ' | 'ħ' | 'ḥ' => "h",
        'ì'..='ï' | 'ĩ' | 'ī' | 'ĭ' | 'į' | 'ı' | 'ǐ' | 'ỉ' | 'ị' => "i",
        'ĳ' => "ij",
        'ĵ' => "j",
        'ķ' | 'ĸ' => "k",
        'ĺ' | 'ļ' | 'ľ' | 'ŀ' | 'ł' => "l",
        'ñ' | 'ń' | 'ņ' | 'ň' | 'ŉ' | 'ŋ' => "n",
        'ò'..='ö' | 'ø' | 'ō' | 'ŏ' | 'ő' | 'ǒ' | 'ọ' | 'ỏ' | 'ố' | 'ồ' | 'ổ' | 'ỗ' | 'ộ' | 'ớ'
            | 'ờ' | 'ở' | 'ỡ' | 'ợ' | 'ơ' | 'º' => "o",
        'œ' => "oe",
        'ŕ' | 'ŗ' | 'ř' => "r",
        'ś' | 'ŝ' | 'ş' | 'š' | 'ș' | 'ſ' | 'ṣ' => "s",
        'ß' => "ss",
        'ﬀ' => "ff",
        'ﬁ' => "fi",
        'ﬂ' => "fl",
        'ﬃ' => "ffi",
        'ﬄ' => "ffl",
        'ţ' | 'ť' | 'ŧ' | 'ț' | 'ṭ' => "t",
        'þ' => "th",
        'ù'..='ü' | 'ũ' | 'ū' | 'ŭ' | 'ů' | 'ű' | 'ų' | 'ǔ' | 'ụ' | 'ủ' | 'ứ' | 'ừ' | 'ử' | 'ữ'
            | 'ự' | 'ư' => "u",
        'ŵ' => "w",
        'ý' | 'ÿ' | 'ŷ' | 'ỳ' | 'ỵ' | 'ỷ' | 'ỹ' => "y",
        'ź' | 'ż' | 'ž' => "z",
        _ => return None,
    })
}

/// Writes the text with runs of three or more single letters joined; false if there are none.
fn join_spaced(plain: &str, joined: &mut String) -> bool {
    let mut run: Vec<&str> = Vec::new();
    let mut any = false;
    let mut flush = |run: &mut Vec<&str>, joined: &mut String| {
        let separator = if run.len() >= 3 { "" } else { " " };
        any |= run.len() >= 3;
        if !joined.is_empty() && !run.is_empty() {
            joined.push(' ');
        }
        joined.push_str(&run.join(separator));
        run.clear();
    };
    for word in plain.split(' ') {
        if word.chars().nth(1).is_none() {
            run.push(word);
            continue;
        }
        flush(&mut run, joined);
        if !joined.is_empty() {
            joined.push(' ');
        }
        joined.push_str(word);
    }
    flush(&mut run, joined);
    any
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_term_are_found_alike() {
        let cases = [
            ("refund guaranteed", "a REFUND   guaranteed!", true),
            ("refund guaranteed", "réfund guarantéed", true),
            ("refund guaranteed", "re\u{301}fund guaranteed", true),
            ("refund guaranteed", "re\u{200b}fund guar\u{ad}anteed", true),
            ("refund", "r e f u n d now", true),
            ("refund", "r.e.f.u.n.d", true),
            ("refund", "ｒｅｆｕｎｄ", true),
            ("refund", "r3fund", true),
            ("sue", "an issue", true),
            ("24", "call 24 times", true),
            ("24", "call 2a times", true),
            ("возврат", "ВОЗВРАТ денег", true),
            ("straße", "STRASSE", true),
            ("refund", "re fund", false),
            ("refund", "fund re", false),
            ("a b", "a b", true),
            ("café", "cafe", true),
        ];
        for (term, text, expected) in cases {
            let terms = [fold(term)];
            let found = Folder::default().first_of(text, &terms).is_some();
            assert_eq!(found, expected, "{term:?} in {text:?}");
        }
        assert_eq!(fold("!!! …"), "");
        assert_eq!(fold("  Straße — Nr. 10 "), "strasse nr io");
    }
}
