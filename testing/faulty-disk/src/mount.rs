//! The mount of a disk, and its end.
//!
//! Promise: neither a drop nor the end of the process waits for open files.

use std::io;
use std::path::{Path, PathBuf};

use fuser::{BackgroundSession, Config, MountOption, SessionACL};
use rustix::mount::{UnmountFlags, unmount};

use crate::Disk;
use crate::fuse::FuseAdapter;

/// A mounted disk. Dropping it unmounts it; open files stay usable.
#[derive(Debug)]
pub struct Mounted {
    at: PathBuf,
    _session: BackgroundSession,
}

impl Mounted {
    pub(crate) fn new(disk: Disk, at: &Path) -> io::Result<Self> {
        let at = at.canonicalize()?;
        let mut config = Config::default();
        config.mount_options = vec![MountOption::FSName("faulty-disk".to_owned())];
        config.acl = SessionACL::All;
        let session = fuser::spawn_mount(FuseAdapter::new(disk), &at, &config)?;
        Ok(Self { at, _session: session })
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        // The session's own unmount would fail while a file is open. If it is already unmounted
        // there is nothing to do.
        _ = unmount(&self.at, UnmountFlags::DETACH);
    }
}
