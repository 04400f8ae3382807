//! Search in the audit log: leaves that have every requested term, in a span of time, oldest or
//! newest first.
//!
//! Each term has its list of leaves, and the lists take turns at naming the next leaf that can be
//! in all of them: the cost depends on the shortest list, not on the log. Invariant: one page makes
//! a bounded number of look-ups; where it stopped is its end, so that every leaf can be reached.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use types::codec::decode;
use types::limits::{PAGE_BYTES_MAX, PAGE_LOOKS_MAX};
use types::{IntentId, NamespaceId};

use crate::forms::audit::{Facet, Leaf, Term, VALUE_BYTES, leaves_of};
use crate::forms::intents::Head;
use crate::forms::{Fault, missing, table};
use crate::query::archive::terms::ArchivedTerms;
use crate::query::audit::recent_terms::with_recent_terms;
use crate::query::audit::trail::{LeafEntry, with_detail};
use crate::query::read::{Direction, Read, live};
use crate::query::state::{go_on, head, tree_size};

/// Rows of a list that are read at a time.
const ROWS_AT_A_TIME: usize = 32;

/// Which leaves a page shows.
#[derive(Debug, Clone, Copy)]
pub struct LeafSearch<'s> {
    /// The namespaces of the leaves.
    pub namespaces: &'s [NamespaceId],
    /// They have all of these terms.
    pub terms: &'s [Term],
    /// They are about this intent.
    pub intent: Option<IntentId>,
    /// From this leaf on.
    pub from: u64,
    /// Up to this one, which is not shown.
    pub to: u64,
    /// Ascending is oldest first.
    pub order: Direction,
    /// At most so many.
    pub limit: usize,
}

/// One page of a search.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FoundLeaves {
    /// May be fewer than the limit, even none, while there is more.
    pub entries: Vec<LeafEntry>,
    /// The last leaf that was examined, after which the search continues; `None` at its end.
    pub next: Option<u64>,
}

/// Leaves of a search.
pub fn search(ledger: &(impl Read + ?Sized), search: LeafSearch<'_>) -> Result<FoundLeaves, Fault> {
    search_any(ledger, search, &[])
}

/// Leaves of a search that also have at least one of the terms in `any_of`, unless that is empty.
pub fn search_any(
    ledger: &(impl Read + ?Sized),
    search: LeafSearch<'_>,
    any_of: &[Term],
) -> Result<FoundLeaves, Fault> {
    search_among(ledger, search, any_of, None)
}

/// The same among the leaves about these intents, if they are given.
pub fn search_among(
    ledger: &(impl Read + ?Sized),
    search: LeafSearch<'_>,
    any_of: &[Term],
    among: Option<&[Head]>,
) -> Result<FoundLeaves, Fault> {
    let LeafSearch { order, limit, .. } = search;
    let to = search.to.min(tree_size(ledger)?);
    if search.from >= to || limit == 0 {
        return Ok(FoundLeaves::default());
    }
    let mut search = LeafSearch { to, ..search };
    let is_plain = search.terms.is_empty() && search.intent.is_none() && any_of.is_empty();
    let (mut found, mut stopped_at) = if is_plain && among.is_none() {
        in_order(ledger, search)?
    } else {
        let (mut found, mut stopped_at) = (Vec::new(), None);
        for namespace in search.namespaces {
            let (more, stopped) = in_lists(ledger, *namespace, search, any_of, among)?;
            found.extend(more);
            // What one list did not reach must not be skipped by the other.
            stopped_at = nearer(order, stopped_at, stopped);
            match (stopped_at, order) {
                (Some(at), Direction::Ascending) => search.to = at.saturating_add(1),
                (Some(at), Direction::Descending) => search.from = at,
                (None, _) => {}
            }
        }
        sort(order, &mut found);
        (found, stopped_at)
    };
    if let Some(at) = stopped_at {
        found.retain(|leaf| !is_behind(order, *leaf, at));
    }
    let mut shown = limit.min(found.len());
    if let Some(archived) = ledger.archived() {
        shown = archived.require_intents(&found[..shown])?;
    }
    if found.len() > shown {
        found.truncate(shown);
        stopped_at = found.last().copied();
    }
    let (mut page, mut bytes) = (FoundLeaves { entries: Vec::new(), next: stopped_at }, 0_usize);
    for sequence in found {
        let entry = entry(ledger, sequence)?;
        // The text next to a leaf can be a tool's whole output.
        let text_bytes = entry.detail.reason.as_ref().map_or(0, String::len);
        bytes = bytes.saturating_add(entry.bytes.len()).saturating_add(text_bytes);
        if bytes > PAGE_BYTES_MAX && !page.entries.is_empty() {
            page.next = page.entries.last().map(|last| last.leaf.sequence);
            break;
        }
        page.entries.push(entry);
    }
    Ok(page)
}

/// The intents of a namespace that the leaves in a range are about; `None` if one of those leaves
/// is not stored. No intent changes without a leaf about it.
pub fn intents_changed(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    leaves: Range<u64>,
) -> Result<Option<BTreeSet<IntentId>>, Fault> {
    let (from, to) = (table::leaf(leaves.start), table::leaf(leaves.end));
    let (mut changed, mut next, mut broken) = (BTreeSet::new(), leaves.start, None);
    live(&ledger).scan(&from, &to, Direction::Ascending, &mut |_, value| {
        match decode::<Leaf>(value, "audit leaf") {
            Ok(leaf) => changed.extend(leaf.intent.filter(|_| leaf.namespace == namespace)),
            Err(error) => broken = Some(error),
        }
        next = next.saturating_add(1);
        go_on(broken.is_none())
    })?;
    broken.map_or(Ok((next == leaves.end).then_some(changed)), |error| Err(error.into()))
}

/// The leaves with these sequence numbers, of all namespaces and without their texts.
pub fn leaves_in(ledger: &(impl Read + ?Sized), range: Range<u64>) -> Result<Vec<Leaf>, Fault> {
    let (from, to, mut found) = (table::leaf(range.start), table::leaf(range.end), Vec::new());
    ledger.scan(&from, &to, Direction::Ascending, &mut |_, value| {
        found.push(decode::<Leaf>(value, "audit leaf"));
        go_on(true)
    })?;
    if found.len() as u64 != range.end.saturating_sub(range.start) {
        return Err(missing("an audit leaf"));
    }
    Ok(found.into_iter().collect::<Result<_, _>>()?)
}

pub(crate) fn leaf_at(
    ledger: &(impl Read + ?Sized),
    sequence: u64,
) -> Result<(Leaf, Vec<u8>), Fault> {
    let bytes = ledger.get(&table::leaf(sequence))?.ok_or_else(|| missing("an audit leaf"))?;
    Ok((decode(&bytes, "audit leaf")?, bytes))
}

fn entry(ledger: &(impl Read + ?Sized), sequence: u64) -> Result<LeafEntry, Fault> {
    let (leaf, bytes) = leaf_at(ledger, sequence)?;
    let (leaf, detail) = with_detail(ledger, leaf)?;
    Ok(LeafEntry { leaf, detail, bytes })
}

fn is_behind(order: Direction, leaf: u64, other: u64) -> bool {
    match order {
        Direction::Ascending => leaf > other,
        Direction::Descending => leaf < other,
    }
}

fn nearer(order: Direction, one: Option<u64>, other: Option<u64>) -> Option<u64> {
    match (one, other) {
        (Some(one), Some(other)) => Some(if is_behind(order, one, other) { other } else { one }),
        (one, other) => one.or(other),
    }
}

fn sort(order: Direction, leaves: &mut [u64]) {
    match order {
        Direction::Ascending => leaves.sort_unstable(),
        Direction::Descending => leaves.sort_unstable_by_key(|leaf| core::cmp::Reverse(*leaf)),
    }
}

/// The matches, and the last leaf that was examined if there may be more after it.
type LeafMatches = (Vec<u64>, Option<u64>);

/// Without a term every leaf is examined: other namespaces may have any number in between.
fn in_order(ledger: &(impl Read + ?Sized), search: LeafSearch<'_>) -> Result<LeafMatches, Fault> {
    let LeafSearch { namespaces, from, to, order, limit, .. } = search;
    let (mut found, mut looks, mut last, mut broken) = (Vec::new(), 0_usize, None, None);
    let (from, to) = (table::leaf(from), table::leaf(to));
    let mut has_more = false;
    ledger.scan(&from, &to, order, &mut |key, value| {
        if found.len() == limit || looks == PAGE_LOOKS_MAX {
            has_more = true;
            return go_on(false);
        }
        looks += 1;
        let sequence = table::last_u64(key).unwrap_or_default();
        last = Some(sequence);
        match decode::<Leaf>(value, "audit leaf") {
            Ok(leaf) if namespaces.contains(&leaf.namespace) => found.push(sequence),
            Ok(_) => {}
            Err(error) => broken = Some(error),
        }
        go_on(broken.is_none())
    })?;
    match broken {
        Some(error) => Err(error.into()),
        None => Ok((found, last.filter(|_| has_more))),
    }
}

/// Leaves that are in the lists of all terms, and in one of the lists of `any_of`.
pub(crate) fn in_lists(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    search: LeafSearch<'_>,
    any_of: &[Term],
    among: Option<&[Head]>,
) -> Result<LeafMatches, Fault> {
    let LeafSearch { from, to, order, limit, .. } = search;
    let terms = search.terms.iter().map(|term| Source::Term(namespace, *term));
    let intent = search.intent.map(|intent| Source::Trail(namespace, intent));
    // Trails come first, so that only the audit segments of their leaves are read.
    let mut unions: Vec<Vec<List>> =
        intent.into_iter().chain(terms).map(|source| alloc::vec![List::new(source)]).collect();
    if !any_of.is_empty() {
        unions.push(any_of.iter().map(|term| List::new(Source::Term(namespace, *term))).collect());
    }
    if let Some(heads) = among {
        unions.insert(0, alloc::vec![List::from_trails(ledger, namespace, heads, search)?]);
    }
    let mut at = match order {
        Direction::Ascending => from,
        Direction::Descending => to.saturating_sub(1),
    };
    let (mut found, mut looks) = (Vec::new(), 0_usize);
    let archived = ledger.archived().map(|archive| ArchivedTerms::new(archive, namespace, order));
    let (mut archived, index) = (archived.transpose()?, with_recent_terms(ledger)?);
    'next: loop {
        if archived.as_ref().is_some_and(|archived| archived.is_exhausted(at)) {
            return Ok((found, before(order, at, &(from..to))));
        }
        for union in &mut unions {
            looks += 1;
            let mut nearest = None;
            for list in union {
                let next = match (&mut archived, list.source) {
                    (Some(archived), Source::Term(_, term)) => {
                        archived.next(term, at, || list.next(&index, order, at, &(from..to)))?
                    }
                    (None, Source::Term(..)) => list.next(&index, order, at, &(from..to))?,
                    _ => list.next(ledger, order, at, &(from..to))?,
                };
                nearest = nearer(order, nearest, next.filter(|leaf| (from..to).contains(leaf)));
            }
            match nearest {
                None => return Ok((found, None)),
                Some(leaf) if leaf == at => {}
                Some(leaf) => {
                    // The other lists have no match before that.
                    at = leaf;
                    if looks >= PAGE_LOOKS_MAX {
                        return Ok((found, before(order, at, &(from..to))));
                    }
                    continue 'next;
                }
            }
        }
        found.push(at);
        // One more than is shown, to see whether there is a next page.
        let after = match order {
            Direction::Ascending => at.checked_add(1).filter(|next| *next < to),
            Direction::Descending => at.checked_sub(1).filter(|next| *next >= from),
        };
        match after {
            Some(next) if found.len() <= limit && looks < PAGE_LOOKS_MAX => at = next,
            Some(_) => return Ok((found, Some(at))),
            None => return Ok((found, None)),
        }
    }
}

/// The last leaf that was skipped when the next one to examine is `at`.
fn before(order: Direction, at: u64, &Range { start: from, end: to }: &Range<u64>) -> Option<u64> {
    match order {
        Direction::Ascending => at.checked_sub(1).filter(|last| *last >= from),
        Direction::Descending => at.checked_add(1).filter(|last| *last < to),
    }
}

/// The position in a list of leaves.
#[derive(Clone, Copy)]
enum Source {
    Term(NamespaceId, Term),
    Trail(NamespaceId, IntentId),
    /// The whole list was read at the start.
    Loaded,
}

/// A list that is read only as far as it is needed.
struct List {
    source: Source,
    /// Leaves that were read and not skipped yet, in the order of the search.
    read: VecDeque<u64>,
    is_over: bool,
}

impl List {
    fn new(source: Source) -> Self {
        Self { source, read: VecDeque::new(), is_over: false }
    }

    fn from_trails(
        ledger: &(impl Read + ?Sized),
        namespace: NamespaceId,
        heads: &[Head],
        LeafSearch { from, to, order, .. }: LeafSearch<'_>,
    ) -> Result<Self, Fault> {
        let mut leaves = Vec::new();
        // The cluster's own leaves are about no intent.
        for head in heads.iter().filter(|_| namespace != NamespaceId::CLUSTER) {
            leaves.extend((from..to).contains(&head.first_leaf).then_some(head.first_leaf));
            let [low, high] = [from, to].map(|leaf| table::intent_leaf(namespace, head.id, leaf));
            ledger.scan(&low, &high, Direction::Ascending, &mut |key, _| {
                leaves.extend(table::last_u64(key));
                go_on(true)
            })?;
        }
        sort(order, &mut leaves);
        Ok(Self { source: Source::Loaded, read: leaves.into(), is_over: true })
    }

    /// The first leaf of the list that does not come before `at`.
    fn next(
        &mut self,
        ledger: &(impl Read + ?Sized),
        order: Direction,
        at: u64,
        bounds: &Range<u64>,
    ) -> Result<Option<u64>, Fault> {
        loop {
            while self.read.front().is_some_and(|leaf| is_behind(order, at, *leaf)) {
                self.read.pop_front();
            }
            match self.read.front() {
                Some(leaf) => return Ok(Some(*leaf)),
                None if self.is_over => return Ok(None),
                None => self.read_on(ledger, order, at, bounds)?,
            }
        }
    }

    fn read_on(
        &mut self,
        ledger: &(impl Read + ?Sized),
        order: Direction,
        at: u64,
        &Range { start: from, end: to }: &Range<u64>,
    ) -> Result<(), Fault> {
        let (low, high) = match order {
            Direction::Ascending => (at, to),
            Direction::Descending => (from, at.saturating_add(1)),
        };
        let mut leaves: Vec<u64> = Vec::new();
        let is_over = match self.source {
            Source::Loaded => true,
            Source::Term(namespace, term) => {
                let key = |leaf| table::leaf_term(namespace, &term, leaf);
                let end = table::end_of(&table::leaf_terms(namespace, &term));
                let mut rows = 0;
                if order == Direction::Descending {
                    // The row in which `at` lies may end after it.
                    ledger.scan(&key(high), &end, Direction::Ascending, &mut |key, row| {
                        leaves.extend(leaves_of(key, row));
                        go_on(false)
                    })?;
                }
                let stop = if order == Direction::Ascending { end } else { key(high) };
                ledger.scan(&key(low), &stop, order, &mut |key, row| {
                    rows += 1;
                    leaves.extend(leaves_of(key, row));
                    go_on(rows < ROWS_AT_A_TIME)
                })?;
                // A row may reach over either bound of the search. Only the far one ends the list.
                let is_past_end = |leaf: &u64| match order {
                    Direction::Ascending => *leaf >= to,
                    Direction::Descending => *leaf < from,
                };
                rows < ROWS_AT_A_TIME || leaves.iter().any(is_past_end)
            }
            Source::Trail(namespace, intent) => {
                let rows = [low, high].map(|leaf| table::intent_leaf(namespace, intent, leaf));
                let first = head(ledger, namespace, intent)?.map(|head| head.first_leaf);
                let mut count = 0;
                ledger.scan(&rows[0], &rows[1], order, &mut |key, _| {
                    count += 1;
                    leaves.push(table::last_u64(key).unwrap_or_default());
                    go_on(count < ROWS_AT_A_TIME)
                })?;
                let is_over = count < ROWS_AT_A_TIME;
                // The head alone names the first one, which comes before all others.
                if order == Direction::Ascending || is_over {
                    leaves.extend(first);
                }
                is_over
            }
        };
        leaves.retain(|leaf| (low..high).contains(leaf));
        sort(order, &mut leaves);
        leaves.dedup();
        self.is_over = is_over;
        self.read = leaves.into();
        Ok(())
    }
}

/// The terms of all gates and named policies that have live leaves, at one seek for each.
pub(crate) fn gate_terms(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Vec<Term>, Fault> {
    let mut from = table::prefix(namespace, table::Table::LeafTerms);
    from.push(Facet::Gate as u8);
    let (mut terms, mut to) = (Vec::new(), table::end_of(&from));
    loop {
        let mut value = None;
        // The oldest rows of a term are deleted first, and a disk has to skip those one by one.
        ledger.scan(&from, &to, Direction::Descending, &mut |key, _| {
            value = key.get(from.len()..).and_then(<[u8]>::first_chunk::<VALUE_BYTES>).copied();
            go_on(false)
        })?;
        let Some(value) = value else { return Ok(terms) };
        let term = Term(Facet::Gate, u128::from_be_bytes(value));
        to = table::leaf_terms(namespace, &term);
        terms.push(term);
    }
}
