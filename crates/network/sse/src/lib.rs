//! Reads and relays server-sent events.
//!
//! Events keep their ids, retry times and comments, because the MCP proxy must pass those on.
//! Invariant: the events do not depend on how the stream is split into chunks, and no line or event
//! grows beyond the decoder's limit.
#![forbid(unsafe_code)]

use std::mem;

/// One event.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Event {
    /// Its lines other than data, each with its line end.
    fields: String,
    /// Its data lines, joined by line feeds.
    pub data: Option<String>,
}

/// Reads events from the chunks of a body. Lines may end with LF, CR or CRLF.
#[derive(Debug)]
pub struct Decoder {
    bytes_max: usize,
    line: Vec<u8>,
    after_return: bool,
    event: Event,
}

/// A line or an event exceeds the decoder's limit.
#[derive(Debug, PartialEq, Eq)]
pub struct TooLarge;

impl Event {
    /// Creates an event of the type `message`.
    #[must_use]
    pub fn new(data: String) -> Self {
        Self { fields: "event: message\n".into(), data: Some(data) }
    }

    /// Creates an empty comment, which keeps a connection from being closed as idle.
    #[must_use]
    pub fn comment() -> Self {
        Self { fields: ":\n".into(), data: None }
    }

    /// Returns the last value of a field other than `data`.
    #[must_use]
    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.lines().rev().find_map(|line| value_of(line, name))
    }

    /// Returns the event as it is sent.
    #[must_use]
    pub fn encoded(self) -> String {
        let mut text = self.fields;
        for line in self.data.iter().flat_map(|data| data.split(['\n', '\r'])) {
            text.extend(["data: ", line, "\n"]);
        }
        text + "\n"
    }
}

impl Decoder {
    /// Creates a decoder for events of at most `bytes_max` bytes.
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self { bytes_max, line: Vec::new(), after_return: false, event: Event::default() }
    }

    /// Returns the events that these bytes complete.
    ///
    /// # Errors
    /// After [`TooLarge`], the rest of the stream cannot be read.
    pub fn push(&mut self, mut bytes: &[u8]) -> Result<Vec<Event>, TooLarge> {
        let mut events = Vec::new();
        while !bytes.is_empty() {
            if mem::take(&mut self.after_return) {
                bytes = bytes.strip_prefix(b"\n").unwrap_or(bytes);
            }
            let length = memchr::memchr2(b'\n', b'\r', bytes).unwrap_or(bytes.len());
            let (text, rest) = bytes.split_at(length);
            if self.line.len() + text.len() > self.bytes_max {
                return Err(TooLarge);
            }
            self.line.extend_from_slice(text);
            let Some((end, rest)) = rest.split_first() else { break };
            self.after_return = *end == b'\r';
            events.extend(self.end_line()?);
            bytes = rest;
        }
        Ok(events)
    }

    fn end_line(&mut self) -> Result<Option<Event>, TooLarge> {
        let line = mem::take(&mut self.line);
        let line = String::from_utf8_lossy(&line);
        let line = line.trim_start_matches('\u{feff}');
        if line.is_empty() {
            return Ok(Some(mem::take(&mut self.event)).filter(|event| *event != Event::default()));
        }
        match (value_of(line, "data"), &mut self.event.data) {
            (Some(more), Some(data)) => data.extend(["\n", more]),
            (Some(first), data) => *data = Some(first.to_owned()),
            (None, _) => self.event.fields.extend([line, "\n"]),
        }
        let bytes = self.event.fields.len() + self.event.data.as_ref().map_or(0, String::len);
        if bytes > self.bytes_max { Err(TooLarge) } else { Ok(None) }
    }
}

fn value_of<'l>(line: &'l str, name: &str) -> Option<&'l str> {
    let (field, value) = line.split_once(':').unwrap_or((line, ""));
    (field == name).then(|| value.strip_prefix(' ').unwrap_or(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_keep_their_fields_however_the_bytes_arrive() {
        let stream =
            "\u{feff}id: 7\r\nretry:50\r\ndata\r\n\r\n\n: ping\r\rdata:ë\ndata: 1\n\nid: 9";
        for size in 1..=stream.len() {
            let mut decoder = Decoder::new(32);
            let chunks = stream.as_bytes().chunks(size);
            let events: Vec<_> = chunks.flat_map(|chunk| decoder.push(chunk).unwrap()).collect();
            assert_eq!((events[0].field("id"), events[0].field("retry")), (Some("7"), Some("50")));
            assert_eq!(events[2].data.as_deref(), Some("ë\n1"));
            let encoded: String = events.into_iter().map(Event::encoded).collect();
            assert_eq!(encoded, "id: 7\nretry:50\ndata: \n\n: ping\n\ndata: ë\ndata: 1\n\n");
        }
    }

    #[test]
    fn the_limit_applies_to_each_line_and_each_event() {
        let count = |text: &str| Decoder::new(8).push(text.as_bytes()).map(|events| events.len());
        assert_eq!(count(&"data:123\n\n".repeat(3)), Ok(3));
        assert_eq!(count(&"data:123\n".repeat(3)), Err(TooLarge));
        assert_eq!(count("data:1234"), Err(TooLarge));
    }
}
