//! Server-sent events. Ids, retry times and comments are kept, so that clients can resume.

use crate::limits::SERVER_MESSAGE_BYTES_MAX;
use crate::wire::json::Object;
use crate::wire::lines::{Line, Lines};

/// One event.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Event {
    /// Its lines other than data, each with its end.
    fields: String,
    pub(crate) data: Option<String>,
}

impl Event {
    pub(crate) fn of(message: String) -> Self {
        Self { fields: "event: message\n".into(), data: Some(message) }
    }

    /// Keeps a connection from being closed as idle.
    pub(crate) fn comment() -> Self {
        Self { fields: ":\n".into(), data: None }
    }

    /// The message that it carries.
    pub(crate) fn message(&self) -> Option<Object> {
        Object::parse(self.data.as_deref()?).ok()
    }

    pub(crate) fn carrying(self, message: &Object) -> Self {
        Self { data: Some(message.to_string()), ..self }
    }

    pub(crate) fn field(&self, name: &str) -> Option<&str> {
        self.fields.lines().rev().find_map(|line| value_of(line, name))
    }

    pub(crate) fn encoded(self) -> String {
        let mut text = self.fields;
        for line in self.data.iter().flat_map(|data| data.split(['\n', '\r'])) {
            text.extend(["data: ", line, "\n"]);
        }
        text + "\n"
    }
}

/// An event exceeds the limit of a server's message.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TooLarge;

/// Reads events from the chunks of a body.
pub(crate) struct Decoder {
    lines: Lines,
    event: Event,
}

impl Decoder {
    pub(crate) fn new() -> Self {
        Self { lines: Lines::new(SERVER_MESSAGE_BYTES_MAX), event: Event::default() }
    }

    pub(crate) fn push(&mut self, bytes: &[u8]) -> Result<Vec<Event>, TooLarge> {
        let mut events = Vec::new();
        for line in self.lines.push(bytes) {
            let Line::Complete(line) = line else { return Err(TooLarge) };
            let line = String::from_utf8_lossy(&line);
            let line = line.trim_start_matches('\u{feff}');
            match (value_of(line, "data"), &mut self.event.data) {
                (Some(more), Some(data)) => data.extend(["\n", more]),
                (Some(first), data) => *data = Some(first.to_owned()),
                (None, _) if line.is_empty() => events.push(std::mem::take(&mut self.event)),
                (None, _) => self.event.fields.extend([line, "\n"]),
            }
            let bytes = self.event.fields.len() + self.event.data.as_ref().map_or(0, String::len);
            if bytes > SERVER_MESSAGE_BYTES_MAX {
                return Err(TooLarge);
            }
        }
        events.retain(|event| *event != Event::default());
        Ok(events)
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
    fn events_keep_their_fields() {
        let stream =
            b"id: 7\r\nretry:50\r\ndata\r\n\r\n\n: ping\n\ndata:{\"a\":\ndata: 1}\n\nid: 9";
        let events = Decoder::new().push(stream).unwrap();
        assert_eq!((events[0].field("id"), events[0].field("retry")), (Some("7"), Some("50")));
        assert_eq!(events[2].message().unwrap().get("a"), Some(1));
        let encoded: String = events.into_iter().map(Event::encoded).collect();
        assert_eq!(encoded, "id: 7\nretry:50\ndata: \n\n: ping\n\ndata: {\"a\":\ndata: 1}\n\n");
    }
}
