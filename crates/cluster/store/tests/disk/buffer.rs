//! The buffer of the state: what it spares the database, and what it must not.

use std::path::Path;

use ledger::forms::Writes;
use ledger::forms::table::Table;
use ledger::query::{Direction, Overlay, Read};
use store::state::StateStore;

use crate::common::{MASTER, applied, key, row, write};
use crate::state::scan;

/// Reads a row and then changes it, as the ledger does.
fn change(store: &StateStore, index: u64, key: &[u8], value: Option<&[u8]>) {
    let writes = store.with_live(|live| {
        let mut overlay = Overlay::new(live);
        overlay.get(key).unwrap();
        match value {
            Some(value) => overlay.put(key, value),
            None => overlay.delete(key),
        }
        overlay.into_writes()
    });
    store.write(&writes, &applied(index)).unwrap();
}

/// How many puts and deletions the database of a closed store has had.
fn database_writes(dir: &Path) -> u64 {
    let (options, path) = (rocksdb::Options::default(), dir.join("state/gen-1"));
    let names = rocksdb::DB::list_cf(&options, &path).unwrap();
    let db = rocksdb::DB::open_cf_for_read_only(&options, path, names, false).unwrap();
    db.latest_sequence_number()
}

#[test]
fn replaced_and_deleted_rows_never_reach_the_database() {
    let writes_after = |rounds: u64| {
        let dir = tempfile::tempdir().unwrap();
        let store = StateStore::open(dir.path(), &MASTER).unwrap();
        for round in 0..rounds {
            let (counter, passing) = (key(1, Table::PhaseCounts, 0), key(1, Table::Due, round));
            change(&store, 3 * round, &counter, Some(&round.to_be_bytes()));
            change(&store, 3 * round + 1, &passing, Some(b"soon gone"));
            change(&store, 3 * round + 2, &passing, None);
        }
        drop(store);
        database_writes(dir.path())
    };
    assert_eq!(writes_after(500), writes_after(1));
}

#[test]
fn deleting_a_buffered_row_also_deletes_its_stored_value() {
    let dir = tempfile::tempdir().unwrap();
    let store = StateStore::open(dir.path(), &MASTER).unwrap();
    let key = key(1, Table::Due, 1);
    change(&store, 0, &key, Some(b"stored"));
    store.store_buffer().unwrap();
    for (index, value) in (1..).zip([None, Some(&b"buffered"[..]), None]) {
        change(&store, index, &key, value);
    }
    let rows = || store.with_live(|live| scan(live, &[], &[0xff; 9], Direction::Ascending));
    assert_eq!(rows(), []);
    store.store_buffer().unwrap();
    assert_eq!(rows(), []);
}

#[test]
fn a_view_keeps_its_moment_while_the_buffer_fills_and_is_stored() {
    let dir = tempfile::tempdir().unwrap();
    let store = StateStore::open(dir.path(), &MASTER).unwrap();
    write(&store, 0);
    let during = |view: &dyn Read, _| {
        change(&store, 1, &row(0), None);
        (2..10_000).for_each(|index| write(&store, index));
        scan(view, &[], &[0xff; 9], Direction::Ascending)
    };
    assert_eq!(store.with_view(during).unwrap(), [(row(0), b"value 0".to_vec())]);
    let all = store.with_live(|live| scan(live, &[], &[0xff; 9], Direction::Ascending));
    assert_eq!(all.len(), 9_998);
}

#[test]
fn a_write_that_is_too_large_for_the_buffer_comes_after_those_in_it() {
    let dir = tempfile::tempdir().unwrap();
    let store = StateStore::open(dir.path(), &MASTER).unwrap();
    write(&store, 0);
    let large = vec![7; 2 << 20];
    store.write(&Writes::from([(row(0), Some(large.clone()))]), &applied(1)).unwrap();
    let read = || store.with_view(|view, index| (view.get(&row(0)).unwrap(), index)).unwrap();
    assert!(read() == (Some(large.clone()), Some(1)));
    store.flush().unwrap();
    assert!(read() == (Some(large), Some(1)));
}
