//! The faults that a file can have, and the exit code of each.

use std::fmt;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use flate2::bufread::MultiGzDecoder;
use types::text;

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Bytes of one line: a leaf is far shorter.
const LINE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// The first fault that was found.
#[derive(Debug, PartialEq, Eq)]
pub enum Fault {
    /// No trusted key has signed it.
    Signature(String),
    /// The log is not consistent with the trusted head.
    Fork(String),
    /// This leaf was changed, or is missing.
    Leaf(Option<u64>, String),
    /// This leaf violates a rule.
    Meaning(u64, String),
    /// The file is malformed, or of another kind.
    Unreadable(String),
}

impl Fault {
    pub(crate) fn unreadable(what: impl Into<String>) -> Self {
        Self::Unreadable(what.into())
    }

    /// The exit code for this kind of fault.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Signature(_) => 1,
            Self::Fork(_) => 2,
            Self::Leaf(..) => 3,
            Self::Meaning(..) => 4,
            Self::Unreadable(_) => 5,
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Signature(what) | Self::Fork(what) | Self::Unreadable(what) => f.write_str(what),
            Self::Leaf(None, what) => f.write_str(what),
            Self::Leaf(Some(leaf), what) | Self::Meaning(leaf, what) => {
                write!(f, "leaf {leaf}: {what}")
            }
        }
    }
}

/// Opens a plain or gzip file to be read line by line, after its byte-order mark if it has one.
///
/// Copying, mailing or editing these files may add a byte-order mark, Windows line endings and
/// blank lines at the start or the end. These are ignored.
pub(crate) fn open(path: &Path) -> Result<Box<dyn BufRead>, Fault> {
    let named = |what: &dyn fmt::Display| Fault::unreadable(format!("{}: {what}", path.display()));
    let file = File::open(path).map_err(|error| named(&error))?;
    let mut file: Box<dyn BufRead> = Box::new(BufReader::new(file));
    if file.fill_buf().map_err(|error| named(&error))?.starts_with(&GZIP_MAGIC) {
        file = Box::new(BufReader::new(MultiGzDecoder::new(file)));
    }
    let start = file.fill_buf().map_err(|error| named(&error))?;
    if text::is_wide(start) {
        return Err(named(&"saved as UTF-16; save it as UTF-8"));
    }
    let mark = start.len() - text::unmarked(start).len();
    file.consume(mark);
    Ok(file)
}

/// The first line that is not blank, and the number of lines before it.
pub(crate) fn first_line(from: &mut impl BufRead) -> Result<(String, usize), Fault> {
    let mut skipped = 0;
    loop {
        match next_line(from)? {
            None => return Err(Fault::unreadable("the file is empty")),
            Some((text, _)) if text.trim().is_empty() => skipped += 1,
            Some((text, _)) if text.trim_end().contains('\r') => {
                return Err(Fault::unreadable("lines end with a carriage return alone; use LF"));
            }
            Some((text, true)) if text.ends_with([' ', '\t']) => {
                let line = skipped + 1;
                let what = format!("line {line} ends with a space; remove those from every line");
                return Err(Fault::unreadable(what));
            }
            Some((text, true)) => return Ok((text, skipped)),
            Some((_, false)) => return Err(truncated()),
        }
    }
}

fn truncated() -> Fault {
    Fault::unreadable("a line has no newline: the file is truncated")
}

/// The next line without its newline, which is required.
pub(crate) fn line(from: &mut impl BufRead) -> Result<Option<String>, Fault> {
    match line_or_half(from)? {
        Some((_, false)) => Err(truncated()),
        line => Ok(line.map(|(text, _)| text)),
    }
}

/// The next line, and whether it has a newline: the writer of the file may have been killed, or be
/// still writing. Blank lines at the end of the file are ignored.
pub(crate) fn line_or_half(from: &mut impl BufRead) -> Result<Option<(String, bool)>, Fault> {
    let line = next_line(from)?;
    if line.as_ref().is_some_and(|(text, _)| text.is_empty()) {
        while let Some((text, _)) = next_line(from)? {
            if !text.is_empty() {
                // It is between other lines, so the caller reports it.
                return Ok(line);
            }
        }
        return Ok(None);
    }
    Ok(line)
}

fn next_line(from: &mut impl BufRead) -> Result<Option<(String, bool)>, Fault> {
    let mut bytes = Vec::new();
    let mut limited = std::io::Read::take(from, LINE_BYTES_MAX);
    let read = limited.read_until(b'\n', &mut bytes);
    let read = read.map_err(|error| Fault::unreadable(error.to_string()))?;
    let is_whole = bytes.pop_if(|last| *last == b'\n').is_some();
    bytes.pop_if(|last| is_whole && *last == b'\r');
    if read as u64 == LINE_BYTES_MAX && !is_whole {
        return Err(Fault::unreadable("a line is too long for any of these files"));
    }
    // Bytes that are not text never parse, and the caller reports where they are.
    Ok((read > 0).then(|| (String::from_utf8_lossy(&bytes).into_owned(), is_whole)))
}

/// The rest of the file, with uniform line endings.
pub(crate) fn rest(from: &mut impl BufRead) -> Result<String, Fault> {
    let mut bytes = Vec::new();
    let mut limited = std::io::Read::take(from, LINE_BYTES_MAX);
    let read = std::io::Read::read_to_end(&mut limited, &mut bytes);
    read.map_err(|error| Fault::unreadable(error.to_string()))?;
    match std::str::from_utf8(bytes.trim_ascii_end()) {
        Ok("") => Ok(String::new()),
        Ok(text) => Ok(text.replace("\r\n", "\n") + "\n"),
        // A signature line begins with a dash that is not ASCII.
        Err(_) => Err(Fault::unreadable(
            "the file is not in UTF-8; a program may have saved it in another encoding, such as \
             Windows-1252: save it as UTF-8, or use the original",
        )),
    }
}
