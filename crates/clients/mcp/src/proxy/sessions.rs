//! What the clients with a handshake have said about themselves: their names and their roots.
//!
//! Invariant: while a gated call runs, its session's server is told no other roots than the call's.

use std::collections::HashMap;

use calls::Intent;
use calls::json::Object;
use hyper::HeaderMap;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::identity::{Source, UNKNOWN_CLIENT};
use super::notes::now_ms;
use crate::limits::WATCHED_MAX;
use crate::upstream::{Peer, Roots};
use crate::wire::headers::{self, SESSION};

pub(super) struct Sessions {
    is_on_stdio: bool,
    started_at_ms: u64,
    /// By id, which is empty on standard input, because there the session may be renewed.
    all: Mutex<HashMap<String, Session>>,
    /// Says that a client has told its roots.
    pub(super) told: watch::Sender<()>,
}

struct Session {
    name: String,
    connected_at_ms: u64,
    /// `None` until the client has told them, and again once it has announced a change.
    roots: Option<Roots>,
    /// Those that the server was last told.
    at_server: Roots,
    /// The roots of the gated calls that are running.
    pinned: Vec<Roots>,
    /// Whether the server has asked for the roots in vain.
    has_withheld: bool,
}

impl Sessions {
    pub(super) fn new(is_on_stdio: bool) -> Self {
        let (all, told) = Default::default();
        Self { is_on_stdio, started_at_ms: now_ms(), all, told }
    }

    /// The id of a client's session, if it has one.
    pub(super) fn id(&self, peer: &Peer) -> Option<String> {
        self.id_in(&peer.headers).filter(|_| !peer.is_stateless() && !peer.is_own)
    }

    pub(super) fn id_in(&self, headers: &HeaderMap) -> Option<String> {
        if self.is_on_stdio { Some("") } else { headers::text(headers, SESSION) }.map(str::to_owned)
    }

    /// Records a session with these params of `initialize`.
    pub(super) fn begin(&self, id: String, params: &Object) {
        let name = params.object("clientInfo").text("name").unwrap_or_default();
        self.insert(id, name, (!params.object("capabilities").has("roots")).then(Roots::new));
    }

    /// Records a session that began at another proxy, or before a restart.
    pub(super) fn adopt(&self, id: &str) {
        if !self.is_known(id) {
            self.insert(id.to_owned(), UNKNOWN_CLIENT.to_owned(), None);
        }
    }

    pub(super) fn end(&self, id: &str) {
        self.all.lock().remove(id);
    }

    pub(super) fn is_known(&self, id: &str) -> bool {
        self.is_on_stdio || self.all.lock().contains_key(id)
    }

    /// The name of a client, and when it connected.
    pub(super) fn client(&self, peer: &Peer) -> (String, u64) {
        let (id, all) = (self.id(peer), self.all.lock());
        let (name, connected_at_ms) = match id.as_ref().map(|id| all.get(id)) {
            Some(Some(session)) => (session.name.clone(), session.connected_at_ms),
            Some(None) if !self.is_on_stdio => (UNKNOWN_CLIENT.to_owned(), now_ms()),
            _ => (peer.name(), now_ms()),
        };
        (name, if self.is_on_stdio { self.started_at_ms } else { connected_at_ms })
    }

    /// `None` if the client has to be asked.
    pub(super) fn roots(&self, id: &str) -> Option<Roots> {
        match self.all.lock().get(id) {
            Some(session) => session.roots.clone(),
            None => self.is_on_stdio.then(Roots::new),
        }
    }

    /// The roots in which an intent would run in this client's context, or `None` if it must not.
    pub(super) fn roots_for(&self, intent: &Intent, peer: &Peer) -> Option<Roots> {
        // An earlier release recorded no roots, so only a repeat shows in which the call is wanted.
        let stated = Source::from_metadata(&intent.origin).map(|source| source.roots);
        let stated = stated.or_else(|| peer.roots.clone());
        let fits = match (self.id(peer), &stated) {
            (Some(id), _) => self.roots(&id)? == stated.clone().unwrap_or_default(),
            (None, Some(roots)) => roots.is_empty() || peer.declares_roots(),
            (None, None) => !peer.declares_roots(),
        };
        fits.then(|| stated.unwrap_or_default())
    }

    pub(super) fn set_roots(&self, id: &str, roots: Option<Roots>) {
        if let Some(session) = self.all.lock().get_mut(id) {
            session.roots = roots;
        }
        self.told.send_replace(());
    }

    /// Goes by the roots that the server has, because the client does not list them.
    pub(super) fn keep_roots(&self, id: &str) {
        let at_server = self.all.lock().get(id).map(|session| session.at_server.clone());
        self.set_roots(id, at_server);
    }

    /// Records the roots in an answer to the server, and returns whether the server may get it.
    pub(super) fn offer_roots(&self, id: &str, roots: &Roots) -> bool {
        self.adopt(id);
        let may_tell = self.all.lock().get_mut(id).is_none_or(|session| {
            let may_tell = session.pinned.iter().all(|pinned| pinned == roots);
            (session.roots, session.has_withheld) = (Some(roots.clone()), !may_tell);
            if may_tell {
                session.at_server.clone_from(roots);
            }
            may_tell
        });
        self.told.send_replace(());
        may_tell
    }

    /// Keeps the server in these roots, unless the client or a running call has others.
    pub(super) fn pin(&self, id: &str, roots: &Roots) -> bool {
        self.all.lock().get_mut(id).is_none_or(|session| {
            let is_there = session.roots.as_ref().is_none_or(|now| now == roots)
                && session.pinned.iter().all(|pinned| pinned == roots);
            session.pinned.extend(is_there.then(|| roots.clone()));
            is_there
        })
    }

    /// Ends a [`Sessions::pin`], and returns whether the server has to ask for the roots again.
    pub(super) fn unpin(&self, id: &str, roots: &Roots) -> bool {
        self.all.lock().get_mut(id).is_some_and(|session| {
            if let Some(at) = session.pinned.iter().position(|pinned| pinned == roots) {
                session.pinned.remove(at);
            }
            session.pinned.is_empty() && std::mem::take(&mut session.has_withheld)
        })
    }

    fn insert(&self, id: String, name: String, roots: Option<Roots>) {
        let mut all = self.all.lock();
        // Clients often leave without ending their session.
        if all.len() >= WATCHED_MAX {
            let oldest = all.iter().min_by_key(|(_, session)| session.connected_at_ms);
            let oldest = oldest.map(|(id, _)| id.clone()).unwrap_or_default();
            all.remove(&oldest);
        }
        let (connected_at_ms, (at_server, pinned, has_withheld)) = (now_ms(), Default::default());
        all.insert(id, Session { name, connected_at_ms, roots, at_server, pinned, has_withheld });
    }
}
