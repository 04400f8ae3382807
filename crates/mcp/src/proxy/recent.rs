//! The newest calls of this proxy's clients, including those that have ended.

use std::collections::VecDeque;

use calls::Intent;

use super::caller::ClientId;
use crate::limits::WATCHED_MAX;

/// Oldest first.
#[derive(Default)]
pub(super) struct Recent(VecDeque<Call>);

struct Call {
    client: ClientId,
    intent: String,
    has_joined: bool,
}

impl Recent {
    pub(super) fn insert(&mut self, client: ClientId, intent: &Intent) {
        if self.0.len() >= WATCHED_MAX {
            self.0.pop_front();
        }
        self.0.push_back(Call { client, intent: intent.id.clone(), has_joined: !intent.is_new });
    }

    /// Whether the client has made no other call since this one.
    pub(super) fn is_latest(&self, client: ClientId, intent: &str) -> bool {
        self.0.iter().rfind(|call| call.client == client).is_none_or(|call| call.intent == intent)
    }

    /// Whether the client has got this intent for a call that did not create it.
    pub(super) fn has_joined(&self, client: ClientId, intent: &str) -> bool {
        self.0.iter().any(|call| call.has_joined && call.client == client && call.intent == intent)
    }
}
