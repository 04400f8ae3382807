//! The position of a span in a distributed trace, as the W3C header `traceparent` carries it.
//!
//! `tracestate` is left out on purpose. It is free text that would reach a target from an agent
//! without any rule or reviewer seeing it.

use alloc::string::String;
use core::fmt;

use minicbor::{Decode, Encode};

use crate::digest::hex;

/// The name of the header.
pub const TRACEPARENT: &str = "traceparent";

/// The span that later spans of a trace name as their parent. It is displayed as a `traceparent`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct TraceContext {
    /// The id of the trace.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub trace_id: [u8; 16],
    /// The id of the span.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub span_id: [u8; 8],
    /// Whether the spans of this trace are recorded.
    #[n(2)]
    pub is_sampled: bool,
}

impl TraceContext {
    /// Reads a `traceparent`. The standard has receivers ignore an invalid one.
    #[must_use]
    pub fn parse(header: &str) -> Option<Self> {
        let mut parts = header.trim_matches([' ', '\t']).splitn(5, '-');
        let [version] = from_hex(parts.next()?)?;
        let (trace_id, span_id) = (from_hex(parts.next()?)?, from_hex(parts.next()?)?);
        let [flags] = from_hex(parts.next()?)?;
        // Later versions may append fields.
        let is_valid_version = version != 0xff && (version > 0 || parts.next().is_none());
        let context = Self { trace_id, span_id, is_sampled: flags & 1 == 1 };
        (is_valid_version && trace_id != [0; 16] && span_id != [0; 8]).then_some(context)
    }

    /// The id of the trace as tracing tools show it.
    #[must_use]
    pub fn trace_id_hex(&self) -> String {
        hex(&self.trace_id)
    }

    /// The id of the span as tracing tools show it.
    #[must_use]
    pub fn span_id_hex(&self) -> String {
        hex(&self.span_id)
    }
}

impl fmt::Display for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flags = u8::from(self.is_sampled);
        write!(f, "00-{}-{}-{flags:02x}", self.trace_id_hex(), self.span_id_hex())
    }
}

/// Only lower-case digits are valid in a `traceparent`.
fn from_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    if text.len() != 2 * N || !text.bytes().all(is_digit) {
        return None;
    }
    u128::from_str_radix(text, 16).ok()?.to_be_bytes().last_chunk().copied()
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::ToString;

    use super::*;

    const IDS: &str = "0af7651916cd43dd8448eb211c80319c-00f067aa0ba902b7";

    #[test]
    #[rustfmt::skip]
    fn only_valid_headers_are_read() {
        let cases = [
            (format!("00-{IDS}-01"),                                 Some("01")),
            (format!(" 00-{IDS}-00\t"),                              Some("00")),
            (format!("00-{IDS}-03"),                                 Some("01")),
            (format!("00-{IDS}-02"),                                 Some("00")),
            (format!("cc-{IDS}-01-a-later-field"),                   Some("01")),
            (format!("00-{IDS}-01-extra"),                           None),
            (format!("00-{IDS}-01-"),                                None),
            (format!("ff-{IDS}-01"),                                 None),
            (format!("00-{IDS}-1"),                                  None),
            (format!("00-{IDS}-+1"),                                 None),
            (format!("00-{IDS}"),                                    None),
            (format!("00-{}-01", IDS.to_uppercase()),                None),
            (format!("00-{}-00f067aa0ba902b7-01", "0".repeat(32)),   None),
            (format!("00-{}-0000000000000000-01", "1".repeat(32)),   None),
            (format!("00-{}-00f067aa0ba902b7-01", "é".repeat(16)),   None),
            (String::new(),                                          None),
        ];
        for (header, flags) in cases {
            let read = TraceContext::parse(&header).map(|context| context.to_string());
            assert_eq!(read, flags.map(|flags| format!("00-{IDS}-{flags}")), "{header}");
        }
    }
}
