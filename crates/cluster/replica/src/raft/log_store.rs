//! Raft's log on [`store::log`]: entries and votes in, durability reported by callbacks.
//!
//! Invariant: the log drops an entry only when a crash cannot take the state back before it.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::Arc;

use bytes::Bytes;
use futures::{Stream, stream};
use openraft::alias::{LogIdOf, VoteOf};
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{OptionalSend, RaftLogReader};
use store::log::{LogStore, MetaKind};
use store::state::StateStore;
use tokio::sync::oneshot;
use types::Feature;
use types::codec::CodecError;
use types::limits::REPLICATION_BYTES_MAX;

use crate::raft::ahead::Ahead;
use crate::raft::codec;
use crate::raft::pacing::LogEnds;
use crate::raft::types::{Entry, LogId, Payload, TypeConfig};

/// Raft reads a thousand entries or more ahead of the one that is applied, whatever their size. It
/// gets a larger batch than this as an empty one, and [`RaftLog::complete`] reads it later.
const READ_AHEAD_BYTES_MAX: usize = 64 * 1024;

/// The log in the form that Raft needs. Clones share it.
#[derive(Clone)]
pub struct RaftLog {
    log: Arc<LogStore>,
    pub(super) state: Arc<StateStore>,
    pub(super) ahead: Ahead,
    pub(crate) ends: LogEnds,
}

impl RaftLog {
    /// A log, and the state that is applied from it by a state machine that shares `ahead`.
    #[must_use]
    pub fn new(log: Arc<LogStore>, state: Arc<StateStore>, ahead: Ahead) -> Self {
        Self { log, state, ahead, ends: LogEnds::default() }
    }

    /// Restores the batch that was left out of an entry to apply. No real batch is empty.
    pub(super) fn complete(&self, entry: Entry) -> io::Result<Entry> {
        if !matches!(&entry.payload, Payload::Normal(batch) if batch.0.is_empty()) {
            return Ok(entry);
        }
        let index = entry.log_id.index;
        let stored = self.entries(index..index + 1, REPLICATION_BYTES_MAX)?.pop();
        stored.filter(|stored| stored.log_id == entry.log_id).ok_or_else(|| {
            io::Error::other(format!("log entry {index} was removed before it was applied"))
        })
    }

    fn meta<T>(
        &self,
        kind: MetaKind,
        decode: impl FnOnce(&[u8]) -> Result<T, CodecError>,
    ) -> io::Result<Option<T>> {
        let Some(bytes) = self.log.meta(kind)? else { return Ok(None) };
        decode(&bytes).map(Some).map_err(io::Error::other)
    }

    fn entries(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<Entry>> {
        let stored = self.log.read(range, bytes_max)?;
        stored
            .into_iter()
            .map(|(index, bytes)| codec::decode_entry(index, &bytes).map_err(io::Error::other))
            .collect()
    }
}

/// Whether an entry is of a cluster that encrypts its data. A node that catches up stores such
/// entries long before its own state has that feature level.
fn is_secret(entry: &Entry) -> bool {
    let Payload::Normal(batch) = &entry.payload else { return false };
    ledger::forms::batch_level(&batch.0).is_some_and(|level| Feature::Encryption.is_on_at(level))
}

fn half_open(range: &impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(start) => start.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(end) => end.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}

impl RaftLogReader<TypeConfig> for RaftLog {
    /// The entries to apply. None may be left out, so a purged one is an error.
    async fn entries_stream<RB>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = Result<Entry, io::Error>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let start = (self.clone(), half_open(&range), Vec::new().into_iter());
        Box::pin(stream::try_unfold(start, |(log, mut range, mut read)| async move {
            if read.len() == 0 {
                let purged = log.log.purged();
                if !range.is_empty() && purged.is_some_and(|purged| range.start <= purged) {
                    let what = format!("log entry {} was requested but is purged", range.start);
                    return Err(io::Error::other(what));
                }
                let entries = log.entries(range.clone(), REPLICATION_BYTES_MAX)?;
                read = entries.into_iter();
            }
            let next: Option<Entry> = read.next();
            Ok(next.map(|mut entry| {
                if let Payload::Normal(batch) = &mut entry.payload
                    && batch.0.len() > READ_AHEAD_BYTES_MAX
                {
                    batch.0 = Bytes::new();
                }
                range.start = entry.log_id.index + 1;
                (entry, (log, range, read))
            }))
        }))
    }

    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        self.entries(half_open(&range), usize::MAX)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        self.entries(start..end, REPLICATION_BYTES_MAX)
    }

    async fn read_vote(&mut self) -> Result<Option<VoteOf<TypeConfig>>, io::Error> {
        self.meta(MetaKind::Vote, codec::decode_vote)
    }
}

impl RaftLogStorage<TypeConfig> for RaftLog {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let last_purged_log_id = self.meta(MetaKind::LastPurged, codec::decode_log_id)?;
        let last_log_id = match self.log.last() {
            Some(last) => {
                self.entries(last..last + 1, usize::MAX)?.first().map(|entry| entry.log_id)
            }
            None => last_purged_log_id,
        };
        Ok(LogState { last_purged_log_id, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self::LogReader {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<TypeConfig>) -> Result<(), io::Error> {
        let (sender, receiver) = oneshot::channel();
        let done = Box::new(move |result| _ = sender.send(result));
        self.log.save_meta(MetaKind::Vote, &codec::encode_vote(vote), done)?;
        receiver.await.map_err(io::Error::other)?
    }

    async fn save_committed(
        &mut self,
        committed: Option<LogIdOf<TypeConfig>>,
    ) -> Result<(), io::Error> {
        self.ends.committed(committed.map(|id| id.index));
        let bytes = committed.as_ref().map(codec::encode_log_id).unwrap_or_default();
        Ok(self.log.save_meta_lazy(MetaKind::Committed, &bytes)?)
    }

    async fn read_committed(&mut self) -> Result<Option<LogIdOf<TypeConfig>>, io::Error> {
        let decode = |bytes: &[u8]| match bytes {
            [] => Ok(None),
            _ => codec::decode_log_id(bytes).map(Some),
        };
        Ok(self.meta(MetaKind::Committed, decode)?.flatten())
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries = entries.into_iter().collect::<Vec<_>>();
        if !self.log.is_encrypted() && (self.state.is_encrypted() || entries.iter().any(is_secret))
        {
            self.log.begin_encryption();
        }
        let encoded =
            entries.iter().map(|entry| (entry.log_id.index, codec::encode_entry(entry))).collect();
        let done = Box::new(move |result| callback.io_completed(result));
        self.log.append(encoded, done)?;
        // While the disk is busy, this thread can work ahead.
        self.ahead.work(&self.state, &entries);
        if let Some(last) = entries.last() {
            self.ends.appended(last.log_id.index);
        }
        Ok(())
    }

    async fn truncate_after(
        &mut self,
        last_log_id: Option<LogIdOf<TypeConfig>>,
    ) -> Result<(), io::Error> {
        Ok(self.log.truncate_after(last_log_id.map(|id| id.index))?)
    }

    async fn purge(&mut self, log_id: LogIdOf<TypeConfig>) -> Result<(), io::Error> {
        // What is applied but not flushed would need these entries after a power cut.
        if self.state.flushed_index() < Some(log_id.index) {
            self.state.flush()?;
        }
        let last_purged: LogId = log_id;
        Ok(self.log.purge_through(log_id.index, &codec::encode_log_id(&last_purged))?)
    }
}

#[cfg(test)]
mod tests {
    use futures::TryStreamExt as _;
    use openraft::entry::RaftEntry as _;
    use openraft::impls::leader_id_adv::LeaderId;
    use openraft::storage::RaftLogStorageExt as _;
    use store::MasterKey;
    use store::log::LogOptions;

    use super::*;
    use crate::raft::types::BatchBytes;

    #[tokio::test]
    async fn a_large_batch_stays_in_the_log_until_it_is_applied() {
        let (dir, key) = (tempfile::tempdir().unwrap(), MasterKey::new([7; 32]));
        let store = LogStore::open(dir.path(), &LogOptions::default(), &key).unwrap();
        let state = StateStore::open(dir.path(), &key).unwrap();
        let mut log = RaftLog::new(Arc::new(store), Arc::new(state), Ahead::of(types::NodeId(1)));
        let entry = |index, bytes| {
            let id = LogId { leader_id: LeaderId { term: 1, node_id: 2 }, index };
            Entry::new(id, Payload::Normal(BatchBytes(vec![7; bytes].into())))
        };
        let (small, large) = (entry(0, READ_AHEAD_BYTES_MAX), entry(1, READ_AHEAD_BYTES_MAX + 1));
        log.blocking_append([small.clone(), large.clone()]).await.unwrap();

        let ahead: Vec<Entry> = log.entries_stream(0..2).await.try_collect().await.unwrap();
        assert_eq!(ahead, [small.clone(), entry(1, 0)]);
        let applied: Vec<_> = ahead.into_iter().map(|one| log.complete(one).unwrap()).collect();
        assert_eq!(applied, [small, large]);
        assert!(log.complete(entry(2, 0)).is_err());
    }
}
