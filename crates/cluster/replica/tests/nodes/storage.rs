//! Raft's own suite for storage, on real directories.

use std::sync::Arc;

use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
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
        let log = RaftLog::new(Arc::new(log), state, Ahead::of(types::NodeId(1)));
        let machine = StateMachine::open(log.clone(), Listeners::default());
        Ok((dir, log, machine.expect("machine")))
    }
}

#[tokio::test]
async fn storage_keeps_rafts_contract() {
    Suite::test_all(Directories).await.expect("the whole suite");
}
