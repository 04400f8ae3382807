//! Queries of the audit log: time range, order and pagination.
//!
//! Invariant: all pages of one query show the tree as it was at the first one, so that no entry is
//! missed or repeated, however many are recorded meanwhile.

use ledger::query::{self, Direction, Read};
use types::{Digest, LogIndex, LogTime};

use crate::access::reader::Reader;
use crate::audit::filter::{Matches, RequestedFilter};
use crate::audit::position::{Position, leaf_index};
use crate::request::call::Call;
use crate::response::problem::Problem;
use crate::selection::values::{instant, text, unknown};

/// Hex digits of the query's digest in a cursor.
const DIGEST_CHARS: usize = 16;

/// A query with its position.
pub(crate) struct Question {
    filter: RequestedFilter,
    since: Option<LogTime>,
    until: Option<LogTime>,
    order: Direction,
    place: PageStart,
}

/// Start of a page.
enum PageStart {
    Begin,
    /// After this leaf, in the current tree.
    After(u64),
    /// After this leaf, in the tree as it was at this size.
    Cursor {
        size: u64,
        last: u64,
        /// Digest of the query without its position: a cursor is valid for this query only.
        digest: String,
        /// The log index of the last leaf of that tree.
        seen: Option<LogIndex>,
    },
}

/// One page of results.
pub(crate) struct Page {
    pub(crate) found: Matches,
    /// Size of the tree that was searched.
    pub(crate) size: u64,
    /// Cursor for the next page.
    pub(crate) cursor: Option<String>,
}

impl Question {
    pub(crate) fn of(call: &Call) -> Result<Self, Problem> {
        let filter = RequestedFilter::from_call(call)?;
        let (since, until) = (time(call, "since")?, time(call, "until")?);
        let order = match text(call, "order")? {
            None | Some("oldest") => Direction::Ascending,
            Some("newest") => Direction::Descending,
            Some(name) => return Err(unknown("order", name, &["oldest", "newest"])),
        };
        let place = match (call.query_number("after")?, text(call, "cursor")?) {
            (None, None) => PageStart::Begin,
            (Some(_), None) if order == Direction::Descending => {
                return Err(Problem::field("after", "requires `order=oldest`; use `cursor`"));
            }
            (Some(after), None) => PageStart::After(after),
            (None, Some(cursor)) => read_cursor(cursor)?,
            (Some(_), Some(_)) => {
                return Err(Problem::field("cursor", "cannot be combined with `after`"));
            }
        };
        Ok(Self { filter, since, until, order, place })
    }

    /// The position from which the query continues.
    pub(crate) fn position(&self, call: &Call) -> Result<Position, Problem> {
        match self.place {
            PageStart::Begin => Position::new(call, "after", 0),
            PageStart::After(last) => Position::new(call, "after", last.saturating_add(1)),
            PageStart::Cursor { size, last, seen, .. } => {
                let next = if self.continues_by_leaf() { last + 1 } else { 0 };
                let stated = Position::new(call, "cursor", next)?;
                Ok(Position { size, seen: seen.or(stated.seen), ..stated })
            }
        }
    }

    pub(crate) fn page(
        &self,
        state: &dyn Read,
        reader: &Reader,
        limit: usize,
    ) -> Result<Page, Problem> {
        let filter = self.filter.resolve(state, reader)?;
        let period = format!("{:?}, {:?}, {:?}", self.since, self.until, self.order);
        let own = Digest::of(filter.fingerprint(&period).as_bytes()).to_string();
        let own = &own[..DIGEST_CHARS];
        let now = query::tree_size(state)?;
        let (size, last) = match self.place {
            PageStart::Begin => (now, None),
            PageStart::After(last) => (now, Some(last)),
            PageStart::Cursor { size, last, ref digest, .. } if digest == own => (size, Some(last)),
            PageStart::Cursor { .. } => {
                let message = "belongs to another query; use the same filters and order";
                return Err(Problem::field("cursor", message));
            }
        };
        if size > now {
            return Err(Problem::field("cursor", "refers to leaves that do not exist"));
        }
        let since = |time: Option<LogTime>| {
            time.map(|time| query::first_leaf_since(state, time)).transpose()
        };
        let mut from = since(self.since)?.unwrap_or(0);
        let mut to = since(self.until)?.unwrap_or(size).min(size);
        match (self.order, last) {
            (_, None) => {}
            (Direction::Ascending, Some(last)) => from = from.max(last.saturating_add(1)),
            (Direction::Descending, Some(last)) => to = to.min(last),
        }
        let found = filter.search(state, reader, from..to, self.order, limit)?;
        let cursor = match found.next {
            Some(last) => Some(format!("{size}.{last}.{own}.{}", leaf_index(state, size - 1)?.0)),
            None => None,
        };
        Ok(Page { found, size, cursor })
    }

    /// Whether `after` with the last leaf of this page returns the next one too.
    pub(crate) fn continues_by_leaf(&self) -> bool {
        self.order == Direction::Ascending
    }
}

/// A query parameter that is a time or a date.
pub(crate) fn time(call: &Call, name: &'static str) -> Result<Option<LogTime>, Problem> {
    instant(name, text(call, name)?)
}

fn read_cursor(text: &str) -> Result<PageStart, Problem> {
    let parts: Vec<&str> = text.splitn(4, '.').collect();
    let number = |text: &str| text.parse::<u64>().ok().filter(|number| number.to_string() == text);
    let [size, last, of, ..] = parts.as_slice() else { return Err(no_cursor()) };
    let (Some(size), Some(last)) = (number(size), number(last)) else { return Err(no_cursor()) };
    if last >= size || of.len() != DIGEST_CHARS {
        return Err(no_cursor());
    }
    let seen = parts.get(3).map(|&index| number(index).ok_or_else(no_cursor)).transpose()?;
    Ok(PageStart::Cursor { size, last, digest: (*of).to_owned(), seen: seen.map(LogIndex) })
}

fn no_cursor() -> Problem {
    Problem::field("cursor", "not valid; use the `cursor` of the previous page")
}
