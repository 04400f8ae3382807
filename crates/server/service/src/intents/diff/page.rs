//! One page of a diff.
//!
//! Invariant: a request visits the records at most twice, and keeps only those of its page.

use gate::{LISTED_CHANGES_MAX, Withheld, statement_changes};
use ledger::forms::Fault;
use payload_views::changes::ChangeTally;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use super::records::{Record, Source};
use super::selection::Selection;
use super::totals::Totals;
use crate::intents::changes::summary_view;
use crate::response::answer::json_bytes;
use crate::response::redaction::redaction_view;

/// What a request selects.
#[derive(Default)]
struct Page {
    /// Each with its number among all, from 0. JSON text takes far less memory than values.
    records: Vec<(usize, Box<RawValue>)>,
    matching: usize,
    total: usize,
    rest: Value,
    totals: Totals,
    /// Present if the summary is wanted and the target was read.
    tally: Option<ChangeTally>,
}

/// The changes that the holder of an approval link sees.
const LINK_CHANGES_MAX: usize = 100;

/// Prints the body of an answer together with the selected records.
pub(super) fn print(
    source: &Source,
    selection: &Selection,
    mut preview: api::Preview,
    withheld: Withheld,
) -> Result<Vec<u8>, Fault> {
    let is_read = source.preview.as_ref().is_some_and(|row| row.rows.is_some());
    let has_only_counts = withheld.payload || withheld.values && is_read;
    // A search would reveal values too.
    let summary = Selection::summary();
    let selection = if has_only_counts { &summary } else { selection };
    let Page { records, matching, total, rest, totals, tally } =
        Page::of(source, selection, LISTED_CHANGES_MAX)?;
    let (head, next) = (&source.head, selection.window.end);
    let redacted = source.content.redacted.as_ref().map(redaction_view);
    if redacted.is_some() {
        preview.state = api::PreviewState::Redacted;
    }
    let room = records.iter().map(|(_, record)| record.get().len() + 1).sum::<usize>() + 1024;
    let (places, records) = records.into_iter().map(|(at, record)| (at + 1, record)).unzip();
    let mut body = api::Diff {
        preview,
        intent_id: head.id.to_string(),
        revision: source.revision,
        preview_number: source.preview.as_ref().map(|row| row.number).filter(|number| *number > 0),
        // The current digest would let somebody approve what they have not seen.
        approval_digest: if source.is_current {
            head.approval.digest.to_string()
        } else {
            String::new()
        },
        places,
        next: (next < matching).then_some(next),
        matching,
        total,
        rest_unfilled: source.rest_unfilled(&rest),
        rest,
        statement: source.statement()?,
        summary: selection.wants_summary.then(|| totals.print(true)),
        changes: changes(source, tally, LISTED_CHANGES_MAX)?,
        redacted,
        records,
    };
    if has_only_counts {
        (body.next, body.matching, body.changes) = (None, 0, None);
        (body.rest, body.rest_unfilled) = (Value::Null, Vec::new());
        body.summary = Some(totals.print(false));
        if let Some(statement) = &mut body.statement {
            (statement.sample, statement.new_values, statement.amount_columns) = Default::default();
        }
    }
    Ok(json_bytes(&body, room))
}

/// The summary of a diff without checksums, and its changes, for an approval link.
pub(crate) fn overview(
    source: &Source,
) -> Result<(api::DiffSummary, Option<api::ChangeSummary>), Fault> {
    let Page { totals, tally, .. } = Page::of(source, &Selection::summary(), LINK_CHANGES_MAX)?;
    Ok((totals.print(false), changes(source, tally, LINK_CHANGES_MAX)?))
}

/// The changes of the tallied records, or else of a statement's sample.
fn changes(
    source: &Source,
    tally: Option<ChangeTally>,
    values_max: usize,
) -> Result<Option<api::ChangeSummary>, Fault> {
    let Some(tally) = tally else { return Ok(None) };
    Ok(Some(summary_view(&match source.statement_chunk()? {
        Some(chunk) => statement_changes(chunk, values_max),
        None => tally.finish(false),
    })))
}

impl Page {
    fn keep(&mut self, at: usize, record: Record) {
        // A record has only string keys, so it always serialises.
        self.records.push((at, to_raw_value(&record.into_view()).unwrap_or_default()));
    }

    fn of(source: &Source, selection: &Selection, changes_max: usize) -> Result<Self, Fault> {
        let is_read = source.preview.as_ref().is_some_and(|row| row.rows.is_some())
            && source.content.redacted.is_none();
        let tally = (selection.wants_summary && is_read).then(|| ChangeTally::new(changes_max));
        let (mut page, window) = (Self { tally, ..Self::default() }, &selection.window);
        if !selection.needs_all() {
            let mut keep = |at, record| page.keep(at, record);
            (page.total, page.rest) = source.visit(window.clone(), &mut keep)?;
            page.matching = page.total;
            return Ok(page);
        }
        // The numbers of matching records that come after the unfilled ones.
        let mut later = Vec::new();
        (page.total, page.rest) = source.visit(0..usize::MAX, &mut |at, record| {
            if selection.wants_summary {
                page.totals.add(&record);
            }
            if let Some(tally) = &mut page.tally {
                record.add_to(tally);
            }
            if !selection.matches(&record) {
                return;
            }
            if selection.unfilled_first && !record.is_unfilled() {
                return later.push(at);
            }
            if window.contains(&page.matching) {
                page.keep(at, record);
            }
            page.matching += 1;
        })?;
        let among_later = |place: usize| place.saturating_sub(page.matching).min(later.len());
        let wanted = &later[among_later(window.start)..among_later(window.end)];
        if let Some((first, last)) = wanted.first().zip(wanted.last()) {
            source.visit(*first..last + 1, &mut |at, record| {
                if wanted.binary_search(&at).is_ok() {
                    page.keep(at, record);
                }
            })?;
        }
        page.matching += later.len();
        Ok(page)
    }
}
