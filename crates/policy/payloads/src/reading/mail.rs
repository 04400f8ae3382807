//! Mails in their wire format (MIME), which some APIs accept: `{"raw": "RnJvbTog…"}`.
//! Rules find their recipients, subject, words and files as in a mail written in JSON.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mail_parser::parsers::MessageStream;
use mail_parser::{
    Address, Encoding, Message, MessageParser, MessagePart, MimeHeaders as _, PartType,
};
use serde_json::{Map, Value, json};

use crate::reading::encoded::{Decoded, decoded};

/// Headers by which a text is known as a mail; two of them are needed.
const HEADERS: [&str; 9] =
    ["bcc", "cc", "content-type", "date", "from", "message-id", "mime-version", "subject", "to"];

/// The parser takes up to a kilobyte for each header and part.
const HEADERS_AND_PARTS_MAX: usize = 20_000;
/// Levels of mails that are attached to each other. Reading them takes stack for each level.
const DEPTH_MAX: usize = 32;
/// An encoded mail is copied when it is decoded, so it counts as this many levels.
const ENCODED_LEVELS: usize = 8;
/// The subtype that [`hide_attached`] gives to attached mails. It is as long as those it replaces.
const HIDDEN: &str = "x-mail";
/// Headers that share a line are parsed repeatedly. This limits the bytes that are parsed again.
const REPARSED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A mail exceeds the limits on its nesting or its headers and parts.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TooComplex;

/// Whether a text is a mail or a multipart body with too many headers and parts to be parsed.
pub(super) fn is_too_large(text: &str) -> bool {
    (text.starts_with("--") || is_mail(text)) && headers_and_parts(text) > HEADERS_AND_PARTS_MAX
}

fn headers_and_parts(text: &str) -> usize {
    text.lines().filter(|line| line.contains(':') || line.contains("--")).count()
}

/// The mail that a text is.
pub(crate) fn opened(text: &str) -> Option<Result<Value, TooComplex>> {
    if !is_mail(text) {
        return upload(text);
    }
    read(text.as_bytes(), 0, &mut 0).transpose()
}

/// The names of the files in a mail, or `None` if the text is not a mail within the limits. An
/// attached mail is one file.
pub(crate) fn attachment_names(text: &str) -> Option<Vec<String>> {
    if !is_mail(text) || is_too_large(text) {
        return None;
    }
    let raw = hide_attached(text.as_bytes()).ok()?;
    let mail = MessageParser::default().parse(&*raw)?;
    let files = (0_u32..).zip(&mail.parts).filter_map(|(at, part)| {
        // The parser takes an inline text file for a part of the body.
        part.attachment_name().or_else(|| mail.attachments.contains(&at).then_some(""))
    });
    Some(files.map(str::to_owned).collect())
}

/// `decoded_parts` counts the headers and parts that were found in encoded mails.
fn read(raw: &[u8], depth: usize, decoded_parts: &mut usize) -> Result<Option<Value>, TooComplex> {
    if depth > DEPTH_MAX || *decoded_parts > HEADERS_AND_PARTS_MAX {
        return Err(TooComplex);
    }
    let raw = hide_attached(raw)?;
    let mail = MessageParser::default().parse(&*raw);
    mail.map(|mail| members(&mail, depth, decoded_parts).map(Value::Object)).transpose()
}

fn attached(
    part: &MessagePart<'_>,
    depth: usize,
    decoded_parts: &mut usize,
) -> Result<Value, TooComplex> {
    let (raw, mut levels) = (part.contents(), 1);
    if part.encoding != Encoding::None {
        *decoded_parts += headers_and_parts(&String::from_utf8_lossy(raw));
        levels = ENCODED_LEVELS;
    }
    Ok(read(raw, depth + levels, decoded_parts)?.unwrap_or_else(|| file_content(raw)))
}

/// Renames the content types in which the parser would look for further mails. It has no limit on
/// their depth, and inside an encoded mail it recurses and copies the whole text for each of them.
fn hide_attached(raw: &[u8]) -> Result<Cow<'_, [u8]>, TooComplex> {
    let (mut hidden, mut parsed_bytes) = (Cow::Borrowed(raw), 0);
    for colon in (0..raw.len()).filter(|at| raw[*at] == b':' && ends_in_content_type(&raw[..*at])) {
        // This repeats if the first match was only in a comment.
        loop {
            let value = &hidden[colon + 1..];
            let mut stream = MessageStream::new(value);
            let header = stream.parse_content_type();
            parsed_bytes += stream.offset();
            if parsed_bytes > raw.len() + REPARSED_BYTES_MAX {
                return Err(TooComplex);
            }
            let subtype = header.as_content_type().and_then(|kind| kind.subtype());
            let Some(subtype @ ("rfc822" | "global" | "digest")) = subtype else { break };
            let is_subtype = |word: &[u8]| word.eq_ignore_ascii_case(subtype.as_bytes());
            let at = value.windows(HIDDEN.len()).position(is_subtype).ok_or(TooComplex)?;
            hidden.to_mut()[colon + 1 + at..][..HIDDEN.len()].copy_from_slice(HIDDEN.as_bytes());
        }
    }
    Ok(hidden)
}

/// The parser ignores white space in the name of a header, which can also follow a boundary.
fn ends_in_content_type(text: &[u8]) -> bool {
    let name = "content-type";
    let letters = text.iter().rev().filter(|byte| !byte.is_ascii_whitespace());
    letters.take(name.len()).map(u8::to_ascii_lowercase).eq(name.bytes().rev())
}

/// The fields of a multipart body. Its files are what it is about, unlike those of a mail.
fn upload(text: &str) -> Option<Result<Value, TooComplex>> {
    let (boundary, part) = text.strip_prefix("--")?.split_once('\n')?;
    part.get(..8).filter(|name| name.eq_ignore_ascii_case("content-"))?;
    let boundary = boundary.trim_end();
    let whole = format!("Content-Type: multipart/mixed; boundary=\"{boundary}\"\r\n\r\n{text}");
    let Ok(whole) = hide_attached(whole.as_bytes()) else { return Some(Err(TooComplex)) };
    let form = MessageParser::default().parse(&*whole)?;
    let mut fields = Map::new();
    for (at, part) in form.parts.iter().enumerate().filter(|(_, part)| !part.is_multipart()) {
        let name = part.content_disposition().and_then(|header| header.attribute("name"));
        let name = name.filter(|name| !fields.contains_key(*name));
        let value = file_content(part.contents());
        fields.insert(name.map_or_else(|| format!("part {at}"), str::to_owned), value);
    }
    (!fields.is_empty()).then_some(Ok(Value::Object(fields)))
}

/// Decodes encoded words and quoted-printable text of mails: `=?utf-8?B?…?=`, `=7B=7Bname=7D=7D`.
pub(super) fn unquoted(text: &str) -> Option<String> {
    if text.contains("=?") && text.contains("?=") {
        let mail = format!("Subject: {}\r\n\r\n", text.replace(['\r', '\n'], " "));
        let mail = MessageParser::default().parse(&mail)?;
        return mail.subject().filter(|subject| *subject != text).map(str::to_owned);
    }
    const CODES: [&str; 7] = ["=3D", "=7B", "=C3", "=E2", "=\r\n", "=\n", "=20\n"];
    // `a=\n` also ends lines of programs.
    if !CODES.iter().any(|code| text.contains(code)) || text.contains("= ") {
        return None;
    }
    let head =
        "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable";
    let mail = format!("{head}\r\n\r\n{text}");
    let mail = MessageParser::default().parse(&mail)?;
    let plain = mail.body_text(0)?;
    (plain != text).then(|| plain.into_owned())
}

/// Known headers and no other line before the first blank one.
fn is_mail(text: &str) -> bool {
    let mut known = 0;
    for line in text.lines() {
        if line.is_empty() {
            break;
        }
        if line.starts_with([' ', '\t']) {
            continue;
        }
        let Some((name, _)) = line.split_once(':') else { return false };
        if name.is_empty() || name.contains(|sign: char| !sign.is_ascii_graphic()) {
            return false;
        }
        known += usize::from(HEADERS.iter().any(|header| name.eq_ignore_ascii_case(header)));
    }
    known >= 2
}

fn members(
    mail: &Message<'_>,
    depth: usize,
    decoded_parts: &mut usize,
) -> Result<Map<String, Value>, TooComplex> {
    let mut members = Map::new();
    let people = [("from", mail.from()), ("to", mail.to()), ("cc", mail.cc()), ("bcc", mail.bcc())];
    for (name, addresses) in people {
        if let Some(addresses) = addresses {
            members.insert(name.into(), mailboxes(addresses));
        }
    }
    if let Some(subject) = mail.subject() {
        members.insert("subject".into(), subject.into());
    }
    let mut files = Vec::new();
    for (at, part) in mail.parts.iter().enumerate() {
        let is_file = mail.attachments.iter().any(|file| usize::try_from(*file) == Ok(at));
        let content = match &part.body {
            _ if part.is_content_type("message", HIDDEN) => attached(part, depth, decoded_parts)?,
            PartType::Text(text) => Value::from(text.as_ref()),
            PartType::Html(html) if !is_file => {
                members.insert("html".into(), html.as_ref().into());
                continue;
            }
            PartType::Html(html) => html.as_ref().into(),
            PartType::Message(_) => return Err(TooComplex),
            PartType::Binary(bytes) | PartType::InlineBinary(bytes) => file_content(bytes),
            PartType::Multipart(_) => continue,
        };
        // No part takes the place of another.
        if is_file || members.contains_key("text") {
            files.push(json!({ "filename": part.attachment_name(), "content": content }));
        } else {
            members.insert("text".into(), content);
        }
    }
    if !files.is_empty() {
        members.insert("attachments".into(), files.into());
    }
    Ok(members)
}

/// The text of a file. Other contents are encoded again, and then judged like any encoded file.
fn file_content(bytes: &[u8]) -> Value {
    match decoded(bytes, None) {
        Decoded::Text(text) => text.into(),
        Decoded::Media | Decoded::File => STANDARD.encode(bytes).into(),
    }
}

/// One address as a text, more as a list.
fn mailboxes(addresses: &Address<'_>) -> Value {
    let shown = |one: &mail_parser::Addr<'_>| {
        let address = one.address.as_deref().unwrap_or_default();
        match one.name.as_deref() {
            Some(name) => Value::from(format!("{name} <{address}>")),
            None => address.into(),
        }
    };
    let mut list: Vec<Value> = addresses.iter().map(shown).collect();
    if list.len() == 1 { list.remove(0) } else { list.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mail_reads_as_its_parts() {
        let mail = "From: crm@x.example\r\nTo: Ann <a@x.example>, b@x.example\r\n\
            Subject: =?utf-8?B?SGVsbG8ge3tuYW1lfX0=?=\r\nMIME-Version: 1.0\r\n\
            Content-Type: multipart/mixed; boundary=cut\r\n\r\n--cut\r\n\
            Content-Type: text/plain; charset=utf-8\r\n\
            Content-Transfer-Encoding: quoted-printable\r\n\r\nHello=20=7B=7Bname=7D=7D\r\n\
            --cut\r\nContent-Type: text/csv; name=leads.csv\r\n\
            Content-Disposition: attachment; filename=leads.csv\r\n\
            Content-Transfer-Encoding: base64\r\n\r\naWQscGhvbmUKYzEsCmMyLAo=\r\n--cut--\r\n";
        let expected = json!({
            "from": "crm@x.example",
            "to": ["Ann <a@x.example>", "b@x.example"],
            "subject": "Hello {{name}}",
            "text": "Hello {{name}}",
            "attachments": [{ "filename": "leads.csv", "content": "id,phone\nc1,\nc2,\n" }],
        });
        assert_eq!(opened(mail), Some(Ok(expected)));
        let plain = [
            ("=?utf-8?B?V2UgZ3VhcmFudGVl?=", Some("We guarantee")),
            ("Hi =7B=7Bname=7D=7D, we guaran=\ntee", Some("Hi {{name}}, we guarantee")),
            ("a=b&c=20", None),
        ];
        for (text, expected) in plain {
            assert_eq!(unquoted(text).as_deref(), expected, "{text}");
        }
        for text in ["Subject: hello\n\nyou", "To: Ann and all\nplease call", "Dear Ann,\n\nhi"] {
            assert_eq!(opened(text), None, "{text}");
        }
    }
}
