//! The default set of patterns: what mailers and templating tools leave in a text that they did
//! not fill in.
//!
//! Three kinds: placeholders in delimiters, here called marks ([`super::marks`]), greetings without
//! a name or with a null value in its place ([`super::greetings`]), and both in HTML entities or
//! percent-encoding ([`super::encoded`]). Hits do not overlap; encoded ones come after the others.
//!
//! Invariant: the work is linear in the text, whatever its contents.

use std::ops::Range;

use super::encoded::{Decoded, opens_mark};
use super::greetings::{nothing_at, salutation_at};
use super::marks::PAIRS;

/// A URL within a URL is encoded twice.
const ENCODINGS_MAX: usize = 2;

/// Bytes with which a token can start, or before which one can end.
const FIRST_BYTES: [bool; 256] = {
    let mut bytes = [false; 256];
    let first = b"{[<$%*#@~:_-(&,!unN\xC2";
    let mut at = 0;
    while at < first.len() {
        bytes[first[at] as usize] = true;
        at += 1;
    }
    bytes
};

/// Calls `hit` with every token of the text.
pub(super) fn scan(text: &str, hit: &mut dyn FnMut(&str)) {
    // East Asian keyboards have full-width braces.
    if text.contains('｛') {
        return scan(&text.replace('｛', "{").replace('｝', "}"), hit);
    }
    // What JavaScript prints for an invalid date.
    if text.as_bytes().contains(&b'I') {
        text.matches("Invalid Date").for_each(&mut *hit);
    }
    let mut encoded = pass(text, &mut |token| hit(&text[token]));
    let mut decoded = None::<Decoded>;
    for _ in 0..ENCODINGS_MAX {
        if !encoded {
            return;
        }
        let next = Decoded::of(decoded.as_ref().map_or(text, |decoded| &decoded.text));
        encoded = pass(&next.text, &mut |token: Range<usize>| {
            if next.begins_encoded(token.start) {
                hit(&next.text[token]);
            }
        });
        decoded = Some(next);
    }
}

/// Finds the tokens of a text without decoding it; true if there may be more in an encoding.
fn pass(text: &str, hit: &mut dyn FnMut(Range<usize>)) -> bool {
    let next_from =
        |at: usize| text.as_bytes()[at..].iter().position(|byte| FIRST_BYTES[usize::from(*byte)]);
    let Some(mut at) = next_from(0) else {
        return false;
    };
    let mut scan = Scan {
        text,
        whole: text.trim(),
        last_end: 0,
        none_from: [usize::MAX; PAIRS.len()],
        code: None,
        encoded: false,
    };
    loop {
        match scan.token_at(at) {
            Some(token) => {
                at = token.end.max(at + 1);
                scan.last_end = token.end;
                hit(token);
            }
            None => at += 1,
        }
        match next_from(at) {
            Some(step) => at += step,
            None => return scan.encoded,
        }
    }
}

/// One pass over a text.
pub(super) struct Scan<'t> {
    pub(super) text: &'t str,
    /// The trimmed text.
    whole: &'t str,
    /// Where the last token ended.
    last_end: usize,
    /// From here on, no closing of that pair follows.
    none_from: [usize; PAIRS.len()],
    /// Whether the text is a program, once that was asked.
    code: Option<bool>,
    encoded: bool,
}

impl Scan<'_> {
    fn token_at(&mut self, at: usize) -> Option<Range<usize>> {
        let bytes = self.text.as_bytes();
        match bytes[at] {
            b'u' | b'n' | b'N' => {
                if at > 0 && bytes[at - 1].is_ascii_alphanumeric() {
                    return None;
                }
                nothing_at(self.text, self.whole, at).map(|length| at..at + length)
            }
            b',' | b'!' => {
                salutation_at(self.text, at).filter(|token| token.start >= self.last_end)
            }
            b'&' => {
                self.encoded = self.encoded || opens_mark(&self.text[at..]);
                None
            }
            byte => {
                if byte == b'%' && !self.encoded {
                    self.encoded = opens_mark(&self.text[at..]);
                }
                self.mark_at(at).map(|end| at..end)
            }
        }
    }

    /// Where the token of this pair ends that starts at `at`.
    pub(super) fn pair(&mut self, index: usize, at: usize) -> Option<usize> {
        let pair = &PAIRS[index];
        let inner = at + pair.open.len();
        let rest = &self.text[inner..];
        let letter =
            |signs: &[char]| rest.trim_start_matches(signs).starts_with(char::is_alphabetic);
        if at >= self.none_from[index] || !pair.letter_after.is_none_or(letter) {
            return None;
        }
        let end = rest.find(pair.close).map(|length| inner + length + pair.close.len());
        if end.is_none() {
            self.none_from[index] = at;
        }
        end
    }

    /// Whether marks may begin and end here: words, calls, paths and assignments continue.
    pub(super) fn stands_free(&self, at: usize, end: usize) -> bool {
        let (before, after) = (&self.text[..at], &self.text[end..]);
        let continues = after.trim_start_matches(' ').starts_with('=')
            || after.starts_with(['[', '(', '{'])
            || after.starts_with(": http");
        if continues {
            return false;
        }
        let Some(last) = before.chars().next_back() else {
            return true;
        };
        match last {
            // A parameter, or a part of a URL; elsewhere it is a pattern of paths.
            '=' | '/' => is_in_address(before),
            ' ' => !before.trim_end_matches(' ').ends_with('='),
            ')' | ']' | '}' | '\\' | '$' | '#' | '@' | '[' | '{' => at == self.last_end,
            '(' => !before[..at - 1].ends_with(|name: char| name.is_alphanumeric()),
            _ => !last.is_alphanumeric() || at == self.last_end,
        }
    }

    /// Whether the text is a program or a query: what is between marks there is code.
    pub(super) fn is_code(&mut self) -> bool {
        #[rustfmt::skip]
        const SIGNS: [&str; 37] = [
            "print(", "print \"", "rintf(", "rintln", "console.log", "ormat(", "logging.",
            "format!(", "=> ", "=>{", "() {", "function(", "import {", "const {", "const [",
            "let {", "let [", "useState(", "return <", "#include", "<?php", " f\"", "(f\"", " f'",
            "(f'", " $\"", "($\"", "echo \"", "puts \"", "cout <<", "char *", "usage: ", "Usage: ",
            "{ get;", "echo %", "@echo", "query {",
        ];
        let text = self.text;
        *self.code.get_or_insert_with(|| {
            SIGNS.iter().any(|sign| text.contains(sign))
                || text.contains("SELECT ") && text.contains(" FROM ")
        })
    }
}

/// Whether the word that a text ends with is a URL, or the query of one.
fn is_in_address(before: &str) -> bool {
    const ADDRESS_MAX: usize = 300;
    let mut from = before.len().saturating_sub(ADDRESS_MAX);
    while !before.is_char_boundary(from) {
        from += 1;
    }
    let near = &before[from..];
    let word = near.rsplit([' ', '\n', '"', '\'', '(', '>']).next().unwrap_or_default();
    word.contains("://") || word.starts_with("www.") || word.starts_with("mailto:")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hits(text: &str) -> Vec<String> {
        let mut found = Vec::new();
        scan(text, &mut |token| found.push(token.to_owned()));
        found
    }

    #[test]
    #[rustfmt::skip]
    fn what_was_not_filled_in_is_found() {
        let cases: [(&str, &[&str]); 60] = [
            ("Your total is {total}.", &["{total}"]),
            ("Set {total} first", &[]),
            ("Dear <?php echo $name; ?>, hello", &["<?php echo $name; ?>"]),
            ("<unsubscribe>Leave</unsubscribe>", &["<unsubscribe>"]),
            ("Total: undefined", &["undefined"]),
            ("https://x.example/orders/undefined", &["undefined"]),
            ("undefined様", &["undefined"]),
            ("Guten Tag [Ihr Name]", &["[Ihr Name]"]),
            ("Am [Datum] um", &["[Datum]"]),
            ("Das Risiko ist null, sagt er", &[]),
            ("If it is undefined, ask", &[]),
            ("您好，｛｛name｝｝", &["{{name}}"]),
            ("Dear nan Lee,", &["nan"]),
            ("Hello None Lee,", &["None"]),
            ("Hello None of you", &[]),
            ("Your total is undefined", &["undefined"]),
            ("The result is undefined.", &[]),
            ("https://x.example/pay?id=undefined&a=1", &["undefined"]),
            ("let a=undefined", &[]),
            ("Thank you for choosing [Product].", &["[Product]"]),
            ("Hello {{customer_name}}, welcome", &["{{customer_name}}"]),
            ("{{a}} and {{b}}", &["{{a}}", "{{b}}"]),
            ("{{{a}}}", &["{{{a}}}"]),
            ("{{ open only", &[]),
            ("close only }}", &[]),
            ("a } {{ b } c }}", &["{{ b } c }}"]),
            ("{% if x %}yes{% endif %}", &["{% if x %}", "{% endif %}"]),
            ("cost ${amount}", &["${amount}"]),
            ("cost $5 {x}", &[]),
            ("<% name %>", &["<% name %>"]),
            ("<%= name %>", &["<%= name %>"]),
            ("a <% 5 %> b", &[]),
            ("[[FIRST_NAME]]", &["[[FIRST_NAME]]"]),
            ("[[1,2],[3,4]]", &[]),
            ("[[]]", &[]),
            ("Dear %FIRST_NAME%", &["%FIRST_NAME%"]),
            ("100% of 5% off", &[]),
            ("%name%", &["%name%"]),
            ("%9A%", &[]),
            ("%A%", &["%A%"]),
            ("%A", &[]),
            ("undefined", &["undefined"]),
            ("  null \n", &["null"]),
            ("NaN", &["NaN"]),
            ("Hello undefined", &["undefined"]),
            ("HI null and all", &["null"]),
            ("Hello, undefined", &["undefined"]),
            ("Good morning undefined.", &["undefined"]),
            ("dear undefined, dear null!", &["undefined", "null"]),
            ("the value is undefined here", &[]),
            ("nullable, undefinedness!", &[]),
            ("annull, x", &[]),
            ("not_null, x", &[]),
            ("Thank you [object Object] for", &["[object Object]"]),
            ("Phi null and", &[]),
            ("{{a}{{b}}", &["{{a}{{b}}"]),
            ("", &[]),
            ("ünïcödé {{é}} – ok", &["{{é}}"]),
            ("hello null", &["null"]),
            ("[[-f x]]", &["[[-f x]]"]),
        ];
        for (text, expected) in cases {
            assert_eq!(hits(text), expected, "{text:?}");
        }
    }

    /// Adversarial texts: openings without closings, and what a scan looks back at.
    #[test]
    fn hostile_text_is_scanned_in_linear_time() {
        let nested = format!("{}]]", "[[".repeat(500_000));
        let spaced = format!("{}{}", " ".repeat(500_000), "null ".repeat(200_000));
        assert_eq!(hits(&nested), Vec::<String>::new());
        assert_eq!(hits(&spaced), Vec::<String>::new());
        let openings = [
            "{", "{{", "{%", "${", "<%", "%%[", "%%=", "*|", "%(", "#{", "$a(", "[% a", "<<a",
            "[a", "{a", "-a", "~~a", "&#123;", "%7B", "%257B", " ,", "Hi <b> ,", "n ", "«a", "@a ",
            "(a",
        ];
        for opening in openings {
            let text = opening.repeat(300_000 / opening.len());
            scan(&text, &mut |_| {});
        }
    }

    proptest::proptest! {
        /// Any combination of marks, also between characters of any length.
        #[test]
        fn any_mix_of_marks_is_scanned(parts in proptest::collection::vec(0..PARTS.len(), 0..30)) {
            let text: String = parts.into_iter().map(|part| PARTS[part]).collect();
            let mut found = 0;
            scan(&text, &mut |token| found += token.len());
            proptest::prop_assert!(found <= 3 * text.len());
        }
    }

    #[rustfmt::skip]
    const PARTS: &[&str] = &[
        "{", "}", "[", "]", "<", ">", "%", "$", "*", "|", "#", "@", "~", ":", "_", "-", "(", ")",
        "!", "«", "»", "é", "“", "\u{a0}", "€", " ", " ", "\n", ",", ".", "=", "/", "'", "\"", "&",
        ";", "null", "None", "N/A", "name", "first", "Имя", "x", "7", "Hi", "Dear", "Frau",
        "Liebe/r", "&#123;", "&amp;lt;", "%7B", "%257B", "&nbsp;", "<b>", "</b>",
    ];
}
