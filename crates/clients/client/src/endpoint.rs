//! Endpoints: base URLs of nodes.
//!
//! Invariant: a parsed endpoint is a supported scheme, a host and an optional port, nothing more.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use reqwest::Url;

/// The base URL of one node.
#[derive(Clone, PartialEq, Eq)]
pub struct Endpoint(Url);

/// Why a text is not a valid endpoint.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EndpointError {
    /// Not a URL.
    #[error("`{0}` is not a valid URL; write it like http://127.0.0.1:4000")]
    NoAddress(String),
    /// A scheme that this build does not support.
    #[error("`{address}`: use http or https, not {scheme}")]
    Scheme {
        /// As written.
        address: String,
        /// The part before the colon.
        scheme: String,
    },
    /// Credentials before the host. They are not shown.
    #[error("an endpoint must not contain credentials; use the API key")]
    Credentials,
    /// A path, query or fragment after host and port.
    #[error("`{0}` must end after host and port")]
    NotBare(String),
    /// An empty list.
    #[error("no endpoint is configured; write one like http://127.0.0.1:4000")]
    Empty,
}

impl Endpoint {
    /// Reads a list like `http://a:4000,http://b:4000`.
    ///
    /// # Errors
    /// The first invalid endpoint; an empty list.
    pub fn list(text: &str) -> Result<Vec<Self>, EndpointError> {
        let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
        let list = parts.map(str::parse).collect::<Result<Vec<Self>, _>>()?;
        if list.is_empty() { Err(EndpointError::Empty) } else { Ok(list) }
    }

    /// Whether it is a loopback address or `localhost`.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        let host = self.0.host_str().unwrap_or_default();
        let address = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        match address.map(|address| address.to_canonical()) {
            Ok(address) => address.is_loopback(),
            Err(_) => host == "localhost",
        }
    }

    /// Whether it speaks TLS.
    pub(crate) fn is_https(&self) -> bool {
        self.0.scheme() == "https"
    }

    /// The URL of a path below this endpoint. Each segment is percent-encoded.
    pub(crate) fn url(&self, segments: &[String], query: &[(String, String)]) -> Url {
        let mut url = self.0.clone();
        url.path_segments_mut()
            .expect("an endpoint with a host can have a path")
            .clear()
            .extend(segments);
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(query);
        }
        url
    }
}

impl FromStr for Endpoint {
    type Err = EndpointError;

    fn from_str(text: &str) -> Result<Self, EndpointError> {
        let url = Url::parse(text).map_err(|_| EndpointError::NoAddress(text.to_owned()))?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err(EndpointError::Credentials);
        }
        if !matches!(url.scheme(), "http" | "https") {
            // `localhost:4000` seems to have the scheme `localhost`.
            if !text.contains("://") {
                return Err(EndpointError::NoAddress(text.to_owned()));
            }
            let scheme = url.scheme().to_owned();
            return Err(EndpointError::Scheme { address: text.to_owned(), scheme });
        }
        if url.host_str().is_none_or(str::is_empty) {
            return Err(EndpointError::NoAddress(text.to_owned()));
        }
        if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
            return Err(EndpointError::NotBare(text.to_owned()));
        }
        Ok(Self(url))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.as_str().trim_end_matches('/'))
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_read_and_faults_named() {
        let no_address = "is not a valid URL; write it like http://127.0.0.1:4000";
        let cases = [
            ("http://127.0.0.1:4000", "[http://127.0.0.1:4000]"),
            ("http://a:1, http://b:2/,", "[http://a:1, http://b:2]"),
            ("http://[::1]:4000", "[http://[::1]:4000]"),
            ("", "no endpoint is configured; write one like http://127.0.0.1:4000"),
            ("localhost:4000", &format!("`localhost:4000` {no_address}")),
            ("127.0.0.1:4000", &format!("`127.0.0.1:4000` {no_address}")),
            ("https://a:1", "[https://a:1]"),
            ("ftp://a:1", "`ftp://a:1`: use http or https, not ftp"),
            ("http://a:1/v1", "`http://a:1/v1` must end after host and port"),
            ("http://user:word@a:1", "an endpoint must not contain credentials; use the API key"),
        ];
        for (text, expected) in cases {
            let shown = match Endpoint::list(text) {
                Ok(list) => format!("{list:?}"),
                Err(error) => error.to_string(),
            };
            assert_eq!(shown, expected, "{text}");
        }
    }

    #[test]
    fn this_machine_is_told_from_others() {
        let cases = [
            ("http://127.0.0.1:4000", true),
            ("http://127.9.9.9", true),
            ("http://[::1]:4000", true),
            ("http://[::ffff:127.0.0.1]:1", true),
            ("http://LOCALHOST:1", true),
            ("http://10.0.0.1:4000", false),
            ("http://[::]:1", false),
            ("http://localhost.example:1", false),
            ("http://127.0.0.1.example", false),
        ];
        for (text, expected) in cases {
            let endpoint: Endpoint = text.parse().expect("an address");
            assert_eq!(endpoint.is_loopback(), expected, "{text}");
        }
    }

    #[test]
    fn segments_are_escaped() {
        let endpoint: Endpoint = "http://a:1".parse().expect("an address");
        let segments = ["v1", "policies", "a/b ?#", "..x"].map(String::from);
        let query = [("wait".to_owned(), "30s&x=1".to_owned())];
        let url = endpoint.url(&segments, &query);
        assert_eq!(url.as_str(), "http://a:1/v1/policies/a%2Fb%20%3F%23/..x?wait=30s%26x%3D1");
        assert_eq!(endpoint.url(&segments[..1], &[]).as_str(), "http://a:1/v1");
    }
}
