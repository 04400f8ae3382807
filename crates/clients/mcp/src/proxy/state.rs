//! What the tasks of a proxy share. The gate decides what runs; this is what the proxy knows
//! besides.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use calls::json::Object;
use calls::{Cursor, Fingerprint, Gate, Intent, Phase};
use client::Error;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::{Notify, OnceCell, OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};
use tokio::time::Instant;

use super::backlog::Backlog;
use super::caller::{Caller, Cancels};
use super::deliveries::Deliveries;
use super::identity::{Identity, Relation, Source};
use super::kept::Kept;
use super::notes::{Kind, Notes};
use super::sessions::Sessions;
use super::settings::{ProxySettings, RunOn};
use super::structured::OutputSchema;
use super::turns::Turns;
use crate::limits::{CALLS_MAX, LATE_ANSWERS_MAX, TAKEOVER_WAIT, WATCHED_MAX};
use crate::tasks::Tasks;
use crate::upstream::{Peer, Roots, Upstream};
use crate::users::UserId;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    Serving,
    /// Nothing new starts.
    Draining,
    /// What still runs is reported as in doubt.
    Aborting,
    /// Late answers are no longer awaited.
    Stopped,
}

pub(super) struct State {
    pub(super) settings: ProxySettings,
    pub(super) gate: Gate,
    pub(super) identity: Identity,
    pub(super) upstream: Upstream,
    pub(super) stage: watch::Sender<Stage>,
    pub(super) cancels: Cancels,
    /// The client on standard input, once it has connected.
    pub(super) client: Mutex<Option<Peer>>,
    /// By user and name, because a server may show each user other tools.
    pub(super) tools: Mutex<HashMap<(Option<UserId>, String), Definition>>,
    /// By intent: the context of the client whose call waits, in which it is carried out.
    pub(super) origins: Mutex<HashMap<String, Peer>>,
    /// By intent: those that are allowed and not claimed, as far as is known.
    pub(super) allowed: Mutex<HashMap<String, Due>>,
    /// Says that `allowed` has changed.
    pub(super) wake: Notify,
    /// By intent: calls whose server has asked the client something.
    pub(super) suspended: Mutex<HashMap<String, Suspended>>,
    pub(super) backlog: Mutex<Backlog>,
    /// The cursor of changes at which the backlog was first read.
    pub(super) loaded: OnceCell<Cursor>,
    pub(super) turns: Turns,
    pub(super) notes: Arc<Notes>,
    pub(super) deliveries: Arc<Deliveries>,
    pub(super) sessions: Sessions,
    /// The tools that have asked a client without a session for its roots.
    pub(super) rooted_tools: Mutex<HashSet<String>>,
    /// The way to the client on standard input.
    pub(super) output: Option<mpsc::WeakSender<String>>,
    pub(super) kept: Mutex<Kept>,
    /// The tasks that wait for late answers, and the places for them.
    pub(super) late: (Tasks, Arc<Semaphore>),
    permits: Arc<Semaphore>,
}

/// What the proxy needs of a tool's definition to call it.
#[derive(Debug, Clone, Default)]
pub(super) struct Definition {
    /// Names of headers, each with the path of the argument that it mirrors.
    pub(super) headers: Vec<(String, Vec<String>)>,
    /// Whether it runs only as a task of revision 2025-11-25.
    pub(super) needs_task: bool,
    pub(super) output_schema: OutputSchema,
}

/// When an allowed intent is tried.
#[derive(Debug, Clone)]
pub(super) struct Due {
    /// `None` while it is being tried.
    pub(super) at: Option<Instant>,
    pub(super) attempts: u32,
    /// The earlier call that it waits for.
    pub(super) after: Option<String>,
    /// The user whose token it waits for.
    pub(super) user: Option<UserId>,
}

/// A call that keeps its order until the client answers the server's question.
pub(super) struct Suspended {
    /// `None` if it was allowed at once, and its client has not been asked for them.
    pub(super) roots: Option<Roots>,
    /// The server's result of type `input_required`.
    pub(super) question: Object,
    pub(super) resume: oneshot::Sender<Caller>,
}

impl State {
    pub(super) fn new(
        settings: ProxySettings,
        gate: Gate,
        identity: Identity,
        upstream: Upstream,
        output: Option<mpsc::WeakSender<String>>,
    ) -> Self {
        let notes = Notes::open(&settings.name);
        Self {
            deliveries: Deliveries::new(notes.clone(), &identity.unkeyed, output.is_some()),
            notes,
            sessions: Sessions::new(output.is_some()),
            output,
            settings,
            gate,
            identity,
            upstream,
            stage: watch::Sender::new(Stage::Serving),
            cancels: Cancels::default(),
            client: Mutex::default(),
            tools: Mutex::default(),
            origins: Mutex::default(),
            allowed: Mutex::default(),
            wake: Notify::new(),
            suspended: Mutex::default(),
            backlog: Mutex::default(),
            loaded: OnceCell::new(),
            turns: Turns::default(),
            rooted_tools: Mutex::default(),
            kept: Mutex::default(),
            late: (Tasks::default(), Arc::new(Semaphore::new(LATE_ANSWERS_MAX))),
            permits: Arc::new(Semaphore::new(CALLS_MAX)),
        }
    }

    /// A place for one more call, which shutdown waits for.
    pub(super) fn admit(&self) -> Result<OwnedSemaphorePermit, &'static str> {
        if *self.stage.borrow() != Stage::Serving {
            return Err("the proxy is shutting down");
        }
        self.permits.clone().try_acquire_owned().map_err(|_| "too many calls are in flight")
    }

    /// Returns when no call is in flight.
    pub(super) async fn idle(&self) {
        let all = u32::try_from(CALLS_MAX).expect("the limit is small");
        drop(self.permits.acquire_many(all).await);
    }

    /// Returns when shutdown has come this far.
    pub(super) async fn reached(&self, stage: Stage) {
        drop(self.stage.subscribe().wait_for(|now| *now >= stage).await);
    }

    pub(super) fn relation(&self, intent: &Intent) -> Relation {
        let is_similar = self.identity.relation(&intent.origin) == Relation::Similar;
        if is_similar && self.deliveries.was_made_here(&intent.id) {
            self.learn_identity(intent);
        }
        self.identity.relation(&intent.origin)
    }

    /// Takes all calls with an intent's identity for this proxy's: they differ only in the API key.
    pub(super) fn learn_identity(&self, intent: &Intent) {
        if self.identity.learn(&intent.origin) {
            self.backlog.lock().relate(|origin| self.identity.relation(origin));
        }
    }

    /// Whether a client that knows an intent's id may read and withdraw it here.
    pub(super) fn may_show(&self, intent: &Intent) -> bool {
        self.relation(intent).is_own() || self.identity.has_server(&intent.origin)
    }

    /// An intent as its server saw it: a person may have resolved it as not done before its success
    /// arrived.
    pub(super) fn corrected(&self, mut intent: Intent) -> Intent {
        if intent.phase == Phase::Failed && self.notes.has(Kind::SucceededLate, &intent.id) {
            intent.phase = Phase::Succeeded;
        }
        intent
    }

    pub(super) fn fingerprint_of(&self, caller: &Caller, tool: &str) -> Fingerprint {
        self.fingerprint(caller.peer.user_id(), tool, caller.params.get("arguments"))
    }

    fn fingerprint(
        &self,
        user: Option<&UserId>,
        tool: &str,
        arguments: Option<Value>,
    ) -> Fingerprint {
        let arguments = arguments.unwrap_or_else(|| json!({}));
        Fingerprint::new(tool, arguments, |name| self.settings.labels.matches(name)).for_user(user)
    }

    /// Reads an intent, and brings the backlog up to date with it.
    pub(super) async fn refreshed(&self, id: &str) -> Result<Option<Intent>, Error> {
        let Some(intent) = self.gate.read(id, Duration::ZERO).await? else {
            self.backlog.lock().set_phase(id, None);
            return Ok(None);
        };
        let (relation, is_known) = (self.relation(&intent), self.backlog.lock().contains(id));
        if !is_known && relation != Relation::Other && intent.phase.is_open() {
            let arguments = Some(self.gate.asked(id).await?);
            let fingerprint = self.fingerprint(intent.user.as_ref(), &intent.tool, arguments);
            self.backlog.lock().insert(&intent, relation, fingerprint);
        }
        let has_moved = self.backlog.lock().refresh(&intent);
        // The feed may have announced its end while an older read was still on its way.
        if has_moved || !intent.phase.is_pending() {
            self.release(id, false);
        }
        Ok(Some(intent))
    }

    /// Whether approval only permits a call, which then runs when its client repeats it.
    pub(super) fn runs_on_repeat(&self) -> bool {
        self.settings.run_on == RunOn::Repeat
    }

    /// Whether nothing happens to an intent until its client repeats the call.
    pub(super) fn awaits_repeat(&self, intent: &Intent) -> bool {
        self.needs_repeat(intent) && intent.phase == Phase::Allowed
    }

    /// Whether a call that had to wait runs only if its client repeats it.
    pub(super) fn needs_repeat(&self, intent: &Intent) -> bool {
        self.runs_on_repeat() && !intent.runs_on_approval
    }

    /// The held call that an allowed one waits for.
    pub(super) fn held_before(&self, intent: &str) -> Option<String> {
        self.backlog.lock().held_before(intent).filter(|_| !self.runs_on_repeat())
    }

    /// Remembers where a call came from. Beyond the limit it is carried out like another proxy's.
    pub(super) fn remember(&self, intent: &str, peer: &Peer) {
        let mut origins = self.origins.lock();
        if origins.len() < WATCHED_MAX || origins.contains_key(intent) {
            origins.insert(intent.to_owned(), peer.clone());
        }
    }

    /// Has an allowed intent tried after this time, unless it has been tried already.
    pub(super) fn schedule(&self, intent: &str, after: Duration) {
        if self.runs_on_repeat() {
            return;
        }
        let (mut allowed, at) = (self.allowed.lock(), Instant::now() + after);
        if let Some(due) = allowed.get_mut(intent) {
            due.at = due.at.map(|old| if due.attempts == 0 { old.min(at) } else { old });
        } else if allowed.len() < WATCHED_MAX {
            allowed.insert(
                intent.to_owned(),
                Due { at: Some(at), attempts: 0, after: None, user: None },
            );
        }
        self.wake.notify_one();
    }

    /// Has the calls that wait for this one tried again. Another proxy's calls are left to it for a
    /// while, unless it is known to be gone because this proxy has just run its previous call.
    pub(super) fn release(&self, earlier: &str, has_run_here: bool) {
        let (mut allowed, now) = (self.allowed.lock(), Instant::now());
        for (id, due) in allowed.iter_mut().filter(|it| it.1.after.as_deref() == Some(earlier)) {
            let is_own = has_run_here || self.origins.lock().contains_key(id);
            due.at = due.at.map(|at| at.min(if is_own { now } else { now + TAKEOVER_WAIT }));
            self.wake.notify_one();
        }
    }

    /// Whether the proxy has what it needs to call the server for this user.
    pub(super) fn can_act_for(&self, user: &UserId) -> bool {
        self.upstream.credentials().is_none_or(|credentials| credentials.can_act_for(user))
    }

    /// Has the calls that wait for this user's token tried again, if there is one now.
    pub(super) fn release_user(&self, user: &UserId) {
        if !self.can_act_for(user) {
            return;
        }
        for due in self.allowed.lock().values_mut().filter(|due| due.user.as_ref() == Some(user)) {
            due.at = due.at.map(|_| Instant::now());
            self.wake.notify_one();
        }
    }

    /// Has the calls that could not start tried again, because a client's roots have changed.
    pub(super) fn retry_all(&self) {
        for due in self.allowed.lock().values_mut().filter(|due| due.attempts > 0) {
            due.at = due.at.map(|_| Instant::now());
            self.wake.notify_one();
        }
    }

    /// Whether an intent waits for a client with other roots than this one and its own.
    pub(super) fn is_misplaced(&self, intent: &Intent, peer: &Peer) -> bool {
        let origin = self.origins.lock().get(&intent.id).cloned();
        let mut peers = origin.iter().chain([peer]);
        intent.phase.is_waiting() && peers.all(|it| self.sessions.roots_for(intent, it).is_none())
    }

    /// Has an intent carried out as soon as it is allowed, for a client that asks for it.
    pub(super) fn adopt(&self, intent: &Intent, peer: &Peer) {
        if !intent.phase.is_waiting() || self.sessions.roots_for(intent, peer).is_none() {
            return;
        }
        // A call with roots needs a session of a client, and the one that made it may have ended.
        let has_roots =
            Source::from_metadata(&intent.origin).is_some_and(|it| !it.roots.is_empty());
        let origin = self.origins.lock().get(&intent.id).cloned();
        if origin.is_none_or(|origin| has_roots && origin.headers != peer.headers) {
            self.remember(&intent.id, peer);
            self.retry_all();
        }
        if intent.phase == Phase::Allowed {
            self.schedule(&intent.id, Duration::ZERO);
        }
    }
}
