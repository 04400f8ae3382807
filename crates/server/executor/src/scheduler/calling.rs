//! The call of one attempt: what its connector is given.

use futures::future::BoxFuture;
use gate::Work;
use gate::rollbacks::StatementTable;
use ledger::forms::execution::OrderRow;
use ledger::forms::previews::TargetRows;
use types::limits::ROWS_CHUNK_BYTES;
use types::{Destination, IntentId, NamespaceId};

use crate::connectors::measurement::{EffectStore, Measurement};
use crate::connectors::records::Fault;
use crate::connectors::{self, Order, Outcome};
use crate::expected::Expected;
use crate::material::material;
use crate::scheduler::attempt::{LeaderTerm, REPORT_AGAIN_AFTER};
use crate::scheduler::guard::OfOrder;
use crate::scheduler::rollbacks;
use crate::slots::Slots;

impl LeaderTerm {
    pub(super) async fn call(
        &self,
        mut work: Work,
        destination: &Destination,
        claimed: &OrderRow,
    ) -> Outcome {
        let namespace = work.namespace;
        let expected = match self.expected(namespace, &work, destination) {
            Ok(expected) => expected,
            Err(error) => return Outcome::NotReady { why: error.to_string() },
        };
        let (is_rollback, mut _turn) = (expected == Expected::OwnWords, None);
        if is_rollback {
            _turn = Some(self.rollbacks.wait_for_turn(namespace, destination).await);
            work = match self.gate.mark_later_writes(work).await {
                Ok(work) => work,
                Err(error) => return Outcome::NotReady { why: error.to_string() },
            };
        }
        let guard = OfOrder { leader_term: self, namespace, order: claimed };
        let slots = &*self.slots.get(&work.namespace_name, destination, u16::MAX);
        let _slot = slots.take().await;
        let derived_key = work.content.target_key.map(|key| key.header());
        let order = Order {
            namespace: &work.namespace_name,
            intent: claimed.intent,
            derived_key: derived_key.as_deref(),
            fence: claimed.fence,
            attempt: claimed.attempt,
            material: &material(&work),
            expected: &expected,
            account: claimed.account.as_deref(),
            effects: Some(&guard),
            slots,
        };
        let table = StatementTable::from_proposal(&work.content.proposal);
        let writer = StatementTable::writer(table.as_ref(), destination.writer());
        let outcome =
            connectors::call(connectors::of(&writer), &self.context, &order, &guard).await;
        if is_rollback { rollbacks::outcome(outcome, &work, order.attempt) } else { outcome }
    }

    /// A planted bug: the call is made before its claim.
    pub(super) async fn call_first(&self, namespace: NamespaceId, intent: IntentId) {
        let Ok(Some(work)) = self.gate.work(namespace, intent) else { return };
        let Ok(Some(serving)) = self.serving(namespace, intent) else { return };
        let Ok(expected) = self.expected(namespace, &work, &serving) else { return };
        let order = Order {
            namespace: &work.namespace_name,
            intent,
            derived_key: None,
            fence: self.epoch,
            attempt: 1,
            material: &material(&work),
            expected: &expected,
            account: None,
            effects: None,
            slots: &Slots::new(1),
        };
        let writer = connectors::of(serving.writer());
        _ = connectors::call(writer, &self.context, &order, &|| self.begins()).await;
    }
}

impl EffectStore for OfOrder<'_> {
    fn keep(&self, measurement: Measurement) -> BoxFuture<'_, Result<(), Fault>> {
        Box::pin(async move {
            let (gate, intent) = (&self.leader_term.gate, self.order.intent);
            let kept = measurement.continues.then(|| gate.effect_chunks(self.namespace, intent));
            let first = kept.transpose().map_err(|_| not_kept())?.unwrap_or(0);
            for (number, chunk) in (first..).zip(chunks(measurement)) {
                self.keep_chunk(number, &chunk).await?;
            }
            Ok(())
        })
    }
}

impl OfOrder<'_> {
    async fn keep_chunk(&self, number: u32, chunk: &TargetRows) -> Result<(), Fault> {
        loop {
            match self.leader_term.gate.keep_effect(self.namespace, self.order, number, chunk).await
            {
                Ok(true) => return Ok(()),
                Ok(false) => return Err(not_kept()),
                Err(error) => tracing::debug!(%error, "an effect is not committed yet; retrying"),
            }
            if !self.leader_term.is_current() {
                return Err(not_kept());
            }
            tokio::time::sleep(REPORT_AGAIN_AFTER).await;
        }
    }
}

fn chunks(Measurement { summary, rows, .. }: Measurement) -> Vec<TargetRows> {
    let mut chunk = TargetRows { summary: Some(Box::new(summary)), ..TargetRows::default() };
    let (mut chunks, mut bytes) = (Vec::new(), 0);
    for (first, row) in (0..).zip(rows) {
        if bytes >= ROWS_CHUNK_BYTES {
            chunks
                .push(std::mem::replace(&mut chunk, TargetRows { first, ..TargetRows::default() }));
            bytes = 0;
        }
        bytes += row.bytes();
        chunk.rows.push(row);
    }
    chunks.push(chunk);
    chunks
}

fn not_kept() -> Fault {
    Fault::NotReady { why: "the effect of the write could not be kept in the ledger".into() }
}
