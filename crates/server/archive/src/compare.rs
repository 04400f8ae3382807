//! Compares the bucket's listing with the ledger's list of segments.
//!
//! Promise: a lost segment is reported before a read needs it, while a copy may still exist.

use std::collections::BTreeSet;

use gate::Freshness;
use ledger::query::archive::ObjectCursor;

use crate::check::find_missing;
use crate::error::ArchiveError;
use crate::node::Node;

/// The segments that the ledger refers to, and that the bucket lacks.
pub(crate) async fn missing_segments(node: &Node) -> Result<Vec<String>, ArchiveError> {
    let mut missing = find_missing(node.bucket(), &segment_names(node).await?).await?;
    if !missing.is_empty() {
        // A segment may have been replaced and deleted during the listing.
        let needed = BTreeSet::from_iter(segment_names(node).await?);
        missing.retain(|name| needed.contains(name));
    }
    Ok(missing)
}

async fn segment_names(node: &Node) -> Result<Vec<String>, ArchiveError> {
    // The last segments of a former leader must be included.
    node.gate.read(Freshness::default(), |_, _| Ok(())).await?;
    let mut cursor = node.read_live(|state| ObjectCursor::new(state)).await?;
    let mut names = Vec::new();
    loop {
        let page;
        (page, cursor) =
            node.read_live(move |state| Ok((cursor.next_page(state)?, cursor))).await?;
        let Some(page) = page else { return Ok(names) };
        names.extend(page.into_iter().map(|object| object.name));
    }
}
