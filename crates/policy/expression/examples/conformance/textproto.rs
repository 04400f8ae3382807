//! Reads the protobuf text format without a schema, as far as the conformance suite uses it.

/// A scalar, or a message with its fields in their written order.
#[derive(Default)]
pub(crate) struct Field {
    pub(crate) name: String,
    pub(crate) bytes: Vec<u8>,
    pub(crate) fields: Vec<Field>,
}

impl Field {
    pub(crate) fn parse(mut text: &[u8]) -> Field {
        Field { fields: fields(&mut text), ..Field::default() }
    }

    pub(crate) fn all<'f>(&'f self, name: &'f str) -> impl Iterator<Item = &'f Field> {
        self.fields.iter().filter(move |field| field.name == name)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }

    pub(crate) fn text_of(&self, name: &str) -> String {
        self.get(name).map(Field::text).unwrap_or_default()
    }
}

fn fields(rest: &mut &[u8]) -> Vec<Field> {
    let mut found = Vec::new();
    while !matches!(peek(rest), None | Some(b'}')) {
        let mut field =
            Field { name: String::from_utf8_lossy(word(rest)).into(), ..Field::default() };
        match peek(rest) {
            Some(b'{') => {
                *rest = &rest[1..];
                field.fields = fields(rest);
                *rest = rest.get(1..).expect("a message is closed");
            }
            Some(b'"' | b'\'') => {
                while let Some(quote @ (b'"' | b'\'')) = peek(rest) {
                    string(rest, quote, &mut field.bytes);
                }
            }
            _ => field.bytes = word(rest).to_vec(),
        }
        found.push(field);
    }
    found
}

/// Skips blanks, separators and comments.
fn peek(rest: &mut &[u8]) -> Option<u8> {
    loop {
        take_while(rest, usize::MAX, |byte| byte.is_ascii_whitespace() || b":,;".contains(&byte));
        if rest.first() != Some(&b'#') {
            return rest.first().copied();
        }
        take_while(rest, usize::MAX, |byte| byte != b'\n');
    }
}

fn word<'t>(rest: &mut &'t [u8]) -> &'t [u8] {
    let word =
        take_while(rest, usize::MAX, |it| !it.is_ascii_whitespace() && !b":,;{}".contains(&it));
    assert!(!word.is_empty(), "a name or a value is missing");
    word
}

fn string(rest: &mut &[u8], quote: u8, bytes: &mut Vec<u8>) {
    *rest = &rest[1..];
    loop {
        bytes.extend(take_while(rest, usize::MAX, |byte| byte != quote && byte != b'\\'));
        if take_while(rest, 1, |_| true) != b"\\" {
            return;
        }
        if rest[0].is_ascii_digit() {
            bytes.push(code(rest, 3, 8).to_le_bytes()[0]);
            continue;
        }
        match take_while(rest, 1, |_| true)[0] {
            b'x' | b'X' => bytes.push(code(rest, 2, 16).to_le_bytes()[0]),
            letter @ (b'u' | b'U') => {
                let point = char::from_u32(code(rest, if letter == b'u' { 4 } else { 8 }, 16));
                bytes.extend(point.expect("a code point").to_string().bytes());
            }
            letter => {
                let control = b"abtnvfr".iter().zip(7..).find(|(known, _)| **known == letter);
                bytes.push(control.map_or(letter, |(_, byte)| byte));
            }
        }
    }
}

fn code(rest: &mut &[u8], digits_max: usize, radix: u32) -> u32 {
    let digits = take_while(rest, digits_max, |byte| char::from(byte).is_digit(radix));
    u32::from_str_radix(&String::from_utf8_lossy(digits), radix).expect("digits after an escape")
}

fn take_while<'t>(rest: &mut &'t [u8], most: usize, keep: impl Fn(u8) -> bool) -> &'t [u8] {
    let (taken, tail) = rest.split_at(rest.iter().take(most).take_while(|it| keep(**it)).count());
    *rest = tail;
    taken
}
