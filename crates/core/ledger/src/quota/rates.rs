//! The times of an agent's intents in one scope, for `rate_limits` with `of: gate`.
//!
//! One row has the range of their numbers, and one row for each number its time.
//! Invariant: only times older than a day are deleted, faster than new ones are added.

use alloc::vec::Vec;

use types::codec::{decode, encode};
use types::{AgentId, Digest, LogTime, NamespaceId};

use crate::overlay::Overlay;
use crate::query::state;
use crate::quota::DAY_MS;
use crate::read::{Fault, Read};
use crate::table::{Table, with_digest};

/// The intents of one agent in one scope.
pub(crate) struct Counted(Vec<u8>);

impl Counted {
    pub(crate) fn of(namespace: NamespaceId, scope: &Digest, agent: AgentId) -> Self {
        let mut key = with_digest(namespace, Table::ScopeSubmits, scope);
        key.extend_from_slice(&agent.0.to_be_bytes());
        Self(key)
    }

    /// The time of the n-th last; 1 is the last.
    pub(crate) fn nth_last(&self, ledger: &impl Read, n: u64) -> Result<Option<LogTime>, Fault> {
        let (_, next) = self.range(ledger)?;
        next.checked_sub(n).map_or(Ok(None), |number| self.time(ledger, number))
    }

    pub(crate) fn add<R: Read>(&self, ledger: &mut Overlay<R>, now: LogTime) -> Result<(), Fault> {
        let (mut first, next) = self.range(ledger)?;
        for _ in 0..2 {
            if self.time(ledger, first)?.is_some_and(|time| now.since_ms(time) > DAY_MS) {
                ledger.delete(self.key(first));
                first = first.saturating_add(1);
            }
        }
        ledger.put(self.key(next), encode(&now));
        ledger.put(&self.0, encode(&(first, next.saturating_add(1))));
        Ok(())
    }

    fn range(&self, ledger: &impl Read) -> Result<(u64, u64), Fault> {
        Ok(state::row(ledger, &self.0, |bytes| decode(bytes, "counted range"))?.unwrap_or_default())
    }

    fn time(&self, ledger: &impl Read, number: u64) -> Result<Option<LogTime>, Fault> {
        state::row(ledger, &self.key(number), |bytes| decode(bytes, "counted time"))
    }

    fn key(&self, number: u64) -> Vec<u8> {
        [&self.0[..], &number.to_be_bytes()].concat()
    }
}
