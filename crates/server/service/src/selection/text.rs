//! Finds text without regard to case, also where JSON or a URL has escaped it.

use percent_encoding::percent_decode_str;
use types::IntentId;

/// JSON is often a string within other JSON, as in the answer of a target.
const ESCAPE_LEVELS_MAX: usize = 3;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SearchText {
    folded: String,
    /// The id of an intent finds only that intent.
    pub(super) intent: Option<IntentId>,
}

impl SearchText {
    pub(super) fn new(text: &str) -> Self {
        let folded = fold(text.trim());
        Self { intent: folded.parse().ok(), folded }
    }

    /// Whether it is the beginning of this id, with its prefix.
    pub(super) fn abbreviates(&self, id: IntentId) -> bool {
        self.folded.starts_with("int_") && id.to_string().starts_with(&self.folded)
    }

    pub(super) fn is_in(&self, stored: &[u8]) -> bool {
        let is_in = |text: &str| fold(text).contains(&self.folded);
        let mut text = String::from_utf8_lossy(stored);
        for _ in 0..ESCAPE_LEVELS_MAX {
            if !text.contains('\\') {
                break;
            }
            if is_in(&text) {
                return true;
            }
            text = unescape(&text).into();
        }
        is_in(&text)
            || (text.contains('%') && is_in(&percent_decode_str(&text).decode_utf8_lossy()))
    }
}

fn fold(text: &str) -> String {
    let lower = text.to_lowercase();
    // The lower case of a sigma depends on the letter after it.
    if lower.is_ascii() { lower } else { lower.replace('ς', "σ") }
}

/// Replaces the escapes of JSON. The text may be cut short, or have other words around the JSON.
fn unescape(mut text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    while let Some(at) = text.find('\\') {
        plain.push_str(&text[..at]);
        text = &text[at..];
        // These are the lengths of `\n`, of `\u00f6`, and of a surrogate pair.
        let lengths: &[usize] = if text.starts_with("\\u") { &[6, 12] } else { &[2] };
        let escape = lengths.iter().find_map(|&length| {
            let quoted = format!("\"{}\"", text.get(..length)?);
            Some((serde_json::from_str::<char>(&quoted).ok()?, length))
        });
        let (character, length) = escape.unwrap_or(('\\', 1));
        plain.push(character);
        text = &text[length..];
    }
    plain + text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escaped_text_is_found() {
        let cases = [
            ("jörg@", r#"{"to":"J\u00d6RG@shop"}"#, true),
            ("jörg@", r#"{"body":"{\"to\":\"j\\u00f6rg@shop"#, true),
            ("a/b 😀", r"a\/b \ud83d\ude00", true),
            (r"c:\new", r#""c:\\new""#, true),
            ("ada@shop", "https://hooks.example/?to=ada%40shop", true),
            ("ΚΩΣ", "Κωστας", true),
            ("jörg", r"jorg \ud83d \ö \u00 %f \", false),
        ];
        for (text, stored, expected) in cases {
            assert_eq!(SearchText::new(text).is_in(stored.as_bytes()), expected, "{stored}");
        }
    }
}
