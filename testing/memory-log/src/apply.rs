//! Applies one command as one entry, and tells the listeners.

use std::sync::Arc;

use cluster_log::{Committed, Progress, ProposeError, Reach};
use ledger::forms::{
    BatchHeader, Command, Effect, Envelope, Fault, Reply, encode_batch, encode_command,
};
use ledger::session::Session;
use types::levels::FEATURE_LEVEL;
use types::{LogIndex, NamespaceId};

use crate::handle::MemoryLog;

const STALE_CACHES: [Effect; 3] =
    [Effect::PrincipalsChanged, Effect::SettingsChanged, Effect::FreezesChanged];

/// A log entry with one command.
pub struct Entry {
    /// Its position in the log.
    pub index: LogIndex,
    /// Its bytes.
    pub batch: Vec<u8>,
    /// The reply to its command.
    pub reply: Reply,
}

impl MemoryLog {
    /// Applies a command that a node sends itself, without an API key.
    pub fn apply_own(&self, namespace: NamespaceId, command: Command) -> Reply {
        // The ledger would take a second command with the same id for a retry.
        let request = u128::from(self.applied()).to_be_bytes();
        let envelope =
            Envelope { request, credential: None, namespace, request_key: None, command };
        self.commit(&encode_command(&envelope), Reach::Cluster).expect("it is committed").reply
    }

    /// Applies a command, if it can still reach the leader.
    pub(crate) fn commit(&self, command: &[u8], reach: Reach) -> Result<Committed, ProposeError> {
        let _writing = self.cluster.writing.lock();
        self.check_route(reach)?;
        let committed = self.apply(command).expect("no command stops the node");
        if self.loses_reply() { Err(ProposeError::Unknown) } else { Ok(committed) }
    }

    fn apply(&self, command: &[u8]) -> Result<Committed, Fault> {
        let mut state = self.state.write();
        let (index, time) = (LogIndex(state.applied.index.0 + 1), self.time_of(&state));
        let header = BatchHeader { level: FEATURE_LEVEL, time, proposer: state.leader };
        let batch = encode_batch(&header, &[command]);

        let mut session = Session::open(&state.rows)?.checked();
        let reply = session.apply(index, &batch)?.remove(0);
        let (applied, effects) = (Progress { index, time: session.time() }, session.take_effects());
        let writes = session.finish()?;
        state.rows.write(&writes);
        state.applied = applied;
        // An operator's confirmation makes log time jump.
        state.now = state.now.plus_ms(applied.time.since_ms(time));
        if effects.iter().any(|effect| STALE_CACHES.contains(effect)) {
            state.caches_changed = index;
        }
        let term = state.term;
        drop(state);

        self.entries.lock().push(Entry { index, batch, reply: reply.clone() });
        self.cluster.progress.send_replace(applied);
        if !effects.is_empty() {
            // There may be no receiver.
            _ = self.cluster.effects.send(Arc::new(effects));
        }
        Ok(Committed { index, term, reply })
    }
}
