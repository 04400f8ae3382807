//! Queries of the audit log: filter, time range, order and pagination.
//!
//! Invariant: all pages of one query show the tree as it was at the first one, so that no entry is
//! missed or repeated, however many are recorded meanwhile.

use ledger::query::{self, FoundLeaves, LeafSearch};
use ledger::{Direction, LeafBody, Read, Term};
use types::{AgentId, Digest, IntentId, LogTime, NamespaceId, Phase};

use crate::request::call::Call;
use crate::request::fields::nearest;
use crate::response::problem::Problem;
use crate::response::times::read_text;

/// Hex digits of the query's digest in a cursor.
const DIGEST_CHARS: usize = 16;

/// A filter of leaves.
pub(crate) struct Filter {
    terms: Vec<Term>,
    intent: Option<IntentId>,
}

impl Filter {
    /// Reads `agent`, `resource` (or `destination`), `gate`, `phase`, `kind`, `actor` and `intent`;
    /// leaves must match all of them.
    pub(crate) fn of(call: &Call) -> Result<Self, Problem> {
        let mut terms = Vec::new();
        if let Some(agent) = call.query_id::<AgentId>("agent")? {
            terms.push(Term::agent(agent));
        }
        if let Some(actor) = call.query_id::<AgentId>("actor")? {
            terms.push(Term::actor(actor));
        }
        // Both names are aliases.
        for name in ["resource", "destination"] {
            terms.extend(text(call, name)?.map(Term::resource));
        }
        terms.extend(text(call, "gate")?.map(Term::gate));
        if let Some(name) = text(call, "phase")? {
            let phase = Phase::ALL.into_iter().find(|phase| phase.name() == name);
            let phase =
                phase.ok_or_else(|| unknown("phase", name, &Phase::ALL.map(Phase::name)))?;
            terms.push(Term::phase(phase));
        }
        if let Some(name) = text(call, "kind")? {
            if !LeafBody::KINDS.contains(&name) {
                return Err(unknown("kind", name, &LeafBody::KINDS));
            }
            terms.push(Term::kind(name));
        }
        Ok(Self { terms, intent: call.query_id("intent")? })
    }

    /// Matching leaves in a range of the tree.
    pub(crate) fn search(
        &self,
        state: &dyn Read,
        namespaces: &[NamespaceId],
        (from, to): (u64, u64),
        (order, limit): (Direction, usize),
    ) -> Result<FoundLeaves, Problem> {
        let (terms, intent) = (self.terms.as_slice(), self.intent);
        let search = LeafSearch { namespaces, terms, intent, from, to, order, limit };
        Ok(query::search(state, search)?)
    }
}

/// A query with its position.
pub(crate) struct Question {
    filter: Filter,
    since: Option<LogTime>,
    until: Option<LogTime>,
    order: Direction,
    place: PageStart,
    /// Digest of the query without its position: a cursor is valid for this query only.
    digest: String,
}

/// Start of a page.
#[derive(Clone, Copy)]
enum PageStart {
    Begin,
    /// After this leaf, in the current tree.
    After(u64),
    /// After this leaf, in the tree as it was at this size.
    Cursor {
        size: u64,
        last: u64,
    },
}

/// One page of results.
pub(crate) struct Page {
    pub(crate) found: FoundLeaves,
    /// Size of the tree that was searched.
    pub(crate) size: u64,
    /// Cursor for the next page.
    pub(crate) cursor: Option<String>,
}

impl Question {
    pub(crate) fn of(call: &Call) -> Result<Self, Problem> {
        let filter = Filter::of(call)?;
        let (since, until) = (time(call, "since")?, time(call, "until")?);
        let order = match text(call, "order")? {
            None | Some("oldest") => Direction::Ascending,
            Some("newest") => Direction::Descending,
            Some(name) => return Err(unknown("order", name, &["oldest", "newest"])),
        };
        let asked = format!("{:?}", (&filter.terms, filter.intent, since, until, order));
        let digest: String = Digest::of(asked.as_bytes()).to_string();
        let digest = digest.trim_start_matches("sha256:")[..DIGEST_CHARS].to_owned();
        let place = match (call.query_number("after")?, text(call, "cursor")?) {
            (None, None) => PageStart::Begin,
            (Some(_), None) if order == Direction::Descending => {
                return Err(Problem::field("after", "requires `order=oldest`; use `cursor`"));
            }
            (Some(after), None) => PageStart::After(after),
            (None, Some(cursor)) => read_cursor(cursor, &digest)?,
            (Some(_), Some(_)) => {
                return Err(Problem::field("cursor", "cannot be combined with `after`"));
            }
        };
        Ok(Self { filter, since, until, order, place, digest })
    }

    pub(crate) fn page(
        &self,
        state: &dyn Read,
        namespaces: &[NamespaceId],
        limit: usize,
    ) -> Result<Page, Problem> {
        let now = query::tree_size(state)?;
        let (size, last) = match self.place {
            PageStart::Begin => (now, None),
            PageStart::After(last) => (now, Some(last)),
            PageStart::Cursor { size, last } => (size, Some(last)),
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
        let found = self.filter.search(state, namespaces, (from, to), (self.order, limit))?;
        let cursor = found.next.map(|last| format!("{size}.{last}.{}", self.digest));
        Ok(Page { found, size, cursor })
    }

    /// Whether `after` with the last leaf of this page returns the next one too.
    pub(crate) fn continues_by_leaf(&self) -> bool {
        self.order == Direction::Ascending
    }
}

/// A parameter that is text; an empty one is absent.
fn text<'c>(call: &'c Call, name: &'static str) -> Result<Option<&'c str>, Problem> {
    Ok(call.query(name)?.filter(|text| !text.is_empty()))
}

/// A query parameter that is a time or a date.
pub(crate) fn time(call: &Call, name: &'static str) -> Result<Option<LogTime>, Problem> {
    let Some(text) = text(call, name)? else { return Ok(None) };
    let ms = read_text(text).and_then(|ms| u64::try_from(ms).ok());
    let message = "expected a time with its zone or a date, such as 2026-11-22T09:30:00Z";
    ms.map(|ms| Some(LogTime(ms))).ok_or_else(|| Problem::field(name, message))
}

fn read_cursor(text: &str, digest: &str) -> Result<PageStart, Problem> {
    let parts: Vec<&str> = text.split('.').collect();
    let number = |text: &str| text.parse::<u64>().ok().filter(|number| number.to_string() == text);
    let [size, last, of] = parts.as_slice() else { return Err(no_cursor()) };
    let (Some(size), Some(last)) = (number(size), number(last)) else { return Err(no_cursor()) };
    if last >= size || of.len() != DIGEST_CHARS {
        return Err(no_cursor());
    }
    if *of != digest {
        let message = "belongs to another query; use the same filters and order";
        return Err(Problem::field("cursor", message));
    }
    Ok(PageStart::Cursor { size, last })
}

fn no_cursor() -> Problem {
    Problem::field("cursor", "not valid; use the `cursor` of the previous page")
}

/// 400 with the nearest valid value, or the list of all if they are few.
fn unknown(field: &str, found: &str, valid: &[&'static str]) -> Problem {
    let shown: String = found.chars().take(64).collect();
    let message = match nearest(&shown, valid.iter().copied()) {
        Some(nearest) => format!("there is no `{shown}`; did you mean `{nearest}`?"),
        None => format!("there is no `{shown}`; there are {}", valid.join(", ")),
    };
    Problem::field(field, message)
}
