//! Checks an export: every leaf is there, is the one that was signed, and follows the rules.
//!
//! Invariant: memory grows with the number of intents, not with the size of leaves: an intent that
//! has ended must not continue.

use std::io::BufRead;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::audit::{Leaf, LeafBody, LeafRestore, Lineage};
use tlog::{CHECKPOINT_LINE, Checkpoint, Edge, ExportHead, ExportedLeaf, Hash, Note, NoteError};
use types::codec::decode;

use crate::fault::{self, Fault};
use crate::keys::Keys;
use crate::meaning::LogChecker;
use crate::period::Coverage;
use crate::trusted::Trusted;
use crate::{CONSISTENCY_PREFIX, Findings};

const FOREIGN: &str = "only the hashes of the foreign leaves were checked. They belong to other \
                       namespaces, or to restricted intents that the exporter cannot see";

/// Checks an export whose first line was read.
pub(crate) fn check(
    first: &str,
    file: &mut impl BufRead,
    (keys, trusted): (&Keys, Option<&Trusted>),
    mut coverage: Coverage,
) -> Result<(Findings, Note), Fault> {
    let second = fault::line(file)?.unwrap_or_default();
    let head = ExportHead::parse(first, &second);
    let head = head.map_err(|error| Fault::unreadable(format!("lines 1 and 2: {error}")))?;
    let from = head.before.size();
    let mut log = Log::new(head.before, trusted.and_then(Trusted::head));
    let proof = log.read(file, head.to, &mut coverage)?;
    let end = log.edge.size();
    if proof.is_none() && end != head.to {
        return Err(Fault::Leaf(Some(end), "it and those after it are missing".into()));
    }
    let note: Note =
        fault::rest(file)?.parse().map_err(|e: NoteError| Fault::unreadable(e.to_string()))?;
    let signed = keys.open(&note)?;
    if let Some(trusted) = trusted {
        trusted.must_not_go_back(&signed)?;
    }
    let (root, proof) = (log.edge.root(), proof.unwrap_or_default());
    let last = end.saturating_sub(1);
    if signed.size != head.to
        || !tlog::verify_consistency(end, &root, signed.size, &signed.root, &proof)
    {
        let what = format!("leaves {from} to {last} do not match the signed head");
        return Err(Fault::Leaf(None, what));
    }
    log.check_trusted(from, &signed)?;
    if let Some(broken) = log.broken {
        return Err(broken);
    }
    let (intents, origin) = (log.meaning.intents(), signed.origin);
    let (foreign, restored) = (log.foreign, log.restored);
    let mut findings = Findings::new(format!(
        "leaves {from} to {last} of {origin}, {intents} intents, foreign: {foreign}{restored}"
    ));
    findings.warnings.extend(log.meaning.warnings());
    if foreign > 0 {
        findings.warnings.push(FOREIGN.into());
    }
    if end < signed.size {
        findings.summary.push_str(&format!(", later leaves not exported: {}", signed.size - end));
    }
    if coverage.is_requested() {
        let (covered, warning) = coverage.conclude(from, end == signed.size)?;
        findings.details.push(covered);
        findings.warnings.extend(warning);
    }
    Ok((findings, note))
}

/// The log as it was read so far.
struct Log<'t> {
    edge: Edge,
    /// The trusted head.
    believed: Option<&'t Checkpoint>,
    believed_is_met: bool,
    meaning: LogChecker,
    /// Reported at the end: if the head is not signed, the fault is another one.
    broken: Option<Fault>,
    foreign: u64,
    restored: String,
}

impl<'t> Log<'t> {
    fn new(edge: Edge, believed: Option<&'t Checkpoint>) -> Self {
        Self {
            believed_is_met: believed.is_none_or(|old| is_head_of(old, &edge)),
            meaning: LogChecker::new(edge.size()),
            edge,
            believed,
            broken: None,
            foreign: 0,
            restored: String::new(),
        }
    }

    /// Reads up to the signed note. If the export ends before the signed tree does, it returns the
    /// proof that the signed tree extends the exported one.
    fn read(
        &mut self,
        file: &mut impl BufRead,
        to: u64,
        coverage: &mut Coverage,
    ) -> Result<Option<Vec<Hash>>, Fault> {
        let mut proof = None;
        loop {
            let expected = self.edge.size();
            let missing = |what: &str| Fault::Leaf(Some(expected), what.into());
            let line = fault::line(file).map_err(|_| missing("its line is truncated"))?;
            let line = line.ok_or_else(|| missing("the file ends here"))?;
            if line == CHECKPOINT_LINE {
                return Ok(proof);
            }
            if proof.is_some() {
                return Err(Fault::unreadable("the consistency proof must be the last line"));
            }
            if let Some(hashes) = line.strip_prefix(CONSISTENCY_PREFIX) {
                let hash = |text: &str| BASE64_STANDARD.decode(text).ok()?.try_into().ok();
                let hashes: Option<Vec<Hash>> = hashes.split(' ').map(hash).collect();
                proof = Some(hashes.ok_or_else(|| missing("the consistency proof was changed"))?);
                continue;
            }
            let leaf: ExportedLeaf = line.parse().map_err(|_| missing("its line was changed"))?;
            if leaf.sequence != expected || expected >= to {
                return Err(missing("another leaf is in its place"));
            }
            if !leaf.is_whole() {
                return Err(missing("it was changed"));
            }
            let told = leaf.bytes.as_ref().map(|bytes| decode::<Leaf>(bytes, "audit leaf"));
            let told = told.transpose();
            let told = told.map_err(|e| Fault::unreadable(format!("leaf {expected}: {e}")))?;
            if told.as_ref().is_some_and(|leaf| leaf.sequence != expected) {
                return Err(missing("it has another sequence number inside"));
            }
            coverage.take(told.as_ref().map(|leaf| leaf.time));
            self.take(leaf.hash, told.as_ref());
        }
    }

    fn take(&mut self, hash: Hash, leaf: Option<&Leaf>) {
        let sequence = self.edge.size();
        if let Some(lineage) = leaf.and_then(lineage_of) {
            if (lineage.size, lineage.root.0) != (sequence, self.edge.root()) {
                let what = "it continues another tree than the one before it";
                self.broken.get_or_insert(Fault::Meaning(sequence, what.into()));
            }
            self.restored.push_str(&format!(", restored from a copy at leaf {sequence}"));
        }
        self.edge.append(hash, &mut |_, _| {});
        self.believed_is_met |= self.believed.is_some_and(|old| is_head_of(old, &self.edge));
        match leaf {
            None => self.foreign += 1,
            Some(leaf) if self.broken.is_none() => self.broken = self.meaning.take(leaf).err(),
            Some(_) => {}
        }
    }

    /// Refuses an export that does not prove that its signed tree extends the trusted one.
    fn check_trusted(&self, from: u64, signed: &Checkpoint) -> Result<(), Fault> {
        let Some(old) = self.believed.filter(|_| !self.believed_is_met) else { return Ok(()) };
        if (old.size, old.root) == (signed.size, signed.root) {
            return Ok(());
        }
        let old = old.size;
        Err(if old < from {
            Fault::unreadable(format!(
                "the trusted head has {old} leaves: export from there on, with --from {old}"
            ))
        } else if old > self.edge.size() {
            Fault::unreadable(format!(
                "the trusted head has {old} leaves, and the export ends before that: export \
                 without --until"
            ))
        } else {
            Fault::Fork(format!("the first {old} leaves do not match the trusted head"))
        })
    }
}

fn is_head_of(head: &Checkpoint, edge: &Edge) -> bool {
    head.size == edge.size() && head.root == edge.root()
}

/// The lineage in a leaf, if another cluster continues the tree there.
fn lineage_of(leaf: &Leaf) -> Option<&Lineage> {
    match &leaf.body {
        LeafBody::Restored(restored) => match restored.as_ref() {
            LeafRestore::Lineage(lineage) => Some(lineage),
            LeafRestore::OutcomeUnknown(_) => None,
        },
        _ => None,
    }
}
