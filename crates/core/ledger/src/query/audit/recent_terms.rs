//! Collects the search terms of the newest leaves in one row, before they move to the index.
//!
//! Most leaves have the same ten terms as their neighbours. The index then gets a row for each term
//! once for many log entries, instead of once for each.
//! Invariant: the collected leaves come after all those in the index. Whoever reads the index uses
//! [`with_recent_terms`], and whoever changes its rows first calls [`index_recent_terms`].

use types::codec::{decode, encode};

use crate::forms::Fault;
use crate::forms::audit::Postings;
use crate::forms::table::{Meta, inline};
use crate::query::overlay::Overlay;
use crate::query::read::Read;
use crate::query::state;

/// Every entry with a leaf writes the whole row again. This is room for about 15 executed writes.
const ROW_BYTES_MAX: usize = 2_048;

/// A view of the ledger in which the index has the terms of all leaves.
pub fn with_recent_terms<R: Read>(ledger: R) -> Result<Overlay<R>, Fault> {
    let mut view = Overlay::new(ledger);
    index_recent_terms(&mut view)?;
    Ok(view)
}

/// Moves the collected terms to the index.
pub(crate) fn index_recent_terms(ledger: &mut Overlay<impl Read>) -> Result<(), Fault> {
    if let Some(recent) = recent_terms(ledger)? {
        index(ledger, recent);
    }
    Ok(())
}

/// Adds the terms of a log entry to the collected ones, and indexes them all once the row is full.
pub(crate) fn collect_terms(
    ledger: &mut Overlay<impl Read>,
    entry: &mut Postings,
) -> Result<(), Fault> {
    if entry.is_empty() {
        return Ok(());
    }
    let mut recent = recent_terms(ledger)?.unwrap_or_default();
    recent.append(entry);
    let row = encode(&recent);
    if row.len() <= ROW_BYTES_MAX {
        ledger.put(inline::meta(Meta::RecentTerms), row);
    } else {
        index(ledger, recent);
    }
    Ok(())
}

fn recent_terms(ledger: &impl Read) -> Result<Option<Postings>, Fault> {
    state::row(ledger, &inline::meta(Meta::RecentTerms), |bytes| decode(bytes, "recent terms"))
}

fn index(ledger: &mut Overlay<impl Read>, mut recent: Postings) {
    recent.end(|key, row| ledger.put(key, row));
    ledger.delete(inline::meta(Meta::RecentTerms));
}
