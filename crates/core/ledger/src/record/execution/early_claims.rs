//! Early claims: those that the executor makes in the log entry of the submit.
//!
//! Nearly all of them end within seconds. Their intents are therefore not put into the list of
//! claimed intents, and neither the intent's expiry nor the order's is put on the schedule.
//! Invariant: whatever has been left out is added before it matters. That happens when the claim
//! ends without ending its intent, or at a *check* in the last minute before the order expires.

use types::codec::decode;
use types::{LogTime, NamespaceId, Phase};

use crate::forms::Fault;
use crate::forms::execution::OrderRow;
use crate::forms::intents::Head;
use crate::forms::table::due::DueKind;
use crate::forms::table::{Meta, inline};
use crate::query::execution::claims::check_time;
use crate::query::{Read, state};
use crate::record::Recorder;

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
