//! The two cookies of a browser: the sign-in that has begun, and the session.
//!
//! Invariant: a cookie counts only with the header `Gate-Session: cookie`, which no form and no
//! other origin can send, so no cross-site request acts in a person's name.

use axum::http::header::{COOKIE, ORIGIN};
use axum::http::{HeaderMap, HeaderValue};
use service::sign_in::{SessionCookie, for_people};
use service::{App, Problem};
use types::Digest;

/// One of the cookies.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Cookie<'p> {
    /// The sealed state, nonce and PKCE verifier.
    SignIn,
    /// The session that has this proof.
    Session(&'p str),
}

/// Whether the page that sends a request uses HTTPS. A proxy may end TLS, so only the settings of
/// the identity provider or the browser know that.
pub(crate) fn is_https(app: &App, headers: &HeaderMap) -> bool {
    match for_people(app) {
        Some(provider) => provider.settings().is_https(),
        None => headers.get(ORIGIN).is_some_and(|one| one.as_bytes().starts_with(b"https:")),
    }
}

/// The session cookie that belongs to the proof of a request.
pub(crate) fn session_cookie(app: &App, headers: &HeaderMap) -> Option<SessionCookie> {
    let proof = headers.get("gate-session-proof")?.to_str().ok()?;
    let read = |is_https| Cookie::Session(proof).read(is_https, headers);
    let value = match for_people(app) {
        Some(provider) => read(provider.settings().is_https()),
        // A GET has no `Origin`.
        None => read(true).or_else(|| read(false)),
    };
    Some(SessionCookie { value: value?.into(), proof: proof.into() })
}

/// Whether a request asks for its cookies to count.
pub(crate) fn are_wanted(headers: &HeaderMap) -> bool {
    headers.get("gate-session").is_some_and(|value| value == "cookie")
}

impl Cookie<'_> {
    /// Its value in a request, if it counts. Two of one name do not: another host of the domain
    /// may have set one.
    pub(crate) fn read(self, is_https: bool, headers: &HeaderMap) -> Option<&str> {
        if !are_wanted(headers) {
            return None;
        }
        let start = format!("{}=", self.name(is_https));
        // Other cookies of the host need not be ASCII.
        let lists = headers.get_all(COOKIE).iter().map(HeaderValue::as_bytes);
        let pairs = lists.flat_map(|list| list.split(|byte| *byte == b';'));
        let mut values = pairs.filter_map(|pair| pair.trim_ascii().strip_prefix(start.as_bytes()));
        let only = values.next().filter(|_| values.next().is_none())?;
        std::str::from_utf8(only).ok()
    }

    /// The header `Set-Cookie` that keeps a value for this many seconds.
    pub(crate) fn set(
        self,
        is_https: bool,
        value: &str,
        seconds: u64,
    ) -> Result<HeaderValue, Problem> {
        let name = self.name(is_https);
        let mut text =
            format!("{name}={value}; Max-Age={seconds}; Path=/; HttpOnly; SameSite=Strict");
        if is_https {
            text.push_str("; Secure");
        }
        HeaderValue::try_from(text).map_err(|error| Problem::internal().because(&error))
    }

    /// The header `Set-Cookie` that deletes it.
    pub(crate) fn delete(self, is_https: bool) -> Result<HeaderValue, Problem> {
        self.set(is_https, "", 0)
    }

    /// With its prefix a browser lets no plain-text response set it, nor another host. All ports of
    /// a host share their cookies, so each session has a name of its own.
    fn name(self, is_https: bool) -> String {
        let prefix = if is_https { "__Host-" } else { "" };
        match self {
            Self::SignIn => format!("{prefix}gate_sign_in"),
            Self::Session(proof) => {
                format!("{prefix}gate_session_{:.8}", Digest::of(proof.as_bytes()).to_string())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_cookie_counts_alone_under_its_name_and_with_the_header() {
        let cases: [(&str, &[&str], _); 6] = [
            ("cookie", &["a=é; __Host-gate_sign_in=v; b=c"],                Some("v")),
            ("cookie", &["a=b", "__Host-gate_sign_in=v"],                   Some("v")),
            ("",       &["__Host-gate_sign_in=v"],                          None),
            ("cookie", &["gate_sign_in=v"],                                 None),
            ("cookie", &["x__Host-gate_sign_in=v"],                         None),
            ("cookie", &["__Host-gate_sign_in=v", "__Host-gate_sign_in=w"], None),
        ];
        for (wanted, cookies, expected) in cases {
            let mut headers = HeaderMap::new();
            headers.insert("gate-session", wanted.parse().unwrap());
            for list in cookies {
                headers.append(COOKIE, HeaderValue::from_bytes(list.as_bytes()).unwrap());
            }
            assert_eq!(Cookie::SignIn.read(true, &headers), expected, "{cookies:?}");
        }
    }
}
