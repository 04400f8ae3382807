//! The changes to a request before it is judged: it is decompressed, and loses the client's token.

use std::io::Read as _;

use bytes::Bytes;
use calls::json::Object;
use flate2::bufread::GzDecoder;
use hyper::header::{CONTENT_ENCODING, CONTENT_TYPE};
use hyper::{Request, Uri};
use memchr::memmem;
use payloads::http::form;

use crate::answer::Refusal;
use crate::clients::RUN_SEPARATOR;
use crate::limits::BODY_BYTES_MAX;

/// Replaces a body in gzip by its content, so that the service gets the bytes that were judged.
pub(crate) fn decompress(request: &mut Request<Bytes>) -> Result<(), Refusal> {
    let mut codings = request.headers().get_all(CONTENT_ENCODING).iter();
    let is_gzip = codings.next().is_some_and(|it| it.as_bytes().eq_ignore_ascii_case(b"gzip"));
    if !is_gzip || codings.next().is_some() {
        return Ok(());
    }
    let (mut rest, mut content) = (&request.body()[..], Vec::new());
    let read = GzDecoder::new(&mut rest).take(BODY_BYTES_MAX as u64 + 1).read_to_end(&mut content);
    if content.len() > BODY_BYTES_MAX {
        return Err(Refusal::too_large());
    }
    if read.is_err() || !rest.is_empty() {
        return Err(Refusal::bad_request("its body is not one valid gzip stream"));
    }
    request.headers_mut().remove(CONTENT_ENCODING);
    *request.body_mut() = content.into();
    Ok(())
}

/// Removes the fields of a query, a form or a JSON object whose value is the client's token, which
/// some clients send there as well. Neither the service nor a reviewer may learn it.
pub(crate) fn remove_token(request: &mut Request<Bytes>, token: &str) -> Result<(), Refusal> {
    let has_token = |bytes: &[u8]| memmem::find(bytes, token.as_bytes()).is_some();
    let is_token = |value: &str| value.split(RUN_SEPARATOR).next() == Some(token);
    let without_fields = |fields: &[u8]| {
        let is_kept = |field: &&[u8]| {
            !form::decode(field).is_ok_and(|pairs| pairs.iter().any(|(_, value)| is_token(value)))
        };
        fields.split(|byte| *byte == b'&').filter(is_kept).collect::<Vec<_>>().join(&b'&')
    };
    if let Some(query) = request.uri().query().filter(|query| has_token(query.as_bytes())) {
        let target = [request.uri().path().as_bytes(), b"?", &without_fields(query.as_bytes())];
        *request.uri_mut() = Uri::try_from(target.concat()).map_err(Refusal::bad_request)?;
    }
    if has_token(request.body()) {
        let media = request.headers().get(CONTENT_TYPE).map_or(&[][..], |value| value.as_bytes());
        if media.starts_with(b"application/x-www-form-urlencoded") {
            *request.body_mut() = without_fields(request.body()).into();
        } else if let Ok(object) = serde_json::from_slice::<Object>(request.body()) {
            let is_kept = |key: &&str| !object.text(key).is_some_and(|value| is_token(&value));
            let kept: Vec<_> = object.keys().filter(is_kept).collect();
            *request.body_mut() = object.only(&kept).to_string().into();
        }
    }
    let target = request.uri().path_and_query().map_or("", |target| target.as_str());
    if has_token(request.body()) || has_token(target.as_bytes()) {
        return Err(Refusal::bad_request("it contains the proxy's token; send that in a header"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::GzEncoder;

    use super::*;

    #[test]
    fn only_one_whole_gzip_stream_within_the_limit_is_accepted() {
        let zip = |content: &[u8]| {
            let mut zipped = Vec::new();
            GzEncoder::new(content, Compression::fast()).read_to_end(&mut zipped).unwrap();
            zipped
        };
        let cases = [
            (zip(b"a=1"), Ok("a=1")),
            ([zip(b"a=1"), zip(b"&a=2")].concat(), Err("bad_request")),
            (zip(b"a=1")[..15].to_vec(), Err("bad_request")),
            (zip(&vec![0; BODY_BYTES_MAX + 1]), Err("too_large")),
        ];
        for (body, expected) in cases {
            let head = Request::builder().header(CONTENT_ENCODING, "gzip");
            let mut request = head.body(Bytes::from(body)).unwrap();
            let done = decompress(&mut request).map_err(|refusal| refusal.code);
            assert_eq!(request.headers().is_empty(), done.is_ok());
            assert_eq!(done.map(|()| request.into_body()), expected.map(Bytes::from));
        }
    }

    #[test]
    #[rustfmt::skip]
    fn the_token_is_removed_or_the_request_is_refused() {
        let (form, json) = ("application/x-www-form-urlencoded", "application/json");
        let cases = [
            ("/a?t=TOKEN~run&b=%7e", form, "",                       Some("/a?b=%7e ")),
            ("/a",                   form, "b=1+2&t=TOKEN%7Erun",    Some("/a b=1+2")),
            ("/a",                   json, r#"{"t":"TOKEN","b":1}"#, Some(r#"/a {"b":1}"#)),
            ("/a",                   json, r#"{"b":{"t":"TOKEN"}}"#, None),
            ("/TOKEN",               form, "",                       None),
        ];
        for (target, media, body, expected) in cases {
            let head = Request::builder().uri(target).header(CONTENT_TYPE, media);
            let mut request = head.body(Bytes::from(body)).unwrap();
            let sent = remove_token(&mut request, "TOKEN").ok().map(|()| {
                format!("{} {}", request.uri(), String::from_utf8_lossy(request.body()))
            });
            assert_eq!(sent.as_deref(), expected, "{target} {body}");
        }
    }
}
