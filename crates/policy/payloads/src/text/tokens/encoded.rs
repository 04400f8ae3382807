//! HTML entities and percent-encoding: `&#123;&#123;name&#125;&#125;`, `%7B%7Bname%7D%7D`.

/// A text, decoded as far as the marks of templates need it.
pub(super) struct Decoded {
    pub(super) text: String,
    /// The positions of decoded characters, in order.
    places: Vec<usize>,
}

impl Decoded {
    pub(super) fn of(encoded: &str) -> Self {
        let mut decoded = Self { text: String::with_capacity(encoded.len()), places: Vec::new() };
        let mut rest = encoded;
        while let Some(at) = rest.find(['&', '%']) {
            let (plain, begins) = rest.split_at(at);
            decoded.text.push_str(plain);
            let (length, character) = match character_at(begins) {
                Some((character, length)) => {
                    decoded.places.push(decoded.text.len());
                    (length, character)
                }
                None => (1, char::from(begins.as_bytes()[0])),
            };
            decoded.text.push(character);
            rest = &begins[length..];
        }
        decoded.text.push_str(rest);
        decoded
    }

    /// Whether the opening of a token at `start` was encoded: all others were found before.
    pub(super) fn begins_encoded(&self, start: usize) -> bool {
        const OPENING: usize = 2;
        let next = self.places.partition_point(|place| *place < start);
        self.places.get(next).is_some_and(|place| *place < start + OPENING)
    }
}

/// Whether a text starts with an encoded character that opens a mark, perhaps encoded twice.
pub(super) fn opens_mark(text: &str) -> bool {
    match character_at(text) {
        Some(('{' | '[' | '<' | '%' | '*' | '|' | '$' | '«', _)) => true,
        Some(('&', length)) => text[length..].starts_with(['#', 'l']),
        _ => false,
    }
}

/// The encoded character at the start, and the length of its encoding.
fn character_at(text: &str) -> Option<(char, usize)> {
    let (character, length) = match text.as_bytes() {
        [b'%', high, low, ..] => {
            let digit = |byte: u8| char::from(byte).to_digit(16);
            (char::from_u32(digit(*high)? * 16 + digit(*low)?)?, 3)
        }
        [b'&', ..] => entity(text)?,
        _ => return None,
    };
    let is_text = character.is_ascii_graphic() || matches!(character, ' ' | '«' | '»');
    // In a URL, a byte above 127 is a part of a character.
    (is_text && (character.is_ascii() || text.starts_with('&'))).then_some((character, length))
}

fn entity(text: &str) -> Option<(char, usize)> {
    const LENGTH_MAX: usize = 10;
    let end = text.bytes().take(LENGTH_MAX).position(|byte| byte == b';')?;
    let name = &text[1..end];
    let character = if let Some(number) = name.strip_prefix('#') {
        let code = match number.strip_prefix(['x', 'X']) {
            Some(digits) => u32::from_str_radix(digits, 16),
            None => number.parse(),
        };
        char::from_u32(code.ok()?)?
    } else {
        match name {
            "lbrace" | "lcub" => '{',
            "rbrace" | "rcub" => '}',
            "lbrack" | "lsqb" => '[',
            "rbrack" | "rsqb" => ']',
            "lt" => '<',
            "gt" => '>',
            "percnt" => '%',
            "dollar" => '$',
            "ast" => '*',
            "vert" | "verbar" => '|',
            "lowbar" => '_',
            "period" => '.',
            "amp" => '&',
            "quot" => '"',
            "apos" => '\'',
            "nbsp" => ' ',
            "laquo" => '«',
            "raquo" => '»',
            _ => return None,
        }
    };
    Some((character, end + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_decoded_and_the_rest_stays() {
        let cases = [
            ("%7B%7Ba%7D%7D", "{{a}}"),
            ("&#123;&#x7B;a&rcub;&rbrace;", "{{a}}"),
            ("&lt;&lt;a&gt;&gt; &laquo;", "<<a>> «"),
            ("%E2%82%AC 5% & 6 &co; %zz &#0; %", "%E2%82%AC 5% & 6 &co; %zz &#0; %"),
            ("é%20é", "é é"),
        ];
        for (encoded, expected) in cases {
            assert_eq!(Decoded::of(encoded).text, expected);
        }
        let decoded = Decoded::of("{{a}} %7B{b}}");
        assert!(!decoded.begins_encoded(0) && decoded.begins_encoded(6));
    }
}
