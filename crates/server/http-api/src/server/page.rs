//! The static files of the review page, the only content here that browsers render.
//!
//! They contain no data; scripts request it with an API key. Invariant: every file is sent with the
//! Content Security Policy.

use axum::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG,
    IF_NONE_MATCH, REFERRER_POLICY, VARY,
};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use service::{Call, Problem, no_such_route};

use crate::ui;

/// `GET /`, `GET /ui/{file}`, and `GET /ui/{file}/{name}` where `file` is a folder.
pub(crate) fn file(call: &Call) -> Result<Response, Problem> {
    let found = match (call.path("file"), call.path("name")) {
        ("", "") => Some(ui::page()),
        (file, "") => ui::find(file),
        (folder, name) => ui::find(&format!("{folder}/{name}")),
    };
    Ok(answer(found.ok_or_else(|| no_such_route(&call.uri))?, &call.headers))
}

/// The file, or 304 if the client has it in its cache.
fn answer(file: &'static ui::File, headers: &HeaderMap) -> Response {
    let gzipped = takes_gzip(headers).then(|| file.gzipped()).flatten();
    // A strong tag promises equal bytes.
    let etag = format!("{}{}", if gzipped.is_some() { "W/" } else { "" }, file.etag);
    let head = [
        (CONTENT_TYPE, file.content_type),
        (ETAG, etag.as_str()),
        (VARY, "accept-encoding"),
        // Cached but revalidated each time, since another build may have another page.
        (CACHE_CONTROL, "no-cache"),
        (CONTENT_SECURITY_POLICY, ui::CONTENT_SECURITY_POLICY),
        (REFERRER_POLICY, "no-referrer"),
    ];
    if is_known(headers, &file.etag) {
        return (StatusCode::NOT_MODIFIED, head).into_response();
    }
    match gzipped {
        Some(bytes) => (StatusCode::OK, head, [(CONTENT_ENCODING, "gzip")], bytes).into_response(),
        None => (StatusCode::OK, head, file.text).into_response(),
    }
}

/// Whether `Accept-Encoding` names gzip, with a weight above zero.
fn takes_gzip(headers: &HeaderMap) -> bool {
    let lists = headers.get_all(ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    lists.flat_map(|list| list.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, "q=1"));
        name.trim().eq_ignore_ascii_case("gzip") && weight.contains(|c| matches!(c, '1'..='9'))
    })
}

/// Whether `If-None-Match` names this content; a compressing proxy may have weakened the tag.
fn is_known(headers: &HeaderMap, etag: &str) -> bool {
    let lists = headers.get_all(IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok());
    let mut tags = lists.flat_map(|list| list.split(',')).map(str::trim);
    tags.any(|tag| tag == "*" || tag.strip_prefix("W/").unwrap_or(tag) == etag)
}
