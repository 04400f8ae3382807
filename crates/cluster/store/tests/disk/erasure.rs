//! Erasure from files. The data is not encrypted here, so that a search shows whether it is gone.

use std::path::Path;
use std::sync::mpsc;

use ledger::forms::Writes;
use ledger::forms::table::{self, Meta, Table};
use ledger::query::Read;
use store::log::{LogOptions, LogStore};
use store::state::{StateStore, Unerased};
use store::{MasterKey, StoreError};
use types::LogTime;
use types::codec::encode;

use crate::common::{MASTER, applied, erase, is_in_files, key};

const ERASED: &[u8] = b"q7w2e9r4t1y8u3i6";
const KEPT: &[u8] = b"z5x8c3v6b0n2m9a4";

fn with_two_rows(dir: &Path) -> StateStore {
    let store = StateStore::open(dir, &MASTER).unwrap();
    let mut writes = Writes::from([(table::meta(Meta::LogTime), Some(encode(&LogTime(10))))]);
    writes.insert(&key(1, Table::Payloads, 1), Some(ERASED));
    writes.insert(&key(1, Table::Payloads, 2), Some(KEPT));
    store.write(&writes, &applied(1)).unwrap();
    store
}

/// Deletes the first row, in an entry whose log time is ten times its index.
fn redact(store: &StateStore, index: u64) {
    let time = (table::meta(Meta::LogTime), Some(encode(&LogTime(index * 10))));
    let mut writes = Writes::from([time, (key(1, Table::Payloads, 1), None)]);
    writes.chores.erasure = true;
    store.write(&writes, &applied(index)).unwrap();
}

fn since(store: &StateStore) -> Option<u64> {
    store.unerased().map(|Unerased { since, .. }| since.0)
}

#[test]
fn redacted_data_leaves_tables_and_snapshots() {
    let dir = tempfile::tempdir().unwrap();
    let store = with_two_rows(dir.path());
    store.checkpoint().unwrap();
    assert_eq!(since(&store), None);
    redact(&store, 2);
    redact(&store, 3);
    // The newest snapshot is replaced although nothing is applied after it.
    store.checkpoint().unwrap();
    drop(store);
    let store = StateStore::open(dir.path(), &MASTER).unwrap();
    assert!(since(&store) == Some(20) && is_in_files(dir.path(), ERASED));
    erase(&store);
    assert!(!is_in_files(dir.path(), ERASED) && is_in_files(dir.path(), KEPT));
    store.latest_snapshot().unwrap().unwrap().verify().unwrap();
    drop(store);
    assert_eq!(since(&StateStore::open(dir.path(), &MASTER).unwrap()), None);
}

#[test]
fn compaction_frees_archived_rows_and_is_remembered() {
    let dir = tempfile::tempdir().unwrap();
    let store = with_two_rows(dir.path());
    store.checkpoint().unwrap();
    store.write(&Writes::from([(key(1, Table::Payloads, 1), None)]), &applied(2)).unwrap();
    store.compact(7, 0).unwrap();
    assert!(!is_in_files(dir.path(), ERASED) && is_in_files(dir.path(), KEPT));
    drop(store);
    let store = StateStore::open(dir.path(), &MASTER).unwrap();
    assert_eq!(store.archived_at_compaction().unwrap(), 7);
}

#[test]
fn an_erasure_waits_for_a_read_that_still_sees_the_data() {
    let dir = tempfile::tempdir().unwrap();
    let store = with_two_rows(dir.path());
    std::thread::scope(|threads| {
        let reading = |view: &dyn Read, _| {
            redact(&store, 2);
            threads.spawn(|| erase(&store));
            // The flush comes just before the compaction.
            while store.flushed_index() < Some(2) {
                std::thread::yield_now();
            }
            for _ in 0..20_000 {
                assert_eq!(view.get(&key(1, Table::Payloads, 1)).unwrap().unwrap(), ERASED);
            }
        };
        store.with_view(reading).unwrap();
    });
    assert!(!is_in_files(dir.path(), ERASED));
}

#[test]
fn a_redaction_during_an_erasure_is_left_for_the_next_one() {
    let dir = tempfile::tempdir().unwrap();
    let store = with_two_rows(dir.path());
    redact(&store, 2);
    let refused = store.erase_from_tables(u64::MAX);
    assert!(matches!(refused, Err(StoreError::NoRoomToRewrite { .. })), "{refused:?}");
    assert_eq!(store.erase_from_tables(0).unwrap(), Some(2));
    redact(&store, 3);
    store.finish_erasure().unwrap();
    assert_eq!(since(&store), Some(30));
}

#[test]
fn a_snapshot_passes_on_what_is_left_to_erase() {
    // Whether the sender has erased, whether the receiver has the data, and its debt afterwards.
    let cases = [(false, false, 20), (false, true, 10), (true, true, 10), (true, false, 20)];
    for (has_erased, has_data, expected) in cases {
        let [from, to] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let sender = with_two_rows(from.path());
        redact(&sender, 2);
        if has_erased {
            erase(&sender);
        }
        let open = || StateStore::open(to.path(), &MASTER).unwrap();
        let receiver = if has_data { with_two_rows(to.path()) } else { open() };
        receiver.install(&sender.checkpoint().unwrap().dir).unwrap();
        drop(receiver);
        assert_eq!(since(&open()), Some(expected), "{has_erased} {has_data}");
    }
}

fn append(log: &LogStore, index: u64, payload: &[u8]) {
    let (sender, synced) = mpsc::channel();
    let done = Box::new(move |result| _ = sender.send(result));
    log.append(vec![(index, payload.to_vec())], done).unwrap();
    synced.recv().unwrap().unwrap();
}

const SMALL_FILES: LogOptions =
    LogOptions { tail_bytes: 0, memtable_bytes: 128 * 1024, before_sync: None };

#[test]
fn purged_entries_leave_the_tables_and_the_reused_files_of_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let log = LogStore::open(dir.path(), &SMALL_FILES, &MASTER).unwrap();
    // Enough to fill every WAL file several times.
    (0..300).for_each(|index| append(&log, index, &ERASED.repeat(256)));
    append(&log, 300, KEPT);
    log.purge_through(299, b"purged").unwrap();
    assert!(is_in_files(dir.path(), ERASED));
    log.erase_purged(None).unwrap();
    assert!(!is_in_files(dir.path(), ERASED));
    // The files that replaced the old ones work like them.
    (301..400).for_each(|index| append(&log, index, &KEPT.repeat(256)));
    drop(log);
    let log = LogStore::open(dir.path(), &SMALL_FILES, &MASTER).unwrap();
    assert_eq!(log.read(0..u64::MAX, usize::MAX).unwrap().len(), 100);
}

#[test]
fn the_log_keeps_a_key_for_as_long_as_an_entry_needs_it() {
    let dir = tempfile::tempdir().unwrap();
    let open = |master: &MasterKey| LogStore::open(dir.path(), &SMALL_FILES, master);
    let log = open(&MASTER).unwrap();
    append(&log, 0, b"plain");
    log.begin_encryption();
    append(&log, 1, ERASED);
    append(&log, 2, KEPT);
    let change = log.change_key().unwrap();
    append(&log, 3, KEPT);
    assert!(!is_in_files(dir.path(), ERASED) && !is_in_files(dir.path(), KEPT));
    log.purge_through(1, b"purged").unwrap();
    assert!(log.has_entries_before(change));
    log.erase_purged(Some(change)).unwrap();
    drop(log);

    let other = MasterKey::new([8; 32]);
    assert!(matches!(open(&other).err(), Some(StoreError::OtherDataKey)));
    let log = open(&MASTER).unwrap();
    assert!(log.is_encrypted());
    assert_eq!(log.read(0..9, usize::MAX).unwrap(), [(2, KEPT.into()), (3, KEPT.into())]);
}
