//! Booking an allowed intent again at its claim, because a budget is new or may be stricter.
//!
//! Waiting intents get the room of such a budget in the order of their claims. So the bookings of
//! those that still wait under its old terms do not count against the one that is claimed.
//! Invariant: a booking is left out only if its intent will face the same check before it runs.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use policy::budgets::AccountGroup;
use policy::{Facts, PolicySet};
use types::{Digest, IntentId, Phase};

use crate::decide::release::review::Review;
use crate::decide::rules::check::Pending;
use crate::decide::rules::room::{Demand, Room, demands};
use crate::forms::intents::Head;
use crate::forms::rules::{Grounds, RulesEvent};
use crate::forms::{Event, Fault};
use crate::query::Read;
use crate::query::rules::accounts::Accounts;

/// What an intent asks of the budgets in force.
pub(crate) struct Rebooking {
    grounds: Box<Grounds>,
    /// Leaves out the bookings that do not count against it.
    pub(crate) pending: Pending,
    /// Whether people have approved every objection that remains.
    pub(crate) fits: bool,
    /// The accounts whose budgets are new, or were edited so that they may be stricter.
    pub(crate) changed: BTreeSet<Digest>,
}

impl Rebooking {
    /// `None` if the bookings of the intent still cover it, or if it is held and so has none.
    pub(crate) fn if_needed(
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
        let accounts = Accounts { ledger: context.ledger, namespace: context.namespace };
        let mut room = Room::new(accounts, context.stamp.time, demands);
        let check = |room: &Room<'_, _>| -> Result<_, Fault> {
            let mut pending = pending(room, head, earlier)?;
            if !room.has_read_all {
                // A value that is in use costs nothing, but its only other user may be waiting too.
                let charges = asked.stakes.iter().flat_map(|stake| &stake.charges);
                pending.ignored_values.extend(charges.flat_map(|charge| &charge.values));
            }
            let objections = review.comparison().checker(&pending).objections(set, &asked)?;
            Ok((pending, objections.is_empty()))
        };
        room.leave_out(head, earlier, |_, _| true)?;
        let (mut pending, mut fits) = check(&room)?;
        if !fits {
            room.leave_out_waiting(Some(head.id), facts.policy_version)?;
            (pending, fits) = check(&room)?;
        }
        Ok(Some(Self { grounds, pending, fits, changed }))
    }

    pub(crate) fn event(self, intent: IntentId) -> Event {
        Event::Rules(Box::new(RulesEvent::Rebooked { intent, grounds: self.grounds }))
    }
}

/// What was left out of the room, and the intent's own marks.
fn pending(
    room: &Room<'_, impl Read>,
    head: &Head,
    booked: Option<&Grounds>,
) -> Result<Pending, Fault> {
    let marks = booked.map(|booked| Grounds { stakes: Vec::new(), ..booked.clone() });
    let mut pending = Pending::releasing(head, marks.as_ref());
    (pending.ignored_amounts, pending.ignored_values) = room.left_out()?;
    Ok(pending)
}

/// Identifies the budgets that a set enforces.
fn groups(set: &PolicySet) -> BTreeSet<AccountGroup> {
    let budgets = set.budgets().into_iter();
    budgets.map(|(scope, _, budget)| budget.group(&set.scope_digest(scope))).collect()
}
