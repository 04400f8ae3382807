//! Format 11: whatever is written, rewritten or rotated, the rows are those of an ordered map.

use std::path::Path;

use ledger::forms::Writes;
use ledger::forms::table::{self, Table};
use ledger::query::{Direction, MapState, Read};
use proptest::collection::vec;
use proptest::prelude::*;
use store::state::StateStore;
use store::{MasterKey, StoreError};
use types::{IntentId, NamespaceId};

use crate::common::{MASTER, applied, erase, is_in_files, key, raise_level};
use crate::state::scan;

#[derive(Debug, Clone)]
enum Step {
    /// Keys with the lengths of their values, or `None` to delete them.
    Write(Vec<(Vec<u8>, Option<usize>)>),
    /// Raises the level; after the first time, it is a rotation.
    Raise,
    Rewrite(usize),
    StoreBuffer,
    Reopen,
}

/// Keys of every form, close enough to share pages and to cross their borders.
fn any_key() -> impl Strategy<Value = Vec<u8>> {
    (0..3_u32, 0..8_u8, 10..40_u64).prop_map(|(namespace, kind, number)| {
        let (space, id) = (NamespaceId(namespace), IntentId(number));
        match kind {
            0 => table::intent(space, id),
            1 => table::content(space, id, 1),
            2 => table::content(space, id, 2),
            3 => table::leaf(number),
            4 => table::intent_by_phase(space, u8::from(number % 3 == 0), id),
            5 => table::payload(space, id, 1),
            6 => key(namespace, Table::Agents, number),
            _ => key(namespace, Table::Windows, number),
        }
    })
}

fn any_step() -> impl Strategy<Value = Step> {
    // 4,096 bytes is the longest row inside a page.
    let length = prop::sample::select(vec![0, 1, 300, 4_096, 4_097, 70_000]);
    prop_oneof![
        6 => vec((any_key(), prop::option::weighted(0.7, length)), 0..40).prop_map(Step::Write),
        2 => Just(Step::Raise),
        4 => (1..12_usize).prop_map(Step::Rewrite),
        3 => Just(Step::StoreBuffer),
        1 => Just(Step::Reopen),
    ]
}

/// A key, or its beginning.
fn any_bound() -> impl Strategy<Value = Vec<u8>> {
    (any_key(), 0..24_usize).prop_map(|(key, length)| key[..length.min(key.len())].to_vec())
}

fn assert_same(read: &dyn Read, map: &MapState, bounds: &[(Vec<u8>, Vec<u8>)]) {
    let all = (Vec::new(), vec![0xff; 20]);
    for (from, to) in bounds.iter().chain([&all]) {
        for direction in [Direction::Ascending, Direction::Descending] {
            let is_same = scan(read, from, to, direction) == scan(map, from, to, direction);
            assert!(is_same, "{from:?} {to:?} {direction:?}");
        }
    }
    for key in map.0.keys().chain(bounds.iter().map(|(from, _)| from)) {
        assert!(read.get(key).unwrap().as_ref() == map.0.get(key), "{key:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn rows_are_those_of_an_ordered_map(
        steps in vec(any_step(), 1..20),
        bounds in vec((any_bound(), any_bound()), 12),
    ) {
        let dir = tempfile::tempdir().unwrap();
        let mut store = StateStore::open(dir.path(), &MASTER).unwrap();
        let (mut map, mut written) = (MapState::default(), Vec::new());
        for (index, step) in (0_u8..).zip(steps) {
            let mut writes = Writes::new();
            match step {
                Step::Write(rows) => for (key, length) in rows {
                    let bytes = key.iter().map(|byte| byte ^ index).cycle();
                    let value = length.map(|length| bytes.take(length).collect::<Vec<_>>());
                    writes.insert(&key, value.as_deref());
                    written.push(key);
                },
                Step::Raise => writes = raise_level(),
                Step::Rewrite(steps) => (0..steps).for_each(|_| _ = store.rewrite_some().unwrap()),
                Step::StoreBuffer => store.store_buffer().unwrap(),
                Step::Reopen => {
                    store.flush().unwrap();
                    drop(store);
                    store = StateStore::open(dir.path(), &MASTER).unwrap();
                }
            }
            map.write(&writes);
            store.write(&writes, &applied(index.into())).unwrap();
            store.with_view(|view, _| assert_same(view, &map, &bounds)).unwrap();
            store.with_live(|live| assert_same(live, &map, &bounds));
            // Views cache rows, so a deleted row must be asked for too.
            for key in &written {
                let found = store.with_view(|view, _| view.get(key).unwrap()).unwrap();
                assert!(found.as_ref() == map.0.get(key), "{key:?}");
            }
        }
        // The old keys are gone after this, so nothing may depend on them.
        while store.rewrite_some().unwrap() {}
        store.flush().unwrap();
        drop(store);
        let store = StateStore::open(dir.path(), &MASTER).unwrap();
        store.with_live(|live| assert_same(live, &map, &bounds));
    }
}

/// A state from before encryption with so many intents, each with the same text.
fn plain_state(dir: &Path, intents: u64, text: &[u8]) -> StateStore {
    let store = StateStore::open(dir, &MASTER).unwrap();
    let mut writes = Writes::new();
    for id in (0..intents).map(IntentId) {
        writes.insert(&table::content(NamespaceId::DEFAULT, id, 1), Some(text));
        writes.insert(&table::payload(NamespaceId::DEFAULT, id, 1), Some(text));
    }
    store.write(&writes, &applied(1)).unwrap();
    store
}

#[test]
fn reads_that_began_earlier_find_rows_that_a_rewrite_has_moved() {
    let dir = tempfile::tempdir().unwrap();
    let store = plain_state(dir.path(), 2_000, b"text");
    store.write(&raise_level(), &applied(2)).unwrap();
    let (first, last) = (key(1, Table::Contents, 0), key(1, Table::Payloads, u64::MAX));
    let check = |read: &dyn Read| {
        for id in (0..2_000).map(IntentId) {
            let row = read.get(&table::content(NamespaceId::DEFAULT, id, 1)).unwrap();
            assert_eq!(row.as_deref(), Some(&b"text"[..]), "{id}");
        }
        assert_eq!(scan(read, &first, &last, Direction::Ascending).len(), 4_000);
    };
    let during = |view: &dyn Read, _| {
        store.with_live(|live| {
            while store.rewrite_some().unwrap() {
                check(live);
            }
            check(live);
        });
        check(view);
    };
    store.with_view(during).unwrap();
}

#[test]
fn raising_the_level_encrypts_what_was_stored_before() {
    let (dir, text) = (tempfile::tempdir().unwrap(), b"ada.k7q2x@example.com");
    let store = plain_state(dir.path(), 100, text);
    store.checkpoint().unwrap();
    store.write(&raise_level(), &applied(2)).unwrap();
    let hash = store.state_hash().unwrap();
    assert!(store.is_rewriting() && is_in_files(dir.path(), text));
    erase(&store);
    assert!(!store.is_rewriting() && !is_in_files(dir.path(), text));
    assert_eq!(store.state_hash().unwrap(), hash);

    drop(store);
    let refused = StateStore::open(dir.path(), &MasterKey::new([8; 32])).err();
    assert!(matches!(refused, Some(StoreError::OtherDataKey)), "{refused:?}");
}

/// Some of the bytes that the database has for the storage keys, and for each payload.
fn ciphertexts(dir: &Path) -> Vec<Vec<u8>> {
    let (options, dir) = (rocksdb::Options::default(), dir.join("state/gen-1"));
    let db =
        rocksdb::DB::open_cf_for_read_only(&options, dir, ["meta", "payloads"], false).unwrap();
    let keys = db.get_cf(db.cf_handle("meta").unwrap(), b"keys").unwrap().unwrap();
    let payloads = db.iterator_cf(db.cf_handle("payloads").unwrap(), rocksdb::IteratorMode::Start);
    let all = payloads.map(|row| row.unwrap().1.into_vec()).chain([keys]);
    all.map(|value| value[14..26].to_vec()).collect()
}

#[test]
fn a_rotation_leaves_neither_old_ciphertext_nor_old_keys() {
    let dir = tempfile::tempdir().unwrap();
    let store = plain_state(dir.path(), 5, b"text");
    store.write(&raise_level(), &applied(2)).unwrap();
    erase(&store);
    let old = ciphertexts(dir.path());
    assert!(old.len() == 6 && old.iter().all(|bytes| is_in_files(dir.path(), bytes)));

    let mut rotation = Writes::new();
    rotation.chores.rotation = true;
    store.write(&rotation, &applied(3)).unwrap();
    erase(&store);
    assert!(!old.iter().any(|bytes| is_in_files(dir.path(), bytes)));
}

#[test]
fn a_row_that_was_moved_in_the_database_is_damage() {
    let dir = tempfile::tempdir().unwrap();
    let store = plain_state(dir.path(), 2, b"text");
    store.write(&raise_level(), &applied(2)).unwrap();
    erase(&store);
    drop(store);
    let [one, other] = [0, 1].map(|id| table::payload(NamespaceId::DEFAULT, IntentId(id), 1));
    {
        let (options, path) = (rocksdb::Options::default(), dir.path().join("state/gen-1"));
        let names = rocksdb::DB::list_cf(&options, &path).unwrap();
        let db = rocksdb::DB::open_cf(&options, path, names).unwrap();
        let (rows, place) = (db.cf_handle("payloads").unwrap(), |key| [&[0xfe][..], key].concat());
        db.put_cf(rows, place(&one), db.get_cf(rows, place(&other)).unwrap().unwrap()).unwrap();
    }
    let store = StateStore::open(dir.path(), &MASTER).unwrap();
    assert!(store.with_live(|live| live.get(&other)).is_ok() && store.damage().what().is_none());
    assert!(store.with_live(|live| live.get(&one)).is_err());
    assert!(store.damage().what().unwrap().contains("cannot be decrypted"));
}
