//! Checks a receipt: each leaf is in the signed tree, and together they are the history of one
//! intent.

use std::io::BufRead;

use ledger::Leaf;
use tlog::{Receipt, ReceiptError};
use types::codec::decode;

use crate::fault::{self, Fault};
use crate::keys::Keys;
use crate::meaning::LogChecker;

/// Checks a receipt whose first line was read.
pub(crate) fn check(first: &str, file: &mut impl BufRead, keys: &Keys) -> Result<String, Fault> {
    let text = format!("{first}\n{}", fault::rest(file)?);
    let receipt: Receipt =
        text.parse().map_err(|error: ReceiptError| Fault::unreadable(error.to_string()))?;
    let head = keys.open(&receipt.note)?;
    let mut told = LogChecker::new(0);
    let (mut intent, mut last) = (None, None);
    for proven in &receipt.leaves {
        let sequence = proven.sequence;
        let wrong = |what: &str| Fault::Leaf(Some(sequence), what.into());
        if !proven.is_in(&head) {
            return Err(wrong("it is not in the signed log: it was changed, or moved"));
        }
        let leaf: Leaf = decode(&proven.bytes, "audit leaf")
            .map_err(|error| Fault::unreadable(format!("leaf {sequence}: {error}")))?;
        if leaf.sequence != sequence || last.is_some_and(|last| last >= sequence) {
            return Err(wrong("it has another sequence number inside, or is out of order"));
        }
        last = Some(sequence);
        if leaf.intent.is_none() || *intent.get_or_insert(leaf.intent) != leaf.intent {
            return Err(Fault::Meaning(sequence, "it belongs to another intent".into()));
        }
        told.take(&leaf)?;
    }
    let (count, size) = (receipt.leaves.len(), head.size);
    let name = intent.flatten().map(|id| id.to_string()).unwrap_or_default();
    Ok(format!("{count} leaves of {name} are in the log of {size} leaves of {}", head.origin))
}
