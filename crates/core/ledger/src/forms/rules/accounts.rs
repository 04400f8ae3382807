//! Accounts: the running total of one key of a budget, and the bookings that it consists of.
//!
//! An account is a queue of bookings in the order of log time. Its row has the total and the newest
//! bookings; older ones are in numbered chunks. So a submit reads and writes one row, however many
//! bookings and accounts there are, and only an intent that may not fit reads further.
//! Invariant: the total is the sum of all stored bookings, and each time occurs once among them.

use alloc::vec::Vec;

use minicbor::decode::Error as DecodeError;
use minicbor::{Decode, Decoder, Encode};
use policy::budgets::Quantity;
use types::{Digest, IntentId, LogTime, NamespaceId};

use crate::forms::table::{self, Table};

/// Bookings in one chunk, and at most in the account's own row.
pub(crate) const CHUNK_BOOKINGS: usize = 16;

/// Intents that an account of `hold_after` tells apart.
pub(crate) const MARKED_BY_MAX: usize = 64;
/// The same without [`types::Feature::RepeatedMarks`].
pub(crate) const FORMER_MARKED_BY_MAX: usize = 8;

/// The amount that was booked at one time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Booking {
    #[n(0)]
    pub(crate) at: LogTime,
    #[n(1)]
    pub(crate) amount: Quantity,
}

/// The row of an account.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AccountRow {
    /// The sum of its bookings, also of those that have expired and are not deleted yet.
    #[n(0)]
    pub(crate) total: Quantity,
    /// The newest bookings, oldest first.
    #[cbor(n(1), decode_with = "decode_recent")]
    pub(crate) recent: Vec<Booking>,
    /// The number of its oldest chunk.
    #[n(2)]
    pub(crate) first_chunk: u64,
    /// The number that its next chunk gets.
    #[n(3)]
    pub(crate) next_chunk: u64,
    /// How long a booking is kept, by the rule that booked last.
    #[n(4)]
    pub(crate) keeps_ms: u64,
    /// The intent that booked last. It has the key in words, where redaction can erase it.
    #[n(5)]
    pub(crate) last: IntentId,
    /// The version of the policy that `keeps_ms` is from.
    #[n(6)]
    pub(crate) policy_version: u64,
    /// For `hold_after`, from feature level 16 on: the newest intents that were not given back,
    /// oldest first. `last` then stands for all that are not listed here.
    #[cbor(n(7), skip_if = "Vec::is_empty")]
    pub(crate) marked_by: Vec<(LogTime, IntentId)>,
}

/// The row of a value that a `distinct` budget has seen. The account counts the value once, under
/// the time of its last use.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ValueRow {
    /// The times at which it was booked, oldest first, each with the number of intents.
    #[n(0)]
    pub(crate) uses: Vec<(LogTime, u64)>,
    /// How long a use is kept, by the rule that booked last.
    #[n(1)]
    pub(crate) keeps_ms: u64,
    /// The version of the policy that `keeps_ms` is from.
    #[n(2)]
    pub(crate) policy_version: u64,
}

pub(crate) fn account_key(namespace: NamespaceId, account: &Digest) -> Vec<u8> {
    table::with_digest(namespace, Table::Accounts, account)
}

pub(crate) fn chunk_key(namespace: NamespaceId, account: &Digest, chunk: u64) -> Vec<u8> {
    let mut key = table::with_digest(namespace, Table::AccountChunks, account);
    key.extend_from_slice(&chunk.to_be_bytes());
    key
}

pub(crate) fn value_key(namespace: NamespaceId, value: &Digest) -> Vec<u8> {
    table::with_digest(namespace, Table::AccountValues, value)
}

/// Decodes the bookings of a row with room for all that it can have, since one is usually added.
fn decode_recent<C>(decoder: &mut Decoder<'_>, _: &mut C) -> Result<Vec<Booking>, DecodeError> {
    let mut recent = Vec::with_capacity(CHUNK_BOOKINGS);
    for booking in decoder.array_iter()? {
        recent.push(booking?);
    }
    Ok(recent)
}

/// The sum of some bookings.
pub(crate) fn sum<'b>(bookings: impl IntoIterator<Item = &'b Booking>) -> Quantity {
    bookings.into_iter().fold(Quantity::ZERO, |sum, booking| sum.plus(booking.amount))
}

impl AccountRow {
    pub(crate) fn add_marker(&mut self, at: LogTime, intent: IntentId, listed_max: usize) {
        self.marked_by.push((at, intent));
        if self.marked_by.len() > listed_max {
            self.last = self.marked_by.remove(0).1;
        }
    }
}

impl ValueRow {
    /// The time under which the account counts it.
    pub(crate) fn last_use(&self) -> Option<LogTime> {
        self.uses.last().map(|(at, _)| *at)
    }
}
