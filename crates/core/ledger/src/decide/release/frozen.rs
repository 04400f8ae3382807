//! How feature levels up to 16 judge a stored intent again.
//!
//! Invariant: these levels are released, and their logs must replay to the same bytes. Their
//! faults stay, and corrections belong in [`super::rejudge`].

use alloc::collections::{BTreeMap, BTreeSet};

use policy::budgets::{AccountGroup, Charge};
use policy::{Facts, PolicySet, RuleKind};
use types::{Feature, Outcome, Phase};

use crate::decide::intents::judge::{Judged, judge_again};
use crate::decide::release::changes::{Comparison, bookings, has_other_groups};
use crate::decide::release::context::Context;
use crate::decide::release::review::{Claimant, MEANINGS_CHANGED, Review, VALUES_CHANGED};
use crate::decide::release::undo;
use crate::decide::rules::check::Pending;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::rules::RuleCause;
use crate::forms::{Fault, Refusal, Reply};
use crate::query::rules::policies::policy_in_force;
use crate::query::{Read, previews, state};

const LOOKUPS_CHANGED: &str = "The look-ups were read again before the intent ran, and the \
                               approval does not cover what the rules say now";

/// Up to level 15, the votes of a standing approval need not meet the rule of what it covers.
pub(crate) fn standing_ignores_own_rule(ledger: &impl Read) -> Result<bool, Fault> {
    Ok(!state::has_feature(ledger, Feature::ReleaseChecks)?)
}

/// The transition that takes the place of a vote or a claim at level 16, if there is one.
pub(crate) fn level_16(
    mut review: Review<'_, impl Read>,
    facts: Option<&Facts>,
    claimant: Option<Claimant>,
) -> Result<Option<Transition>, Fault> {
    if let Some(by) = claimant
        && let Some(turn) = review.plan_lookups(facts, by)?
    {
        return Ok(Some(turn));
    }
    let Context { ledger, namespace, stamp } = *review.context;
    let (head, earlier, comparison) = (review.head, &review.content.decision, review.comparison());
    let (policy, must_judge) = (policy_in_force(ledger, namespace)?, review.must_judge()?);
    if review.has_same_versions(&policy) && !must_judge {
        return Ok(review.refusal());
    }
    let Some(facts) = policy.current(ledger, namespace, facts)? else {
        return Ok(Some(Transition::reply(Reply::FactsNeeded { version: policy.version })));
    };
    if let Some(id) = head.step_of() {
        return undo::before_claim(review.context, id, head, facts);
    }
    let has_other_rules = facts.rules_digest != earlier.rules_digest;
    if !has_other_rules && !review.has_unseen_destination() && !must_judge {
        return Ok(review.refusal());
    }
    let mut judged = judge_again(ledger, head.agent, stamp.time, &policy, facts)?;
    let mut has_other_values = review.reads_again
        && comparison.has_new_objection(&policy.set, &judged, &BTreeSet::new())?;
    let is_void = if review.refusal().is_some() {
        // Nobody could approve the earlier decision, so a new policy or answer replaces it.
        let is_unchecked = comparison.is_unchecked(&policy.set, &judged)?;
        has_other_values = review.reads_again && !is_unchecked && !has_other_rules;
        has_other_rules
    } else {
        has_other_values |= review.reads_again
            && (comparison.has_other_bound_values(&judged)
                || comparison.leaves_standing_bounds(facts)?);
        // If people must be asked again anyway, they see the new rules and their look-ups.
        let is_outdated = head.phase == Phase::Held && has_other_rules;
        comparison.is_stricter(&judged, has_other_rules)
            || (is_outdated && comparison.has_unseen_hold(&policy.set, &judged)?)
            || (head.phase != Phase::Held && comparison.breaks_order(judged.grounds.as_deref())?)
    };
    if review.has_other_meanings(facts, || has_other_bookings(&comparison, &judged)) {
        judged.reasons.push(previews::reason("rules_changed", MEANINGS_CHANGED.into()));
    } else if !is_void && !has_other_values && !review.has_unseen_destination() {
        return Ok(review.refusal());
    }
    if has_other_values {
        judged.reasons.push(previews::reason("lookups_changed", VALUES_CHANGED.into()));
    }
    verdict::check_again(ledger, (namespace, stamp), (head, earlier), (&policy.set, &mut judged))?;
    review.explain_hold(&mut judged);
    review.hold_again(judged, facts).map(Some)
}

/// The same for the levels up to 15.
pub(crate) fn level_15(
    mut review: Review<'_, impl Read>,
    facts: Option<&Facts>,
    claimant: Option<Claimant>,
) -> Result<Option<Transition>, Fault> {
    let Context { ledger, namespace, stamp } = *review.context;
    let (head, earlier) = (review.head, &review.content.decision);
    if claimant.is_some() {
        let has_new_answers = facts.is_some_and(|facts| !facts.answers().is_empty());
        review.reads_again = (earlier.lookups().is_some() || has_new_answers) && head.is_approved();
    }
    let policy = policy_in_force(ledger, namespace)?;
    if review.has_same_versions(&policy) && !review.reads_again {
        return Ok(refusal(&review));
    }
    let Some(facts) = policy.current(ledger, namespace, facts)? else {
        return Ok(Some(Transition::reply(Reply::FactsNeeded { version: policy.version })));
    };
    let must_judge = review.has_unseen_destination() || review.reads_again;
    if facts.rules_digest == earlier.rules_digest && !must_judge {
        return Ok(refusal(&review));
    }
    let comparison = review.comparison();
    let mut judged = judge_again(ledger, head.agent, stamp.time, &policy, facts)?;
    let has_other_values =
        review.reads_again && has_new_objection(&comparison, &policy.set, &judged)?;
    let is_void = judged.outcome > earlier.outcome || comparison.asks_for_more(&judged);
    if has_other_values {
        judged.reasons.push(previews::reason("lookups_changed", LOOKUPS_CHANGED.into()));
    } else if !is_void && !review.has_unseen_destination() {
        return Ok(None);
    }
    verdict::check_again(ledger, (namespace, stamp), (head, earlier), (&policy.set, &mut judged))?;
    review.explain_destination(&mut judged);
    if must_judge || has_other_groups(&judged, head) {
        judged.outcome = judged.outcome.max(Outcome::Hold);
    }
    review.hold_again(judged, facts).map(Some)
}

/// [`Review::refusal`] up to level 15, where a rollback has no cause of its own.
fn refusal(review: &Review<'_, impl Read>) -> Option<Transition> {
    let mut refused = review.refusal()?;
    if let Reply::Refused(Refusal::RuleBlocks(refusal)) = &mut refused.reply {
        refusal.cause = RuleCause::Unchecked;
    }
    Some(refused)
}

/// [`Comparison::has_other_bookings`] at level 16, where counting nothing now is a change too.
fn has_other_bookings(comparison: &Comparison<'_, impl Read>, judged: &Judged) -> bool {
    let booked = bookings(comparison.earlier.grounds.as_deref());
    let rules: BTreeSet<_> = booked.keys().map(AccountGroup::from_account).collect();
    let mut now = bookings(judged.grounds.as_deref());
    now.retain(|account, _| rules.contains(&AccountGroup::from_account(account)));
    now != booked
}

/// [`Comparison::has_new_objection`] up to level 15.
fn has_new_objection(
    comparison: &Comparison<'_, impl Read>,
    set: &PolicySet,
    judged: &Judged,
) -> Result<bool, Fault> {
    let Some(grounds) = judged.grounds.as_deref() else { return Ok(false) };
    if judged.reasons.iter().any(|one| comparison.is_unseen(one))
        || grounds.unchecked(set).is_some()
    {
        return Ok(true);
    }
    let Some(booked) = comparison.earlier.grounds.as_deref() else { return Ok(false) };
    let earlier: BTreeMap<_, _> = comparison.charges().map(|one| (one.account, one)).collect();
    let nothing = Pending::default();
    let checker = comparison.checker(&nothing);
    for stake in &grounds.stakes {
        for charge in &stake.charges {
            let is_same =
                |old: &&&Charge| (old.amount, &old.values) == (charge.amount, &charge.values);
            let old = charge.accounts().find_map(|account| earlier.get(account));
            let Some(old) = old.filter(is_same) else { return Ok(true) };
            if let Some(max) = charge.max.filter(|max| old.max.is_none_or(|old| *max < old))
                && let Some(RuleKind::Budget(budget)) = stake.rule(set).map(|rule| &rule.kind)
                && checker.fit(budget.window.at(checker.now), charge)?.used > max
            {
                return Ok(true);
            }
        }
    }
    let marked: BTreeSet<_> = booked.marks.iter().map(|mark| mark.account).collect();
    Ok(grounds.marks.iter().any(|mark| !marked.contains(&mark.account)))
}
