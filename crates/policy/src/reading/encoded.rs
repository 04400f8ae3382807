//! Encoded text: `data:` URIs, base64, hexadecimal digits, and character encodings.

use std::borrow::Cow;

use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// Bytes of a media type: two names of 127 characters and the slash.
pub(crate) const MEDIA_TYPE_BYTES_MAX: usize = 255;
/// Shorter words are words: nothing of interest fits into them.
const BASE64_BYTES_MIN: usize = 16;
const LINE_BYTES_MIN: usize = 48;

/// `data:[<media type>][;<name>=<value>][;base64],<data>`, however it is spaced.
pub(crate) struct DataUri<'a> {
    pub(crate) media_type: String,
    charset: Option<String>,
    base64: bool,
    data: &'a str,
}

/// What bytes turned out to be.
pub(crate) enum Decoded {
    Text(String),
    /// An image, audio, or a document for people: it holds no records.
    Media,
    /// A spreadsheet, an archive or anything else whose contents are not read here.
    File,
}

impl<'a> DataUri<'a> {
    pub(crate) fn of(text: &'a str) -> Option<Self> {
        let text = text.trim_matches(is_blank);
        if !text.get(..5)?.eq_ignore_ascii_case("data:") {
            return None;
        }
        let (head, data) = text[5..].split_once(',')?;
        let mut parts = head.split(';').map(str::trim);
        let media_type = shortened(parts.next().unwrap_or_default().to_ascii_lowercase());
        // `data: hello, world` is a sentence, not a URI.
        let is_media = media_type.contains('/') && !media_type.contains(char::is_whitespace);
        let is_left_out = media_type.is_empty() && !head.starts_with(char::is_whitespace);
        if !is_media && !is_left_out {
            return None;
        }
        let (mut charset, mut base64) = (None, false);
        for part in parts {
            match part.split_once('=') {
                Some((name, value)) if name.trim().eq_ignore_ascii_case("charset") => {
                    charset = Some(value.trim().trim_matches('"').to_owned());
                }
                Some(_) => {}
                None if part.eq_ignore_ascii_case("base64") => base64 = true,
                None if part.contains(char::is_whitespace) => return None,
                None => {}
            }
        }
        let media_type = if media_type.is_empty() { "text/plain".into() } else { media_type };
        Some(Self { media_type, charset, base64, data })
    }

    /// Plain text has no type, however it is encoded.
    pub(crate) fn short_type(&self) -> Option<String> {
        let (_, name) = self.media_type.split_once('/').unwrap_or(("", &self.media_type));
        let short = match name {
            "plain" => return None,
            "vnd.openxmlformats-officedocument.spreadsheetml.sheet" => "xlsx",
            "x-ndjson" | "jsonlines" => "jsonl",
            other => other,
        };
        Some(short.to_owned())
    }

    /// The media type says that lines are rows, also where there is one column.
    pub(crate) fn is_table(&self) -> bool {
        matches!(
            self.media_type.as_str(),
            "text/csv"
                | "text/x-csv"
                | "application/csv"
                | "text/tab-separated-values"
                | "text/comma-separated-values"
                | "application/vnd.ms-excel"
        )
    }

    /// `None` where the data is not what the URI says.
    pub(crate) fn decode(&self) -> Option<Decoded> {
        let bytes = percent_decoded(self.data)?;
        let bytes = if self.base64 { from_base64(&bytes)? } else { bytes };
        let family = self.media_type.split('/').next().unwrap_or_default();
        if matches!(family, "image" | "audio" | "video" | "font")
            && self.media_type != "image/svg+xml"
        {
            return Some(Decoded::Media);
        }
        let charset =
            self.charset.as_deref().and_then(|label| Encoding::for_label(label.as_bytes()));
        Some(decoded(&bytes, charset))
    }
}

/// No registered type is longer; reasons and the stored intent repeat it. A cut one shows as `…`,
/// so it is none that a rule allows by its name.
fn shortened(mut media_type: String) -> String {
    if media_type.len() > MEDIA_TYPE_BYTES_MAX {
        let mut end = MEDIA_TYPE_BYTES_MAX;
        while !media_type.is_char_boundary(end) {
            end -= 1;
        }
        media_type.truncate(end);
        media_type.push('…');
    }
    media_type
}

/// Whitespace, and the byte-order mark.
pub(crate) fn is_blank(character: char) -> bool {
    character.is_whitespace() || character == '\u{feff}'
}

/// The text in a word that is base64, or that it is a file. Most words that are base64 only by
/// chance decode to no text, and stay what they are.
pub(crate) fn in_base64(word: &str) -> Option<Decoded> {
    let word = word.trim();
    let is_digit =
        |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'-' | b'_');
    let digits = word.trim_end_matches('=');
    // Mails break it into lines; short ones are a list.
    if digits.find('\n').is_some_and(|first| first < LINE_BYTES_MIN) {
        return None;
    }
    if word.len() < BASE64_BYTES_MIN
        || !digits.bytes().all(|byte| is_digit(byte) || matches!(byte, b'\r' | b'\n'))
    {
        return None;
    }
    let bytes = from_base64(digits.as_bytes())?;
    if is_packed(&bytes) {
        return Some(Decoded::File);
    }
    let text = if bytes.starts_with(&[0xff, 0xfe]) || bytes.starts_with(&[0xfe, 0xff]) {
        Encoding::for_bom(&bytes)?.0.decode(&bytes).0.into_owned()
    } else if let Some(encoding) = wide(&bytes) {
        encoding.decode_without_bom_handling(&bytes).0.into_owned()
    } else {
        match String::from_utf8(bytes) {
            Ok(text) => text,
            Err(error) => in_code_page(error.as_bytes())?,
        }
    };
    let is_text = !text.is_empty() && !text.chars().any(is_control);
    is_text.then_some(Decoded::Text(text))
}

/// The text in hexadecimal digits, as databases print bytes: `\\x69642c…`. A digest has none.
pub(crate) fn in_hexadecimal(word: &str) -> Option<String> {
    let digits = word.strip_prefix("\\x").or_else(|| word.strip_prefix("0x")).unwrap_or(word);
    if digits.len() < 2 * BASE64_BYTES_MIN || !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    let byte = |pair: &[u8]| u8::from_str_radix(core::str::from_utf8(pair).ok()?, 16).ok();
    let bytes: Vec<u8> = digits.as_bytes().chunks(2).map(byte).collect::<Option<_>>()?;
    String::from_utf8(bytes).ok().filter(|text| !text.chars().any(is_control))
}

/// Decodes bytes without a declared type or encoding.
pub(crate) fn of_bytes(bytes: &[u8]) -> Decoded {
    decoded(bytes, None)
}

/// UTF-16 without a byte-order mark: of most letters every second byte is zero.
fn wide(bytes: &[u8]) -> Option<&'static Encoding> {
    let zeros = |from: usize| bytes.iter().skip(from).step_by(2).filter(|byte| **byte == 0).count();
    let most = |zeros: usize| bytes.len() >= 16 && 10 * zeros >= 4 * bytes.len();
    if most(zeros(1)) {
        return Some(UTF_16LE);
    }
    most(zeros(0)).then_some(UTF_16BE)
}

/// Text in Windows-1252: a few bytes are above ASCII, of random data half of them.
fn in_code_page(bytes: &[u8]) -> Option<String> {
    const BYTES_MIN: usize = 24;
    let foreign = bytes.iter().filter(|byte| !byte.is_ascii()).count();
    let is_text = bytes.len() >= BYTES_MIN && 10 * foreign <= bytes.len();
    is_text.then(|| WINDOWS_1252.decode_without_bom_handling(bytes).0.into_owned())
}

/// The standard and the URL-safe alphabet, with or without padding, in lines of any length.
fn from_base64(digits: &[u8]) -> Option<Vec<u8>> {
    let config = GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true);
    let plain = |byte: &u8| match byte {
        b'-' => b'+',
        b'_' => b'/',
        other => *other,
    };
    let dense: Vec<u8> =
        digits.iter().filter(|byte| !byte.is_ascii_whitespace()).map(plain).collect();
    GeneralPurpose::new(&STANDARD, config).decode(dense).ok()
}

/// Bytes as text: by their byte-order mark, else as declared, else UTF-8, else Windows-1252.
fn decoded(bytes: &[u8], charset: Option<&'static Encoding>) -> Decoded {
    if bytes.starts_with(b"%PDF") {
        return Decoded::Media;
    }
    if is_packed(bytes) {
        return Decoded::File;
    }
    let encoding = match (Encoding::for_bom(bytes), charset) {
        (Some((marked, _)), _) => marked,
        (None, Some(declared)) => declared,
        (None, None) if core::str::from_utf8(bytes).is_ok() => UTF_8,
        (None, None) => WINDOWS_1252,
    };
    let (text, _, failed) = encoding.decode(bytes);
    if failed || text.chars().any(is_control) {
        Decoded::File
    } else {
        Decoded::Text(text.into_owned())
    }
}

fn is_control(character: char) -> bool {
    character.is_control()
        && !matches!(character, '\n' | '\r' | '\t' | '\u{c}' | '\u{1e}' | '\u{1f}')
}

/// Starts like an archive, a spreadsheet or a database file.
fn is_packed(bytes: &[u8]) -> bool {
    const MARKS: [&[u8]; 11] = [
        b"PK\x03\x04",
        b"\x1f\x8b",
        b"\x78\x9c",
        b"\x78\xda",
        b"\xd0\xcf\x11\xe0",
        b"PAR1",
        b"BZh",
        b"7z\xbc\xaf",
        b"\xfd7zXZ",
        b"\x28\xb5\x2f\xfd",
        b"SQLite format 3",
    ];
    MARKS.iter().any(|mark| bytes.starts_with(mark))
}

pub(crate) fn percent_decoded(data: &str) -> Option<Vec<u8>> {
    let mut decoded = Vec::with_capacity(data.len());
    let mut bytes = data.bytes();
    while let Some(byte) = bytes.next() {
        if byte != b'%' {
            decoded.push(byte);
            continue;
        }
        let high = char::from(bytes.next()?).to_digit(16)?;
        let low = char::from(bytes.next()?).to_digit(16)?;
        decoded.push(u8::try_from(high * 16 + low).ok()?);
    }
    Some(decoded)
}

/// Decodes a URL-encoded value of a form: `+` is a space there.
pub(crate) fn form_decoded(value: &str) -> Option<String> {
    let spaced: Cow<'_, str> =
        if value.contains('+') { value.replace('+', " ").into() } else { value.into() };
    String::from_utf8(percent_decoded(&spaced)?).ok()
}
