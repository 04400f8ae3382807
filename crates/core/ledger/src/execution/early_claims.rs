//! Early claims: those that the executor makes in the log entry of the submit.
//!
//! Nearly all of them end within seconds. Their intents are therefore not put into the list of
//! claimed intents, and neither the intent's expiry nor the order's is put on the schedule.
//! Invariant: whatever has been left out is added before it matters. That happens when the claim
//! ends without ending its intent, or at a *check* in the last minute before the order expires.

use alloc::vec::Vec;

use types::codec::decode;
use types::limits::ORDER_MS;
use types::{LogTime, NamespaceId, Phase};

use crate::event::Event;
use crate::event::order::OrderEvent;
use crate::event::parts::elsewhere;
use crate::overlay::Overlay;
use crate::query::claims::executor_claims;
use crate::query::state::{self, phase_byte};
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::rows::Head;
use crate::rows::order::OrderRow;
use crate::table::{DueKind, Meta, inline};

const CHECK_EVERY_MS: u64 = 60_000;
const _: () = assert!(CHECK_EVERY_MS < ORDER_MS, "a check must come after its claims");

/// A view of the ledger in which the lists of claimed intents also have those with early claims.
pub(crate) fn with_early_claims<R: Read>(ledger: R) -> Result<Overlay<R>, Fault> {
    let mut view = Overlay::new(ledger);
    for (namespace, order) in open_claims(&view)? {
        view.put(inline::intent_by_phase(namespace, phase_byte(Phase::Claimed), order.intent), []);
    }
    Ok(view)
}

/// Puts the orders on the schedule whose check was due `at`, and which are still open.
pub(crate) fn check(ledger: &impl Read, at: LogTime, now: LogTime) -> Result<Vec<Event>, Fault> {
    let due = open_claims(ledger)?.into_iter().filter(|(_, order)| check_time(order) == at);
    let events = due.map(|(namespace, order)| {
        let ends_at = order.expires_at.max(now);
        elsewhere(
            namespace,
            Event::Order(OrderEvent::LeaseContinued { execution: order.id, ends_at }),
        )
    });
    Ok(events.collect())
}

impl<R: Read> Recorder<R> {
    /// Marks the head if this new order is an early claim.
    pub(crate) fn begin_early_claim(
        &mut self,
        namespace: NamespaceId,
        head: &mut Head,
        order: &OrderRow,
    ) -> Result<(), Fault> {
        let is_begun = head.phase == Phase::Allowed && order.executor.is_some() && !order.waits();
        if !is_begun || !self.schedule.drop_expiry(head.expires_at, namespace, head.id) {
            return Ok(());
        }
        head.has_early_claim = Some(true);
        let (key, at) = (inline::meta(Meta::EarlyClaimsCheck), check_time(order));
        if state::row(&self.ledger, &key, |bytes| decode(bytes, "last check"))? != Some(at) {
            self.ledger.put_encoded(key, &at);
            self.schedule.add(at, NamespaceId::CLUSTER, DueKind::EarlyClaims, &[0]);
        }
        Ok(())
    }

    /// Returns whether the intent had an early claim, which ends as it enters `phase`.
    pub(crate) fn end_early_claim(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &mut Head,
        phase: Phase,
    ) -> bool {
        let had_one = head.has_early_claim.take_if(|_| head.phase == Phase::Claimed).is_some();
        if had_one && !phase.is_terminal() {
            // Never before the time up to which the schedule was processed.
            let at = head.expires_at.max(now);
            self.schedule.add(at, namespace, DueKind::IntentExpiry, &head.id.0.to_be_bytes());
        }
        had_one
    }
}

/// The concurrency of the destinations limits their number.
fn open_claims(ledger: &impl Read) -> Result<Vec<(NamespaceId, OrderRow)>, Fault> {
    let mut found = Vec::new();
    for execution in executor_claims(ledger, usize::MAX)? {
        if let Some((namespace, order)) = state::find_order(ledger, execution)?
            && state::expect_head(ledger, namespace, order.intent)?.has_early_claim.is_some()
        {
            found.push((namespace, order));
        }
    }
    Ok(found)
}

fn check_time(order: &OrderRow) -> LogTime {
    LogTime(order.expires_at.0 / CHECK_EVERY_MS * CHECK_EVERY_MS)
}
