//! The open calls of a server, as far as this proxy knows them: their order, and which are equal.
//!
//! An entry may be out of date, so whoever acts on one reads its intent again.
//! Invariant: calls are ordered by the audit log, on which all proxies agree.

use std::collections::HashMap;

use serde_json::Value;

use super::caller::{ClientId, RequestKey};
use super::identity::{Relation, Source};
use crate::limits::{CALL_CLIENTS_MAX, CALL_REQUESTS_MAX, WATCHED_MAX};
use crate::upstream::Roots;
use crate::users::UserId;
use calls::{Fingerprint, Intent, Phase};

/// By intent.
#[derive(Default)]
pub(super) struct Backlog(HashMap<String, Call>);

struct Call {
    relation: Relation,
    origin: Value,
    roots: Roots,
    user: Option<UserId>,
    fingerprint: Fingerprint,
    phase: Phase,
    position: u64,
    /// Whether it had to wait. Later calls do not wait for one that policy allowed at once.
    is_queued: bool,
    /// Whether it was submitted here. Otherwise its first client is unknown.
    is_local: bool,
    /// Whether it was open when this proxy started, so that any client may have made it.
    is_inherited: bool,
    clients: Vec<ClientId>,
    /// The requests that have made it. The call is withdrawn when all are cancelled.
    requests: Vec<RequestKey>,
    /// Whether it was also made by a request that can no longer be cancelled.
    has_other_request: bool,
    /// Those of its clients that have made another call since they last made this one.
    overtaken_for: Vec<ClientId>,
}

impl Backlog {
    pub(super) fn contains(&self, id: &str) -> bool {
        self.0.contains_key(id)
    }

    /// Adds an open call of this or a similar proxy.
    pub(super) fn insert(&mut self, intent: &Intent, relation: Relation, fingerprint: Fingerprint) {
        if self.0.len() < WATCHED_MAX && relation != Relation::Other {
            self.0.entry(intent.id.clone()).or_insert(Call {
                relation,
                origin: intent.origin.clone(),
                roots: Source::from_metadata(&intent.origin).map(|it| it.roots).unwrap_or_default(),
                user: intent.user.clone(),
                fingerprint,
                phase: intent.phase,
                position: intent.position,
                is_queued: false,
                is_local: false,
                is_inherited: false,
                clients: Vec::new(),
                requests: Vec::new(),
                has_other_request: false,
                overtaken_for: Vec::new(),
            });
        }
        self.refresh(intent);
    }

    /// Notes what a read has shown of a call, and returns whether a repeat has moved it.
    pub(super) fn refresh(&mut self, intent: &Intent) -> bool {
        self.set_phase(&intent.id, Some(intent.phase));
        let Some(call) = self.0.get_mut(&intent.id) else { return false };
        call.is_queued |= intent.is_reviewed;
        let has_moved = intent.position > call.position;
        call.position = call.position.max(intent.position);
        has_moved
    }

    pub(super) fn set_phase(&mut self, id: &str, phase: Option<Phase>) {
        match (phase.filter(|phase| phase.is_open()), self.0.get_mut(id)) {
            (Some(phase), Some(call)) => {
                call.phase = phase;
                call.is_queued |= phase == Phase::Held;
            }
            _ => drop(self.0.remove(id)),
        }
    }

    /// Has the later calls of its client wait for a call that is allowed but cannot start.
    pub(super) fn queue(&mut self, id: &str) {
        if let Some(call) = self.0.get_mut(id) {
            call.is_queued = true;
        }
    }

    /// Notes that a client has made a call. A repeat moves it behind all others, so that "on, off,
    /// on" ends as "on" although each call runs only once.
    pub(super) fn made(&mut self, intent: &Intent, client: ClientId, request: Option<RequestKey>) {
        let last = self.0.values().map(|call| call.position).max().unwrap_or_default();
        for call in self.0.values_mut() {
            if call.clients.contains(&client) && !call.overtaken_for.contains(&client) {
                call.overtaken_for.push(client);
            }
        }
        let Some(call) = self.0.get_mut(&intent.id) else { return };
        call.overtaken_for.retain(|other| *other != client);
        if !intent.is_new && call.position < last {
            call.position = last + 1;
        }
        call.is_local |= intent.is_new;
        match request.filter(|_| call.requests.len() < CALL_REQUESTS_MAX) {
            Some(request) => call.requests.push(request),
            None => call.has_other_request = true,
        }
        if !call.clients.contains(&client) && call.clients.len() < CALL_CLIENTS_MAX {
            call.clients.push(client);
        }
    }

    /// Whether the client has made this call, and another one after it.
    pub(super) fn is_overtaken(&self, id: &str, client: ClientId) -> bool {
        self.0.get(id).is_some_and(|call| call.overtaken_for.contains(&client))
    }

    /// Notes that a request is cancelled, and returns its call if no other request wants it.
    pub(super) fn cancel_request(&mut self, request: &RequestKey) -> Option<String> {
        let (id, call) = self.take_request(request)?;
        (call.is_local && call.requests.is_empty() && !call.has_other_request).then(|| id.clone())
    }

    /// Notes that a client uses the id of a request again, and so cannot cancel that request.
    pub(super) fn forget_request(&mut self, request: &RequestKey) {
        if let Some((_, call)) = self.take_request(request) {
            call.has_other_request = true;
        }
    }

    fn take_request(&mut self, request: &RequestKey) -> Option<(&String, &mut Call)> {
        let (id, call) = self.0.iter_mut().find(|(_, call)| call.requests.contains(request))?;
        call.requests.retain(|other| other != request);
        Some((id, call))
    }

    /// Notes that the calls known so far were made before this proxy started.
    pub(super) fn inherit(&mut self) {
        self.0.values_mut().for_each(|call| call.is_inherited = true);
    }

    pub(super) fn has_client(&self, id: &str, client: ClientId) -> bool {
        self.0.get(id).is_some_and(|call| call.clients.contains(&client))
    }

    /// Judges anew which calls are this proxy's, after it has learned of an earlier API key.
    pub(super) fn relate(&mut self, relation: impl Fn(&Value) -> Relation) {
        self.0.values_mut().for_each(|call| call.relation = relation(&call.origin));
    }

    /// The equal calls with their metadata, with this proxy's own first.
    pub(super) fn equal(&self, fingerprint: Fingerprint) -> Vec<(String, Value)> {
        let mut equal: Vec<_> =
            self.0.iter().filter(|it| it.1.fingerprint == fingerprint).collect();
        equal.sort_by_key(|(_, call)| (!call.relation.is_own(), call.position));
        equal.into_iter().map(|(id, call)| (id.clone(), call.origin.clone())).collect()
    }

    /// The last call that has to end before this one starts.
    pub(super) fn predecessor(&self, id: &str) -> Option<String> {
        self.earlier(id).max_by_key(|(id, call)| (call.position, *id)).map(|(id, _)| id.clone())
    }

    /// The first call that has to be decided before this one starts.
    pub(super) fn held_before(&self, id: &str) -> Option<String> {
        let held = self.earlier(id).filter(|(_, call)| call.phase == Phase::Held);
        held.min_by_key(|(id, call)| (call.position, *id)).map(|(id, _)| id.clone())
    }

    /// The earlier calls of the same client; if that is unknown, those that may be its calls.
    fn earlier(&self, id: &str) -> impl Iterator<Item = (&String, &Call)> {
        let later = self.0.get_key_value(id);
        self.0.iter().filter(move |(id, call)| {
            let Some((later_id, later)) = later else { return false };
            let shares_client = call.clients.iter().any(|client| later.clients.contains(client));
            let may_share_client = !later.is_local || call.is_inherited;
            (shares_client || (may_share_client && call.relation == later.relation))
                && call.user == later.user
                && call.roots == later.roots
                && call.is_queued
                && call.phase.is_pending()
                && *id != later_id
                // A call that is running stays ahead, even if a repeat has moved it.
                && (call.phase == Phase::Claimed
                    || (call.position, *id) < (later.position, later_id))
        })
    }
}
