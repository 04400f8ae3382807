//! Judging a stored intent by the policy in force, before a vote or its first attempt.
//!
//! Invariant: this may hold an intent again or ask for more people, but it never allows one.

use alloc::vec::Vec;

use policy::{Facts, PolicySet};
use types::{Feature, Outcome, Phase};

use crate::decide::intents::judge::Judged;
use crate::decide::judgement::{Occasion, judge};
use crate::decide::release::context::Context;
use crate::decide::release::rebooking::Rebooking;
use crate::decide::release::review::{Claimant, MEANINGS_CHANGED, Review, VALUES_CHANGED};
use crate::decide::release::{Verdict, undo};
use crate::decide::retries::approved;
use crate::decide::rules::check::Pending;
use crate::decide::transition::Transition;
use crate::forms::rules::Grounds;
use crate::forms::{Fault, Reply};
use crate::query::rules::policies::policy_in_force;
use crate::query::{Read, previews, state};

/// What has changed so that the earlier decision no longer stands.
struct Changes {
    rules: bool,
    values: bool,
}

/// Whether the decision of an intent still stands for a claim, or for a vote if nobody claims it.
pub(crate) fn run(
    mut review: Review<'_, impl Read>,
    facts: Option<&Facts>,
    claimant: Option<Claimant>,
) -> Result<Verdict, Fault> {
    if let Some(by) = claimant
        && let Some(turn) = review.plan_lookups(facts, by)?
    {
        return Ok(Verdict::Instead(turn));
    }
    review.reads_again |= may_be_stale(&review, facts, claimant);
    let Context { ledger, namespace, .. } = *review.context;
    let (head, earlier) = (review.head, &review.content.decision);
    let (policy, must_judge) = (policy_in_force(ledger, namespace)?, review.must_judge()?);
    if review.has_same_versions(&policy) && !must_judge {
        return Ok(Verdict::released_unless(review.refusal()));
    }
    let Some(facts) = policy.current(ledger, namespace, facts)? else {
        let needed = Reply::FactsNeeded { version: policy.version };
        return Ok(Verdict::Instead(Transition::reply(needed)));
    };
    if let Some(id) = head.step_of() {
        return undo::before_claim(review.context, id, head, facts).map(Verdict::released_unless);
    }
    if let Some(waiting) = approved::wait(review.context, head, facts)? {
        return Ok(Verdict::Instead(waiting));
    }
    let rebooking = Rebooking::if_needed(&review, &policy.set, facts)?;
    let is_unchanged = facts.rules_digest == earlier.rules_digest
        && !review.has_unseen_destination()
        && rebooking.is_none();
    if is_unchanged && !must_judge {
        return Ok(Verdict::released_unless(review.refusal()));
    }

    let occasion = if claimant.is_some() { Occasion::Claim(head) } else { Occasion::Vote(head) };
    let mut judged = judge(review.context, &policy, facts, occasion)?;
    // The comparison counts the approvers of the budgets and order rules that people were shown.
    // A new decision has only those of the rules that still object.
    let of_policy = judged.approvals.clone();
    if let Some((grounds, shown)) = judged.grounds.as_ref().zip(earlier.grounds.as_ref()) {
        grounds.add_approvers(&policy.set, &shown.objections, &mut judged.approvals);
    }
    let changes = changes(&review, &policy.set, &judged, facts, rebooking.as_ref())?;
    judged.approvals = of_policy;
    if !changes.rules
        && !changes.values
        && meets_unseen_limit(&review, &policy.set, &judged, facts)?
    {
        // Its objection stays out of the decision, because the intent may fit later.
        review.explain_hold(&mut judged);
        return review.hold_again(judged, facts).map(Verdict::Instead);
    }
    let fits = rebooking.as_ref().is_none_or(|rebooking| rebooking.fits);
    if review.has_other_meanings(facts, || review.comparison().has_other_bookings(&judged)) {
        judged.reasons.push(previews::reason("rules_changed", MEANINGS_CHANGED.into()));
    } else if fits && !changes.rules && !changes.values && !review.has_unseen_destination() {
        return Ok(match review.refusal() {
            Some(refusal) => Verdict::Instead(refusal),
            None => Verdict::Released(Vec::from_iter(rebooking.map(|one| one.event(head.id)))),
        });
    }

    if changes.values && review.comparison().has_other_answers(facts) {
        judged.reasons.push(previews::reason("lookups_changed", VALUES_CHANGED.into()));
    }
    let own = || Pending::releasing(head, earlier.grounds.as_deref());
    let pending = rebooking.map_or_else(own, |rebooking| rebooking.pending);
    judged.add_objections(review.context, &policy.set, &pending)?;
    review.explain_hold(&mut judged);
    review.hold_again(judged, facts).map(Verdict::Instead)
}

/// Whether a new limit refuses a held intent because of look-ups that the intent does not keep.
/// Without a new decision, nobody could tell what it waits for.
fn meets_unseen_limit(
    review: &Review<'_, impl Read>,
    set: &PolicySet,
    judged: &Judged,
    facts: &Facts,
) -> Result<bool, Fault> {
    let comparison = review.comparison();
    Ok(review.head.phase == Phase::Held
        && facts.rules_digest != comparison.earlier.rules_digest
        && comparison.has_other_answers(facts)
        && state::has_feature(review.context.ledger, Feature::Announcements)?
        && comparison.is_over_limit(set, judged)?)
}

/// Whether a rule reads `before` or `write_time`, and so may say something else by now.
fn may_be_stale(
    review: &Review<'_, impl Read>,
    facts: Option<&Facts>,
    by: Option<Claimant>,
) -> bool {
    let is_volatile =
        review.content.decision.is_volatile() || facts.is_some_and(Facts::is_volatile);
    is_volatile
        && match by {
            None => review.refusal().is_none(),
            // A claim that came with the submit shares its judgement.
            Some(Claimant::Caller) => review.context.stamp.time > review.head.submitted_at,
            Some(Claimant::Executor) => true,
        }
}

fn changes(
    review: &Review<'_, impl Read>,
    set: &PolicySet,
    judged: &Judged,
    facts: &Facts,
    rebooking: Option<&Rebooking>,
) -> Result<Changes, Fault> {
    let comparison = review.comparison();
    let has_other_rules = facts.rules_digest != comparison.earlier.rules_digest;
    if review.refusal().is_some() {
        // Nobody could approve the earlier decision, so a new policy or answer replaces it.
        let has_failed = |grounds: Option<&Grounds>| grounds.is_some_and(|it| it.has_failed_lookup);
        // The reasons must no longer blame a look-up that has answered.
        let has_recovered = has_failed(comparison.earlier.grounds.as_deref())
            && !has_failed(judged.grounds.as_deref())
            && state::has_feature(review.context.ledger, Feature::LookupWaits)?;
        // Another round would only repeat the block.
        let stays_blocked = [judged.outcome, comparison.earlier.outcome] == [Outcome::Block; 2]
            && !comparison.has_other_answers(facts)
            && state::has_feature(review.context.ledger, Feature::Announcements)?;
        let values = review.reads_again
            && !has_other_rules
            && !stays_blocked
            && (has_recovered || !comparison.is_unchecked(set, judged)?);
        return Ok(Changes { rules: has_other_rules, values });
    }
    let has_account_objection = if review.head.phase == Phase::Held {
        // If people must be asked again anyway, they see the new rules and their look-ups.
        has_other_rules && comparison.has_unseen_hold(set, judged)?
    } else {
        comparison.breaks_order(judged.grounds.as_deref())?
    };
    let rules = has_account_objection
        || comparison.is_stricter(judged, has_other_rules)
        || (has_other_rules && judged.reasons.iter().any(|one| comparison.is_unseen(one)));
    let checked = rebooking.map(|one| one.changed.clone()).unwrap_or_default();
    let values = review.reads_again
        && (comparison.has_new_objection(set, judged, &checked)?
            || comparison.has_other_bound_values(judged)
            || (rules && judged.approvals.asked != review.head.approval.rule.asked)
            || comparison.has_unknown_approvers(judged)
            || comparison.leaves_standing_bounds(facts)?);
    Ok(Changes { rules, values })
}
