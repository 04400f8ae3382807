//! Quotas before the log: rates per second by this node's own count, daily ones by its state.
//!
//! A rate allows a burst of one second (GCRA). Something larger passes if nothing is owed, and is
//! paid off afterwards. Invariant: a refused request is charged to no quota.

use std::collections::BTreeMap;
use std::time::Duration;

use ledger::forms::intents::SubmitIdentity;
use ledger::forms::quotas::{Exhausted, QuotaRow, SetQuota};
use ledger::forms::{Command, RequestKey};
use ledger::query;
use parking_lot::Mutex;
use tokio::time::Instant;
use types::{NamespaceId, Quota, QuotaSubject};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::{Caller, CommandReply};

const BURST: Duration = Duration::from_secs(1);
/// A debt ends after a day at the latest.
const DEBT_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// What is charged to the rates.
#[derive(Debug, Clone, Copy)]
pub enum Charge {
    /// A new request, with the bytes that it announces.
    Request(u64),
    /// Further lines of a batch.
    Lines(u64),
    /// Bytes that were not announced.
    Bytes(u64),
}

/// For each subject, when its requests and its bytes are paid off, and the limits that this was
/// computed for.
#[derive(Default)]
pub(crate) struct Rates(Mutex<Debts>);

#[derive(Default)]
struct Debts {
    paid_at: BTreeMap<(NamespaceId, QuotaSubject, usize), (Instant, u64)>,
    /// How many were left when those without a debt were last removed.
    swept: usize,
}

impl Rates {
    fn charge(
        &self,
        namespace: NamespaceId,
        quotas: &[(QuotaSubject, Quota)],
        charge: Charge,
    ) -> Result<(), Exhausted> {
        let amounts = match charge {
            Charge::Request(bytes) => [1, bytes],
            Charge::Lines(lines) => [lines, 0],
            Charge::Bytes(bytes) => [0, bytes],
        };
        let (mut debts, now) = (self.0.lock(), Instant::now());
        let mut charged = Vec::new();
        for (subject, quota) in quotas {
            for (at, (limit, amount)) in quota.limits().into_iter().zip(amounts).enumerate() {
                let Some(limit) = limit.filter(|_| amount > 0) else { continue };
                let key = (namespace, subject.clone(), at);
                // A changed limit starts without a debt.
                let known = debts.paid_at.get(&key).filter(|(_, of)| *of == limit);
                let owed = known.map_or(Duration::ZERO, |(paid_at, _)| *paid_at - now);
                let takes = time_for(amount, limit);
                // The head of a batch has taken its place already.
                let needs = if matches!(charge, Charge::Lines(_)) { Duration::ZERO } else { takes };
                let wait = (owed + needs.min(BURST)).saturating_sub(BURST);
                if !wait.is_zero() {
                    let wait_ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
                    let (subject, name) = (subject.clone(), Quota::NAMES[at].into());
                    return Err(Exhausted { subject, name, limit, wait_ms });
                }
                charged.push((key, (now + owed + takes, limit)));
            }
        }
        debts.paid_at.extend(charged);
        if debts.paid_at.len() > 2 * debts.swept + 1_000 {
            debts.paid_at.retain(|_, (paid_at, _)| *paid_at > now);
            debts.swept = debts.paid_at.len();
        }
        Ok(())
    }
}

fn time_for(amount: u64, per_second: u64) -> Duration {
    let nanos = u128::from(amount) * 1_000_000_000 / u128::from(per_second.max(1));
    Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX)).min(DEBT_MAX)
}

impl Gate {
    /// Charges a caller's rates on this node.
    ///
    /// # Errors
    /// [`GateError::Quota`].
    pub fn charge(&self, caller: &Caller, charge: Charge) -> Result<(), GateError> {
        if caller.quotas.is_empty() {
            return Ok(());
        }
        let charged = self.rates.charge(caller.namespace, &caller.quotas, charge);
        charged.map_err(|exhausted| GateError::Quota(Box::new(exhausted)))
    }

    /// Keeps a submit out of the log if a daily quota is exhausted. A repeated request still gets
    /// its first answer. Only a filter: the ledger checks again.
    pub(crate) fn check_daily_quotas(
        &self,
        caller: &Caller,
        request_key: Option<&RequestKey>,
        identity: Option<&SubmitIdentity>,
    ) -> Result<(), GateError> {
        if !caller.quotas.iter().any(|(_, quota)| quota.is_daily()) {
            return Ok(());
        }
        let now = self.now();
        let (exhausted, _) = self.look(|state, _| {
            if let Some(key) = request_key
                && query::knows_request(state, caller.namespace, key, identity)?
            {
                return Ok(None);
            }
            Ok(query::exhausted(state, caller.namespace, &caller.quotas, now)?)
        })?;
        exhausted.map_or(Ok(()), |exhausted| Err(GateError::Quota(Box::new(exhausted))))
    }

    /// Sets the quota of a subject; without limits, removes it.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn set_quota(
        &self,
        caller: &Caller,
        namespace: NamespaceId,
        row: QuotaRow,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, None, Command::SetQuota(Box::new(SetQuota { namespace, row }))).await
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;
    use types::AgentId;

    use super::*;

    fn quota(
        subject: QuotaSubject,
        requests: Option<u64>,
        bytes: Option<u64>,
    ) -> (QuotaSubject, Quota) {
        (subject, Quota::of([requests, bytes, None, None]))
    }

    fn passing(rates: &Rates, quotas: &[(QuotaSubject, Quota)], charge: Charge) -> usize {
        (0..1_000).filter(|_| rates.charge(NamespaceId::DEFAULT, quotas, charge).is_ok()).count()
    }

    #[tokio::test(start_paused = true)]
    async fn a_rate_allows_a_burst_of_a_second_and_refusals_cost_nothing() {
        let rates = Rates::default();
        let shared = quota(QuotaSubject::Namespace, Some(15), None);
        let [first, second] = [1, 2]
            .map(|id| [shared.clone(), quota(QuotaSubject::Agent(AgentId(id)), Some(10), None)]);
        assert_eq!(passing(&rates, &first, Charge::Request(0)), 10);
        assert_eq!(passing(&rates, &second, Charge::Request(0)), 5);
        advance(Duration::from_millis(300)).await;
        assert_eq!(passing(&rates, &first, Charge::Request(0)), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn what_is_larger_than_a_burst_passes_once_and_is_paid_off() {
        let rates = Rates::default();
        let quotas = [quota(QuotaSubject::Namespace, Some(1), Some(1_000))];
        let charge = |charge| rates.charge(NamespaceId::DEFAULT, &quotas, charge);
        assert_eq!(charge(Charge::Request(5_000)), Ok(()));
        advance(Duration::from_secs(2)).await;
        let refused = charge(Charge::Request(5_000)).expect_err("a debt");
        assert_eq!((refused.name.as_str(), refused.wait_ms), ("bytes_per_second", 3_000));
        assert_eq!((charge(Charge::Request(0)), charge(Charge::Lines(9))), (Ok(()), Ok(())));
        assert_eq!(charge(Charge::Request(0)).expect_err("a debt").wait_seconds(), 10);
        let raised = [quota(QuotaSubject::Namespace, Some(2), None)];
        assert_eq!(passing(&rates, &raised, Charge::Request(0)), 2);
    }
}
