//! Recording execution: orders, reports, doubts and how they were resolved.

use alloc::boxed::Box;
use alloc::string::String;

use types::codec::encode;
use types::{Digest, ExecutionId, LogIndex, NamespaceId, Phase, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, LeafLate};
use crate::forms::execution::{
    DoubtBegan, EXECUTOR, GivenBack, Interruption, OrderEvent, OrderRow, OrderStatus, Reported,
    Resolved,
};
use crate::forms::table::due::DueKind;
use crate::forms::undo::RESTORE_MODE;
use crate::forms::{Effect, Fault, table};
use crate::query::{Read, state};
use crate::record::outward::deliveries::Attribution;
use crate::record::{Recorder, commit_reason, detail_of};

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_order(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &OrderEvent,
    ) -> Result<(), Fault> {
        match event {
            OrderEvent::OrderIssued { order, name } => {
                self.order_issued(stamp, namespace, order, name)
            }
            OrderEvent::ExecutionClaimed { order } => {
                self.execution_claimed(stamp, namespace, order)
            }
            OrderEvent::LeaseRenewed { order } | OrderEvent::AccountGiven { order } => {
                // Its row of the schedule stays where it is: there is one for each order.
                self.put_order(namespace, order);
                Ok(())
            }
            OrderEvent::LeaseContinued { execution, ends_at } => {
                let subject = execution.0.to_be_bytes();
                self.schedule.add(*ends_at, namespace, DueKind::OrderEnd, &subject);
                Ok(())
            }
            OrderEvent::ReportedLate { order, ended, why } => {
                self.put_order(namespace, order);
                let head = state::expect_head(&self.ledger, namespace, order.intent)?;
                let content = state::shared_content(&self.ledger, namespace, &head)?;
                let body = LeafBody::ReportedLate(Box::new(LeafLate {
                    execution: order.id,
                    fence: order.fence,
                    ended: *ended,
                    why: commitment(&content.salt, why.as_ref()),
                }));
                let (actor_name, reason) = (Some(EXECUTOR.into()), why.clone());
                let detail = LeafDetail { actor_name, reason, ..LeafDetail::default() };
                self.leaf(stamp, namespace, None, Some(order.intent), body, &detail)
            }
        }
    }

    fn order_issued(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        order: &OrderRow,
        name: &str,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, order.intent)?;
        head.attempts = order.attempt;
        head.execution = Some(order.id);
        if order.mode == RESTORE_MODE {
            self.begin_restore(namespace, &head)?;
        }
        let stores_fewer_rows = self.stores_fewer_rows()?;
        if stores_fewer_rows {
            self.begin_early_claim(namespace, &mut head, order)?;
        }
        if head.has_early_claim.is_none() {
            self.schedule_order_end(namespace, order);
        }
        self.change_phase(stamp, namespace, head, Phase::Claimed)?;
        self.ledger.put(table::order_namespace(order.id), encode(&namespace));
        self.put_open_order(namespace, order)?;
        let body = LeafBody::OrderIssued {
            execution: order.id,
            attempt: order.attempt,
            fence: order.fence,
            mode: order.mode.clone(),
            expires_at: order.expires_at,
        };
        let actor = (name != EXECUTOR).then_some(order.issued_to);
        // Readers know that an order without an actor is the executor's.
        let actor_name = (actor.is_some() || !stores_fewer_rows).then(|| name.into());
        let detail = LeafDetail { actor_name, ..LeafDetail::default() };
        self.leaf(stamp, namespace, actor, Some(order.intent), body, &detail)
    }

    fn execution_claimed(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        order: &OrderRow,
    ) -> Result<(), Fault> {
        let head = state::expect_head(&self.ledger, namespace, order.intent)?;
        // Dedup windows run from this claim, since its effects begin now.
        self.change_phase(stamp, namespace, head, Phase::Claimed)?;
        let waited = state::order(&self.ledger, namespace, order.id)?;
        if waited.is_some() {
            self.ledger.delete(table::waiting_order(order.id));
        }
        self.put_open_order(namespace, order)?;
        if waited.is_none_or(|before| before.expires_at != order.expires_at) {
            self.schedule_order_end(namespace, order);
        }
        let epoch = order.executor.map_or(LogIndex(0), |claim| claim.epoch);
        let (execution, expires_at) = (order.id, order.expires_at);
        let body = LeafBody::ExecutionClaimed { execution, epoch, expires_at };
        let detail = LeafDetail { actor_name: Some(EXECUTOR.into()), ..LeafDetail::default() };
        self.leaf(stamp, namespace, None, Some(order.intent), body, &detail)
    }

    /// Stores an order without an outcome, in the list of those who must act on it.
    fn put_open_order(&mut self, namespace: NamespaceId, order: &OrderRow) -> Result<(), Fault> {
        self.put_order(namespace, order);
        if order.waits() {
            let waiting = encode(&(namespace, order.intent));
            self.ledger.put(table::waiting_order(order.id), waiting);
            self.effects.push(Effect::WorkChanged(namespace, order.intent));
        } else if order.executor.is_some() {
            self.ledger.put(table::executor_claim(order.id), encode(&namespace));
            self.effects.push(Effect::WorkChanged(namespace, order.intent));
            self.take_turn(namespace, &state::expect_head(&self.ledger, namespace, order.intent)?);
        }
        Ok(())
    }

    fn schedule_order_end(&mut self, namespace: NamespaceId, order: &OrderRow) {
        let subject = order.id.0.to_be_bytes();
        self.schedule.add(order.expires_at, namespace, DueKind::OrderEnd, &subject);
    }

    pub(crate) fn reported(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Reported,
    ) -> Result<(), Fault> {
        let Reported { order, phase, effect, by } = event;
        let mut head = state::expect_head(&self.ledger, namespace, order.intent)?;
        let content = state::shared_content(&self.ledger, namespace, &head)?;
        head.effect = *effect;
        let by_gate = order.executor.is_some();
        let actor = if by_gate { EXECUTOR } else { "runner" };
        self.tell(stamp, namespace, &head, *phase, &Attribution { actor, reason: None })?;
        self.change_phase(stamp, namespace, head, *phase)?;
        self.put_order(namespace, order);
        self.ledger.delete(table::executor_claim(order.id));
        if order.mode == RESTORE_MODE {
            // Workers look again at the later rollbacks, which have waited for this one.
            self.effects.push(Effect::Offered(order.intent));
        }
        let result = order.report.as_ref().and_then(|report| report.result.as_ref());
        // Nothing less ends a doubt of the executor's as a failure without effect.
        let rules_out = by_gate && order.follows_a_doubt() && *effect == Some(types::Effect::None);
        let body = LeafBody::Reported {
            execution: order.id,
            phase: *phase,
            effect: *effect,
            result: commitment(&content.salt, result),
            rules_out: rules_out.then_some(true),
        };
        // The worker that claimed it, also where its token reports.
        let worker = match order.lease {
            Some(_) => state::agent(&self.ledger, namespace, order.issued_to)?,
            None => None,
        };
        let name = worker.map(|worker| worker.name).or(by_gate.then(|| EXECUTOR.into()));
        let detail =
            LeafDetail { actor_name: name, reason: result.cloned(), ..LeafDetail::default() };
        self.leaf(stamp, namespace, *by, Some(order.intent), body, &detail)
    }

    pub(crate) fn given_back(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &GivenBack,
    ) -> Result<(), Fault> {
        let GivenBack { intent, execution, why } = event;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        let content = state::shared_content(&self.ledger, namespace, &head)?;
        head.attempts = head.attempts.saturating_sub(1);
        self.change_phase(stamp, namespace, head, Phase::Allowed)?;
        self.end_claim(namespace, *execution, OrderStatus::GivenBack, None)?;
        let why_digest = commitment(&content.salt, why.as_ref());
        let body = LeafBody::GivenBack { execution: *execution, why: why_digest };
        let detail = LeafDetail { reason: why.clone(), ..LeafDetail::default() };
        self.leaf(stamp, namespace, None, Some(*intent), body, &detail)
    }

    pub(crate) fn resolved(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Resolved,
    ) -> Result<(), Fault> {
        let Resolved { intent, phase, effect, decided } = event;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        let content = state::shared_content(&self.ledger, namespace, &head)?;
        head.effect = *effect;
        head.decided = Some(decided.clone());
        self.tell(stamp, namespace, &head, *phase, &Attribution::by(decided))?;
        self.change_phase(stamp, namespace, head, *phase)?;
        let reason = commit_reason(&content.salt, decided.reason.as_ref());
        let body = LeafBody::Resolved { phase: *phase, effect: *effect, reason };
        self.leaf(stamp, namespace, decided.by, Some(*intent), body, &detail_of(decided))
    }

    pub(crate) fn doubt_began(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &DoubtBegan,
    ) -> Result<(), Fault> {
        let DoubtBegan { intent, execution, why, account, repeats, is_interrupted, is_unsent } =
            event;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        let content = state::shared_content(&self.ledger, namespace, &head)?;
        let told = Attribution { actor: "system", reason: why.as_ref() };
        let mut is_news = !is_unsent;
        head.attempts = head.attempts.saturating_sub(u32::from(*is_unsent));
        if *is_interrupted
            && let Some(mut order) = state::order(&self.ledger, namespace, *execution)?
        {
            // People are notified of the first interruption of a list.
            is_news = order.interruption.is_none();
            order.interruption = Some(Interruption::Ended);
            self.put_order(namespace, &order);
        }
        if is_news {
            self.tell(stamp, namespace, &head, Phase::InDoubt, &told)?;
        }
        self.change_phase(stamp, namespace, head, Phase::InDoubt)?;
        if *repeats {
            self.ledger.put(table::runnable(namespace, *intent), []);
            self.effects.push(Effect::WorkChanged(namespace, *intent));
        }
        self.end_claim(namespace, *execution, OrderStatus::InDoubt, account.as_ref())?;
        let body = LeafBody::DoubtBegan {
            execution: *execution,
            why: commitment(&content.salt, why.as_ref()),
        };
        let detail = LeafDetail { reason: why.clone(), ..LeafDetail::default() };
        self.leaf(stamp, namespace, None, Some(*intent), body, &detail)
    }

    /// Ends the claim of an order without an outcome; that of a silent worker has expired.
    pub(crate) fn end_claim(
        &mut self,
        namespace: NamespaceId,
        id: ExecutionId,
        status: OrderStatus,
        account: Option<&String>,
    ) -> Result<(), Fault> {
        let Some(mut order) = state::order(&self.ledger, namespace, id)? else {
            return Ok(());
        };
        order.status = if order.executor.is_some() || account.is_some() {
            status
        } else {
            OrderStatus::Expired
        };
        if account.is_some() {
            order.account = account.cloned();
        }
        if order.waits() {
            self.ledger.delete(table::waiting_order(id));
            self.effects.push(Effect::WorkChanged(namespace, order.intent));
        }
        self.put_order(namespace, &order);
        self.ledger.delete(table::executor_claim(id));
        Ok(())
    }

    fn put_order(&mut self, namespace: NamespaceId, order: &OrderRow) {
        self.ledger.put(table::order(namespace, order.id), encode(order));
    }
}

fn commitment(salt: &types::Salt, words: Option<&String>) -> Option<Digest> {
    words.map(|words| salt.commit(words.as_bytes()))
}
