//! Logs of random histories, as released builds wrote them, replay to the same bytes for ever.
//!
//! The gate no longer builds the commands of old feature levels, so only these logs and the samples
//! of `tests/upgrade` reach the ledger's old rules as a release did.

use std::fs::{self, File};
use std::io::Write as _;
use std::process::{Command, Stdio};

use ledger::forms::table::{self, Meta};
use ledger::query::MapState;
use ledger::session::Session;
use types::LogIndex;
use types::codec::{decode, encode};
use types::levels::FEATURE_LEVEL;

use crate::campaign::{Campaign, Recording};
use crate::setting;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/released/logs");
const HISTORIES: u64 = 60;

/// The rows before a history, its entries with their indexes, and the hash of all writes after it.
type StoredLog = (Vec<(Vec<u8>, Vec<u8>)>, Vec<(u64, Vec<u8>)>, Vec<u8>);

#[test]
fn stored_logs_replay_to_the_same_bytes() {
    if std::env::var_os("SAVE_LOGS").is_some() {
        save(setting("LEVEL", FEATURE_LEVEL));
    }
    let mut replayed = 0;
    for file in fs::read_dir(FOLDER).unwrap() {
        let path = file.unwrap().path();
        let unpacked = Command::new("xz").arg("-dc").arg(&path).output().unwrap();
        let logs: Vec<StoredLog> = decode(&unpacked.stdout, "stored logs").unwrap();
        for (number, (before, entries, hash)) in logs.into_iter().enumerate() {
            let mut rows = MapState(before.into_iter().collect());
            for (index, batch) in entries {
                let mut session = Session::open(&rows).unwrap();
                session.apply(LogIndex(index), &batch).unwrap();
                let writes = session.finish().unwrap();
                rows.write(&writes);
            }
            assert_eq!(write_hash(&rows), hash, "history {number} of {}", path.display());
            replayed += 1;
        }
    }
    assert!(replayed >= HISTORIES, "{FOLDER} has only {replayed} histories");
}

fn save(level: u32) {
    let mut campaign = Campaign::at_level(level);
    let stored = |seed| -> StoredLog {
        let Recording { before, entries, after } = campaign.record(seed);
        let entries = entries.into_iter().map(|entry| (entry.index.0, entry.batch));
        (before.0.into_iter().collect(), entries.collect(), write_hash(&after))
    };
    let logs: Vec<_> = (0..HISTORIES).map(stored).collect();
    let file = File::create_new(format!("{FOLDER}/level-{level}.cbor.xz")).unwrap();
    let mut xz = Command::new("xz").stdin(Stdio::piped()).stdout(file).spawn().unwrap();
    xz.stdin.take().unwrap().write_all(&encode(&logs)).unwrap();
    assert!(xz.wait().unwrap().success());
}

fn write_hash(rows: &MapState) -> Vec<u8> {
    rows.0[&table::meta(Meta::WriteHash)].clone()
}
