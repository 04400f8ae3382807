//! Which records of a diff a request asks for, and in which order.

use std::ops::Range;

use serde_json::Value;
use types::limits::PAGE_ROWS_DEFAULT;

use super::records::{Field, Record};
use crate::request::call::Call;
use crate::response::problem::Problem;

/// The longest text that is searched for.
const SEARCH_CHARS_MAX: usize = 200;

/// The query of a diff.
#[derive(Default)]
pub(super) struct Selection {
    /// The page, among the records that match.
    pub(super) window: Range<usize>,
    pub(super) unfilled_first: bool,
    pub(super) wants_summary: bool,
    only: Option<Only>,
    field: Option<String>,
    /// In lower case.
    search: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Only {
    Changed,
    Cleared,
    Missing,
    Unfilled,
}

impl Selection {
    pub(super) fn of(call: &Call) -> Result<Self, Problem> {
        let given = |name| call.query(name).map(|text| text.filter(|text| !text.is_empty()));
        let limit = call.limit(PAGE_ROWS_DEFAULT)?;
        let first: usize = match call.query("after")? {
            None => 0,
            Some(text) => text
                .parse()
                .map_err(|_| Problem::field("after", "expected `next` of the previous page"))?,
        };
        let only = match given("only")? {
            None => None,
            Some("changed") => Some(Only::Changed),
            Some("cleared") => Some(Only::Cleared),
            Some("missing") => Some(Only::Missing),
            Some("unfilled") => Some(Only::Unfilled),
            Some(_) => {
                let message = "expected changed, cleared, missing or unfilled";
                return Err(Problem::field("only", message));
            }
        };
        let unfilled_first = match given("order")? {
            None | Some("payload") => false,
            Some("unfilled_first") => true,
            Some(_) => return Err(Problem::field("order", "expected payload or unfilled_first")),
        };
        let wants_summary = match given("summary")? {
            None | Some("false") => false,
            Some("true") => true,
            Some(_) => return Err(Problem::field("summary", "expected true or false")),
        };
        let search = given("search")?;
        if search.is_some_and(|text| text.chars().count() > SEARCH_CHARS_MAX) {
            let message = format!("expected at most {SEARCH_CHARS_MAX} characters");
            return Err(Problem::field("search", message));
        }
        Ok(Self {
            window: first..first.saturating_add(limit),
            unfilled_first,
            wants_summary,
            only,
            field: given("field")?.map(str::to_owned),
            search: search.map(str::to_lowercase),
        })
    }

    /// No records, only their summary.
    pub(super) fn summary() -> Self {
        Self { wants_summary: true, ..Self::default() }
    }

    /// Whether the answer depends on records outside the page.
    pub(super) fn needs_all(&self) -> bool {
        let filters = self.only.is_some() || self.field.is_some() || self.search.is_some();
        filters || self.unfilled_first || self.wants_summary
    }

    /// With `field`, `only` is about that field.
    pub(super) fn matches(&self, record: &Record) -> bool {
        let is_named = |field: &Field| self.field.as_ref().is_none_or(|name| *name == field.name);
        let has_field = || self.field.is_none() || record.fields.iter().any(is_named);
        let mut changes = record.changes().filter(|field| is_named(field));
        let is_kept = match self.only {
            None => has_field(),
            Some(Only::Missing) => record.is_missing() && has_field(),
            Some(Only::Changed) => changes.next().is_some(),
            Some(Only::Cleared) => changes.any(|field| field.clears),
            Some(Only::Unfilled) => changes.any(|field| !field.unfilled.is_empty()),
        };
        is_kept && self.search.as_deref().is_none_or(|text| mentions(record, text))
    }
}

/// Whether its id, or the name or a value of one of its fields, contains a text in lower case.
fn mentions(record: &Record, text: &str) -> bool {
    let is_in = |value: &Value| match value {
        Value::String(whole) => whole.to_lowercase().contains(text),
        other => other.to_string().to_lowercase().contains(text),
    };
    let is_in_field = |field: &Field| {
        field.name.to_lowercase().contains(text)
            || field.before.iter().chain([&field.after]).any(is_in)
    };
    !record.id.is_null() && is_in(&record.id) || record.fields.iter().any(is_in_field)
}
