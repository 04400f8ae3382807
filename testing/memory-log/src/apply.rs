//! Applies commands as one entry, and tells the listeners.

use std::sync::Arc;

use cluster_log::{Committed, Progress, ProposeError};
use ledger::forms::{
    BatchHeader, Command, Effect, Envelope, Fault, Reply, encode_batch, encode_command,
};
use ledger::session::Session;
use types::levels::FEATURE_LEVEL;
use types::{LogIndex, NamespaceId};

use crate::handle::MemoryLog;
use crate::pending::Pending;

const STALE_CACHES: [Effect; 3] =
    [Effect::PrincipalsChanged, Effect::SettingsChanged, Effect::FreezesChanged];

/// A log entry.
pub struct Entry {
    /// Its position in the log.
    pub index: LogIndex,
    /// Its bytes.
    pub batch: Vec<u8>,
    /// The replies to its commands.
    pub replies: Vec<Reply>,
}

impl MemoryLog {
    /// Applies a command that a node sends itself, without an API key.
    pub fn apply_own(&self, namespace: NamespaceId, command: Command) -> Reply {
        // The ledger would take a second command with the same id for a retry.
        let request = u128::from(self.applied()).to_be_bytes();
        let envelope =
            Envelope { request, credential: None, namespace, request_key: None, command };
        let _writing = self.cluster.writing.lock();
        self.apply(&[&encode_command(&envelope)])
            .expect("no command stops the node")
            .remove(0)
            .reply
    }

    /// Applies the commands that can still reach the leader, and answers all. A caller may have
    /// disconnected.
    pub(crate) fn commit(&self, waiting: Vec<Pending>) {
        let _writing = self.cluster.writing.lock();
        let mut routed = Vec::new();
        for pending in waiting {
            match self.check_route(pending.reach) {
                Ok(()) => routed.push(pending),
                Err(error) => _ = pending.reply.send(Err(error)),
            }
        }
        if routed.is_empty() {
            return;
        }
        let commands: Vec<&[u8]> = routed.iter().map(|pending| &pending.command[..]).collect();
        let answers = self.apply(&commands).expect("no command stops the node");
        for (pending, committed) in routed.into_iter().zip(answers) {
            let answer =
                if self.loses_reply() { Err(ProposeError::Unknown) } else { Ok(committed) };
            _ = pending.reply.send(answer);
        }
    }

    fn apply(&self, commands: &[&[u8]]) -> Result<Vec<Committed>, Fault> {
        let mut state = self.state.write();
        let (index, time) = (LogIndex(state.applied.index.0 + 1), self.time_of(&state));
        let header = BatchHeader { level: FEATURE_LEVEL, time, proposer: state.leader };
        let batch = encode_batch(&header, commands);

        let mut session = Session::open(&state.rows)?.checked();
        let replies = session.apply(index, &batch)?;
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

        self.entries.lock().push(Entry { index, batch, replies: replies.clone() });
        self.cluster.progress.send_replace(applied);
        if !effects.is_empty() {
            // There may be no receiver.
            _ = self.cluster.effects.send(Arc::new(effects));
        }
        Ok(replies.into_iter().map(|reply| Committed { index, term, reply }).collect())
    }
}
