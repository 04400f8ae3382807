//! Files with keys and state: replaced atomically, and readable only by their owner if they hold
//! keys.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use types::text;

/// Who may read a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readable {
    /// Its owner only.
    Owner,
    /// As the umask permits.
    All,
}

/// A file that is renamed into place once it is complete: until then, also after a crash, readers
/// see the old content or none.
pub struct NewFile {
    path: PathBuf,
    next: PathBuf,
    file: BufWriter<File>,
    is_renamed: bool,
}

impl NewFile {
    /// Creates one.
    ///
    /// # Errors
    /// I/O errors, with the path; so for all that follows.
    pub fn create(path: &Path, readable: Readable) -> io::Result<Self> {
        let mut next = path.as_os_str().to_owned();
        next.push(".next");
        let next = PathBuf::from(next);
        // The remains of a crash may be readable by all: never write into it.
        if let Err(error) = fs::remove_file(&next)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(named(path, &error));
        }
        let mode = if readable == Readable::Owner { 0o600 } else { 0o644 };
        let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&next);
        let file = BufWriter::new(file.map_err(|error| named(path, &error))?);
        Ok(Self { path: path.to_owned(), next, file, is_renamed: false })
    }

    /// Writes more of it.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes).map_err(|error| named(&self.path, &error))
    }

    /// Renames it into place.
    pub fn finish(mut self) -> io::Result<()> {
        self.rename().map_err(|error| named(&self.path, &error))
    }

    fn rename(&mut self) -> io::Result<()> {
        self.file.flush()?;
        self.file.get_ref().sync_all()?;
        fs::rename(&self.next, &self.path)?;
        self.is_renamed = true;
        let directory = self.path.parent().filter(|parent| !parent.as_os_str().is_empty());
        File::open(directory.unwrap_or(Path::new(".")))?.sync_all()
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        if !self.is_renamed {
            _ = fs::remove_file(&self.next);
        }
    }
}

/// Replaces a file atomically: readers see the old content or the new one, also after a crash.
///
/// # Errors
/// I/O errors, with the path.
pub fn replace(path: &Path, bytes: &[u8], readable: Readable) -> io::Result<()> {
    let mut file = NewFile::create(path, readable)?;
    file.write(bytes)?;
    file.finish()
}

/// Replaces a file that people edit, as [`replace`] does, but keeps a symbolic link to it, and its
/// permissions.
///
/// # Errors
/// I/O errors, with the path.
pub fn rewrite(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let real = fs::canonicalize(path).map_err(|error| named(path, &error))?;
    let kept = fs::metadata(&real).map_err(|error| named(&real, &error))?.permissions();
    let mut file = NewFile::create(&real, Readable::Owner)?;
    file.write(bytes)?;
    file.file.get_ref().set_permissions(kept).map_err(|error| named(&real, &error))?;
    file.finish()
}

/// Reads a file of at most `bytes_max` bytes.
///
/// # Errors
/// A larger file, and I/O errors, with the path.
pub fn read(path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
    let bytes = read_start(path, bytes_max.saturating_add(1))?;
    if bytes.len() > bytes_max {
        let text = format!("{}: larger than {bytes_max} bytes", path.display());
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
    }
    Ok(bytes)
}

/// Reads a small text that people may have copied with an editor, such as a token or a key: without
/// a byte-order mark and surrounding white space.
///
/// # Errors
/// As [`read`], and an encoding that is not UTF-8.
pub fn read_word(path: &Path, bytes_max: usize) -> io::Result<String> {
    let bytes = read(path, bytes_max)?;
    if text::is_wide(&bytes) {
        let what = format!("{}: saved as UTF-16; save it as UTF-8", path.display());
        return Err(io::Error::new(io::ErrorKind::InvalidData, what));
    }
    Ok(String::from_utf8_lossy(text::unmarked(&bytes)).trim().to_owned())
}

/// Reads at most the first `bytes_max` bytes of a file.
///
/// # Errors
/// I/O errors, with the path.
pub fn read_start(path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
    let limit = u64::try_from(bytes_max).unwrap_or(u64::MAX);
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(limit).read_to_end(&mut bytes))
        .map_err(|error| named(path, &error))?;
    Ok(bytes)
}

/// Creates a directory, and those above it, readable only by their owner.
///
/// # Errors
/// I/O errors, with the path.
pub fn make_private_dir(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(|error| named(path, &error))
}

fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn unfinished_file_leaves_nothing_behind() {
        let dir = tempfile::tempdir().unwrap();
        NewFile::create(&dir.path().join("export"), Readable::All).unwrap().write(b"a").unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_key_file_is_for_its_owner_even_over_a_left_over() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("keys.json");
        fs::write(dir.path().join("keys.json.next"), "left over").unwrap();
        for content in ["one", "two"] {
            replace(&path, content.as_bytes(), Readable::Owner).unwrap();
            assert_eq!(read(&path, 3).unwrap(), content.as_bytes());
            let mode = fs::metadata(&path).unwrap().permissions().mode() & 0o777;
            assert_eq!(mode, 0o600);
        }
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_word_is_read_however_an_editor_saved_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("token");
        for saved in ["word", "word\n", "\u{feff}word\r\n"] {
            fs::write(&path, saved).unwrap();
            assert_eq!(read_word(&path, 20).unwrap(), "word");
        }
        fs::write(&path, b"\xff\xfew\0").unwrap();
        let error = read_word(&path, 20).unwrap_err().to_string();
        assert!(error.ends_with("token: saved as UTF-16; save it as UTF-8"), "{error}");
    }

    #[test]
    fn errors_name_the_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("big");
        fs::write(&path, "12345").unwrap();
        assert!(read(&path, 4).unwrap_err().to_string().ends_with("big: larger than 4 bytes"));
        let missing = read(&dir.path().join("none"), 4).unwrap_err().to_string();
        assert!(missing.contains("none: "), "{missing}");
    }
}
