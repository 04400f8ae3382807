//! The stored forms of refused actions, and the window that limits how many are recorded.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::codec::encode;
use types::limits::{REFUSED_ACTIONS_MAX, REFUSED_ACTIONS_PER_PRINCIPAL_MAX};
use types::{AgentId, Digest, IntentId, KeyId, LegalHoldId, LogTime, Role};

/// A request that a node has refused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RefusedAction {
    /// The method and the template of the route, such as `POST /v1/intents/{id}/approve`.
    #[n(0)]
    pub route: String,
    /// The HTTP status of the answer.
    #[n(1)]
    pub status: u16,
    /// The error code, or for a 401 what was wrong with the credentials.
    #[n(2)]
    pub cause: String,
    /// Who sent it, if the credentials are or were those of a principal.
    #[n(3)]
    pub caller: Option<RefusedPrincipal>,
    /// The intent that a known caller named, if it exists.
    #[n(4)]
    pub intent: Option<IntentId>,
    /// The legal hold that stopped a redaction.
    #[n(5)]
    pub legal_hold: Option<LegalHoldId>,
}

/// The principal whose request was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct RefusedPrincipal {
    /// Its id.
    #[n(0)]
    pub agent: AgentId,
    /// The API key or the session that it used.
    #[n(1)]
    pub key: KeyId,
    /// Its role at that time.
    #[n(2)]
    pub role: Role,
}

/// Refused actions that count towards one limit, each with its principal and its digest.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct RecentActions {
    /// When the window began.
    #[n(0)]
    pub(crate) since: LogTime,
    #[n(1)]
    seen: Vec<(Option<AgentId>, Digest)>,
}

impl RefusedAction {
    /// Equal refusals have the same digest.
    #[must_use]
    pub fn digest(&self) -> Digest {
        Digest::of(&encode(self))
    }

    pub(crate) fn agent(&self) -> Option<AgentId> {
        self.caller.map(|caller| caller.agent)
    }
}

impl RecentActions {
    /// Begins a new window if the current one, which has this length, has ended.
    pub fn renew(&mut self, now: LogTime, window_ms: u64) {
        if self.seen.is_empty() || now >= self.since.plus_ms(window_ms) {
            *self = Self { since: now, seen: Vec::new() };
        }
    }

    /// Counts an action. Returns false, and changes nothing, for a repeat or above a limit.
    pub fn admit(&mut self, action: &RefusedAction) -> bool {
        let entry = (action.agent(), action.digest());
        let is_admitted = !self.is_full_for(action.agent()) && !self.seen.contains(&entry);
        if is_admitted {
            self.seen.push(entry);
        }
        is_admitted
    }

    pub(crate) fn is_full_for(&self, agent: Option<AgentId>) -> bool {
        let own = self.seen.iter().filter(|(other, _)| agent.is_some() && *other == agent).count();
        self.seen.len() >= REFUSED_ACTIONS_MAX || own >= REFUSED_ACTIONS_PER_PRINCIPAL_MAX
    }
}
