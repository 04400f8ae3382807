//! A small file system in memory, which a test can make full.

use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) struct SmallDisk(PathBuf);

impl SmallDisk {
    pub(crate) fn mounted(at: &Path) -> Self {
        let mut mount = Command::new("mount");
        let mounted = mount.args(["-t", "tmpfs", "-o", "size=128m", "tmpfs"]).arg(at).output();
        let mounted = mounted.expect("`mount` is installed");
        assert!(mounted.status.success(), "mounting a tmpfs needs root: {mounted:?}");
        Self(at.to_owned())
    }

    /// Resizes the disk in one step, so that a node never sees it partly filled.
    pub(crate) fn leave_free(&self, bytes: u64) {
        let space = store::disk::space(&self.0).expect("the disk is mounted");
        let options = format!("remount,size={}", space.size_bytes - space.free_bytes + bytes);
        let output = Command::new("mount").args(["-o", &options]).arg(&self.0).output();
        assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{output:?}");
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Lazily: its files are still open.
        _ = Command::new("umount").arg("-l").arg(&self.0).output();
    }
}
