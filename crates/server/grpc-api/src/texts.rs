//! Conversions between JSON strings and message fields: times, hashes, bytes and raw JSON.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use proto::Timestamp;
use serde_json::value::RawValue;
use tonic::Status;

use crate::refusal::{broken, unreadable};

/// Reads a time of an answer.
pub(crate) fn time(text: &str) -> Result<Timestamp, Status> {
    let at: jiff::Timestamp = text.parse().map_err(|error| broken(&error))?;
    Ok(Timestamp { seconds: at.as_second(), nanos: at.subsec_nanosecond() })
}

/// Reads bytes that an answer has in base64.
pub(crate) fn from_base64(text: &str) -> Result<Bytes, Status> {
    BASE64_STANDARD.decode(text).map(Into::into).map_err(|error| broken(&error))
}

/// Reads bytes that an answer has in hexadecimal.
pub(crate) fn from_hex(text: &str) -> Result<Bytes, Status> {
    let byte = |pair: &[u8]| u8::from_str_radix(str::from_utf8(pair).unwrap_or_default(), 16);
    text.as_bytes().chunks(2).map(byte).collect::<Result<_, _>>().map_err(|error| broken(&error))
}

/// A time in the form of the HTTP API, which refuses an invalid one and names its field.
pub(crate) fn iso(time: Option<Timestamp>) -> Option<String> {
    let Timestamp { seconds, nanos } = time?;
    let at = jiff::Timestamp::new(seconds, nanos);
    Some(at.map_or_else(|_| format!("{seconds} s, {nanos} ns"), |at| at.to_string()))
}

/// `None` for empty text.
pub(crate) fn said(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

/// Text that holds JSON, to be embedded unchanged.
///
/// # Errors
/// For text that is not JSON. The HTTP API checks the rest.
pub(crate) fn raw_json<'t>(field: &str, text: &'t str) -> Result<Option<&'t RawValue>, Status> {
    let value = said(text).map(serde_json::from_str).transpose();
    value.map_err(|error| unreadable(format!("$.{field}: not JSON: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_become_what_they_say() {
        let at = time("2026-11-22T09:30:00.125Z").expect("a time");
        assert_eq!(at.nanos, 125_000_000);
        assert_eq!(iso(Some(at)).as_deref(), Some("2026-11-22T09:30:00.125Z"));
        let bytes = from_hex("00ff1a").expect("hex");
        assert_eq!(*bytes, [0, 255, 26]);
        let bytes = from_base64("AP8a").expect("base64");
        assert_eq!(*bytes, [0, 255, 26]);
        for wrong in ["0g", "+"] {
            assert!(from_hex(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_field_of_json_holds_one_value_and_cannot_reach_beyond_it() {
        assert!(raw_json("payload", "").expect("none").is_none());
        let value = raw_json("payload", " {\"a\": 1.50} ").expect("a value").expect("it is there");
        assert_eq!(value.get(), "{\"a\": 1.50}");
        for wrong in ["{}, \"on_behalf_of\": \"x\"", "{", "x"] {
            assert!(raw_json("payload", wrong).is_err(), "{wrong}");
        }
    }
}
