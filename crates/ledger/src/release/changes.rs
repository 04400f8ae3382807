//! What has changed since an intent was decided, and is not covered by that decision.
//!
//! Invariant: the reasons that people approved, and the intent's own bookings, are no change.

use alloc::collections::{BTreeMap, BTreeSet};

use policy::bindings::{Binding, BoundBy};
use policy::budgets::{AccountGroup, Charge, Order, Quantity, Window};
use policy::{PolicySet, RuleKind};
use types::{Digest, LogTime, Outcome, Phase, Reason};

use crate::identities::Vote;
use crate::intents::judge::Judged;
use crate::read::{Fault, Read};
use crate::release::context::Context;
use crate::rows::{Decision, Head};
use crate::rules::accounts::Accounts;
use crate::rules::check::order_objection;
use crate::rules::grounds::Grounds;

/// Compares the present with the stored decision of an intent.
pub(super) struct Comparison<'c, R> {
    pub(super) context: &'c Context<'c, R>,
    pub(super) head: &'c Head,
    pub(super) earlier: &'c Decision,
}

impl<R: Read> Comparison<'_, R> {
    /// Whether a new judgement demands more than the intent has had, or is waiting for.
    pub(super) fn is_stricter(&self, judged: &Judged, has_other_rules: bool) -> bool {
        // A standing approval overrules the holds of the rules that it was given under.
        let is_covered = self.head.standing.is_some() && !has_other_rules;
        let overruled = if is_covered { Outcome::Hold } else { self.earlier.outcome };
        let needs_votes = judged.outcome.max(self.earlier.outcome) > Outcome::Allow;
        judged.outcome > overruled
            || !judged.unchecked.is_empty()
            || (needs_votes && self.asks_for_more(judged))
    }

    /// Whether it asks for more people or other groups, or has new demands on the approvals.
    pub(super) fn asks_for_more(&self, judged: &Judged) -> bool {
        let (head, now, before) = (self.head, &judged.approvals, &self.head.approval.rule);
        now.count > before.count
            || (now.all_of != before.all_of && !now.all_of.is_empty())
            || has_other_groups(judged, head)
            || (now.excludes_revisers && !before.excludes_revisers && head.revised.is_some())
            || (now.requires_digest && !before.requires_digest && may_lack_digest(head))
    }

    /// Whether a looked-up value differs that the approval is bound to. If the rules have changed
    /// so that they read other values, any difference in the answers counts.
    pub(super) fn has_other_bound_values(&self, judged: &Judged) -> bool {
        let (earlier, now) = (self.earlier.grounds.as_deref(), judged.grounds.as_deref());
        if now.and_then(|grounds| grounds.lookups) == self.earlier.lookups() {
            return false;
        }
        let is_bound = |binding: &Binding, reasons: &[Reason]| match self.head.standing {
            Some(id) => binding.by == BoundBy::Standing(id),
            None => self.head.is_approved() && binding.binds(reasons),
        };
        let lacks =
            |grounds, wanted: &Binding| bindings(grounds).all(|one| one.digest != wanted.digest);
        bindings(earlier).any(|old| is_bound(old, &self.earlier.reasons) && lacks(now, old))
            || bindings(now).any(|new| is_bound(new, &judged.reasons) && lacks(earlier, new))
    }

    /// Whether look-ups that were read again lead to another objection, another amount or key, or a
    /// lower limit that the account exceeds. A budget that blocks and cannot be checked counts too.
    pub(super) fn has_new_objection(
        &self,
        set: &PolicySet,
        judged: &Judged,
    ) -> Result<bool, Fault> {
        let Some(grounds) = judged.grounds.as_deref() else { return Ok(false) };
        let is_new = |reason: &Reason| {
            let is_it =
                |shown: &Reason| *shown == Reason { place: shown.place.clone(), ..reason.clone() };
            reason.outcome > Outcome::Allow && !self.earlier.reasons.iter().any(is_it)
        };
        if judged.reasons.iter().any(is_new) || grounds.unchecked(set).is_some() {
            return Ok(true);
        }
        let Some(booked) = self.earlier.grounds.as_deref() else { return Ok(false) };
        let earlier: BTreeMap<_, _> = self.charges().map(|one| (one.account, one)).collect();
        for stake in &grounds.stakes {
            for charge in &stake.charges {
                let is_same =
                    |old: &&&Charge| (old.amount, &old.values) == (charge.amount, &charge.values);
                let Some(old) = earlier.get(&charge.account).filter(is_same) else {
                    return Ok(true);
                };
                let is_lower = |max: &_| old.max.is_none_or(|old| *max < old);
                if let Some(max) = charge.max.filter(is_lower)
                    && let Some(RuleKind::Budget(budget)) = stake.rule(set).map(|rule| &rule.kind)
                    && self.used(&charge.account, self.start_of(&budget.window))? > max
                {
                    return Ok(true);
                }
            }
        }
        let marked: BTreeSet<_> = booked.marks.iter().map(|mark| mark.account).collect();
        Ok(grounds.marks.iter().any(|mark| !marked.contains(&mark.account)))
    }

    /// Whether an order rule has a new objection to an intent that was allowed.
    pub(super) fn breaks_order(&self, grounds: Option<&Grounds>) -> Result<bool, Fault> {
        let Some(grounds) = grounds.filter(|grounds| !grounds.stakes.is_empty()) else {
            return Ok(false);
        };
        let set = self.context.ledger.compiled(self.context.namespace, grounds.policy_version)?;
        for stake in &grounds.stakes {
            let Some(RuleKind::Order(order)) = stake.rule(&set).map(|rule| &rule.kind) else {
                continue;
            };
            for Charge { account, .. } in &stake.charges {
                let since = self.start_of(&Window::Sliding(order.within_ms));
                let objects = if order.is_required {
                    self.used(account, since)? == Quantity::ZERO
                        && !self.is_overruled(order, account)
                } else {
                    self.follows_another(order, account, since)?
                };
                if objects {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Whether an intent that a `hold_after` watches was allowed since this one was checked.
    fn follows_another(&self, order: &Order, key: &Digest, since: LogTime) -> Result<bool, Fault> {
        for account in [*key, AccountGroup::from_account(key).unknown_key()] {
            let Some(row) = self.accounts().row(&account)? else { continue };
            let used = |since| self.accounts().used((&account, &row), since);
            let checked_at = self.head.booked_at.filter(|at| *at >= since);
            let has_another = if row.last == self.head.id {
                // It was checked against all that came before it.
                false
            } else if self.is_overruled(order, &order_objection(key, row.last)) {
                // That intent may have been held and allowed again since.
                used(checked_at.map_or(since, |at| at.plus_ms(1)))? > Quantity::ONE
            } else {
                let mut marks = self.earlier.grounds.iter().flat_map(|grounds| &grounds.marks);
                let has_own = checked_at.is_some() && marks.any(|mark| mark.account == account);
                let was_checked = |_: &_| self.charges().any(|charge| charge.account == *key);
                used(checked_at.filter(was_checked).unwrap_or(since))?
                    > Quantity::from_whole(has_own.into())
            };
            if has_another {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn is_overruled(&self, order: &Order, objection: &Digest) -> bool {
        let shown = self.earlier.grounds.as_deref().filter(|_| !order.blocks);
        shown.is_some_and(|shown| shown.objections.binary_search(objection).is_ok())
    }

    /// What the earlier decision asked of budgets and order rules.
    fn charges(&self) -> impl Iterator<Item = &Charge> {
        let stakes = self.earlier.grounds.iter().flat_map(|grounds| &grounds.stakes);
        stakes.flat_map(|stake| &stake.charges)
    }

    fn used(&self, account: &Digest, since: LogTime) -> Result<Quantity, Fault> {
        let Some(row) = self.accounts().row(account)? else { return Ok(Quantity::ZERO) };
        self.accounts().used((account, &row), since)
    }

    fn start_of(&self, window: &Window) -> LogTime {
        window.at(self.context.stamp.time).since
    }

    fn accounts(&self) -> Accounts<'_, R> {
        Accounts { ledger: self.context.ledger, namespace: self.context.namespace }
    }
}

/// A group that no rule names any more may be gone, and nobody could approve.
pub(super) fn has_other_groups(judged: &Judged, head: &Head) -> bool {
    head.phase == Phase::Held && judged.approvals.all_of != head.approval.rule.all_of
}

/// Whether an approval without the digest has been given, or could still be given.
fn may_lack_digest(head: &Head) -> bool {
    let is_named = |vote: &Vote| vote.origin.is_some_and(|origin| origin.named_digest);
    head.phase == Phase::Held || !head.approval.votes.iter().all(is_named)
}

fn bindings(grounds: Option<&Grounds>) -> impl Iterator<Item = &Binding> {
    grounds.into_iter().flat_map(|grounds| &grounds.bindings)
}
