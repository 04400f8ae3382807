//! Which headers of a client's request reach its service.
//!
//! Invariant: a write loses a header only if [`DROPPED`] or its service's file names it, or if the
//! proxy sets that header itself.

use std::collections::BTreeMap;

use hyper::HeaderMap;
use hyper::header::HeaderName;
use types::glob;

use crate::answer::Refusal;
use crate::service::Service;

/// The code of the refusal of a write with a header that is neither forwarded nor dropped.
pub(crate) const UNLISTED_HEADER: &str = "unlisted_header";
/// The headers that say only how a body is written.
pub(crate) const FORMAT_HEADERS: [&str; 2] = ["accept", "content-type"];
const CONDITION_HEADERS: [&str; 4] =
    ["if-match", "if-modified-since", "if-none-match", "if-unmodified-since"];
/// Headers that carry a client's token, or that only the proxy may set.
pub(crate) const OWN_HEADERS: [&str; 8] = [
    "accept-encoding",
    "authorization",
    "connection",
    "content-length",
    "cookie",
    "host",
    "proxy-authorization",
    "transfer-encoding",
];
/// Patterns for the headers of transport and tracing.
const DROPPED: &str = "accept-encoding accept-language authorization cache-control connection \
    content-encoding content-length expect forwarded host http2-settings keep-alive pragma \
    proxy-authorization proxy-connection sec-fetch-* te transfer-encoding upgrade user-agent via \
    x-forwarded-* b3 baggage kubectl-command kubectl-session newrelic sentry-trace traceparent \
    tracestate uber-trace-id x-amzn-trace-id x-b3-* x-cloud-trace-context x-correlation-id \
    x-datadog-* x-request-id";

impl Service {
    /// The headers that are sent on, apart from the idempotency key.
    pub(crate) fn relayed(&self, headers: &HeaderMap) -> Result<BTreeMap<String, String>, Refusal> {
        let mut relayed = BTreeMap::new();
        for name in self.relayed_names() {
            // A service's own header may be a flag without a value.
            let is_flag = headers.contains_key(name) && lists(&self.forward_headers, name);
            let value = header(headers, name)?.or_else(|| is_flag.then(String::new));
            relayed.extend(value.map(|value| (name.to_owned(), value)));
        }
        Ok(relayed)
    }

    /// The names of the headers that are neither sent on nor known to be harmless.
    pub(crate) fn unlisted<'h>(&self, headers: &'h HeaderMap) -> Vec<&'h str> {
        let is_listed = |name: &str| {
            name == self.idempotency_header
                || self.relayed_names().any(|relayed| relayed == name)
                || self.credentials.contains_key(name)
                || lists(&self.drop_headers, name)
                || DROPPED.split(' ').any(|pattern| glob::matches(pattern, name))
        };
        headers.keys().map(HeaderName::as_str).filter(|name| !is_listed(name)).collect()
    }

    /// Refuses a write with such a header. The lines in the message repeat the present lists,
    /// because they replace those of a service file.
    pub(crate) fn refuse_unlisted(&self, headers: &HeaderMap) -> Result<(), Refusal> {
        let unlisted = self.unlisted(headers);
        if unlisted.is_empty() {
            return Ok(());
        }
        let line = |key: &str, listed: &[String]| {
            let names = listed.iter().map(String::as_str).chain(unlisted.iter().copied());
            format!("`{key}: [{}]`", Vec::from_iter(names).join(", "))
        };
        let forward = match unlisted.iter().find(|name| OWN_HEADERS.contains(name)) {
            Some(own) => format!("The proxy cannot forward {own}."),
            None => {
                format!("To forward them, set {}.", line("forward_headers", &self.forward_headers))
            }
        };
        let message = format!(
            "Nothing was sent: the write has headers that `services.{}` in the proxy's file does \
             not list ({}). {forward} If they do not change what it does, set {}. Then restart \
             the proxy.",
            self.name,
            unlisted.join(", "),
            line("drop_headers", &self.drop_headers)
        );
        Err(Refusal::new(UNLISTED_HEADER, message))
    }

    fn relayed_names(&self) -> impl Iterator<Item = &str> {
        let declared = self.forward_headers.iter().map(String::as_str);
        declared.chain(FORMAT_HEADERS).chain(CONDITION_HEADERS)
    }
}

/// The lines of a header as one value, unless that is empty.
pub(crate) fn header(headers: &HeaderMap, name: &str) -> Result<Option<String>, Refusal> {
    let lines: Result<Vec<&str>, _> =
        headers.get_all(name).iter().map(|line| line.to_str()).collect();
    let lines =
        lines.map_err(|_| Refusal::bad_request(format!("the header {name} is not ASCII")))?;
    Ok(Some(lines.join(", ")).filter(|value| !value.is_empty()))
}

fn lists(names: &[String], name: &str) -> bool {
    names.iter().any(|listed| listed == name)
}
