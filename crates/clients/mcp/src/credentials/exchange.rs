//! The tokens that users have presented, each with the token for which it was exchanged.
//!
//! They are kept in memory only. Invariant: the proxy acts for a user only while it has an
//! unexpired token of that user.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::endpoint::TokenEndpoint;
use super::token::{Token, TokenCache};
use crate::limits::{START_MARGIN, USER_TOKENS_MAX, USERS_MAX};
use crate::users::{ClientToken, User, UserId};

/// Each user's tokens are in the order in which they expire.
#[derive(Default)]
pub(super) struct Exchange(Mutex<HashMap<UserId, Vec<Arc<Subject>>>>);

struct Subject {
    presented: ClientToken,
    exchanged: TokenCache,
}

impl Exchange {
    pub(super) fn note(&self, user: &User) {
        self.own_subject(user);
    }

    pub(super) fn can_act_for(&self, user: &UserId) -> bool {
        self.newest(user).is_some_and(|subject| subject.presented.time_left() > START_MARGIN)
    }

    /// Exchanges the request's own token, or after its expiry the user's newest one.
    pub(super) async fn token(
        &self,
        endpoint: &TokenEndpoint,
        user: Option<&User>,
        refused: Option<&Token>,
    ) -> Result<Token, String> {
        let user = user.ok_or("token exchange needs a user who has signed in")?;
        let subject = self.own_subject(user).or_else(|| self.newest(&user.id));
        let subject = subject.ok_or("the user's token has expired; repeat the request")?;
        subject.exchanged.get(refused, endpoint.exchange(subject.presented.expose())).await
    }

    fn newest(&self, user: &UserId) -> Option<Arc<Subject>> {
        self.0.lock().get(user)?.last().filter(|subject| subject.is_valid()).cloned()
    }

    /// The entry of the request's token, which is added if it is missing.
    fn own_subject(&self, user: &User) -> Option<Arc<Subject>> {
        let presented = user.token.clone().filter(|token| !token.time_left().is_zero())?;
        let mut users = self.0.lock();
        let mut known = users.get(&user.id).into_iter().flatten();
        if let Some(known) = known.find(|known| known.presented == presented) {
            return Some(known.clone());
        }
        users.retain(|_, subjects| subjects.last().is_some_and(|newest| newest.is_valid()));
        let subject = Arc::new(Subject { presented, exchanged: TokenCache::default() });
        // Beyond the limit, each request exchanges its token itself.
        if users.len() < USERS_MAX || users.contains_key(&user.id) {
            let subjects = users.entry(user.id.clone()).or_default();
            subjects.push(subject.clone());
            subjects.sort_by_key(|subject| subject.presented.expires_at);
            subjects.drain(..subjects.len().saturating_sub(USER_TOKENS_MAX));
        }
        Some(subject)
    }
}

impl Subject {
    fn is_valid(&self) -> bool {
        !self.presented.time_left().is_zero()
    }
}
