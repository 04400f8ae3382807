//! Recording which readings of a target stay stored, and which one a decision had in view.
//!
//! Below feature level 13, only the newest reading stays. Invariant: the chunks of an intent are
//! those of its stored readings, and those of a reading that has not ended yet.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use types::limits::EARLIER_PREVIEWS_MAX;
use types::{Feature, IntentId, NamespaceId, Phase};

use crate::forms::audit::LeafBody;
use crate::forms::people::LeafPeople;
use crate::forms::previews::{EarlierPreview, PreviewRow};
use crate::forms::table::outward::earlier_previews;
use crate::forms::{Fault, table};
use crate::query::{Direction, Read, previews, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    /// Replaces the newest reading. After a revision there is none, because the target's rows were
    /// those of other records.
    pub(crate) fn replace_preview(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        newest: Option<&PreviewRow>,
    ) -> Result<(), Fault> {
        let mut earlier = previews::earlier(&self.ledger, namespace, intent)?;
        let replaced =
            previews::preview_row(&self.ledger, namespace, intent)?.filter(|row| row.number > 0);
        if state::has_feature(&self.ledger, Feature::History)? {
            if let Some(row) = replaced {
                add(&mut earlier, row);
            }
            if let Some(newest) = newest {
                share_equal_rows(&mut earlier, newest);
            }
        }
        if !earlier.is_empty() {
            self.ledger.put_encoded(earlier_previews(namespace, intent), &earlier);
        }
        match newest {
            Some(row) => self.ledger.put_encoded(table::preview(namespace, intent), row),
            None => self.ledger.delete(table::preview(namespace, intent)),
        }
        let earlier = earlier.iter().map(|one| (one.stored_as, &one.row));
        let stored = earlier.chain(newest.map(|row| (row.number, row)));
        let chunks = stored.flat_map(|(number, row)| {
            (0..row.rows.map_or(0, |rows| rows.chunks))
                .map(move |chunk| table::preview_chunk(namespace, intent, number, chunk))
        });
        self.delete_other_chunks(namespace, intent, &chunks.collect())
    }

    /// Deletes every reading of an intent.
    pub(crate) fn erase_previews(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<(), Fault> {
        // A first reading that never ended has chunks, and may have no row.
        self.delete_other_chunks(namespace, intent, &BTreeSet::new())?;
        for key in [table::preview(namespace, intent), earlier_previews(namespace, intent)] {
            if self.ledger.get(&key)?.is_some() {
                self.ledger.delete(key);
            }
        }
        Ok(())
    }

    /// If a leaf records a decision about an intent with a preview, marks that reading as voted on
    /// and returns its number.
    pub(crate) fn mark_preview_in_view(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        body: &LeafBody,
    ) -> Result<Option<u32>, Fault> {
        if !is_decision(body) || !state::has_feature(&self.ledger, Feature::History)? {
            return Ok(None);
        }
        let row = previews::preview_row(&self.ledger, namespace, intent)?;
        let Some(row) = row.filter(|row| row.number > 0) else { return Ok(None) };
        let row = PreviewRow { is_voted_on: true, ..row };
        self.ledger.put_encoded(table::preview(namespace, intent), &row);
        Ok(Some(row.number))
    }

    fn delete_other_chunks(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        kept: &BTreeSet<Vec<u8>>,
    ) -> Result<(), Fault> {
        let prefix = table::preview_chunks(namespace, intent);
        let (mut others, end) = (Vec::new(), table::end_of(&prefix));
        self.ledger.scan(&prefix, &end, Direction::Ascending, &mut |key, _| {
            if !kept.contains(key) {
                others.push(key.to_vec());
            }
            state::go_on(true)
        })?;
        others.into_iter().for_each(|key| self.ledger.delete(key));
        Ok(())
    }
}

/// Adds a reading. At the limit it takes the place of the oldest one that nobody voted on, so that
/// refreshing cannot push out what people saw. The first one stays, because policy decided with it.
fn add(earlier: &mut Vec<EarlierPreview>, row: PreviewRow) {
    if earlier.len() >= EARLIER_PREVIEWS_MAX {
        let unvoted = (1..earlier.len()).find(|at| !earlier[*at].row.is_voted_on);
        earlier.remove(unvoted.unwrap_or(1));
    }
    let stored_as = row.number;
    earlier.push(EarlierPreview {
        row: PreviewRow { wanted: None, measured: None, retry: None, ..row },
        stored_as,
    });
}

/// Most refreshes find the same rows, and then the chunks of the newest reading serve them all.
fn share_equal_rows(earlier: &mut [EarlierPreview], newest: &PreviewRow) {
    for one in earlier.iter_mut().filter(|one| one.row.rows == newest.rows) {
        one.stored_as = newest.number;
    }
}

fn is_decision(body: &LeafBody) -> bool {
    match body {
        LeafBody::Approved { .. } | LeafBody::Ended { phase: Phase::Rejected, .. } => true,
        LeafBody::People(people) => matches!(**people, LeafPeople::StandingApplied(..)),
        _ => false,
    }
}
