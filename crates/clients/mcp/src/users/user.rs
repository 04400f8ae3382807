//! A verified user, for whom a request is made.
//!
//! Invariant: a client's token stays in memory, and its debug form does not show it.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

pub(crate) use calls::UserId;

#[derive(Debug, Clone)]
pub(crate) struct User {
    pub(crate) id: UserId,
    /// The token of the request. A user who is known only from an intent has none.
    pub(crate) token: Option<ClientToken>,
}

/// An access token that a client has presented, and the proxy has verified.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct ClientToken {
    secret: Arc<str>,
    pub(crate) expires_at: SystemTime,
}

impl ClientToken {
    pub(crate) fn new(secret: &str, expires_at: SystemTime) -> Self {
        Self { secret: secret.into(), expires_at }
    }

    /// The token itself, which only its issuer may be sent.
    pub(crate) fn expose(&self) -> &str {
        &self.secret
    }

    /// Zero once it has expired.
    pub(crate) fn time_left(&self) -> Duration {
        self.expires_at.duration_since(SystemTime::now()).unwrap_or_default()
    }
}

impl fmt::Debug for ClientToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[secret]")
    }
}
