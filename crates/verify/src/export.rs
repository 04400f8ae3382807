//! Checks an export: every leaf is there, is the one that was signed, and follows the rules.
//!
//! Invariant: memory grows with the number of intents, not with the size of leaves: an intent that
//! has ended must not continue.

use std::io::BufRead;

use ledger::{Leaf, LeafBody, LeafRestore, Lineage};
use tlog::{CHECKPOINT_LINE, ExportHead, ExportedLeaf, Note, NoteError};
use types::codec::decode;

use crate::fault::{self, Fault};
use crate::keys::Keys;
use crate::meaning::LogChecker;
use crate::trusted::Trusted;

/// Checks an export whose first line was read.
pub(crate) fn check(
    first: &str,
    file: &mut impl BufRead,
    keys: &Keys,
    trusted: Option<&Trusted>,
) -> Result<(String, Note), Fault> {
    let second = fault::line(file)?.unwrap_or_default();
    let head = ExportHead::parse(first, &second);
    let head = head.map_err(|error| Fault::unreadable(format!("lines 1 and 2: {error}")))?;
    let (mut edge, from) = (head.before.clone(), head.before.size());
    let believed = trusted.and_then(Trusted::head);
    let mut believed_is_met =
        believed.is_none_or(|old| old.size == from && old.root == edge.root());
    let (mut meaning, mut broken) = (LogChecker::new(from), None);
    let (mut foreign, mut restored) = (0_u64, String::new());
    loop {
        let expected = edge.size();
        let missing = |what: &str| Fault::Leaf(Some(expected), what.into());
        let line = fault::line(file).map_err(|_| missing("its line is truncated"))?;
        let line = line.ok_or_else(|| missing("the file ends here"))?;
        if line == CHECKPOINT_LINE {
            break;
        }
        let leaf: ExportedLeaf = line.parse().map_err(|_| missing("its line was changed"))?;
        if leaf.sequence != expected || expected >= head.to {
            return Err(missing("another leaf is in its place"));
        }
        if !leaf.is_whole() {
            return Err(missing("it was changed"));
        }
        let told = leaf.bytes.as_ref().map(|bytes| decode::<Leaf>(bytes, "audit leaf"));
        let told = told.transpose();
        let told = told.map_err(|e| Fault::unreadable(format!("leaf {expected}: {e}")))?;
        if let Some(lineage) = told.as_ref().and_then(lineage_of) {
            if (lineage.size, lineage.root.0) != (expected, edge.root()) {
                let what = "it continues another tree than the one before it";
                broken.get_or_insert(Fault::Meaning(expected, what.into()));
            }
            restored.push_str(&format!(", restored from a copy at leaf {expected}"));
        }
        edge.append(leaf.hash, &mut |_, _| {});
        believed_is_met |=
            believed.is_some_and(|old| old.size == edge.size() && old.root == edge.root());
        match told {
            None => foreign += 1,
            Some(leaf) => {
                if leaf.sequence != expected {
                    return Err(missing("it has another sequence number inside"));
                }
                // Reported at the end: if the head is not signed, the fault is another one.
                if broken.is_none() {
                    broken = meaning.take(&leaf).err();
                }
            }
        }
    }
    if edge.size() != head.to {
        return Err(Fault::Leaf(Some(edge.size()), "it and those after it are missing".into()));
    }
    let note: Note =
        fault::rest(file)?.parse().map_err(|e: NoteError| Fault::unreadable(e.to_string()))?;
    let signed = keys.open(&note)?;
    if let Some(trusted) = trusted {
        trusted.must_not_go_back(&signed)?;
    }
    if signed.size != edge.size() || signed.root != edge.root() {
        let what =
            format!("leaves {from} to {} do not match the signed head", head.to.saturating_sub(1));
        return Err(Fault::Leaf(None, what));
    }
    if !believed_is_met {
        let old = believed.map_or(0, |old| old.size);
        return Err(match old < from {
            true => Fault::unreadable(format!(
                "the trusted head has {old} leaves: export from there on, with --from {old}"
            )),
            false => Fault::Fork(format!("the first {old} leaves do not match the trusted head")),
        });
    }
    if let Some(broken) = broken {
        return Err(broken);
    }
    let (intents, origin) = (meaning.intents(), signed.origin);
    let found = format!(
        "leaves {from} to {} of {origin}, {intents} intents, foreign: {foreign}{restored}",
        head.to.saturating_sub(1)
    );
    Ok((found, note))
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
