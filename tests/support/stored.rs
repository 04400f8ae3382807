//! What a node has on its disk: its files as they are, and its rows through the store.

use std::fs;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use cluster_keys::seal::DataKey;
use ledger::query::{Direction, Read};
use store::MasterKey;
use store::log::{LogOptions, LogStore};
use store::state::StateStore;

/// The master key of the nearest `data.key` above a data directory.
pub fn master_key(data_dir: &Path) -> MasterKey {
    let mut files = data_dir.ancestors().map(|dir| fs::read_to_string(dir.join("data.key")));
    let text = files.find_map(Result::ok).expect("a data key");
    replica::master_key(&DataKey::parse(&text).expect("a key file"))
}

/// The state of a stopped node.
pub fn state(data_dir: &Path) -> StateStore {
    StateStore::open(data_dir, &master_key(data_dir)).expect("its state")
}

/// All entries of the log of a stopped node, decrypted.
pub fn entries(data_dir: &Path) -> Vec<u8> {
    let log = LogStore::open(data_dir, &LogOptions::default(), &master_key(data_dir));
    let entries = log.expect("its log").read(0..u64::MAX, usize::MAX).expect("its entries");
    entries.into_iter().flat_map(|(_, entry)| entry).collect()
}

/// Keys and values of all rows.
pub fn rows(state: &StateStore) -> Vec<u8> {
    let mut all = Vec::new();
    let mut row = |key: &[u8], value: &[u8]| {
        all.extend_from_slice(key);
        all.extend_from_slice(value);
        ControlFlow::Continue(())
    };
    let scan = |view: &dyn Read, _| view.scan(&[], &[u8::MAX; 64], Direction::Ascending, &mut row);
    state.with_view(scan).expect("a view").expect("its rows");
    all
}

/// Whether some bytes contain a text.
pub fn holds(bytes: &[u8], text: &str) -> bool {
    memchr::memmem::find(bytes, text.as_bytes()).is_some()
}

/// Reads a file, or all files of a folder. A running node may delete some meanwhile.
pub fn look_below(path: &Path, look: &mut dyn FnMut(&Path, &[u8])) {
    if let Ok(entries) = fs::read_dir(path) {
        entries.flatten().for_each(|entry| look_below(&entry.path(), look));
    } else if let Ok(bytes) = fs::read(path) {
        look(path, &bytes);
    }
}

/// The files below a folder that contain a text.
pub fn files_with(folder: &Path, text: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    look_below(folder, &mut |path, bytes| found.extend(holds(bytes, text).then(|| path.into())));
    found
}
