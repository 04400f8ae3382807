//! Bit rot: a flipped bit in the files of a node when it restarts.
//!
//! Such a node cannot continue once it detects that, and is never repaired: two are left. So it
//! happens to one node in some of the runs, and no clock is wrong in those.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;

use crate::cluster::Cluster;

/// One run in this many has it.
const ONE_IN: u64 = 5;

/// Whether a seed has it.
pub(crate) fn befalls(seed: u64) -> bool {
    seed.is_multiple_of(ONE_IN)
}

/// When it is to happen, if at all.
pub(crate) fn when(cluster: &Cluster, plan: &mut StdRng, lasts: Duration) -> Option<Duration> {
    cluster.is_to_be_damaged.then(|| lasts.mul_f64(plan.random_range(0.2..0.9)))
}

/// Flips a bit in one of the files below a directory; returns its place.
pub(crate) fn flip_bit(dir: &Path, plan: &mut StdRng) -> io::Result<String> {
    let mut files = Vec::new();
    below(dir, &mut files)?;
    // The directory lists them in an arbitrary order.
    files.sort();
    let path = &files[plan.random_range(0..files.len())];
    let mut bytes = fs::read(path)?;
    let at = plan.random_range(0..bytes.len());
    bytes[at] ^= 1 << plan.random_range(0..8_u32);
    fs::write(path, bytes)?;
    Ok(format!("byte {at} of {}", path.display()))
}

/// A wrong bit in what the log wrote after its last mark looks like a torn end: no disk can tell
/// the two apart, and such a node is behind without knowing it.
fn is_of_log(path: &Path) -> bool {
    path.components().any(|part| part.as_os_str() == "raft")
        && path.extension().is_some_and(|end| end == "wal")
}

/// All files that are not empty, except for the log's WAL.
fn below(dir: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            below(&entry.path(), files)?;
        } else if entry.metadata()?.len() > 0 && !is_of_log(&entry.path()) {
            files.push(entry.path());
        }
    }
    Ok(())
}
