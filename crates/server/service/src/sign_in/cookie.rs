//! What a browser presents for a session.
//!
//! A browser sends a cookie to every port of its host, where an agent may listen. Invariant: a
//! cookie counts only with its proof, which the page keeps where no other origin can read it.

use types::Digest;

use crate::response::problem::Problem;
use crate::sign_in::key_sessions;
use crate::sign_in::sessions::{cookie_hash, session_ended};
use crate::state::App;

/// The cookie of a session, with its proof.
#[derive(Clone)]
pub struct SessionCookie {
    /// The value of the cookie.
    pub value: String,
    /// The value of the header `Gate-Session-Proof`.
    pub proof: String,
}

impl SessionCookie {
    /// The hash under which the ledger has the session, or the API key that it stands for.
    pub(crate) fn hash(&self, app: &App) -> Result<Digest, Problem> {
        if self.is_of_key() {
            return key_sessions::key_hash(app, self);
        }
        let provider = app.outside.issuers.provider.as_ref().ok_or_else(session_ended)?;
        Ok(cookie_hash(provider, self))
    }

    pub(super) fn is_of_key(&self) -> bool {
        self.value.starts_with(key_sessions::PREFIX)
    }
}
