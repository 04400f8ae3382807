//! One page of a diff.
//!
//! Invariant: a request visits the records at most twice, and keeps only those of its page.

use ledger::Fault;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value};

use super::records::{Record, Source};
use super::selection::Selection;
use super::totals::Totals;
use crate::response::answer::json_bytes;
use crate::response::redaction::redaction_view;

const REDACTED: &str = "redacted";

/// What a request selects.
#[derive(Default)]
struct Page {
    /// Each with its number among all, from 0. JSON text takes far less memory than values.
    records: Vec<(usize, Box<RawValue>)>,
    matching: usize,
    total: usize,
    rest: Value,
    totals: Totals,
}

#[derive(Serialize)]
struct ResponseBody {
    #[serde(flatten)]
    body: Map<String, Value>,
    records: Vec<Box<RawValue>>,
}

/// Prints the body of an answer together with the selected records.
pub(super) fn print(
    source: &Source,
    selection: &Selection,
    mut body: Map<String, Value>,
) -> Result<Vec<u8>, Fault> {
    let Page { records, matching, total, rest, totals } = Page::of(source, selection)?;
    let (head, next) = (&source.head, selection.window.end);
    body.insert("intent_id".into(), head.id.to_string().into());
    body.insert("revision".into(), head.revision.into());
    body.insert("approval_digest".into(), head.approval.digest.to_string().into());
    body.insert("places".into(), records.iter().map(|(at, _)| at + 1).collect());
    body.insert("next".into(), (next < matching).then_some(next).into());
    body.insert("matching".into(), matching.into());
    body.insert("total".into(), total.into());
    body.insert("rest_unfilled".into(), source.rest_unfilled(&rest).into());
    body.insert("rest".into(), rest);
    if let Some(statement) = source.statement()? {
        body.insert("statement".into(), statement);
    }
    if selection.wants_summary {
        body.insert("summary".into(), totals.print(true));
    }
    if let Some(redaction) = &source.content.redacted {
        body.insert("state".into(), REDACTED.into());
        body.insert(REDACTED.into(), redaction_view(redaction));
    }
    let records: Vec<_> = records.into_iter().map(|(_, record)| record).collect();
    let room = records.iter().map(|record| record.get().len() + 1).sum::<usize>() + 1024;
    Ok(json_bytes(&ResponseBody { body, records }, room))
}

/// The summary of a diff without anything that derives from values.
pub(crate) fn overview(source: &Source) -> Result<Value, Fault> {
    Ok(Page::of(source, &Selection::summary())?.totals.print(false))
}

impl Page {
    fn keep(&mut self, at: usize, record: &Record) {
        // A record has only string keys, so it always serialises.
        self.records.push((at, to_raw_value(record).unwrap_or_default()));
    }

    fn of(source: &Source, selection: &Selection) -> Result<Self, Fault> {
        let (mut page, window) = (Self::default(), &selection.window);
        if !selection.needs_all() {
            let mut keep = |at, record| page.keep(at, &record);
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
            if !selection.matches(&record) {
                return;
            }
            if selection.unfilled_first && !record.is_unfilled() {
                return later.push(at);
            }
            if window.contains(&page.matching) {
                page.keep(at, &record);
            }
            page.matching += 1;
        })?;
        let among_later = |place: usize| place.saturating_sub(page.matching).min(later.len());
        let wanted = &later[among_later(window.start)..among_later(window.end)];
        if let Some((first, last)) = wanted.first().zip(wanted.last()) {
            source.visit(*first..last + 1, &mut |at, record| {
                if wanted.binary_search(&at).is_ok() {
                    page.keep(at, &record);
                }
            })?;
        }
        page.matching += later.len();
        Ok(page)
    }
}
