//! What has changed since an intent was decided, and is not covered by that decision.
//!
//! Invariant: the reasons that people approved, and the intent's own bookings, are no change.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use policy::bindings::{Binding, BoundBy, have_changed};
use policy::budgets::{AccountGroup, Charge, Mark, Quantity, Window};
use policy::judge::BLOCK_UNCHECKED;
use policy::{Facts, PolicySet, RuleKind};
use types::{Digest, Outcome, Phase, Reason};

use crate::decide::intents::judge::Judged;
use crate::decide::release::context::Context;
use crate::decide::rules::check::{Checker, Objection, Pending};
use crate::forms::Fault;
use crate::forms::intents::{Decision, Head, Vote};
use crate::forms::rules::{Grounds, answers_digest};
use crate::query::Read;
use crate::query::people::grants::standing_approval;
use crate::query::rules::accounts::Accounts;

/// Compares the present with the stored decision of an intent.
pub(crate) struct Comparison<'c, R> {
    pub(crate) context: &'c Context<'c, R>,
    pub(crate) head: &'c Head,
    pub(crate) earlier: &'c Decision,
}

impl<R: Read> Comparison<'_, R> {
    /// Whether a new judgement demands more than the intent has had, or is waiting for.
    pub(crate) fn is_stricter(&self, judged: &Judged, has_other_rules: bool) -> bool {
        // A standing approval overrules the holds of the rules that it was given under.
        let is_covered = self.head.standing.is_some() && !has_other_rules;
        let overruled = if is_covered { Outcome::Hold } else { self.earlier.outcome };
        // Neither outcome shows a budget that the approval of a run has overruled.
        let exceeds_budget = self.head.standing.is_some()
            && self.earlier.grounds.as_ref().is_some_and(|shown| !shown.objections.is_empty());
        let needs_votes =
            exceeds_budget || judged.outcome.max(self.earlier.outcome) > Outcome::Allow;
        judged.outcome > overruled
            || !judged.unchecked.is_empty()
            || (needs_votes && self.asks_for_more(judged))
    }

    /// Whether it asks for more people or other groups, or has new demands on the approvals.
    pub(crate) fn asks_for_more(&self, judged: &Judged) -> bool {
        let (head, now, before) = (self.head, &judged.approvals, &self.head.approval.rule);
        // The same names can stand for other people by now, but approvers who leave undo nothing.
        let has_same_names =
            head.phase != Phase::Held && now.asked.is_some() && now.asked == before.asked;
        let has_other_approvers =
            now.count > before.count || (now.all_of != before.all_of && !now.all_of.is_empty());
        let relies_on_owner =
            head.is_confirmed() || (head.phase == Phase::Held && before.owner_may_confirm);
        (has_other_approvers && !has_same_names)
            || (relies_on_owner && judged.outcome > Outcome::Allow && !now.owner_may_confirm)
            || has_other_groups(judged, head)
            || now.restricts_more_than(before)
            || (now.excludes_revisers && !before.excludes_revisers && head.revised.is_some())
            || (now.requires_digest && !before.requires_digest && may_lack_digest(head))
    }

    /// Whether a reason is an objection that the earlier decision did not show. A rule may move.
    pub(crate) fn is_unseen(&self, reason: &Reason) -> bool {
        reason.outcome > Outcome::Allow
            && !self.earlier.reasons.iter().any(|shown| shown.is_same_as(reason))
    }

    /// Whether a looked-up value differs that the approval is bound to. If the rules have changed
    /// so that they read other values, any difference in the answers counts.
    pub(crate) fn has_other_bound_values(&self, judged: &Judged) -> bool {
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

    /// Whether a standing approval has allowed the intent, and its `from` may have failed since.
    /// That names the same approvers as an empty value, but no standing approval covers an error.
    pub(crate) fn has_unknown_approvers(&self, judged: &Judged) -> bool {
        self.head.standing.is_some()
            && judged.approvals.asked.is_some()
            && judged.grounds.as_ref().is_some_and(|grounds| grounds.has_failed)
    }

    /// Whether other answers put the intent outside the bounds or the pins of its standing
    /// approval. The bounds of one that is no longer stored cannot be checked.
    pub(crate) fn leaves_standing_bounds(&self, facts: &Facts) -> Result<bool, Fault> {
        let has_changed = |_: &_| facts.is_volatile() || self.has_other_answers(facts);
        let Some(id) = self.head.standing.filter(has_changed) else { return Ok(false) };
        let Context { ledger, namespace, .. } = *self.context;
        let stored = standing_approval(ledger, namespace, self.head.agent, id)?;
        if stored.as_ref().is_some_and(|row| have_changed(&row.pins, facts.pins())) {
            return Ok(true);
        }
        let is_unbounded = stored.is_some_and(|row| row.bounds.is_none());
        let mut checks = facts.bounds.iter().flatten();
        Ok(!is_unbounded && !checks.any(|check| check.standing == id && check.amount.is_some()))
    }

    pub(crate) fn has_other_answers(&self, facts: &Facts) -> bool {
        answers_digest(facts.answers()) != self.earlier.lookups()
    }

    /// Whether look-ups that were read again lead to another objection, another amount or key, or a
    /// lower limit that the account exceeds. A budget that blocks and cannot be checked counts too.
    /// The caller has `checked` some accounts itself.
    pub(crate) fn has_new_objection(
        &self,
        set: &PolicySet,
        judged: &Judged,
        checked: &BTreeSet<Digest>,
    ) -> Result<bool, Fault> {
        let Some(grounds) = judged.grounds.as_deref() else { return Ok(false) };
        if judged.reasons.iter().any(|one| self.is_unseen(one)) || grounds.unchecked(set).is_some()
        {
            return Ok(true);
        }
        let Some(booked) = self.earlier.grounds.as_deref() else { return Ok(false) };
        let has_new_policy = grounds.policy_version != booked.policy_version;
        if has_new_policy && grounds.lookups == booked.lookups {
            // `now` stays the time of the submit, so only the policy has changed the charges.
            return Ok(false);
        }
        let earlier: BTreeMap<_, _> = self.charges().map(|one| (one.account, one)).collect();
        for stake in &grounds.stakes {
            let kind = stake.rule(set).map(|rule| &rule.kind);
            if matches!(kind, Some(RuleKind::Order(_))) {
                // It books nothing, and `breaks_order` checks it with its present key.
                continue;
            }
            for charge in stake.charges.iter().filter(|one| !checked.contains(&one.account)) {
                let is_same =
                    |old: &&&Charge| (old.amount, &old.values) == (charge.amount, &charge.values);
                let old = charge.accounts().find_map(|account| earlier.get(account));
                let Some(old) = old.filter(is_same) else {
                    return Ok(true);
                };
                let is_lower = |max: &_| old.max.is_none_or(|old| *max < old);
                if let Some(max) = charge.max.filter(is_lower)
                    && let Some(RuleKind::Budget(budget)) = kind
                    && self.total_with(charge, &budget.window)? > max
                {
                    return Ok(true);
                }
            }
        }
        let marked: BTreeSet<_> = booked.marks.iter().map(|mark| mark.account).collect();
        let rules: BTreeSet<_> = marked.iter().map(AccountGroup::from_account).collect();
        let is_of_new_rule = |mark: &Mark| {
            has_new_policy && !rules.contains(&AccountGroup::from_account(&mark.account))
        };
        Ok(grounds
            .marks
            .iter()
            .any(|mark| !marked.contains(&mark.account) && !is_of_new_rule(mark)))
    }

    /// Whether the budgets and order rules that have counted the intent would now count another
    /// amount or key. A rule that counts nothing now, such as one whose look-up failed, has none.
    pub(crate) fn has_other_bookings(&self, judged: &Judged) -> bool {
        let mut booked = bookings(self.earlier.grounds.as_deref());
        let mut now = bookings(judged.grounds.as_deref());
        let [old, new] = [&booked, &now]
            .map(|all| -> BTreeSet<_> { all.keys().map(AccountGroup::from_account).collect() });
        booked.retain(|account, _| new.contains(&AccountGroup::from_account(account)));
        now.retain(|account, _| old.contains(&AccountGroup::from_account(account)));
        now != booked
    }

    /// Whether an order rule has a new objection to an intent that was allowed.
    pub(crate) fn breaks_order(&self, grounds: Option<&Grounds>) -> Result<bool, Fault> {
        let Some(grounds) = grounds.filter(|grounds| !grounds.stakes.is_empty()) else {
            return Ok(false);
        };
        let set = self.context.ledger.compiled(self.context.namespace, grounds.policy_version)?;
        let rules = grounds.stakes.iter().filter_map(|stake| Some((stake.rule(&set)?, stake)));
        for (rule, stake) in rules.filter(|(rule, _)| matches!(rule.kind, RuleKind::Order(_))) {
            let own = Pending::releasing(self.head, self.earlier.grounds.as_deref());
            for charge in &stake.charges {
                if let Some((ids, _)) = self.checker(&own).against(rule, stake, charge)?
                    && (stake.blocks(&set) || !self.are_shown(&ids))
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Whether a new judgement of a held intent still has a blocking rule that cannot be checked.
    pub(crate) fn is_unchecked(&self, set: &PolicySet, judged: &Judged) -> Result<bool, Fault> {
        let objections = self.account_objections(set, judged)?;
        let of_accounts = objections.iter().any(|one| one.reason.rule == BLOCK_UNCHECKED);
        Ok(judged.outcome == Outcome::Hold && (of_accounts || !judged.unchecked.is_empty()))
    }

    /// Whether the last vote on a held intent would ask again because of a budget or an order rule.
    pub(crate) fn has_unseen_hold(&self, set: &PolicySet, judged: &Judged) -> Result<bool, Fault> {
        let objections = self.account_objections(set, judged)?;
        Ok(objections.iter().all(|one| one.reason.outcome == Outcome::Hold)
            && objections.iter().any(|one| !self.are_shown(&one.ids)))
    }

    /// Whether a budget or an order rule would refuse the last vote on a held intent.
    pub(crate) fn is_over_limit(&self, set: &PolicySet, judged: &Judged) -> Result<bool, Fault> {
        let objections = self.account_objections(set, judged)?;
        Ok(objections.iter().any(|one| one.reason.outcome == Outcome::Block))
    }

    fn account_objections(
        &self,
        set: &PolicySet,
        judged: &Judged,
    ) -> Result<Vec<Objection>, Fault> {
        let Some(grounds) = judged.grounds.as_deref() else { return Ok(Vec::new()) };
        self.checker(&Pending::default()).objections(set, grounds)
    }

    fn are_shown(&self, objections: &[Digest]) -> bool {
        let shown = self.earlier.grounds.as_ref().map_or(&[][..], |shown| &shown.objections);
        objections.iter().all(|id| shown.binary_search(id).is_ok())
    }

    /// What the earlier decision asked of budgets and order rules.
    pub(crate) fn charges(&self) -> impl Iterator<Item = &Charge> {
        let stakes = self.earlier.grounds.iter().flat_map(|grounds| &grounds.stakes);
        stakes.flat_map(|stake| &stake.charges)
    }

    /// The total of a budget's account, in which the intent has booked this charge.
    fn total_with(&self, charge: &Charge, window: &Window) -> Result<Quantity, Fault> {
        let span = window.at(self.context.stamp.time);
        let fit = self.checker(&Pending::default()).fit(span, charge)?;
        // The write is still to come, even if its booking has left the window.
        let has_left = self.head.booked_at.is_some_and(|at| at < span.since);
        Ok(if has_left { fit.used.plus(fit.asked) } else { fit.used })
    }

    pub(crate) fn checker<'p>(&'p self, pending: &'p Pending) -> Checker<'p, R> {
        let Context { ledger, namespace, stamp } = *self.context;
        Checker { accounts: Accounts { ledger, namespace }, now: stamp.time, pending }
    }
}

/// A group that no rule names any more may be gone, and nobody could approve.
pub(crate) fn has_other_groups(judged: &Judged, head: &Head) -> bool {
    head.phase == Phase::Held && judged.approvals.all_of != head.approval.rule.all_of
}

/// Whether an approval without the digest has been given, or could still be given.
fn may_lack_digest(head: &Head) -> bool {
    let is_named = |vote: &Vote| vote.origin.is_some_and(|origin| origin.named_digest);
    head.phase == Phase::Held || !head.approval.votes.iter().all(is_named)
}

/// The amount and the distinct values for each account that is charged or marked.
pub(crate) fn bookings(grounds: Option<&Grounds>) -> BTreeMap<Digest, (Quantity, &[Digest])> {
    let Some(grounds) = grounds else { return BTreeMap::new() };
    let charges = grounds.stakes.iter().flat_map(|stake| &stake.charges);
    let charges = charges.map(|one| (one.account, (one.amount, one.values.as_slice())));
    let marks = grounds.marks.iter().map(|mark| (mark.account, (Quantity::ZERO, &[][..])));
    charges.chain(marks).collect()
}

fn bindings(grounds: Option<&Grounds>) -> impl Iterator<Item = &Binding> {
    grounds.into_iter().flat_map(|grounds| &grounds.bindings)
}
