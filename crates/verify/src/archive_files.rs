//! Finds the readable files of an archive, and reads their lines.
//!
//! Invariant: no file that a query engine would read is skipped, and only the exact form of a line
//! is accepted.

use std::fs::{self, File};
use std::io::BufRead;
use std::path::{Path, PathBuf};

use audit_json::readable::{JoinedMembers, SubmitMembers, entry_line};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::audit::LeafDetail;
use ledger::query::LeafEntry;
use serde_json::{Value, json};
use tlog::{Edge, Hash, Note};
use types::codec::decode;

use crate::fault::{self, Fault};
use crate::stream_line::Line;

/// A line after the first one of a file.
pub(crate) enum ArchiveLine {
    Entry(Box<LeafEntry>, Option<SubmitMembers>, JoinedMembers),
    /// A signed head, and the proof that it extends the tree of this size.
    End {
        size: u64,
        note: Note,
        proof: Vec<Hash>,
    },
}

/// An open file.
pub(crate) struct ArchiveFile<'p> {
    path: &'p Path,
    lines: Box<dyn BufRead>,
    line_number: u64,
}

/// Whether a path is a directory, or has the name of an archive's file.
pub(crate) fn is_archive(path: &Path) -> bool {
    let Some((first_leaf, _)) = name(path).split_once(".jsonl") else { return path.is_dir() };
    first_leaf.len() == 20 && first_leaf.parse::<u64>().is_ok()
}

/// The name of a directory, if it is that of one date.
pub(crate) fn partition_name(directory: &Path) -> Option<&str> {
    Some(name(directory)).filter(|name| name.starts_with("date="))
}

/// All files at or below these paths, in the order of their first leaves.
pub(crate) fn list(mut pending: Vec<PathBuf>) -> Result<Vec<PathBuf>, Fault> {
    let mut files = Vec::new();
    while let Some(path) = pending.pop() {
        if !path.is_dir() {
            let first_leaf = ArchiveFile::open(&path)?.1.size();
            files.push((first_leaf, path));
            continue;
        }
        for entry in fs::read_dir(&path).map_err(|error| unreadable(&path, &error))? {
            let entry = entry.map_err(|error| unreadable(&path, &error))?.path();
            // File managers and copying tools leave files such as `.DS_Store` and `_SUCCESS`.
            let is_hidden = name(&entry).starts_with(['.', '_']);
            if !is_hidden || entry.is_dir() || name(&entry).ends_with(".gz") {
                pending.push(entry);
            }
        }
    }
    files.sort();
    Ok(files.into_iter().map(|(_, path)| path).collect())
}

impl<'p> ArchiveFile<'p> {
    /// Opens a file, and returns it with the tree before its first leaf.
    pub(crate) fn open(path: &'p Path) -> Result<(Self, Edge), Fault> {
        // Any later failure is one of the file's content.
        File::open(path).map_err(|error| unreadable(path, &error))?;
        let lines = fault::open(path).map_err(|fault| Fault::Leaf(None, fault.to_string()))?;
        let mut file = Self { path, lines, line_number: 0 };
        match file.text()?.as_deref().and_then(Line::parse) {
            Some(Line::Tree(edge)) => Ok((file, edge)),
            _ => Err(file.fault("it was changed, or this is not a readable file of an archive")),
        }
    }

    pub(crate) fn read(&mut self) -> Result<Option<ArchiveLine>, Fault> {
        let Some(text) = self.text()? else { return Ok(None) };
        parse(&text).map(Some).ok_or_else(|| self.fault("it was changed or added"))
    }

    /// A fault at the line that was read last.
    pub(crate) fn fault(&self, what: &str) -> Fault {
        Fault::Leaf(None, format!("{}, line {}: {what}", self.path.display(), self.line_number))
    }

    fn text(&mut self) -> Result<Option<String>, Fault> {
        self.line_number += 1;
        fault::line(&mut self.lines).map_err(|fault| self.fault(&fault.to_string()))
    }
}

fn parse(text: &str) -> Option<ArchiveLine> {
    let row: Value = serde_json::from_str(text).ok()?;
    let bytes = |value: &Value| BASE64_STANDARD.decode(value.as_str()?).ok();
    if let Some(hashes) = row["proof"].as_array() {
        let (size, note) = (row["size"].as_u64()?, row["checkpoint"].as_str()?);
        let written = json!({ "size": size, "checkpoint": note, "proof": hashes }).to_string();
        let proof = hashes.iter().map(|hash| Hash::try_from(bytes(hash)?).ok());
        let (note, proof) = (note.parse().ok()?, proof.collect::<Option<_>>()?);
        return (written == text).then_some(ArchiveLine::End { size, note, proof });
    }
    let bytes = bytes(&row["leaf"])?;
    let leaf = decode(&bytes, "audit leaf").ok()?;
    let entry = Box::new(LeafEntry { leaf, detail: LeafDetail::default(), bytes });
    let joined: JoinedMembers = serde_json::from_value(row.clone()).ok()?;
    let submit: Option<SubmitMembers> = match entry.leaf.intent {
        Some(_) => Some(serde_json::from_value(row).ok()?),
        None => None,
    };
    let is_exact = entry_line(&entry, submit.as_ref(), &joined) == text;
    is_exact.then_some(ArchiveLine::Entry(entry, submit, joined))
}

fn name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

fn unreadable(path: &Path, error: &std::io::Error) -> Fault {
    Fault::unreadable(format!("{}: {error}", path.display()))
}
