//! Requests, before they are sent.
//!
//! Invariant: every POST has an `Idempotency-Key` from its creation on, or each of its lines has.

use std::borrow::Cow;
use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;

/// The HTTP method.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// Reads.
    Get,
    /// Creates or decides something.
    Post,
    /// Puts a document.
    Put,
    /// Removes a document.
    Delete,
}

/// The body of a request.
#[derive(Debug, Clone)]
pub(crate) enum Body {
    None,
    Json(Vec<u8>),
    Yaml(Vec<u8>),
    Lines(Vec<u8>),
}

/// One request. Its retries on several endpoints are the same request.
#[derive(Debug, Clone)]
pub struct Request {
    pub(crate) method: Method,
    pub(crate) segments: Vec<String>,
    pub(crate) query: Vec<(String, String)>,
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) body: Body,
    pub(crate) idempotency_key: Option<String>,
    /// Nobody chose the key.
    pub(crate) has_drawn_key: bool,
    pub(crate) patience: Duration,
    pub(crate) anonymous: bool,
}

impl Request {
    /// A request for a path, segment by segment: `["v1", "intents", id]`.
    #[must_use]
    pub fn new(method: Method, segments: &[&str]) -> Self {
        Self {
            method,
            segments: segments.iter().map(|&segment| segment.to_owned()).collect(),
            query: Vec::new(),
            headers: Vec::new(),
            body: Body::None,
            idempotency_key: (method == Method::Post).then(fresh_key),
            has_drawn_key: method == Method::Post,
            patience: Duration::ZERO,
            anonymous: false,
        }
    }

    /// A GET.
    #[must_use]
    pub fn get(segments: &[&str]) -> Self {
        Self::new(Method::Get, segments)
    }

    /// A POST with a JSON body.
    #[must_use]
    pub fn post(segments: &[&str], body: &impl Serialize) -> Self {
        Self::new(Method::Post, segments).json(body)
    }

    /// A PUT with a JSON body.
    #[must_use]
    pub fn put(segments: &[&str], body: &impl Serialize) -> Self {
        Self::new(Method::Put, segments).json(body)
    }

    /// A DELETE.
    #[must_use]
    pub fn delete(segments: &[&str]) -> Self {
        Self::new(Method::Delete, segments)
    }

    /// With a body that is serialized JSON already, for callers that send it many times.
    #[must_use]
    pub fn json_text(mut self, text: String) -> Self {
        self.body = Body::Json(text.into_bytes());
        self
    }

    /// With this JSON body.
    ///
    /// # Panics
    /// If it contains a map whose keys are not strings.
    #[must_use]
    pub fn json(mut self, body: &impl Serialize) -> Self {
        self.body = Body::Json(serde_json::to_vec(body).expect("a request has only string keys"));
        self
    }

    /// With this YAML document as the body.
    #[must_use]
    pub fn yaml(mut self, document: Vec<u8>) -> Self {
        self.body = Body::Yaml(document);
        self
    }

    /// With an NDJSON body. Each line has its own `request_key`, so the request has none.
    #[must_use]
    pub(crate) fn lines(mut self, lines: Vec<u8>) -> Self {
        self.body = Body::Lines(lines);
        self.idempotency_key = None;
        self.has_drawn_key = false;
        self
    }

    /// With one more query parameter.
    #[must_use]
    pub fn query(mut self, name: &str, value: impl Into<String>) -> Self {
        self.query.push((name.to_owned(), value.into()));
        self
    }

    /// With one more query parameter, if there is a value.
    #[must_use]
    pub fn query_if(self, name: &str, value: Option<impl Into<String>>) -> Self {
        match value {
            Some(value) => self.query(name, value),
            None => self,
        }
    }

    /// With the filters of a selection as query parameters.
    #[must_use]
    pub fn selection(self, selection: &api::Selection) -> Self {
        selection.pairs().fold(self, |request, (name, value)| request.query(name, value))
    }

    /// With the run of the intents that it submits.
    #[must_use]
    pub fn run(self, run: &str) -> Self {
        self.header("Gate-Run", utf8_percent_encode(run, NON_ALPHANUMERIC).to_string())
    }

    /// With one more header.
    #[must_use]
    pub fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    /// States the log index that came with the position from which this request continues, so that
    /// the gate refuses a position that a restore has lost.
    #[must_use]
    pub fn seen_index(mut self, index: Option<u64>) -> Self {
        const NAME: &str = "gate-seen-index";
        self.headers.retain(|(name, _)| *name != NAME);
        self.headers.extend(index.map(|index| (NAME, index.to_string())));
        self
    }

    /// With the caller's `Idempotency-Key`, so that a later run of the program is a retry too.
    #[must_use]
    pub fn idempotency_key(mut self, key: impl Into<String>) -> Self {
        self.has_drawn_key = false;
        self.idempotency_key = Some(key.into());
        self
    }

    /// Extends the deadline by this much, for a long poll.
    #[must_use]
    pub fn patience(mut self, patience: Duration) -> Self {
        self.patience = patience;
        self
    }

    /// Without the `Authorization` header, for routes without authentication.
    #[must_use]
    pub fn anonymous(mut self) -> Self {
        self.anonymous = true;
        self
    }

    /// The query, with a client's consistency if this is a read.
    pub(crate) fn query_at(&self, consistency: Option<&str>) -> Cow<'_, [(String, String)]> {
        let mut query = Cow::Borrowed(self.query.as_slice());
        if let Some(level) = consistency.filter(|_| self.method == Method::Get) {
            query.to_mut().push(("consistency".into(), level.into()));
        }
        query
    }
}

/// A random `Idempotency-Key` or request id: 32 hex digits.
///
/// # Panics
/// If the operating system's random source fails: no request is safe to retry then.
#[must_use]
pub fn fresh_key() -> String {
    let mut bytes = [0_u8; 16];
    getrandom::fill(&mut bytes).expect("the operating system's random source works");
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_posts_get_a_key_and_each_its_own() {
        let keys: Vec<_> = (0..100)
            .map(|_| Request::post(&["v1", "intents"], &api::Empty {}).idempotency_key)
            .collect();
        assert!(keys.iter().all(|key| key.as_ref().is_some_and(|key| key.len() == 32)));
        assert_eq!(keys.iter().collect::<std::collections::BTreeSet<_>>().len(), 100);
        for method in [Method::Get, Method::Put, Method::Delete] {
            assert_eq!(Request::new(method, &["x"]).idempotency_key, None, "{method:?}");
        }
    }
}
