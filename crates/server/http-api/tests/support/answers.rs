//! Records answers, so that `tests/contract` can check them against the OpenAPI document.

use std::env;
use std::fs::File;
use std::io::Write as _;

use axum::http::{Method, Uri};
use serde_json::json;

use super::TestResponse;

/// Appends an answer to the file that `QGATE_ANSWERS` names, if that variable is set.
pub(super) fn record(method: &Method, uri: &Uri, answer: &TestResponse) {
    let Some(path) = env::var_os("QGATE_ANSWERS") else { return };
    let media_type = answer.headers["content-type"].to_str().expect("a media type is text");
    let line = json!([method.as_str(), uri.path(), answer.status, media_type, answer.body]);
    let line = format!("{line}\n");
    let mut file = File::options().create(true).append(true).open(path).expect("the file opens");
    file.lock().expect("the file can be locked");
    file.write_all(line.as_bytes()).expect("the answer is written");
}
