//! Shared by the state tests: a state in which every entry writes one row of its own.
#![allow(dead_code, unreachable_pub, reason = "each test binary uses its part")]

use std::fs;
use std::path::Path;

use ledger::forms::Writes;
use ledger::forms::table::{self, Meta, Table};
use store::MasterKey;
use store::state::{AppliedMeta, StateStore};
use types::Feature;

pub const MASTER: MasterKey = MasterKey::new([7; 32]);

pub fn key(namespace: u32, table: Table, number: u64) -> Vec<u8> {
    let mut key = namespace.to_be_bytes().to_vec();
    key.push(table as u8);
    key.extend(number.to_be_bytes());
    key
}

/// The row that entry `index` writes; entries alternate between the column families.
pub fn row(index: u64) -> Vec<u8> {
    let table = match index % 5 {
        0 => Table::Intents,
        1 => Table::Payloads,
        2 => Table::Leaves,
        3 => Table::Contents,
        _ => Table::IntentLeaves,
    };
    key(1, table, index)
}

pub fn applied(index: u64) -> AppliedMeta {
    AppliedMeta { index, applied: format!("id {index}").into(), membership: b"voters".to_vec() }
}

pub fn write(store: &StateStore, index: u64) {
    let rows = Writes::from([(row(index), Some(format!("value {index}").into()))]);
    store.write(&rows, &applied(index)).expect("write");
}

pub fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("create");
    for file in fs::read_dir(from).expect("list") {
        let path = file.expect("file").path();
        fs::copy(&path, to.join(path.file_name().expect("a name"))).expect("copy");
    }
}

/// The write that raises the feature level to the one with encryption.
pub fn raise_level() -> Writes {
    let level = types::codec::encode(&Feature::Encryption.level());
    let mut writes = Writes::from([(table::meta(Meta::FeatureLevel), Some(level))]);
    writes.chores.rotation = true;
    writes
}

/// Rewrites and erases as a node does in the background.
pub fn erase(store: &StateStore) {
    while store.rewrite_some().expect("a step") {}
    store.erase_from_tables(0).expect("the tables are rewritten");
    store.finish_erasure().expect("the snapshots are replaced");
}

/// Whether some file below a directory contains these bytes.
pub fn is_in_files(path: &Path, wanted: &[u8]) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| is_in_files(&entry.path(), wanted)),
        Err(_) => fs::read(path).is_ok_and(|bytes| memchr::memmem::find(&bytes, wanted).is_some()),
    }
}
