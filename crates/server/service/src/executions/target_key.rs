//! The headers with which a caller makes its write repeatable, and later asks to repeat it.

use http::{HeaderMap, HeaderName};
use yaml_reader::duration::parse_ms;

use crate::request::call::only_one;
use crate::response::problem::Problem;

const TARGET_KEY: HeaderName = HeaderName::from_static("gate-target-key");
const REPEAT_WITHIN: HeaderName = HeaderName::from_static("gate-repeat-within");
const TARGET_KEY_CHARS_MAX: usize = 1_024;

/// `Gate-Target-Key`.
pub(crate) fn read_target_key(headers: &HeaderMap) -> Result<Option<String>, Problem> {
    let Some(value) = only_one(headers, &TARGET_KEY)? else { return Ok(None) };
    let key = value.to_str().ok().filter(|key| (1..=TARGET_KEY_CHARS_MAX).contains(&key.len()));
    let expected = || format!("expected 1 to {TARGET_KEY_CHARS_MAX} characters of ASCII");
    Ok(Some(key.ok_or_else(|| Problem::field("Gate-Target-Key", expected()))?.to_owned()))
}

/// `Gate-Repeat-Within`, in milliseconds.
pub(crate) fn read_repeat_within_ms(headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    let Some(value) = only_one(headers, &REPEAT_WITHIN)? else { return Ok(None) };
    let expected = || Problem::field("Gate-Repeat-Within", "expected a duration such as 23h");
    value.to_str().ok().and_then(parse_ms).ok_or_else(expected).map(Some)
}
