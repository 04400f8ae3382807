//! Finds the ids of the requests in a message that is refused, so that each gets its answer.
//!
//! Such a message may be too large to keep, or not valid JSON, so this follows only strings and
//! brackets. Invariant: its memory does not grow with the message.

use serde_json::Value;

use crate::limits::{REFUSED_ID_BYTES_MAX, REQUESTS_MAX};

/// Reads a message or a batch piece by piece.
#[derive(Debug, Default)]
pub(crate) struct RequestIds {
    found: Vec<Value>,
    found_bytes: usize,
    depth: usize,
    is_batch: bool,
    is_in_string: bool,
    is_escaped: bool,
    /// The key or value of the envelope that is being read, without what is nested in it.
    token: Vec<u8>,
    is_id: bool,
    id: Option<Value>,
    is_response: bool,
    has_method: bool,
}

impl RequestIds {
    pub(crate) fn in_message(bytes: &[u8]) -> Vec<Value> {
        let mut ids = Self::default();
        ids.push(bytes);
        ids.finish()
    }

    pub(crate) fn push(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            let is_in_envelope = self.depth == 1 + usize::from(self.is_batch);
            if self.is_in_string {
                self.is_in_string = self.is_escaped || byte != b'"';
                self.is_escaped = !self.is_escaped && byte == b'\\';
            } else {
                match byte {
                    b'{' | b'[' => {
                        self.is_batch |= self.depth == 0 && byte == b'[';
                        self.depth += 1;
                        continue;
                    }
                    b'}' | b']' => {
                        if is_in_envelope {
                            self.end_message();
                        }
                        self.depth = self.depth.saturating_sub(1);
                        continue;
                    }
                    b':' if is_in_envelope => {
                        self.end_key();
                        continue;
                    }
                    b',' if is_in_envelope => {
                        self.end_value();
                        continue;
                    }
                    _ => self.is_in_string = byte == b'"',
                }
            }
            if is_in_envelope && self.token.len() <= REFUSED_ID_BYTES_MAX {
                self.token.push(byte);
            }
        }
    }

    /// The ids, also that of a message which breaks off.
    pub(crate) fn finish(mut self) -> Vec<Value> {
        // An id that breaks off could be the beginning of another request's.
        self.is_id = false;
        self.end_message();
        self.found
    }

    fn end_key(&mut self) {
        let key: String = serde_json::from_slice(&self.token).unwrap_or_default();
        self.is_id = key == "id";
        self.has_method |= key == "method";
        self.is_response |= key == "result" || key == "error";
        self.token.clear();
    }

    fn end_value(&mut self) {
        if std::mem::take(&mut self.is_id) && self.token.len() <= REFUSED_ID_BYTES_MAX {
            let id = serde_json::from_slice(&self.token).ok();
            self.id = id.filter(|id: &Value| id.is_string() || id.is_number());
        }
        self.token.clear();
    }

    fn end_message(&mut self) {
        self.end_value();
        // The id of a response is the server's, and may equal that of an unrelated request.
        let is_request = self.has_method || !self.is_response;
        if let Some(id) = self.id.take().filter(|_| is_request)
            && self.found.len() < REQUESTS_MAX
            && self.found_bytes <= REFUSED_ID_BYTES_MAX
        {
            self.found_bytes += id.to_string().len();
            self.found.push(id);
        }
        (self.has_method, self.is_response) = (false, false);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn ids_are_found_however_the_bytes_arrive() {
        let cases = [
            (r#"{"params":{"id":1,"a":["\"}\\"]},"method":"m", "id" : "a,}" }"#, json!(["a,}"])),
            (r#"{"\u0069d":7,"method":"m","method":"n","params":{"a":NaN}}"#,    json!([7])),
            (r#"[{"id":1,"method":"m"},{"method":"m"},3,{"id":2,"method":"m"}]"#, json!([1, 2])),
            (r#"{"id":4,"method":"m","params":{"a":"cut"#,                       json!([4])),
            (r#"{"method":"m","id":12"#,                                         json!([])),
            (r#"{"id":5,"result":{}}"#,                                          json!([])),
            (r#"{"id":{"id":6},"method":"m"}"#,                                  json!([])),
            ("}]not json",                                                       json!([])),
        ];
        for (text, expected) in cases {
            for size in [1, 3, text.len()] {
                let mut ids = RequestIds::default();
                text.as_bytes().chunks(size).for_each(|chunk| ids.push(chunk));
                assert_eq!(Value::from(ids.finish()), expected, "{text}");
            }
        }
    }
}
