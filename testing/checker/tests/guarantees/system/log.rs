//! A log in memory that applies each command at once, at a time that the history controls.

use std::collections::BTreeSet;
use std::sync::Arc;

use cluster_log::{
    CacheVersion, Change, ChangeError, Committed, Consistency, Log, Progress, ProposeError, Reach,
    ReadPoint, Status,
};
use futures::future::{BoxFuture, ready};
use ledger::forms::{
    BatchHeader, Command, Effect, Envelope, Fault, Reply, decode_batch, encode_batch,
    encode_command,
};
use ledger::query::{MapState, Read};
use ledger::session::Session;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{broadcast, oneshot, watch};
use types::{LogIndex, LogTime, NamespaceId, NodeId};

use crate::inventory;

const TERM: u64 = 1;

pub(super) struct MemoryLog {
    pub(super) state: RwLock<State>,
    pub(super) entries: Mutex<Vec<Entry>>,
    effects: broadcast::Sender<Arc<Vec<Effect>>>,
    progress: watch::Sender<Progress>,
}

/// A log entry with one command, and the reply to it.
pub(crate) struct Entry {
    pub(crate) index: LogIndex,
    pub(crate) batch: Vec<u8>,
    pub(crate) reply: Reply,
}

#[derive(Clone)]
pub(super) struct State {
    pub(super) rows: MapState,
    pub(super) now: LogTime,
    /// The only node. Each restore has a new one.
    pub(super) node: NodeId,
    /// The kinds of commands and rules that have passed through the log.
    pub(super) kinds: BTreeSet<&'static str>,
    pub(super) applied: Progress,
    pub(super) caches_changed: LogIndex,
}

impl State {
    pub(super) fn new(now: LogTime) -> Self {
        Self {
            rows: MapState::default(),
            now,
            node: NodeId(1),
            kinds: BTreeSet::new(),
            applied: Progress::default(),
            caches_changed: LogIndex::default(),
        }
    }

    pub(super) fn cluster_id(&self) -> String {
        format!("{:032x}", self.node.0)
    }
}

impl MemoryLog {
    pub(super) fn new(state: State) -> Self {
        let (effects, progress) = (broadcast::channel(16).0, watch::channel(state.applied).0);
        Self { state: RwLock::new(state), entries: Mutex::default(), effects, progress }
    }

    /// Applies a command that a node sends itself, without an API key.
    pub(super) fn apply_own(&self, namespace: NamespaceId, command: Command) -> Reply {
        // The ledger would take a second command with the same id for a retry.
        let request = u128::from(self.state.read().applied.index.0).to_be_bytes();
        let envelope =
            Envelope { request, credential: None, namespace, request_key: None, command };
        self.apply(&encode_command(&envelope)).expect("no command stops the node").reply
    }

    fn apply(&self, command: &[u8]) -> Result<Committed, Fault> {
        let mut state = self.state.write();
        let (index, time) = (LogIndex(state.applied.index.0 + 1), state.now);
        let header =
            BatchHeader { level: types::levels::FEATURE_LEVEL, time, proposer: state.node };
        let batch = encode_batch(&header, &[command]);
        state.kinds.extend(inventory::kinds_in(&decode_batch(&batch)?.1[0].command));

        let mut session = Session::open(&state.rows)?.checked();
        let reply = session.apply(index, &batch)?.remove(0);
        let effects = session.take_effects();
        let writes = session.finish()?;
        state.rows.write(&writes);
        state.applied = Progress { index, time };
        let stale = [Effect::PrincipalsChanged, Effect::SettingsChanged, Effect::FreezesChanged];
        if effects.iter().any(|effect| stale.contains(effect)) {
            state.caches_changed = index;
        }
        self.progress.send_replace(state.applied);
        // There may be no receiver.
        _ = self.effects.send(Arc::new(effects));
        self.entries.lock().push(Entry { index, batch, reply: reply.clone() });
        Ok(Committed { index, term: TERM, reply })
    }
}

impl Log for MemoryLog {
    fn propose(
        &self,
        command: Vec<u8>,
        _: Reach,
    ) -> Result<oneshot::Receiver<Result<Committed, ProposeError>>, ProposeError> {
        let (sender, receiver) = oneshot::channel();
        _ = sender.send(Ok(self.apply(&command).expect("no command stops the node")));
        Ok(receiver)
    }

    fn read_point(
        &self,
        _: Consistency,
        _: LogIndex,
    ) -> BoxFuture<'_, Result<ReadPoint, ProposeError>> {
        Box::pin(ready(Ok(ReadPoint { index: self.state.read().applied.index, term: TERM })))
    }

    fn with_state(&self, read: &mut dyn FnMut(&dyn Read, Progress)) -> Result<(), Fault> {
        let state = self.state.read();
        read(&state.rows, state.applied);
        Ok(())
    }

    fn cache_version(&self) -> CacheVersion {
        let state = self.state.read();
        CacheVersion { changed: state.caches_changed, time: state.applied.time }
    }

    fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>> {
        self.effects.subscribe()
    }

    fn progress(&self) -> watch::Receiver<Progress> {
        self.progress.subscribe()
    }

    fn leader_time(&self) -> Option<LogTime> {
        Some(self.state.read().now)
    }

    fn holds_lease(&self) -> bool {
        true
    }

    fn status(&self) -> Status {
        let state = self.state.read();
        let applied = state.applied.index;
        Status {
            node: state.node,
            cluster_id: state.cluster_id(),
            leader: Some(state.node),
            term: TERM,
            committed: applied,
            applied,
            members: Vec::new(),
            changing: false,
            healthy: true,
            has_room: true,
            own: None,
            profile: "lan",
            certificates: Vec::new(),
            backup: None,
            given_away: None,
            warnings: Vec::new(),
        }
    }

    fn change(&self, _: Change) -> BoxFuture<'_, Result<LogIndex, ChangeError>> {
        Box::pin(ready(Err(ChangeError::Refused("this log has only one node".into()))))
    }
}
