//! Finds the caller's address behind the proxies that the configuration names.
//!
//! Invariant: an entry of `X-Forwarded-For` counts only if a trusted proxy has written it. Each
//! proxy appends its own peer, so the header is read from the right.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use http::{HeaderMap, HeaderName};
use ipnet::IpNet;

const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// The networks whose `X-Forwarded-For` is believed.
#[derive(Debug, Clone, Default)]
pub struct TrustedProxies(Arc<[IpNet]>);

impl TrustedProxies {
    /// Parses addresses and networks.
    ///
    /// # Errors
    /// The first text that is neither.
    pub fn new(texts: &[String]) -> Result<Self, &str> {
        let mut networks = Vec::new();
        for text in texts {
            let address = || text.parse::<IpAddr>().map(|address| address.to_canonical().into());
            networks.push(text.parse::<IpNet>().or_else(|_| address()).map_err(|_| text.as_str())?);
        }
        Ok(Self(networks.into()))
    }

    /// The nearest address that is no trusted proxy. If a proxy names none, it is the caller.
    pub(crate) fn caller(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        let mut caller = peer.to_canonical();
        if !self.contains(caller) {
            return caller;
        }
        let lines = headers.get_all(FORWARDED_FOR).iter().rev();
        // The caller writes the left part, which therefore need not be text.
        let entries = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        for address in entries.map_while(parse_entry) {
            caller = address.to_canonical();
            if !self.contains(caller) {
                break;
            }
        }
        caller
    }

    fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(&address))
    }
}

/// Some proxies add the port, or put an IPv6 address in brackets.
fn parse_entry(entry: &[u8]) -> Option<IpAddr> {
    let text = str::from_utf8(entry).ok()?.trim();
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    bare.parse().or_else(|_| text.parse::<SocketAddr>().map(|socket| socket.ip())).ok()
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn only_trusted_proxies_name_the_caller() {
        let proxies = TrustedProxies::new(&["10.0.0.0/8".into(), "fd00::1".into()]).unwrap();
        let cases: [(&str, &[&[u8]], &str); 13] = [
            // peer, lines of the header, caller
            ("192.0.2.1",       &[b"192.0.2.7"],                        "192.0.2.1"),
            ("192.0.2.1",       &[b"192.0.2.7, 10.0.0.2"],              "192.0.2.1"),
            ("10.0.0.1",        &[],                                    "10.0.0.1"),
            ("::ffff:10.0.0.1", &[b"::ffff:192.0.2.7"],                 "192.0.2.7"),
            ("fd00::1",         &[b"192.0.2.6, 192.0.2.7 ,10.0.0.2"],   "192.0.2.7"),
            ("10.0.0.1",        &[b"192.0.2.6", b"192.0.2.7"],          "192.0.2.7"),
            ("10.0.0.1",        &[b"10.0.0.3", b"10.0.0.2"],            "10.0.0.3"),
            ("10.0.0.1",        &[b"\xff, 192.0.2.7"],                  "192.0.2.7"),
            ("10.0.0.1",        &[b"192.0.2.7, unknown, 10.0.0.2"],     "10.0.0.2"),
            ("10.0.0.1",        &[b"192.0.2.7,"],                       "10.0.0.1"),
            ("10.0.0.1",        &[b"192.0.2.7:4711"],                   "192.0.2.7"),
            ("10.0.0.1",        &[b"[2001:db8::7]:4711"],               "2001:db8::7"),
            ("10.0.0.1",        &[b"[2001:db8::7]"],                    "2001:db8::7"),
        ];
        for (peer, lines, expected) in cases {
            let line = |line: &&[u8]| (FORWARDED_FOR, HeaderValue::from_bytes(line).unwrap());
            let headers: HeaderMap = lines.iter().map(line).collect();
            let caller = proxies.caller(peer.parse().unwrap(), &headers);
            assert_eq!(caller.to_string(), expected, "{peer}, {headers:?}");
        }
    }
}
