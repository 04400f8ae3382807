//! The file in which a node remembers that the backup's URL has had a backup of its cluster.
//!
//! Nothing else tells a new URL from a directory that is not mounted. An operator deletes the file
//! to let the cluster go on without its backup.

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::PathBuf;

use crate::backup::error::BackupError;
use crate::backup::settings::BackupSettings;
use crate::shared::Core;

pub(super) fn path(core: &Core) -> PathBuf {
    core.config.data_dir.join("backup-expected")
}

/// Whether the file names this cluster and this URL, or cannot be read.
pub(super) fn is_set(core: &Core, settings: &BackupSettings) -> bool {
    match fs::read(path(core)) {
        Ok(found) => found == content(core, settings).as_bytes(),
        Err(error) => error.kind() != ErrorKind::NotFound,
    }
}

pub(super) fn set(core: &Core, settings: &BackupSettings) -> Result<(), BackupError> {
    if is_set(core, settings) {
        return Ok(());
    }
    let path = path(core);
    let written = File::create(&path).and_then(|mut file| {
        file.write_all(content(core, settings).as_bytes())?;
        file.sync_all()
    });
    written.map_err(|error| BackupError::Other(format!("{}: {error}", path.display())))
}

fn content(core: &Core, settings: &BackupSettings) -> String {
    format!("{} {}\n", core.cluster_id, settings.url)
}
