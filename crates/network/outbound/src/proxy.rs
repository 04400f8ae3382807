//! HTTP proxies: which hosts are reached through one, and how a tunnel is opened (RFC 9110, 9.3.6).
//!
//! Every request uses a tunnel, also one to an `http` URL. If the proxy forwarded the request
//! instead, its own errors would look like answers of the target.
//! Invariant: the proxy is given an address that the address rule permits, or a name that the
//! operator has listed for it to resolve.

use std::net::IpAddr;
use std::pin::pin;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::Empty;
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderValue, PROXY_AUTHORIZATION};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use ipnet::IpNet;
use types::{glob, limits};
use zeroize::Zeroizing;

use crate::client::innermost;
use crate::connect::Stream;
use crate::source::{self, SecretSource};
use crate::target::Target;

/// An HTTP proxy of the node's configuration.
#[derive(Debug, Clone)]
pub struct Proxy {
    pub(crate) server: Target,
    login: Option<(String, SecretSource)>,
    bypass_names: Vec<String>,
    bypass_networks: Vec<IpNet>,
    remote_names: Vec<String>,
}

/// Why a proxy opened no tunnel.
pub(crate) enum TunnelError {
    /// It answered with this status.
    Refused(StatusCode),
    /// It gave no valid answer.
    Broken(String),
}

impl Proxy {
    /// The proxy at an `http` or `https` URL, for all hosts.
    ///
    /// # Errors
    /// What is wrong with the URL, which is never repeated.
    pub fn new(url: &str) -> Result<Self, String> {
        let example = "such as http://proxy.example:3128";
        if url.contains('@') {
            return Err("the URL names a user; set `user` and `password` instead".into());
        }
        let server = Target::parse(url).map_err(|why| format!("{why}; write a URL {example}"))?;
        if server.path_and_query != "/" {
            return Err(format!("the URL has a path or a query; write a URL {example}"));
        }
        Ok(Self {
            server,
            login: None,
            bypass_names: Vec::new(),
            bypass_networks: Vec::new(),
            remote_names: Vec::new(),
        })
    }

    /// Its host, as the hosts of secrets are compared.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.server.host
    }

    /// Logs in with Basic authentication (RFC 7617). The password is read for each connection.
    ///
    /// # Errors
    /// A user name that cannot be sent.
    pub fn with_login(self, user: &str, password: SecretSource) -> Result<Self, String> {
        if user.is_empty() || user.contains(|letter: char| letter == ':' || letter.is_control()) {
            return Err("a user name cannot be empty or contain `:` or control characters".into());
        }
        Ok(Self { login: Some((user.to_owned(), password)), ..self })
    }

    /// Connects directly to these hosts: patterns of names, addresses and networks.
    ///
    /// # Errors
    /// An entry that is none of them.
    pub fn with_bypass<T: AsRef<str>>(mut self, hosts: &[T]) -> Result<Self, String> {
        for host in hosts.iter().map(AsRef::as_ref) {
            match host.parse::<IpNet>().or_else(|_| host.parse::<IpAddr>().map(IpNet::from)) {
                Ok(network) => self.bypass_networks.push(network),
                Err(_) => self.bypass_names.push(name_pattern(host)?),
            }
        }
        Ok(self)
    }

    /// Lets the proxy resolve the names that match these patterns. The address rule cannot be
    /// applied to them.
    ///
    /// # Errors
    /// An entry that is not a pattern of names.
    pub fn with_remote_dns<T: AsRef<str>>(self, names: &[T]) -> Result<Self, String> {
        let patterns = names.iter().map(|name| name_pattern(name.as_ref()));
        Ok(Self { remote_names: patterns.collect::<Result<_, _>>()?, ..self })
    }

    pub(crate) fn is_bypassed_for(&self, target: &Target) -> bool {
        match target.address {
            Some(address) => self.bypass_networks.iter().any(|network| network.contains(&address)),
            None => any_matches(&self.bypass_names, &target.host),
        }
    }

    /// Whether it gets the target's name. No pattern covers an address or `localhost`, because the
    /// node can check those without DNS.
    pub(crate) fn resolves(&self, target: &Target) -> bool {
        target.known_address().is_none() && any_matches(&self.remote_names, &target.host)
    }

    /// The value of `Proxy-Authorization`, or why the password is unavailable.
    pub(crate) async fn authorization(&self) -> Result<Option<HeaderValue>, String> {
        let Some((user, password)) = &self.login else { return Ok(None) };
        let password = source::read(password).await?;
        let pair = Zeroizing::new([user.as_str(), password.as_str()].join(":"));
        let encoded = Zeroizing::new(STANDARD.encode(pair.as_bytes()));
        let text = Zeroizing::new(["Basic ", encoded.as_str()].concat());
        let mut value = HeaderValue::from_str(&text).expect("base64 is valid in a header");
        value.set_sensitive(true);
        Ok(Some(value))
    }
}

/// Asks the proxy at the other end of `stream` for a tunnel to `authority`, a host with its port.
///
/// The `Tunnel` of hyper-util would discard the status of a refusal, which operators need.
pub(crate) async fn tunnel(
    stream: Box<dyn Stream>,
    authority: &str,
    authorization: Option<&HeaderValue>,
) -> Result<Box<dyn Stream>, TunnelError> {
    let mut request = Request::connect(authority).header(HOST, authority);
    if let Some(value) = authorization {
        request = request.header(PROXY_AUTHORIZATION, value);
    }
    let request = request.body(Empty::<Bytes>::new());
    let request = request.map_err(|error| TunnelError::Broken(error.to_string()))?;
    let broken = |error: hyper::Error| TunnelError::Broken(innermost(&error));
    let (mut sender, connection) = http1::Builder::new()
        .max_buf_size(limits::ANSWER_HEAD_BYTES_MAX)
        .title_case_headers(true)
        .handshake(TokioIo::new(stream))
        .await
        .map_err(broken)?;
    let mut opened = pin!(async move {
        let response = sender.send_request(request).await.map_err(broken)?;
        if !response.status().is_success() {
            return Err(TunnelError::Refused(response.status()));
        }
        hyper::upgrade::on(response).await.map_err(broken)
    });
    let upgraded = tokio::select! {
        biased;
        upgraded = &mut opened => upgraded,
        // The connection ends when it has handed its stream over.
        _ = connection.with_upgrades() => opened.await,
    };
    Ok(Box::new(TokioIo::new(upgraded?)))
}

/// Refuses what could never match, such as the `.example.com` of `NO_PROXY` or a host with a port.
fn name_pattern(text: &str) -> Result<String, String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_*".contains(&byte);
    let is_name = text.split('.').all(|label| !label.is_empty() && label.bytes().all(is_allowed));
    let is_numeric = text.contains(|letter: char| letter.is_ascii_digit())
        && !text.contains(|letter: char| letter.is_ascii_alphabetic());
    if !is_name || is_numeric {
        return Err(format!(
            "`{text}` is not a host name or a pattern; write `api.example.com` or `*.example.com`"
        ));
    }
    Ok(text.to_ascii_lowercase())
}

fn any_matches(patterns: &[String], host: &str) -> bool {
    patterns.iter().any(|pattern| glob::matches(pattern, host.trim_end_matches('.')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn hosts_are_matched_as_the_url_names_them() {
        let proxy = Proxy::new("http://proxy.example:3128").unwrap();
        let proxy = proxy.with_bypass(&["*.Corp.example", "10.1.0.0/16", "fd00::7"]).unwrap();
        let proxy = proxy.with_remote_dns(&["*"]).unwrap();
        let cases = [
            // host, bypasses the proxy, may be resolved by it
            ("crm.corp.example",          true,  true),
            ("CRM.corp.example.",         true,  true),
            ("corp.example",              false, true),
            ("a.corp.example.b.example",  false, true),
            ("10.1.2.3",                  true,  false),
            ("10.2.0.1",                  false, false),
            ("[fd00::7]",                 true,  false),
            ("0x7f.1",                    false, false),
            ("localhost",                 false, false),
            ("api.localhost.",            false, false),
        ];
        for (host, bypasses, resolves) in cases {
            let target = Target::parse(&format!("https://{host}/")).unwrap();
            let found = (proxy.is_bypassed_for(&target), proxy.resolves(&target));
            assert_eq!(found, (bypasses, resolves), "{host}");
        }
        for bad in ["", ".corp.example", "a.example:443", "a,b", "10.1.*", "10.0.0.0/33"] {
            assert!(proxy.clone().with_bypass(&[bad]).is_err(), "{bad}");
        }
    }
}
