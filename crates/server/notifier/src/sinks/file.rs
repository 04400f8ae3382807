//! A file of this node: lines are appended, and are on the disk before the ledger records it.
//!
//! The file is opened again for each part, so log rotation by renaming works. Invariant: a line
//! that a fault has truncated is removed before anything is appended, and the directory entry of a
//! file with complete lines is on the disk too.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use crate::sinks::SinkContext;
use crate::sinks::lines;
use crate::sinks::send::Part;
use crate::undelivered::Undelivered;

/// For the node's own user, and for a group that ships it.
const MODE: u32 = 0o640;
/// Bytes that are read at once to find the end of the last complete line.
const LOOK_BYTES: u64 = 64 * 1024;

/// Appends a part.
pub(super) async fn append(context: &SinkContext, part: &Part) -> Result<(), Undelivered> {
    let name = (part.namespace.clone(), part.sink.name.clone());
    let Some(path) = context.files.get(&name).cloned() else {
        let why = "the configuration of the leader names no file for it";
        return Err(Undelivered::because(why));
    };
    let text = lines::text(&part.lines);
    let written = tokio::task::spawn_blocking(move || {
        write(&path, text.as_bytes()).map_err(|error| format!("{}: {error}", path.display()))
    });
    let failed = |detail| Undelivered {
        detail: Some(detail),
        ..Undelivered::because("the leader cannot write its file")
    };
    written.await.map_err(|error| failed(error.to_string()))?.map_err(failed)
}

fn write(path: &Path, text: &[u8]) -> io::Result<()> {
    let mut options = OpenOptions::new();
    let mut file = options.read(true).append(true).create(true).mode(MODE).open(path)?;
    // Another part may still be written, for a sink that was deleted and created again.
    file.lock()?;
    let end = end_of_lines(&mut file)?;
    if file.metadata()?.len() > end {
        file.set_len(end)?;
    }
    if end == 0 {
        // It may be new.
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        File::open(directory.unwrap_or(Path::new(".")))?.sync_all()?;
    }
    let written = file.write_all(text).and_then(|()| file.sync_data());
    if written.is_err() {
        // On a full disk each retry would else use up the remaining space, for lines that are sent
        // again.
        file.set_len(end)?;
    }
    written
}

/// Where the last complete line ends.
fn end_of_lines(file: &mut File) -> io::Result<u64> {
    let mut end = file.metadata()?.len();
    while end > 0 {
        let from = end.saturating_sub(LOOK_BYTES);
        file.seek(SeekFrom::Start(from))?;
        let mut bytes = Vec::new();
        (&*file).take(end - from).read_to_end(&mut bytes)?;
        if let Some(at) = bytes.iter().rposition(|byte| *byte == b'\n') {
            return Ok(from + at as u64 + 1);
        }
        end = from;
    }
    Ok(0)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_line_that_was_cut_off_is_written_again_whole() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("audit.ndjson");
        let long = "x".repeat(200_000);
        for (there, kept) in [
            ("", ""),
            ("one\n", "one\n"),
            ("one\ntw", "one\n"),
            ("tw", ""),
            (&*format!("one\n{long}"), "one\n"),
            (&*format!("{long}\n"), &*format!("{long}\n")),
        ] {
            fs::write(&path, there).unwrap();
            write(&path, b"two\n").unwrap();
            assert!(fs::read_to_string(&path).unwrap() == format!("{kept}two\n"));
        }
        fs::remove_file(&path).unwrap();
        write(&path, b"two\n").unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "two\n", "it was renamed");
    }
}
