//! Builds the HTTP request for a call.
//!
//! Invariant: a value from a caller is one path segment or one query value, whatever characters it
//! has.

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{HeaderName, HeaderValue};
use hyper::{HeaderMap, Method, Request};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use proto::gate::{Freshness, LeafFilter, ReadConsistency};
use serde::Serialize;
use tls::{ClientName, Peer};
use tonic::Status;
use tonic::body::Body;

use crate::refusal::unreadable;

/// Characters that are percent-encoded in a path or a query. Ids stay unchanged, since the path is
/// part of what an `Idempotency-Key` is bound to.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'-');
/// Metadata that is forwarded as headers.
const FORWARDED: [&str; 6] = [
    "authorization",
    "gate-seen-index",
    "idempotency-key",
    "x-request-id",
    "traceparent",
    "x-forwarded-for",
];

/// See [`note_client`].
const CLIENT: &str = "gate-client-certificate";
const ADDRESS: &str = "gate-client-address";

/// A request before it is sent.
pub(crate) struct Question {
    method: Method,
    /// Path and query.
    target: String,
    body: Vec<u8>,
}

impl Question {
    /// A GET.
    pub(crate) fn get(path: &[&str]) -> Self {
        let mut target = String::new();
        for part in path {
            target.push('/');
            target.extend(utf8_percent_encode(part, ENCODED));
        }
        Self { method: Method::GET, target, body: Vec::new() }
    }

    /// A POST with a JSON body.
    pub(crate) fn post(path: &[&str], body: &impl Serialize) -> Self {
        // Bodies have string keys only and cannot fail otherwise.
        let body = serde_json::to_vec(body).unwrap_or_default();
        Self { method: Method::POST, body, ..Self::get(path) }
    }

    /// Adds a query parameter unless it is empty.
    pub(crate) fn with(mut self, name: &str, value: &str) -> Self {
        if !value.is_empty() {
            self.target.push(if self.target.contains('?') { '&' } else { '?' });
            self.target.push_str(name);
            self.target.push('=');
            self.target.extend(utf8_percent_encode(value, ENCODED));
        }
        self
    }

    /// Adds a numeric query parameter, if there is one.
    pub(crate) fn with_number(self, name: &str, number: Option<u64>) -> Self {
        self.with(name, &number.map(|number| number.to_string()).unwrap_or_default())
    }

    /// Adds the read consistency.
    pub(crate) fn with_freshness(self, freshness: Option<Freshness>) -> Self {
        let Some(Freshness { consistency, min_index }) = freshness else { return self };
        let consistency = match ReadConsistency::try_from(consistency) {
            Ok(ReadConsistency::Unspecified) => String::new(),
            Ok(ReadConsistency::Linearizable) => "linearizable".to_owned(),
            Ok(ReadConsistency::Lease) => "lease".to_owned(),
            Ok(ReadConsistency::Stale) => "stale".to_owned(),
            // The HTTP API refuses it and lists the valid values.
            Err(_) => consistency.to_string(),
        };
        self.with("consistency", &consistency).with_number("min_index", Some(min_index))
    }

    /// Adds a filter of audit leaves.
    pub(crate) fn about(self, filter: Option<LeafFilter>) -> Self {
        let filter = filter.unwrap_or_default();
        self.with("agent", &filter.agent)
            .with("resource", &filter.resource)
            .with("run", &filter.run)
            .with("subject", &filter.subject)
            .with("record", &filter.record)
            .with("outcome", &filter.outcome)
            .with("search", &filter.search)
            .with("approver", &filter.approver)
            .with("gate", &filter.gate)
            .with("phase", &filter.phase)
            .with("kind", &filter.kind)
            .with("actor", &filter.actor)
            .with("intent", &filter.intent)
            .with_number("min_records", filter.min_records)
            .with("key_id", &filter.key_id)
            .with("address", &filter.address)
            .with_number("node", filter.node)
    }

    /// The request, with the caller's headers.
    ///
    /// # Errors
    /// If the URI is too long.
    pub(crate) fn request(self, caller: &HeaderMap) -> Result<Request<Body>, Status> {
        let body = Body::new(Full::new(Bytes::from(self.body)));
        let request = Request::builder().method(self.method).uri(self.target).body(body);
        let mut request = request.map_err(|error| unreadable(error.to_string()))?;
        forward(caller, &mut request);
        Ok(request)
    }
}

/// Puts the connection's address and the name in its client certificate into the metadata of a
/// call, which is all that services pass on, in place of whatever the caller wrote there.
pub(crate) fn note_client(call: &mut Request<Body>) {
    let Peer { address, name } = call.extensions().get().cloned().unwrap_or_default();
    let name = name.and_then(|ClientName(name)| HeaderValue::from_str(&name).ok());
    let address = address.and_then(|address| HeaderValue::try_from(address.to_string()).ok());
    for (header, value) in [(CLIENT, name), (ADDRESS, address)] {
        match value {
            Some(value) => call.headers_mut().insert(header, value),
            None => call.headers_mut().remove(header),
        };
    }
}

/// Gives a request to the HTTP API the headers and the client of a call.
pub(crate) fn forward(caller: &HeaderMap, request: &mut Request<Body>) {
    *request.headers_mut() = picked(caller, &FORWARDED);
    let noted = |header: &str| caller.get(header)?.to_str().ok();
    request.extensions_mut().insert(Peer {
        address: noted(ADDRESS).and_then(|address| address.parse().ok()),
        name: noted(CLIENT).map(|name| ClientName(name.into())),
    });
}

/// All values of the headers with these names.
pub(crate) fn picked(headers: &HeaderMap, names: &[&'static str]) -> HeaderMap {
    let mut found = HeaderMap::new();
    for &name in names {
        for value in headers.get_all(name) {
            found.append(HeaderName::from_static(name), value.clone());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_caller_writes_stays_in_its_place() {
        let cases = [
            ("int_2c2846cac3071a90", "/v1/intents/int_2c2846cac3071a90?until=a"),
            ("a/../b?c=d#e", "/v1/intents/a%2F%2E%2E%2Fb%3Fc%3Dd%23e?until=a"),
            ("ä +%", "/v1/intents/%C3%A4%20%2B%25?until=a"),
        ];
        for (id, expected) in cases {
            let question =
                Question::get(&["v1", "intents", id]).with("until", "a").with("wait", "");
            let request = question.request(&HeaderMap::new()).expect("a request");
            assert_eq!(request.uri().to_string(), expected, "{id}");
        }
        let question = Question::get(&["a"]).with("b", "c&d=e").with_number("f", Some(0));
        assert_eq!(question.target, "/a?b=c%26d%3De&f=0");
    }
}
