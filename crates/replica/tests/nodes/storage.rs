//! Raft's own suite for storage, on real directories.

use std::sync::Arc;

use openraft::impls::leader_id_adv::LeaderId;
use openraft::storage::{RaftLogStorage as _, RaftLogStorageExt as _};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::{Entry, EntryPayload, LogId, RaftLogReader as _, StorageError};
use replica::raft::TypeConfig;
use replica::{Ahead, Listeners, RaftLog, StateMachine};
use store::log::{LogOptions, LogStore};
use store::state::StateStore;
use tempfile::TempDir;

struct Directories;

impl StoreBuilder<TypeConfig, RaftLog, StateMachine, TempDir> for Directories {
    async fn build(&self) -> Result<(TempDir, RaftLog, StateMachine), StorageError<TypeConfig>> {
        let dir = tempfile::tempdir().expect("dir");
        let log =
            LogStore::open(dir.path(), &LogOptions::default(), &store::MasterKey::new([7; 32]))
                .expect("log");
        let state =
            Arc::new(StateStore::open(dir.path(), &store::MasterKey::new([7; 32])).expect("state"));
        let ahead = Ahead::of(types::NodeId(1));
        let machine = StateMachine::open(state.clone(), ahead.clone(), Listeners::default());
        Ok((dir, RaftLog::new(Arc::new(log), state, ahead), machine.expect("machine")))
    }
}

#[tokio::test]
async fn storage_keeps_rafts_contract() {
    Suite::test_all(Directories).await.expect("the whole suite");
}

#[tokio::test]
async fn replication_reads_no_entries_from_behind_a_purge() {
    let (_dir, mut log, _machine) = Directories.build().await.expect("stores");
    let id = |index| LogId { leader_id: LeaderId { term: 1, node_id: 1 }, index };
    let entries = (0..10).map(|index| Entry { log_id: id(index), payload: EntryPayload::Blank });
    log.blocking_append(entries.collect::<Vec<_>>()).await.expect("appended");
    log.purge(id(4)).await.expect("purged");
    for (start, expected) in [(3, 0), (4, 0), (5, 5)] {
        let read = log.limited_get_log_entries(start, 10).await.expect("read");
        assert_eq!(read.len(), expected, "from {start}");
    }
}
