//! Quotas: which apply to an agent, and what it has used of them today. Also the times of its
//! intents in one scope, for `rate_limits` with `of: gate`.
//!
//! A quota is exhausted once its use has reached the limit, whatever the size of the next submit,
//! so use only grows within a day, and a node may refuse by the state that it has.
//! Invariant: a refused submit writes nothing; use is counted only while a daily limit is set.

use alloc::vec::Vec;

use policy::PolicySet;
use types::codec::decode;
use types::{AgentId, Digest, LogTime, NamespaceId, Quota, QuotaSubject, Role};

use crate::forms::Fault;
use crate::forms::access::AgentRow;
use crate::forms::quotas::{DailyUse, Exhausted, QuotaRow, count_key, quota_key, use_key};
use crate::forms::retention::DAY_MS;
use crate::forms::table::{self, Table, with_digest};
use crate::query::read::{Direction, Read};
use crate::query::{decoded, state};

/// The quotas that limit an agent: its own, its owner's and its namespace's, where there is one.
/// Principals of other roles have none, so that people can always act.
pub fn quotas_of(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    policy: &PolicySet,
    agent: &AgentRow,
) -> Result<Vec<(QuotaSubject, Quota)>, Fault> {
    let mut found = Vec::new();
    let is_unlimited =
        agent.role != Role::Agent || (policy.quotas.is_none() && count(ledger, namespace)? == 0);
    if is_unlimited {
        return Ok(found);
    }
    let owner = agent.owner.clone().map(QuotaSubject::Owner);
    let subjects = [Some(QuotaSubject::Agent(agent.id)), owner, Some(QuotaSubject::Namespace)];
    for subject in subjects.into_iter().flatten() {
        let quota = quota_in_force(ledger, namespace, policy, &subject)?;
        if !quota.is_empty() {
            found.push((subject, quota));
        }
    }
    Ok(found)
}

/// An operator's limit replaces that of the policy. Of a namespace the lower one holds, since its
/// own admins write its policy.
pub fn quota_in_force(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    policy: &PolicySet,
    subject: &QuotaSubject,
) -> Result<Quota, Fault> {
    let (set, written) = (set_for(ledger, namespace, subject)?, policy.quotas.unwrap_or_default());
    Ok(match subject {
        QuotaSubject::Namespace => set.tightest(written.per_namespace),
        QuotaSubject::Owner(_) => set.or(written.per_owner),
        QuotaSubject::Agent(_) => set.or(written.per_agent),
    })
}

/// What operators have set in a namespace.
pub fn quotas_set(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Vec<QuotaRow>, Fault> {
    let prefix = table::prefix(namespace, Table::Quotas);
    let mut rows = Vec::new();
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |_, bytes| {
        rows.push(decode::<QuotaRow>(bytes, "quota"));
        state::go_on(true)
    })?;
    Ok(rows.into_iter().collect::<Result<_, _>>()?)
}

/// What a subject has used on the day of `now`.
pub fn used_today(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    subject: &QuotaSubject,
    now: LogTime,
) -> Result<DailyUse, Fault> {
    let ends_at = LogTime(now.0.saturating_sub(now.0 % DAY_MS)).plus_ms(DAY_MS);
    let row = state::row(ledger, &use_key(namespace, subject), |bytes| decode(bytes, "use"))?;
    let today = row.filter(|row: &DailyUse| row.ends_at == ends_at);
    Ok(today.unwrap_or(DailyUse { ends_at, intents: 0, stored_bytes: 0 }))
}

/// The first of these quotas that is exhausted for the day.
pub fn exhausted(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    quotas: &[(QuotaSubject, Quota)],
    now: LogTime,
) -> Result<Option<Exhausted>, Fault> {
    for (subject, quota) in quotas.iter().filter(|(_, quota)| quota.is_daily()) {
        let used = used_today(ledger, namespace, subject, now)?;
        let [.., intents, bytes] = Quota::NAMES;
        let limits = [
            (intents, quota.intents_per_day, used.intents),
            (bytes, quota.stored_bytes_per_day, used.stored_bytes),
        ];
        for (name, limit, so_far) in limits {
            if let Some(limit) = limit.filter(|limit| so_far >= *limit) {
                let (subject, wait_ms) = (subject.clone(), used.ends_at.since_ms(now));
                return Ok(Some(Exhausted { subject, name: name.into(), limit, wait_ms }));
            }
        }
    }
    Ok(None)
}

pub(crate) fn set_for(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    subject: &QuotaSubject,
) -> Result<Quota, Fault> {
    let row = state::row(ledger, &quota_key(namespace, subject), |bytes| decode(bytes, "quota"))?;
    Ok(row.map(|row: QuotaRow| row.quota).unwrap_or_default())
}

/// How many quotas operators have set.
pub(crate) fn count(ledger: &(impl Read + ?Sized), namespace: NamespaceId) -> Result<usize, Fault> {
    let count = decoded::row::<u64>(ledger, &count_key(namespace), "quota count")?;
    Ok(count.map_or(0, |count| usize::try_from(*count).unwrap_or(usize::MAX)))
}

/// The intents of one agent in one scope. One row has the range of their numbers, and one row for
/// each number its time.
pub(crate) struct Counted(pub(crate) Vec<u8>);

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

    pub(crate) fn range(&self, ledger: &impl Read) -> Result<(u64, u64), Fault> {
        Ok(state::row(ledger, &self.0, |bytes| decode(bytes, "counted range"))?.unwrap_or_default())
    }

    pub(crate) fn time(&self, ledger: &impl Read, number: u64) -> Result<Option<LogTime>, Fault> {
        state::row(ledger, &self.key(number), |bytes| decode(bytes, "counted time"))
    }

    pub(crate) fn key(&self, number: u64) -> Vec<u8> {
        [&self.0[..], &number.to_be_bytes()].concat()
    }
}
