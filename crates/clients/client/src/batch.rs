//! Many intents in one request, a line each.
//!
//! Promise: each line has a `request_key` from the moment the batch is created, so that a retry
//! after a lost response submits nothing twice.

use std::time::Duration;

use api::legacy::BatchLineHead;
use api::legacy::aliases::REQUEST_KEY_ALIAS;
use api::{IntentFields, field};
use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::Value;

use crate::answer::{ApiResponse, decode};
use crate::error::{Error, Refusal};
use crate::intents::Verdict;
use crate::request::{Method, Request};
use crate::send::Client;

/// A batch takes longer than other requests.
const PATIENCE: Duration = Duration::from_secs(30);
/// The field that holds a line's idempotency key.
const KEY: &str = field!(IntentFields, request_key).name();
const KEY_SPELLINGS: [&str; 2] = [KEY, REQUEST_KEY_ALIAS.name()];

/// How the lines of a batch get their keys.
#[derive(Debug, Clone, Copy, Default)]
pub struct BatchKeys<'k> {
    /// The key of the whole batch.
    pub key: &'k str,
    /// A key for each line. Without them, a line gets `key` and its number.
    pub of_lines: Option<&'k [String]>,
    /// How long the keys last, such as `30d`.
    pub lifetime: Option<&'k str>,
}

/// The result of one line.
#[derive(Debug, Clone)]
pub struct BatchLine {
    /// The decision; `None` if the line was refused.
    pub verdict: Option<Verdict>,
    /// The line of the response, with its `status`.
    pub answer: Value,
}

impl BatchLine {
    /// Reads the whole line.
    ///
    /// # Errors
    /// [`Error::NotAGate`] if a decided line is incomplete.
    pub fn read(&self) -> Result<api::BatchLine, Error> {
        let mut line: api::BatchLine = decode(&self.answer)?;
        // A flattened option hides a missing member. Reading the part alone reports it.
        if self.verdict.is_some() && line.duplicate.is_none() && line.intent.is_none() {
            line.intent = Some(decode(&self.answer)?);
        }
        Ok(line)
    }

    /// The HTTP status that the line would have alone.
    #[must_use]
    pub fn status(&self) -> u16 {
        BatchLineHead::deserialize(&self.answer).map_or(0, |head| head.status)
    }

    fn of(answer: Value) -> Option<Self> {
        let BatchLineHead { status, answer_status, intent_id, error } =
            BatchLineHead::deserialize(&answer).ok()?;
        let verdict = answer_status.as_ref().and_then(Verdict::of_status);
        let is_decided = matches!(status, 200 | 409) && error.is_none();
        let named = intent_id.is_some();
        match (is_decided, verdict) {
            (true, Some(_)) if named => Some(Self { verdict, answer }),
            (false, _) if status >= 400 => Some(Self { verdict: None, answer }),
            _ => None,
        }
    }
}

impl Client {
    /// Submits intents as NDJSON. A line without a `request_key` gets `key` and its number, so the
    /// batch can be repeated; a line that is not a JSON object is sent unchanged, and refused.
    ///
    /// # Errors
    /// As [`Client::send`], if the whole batch is refused; refused lines are results.
    pub fn submit_batch<'a>(
        &'a self,
        lines: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<Vec<BatchLine>, Error>> {
        self.submit_keyed_batch(lines, BatchKeys { key, ..BatchKeys::default() })
    }

    /// The same with a choice of keys.
    ///
    /// # Errors
    /// As [`Client::submit_batch`].
    pub fn submit_keyed_batch<'a>(
        &'a self,
        lines: &'a str,
        keys: BatchKeys<'a>,
    ) -> BoxFuture<'a, Result<Vec<BatchLine>, Error>> {
        Box::pin(self.send_batch(lines, keys))
    }

    async fn send_batch(&self, lines: &str, keys: BatchKeys<'_>) -> Result<Vec<BatchLine>, Error> {
        let BatchKeys { key, of_lines, lifetime } = keys;
        let with_key = |(at, line): (usize, &str)| match of_lines.and_then(|keys| keys.get(at)) {
            Some(own) => keyed(line, own),
            None => keyed(line, &format!("{key}-{}", at + 1)),
        };
        let text: Vec<_> = lines.trim_end().split('\n').enumerate().map(with_key).collect();
        let sent = text.len();
        let request = Request::new(Method::Post, &["v1", "intents", "batch"])
            .query_if("key_lifetime", lifetime);
        let request = request.lines(text.join("\n").into_bytes()).patience(PATIENCE);
        let answer: ApiResponse = self.send_under(&request, Some(key)).await?;
        if !answer.is_success() {
            return Err(Error::Refused(Box::new(Refusal::of(&answer))));
        }
        let not_a_gate = |what| Error::NotAGate { endpoint: answer.endpoint.clone(), what };
        let Value::Array(found) = answer.body else {
            return Err(not_a_gate("the response is not NDJSON".to_owned()));
        };
        if found.len() != sent {
            return Err(not_a_gate(format!("{} lines in response to {sent}", found.len())));
        }
        let lines = found.into_iter().map(BatchLine::of).collect::<Option<_>>();
        lines.ok_or_else(|| not_a_gate("a line without an intent and a known status".to_owned()))
    }
}

/// The line with this key unless it has one, inserted as text so that the rest keeps its bytes.
fn keyed(line: &str, key: &str) -> String {
    let Ok(Value::Object(mut members)) = serde_json::from_str(line) else {
        return line.to_owned();
    };
    if KEY_SPELLINGS.iter().any(|name| members.get(*name).is_some_and(|key| !key.is_null())) {
        return line.to_owned();
    }
    if KEY_SPELLINGS.iter().any(|name| members.remove(*name).is_some()) {
        // It is null: replace it, since duplicate members are invalid.
        members.insert(KEY.to_owned(), key.into());
        return Value::Object(members).to_string();
    }
    let Some((before, rest)) = line.split_once('{') else { return line.to_owned() };
    let comma = if members.is_empty() { "" } else { "," };
    format!("{before}{{\"{KEY}\":{}{comma}{rest}", Value::from(key))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_line_gets_a_key_if_it_has_none_and_stays_as_it_was_otherwise() {
        for (line, rest) in [
            (r#"{"a":1e2,"a":"{"}"#, r#","a":1e2,"a":"{"}"#),
            (r#"  {"a":1}"#, r#","a":1}"#),
            ("{ }\r", " }\r"),
        ] {
            let sent = keyed(line, "k\"");
            let (before, after) = sent.split_once("{\"request_key\":\"").expect("a key");
            assert!(before.trim().is_empty() && after == format!(r#"k\""{rest}"#), "{sent}");
        }
        let null = keyed(r#"{"a":1,"request_key":null}"#, "k");
        assert!(null.matches("request_key").count() == 1 && !null.contains("null"), "{null}");
        for line in [r#"{"request_key":"k"}"#, r#"{"requestKey":"k","a":1}"#, "[1]", "{,}", "", "x"]
        {
            assert_eq!(keyed(line, "x"), line);
        }
    }

    #[test]
    fn a_line_of_an_answer_is_a_decision_or_a_refusal() {
        let cases = [
            (json!({"status": 200, "answer_status": "approved", "intentId": "i"}), Some("allowed")),
            (
                json!({"status": 409, "answer_status": "duplicate_blocked", "intentId": "i"}),
                Some("duplicate"),
            ),
            (json!({"status": 403, "answer_status": "suspended", "error": "agent_inactive"}), None),
            (json!({"status": 409, "error": "x"}), None),
            (json!({"status": 503, "error": "overloaded"}), None),
        ];
        for (line, verdict) in cases {
            let found = BatchLine::of(line.clone()).expect("a line");
            assert_eq!(found.verdict.map(Verdict::name), verdict, "{line}");
            assert_eq!(Some(u64::from(found.status())), line["status"].as_u64());
        }
        for line in [
            json!({"status": 200, "answer_status": "new", "intentId": "i"}),
            json!({"status": 200, "answer_status": "approved"}),
            json!({"answer_status": "approved", "intentId": "i"}),
            json!([]),
        ] {
            assert!(BatchLine::of(line.clone()).is_none(), "{line}");
        }
    }
}
