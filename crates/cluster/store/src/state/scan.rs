//! Ordered scans, which merge the plain rows, the singles and the pages of several families.
//!
//! Invariant: each row is visited once, in key order, and is decrypted only when it is reached.

use std::ops::ControlFlow;

use ledger::query::{Direction, Visit};

use crate::engine::DBRawIterator;
use crate::error::{Context as _, StoreError};
use crate::keyring::Keyring;

use super::layout::{self, Form, PAGES, Paging, ROW_FAMILIES, SINGLES, family_of};
use super::page::{self, Page, SLOTS, Slot};

/// The rows with `from <= key < to`, in one direction.
#[derive(Clone, Copy)]
pub(super) struct Span<'s> {
    pub(super) from: &'s [u8],
    pub(super) to: &'s [u8],
    pub(super) direction: Direction,
}

/// The ranges of the database that the rows of a span can be in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Ranges {
    pub(super) families: [bool; ROW_FAMILIES.len()],
    pub(super) plain: bool,
    pub(super) singles: bool,
    pub(super) pages: bool,
}

impl Span<'_> {
    /// Nearly always one family, and one or two forms.
    pub(super) fn ranges(&self) -> Ranges {
        let every =
            |is| Ranges { families: [is; ROW_FAMILIES.len()], plain: is, singles: is, pages: is };
        let (Some((namespace, [low, ..])), Some((same, [high, rest @ ..]))) =
            (self.from.split_at_checked(4), self.to.split_at_checked(4))
        else {
            return every(true);
        };
        if namespace != same {
            return every(true);
        }
        // A bound that ends with the table byte excludes the table.
        let high = if rest.is_empty() { high.saturating_sub(1) } else { *high };
        let mut ranges = every(false);
        for table in *low..=high {
            ranges.families[family_of(&[0, 0, 0, 0, table])] = true;
            ranges.plain |= layout::is_plain(table);
            ranges.singles |= !layout::is_plain(table);
            ranges.pages |= layout::is_paged(table);
        }
        ranges
    }

    /// The bounds in the database for the rows of one form.
    pub(super) fn bounds(&self, kind: Kind) -> (Vec<u8>, Vec<u8>) {
        let Self { from, to, .. } = *self;
        match kind {
            Kind::Plain => (from.min(&[SINGLES]).to_vec(), to.min(&[SINGLES]).to_vec()),
            Kind::Singles => (layout::within(SINGLES, from), layout::within(SINGLES, to)),
            Kind::Pages => (layout::first_page_from(from), layout::within(PAGES, to)),
        }
    }
}

/// What a stream reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    Singles,
    Pages,
}

/// The rows of one form in one family.
pub(super) struct Stream<'d> {
    stored: DBRawIterator<'d>,
    kind: Kind,
    /// The page at which `stored` is.
    open: Option<Box<OpenPage>>,
}

struct OpenPage {
    page: Page,
    paging: Paging,
    /// The key of the current row.
    key: Vec<u8>,
    /// The slots that have not been looked at.
    rest: std::ops::Range<usize>,
}

impl OpenPage {
    /// Moves to the next row within the span. Rows outside the page come with the singles.
    fn advance(&mut self, span: Span<'_>) -> bool {
        loop {
            let next = match span.direction {
                Direction::Ascending => self.rest.next(),
                Direction::Descending => self.rest.next_back(),
            };
            let Some(slot) = next else { return false };
            self.paging.move_to(&mut self.key, slot);
            let is_row = matches!(self.page.slot(slot), Slot::Row(_));
            if is_row && (span.from..span.to).contains(&self.key.as_slice()) {
                return true;
            }
        }
    }
}

impl<'d> Stream<'d> {
    /// Begins at the first row of the span. `stored` has the bounds of [`Span::bounds`].
    pub(super) fn begin(
        mut stored: DBRawIterator<'d>,
        kind: Kind,
        span: Span<'_>,
        keys: &Keyring,
    ) -> Result<Self, StoreError> {
        match span.direction {
            Direction::Ascending => stored.seek_to_first(),
            Direction::Descending => stored.seek_to_last(),
        }
        let mut stream = Self { stored, kind, open: None };
        stream.settle(span, keys)?;
        Ok(stream)
    }

    fn key(&self) -> Option<&[u8]> {
        match self.kind {
            Kind::Plain => self.stored.key(),
            Kind::Singles => self.stored.key()?.get(1..),
            Kind::Pages => self.open.as_ref().map(|open| open.key.as_slice()),
        }
    }

    fn visit(&self, keys: &Keyring, visit: &mut Visit<'_>) -> Result<ControlFlow<()>, StoreError> {
        let Some((place, value)) = self.stored.item() else { return Ok(ControlFlow::Break(())) };
        Ok(match (self.kind, &self.open) {
            (Kind::Singles, _) => visit(&place[1..], &page::open(keys, place, value)?),
            (_, Some(open)) => match open.page.slot(open.paging.slot_of(&open.key)) {
                Slot::Row(row) => visit(&open.key, row),
                Slot::Empty | Slot::Outside => unreachable!("a stream stops only at rows"),
            },
            (_, None) => visit(place, value),
        })
    }

    fn advance(&mut self, span: Span<'_>, keys: &Keyring) -> Result<(), StoreError> {
        if self.open.as_mut().is_some_and(|open| open.advance(span)) {
            return Ok(());
        }
        self.step(span);
        self.settle(span, keys)
    }

    fn step(&mut self, span: Span<'_>) {
        match span.direction {
            Direction::Ascending => self.stored.next(),
            Direction::Descending => self.stored.prev(),
        }
    }

    /// Opens pages until one has a row within the span.
    fn settle(&mut self, span: Span<'_>, keys: &Keyring) -> Result<(), StoreError> {
        self.open = None;
        while self.kind == Kind::Pages
            && let Some((place, sealed)) = self.stored.item()
        {
            let key = place[1..].to_vec();
            let Form::Paged(paging) = layout::form_of(&key) else {
                return Err(page::unreadable(place));
            };
            let page = Page::open(keys, place, sealed)?;
            let mut open = Box::new(OpenPage { page, paging, key, rest: 0..SLOTS });
            if open.advance(span) {
                self.open = Some(open);
                break;
            }
            self.step(span);
        }
        self.stored.status().context("scan rows")
    }
}

/// Visits the rows of all streams.
pub(super) fn merge(
    streams: &mut [Stream<'_>],
    span: Span<'_>,
    keys: &Keyring,
    visit: &mut Visit<'_>,
) -> Result<(), StoreError> {
    loop {
        let heads = streams.iter().enumerate().filter_map(|(at, rows)| Some((rows.key()?, at)));
        let next = match span.direction {
            Direction::Ascending => heads.clone().min(),
            Direction::Descending => heads.clone().max(),
        };
        let Some((key, at)) = next else { return Ok(()) };
        // Without a snapshot, a row that is encrypted while the streams begin is in two of them.
        let comes_again = heads.filter(|(other, _)| *other == key).count() > 1;
        if !comes_again && streams[at].visit(keys, visit)?.is_break() {
            return Ok(());
        }
        streams[at].advance(span, keys)?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_scan_opens_only_the_families_and_forms_that_it_needs() {
        let all: &[usize] = &[0, 1, 2, 3, 4, 5, 6];
        let cases: [(&[u8], &[u8], &[usize], _); 10] = [
            // from, to, families, (plain, singles, pages)
            (&[0, 0, 0, 1, 30], &[0, 0, 0, 1, 31], &[1], (false, true, true)),
            (&[0, 0, 0, 1, 32], &[0, 0, 0, 1, 33], &[3], (false, true, false)),
            (&[0, 0, 0, 1, 68], &[0, 0, 0, 1, 69], &[6], (true, false, false)),
            (&[0, 0, 0, 0, 8, 5], &[0, 0, 0, 0, 8, 9], &[4], (false, true, true)),
            (&[0, 0, 0, 0, 7, 5], &[0, 0, 0, 0, 7, 9], &[5], (false, true, false)),
            (&[0, 0, 0, 1, 33], &[0, 0, 0, 1, 40, 1], &[0], (true, true, false)),
            (&[0, 0, 0, 1, 31], &[0, 0, 0, 1, 32, 1], &[2, 3], (false, true, true)),
            (&[0, 0, 0, 1], &[0, 0, 0, 2], all, (true, true, true)),
            (&[0, 0, 0, 1, 30], &[0, 0, 0, 2, 31], all, (true, true, true)),
            (&[], &[0xff; 16], all, (true, true, true)),
        ];
        for (from, to, families, forms) in cases {
            let ranges = Span { from, to, direction: Direction::Ascending }.ranges();
            let found: Vec<_> = all.iter().copied().filter(|at| ranges.families[*at]).collect();
            let found = (found.as_slice(), (ranges.plain, ranges.singles, ranges.pages));
            assert_eq!(found, (families, forms), "{from:?} {to:?}");
        }
    }
}
