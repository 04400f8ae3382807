//! Which clients have not received the outcome of their calls, and so may repeat them.
//!
//! The gate knows that a call has ended, but not whether its answer arrived.
//! Invariant: a call has a note from before it is sent until its outcome is handed to its client.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use calls::Fingerprint;
use parking_lot::Mutex;
use serde_json::json;

use super::caller::{Caller, ClientId, RequestKey};
use super::identity::{UNKNOWN_CLIENT, short_digest};
use super::notes::{Kind, Lock, Note, Notes, now_ms};
use crate::limits::{CALLS_MAX, WATCHED_MAX};
use crate::upstream::Sender;

// The fields of a note.
const INTENT: usize = 0;
const IDENTITY: usize = 1;
const CALL: usize = 2;
const ROOTS: usize = 3;
const NAME: usize = 4;
const CLIENT: usize = 5;
const FIELDS: usize = 6;

pub(super) struct Deliveries {
    notes: Arc<Notes>,
    /// The digest of the proxy's identity that does not depend on its API key.
    identity: String,
    /// The newest requests that got an outcome, each with the notes that this removed.
    answered: Mutex<VecDeque<(RequestKey, Vec<Note>)>>,
    /// The newest intents that clients got for calls that did not create them.
    joined: Mutex<VecDeque<(ClientId, String)>>,
    /// It lasts until the client on standard input has left.
    input: Mutex<Option<Lock>>,
}

impl Deliveries {
    pub(super) fn new(notes: Arc<Notes>, identity: &str, is_on_stdio: bool) -> Arc<Self> {
        let input = is_on_stdio.then(|| notes.lock(ClientId::on_stdio().to_string()));
        let (identity, answered) = (short_digest(identity), Mutex::default());
        Arc::new(Self {
            notes,
            identity,
            answered,
            joined: Mutex::default(),
            input: Mutex::new(input),
        })
    }

    /// Shows that a client is still there, so that no other is taken for its successor.
    pub(super) fn connected(&self, client: ClientId) -> Lock {
        self.notes.lock(client.to_string())
    }

    pub(super) fn end_input(&self) {
        self.input.lock().take();
    }

    pub(super) fn has_input_ended(&self, caller: &Caller) -> bool {
        caller.sender == Sender::Stdio && self.input.lock().is_none()
    }

    /// Notes that a caller waits for the outcome of an intent.
    pub(super) fn expect(&self, caller: &Caller, call: Fingerprint, intent: &str) {
        let fields: [String; FIELDS] = [
            intent.to_owned(),
            self.identity.clone(),
            short_digest(call.as_bytes()),
            roots_digest(caller.roots()),
            short_digest(&caller.name),
            caller.client.to_string(),
        ];
        self.notes.add(&Note::new(Kind::Undelivered, fields.into()));
    }

    /// Notes that a client got an intent for a call that did not create it.
    pub(super) fn join(&self, client: ClientId, intent: &str) {
        let mut joined = self.joined.lock();
        if joined.len() >= WATCHED_MAX {
            joined.pop_front();
        }
        joined.push_back((client, intent.to_owned()));
    }

    pub(super) fn has_joined(&self, client: ClientId, intent: &str) -> bool {
        self.joined.lock().iter().any(|(other, id)| *other == client && id == intent)
    }

    /// Records roots that became known only while the call ran.
    pub(super) fn set_roots(&self, intent: &str, roots: &[String]) {
        for mut note in self.about(intent) {
            self.notes.remove(&note);
            note.fields[ROOTS] = roots_digest(roots);
            self.notes.add(&note);
        }
    }

    /// The intents of this call whose outcome the caller has yet to receive, oldest first.
    pub(super) fn expected(&self, caller: &Caller, call: Fingerprint) -> Vec<String> {
        let roots = roots_digest(caller.roots());
        let own = self.of_call(caller, call).filter(|note| note.fields[ROOTS] == roots);
        own.map(|note| note.fields[INTENT].clone()).collect()
    }

    /// The intents of this call, up to an age, whose outcome a client of any proxy has yet to
    /// receive.
    pub(super) fn expected_by_any(&self, call: Fingerprint, age_max: Duration) -> Vec<String> {
        let (call, now_ms) = (short_digest(call.as_bytes()), now_ms());
        let is_wanted = |note: &Note| {
            note.fields.get(CALL) == Some(&call)
                && Duration::from_millis(now_ms.saturating_sub(note.at_ms)) <= age_max
        };
        let notes = self.notes.all(Kind::Undelivered).into_iter().filter(is_wanted);
        notes.map(|note| note.fields[INTENT].clone()).collect()
    }

    /// Whether the caller may be repeating a call that was made in roots.
    pub(super) fn expects_in_roots(&self, caller: &Caller, call: Fingerprint) -> bool {
        let none = roots_digest(&[]);
        self.of_call(caller, call).any(|note| note.fields[ROOTS] != none)
    }

    /// Whether an intent was made through a proxy with this identity, whatever its API key.
    pub(super) fn was_made_here(&self, intent: &str) -> bool {
        !self.about(intent).is_empty()
    }

    /// Notes that the caller gets the outcome of an intent now, unless it has gone away.
    pub(super) fn deliver(&self, caller: &Caller, intent: &str) {
        // With this lock, a cancellation is either seen here or finds the request in the list.
        let mut answered = self.answered.lock();
        let has_left = self.has_input_ended(caller) && !caller.is_piped;
        if has_left || !caller.is_listening() || caller.is_cancelled() {
            return;
        }
        let removed = self.forget(caller, intent);
        if let Some(request) = caller.key.clone().filter(|_| !removed.is_empty()) {
            if answered.len() >= CALLS_MAX {
                answered.pop_front();
            }
            answered.push_back((request, removed));
        }
    }

    /// Notes that the answer to a request was sent in vain: a client ignores it once it has
    /// cancelled the request.
    pub(super) fn take_back(&self, request: &RequestKey) {
        self.take_request(request).iter().for_each(|note| self.notes.add(note));
    }

    /// Forgets an answered request, and returns the notes that its answer removed.
    pub(super) fn take_request(&self, request: &RequestKey) -> Vec<Note> {
        let mut answered = self.answered.lock();
        let at = answered.iter().position(|(key, _)| key == request);
        at.and_then(|at| answered.remove(at)).map(|(_, notes)| notes).unwrap_or_default()
    }

    /// Removes the caller's notes about an intent, and returns them.
    pub(super) fn forget(&self, caller: &Caller, intent: &str) -> Vec<Note> {
        let mut own = self.about(intent);
        own.retain(|note| self.is_for(caller, note));
        own.iter().for_each(|note| self.notes.remove(note));
        own
    }

    fn about(&self, intent: &str) -> Vec<Note> {
        self.notes.about(Kind::Undelivered, intent).filter(|note| self.is_own(note)).collect()
    }

    fn of_call(&self, caller: &Caller, call: Fingerprint) -> impl Iterator<Item = Note> {
        let call = short_digest(call.as_bytes());
        self.notes.all(Kind::Undelivered).into_iter().filter(move |note| {
            self.is_own(note) && note.fields[CALL] == call && self.is_for(caller, note)
        })
    }

    fn is_own(&self, note: &Note) -> bool {
        note.fields.len() == FIELDS && note.fields[IDENTITY] == self.identity
    }

    /// Whether the caller is the note's client, or cannot be told from that client after a restart.
    fn is_for(&self, caller: &Caller, note: &Note) -> bool {
        let client = &note.fields[CLIENT];
        let has_left =
            || !self.notes.about(Kind::Connected, client).any(|it| self.notes.is_locked(&it));
        let has_name =
            caller.name == UNKNOWN_CLIENT || note.fields[NAME] == short_digest(&caller.name);
        has_name
            && (*client == caller.client.to_string()
                || (caller.connected_at_ms >= note.at_ms && has_left()))
    }
}

fn roots_digest(roots: &[String]) -> String {
    short_digest(json!(roots).to_string())
}
