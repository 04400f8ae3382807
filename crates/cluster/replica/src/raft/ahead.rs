//! Speculative execution: while entries are being synced, their effects are already computed.
//!
//! Promise: nothing of it is written, answered or visible before the entries are committed.
//! Invariant: a result is used only for the very entries, on the very state, for which it was
//! computed; otherwise it is discarded and computed again. An error of the thread that works ahead
//! is that of the entries.

use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;

use parking_lot::Mutex;
use store::state::StateStore;
use tokio::sync::oneshot;
use types::NodeId;

use crate::raft::apply;
use crate::raft::apply::{Applied, ApplyError, Chunk, Outcome, Prepared};
use crate::raft::types::{Entry, LogId};

/// Shared by the log, which sees entries first, and the state machine, which applies them.
#[derive(Clone)]
pub struct Ahead {
    node: NodeId,
    shared: Arc<Mutex<Shared>>,
}

#[derive(Default)]
struct Shared {
    /// What is applied; `None` while entries are being applied.
    applied: Option<Applied>,
    /// Dropped before the thread, which may wait to hear whether this is committed.
    work: Option<Work>,
    /// For large chunks, started with the first one.
    thread: Option<Thread>,
}

/// What entries will do to the state on which they were computed.
struct Work {
    base: Option<LogId>,
    entries: Vec<LogId>,
    begun: Speculation,
}

/// Committed entries whose effects were computed ahead.
pub(crate) enum Speculation {
    /// The result is there.
    Done(Box<Prepared>),
    /// The thread is computing it.
    Background(BackgroundApply),
}

/// Entries that the node's apply thread works on. It writes the result once it is notified of the
/// commit, and nothing if this is dropped before.
pub(crate) struct BackgroundApply {
    committed: mpsc::SyncSender<()>,
    ended: oneshot::Receiver<Result<(Outcome, Applied), ApplyError>>,
}

/// One job of the thread.
struct Job {
    state: Arc<StateStore>,
    applied: Applied,
    chunk: Chunk,
    committed: mpsc::Receiver<()>,
    ended: oneshot::Sender<Result<(Outcome, Applied), ApplyError>>,
}

/// The thread for large chunks. It is always the same one, so that its working set stays in its
/// core's cache and in its allocator arena: with a thread pool, throughput was an eighth lower.
struct Thread {
    /// `None` only while it ends.
    jobs: Option<mpsc::Sender<Job>>,
    handle: Option<JoinHandle<()>>,
}

impl Thread {
    fn start() -> std::io::Result<Self> {
        let (jobs, queue) = mpsc::channel::<Job>();
        let handle = std::thread::Builder::new().name("apply".into()).spawn(move || {
            for job in queue {
                job.run();
            }
        })?;
        Ok(Self { jobs: Some(jobs), handle: Some(handle) })
    }

    fn run(&self, job: Job) -> std::io::Result<()> {
        let sent = self.jobs.as_ref().is_some_and(|jobs| jobs.send(job).is_ok());
        sent.then_some(())
            .ok_or_else(|| std::io::Error::other("the thread that applies entries ended"))
    }
}

impl Drop for Thread {
    /// Joins it: a thread that still closed the database while the process exits would use locks of
    /// the library that are gone.
    fn drop(&mut self) {
        drop(self.jobs.take());
        if let Some(handle) = self.handle.take() {
            // Whoever waited for the job that panicked has got an error.
            _ = handle.join();
        }
    }
}

impl Job {
    fn run(self) {
        let Self { state, mut applied, chunk, committed, ended } = self;
        let prepared = apply::prepare(&state, &applied, chunk);
        if committed.recv().is_err() {
            return;
        }
        let written = prepared.and_then(|prepared| prepared.write(&state, &mut applied));
        drop(state);
        // The receiver may be gone; the state says what is applied.
        _ = ended.send(written.map(|outcome| (outcome, applied)));
    }
}

impl BackgroundApply {
    /// Writes the result; returns the outcome and the new applied position.
    pub(crate) async fn write(self) -> std::io::Result<Result<(Outcome, Applied), ApplyError>> {
        let Self { committed, ended } = self;
        // If the thread is gone, waiting for its answer fails too.
        _ = committed.send(());
        ended.await.map_err(|_| std::io::Error::other("the thread that applies entries ended"))
    }
}

impl Ahead {
    /// For this node.
    #[must_use]
    pub fn of(node: NodeId) -> Self {
        Self { node, shared: Arc::default() }
    }

    /// The state is idle at `applied`.
    pub(crate) fn rest(&self, applied: &Applied) {
        self.shared.lock().applied = Some(applied.clone());
    }

    /// The state changes other than by entries.
    pub(crate) fn forget(&self) {
        let mut shared = self.shared.lock();
        shared.applied = None;
        shared.work = None;
    }

    /// Starts work on entries that were not computed ahead.
    pub(crate) fn background(
        &self,
        state: &Arc<StateStore>,
        applied: &Applied,
        chunk: Chunk,
    ) -> std::io::Result<BackgroundApply> {
        self.shared.lock().background(state, applied, chunk)
    }

    /// Computes the effects of appended entries, if they are the next to be applied. An error is
    /// not reported here: it comes back when the entries are applied.
    pub(crate) fn work(&self, state: &Arc<StateStore>, entries: &[Entry]) {
        let mut shared = self.shared.lock();
        let Some(applied) = &shared.applied else { return };
        let follows =
            entries.first().map(|entry| entry.log_id.index) == Some(applied.index().0 + 1);
        if !follows {
            return;
        }
        let mut chunk = Chunk::default();
        for (position, entry) in entries.iter().enumerate() {
            let is_last = position + 1 == entries.len();
            let is_own = entry.log_id.leader_id.node_id == self.node.0;
            if chunk.push(entry.clone(), is_own) && !is_last {
                return;
            }
        }
        let base = applied.log_id;
        let ids = chunk.ids();
        let begun = if chunk.is_small() {
            match apply::prepare(state, applied, chunk) {
                Ok(prepared) => Speculation::Done(Box::new(prepared)),
                Err(_) => return,
            }
        } else {
            let applied = applied.clone();
            match shared.background(state, &applied, chunk) {
                Ok(background) => Speculation::Background(background),
                Err(_) => return,
            }
        };
        shared.work = Some(Work { base, entries: ids, begun });
    }

    /// The work begun for exactly these entries on exactly this state. The state changes from now
    /// on.
    pub(crate) fn take(&self, applied: &Applied, chunk: &Chunk) -> Option<Speculation> {
        let mut shared = self.shared.lock();
        shared.applied = None;
        let work = shared.work.take()?;
        (work.base == applied.log_id && work.entries == chunk.ids()).then_some(work.begun)
    }
}

impl Shared {
    fn background(
        &mut self,
        state: &Arc<StateStore>,
        applied: &Applied,
        chunk: Chunk,
    ) -> std::io::Result<BackgroundApply> {
        let thread = match self.thread.take() {
            Some(thread) => thread,
            None => Thread::start()?,
        };
        let (committed, told) = mpsc::sync_channel(1);
        let (done, ended) = oneshot::channel();
        let (state, applied) = (state.clone(), applied.clone());
        let job = Job { state, applied, chunk, committed: told, ended: done };
        thread.run(job)?;
        self.thread = Some(thread);
        Ok(BackgroundApply { committed, ended })
    }
}

#[cfg(test)]
mod tests {
    use ledger::forms::cluster::{Bootstrap, CreateNamespace, FirstKey};
    use ledger::forms::{BatchHeader, Command, Envelope};
    use openraft::impls::leader_id_adv::LeaderId;
    use types::codec::encode;
    use types::{AgentId, Digest, KeyId, LogTime, NamespaceId, NodeId};

    use super::*;
    use crate::raft::types::{BatchBytes, Payload};

    /// A batch that creates namespaces; entry 1 bootstraps the cluster.
    fn entry(term: u64, index: u64, namespaces: u64) -> Entry {
        let first_key = |number: u64| FirstKey {
            agent: AgentId(number),
            name: format!("agent {number}"),
            key: KeyId(number),
            key_hash: Digest::of(&number.to_be_bytes()),
        };
        let commands: Vec<_> = (0..namespaces)
            .map(|at| {
                let number = term * 1_000_000 + index * 10_000 + at;
                let mut request = [0; 16];
                request[..8].copy_from_slice(&number.to_be_bytes());
                let (credential, command) = if index == 1 {
                    let first = Bootstrap {
                        cluster_id: "c".repeat(32),
                        admin: first_key(1),
                        node: None,
                        level: None,
                    };
                    (None, Command::Bootstrap(first))
                } else {
                    let name = format!("n{number}");
                    let made = CreateNamespace { name, admin: first_key(number) };
                    (Some(KeyId(1)), Command::CreateNamespace(Box::new(made)))
                };
                let namespace = NamespaceId::DEFAULT;
                encode(&Envelope { request, credential, namespace, request_key: None, command })
            })
            .collect();
        let header = BatchHeader { level: 1, time: LogTime(index), proposer: NodeId(1) };
        let batch = BatchBytes(ledger::forms::encode_batch(&header, &commands).into());
        let log_id = LogId { leader_id: LeaderId { term, node_id: 1 }, index };
        Entry { log_id, payload: Payload::Normal(batch) }
    }

    fn chunk(entries: &[Entry]) -> Chunk {
        let mut chunk = Chunk::default();
        for entry in entries {
            chunk.push(entry.clone(), true);
        }
        chunk
    }

    struct Node {
        _dir: tempfile::TempDir,
        state: Arc<StateStore>,
        applied: Applied,
        ahead: Ahead,
    }

    impl Node {
        /// With the first entry applied.
        fn new() -> Self {
            let dir = tempfile::tempdir().expect("dir");
            let state = Arc::new(
                StateStore::open(dir.path(), &store::MasterKey::new([7; 32])).expect("state"),
            );
            let mut applied = Applied::default();
            apply::apply(&state, &mut applied, chunk(&[entry(1, 1, 1)])).expect("applied");
            let ahead = Ahead::of(NodeId(1));
            ahead.rest(&applied);
            Self { _dir: dir, state, applied, ahead }
        }

        /// Applies entries only if they were computed ahead.
        async fn take(&mut self, entries: &[Entry]) -> Option<Outcome> {
            let taken = self.ahead.take(&self.applied, &chunk(entries));
            let outcome = match taken {
                Some(Speculation::Done(prepared)) => {
                    Some(prepared.write(&self.state, &mut self.applied).expect("written"))
                }
                Some(Speculation::Background(background)) => {
                    let (outcome, applied) =
                        background.write().await.expect("runs").expect("written");
                    self.applied = applied;
                    Some(outcome)
                }
                None => None,
            };
            self.ahead.rest(&self.applied);
            outcome
        }
    }

    #[tokio::test]
    async fn what_is_worked_out_ahead_is_what_is_worked_out_late() {
        // Without a command it is small; creating a namespace never is.
        for (entries, namespaces) in [(3, 0), (1, 1), (3, 2), (1, 100), (4, 60)] {
            let (mut early, mut late) = (Node::new(), Node::new());
            let entries: Vec<_> = (2..2 + entries).map(|at| entry(1, at, namespaces)).collect();
            early.ahead.work(&early.state, &entries);
            let (_, before) = early.state.state_hash().expect("hash");
            assert_eq!(early.state.state_hash().expect("hash").1, before, "nothing is written yet");
            let early_outcome = early.take(&entries).await.expect("worked out");
            let late_outcome = apply::apply(&late.state, &mut late.applied, chunk(&entries));
            assert_eq!(early_outcome.replies, late_outcome.expect("applied").replies);
            assert_eq!(early.applied.log_id, late.applied.log_id);
            assert_eq!(
                early.state.state_hash().expect("hash"),
                late.state.state_hash().expect("hash")
            );
        }
    }

    #[tokio::test]
    async fn it_is_used_for_nothing_but_the_entries_and_the_state_it_was_made_for() {
        let mut node = Node::new();
        let (second, other) = (entry(1, 2, 1), entry(2, 2, 1));
        node.ahead.work(&node.state, std::slice::from_ref(&second));
        assert!(node.take(std::slice::from_ref(&other)).await.is_none(), "another leader's entry");
        assert!(node.take(std::slice::from_ref(&second)).await.is_none(), "permanently discarded");

        node.ahead.work(&node.state, &[entry(1, 3, 1)]);
        assert!(node.take(&[entry(1, 3, 1)]).await.is_none(), "it does not follow");

        node.ahead.work(&node.state, &[second.clone(), entry(1, 3, 1)]);
        assert!(node.take(std::slice::from_ref(&second)).await.is_none(), "a part of it");

        node.ahead.work(&node.state, std::slice::from_ref(&second));
        apply::apply(&node.state, &mut node.applied, chunk(&[other])).expect("applied");
        assert!(node.take(&[second]).await.is_none(), "the state has moved");

        let third = [entry(2, 3, 1)];
        assert!(node.ahead.take(&node.applied, &chunk(&third)).is_none());
        node.ahead.work(&node.state, &third);
        assert!(node.take(&third).await.is_none(), "the state was moving");
    }

    #[tokio::test]
    async fn only_the_node_that_proposed_an_entry_keeps_its_replies() {
        let mut hashes = Vec::new();
        for (id, replies) in [(1, 3), (2, 0)] {
            let mut node = Node { ahead: Ahead::of(NodeId(id)), ..Node::new() };
            node.ahead.rest(&node.applied);
            let entries = [entry(1, 2, 3)];
            node.ahead.work(&node.state, &entries);
            assert_eq!(node.take(&entries).await.expect("worked out").replies[0].len(), replies);
            hashes.push(node.state.state_hash().expect("hash"));
        }
        assert_eq!(hashes[0], hashes[1]);
    }

    #[test]
    fn who_lets_it_go_finds_the_state_released() {
        let Node { _dir, state, ahead, .. } = Node::new();
        ahead.work(&state, &[entry(1, 2, 100)]);
        assert_eq!(Arc::strong_count(&state), 2, "the thread waits to hear of a commit");
        drop(ahead);
        assert_eq!(Arc::strong_count(&state), 1);
    }
}
