//! Checks a receipt: each leaf is in the signed tree, together they are the history of one intent,
//! and each disclosed value is the one that its leaf commits to.

use std::io::BufRead;

use audit_json::disclosure::{FIRST_LINE, Opening, VALUE_BYTES_MAX, commitments};
use ledger::forms::audit::Leaf;
use tlog::{Receipt, ReceiptError};
use types::codec::decode;
use types::limits::RECEIPT_LEAVES_MAX;

use crate::disclosed::Disclosed;
use crate::fault::{self, Fault};
use crate::keys::Keys;
use crate::meaning::LogChecker;

/// No leaf has more than three commitments that can be opened.
const OPENINGS_MAX: usize = 3 * RECEIPT_LEAVES_MAX;

/// A valid receipt.
pub(crate) struct ProvenReceipt {
    pub(crate) summary: String,
    pub(crate) leaves: Vec<Leaf>,
    pub(crate) disclosed: Option<Disclosed>,
}

/// Checks a receipt whose first line was read, after this many blank ones.
pub(crate) fn check(
    (first, blank_lines): (&str, usize),
    file: &mut impl BufRead,
    keys: &Keys,
) -> Result<ProvenReceipt, Fault> {
    let (openings, first) = match first {
        FIRST_LINE => {
            read_openings(file, blank_lines).map(|(openings, next)| (Some(openings), next))?
        }
        _ => (None, first.to_owned()),
    };
    let lines_before = blank_lines + openings.as_ref().map_or(0, |openings| openings.len() + 1);
    let text = format!("{first}\n{}", fault::rest(file)?);
    let receipt: Receipt = text.parse().map_err(|ReceiptError { line }| {
        Fault::unreadable(ReceiptError { line: line + lines_before }.to_string())
    })?;
    let head = keys.open(&receipt.note)?;
    let mut told = LogChecker::new(0);
    let (mut intent, mut leaves) = (None, Vec::<Leaf>::new());
    for proven in &receipt.leaves {
        let sequence = proven.sequence;
        let wrong = |what: &str| Fault::Leaf(Some(sequence), what.into());
        if !proven.is_in(&head) {
            return Err(wrong("it is not in the signed log: it was changed, or moved"));
        }
        let leaf: Leaf = decode(&proven.bytes, "audit leaf")
            .map_err(|error| Fault::unreadable(format!("leaf {sequence}: {error}")))?;
        if leaf.sequence != sequence || leaves.last().is_some_and(|last| last.sequence >= sequence)
        {
            return Err(wrong("it has another sequence number inside, or is out of order"));
        }
        if leaf.intent.is_none() || *intent.get_or_insert(leaf.intent) != leaf.intent {
            return Err(Fault::Meaning(sequence, "it belongs to another intent".into()));
        }
        told.take(&leaf)?;
        leaves.push(leaf);
    }
    let (count, size) = (leaves.len(), head.size);
    let name = intent.flatten().map(|id| id.to_string()).unwrap_or_default();
    let mut summary =
        format!("{count} leaves of {name} are in the log of {size} leaves of {}", head.origin);
    let disclosed = openings.map(|openings| Disclosed::check(openings, &leaves)).transpose()?;
    if let Some(disclosed) = &disclosed {
        let all: usize = leaves.iter().map(|leaf| commitments(&leaf.body).len()).sum();
        summary.push_str(&format!(", and {} of {all} values are disclosed", disclosed.count()));
    }
    Ok(ProvenReceipt { summary, leaves, disclosed })
}

/// Reads the lines of a disclosure, and the first line after them.
fn read_openings(
    file: &mut impl BufRead,
    blank_lines: usize,
) -> Result<(Vec<Opening>, String), Fault> {
    let (mut openings, mut bytes) = (Vec::new(), 0);
    loop {
        let line = fault::line(file)?.unwrap_or_default();
        if !line.starts_with("open ") {
            return Ok((openings, line));
        }
        let invalid = || {
            Fault::unreadable(ReceiptError { line: blank_lines + openings.len() + 2 }.to_string())
        };
        let opening = Opening::parse(&line).ok_or_else(invalid)?;
        bytes += opening.value.len();
        if bytes > VALUE_BYTES_MAX || openings.len() == OPENINGS_MAX {
            return Err(Fault::unreadable("the disclosure is larger than any that a gate writes"));
        }
        openings.push(opening);
    }
}
