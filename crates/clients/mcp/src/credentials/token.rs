//! An access token for the server, and the cache that renews it before it expires.

use std::time::{Duration, SystemTime};

use hyper::header::HeaderValue;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use crate::limits::TOKEN_MARGIN;

/// Times are in Unix seconds. A token without them is used until the server refuses it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Token {
    secret: String,
    renew_at: Option<u64>,
    expires_at: Option<u64>,
}

/// Concurrent requests share one renewal.
#[derive(Default)]
pub(super) struct TokenCache(Mutex<Option<Token>>);

impl Token {
    pub(super) fn new(secret: String, lifetime: Option<Duration>) -> Self {
        let after = |time: Duration| now().saturating_add(time.as_secs());
        let renew_at = lifetime.map(|lifetime| after(lifetime - TOKEN_MARGIN.min(lifetime / 2)));
        Self { secret, renew_at, expires_at: lifetime.map(after) }
    }

    /// The value of `Authorization`.
    pub(crate) fn header(&self) -> Result<HeaderValue, String> {
        let mut value = HeaderValue::try_from(format!("Bearer {}", self.secret))
            .map_err(|_| "the proxy's access token has invalid characters")?;
        value.set_sensitive(true);
        Ok(value)
    }

    /// Whether it needs no renewal yet.
    pub(super) fn is_fresh(&self, refused: Option<&Self>) -> bool {
        self.is_usable(refused) && self.renew_at.is_none_or(|at| now() < at)
    }

    /// Whether it can still be sent if its renewal fails.
    pub(super) fn is_usable(&self, refused: Option<&Self>) -> bool {
        refused != Some(self) && self.expires_at.is_none_or(|at| now() < at)
    }
}

impl TokenCache {
    pub(super) async fn get(
        &self,
        refused: Option<&Token>,
        renewal: impl Future<Output = Result<Token, String>>,
    ) -> Result<Token, String> {
        let mut cached = self.0.lock().await;
        cached.take_if(|token| !token.is_usable(refused));
        if let Some(token) = cached.clone().filter(|token| token.is_fresh(refused)) {
            return Ok(token);
        }
        match renewal.await {
            Ok(token) => Ok(cached.insert(token).clone()),
            Err(why) => cached.clone().filter(|token| token.is_usable(refused)).ok_or(why),
        }
    }
}

fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}
