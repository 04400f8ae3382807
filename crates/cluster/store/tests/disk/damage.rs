//! Files that are damaged or lost under open stores.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use store::log::{LogOptions, LogStore};
use store::state::StateStore;
use store::{FileWatch, Loss};
use tempfile::TempDir;

use crate::common::{MASTER, applied, copy_dir, erase, write};

struct Node {
    log: LogStore,
    state: StateStore,
    watch: FileWatch,
    dir: TempDir,
}

impl Node {
    fn open() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let options = LogOptions { memtable_bytes: 64 * 1024, ..LogOptions::default() };
        let log = LogStore::open(dir.path(), &options, &MASTER).unwrap();
        let state = StateStore::open(dir.path(), &MASTER).unwrap();
        write(&state, 1);
        state.flush().unwrap();
        let node = Self { log, state, watch: FileWatch::new(dir.path()), dir };
        assert_eq!(node.check(), None);
        node
    }

    fn check(&self) -> Option<Loss> {
        self.watch.check(&self.log, &self.state)
    }

    /// The files of a directory whose names contain `part`, in order.
    fn files(&self, dir: &str, part: &str) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.dir.path().join(dir)).unwrap().flatten();
        let entries = entries.filter(|entry| entry.file_name().to_string_lossy().contains(part));
        let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
        paths.sort();
        paths
    }

    /// Flips a bit in the only payload, which opening the database does not read.
    fn flip_bit(&self) {
        for table in self.files("state/gen-1", ".sst") {
            let mut bytes = fs::read(&table).unwrap();
            if memchr::memmem::find(&bytes, b"payloads").is_some() {
                bytes[5] ^= 1;
                fs::write(table, bytes).unwrap();
            }
        }
    }
}

fn copy(from: &Path, to: &Path) {
    if from.is_dir() {
        copy_dir(from, to);
    } else {
        fs::copy(from, to).unwrap();
    }
}

#[test]
#[rustfmt::skip]
fn each_needed_file_is_missed() {
    let cases = [
        // directory, name, belongs to the log, a copy is a loss too
        ("",            "hwm",      true,  true),
        ("",            "raft",     true,  true),
        ("raft",        ".log",     true,  true),
        ("raft",        "MANIFEST", true,  true),
        ("raft",        "CURRENT",  true,  false),
        ("",            "CURRENT",  false, false),
        ("",            "snap",     false, false),
        ("state",       "gen-1",    false, true),
        ("state/gen-1", "MANIFEST", false, true),
        ("state/gen-1", ".sst",     false, false),
    ];
    for (dir, name, is_of_log, is_copy_lost) in cases {
        let node = Node::open();
        let (path, moved) = (node.files(dir, name).pop().unwrap(), node.dir.path().join("moved"));
        fs::rename(&path, &moved).unwrap();
        let found = node.check().map(|loss| matches!(loss, Loss::Log(_)));
        assert_eq!(found, Some(is_of_log), "{dir}/{name}");
        copy(&moved, &path);
        assert_eq!(node.check().is_some(), is_copy_lost, "a copy of {dir}/{name}");
    }
}

#[test]
fn a_truncated_file_is_lost() {
    for name in ["MANIFEST", "CURRENT", ".sst"] {
        let node = Node::open();
        fs::write(node.files("state/gen-1", name).pop().unwrap(), "").unwrap();
        assert!(node.check().is_some(), "{name}");
    }
}

#[test]
fn files_that_the_stores_discard_are_not_lost() {
    let node = Node::open();
    std::thread::scope(|scope| {
        let work = scope.spawn(|| {
            for index in 2..8 {
                node.log.append(vec![(index, vec![7; 100_000])], Box::new(|_| {})).unwrap();
                node.log.erase_purged(None).unwrap();
                write(&node.state, index);
                erase(&node.state);
            }
        });
        while !work.is_finished() {
            assert_eq!(node.check(), None);
        }
    });
    assert_eq!(node.state.damage().what(), None);
}

#[test]
fn a_backup_records_damage_from_before_or_after_the_digest() {
    for has_digest in [false, true] {
        let node = Node::open();
        if has_digest {
            let held = node.state.checkpoint().unwrap().hold().unwrap();
            held.verify_contents(&AtomicBool::new(false)).unwrap();
            node.state.back_up(&node.dir.path().join("hwm/not-a-directory")).unwrap_err();
            assert_eq!(node.state.damage().what(), None, "the target is at fault");
        }
        node.flip_bit();
        node.state.back_up(&node.dir.path().join("backups")).unwrap_err();
        assert!(node.state.damage().what().is_some(), "{has_digest}");
    }
}

#[test]
fn a_file_that_the_newest_snapshot_lacks_is_damage() {
    let node = Node::open();
    let snapshot = node.state.checkpoint().unwrap();
    fs::remove_file(snapshot.dir.join("CURRENT")).unwrap();
    assert!(store::reports_damage(&snapshot.hold().unwrap_err().to_string()));
    write(&node.state, 2);
    node.state.checkpoint().unwrap();
    assert!(!store::reports_damage(&snapshot.hold().unwrap_err().to_string()));
}

#[test]
fn damage_that_a_compaction_finds_is_recorded() {
    let node = Node::open();
    node.flip_bit();
    node.state.erase_from_tables(0).unwrap_err();
    assert_eq!(node.check(), None);
    assert!(node.state.damage().what().is_some());
    node.state.write(&ledger::forms::Writes::default(), &applied(2)).unwrap();
    let refused = node.state.store_buffer().unwrap_err();
    assert!(store::reports_damage(&refused.to_string()), "{refused}");
}
