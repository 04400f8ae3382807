//! Reads the accounts of budgets: their totals, their bookings, and when those are freed.

use alloc::format;
use alloc::vec::Vec;

use minicbor::Decoder;
use policy::budgets::{Quantity, Span};
use types::codec::decode;
use types::{Digest, LogTime, NamespaceId};

use crate::forms::rules::{AccountRow, Booking, ValueRow, account_key, chunk_key, value_key};
use crate::forms::{Fault, missing};
use crate::query::read::Read;

/// Chunks that one question reads. Ticks delete expired chunks, so only a cluster that was down for
/// long has more; those then count a little longer, which holds and never allows.
const CHUNKS_READ_MAX: usize = 4_096;

/// Chunks that are read to find out when there is room again. Beyond them the answer is the time
/// at which the account is empty.
const CHUNKS_AHEAD_MAX: usize = 256;

/// Reads the accounts of a namespace.
pub(crate) struct Accounts<'l, R: ?Sized> {
    pub(crate) ledger: &'l R,
    pub(crate) namespace: NamespaceId,
}

/// An account with its stored row.
#[derive(Clone, Copy)]
pub(crate) struct Account<'a> {
    pub(crate) id: &'a Digest,
    pub(crate) row: &'a AccountRow,
}

impl<R: Read + ?Sized> Accounts<'_, R> {
    pub(crate) fn row(&self, account: &Digest) -> Result<Option<AccountRow>, Fault> {
        let bytes = self.ledger.get(&account_key(self.namespace, account))?;
        Ok(bytes.map(|bytes| decode(&bytes, "account")).transpose()?)
    }

    /// [`AccountRow::total`], without decoding the bookings.
    pub(crate) fn total(&self, account: &Digest) -> Result<Quantity, Fault> {
        let Some(bytes) = self.ledger.get(&account_key(self.namespace, account))? else {
            return Ok(Quantity::ZERO);
        };
        let mut decoder = Decoder::new(&bytes);
        let total = decoder.array().and_then(|_| decoder.decode());
        total.map_err(|error| Fault(format!("the total of an account: {error}")))
    }

    pub(crate) fn chunk(&self, account: &Digest, chunk: u64) -> Result<Vec<Booking>, Fault> {
        let bytes = self.ledger.get(&chunk_key(self.namespace, account, chunk))?;
        Ok(decode(&bytes.ok_or_else(|| missing("a chunk of an account"))?, "chunk")?)
    }

    pub(crate) fn value(&self, value: &Digest) -> Result<Option<ValueRow>, Fault> {
        let bytes = self.ledger.get(&value_key(self.namespace, value))?;
        Ok(bytes.map(|bytes| decode(&bytes, "distinct value")).transpose()?)
    }

    /// The sum of the bookings that count since a time.
    pub(crate) fn used(
        &self,
        Account { id, row }: Account<'_>,
        since: LogTime,
    ) -> Result<Quantity, Fault> {
        if row.recent.last().is_some_and(|newest| newest.at < since) {
            return Ok(Quantity::ZERO);
        }
        let mut used = row.total;
        self.walk(Account { id, row }, CHUNKS_READ_MAX, &mut |booking| {
            let has_expired = booking.at < since;
            if has_expired {
                used = used.minus(booking.amount);
            }
            has_expired
        })?;
        Ok(used)
    }

    /// The time of the oldest booking that is still stored.
    pub(crate) fn oldest(&self, account: &Digest) -> Result<Option<LogTime>, Fault> {
        let Some(row) = self.row(account)? else { return Ok(None) };
        let has_chunks = row.first_chunk < row.next_chunk;
        let bookings = if has_chunks { self.chunk(account, row.first_chunk)? } else { row.recent };
        Ok(bookings.first().map(|booking| booking.at))
    }

    /// When bookings of at least this amount will have expired.
    pub(crate) fn freed_at(
        &self,
        Account { id, row }: Account<'_>,
        span: Span,
        amount: Quantity,
    ) -> Result<LogTime, Fault> {
        let (mut freed, mut found) = (Quantity::ZERO, None);
        self.walk(Account { id, row }, CHUNKS_AHEAD_MAX, &mut |booking| {
            if booking.at >= span.since {
                freed = freed.plus(booking.amount);
                found = (freed >= amount).then_some(booking.at);
            }
            found.is_none()
        })?;
        Ok(found.unwrap_or(span.booked_at).plus_ms(span.keeps_ms))
    }

    /// The number of the chunk that has the booking of a time, if any has.
    pub(crate) fn find_chunk(
        &self,
        Account { id, row }: Account<'_>,
        at: LogTime,
    ) -> Result<Option<(u64, Vec<Booking>)>, Fault> {
        let (mut low, mut high) = (row.first_chunk, row.next_chunk);
        while low < high {
            let middle = low + (high - low) / 2;
            let chunk = self.chunk(id, middle)?;
            if chunk.first().is_some_and(|first| at < first.at) {
                high = middle;
            } else if chunk.last().is_some_and(|last| last.at < at) {
                low = middle + 1;
            } else {
                return Ok(Some((middle, chunk)));
            }
        }
        Ok(None)
    }

    /// Visits the bookings from the oldest on, while `see` returns true and the limit lasts.
    fn walk(
        &self,
        Account { id, row }: Account<'_>,
        chunks_max: usize,
        see: &mut dyn FnMut(&Booking) -> bool,
    ) -> Result<(), Fault> {
        for (read, number) in (row.first_chunk..row.next_chunk).enumerate() {
            if read == chunks_max || !self.chunk(id, number)?.iter().all(&mut *see) {
                return Ok(());
            }
        }
        row.recent.iter().all(see);
        Ok(())
    }
}
