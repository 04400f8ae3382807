//! Checks the readable files of an archive: each leaf is there exactly once, as it was signed.
//!
//! Query engines count these lines, so a repeat is a fault here, unlike in the stream of a sink.
//! One file is open at a time.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::path::{Path, PathBuf};

use audit_json::readable::{JoinedMembers, SubmitMembers, partition};
use audit_json::times::iso;
use ledger::forms::audit::Leaf;
use ledger::query::archive::Submission;
use tlog::{Checkpoint, Edge, Hash, Note};
use types::{IntentId, LogTime, NamespaceId};

use crate::Findings;
use crate::archive_files::{ArchiveFile, ArchiveLine, list, partition_name};
use crate::fault::Fault;
use crate::keys::Keys;
use crate::meaning::Order;
use crate::period::Coverage;
use crate::trusted::Trusted;

/// Submits that are remembered, in about 200 MB, to check the later lines of their intents.
const SUBMITS_MAX: usize = 4_000_000;

/// Checks the files at or below these paths. Returns their newest signed head too.
pub(crate) fn check(
    paths: Vec<PathBuf>,
    keys: &Keys,
    trusted: Option<&Trusted>,
    coverage: Coverage,
) -> Result<(Findings, Note), Fault> {
    let is_whole = !coverage.has_start()
        && paths.iter().any(|path| path.is_dir() && partition_name(path).is_none());
    let files = list(paths)?;
    let empty = || Fault::unreadable("the directory has no files");
    let (_, edge) = ArchiveFile::open(files.first().ok_or_else(empty)?)?;
    let from = edge.size();
    if is_whole && from > 0 {
        let what = format!(
            "the files before leaf {from} are missing; to check only a later period, add --since"
        );
        return Err(Fault::Leaf(None, what));
    }
    let mut log = Log { edge, coverage, ..Log::default() };
    let old = trusted.and_then(Trusted::head);
    log.awaited_roots.extend(old.map(|old| (old.size, old.root)));
    log.compare_root()?;
    let (mut newest, mut has_old) = (None::<(Checkpoint, Note)>, false);
    for path in &files {
        let (head, note) = log.read_file(path, keys)?;
        has_old |= old.is_some_and(|old| old.size == head.size);
        newest = newest.filter(|(newest, _)| newest.size > head.size).or(Some((head, note)));
    }
    let ((head, note), end) = (newest.ok_or_else(empty)?, log.edge.size());
    if let Some(trusted) = trusted {
        trusted.must_not_go_back(&head)?;
    }
    if let Some(old) = old.filter(|old| !has_old && !(from..=end).contains(&old.size)) {
        return Err(Fault::unreadable(format!(
            "the trusted head has {} leaves, which these files do not cover: add the others",
            old.size
        )));
    }
    let (last, count) = (end.saturating_sub(1), files.len());
    let summary = format!("leaves {from} to {last} of {}, files: {count}", head.origin);
    Ok((log.conclude(summary, from)?, note))
}

/// The log as it was read so far.
#[derive(Default)]
struct Log {
    edge: Edge,
    order: Order,
    coverage: Coverage,
    last_time: LogTime,
    /// The roots of signed heads that the leaves have not reached yet, by size.
    awaited_roots: BTreeMap<u64, Hash>,
    /// Hashes of what submits say, under a random key.
    submits: BTreeMap<(IntentId, NamespaceId), u64>,
    hasher: RandomState,
    lines_without_submit: u64,
    has_joined_members: bool,
}

impl Log {
    fn read_file(&mut self, path: &Path, keys: &Keys) -> Result<(Checkpoint, Note), Fault> {
        let (mut file, edge) = ArchiveFile::open(path)?;
        self.expect_next(edge.size(), &file)?;
        if edge != self.edge {
            return Err(file.fault("it does not continue the file before it"));
        }
        let date = path.parent().and_then(partition_name);
        // A changed leaf could look like a fork or a broken rule, so the signature comes first.
        let mut verdict = Ok(());
        let (size, note, proof) = loop {
            let (entry, submit) = match file.read()? {
                Some(ArchiveLine::Entry(entry, submit, joined)) => {
                    self.has_joined_members |= joined != JoinedMembers::default();
                    (entry, submit)
                }
                Some(ArchiveLine::End { size, note, proof }) => break (size, note, proof),
                None => return Err(file.fault("the end of the file is missing")),
            };
            let leaf = &entry.leaf;
            self.expect_next(leaf.sequence, &file)?;
            if date.is_some_and(|date| date != partition(leaf.time)) {
                return Err(file.fault(&format!("it belongs in {}", partition(leaf.time))));
            }
            if !self.agrees_with_submit(leaf, submit.as_ref()) {
                return Err(file.fault("its resource, agent_id or submitted_at was changed"));
            }
            self.edge.append(tlog::leaf_hash(&entry.bytes), &mut |_, _| {});
            self.coverage.take(Some(leaf.time));
            self.last_time = leaf.time;
            verdict = verdict.and(self.order.take(leaf)).and(self.compare_root());
        };
        self.expect_next(size, &file)?;
        let head = keys.open(&note)?;
        if !tlog::verify_consistency(size, &self.edge.root(), head.size, &head.root, &proof) {
            return Err(file.fault("the leaves of this file do not match its signed head"));
        }
        if file.read()?.is_some() {
            return Err(file.fault("it was added after the signed head"));
        }
        verdict?;
        if self.awaited_roots.insert(head.size, head.root).is_some_and(|root| root != head.root) {
            return Err(forked(head.size));
        }
        Ok((head, note))
    }

    fn expect_next(&self, found: u64, file: &ArchiveFile<'_>) -> Result<(), Fault> {
        let what = match self.edge.size() {
            Edge::SIZE_MAX => "the log has too many leaves".to_owned(),
            next if found == next => return Ok(()),
            next if found == next + 1 => format!("leaf {next} is missing before it"),
            next if found > next => format!("leaves {next} to {} are missing before it", found - 1),
            _ => format!("leaf {found} is repeated, or the files are from more than one cluster"),
        };
        Err(file.fault(&what))
    }

    fn compare_root(&mut self) -> Result<(), Fault> {
        match self.awaited_roots.remove(&self.edge.size()) {
            Some(root) if root != self.edge.root() => Err(forked(self.edge.size())),
            _ => Ok(()),
        }
    }

    fn agrees_with_submit(&mut self, leaf: &Leaf, stated: Option<&SubmitMembers>) -> bool {
        let Some((id, stated)) = leaf.intent.zip(stated) else { return true };
        let key = (id, leaf.namespace);
        if let Some(submission) = Submission::from_leaf(leaf) {
            if self.submits.len() == SUBMITS_MAX {
                self.submits.pop_first();
            }
            self.submits.insert(key, self.hasher.hash_one(SubmitMembers::from(submission)));
        }
        let known = self.submits.get(&key);
        self.lines_without_submit += u64::from(known.is_none());
        known.is_none_or(|known| *known == self.hasher.hash_one(stated))
    }

    fn conclude(&self, summary: String, from: u64) -> Result<Findings, Fault> {
        let mut findings = Findings::new(summary);
        if self.coverage.is_requested() {
            findings.details.push(self.coverage.conclude_archive(from)?);
        }
        findings.details.push(format!(
            "the files end at {}; later entries are not archived yet, or their files are missing",
            iso(self.last_time)
        ));
        if self.has_joined_members {
            findings.details.push("no proof covers the members actor and record_count".to_owned());
        }
        if self.lines_without_submit > 0 {
            findings.warnings.push(format!(
                "resource, agent_id and submitted_at were not checked in {} lines, whose intents \
                 were submitted before these files or more than {SUBMITS_MAX} intents earlier",
                self.lines_without_submit
            ));
        }
        Ok(findings)
    }
}

fn forked(size: u64) -> Fault {
    Fault::Fork(format!("the log forked: two heads of {size} leaves"))
}
