//! Recording freezes: begun, settled, votes to end them, ended.

use alloc::boxed::Box;

use types::codec::encode;
use types::limits::LEAF_BYTES_MAX;
use types::{Digest, NamespaceId, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, LeafFreeze};
use crate::forms::freezes::{FreezeEnd, FreezeEvent, FreezeRow};
use crate::forms::table::due::DueKind;
use crate::forms::{Fault, table};
use crate::query::Read;
use crate::record::Recorder;

/// Calls that one leaf names; each takes at most 19 bytes.
const CALLS_MAX: usize = LEAF_BYTES_MAX / 20;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_freeze(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &FreezeEvent,
    ) -> Result<(), Fault> {
        let (by, body, detail) = match event {
            FreezeEvent::Frozen { row, salt } => {
                self.put_freeze(row);
                if let Some(until) = row.until {
                    let subject = row.id.0.to_be_bytes();
                    self.schedule.add(until, row.home(), DueKind::FreezeEnd, &subject);
                }
                let body = LeafBody::Frozen(Box::new(LeafFreeze {
                    freeze: row.id,
                    scope: row.scope.clone(),
                    until: row.until,
                    persons: row.persons,
                    reason: salt.commit(row.reason.as_bytes()),
                    settled: row.settled_at.is_some(),
                }));
                let detail = LeafDetail {
                    actor_name: Some(row.name.clone()),
                    reason: Some(row.reason.clone()),
                    salt: Some(*salt),
                    ..LeafDetail::default()
                };
                (row.by, body, detail)
            }
            FreezeEvent::FreezeSettled { row } => {
                return self.freeze_settled(stamp, namespace, row);
            }
            FreezeEvent::UnfreezeVoted { row, by } => {
                self.put_freeze(row);
                let FreezeEnd { votes, needed, .. } = **by;
                let reason = reason(by);
                let body = LeafBody::UnfreezeVoted { freeze: row.id, votes, needed, reason };
                (Some(by.vote.agent), body, detail(by))
            }
            FreezeEvent::Unfrozen { row, by } => {
                self.ledger.delete(table::freeze(row.home(), row.id));
                self.ledger.delete(table::freeze_mark(row.home(), row.id));
                if row.by.is_none() {
                    self.take_over(stamp)?;
                }
                let (votes, needed) = by.as_ref().map_or((0, 0), |by| (by.votes, by.needed));
                let reason = by.as_deref().and_then(reason);
                let body = LeafBody::Unfrozen { freeze: row.id, votes, needed, reason };
                let said = by.as_deref().map(detail).unwrap_or_default();
                (by.as_ref().map(|by| by.vote.agent), body, said)
            }
        };
        self.leaf(stamp, namespace, by, None, body, &detail)
    }

    /// One leaf, and more after it where that has no room for all calls.
    fn freeze_settled(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        row: &FreezeRow,
    ) -> Result<(), Fault> {
        self.put_freeze(row);
        let mut left = row.running.as_slice();
        loop {
            let (running, behind) = left.split_at(left.len().min(CALLS_MAX));
            let body = LeafBody::FreezeSettled { freeze: row.id, running: running.to_vec() };
            self.leaf(stamp, namespace, None, None, body, &LeafDetail::default())?;
            if behind.is_empty() {
                return Ok(());
            }
            left = behind;
        }
    }

    fn put_freeze(&mut self, row: &FreezeRow) {
        self.ledger.put(table::freeze(row.home(), row.id), encode(row));
        let settled = row.settled_at.is_some();
        self.ledger.put(table::freeze_mark(row.home(), row.id), encode(&settled));
    }
}

fn reason(by: &FreezeEnd) -> Option<Digest> {
    by.reason.as_ref().map(|reason| by.salt.commit(reason.as_bytes()))
}

fn detail(by: &FreezeEnd) -> LeafDetail {
    LeafDetail {
        actor_name: Some(by.vote.name.clone()),
        reason: by.reason.clone(),
        salt: by.reason.as_ref().map(|_| by.salt),
        ..LeafDetail::default()
    }
}
