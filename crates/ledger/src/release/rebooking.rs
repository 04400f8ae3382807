//! Booking an allowed intent again at its claim, because a budget is new or may be stricter.
//!
//! Waiting intents get the room of such a budget in the order of their claims. So the bookings of
//! those that still wait under its old terms do not count against the one that is claimed.
//! Invariant: a booking is left out only if its intent will face the same check before it runs.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use policy::budgets::{AccountGroup, Budget, Charge, Quantity};
use policy::{Facts, PolicySet, Rule, RuleKind};
use types::{Digest, IntentId, LogTime, Phase};

use crate::event::Event;
use crate::query::state;
use crate::read::{Direction, Fault, Read};
use crate::release::context::Context;
use crate::release::review::Review;
use crate::rows::Head;
use crate::rules::accounts::Accounts;
use crate::rules::check::Pending;
use crate::rules::events::RulesEvent;
use crate::rules::grounds::Grounds;
use crate::table;

/// The newest allowed intents that one claim reads. The bookings of older ones count as used,
/// which may stop an intent that would have fitted, but never allows one.
const WAITING_READ_MAX: usize = 1_000;

/// What an intent asks of the budgets in force.
pub(super) struct Rebooking {
    grounds: Box<Grounds>,
    /// Leaves out the bookings that do not count against it.
    pub(super) pending: Pending,
    /// Whether people have approved every objection that remains.
    pub(super) fits: bool,
    /// The accounts whose budgets are new, or were edited so that they may be stricter.
    pub(super) changed: BTreeSet<Digest>,
}

/// A charge with the budget that it is for.
struct Demand<'d> {
    budget: &'d Budget,
    environment: Option<u32>,
    charge: &'d Charge,
}

/// Collects the bookings that do not count against some demands.
struct Room<'r, R> {
    context: &'r Context<'r, R>,
    demands: BTreeMap<Digest, Demand<'r>>,
    amounts: BTreeMap<Digest, Quantity>,
    /// For each account and distinct value: how many of its uses at each time are left out.
    uses: BTreeMap<(Digest, Digest), BTreeMap<LogTime, u64>>,
    /// Whether all waiting intents were read.
    has_read_all: bool,
}

impl Rebooking {
    /// `None` if the bookings of the intent still cover it, or if it is held and so has none.
    pub(super) fn if_needed(
        review: &Review<'_, impl Read>,
        set: &PolicySet,
        facts: &Facts,
    ) -> Result<Option<Self>, Fault> {
        let (context, head) = (review.context, review.head);
        if head.phase == Phase::Held {
            return Ok(None);
        }
        let earlier = review.content.decision.grounds.as_deref();
        let Some(grounds) = Grounds::replacing(earlier, facts) else { return Ok(None) };
        let old_set = earlier
            .map(|old| context.ledger.compiled(context.namespace, old.policy_version))
            .transpose()?;
        let booked =
            old_set.as_ref().zip(earlier).map(|(set, old)| demands(set, old)).unwrap_or_default();
        let booking = |new: &Demand<'_>| new.charge.accounts().find_map(|one| booked.get(one));
        let is_covered = |new: &Demand<'_>| booking(new).is_some_and(|old| new.is_covered_by(old));
        let demands = demands(set, &grounds);
        if demands.values().all(is_covered) {
            return Ok(None);
        }

        // It keeps its place in the other budgets, unless its booking has left their window.
        let has_place = |new: &Demand<'_>| {
            is_covered(new)
                && head.booked_at >= Some(new.budget.window.at(context.stamp.time).since)
        };
        let mut asked = grounds.clone();
        for stake in &mut asked.stakes {
            stake.charges.retain(|charge| !demands.get(&charge.account).is_some_and(has_place));
            // A hard limit applies even if its gate's `when` is unknown.
            stake.may_block = true;
        }
        let old_groups = old_set.as_deref().map(groups).unwrap_or_default();
        let is_new = |new: &Demand<'_>| {
            !old_groups.contains(&AccountGroup::from_account(&new.charge.account))
        };
        let is_changed = |new: &&Demand<'_>| {
            booking(new).map_or_else(|| is_new(new), |old| new.is_stricter_than(old))
        };
        let changed = demands.values().filter(is_changed).map(|new| new.charge.account).collect();
        let mut room = Room {
            context,
            demands,
            amounts: BTreeMap::new(),
            uses: BTreeMap::new(),
            has_read_all: false,
        };
        let check = |room: &Room<'_, _>| -> Result<_, Fault> {
            let pending = room.pending(head, earlier, &asked)?;
            let objections = review.comparison().checker(&pending).objections(set, &asked)?;
            Ok((pending, objections.is_empty()))
        };
        room.leave_out(head, earlier, |_, _| true)?;
        let (mut pending, mut fits) = check(&room)?;
        if !fits {
            room.leave_out_waiting(head.id, facts.policy_version)?;
            (pending, fits) = check(&room)?;
        }
        Ok(Some(Self { grounds, pending, fits, changed }))
    }

    pub(super) fn event(self, intent: IntentId) -> Event {
        Event::Rules(Box::new(RulesEvent::Rebooked { intent, grounds: self.grounds }))
    }
}

impl Demand<'_> {
    /// Whether its budget may have less room than that of an earlier demand.
    fn is_stricter_than(&self, earlier: &Demand<'_>) -> bool {
        let (new, old) = (self.budget, earlier.budget);
        let is_raised = old.fixed_max.is_some() && new.fixed_max >= old.fixed_max;
        (new.max != old.max && !is_raised)
            || (new.blocks && !old.blocks)
            || (&new.window, &new.measure) != (&old.window, &old.measure)
    }

    fn is_covered_by(&self, booked: &Demand<'_>) -> bool {
        let (new, old) = (self.charge, booked.charge);
        !self.is_stricter_than(booked)
            && (new.amount, &new.values) == (old.amount, &old.values)
            && new.max.is_none_or(|max| old.max.is_some_and(|old| old <= max))
    }
}

impl<R: Read> Room<'_, R> {
    /// Leaves out what other allowed intents have booked under terms that no longer apply.
    fn leave_out_waiting(&mut self, own: IntentId, version: u64) -> Result<(), Fault> {
        let Context { ledger, namespace, .. } = *self.context;
        let phase = state::phase_byte(Phase::Allowed);
        let [from, to] =
            [0, u64::MAX].map(|id| table::intent_by_phase(namespace, phase, IntentId(id)));
        let mut waiting = Vec::new();
        ledger.scan(&from, &to, Direction::Descending, &mut |key, _| {
            waiting.extend(table::last_u64(key).map(IntentId).filter(|id| *id != own));
            state::go_on(waiting.len() < WAITING_READ_MAX)
        })?;
        self.has_read_all = waiting.len() < WAITING_READ_MAX;
        for id in waiting {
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

    fn leave_out(
        &mut self,
        head: &Head,
        booked: Option<&Grounds>,
        is_wanted: fn(&Demand<'_>, &Demand<'_>) -> bool,
    ) -> Result<(), Fault> {
        let Context { ledger, namespace, stamp } = *self.context;
        let Some((booked_at, booked)) = head.booked_at.zip(booked) else { return Ok(()) };
        let set = ledger.compiled(namespace, booked.policy_version)?;
        for (account, old) in demands(&set, booked) {
            let Some(new) = self.demands.get(&account).filter(|new| is_wanted(new, &old)) else {
                continue;
            };
            let at = old.budget.window.at(booked_at).booked_at;
            // A longer window does not bring back a booking that was deleted.
            let oldest = Accounts { ledger, namespace }.oldest(&account)?;
            if at < new.budget.window.at(stamp.time).since
                || oldest.is_none_or(|oldest| at < oldest)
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

    /// What was left out, and the intent's own marks. A distinct value counts while any use does.
    fn pending(
        &self,
        head: &Head,
        booked: Option<&Grounds>,
        asked: &Grounds,
    ) -> Result<Pending, Fault> {
        let Context { ledger, namespace, stamp } = *self.context;
        let marks = booked.map(|booked| Grounds { stakes: Vec::new(), ..booked.clone() });
        let mut pending = Pending::releasing(head, marks.as_ref());
        pending.ignored_amounts.clone_from(&self.amounts);
        if !self.has_read_all {
            // A value that is in use costs nothing, but its only other user may be waiting too.
            let charges = asked.stakes.iter().flat_map(|stake| &stake.charges);
            pending.ignored_values.extend(charges.flat_map(|charge| &charge.values));
        }
        for ((account, value), left_out) in &self.uses {
            let since = self.demands[account].budget.window.at(stamp.time).since;
            let mut uses = Accounts { ledger, namespace }.value(value)?.unwrap_or_default().uses;
            uses.retain(|(at, _)| *at >= since);
            if !uses.is_empty() && uses.iter().all(|(at, count)| left_out.get(at) >= Some(count)) {
                let amount = pending.ignored_amounts.entry(*account).or_default();
                *amount = amount.plus(Quantity::ONE);
                pending.ignored_values.insert(*value);
            }
        }
        Ok(pending)
    }
}

fn demands<'d>(set: &'d PolicySet, grounds: &'d Grounds) -> BTreeMap<Digest, Demand<'d>> {
    let mut all = BTreeMap::new();
    for stake in &grounds.stakes {
        if let Some(RuleKind::Budget(budget)) = stake.rule(set).map(|rule| &rule.kind) {
            for charge in &stake.charges {
                all.insert(
                    charge.account,
                    Demand { budget, environment: stake.environment, charge },
                );
            }
        }
    }
    all
}

/// Identifies the budgets that a set enforces.
fn groups(set: &PolicySet) -> BTreeSet<AccountGroup> {
    let rules = set.scopes().flat_map(|scope| set.rules_of(scope).map(move |rule| (scope, rule)));
    let group = |(scope, rule): (_, &Rule)| match &rule.kind {
        RuleKind::Budget(budget) => Some(budget.group(&set.scope_digest(scope))),
        _ => None,
    };
    rules.filter_map(group).collect()
}
