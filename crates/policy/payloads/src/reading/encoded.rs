//! Encoded text: `data:` URIs, base64, hexadecimal digits, and character encodings.

use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use percent_encoding::percent_decode_str;

/// Bytes of a media type: two names of 127 characters and the slash.
pub(crate) const MEDIA_TYPE_BYTES_MAX: usize = 255;
/// Shorter words are words: nothing of interest fits into them.
const BASE64_BYTES_MIN: usize = 16;
const LINE_BYTES_MIN: usize = 48;
/// Encoded data of this length may hold many records. Keys, digests and signatures are shorter.
const BLOB_BYTES_MIN: usize = 512;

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
    /// An image, or a PDF document: it has no fields.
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
        ["csv", "-separated-values", "ms-excel"].iter().any(|end| self.media_type.ends_with(end))
    }

    /// `None` where the data is not what the URI says.
    pub(crate) fn decode(&self) -> Option<Decoded> {
        Some(decoded(&self.bytes()?, self.encoding()))
    }

    pub(super) fn bytes(&self) -> Option<Vec<u8>> {
        let bytes: Vec<u8> = percent_decode_str(self.data).collect();
        if self.base64 { from_base64(&bytes) } else { Some(bytes) }
    }

    pub(super) fn encoding(&self) -> Option<&'static Encoding> {
        Encoding::for_label(self.charset.as_deref()?.as_bytes())
    }
}

/// No registered type is longer; reasons and the stored intent repeat it. A cut one shows as `…`,
/// so it is none that a rule allows by its name.
fn shortened(mut media_type: String) -> String {
    if media_type.len() > MEDIA_TYPE_BYTES_MAX {
        media_type.truncate(media_type.floor_char_boundary(MEDIA_TYPE_BYTES_MAX));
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
    let word = Some(word.trim()).filter(|word| word.len() >= BASE64_BYTES_MIN)?;
    let bytes = base64_bytes(word)?;
    match decoded(&bytes, wide(&bytes)) {
        Decoded::Text(_) if !may_be_text(&bytes) => None,
        Decoded::File if !is_packed(&bytes) && !is_blob(word.trim_end_matches('=')) => None,
        found => Some(found),
    }
}

/// The bytes of a word that has the form of base64.
pub(super) fn base64_bytes(word: &str) -> Option<Vec<u8>> {
    let digits = word.trim_end_matches('=');
    // Mails break it into lines; short ones are a list.
    if digits.find('\n').is_some_and(|first| first < LINE_BYTES_MIN)
        || !digits.bytes().all(|byte| is_digit(byte) || matches!(byte, b'\r' | b'\n'))
    {
        return None;
    }
    from_base64(digits.as_bytes())
}

/// Short random data passes for text in a code page, but half of its bytes are above ASCII.
pub(super) fn may_be_text(bytes: &[u8]) -> bool {
    let foreign = bytes.iter().filter(|byte| !byte.is_ascii()).count();
    core::str::from_utf8(bytes).is_ok()
        || Encoding::for_bom(bytes).is_some()
        || bytes.len() >= 96
        || bytes.len() >= 24 && 10 * foreign <= bytes.len()
}

fn is_digit(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'-' | b'_')
}

/// Whether digits of base64 or the like are long and varied enough to be encoded data.
fn is_blob(digits: &str) -> bool {
    let kinds = digits.bytes().fold(0_u128, |kinds, byte| kinds | 1 << (byte & 127));
    digits.len() >= BLOB_BYTES_MIN && kinds.count_ones() >= 12
}

/// Whether a text has encoded data anywhere in it, other than images and the parts of a URL.
pub(super) fn has_blob(text: &str) -> bool {
    const URL_BYTES_MAX: usize = 4_096;
    let is_url = |word: &&str| word.len() <= URL_BYTES_MAX && word.contains("://");
    let words = text.split_ascii_whitespace().filter(|word| word.len() >= BLOB_BYTES_MIN);
    let words = words.filter(|word| !is_url(word));
    let mut pieces = words.flat_map(|word| word.split(|it| !u8::try_from(it).is_ok_and(is_digit)));
    text.len() >= BLOB_BYTES_MIN && pieces.any(|piece| is_blob(piece) && !is_image(piece))
}

/// Whether a text contains a PDF document, or an archive in base64 or in a `data:` URI. The words
/// in such files are compressed, so a search of the text does not find them.
pub fn has_document(text: &str) -> bool {
    /// `%PDF-` in base64, and at the start of a percent-encoded `data:` URI.
    const PDF_MARKS: [&str; 2] = ["JVBERi0", ",%25PDF-"];
    // A shorter text is more likely an id that begins like an archive by chance.
    let is_archive = |data: &str| {
        data.as_bytes().get(..60).and_then(from_base64).is_some_and(|start| is_packed(&start))
    };
    text.starts_with("%PDF-")
        || PDF_MARKS.iter().any(|mark| text.contains(mark))
        || text.split(";base64,").any(is_archive)
}

/// Whether a text is nothing but an image in base64, by its signature.
pub(super) fn is_image(text: &str) -> bool {
    text.len() >= BLOB_BYTES_MIN
        && text.bytes().all(|byte| is_digit(byte) || matches!(byte, b'=' | b'\r' | b'\n'))
        && from_base64(&text.as_bytes()[..32]).is_some_and(|start| is_picture(&start))
}

pub(super) fn is_picture(bytes: &[u8]) -> bool {
    const MARKS: [&[u8]; 5] = [b"\x89PNG", b"\xff\xd8\xff", b"GIF8", b"II*\0", b"MM\0*"];
    let kind = bytes.get(8..12).unwrap_or_default();
    let has_signature = MARKS.iter().any(|mark| bytes.starts_with(mark))
        || [b"WEBP", b"avif", b"heic"].iter().any(|it| kind == *it);
    // Some signatures are letters, with which a table may begin too.
    let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    has_signature && !bytes.iter().take(24).all(is_text)
}

pub(super) fn is_media(bytes: &[u8]) -> bool {
    is_picture(bytes) || bytes.starts_with(b"%PDF")
}

/// The text in hexadecimal digits, as databases print bytes: `\\x69642c…`. A digest has none.
pub(crate) fn in_hexadecimal(word: &str) -> Option<String> {
    String::from_utf8(hexadecimal_bytes(word)?).ok().filter(|text| !text.chars().any(is_control))
}

pub(super) fn hexadecimal_bytes(word: &str) -> Option<Vec<u8>> {
    let digits = word.strip_prefix("\\x").or_else(|| word.strip_prefix("0x")).unwrap_or(word);
    if digits.len() < 2 * BASE64_BYTES_MIN || !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    let byte = |pair: &[u8]| u8::from_str_radix(core::str::from_utf8(pair).ok()?, 16).ok();
    digits.as_bytes().chunks(2).map(byte).collect()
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

/// The standard and the URL-safe alphabet, with or without padding, in lines of any length.
pub(crate) fn from_base64(digits: &[u8]) -> Option<Vec<u8>> {
    const CONFIG: GeneralPurposeConfig = GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true);
    static LENIENT: GeneralPurpose = GeneralPurpose::new(&STANDARD, CONFIG);
    let plain = |byte: &u8| match byte {
        b'-' => b'+',
        b'_' => b'/',
        other => *other,
    };
    let mut dense: Vec<u8> = digits.iter().map(plain).collect();
    dense.retain(|byte| !byte.is_ascii_whitespace());
    LENIENT.decode(dense).ok()
}

/// Bytes as text: by their byte-order mark, else as declared, else UTF-8, else Windows-1252.
pub(super) fn decoded(bytes: &[u8], charset: Option<&'static Encoding>) -> Decoded {
    if is_media(bytes) {
        return Decoded::Media;
    }
    if is_packed(bytes) {
        return Decoded::File;
    }
    let (text, _, failed) = encoding_of(bytes, charset).decode(bytes);
    if failed || text.chars().any(is_control) {
        Decoded::File
    } else {
        Decoded::Text(text.into_owned())
    }
}

pub(super) fn encoding_of(bytes: &[u8], charset: Option<&'static Encoding>) -> &'static Encoding {
    match (Encoding::for_bom(bytes), charset) {
        (Some((marked, _)), _) => marked,
        (None, Some(declared)) => declared,
        (None, None) if core::str::from_utf8(bytes).is_ok() => UTF_8,
        (None, None) => WINDOWS_1252,
    }
}

pub(super) fn is_control(character: char) -> bool {
    character.is_control() && !"\n\r\t\u{1}\u{c}\u{1a}\u{1e}\u{1f}".contains(character)
}

/// Starts like an archive, a spreadsheet or a database file.
pub(super) fn is_packed(bytes: &[u8]) -> bool {
    #[rustfmt::skip]
    const MARKS: [&[u8]; 11] = [
        b"PK\x03\x04", b"\x1f\x8b", b"\x78\x9c", b"\x78\xda", b"\xd0\xcf\x11\xe0", b"PAR1", b"BZh",
        b"7z\xbc\xaf", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd", b"SQLite format 3",
    ];
    MARKS.iter().any(|mark| bytes.starts_with(mark))
}

/// Decodes a value of a URL or a form, where `+` is a space.
pub fn form_decoded(value: &str) -> String {
    percent_decode_str(&value.replace('+', " ")).decode_utf8_lossy().into_owned()
}
