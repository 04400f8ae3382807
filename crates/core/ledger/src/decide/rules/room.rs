//! The room in a budget if some bookings are left out, such as those under its earlier terms.
//!
//! Invariant: a distinct value is in use while any use of it is not left out.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use policy::budgets::{Budget, Charge, Quantity};
use policy::rules::RequireApprovals;
use policy::{PolicySet, Rule, RuleKind};
use types::{Digest, IntentId, LogTime, Phase};

use crate::forms::intents::Head;
use crate::forms::rules::Grounds;
use crate::forms::{Fault, table};
use crate::query::rules::accounts::Accounts;
use crate::query::{Direction, Read, state};

/// The newest allowed intents that one check reads. The bookings of older ones count as used,
/// which may stop an intent that would have fitted, but never allows one.
const WAITING_READ_MAX: usize = 1_000;

/// A charge with the budget that it is for.
pub(crate) struct Demand<'d> {
    pub(crate) budget: &'d Budget,
    pub(crate) approvers: Option<&'d RequireApprovals>,
    pub(crate) environment: Option<u32>,
    pub(crate) charge: &'d Charge,
}

/// Collects the bookings that do not count against some demands.
pub(crate) struct Room<'r, R: ?Sized> {
    accounts: Accounts<'r, R>,
    now: LogTime,
    demands: BTreeMap<Digest, Demand<'r>>,
    amounts: BTreeMap<Digest, Quantity>,
    /// For each account and distinct value: how many of its uses at each time are left out.
    uses: BTreeMap<(Digest, Digest), BTreeMap<LogTime, u64>>,
    /// Whether all waiting intents were read.
    pub(crate) has_read_all: bool,
}

impl Demand<'_> {
    /// Whether its budget may have less room than that of an earlier demand, or has new approvers.
    pub(crate) fn is_stricter_than(&self, earlier: &Demand<'_>) -> bool {
        let (new, old) = (self.budget, earlier.budget);
        let is_raised = old.fixed_max.is_some() && new.fixed_max >= old.fixed_max;
        (new.max != old.max && !is_raised)
            || (new.blocks && !old.blocks)
            || (self.approvers.is_some() && self.approvers != earlier.approvers)
            || (&new.window, &new.measure) != (&old.window, &old.measure)
    }

    pub(crate) fn is_covered_by(&self, booked: &Demand<'_>) -> bool {
        let (new, old) = (self.charge, booked.charge);
        !self.is_stricter_than(booked)
            && (new.amount, &new.values) == (old.amount, &old.values)
            && new.max.is_none_or(|max| old.max.is_some_and(|old| old <= max))
    }
}

impl<'r, R: Read + ?Sized> Room<'r, R> {
    pub(crate) fn new(
        accounts: Accounts<'r, R>,
        now: LogTime,
        demands: BTreeMap<Digest, Demand<'r>>,
    ) -> Self {
        let (amounts, uses) = (BTreeMap::new(), BTreeMap::new());
        Self { accounts, now, demands, amounts, uses, has_read_all: false }
    }

    /// Leaves out what other allowed intents have booked under terms that no longer apply.
    pub(crate) fn leave_out_waiting(
        &mut self,
        own: Option<IntentId>,
        version: u64,
    ) -> Result<(), Fault> {
        let Accounts { ledger, namespace } = self.accounts;
        let waiting = allowed(&self.accounts, Direction::Descending, WAITING_READ_MAX)?;
        self.has_read_all = waiting.len() < WAITING_READ_MAX;
        for id in waiting.into_iter().filter(|id| Some(*id) != own) {
            let head = state::expect_head(ledger, namespace, id)?;
            if head.booked_at.is_none() {
                continue;
            }
            let content = state::shared_content(ledger, namespace, &head)?;
            let booked = content.decision.grounds.as_deref();
            // Another environment may have other terms for the same account, and keep them.
            self.leave_out(
                &head,
                booked.filter(|old| old.policy_version != version),
                |new, old| new.environment == old.environment && new.is_stricter_than(old),
            )?;
        }
        Ok(())
    }

    /// Leaves out the bookings of an intent for which `is_wanted(new, old)` is true.
    pub(crate) fn leave_out(
        &mut self,
        head: &Head,
        booked: Option<&Grounds>,
        is_wanted: fn(&Demand<'_>, &Demand<'_>) -> bool,
    ) -> Result<(), Fault> {
        let Accounts { ledger, namespace } = self.accounts;
        let Some((booked_at, booked)) = head.booked_at.zip(booked) else { return Ok(()) };
        let set = ledger.compiled(namespace, booked.policy_version)?;
        for (account, old) in demands(&set, booked) {
            let Some(new) = self.demands.get(&account).filter(|new| is_wanted(new, &old)) else {
                continue;
            };
            let at = old.budget.window.at(booked_at).booked_at;
            // A longer window does not bring back a booking that was deleted.
            let oldest = self.accounts.oldest(&account)?;
            if at < new.budget.window.at(self.now).since || oldest.is_none_or(|oldest| at < oldest)
            {
                continue;
            }
            let amount = self.amounts.entry(account).or_default();
            *amount = amount.plus(old.charge.amount);
            for value in &old.charge.values {
                *self.uses.entry((account, *value)).or_default().entry(at).or_default() += 1;
            }
        }
        Ok(())
    }

    /// The amount that was left out of each account, and the values that have no other use.
    pub(crate) fn left_out(&self) -> Result<(BTreeMap<Digest, Quantity>, BTreeSet<Digest>), Fault> {
        let (mut amounts, mut values) = (self.amounts.clone(), BTreeSet::new());
        for ((account, value), left_out) in &self.uses {
            let since = self.demands[account].budget.window.at(self.now).since;
            let mut uses = self.accounts.value(value)?.unwrap_or_default().uses;
            uses.retain(|(at, _)| *at >= since);
            if !uses.is_empty() && uses.iter().all(|(at, count)| left_out.get(at) >= Some(count)) {
                let amount = amounts.entry(*account).or_default();
                *amount = amount.plus(Quantity::ONE);
                values.insert(*value);
            }
        }
        Ok((amounts, values))
    }
}

/// The values of a demand that are in use only by intents that wait under earlier terms. Those may
/// never run, so such a value does not yet have a place in the budget.
pub(crate) fn values_without_place(
    accounts: Accounts<'_, impl Read + ?Sized>,
    now: LogTime,
    demand: Demand<'_>,
) -> Result<BTreeSet<Digest>, Fault> {
    let Accounts { ledger, namespace } = accounts;
    let oldest = allowed(&accounts, Direction::Ascending, 1)?.pop();
    let Some((oldest, policy)) = oldest.zip(state::policy_head(ledger, namespace)?) else {
        return Ok(BTreeSet::new());
    };
    if state::expect_head(ledger, namespace, oldest)?.submitted_at > policy.applied_at {
        return Ok(BTreeSet::new());
    }
    let charge = demand.charge;
    let mut room = Room::new(accounts, now, BTreeMap::from([(charge.account, demand)]));
    room.leave_out_waiting(None, policy.version)?;
    let (_, unused) = room.left_out()?;
    let has_no_place = |value: &Digest| !room.has_read_all || unused.contains(value);
    Ok(charge.values.iter().copied().filter(has_no_place).collect())
}

/// The first of the allowed intents in an order.
fn allowed(
    accounts: &Accounts<'_, impl Read + ?Sized>,
    direction: Direction,
    limit: usize,
) -> Result<Vec<IntentId>, Fault> {
    let phase = table::phase_byte(Phase::Allowed);
    let [from, to] =
        [0, u64::MAX].map(|id| table::intent_by_phase(accounts.namespace, phase, IntentId(id)));
    let mut ids = Vec::new();
    accounts.ledger.scan(&from, &to, direction, &mut |key, _| {
        ids.extend(table::last_u64(key).map(IntentId));
        state::go_on(ids.len() < limit)
    })?;
    Ok(ids)
}

/// What some grounds ask of each budget's accounts.
pub(crate) fn demands<'d>(
    set: &'d PolicySet,
    grounds: &'d Grounds,
) -> BTreeMap<Digest, Demand<'d>> {
    let mut all = BTreeMap::new();
    for stake in &grounds.stakes {
        if let Some(Rule { kind: RuleKind::Budget(budget), approvers, .. }) = stake.rule(set) {
            let (approvers, environment) = (approvers.as_ref(), stake.environment);
            for charge in &stake.charges {
                all.insert(charge.account, Demand { budget, approvers, environment, charge });
            }
        }
    }
    all
}
