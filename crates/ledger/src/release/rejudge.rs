//! Judging a stored intent again, before a vote or its first attempt.
//!
//! Invariant: this may hold an intent again or ask for more people, but it never allows one.

use alloc::boxed::Box;
use alloc::rc::Rc;

use policy::{Facts, PolicySet};
use types::{Digest, Outcome, Phase};

use crate::admin::{settings, unknown_time};
use crate::event::Event;
use crate::intents::exclusions::replace_rule;
use crate::intents::judge::{Judged, judge_again, policy_in_force};
use crate::intents::{preview, turn};
use crate::query::state;
use crate::read::{Fault, Read};
use crate::release::changes::{Comparison, has_other_groups};
use crate::release::context::{Context, Stored};
use crate::release::undo;
use crate::reply::{Refusal, Reply};
use crate::retries::begin::NewDecision;
use crate::rows::preview::RowsWanted;
use crate::rows::{Content, Decision, Head};
use crate::rules::events::RulesEvent;
use crate::rules::refusal::{RuleCause, RuleRefusal};
use crate::rules::verdict;
use crate::transition::Transition;

/// An intent that runs within this time of its submit does not repeat its look-ups.
const LOOKUPS_FRESH_MS: u64 = 5_000;

/// An intent that has had this many decisions is left to reviewers. Otherwise a target that fails
/// at every claim and answers every retry would fill the audit log.
const RETRIED_DECISIONS_MAX: u32 = 20;

const DESTINATION_CHANGED: &str =
    "The destination's document changed since this was held: look again";
const LOOKUPS_CHANGED: &str = "The look-ups were read again before the intent ran, and the \
                               approval does not cover what the rules say now";
const VALUES_CHANGED: &str = "Looked-up values have changed since this was last judged";
const MEANINGS_CHANGED: &str =
    "The policy now declares another meaning for this payload than when it was last judged";
const RULES_CHANGED: &str = "The rules have changed since this was last judged";

/// Who claims an intent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Claimant {
    /// An agent or a worker.
    Caller,
    /// The gate itself, which has waited for the turn of the intent's ordering key.
    Executor,
}

/// An intent that is looked at again.
struct Review<'r, R> {
    context: &'r Context<'r, R>,
    head: &'r Head,
    content: Rc<Content>,
    has_release_checks: bool,
    /// Whether its look-ups are read again.
    reads_again: bool,
    /// The destination that serves it now.
    destination: Option<Digest>,
    /// Whether the destination has changed, so that nobody has seen its rows.
    has_new_rows: bool,
}

/// The transition that takes the place of a vote; `None` if the vote may be counted.
pub(crate) fn before_vote(
    context: &Context<'_, impl Read>,
    intent: Stored<'_>,
) -> Result<Option<Transition>, Fault> {
    if intent.head.is_undo() {
        return undo::before_vote(context, intent.head);
    }
    let mut review = Review::new(context, intent.head)?;
    review.reads_again = review.content.decision.retries_lookups();
    review.run(intent.facts)
}

/// The transition that takes the place of a claim; `None` if the intent may run.
pub(super) fn before_claim(
    context: &Context<'_, impl Read>,
    Stored { head, facts }: Stored<'_>,
    by: Claimant,
) -> Result<Option<Transition>, Fault> {
    let is_gates_step = head.step_of().is_some() && head.runs_by.is_some();
    if head.is_undo() || (is_gates_step && by == Claimant::Caller) {
        let refusal = Refusal::NotAllowed { id: head.id, phase: head.phase };
        return Ok(Some(Transition::reply(Reply::Refused(refusal))));
    }
    if let Some(id) = head.step_of()
        && state::expect_head(context.ledger, context.namespace, id)?.phase != Phase::Allowed
    {
        return Ok(Some(undo::withdraw(head.id, context.stamp.time)));
    }
    let mut review = Review::new(context, head)?;
    let has_new_answers = facts.is_some_and(|facts| !facts.answers().is_empty());
    if review.content.decision.lookups().is_none() && !has_new_answers {
        return review.run(facts);
    }
    review.reads_again = head.is_approved() || head.step_of().is_some();
    if !review.has_release_checks {
        return review.run(facts);
    }
    let order_key = head.order_key.filter(|_| by == Claimant::Executor);
    if let Some(key) = &order_key
        && turn::running(context.ledger, context.namespace, key)? != Some(head.id)
    {
        // Answers from before its turn may lack the effect of another write with its key.
        let version = policy_in_force(context.ledger, context.namespace)?.version;
        let events = alloc::vec![Event::Rules(Box::new(RulesEvent::TurnTaken(head.id)))];
        return Ok(Some(Transition {
            events,
            ..Transition::reply(Reply::FactsNeeded { version })
        }));
    }
    let is_old = context.stamp.time.since_ms(head.submitted_at) > LOOKUPS_FRESH_MS;
    review.reads_again |= is_old || order_key.is_some() || has_new_answers;
    review.run(facts)
}

impl<'r, R: Read> Review<'r, R> {
    fn new(context: &'r Context<'r, R>, head: &'r Head) -> Result<Self, Fault> {
        let Context { ledger, namespace, .. } = *context;
        let content = state::shared_content(ledger, namespace, head)?;
        let serving = settings::serving(ledger, namespace, &content.proposal.destination)?;
        let destination = serving.as_ref().map(|serving| serving.digest);
        Ok(Self {
            context,
            head,
            has_release_checks: state::has_release_checks(context.ledger)?,
            reads_again: false,
            destination,
            has_new_rows: destination != content.decision.destination
                && serving.is_some_and(|serving| serving.reads_rows()),
            content,
        })
    }

    fn run(&self, facts: Option<&Facts>) -> Result<Option<Transition>, Fault> {
        let Context { ledger, namespace, stamp } = *self.context;
        let (head, earlier) = (self.head, &self.content.decision);
        let comparison = Comparison { context: self.context, head, earlier };
        let checks_order = self.has_release_checks && head.phase != Phase::Held;
        let lacks_accounts = earlier.grounds.as_ref().is_some_and(|old| old.lacks_accounts());
        let must_judge = self.reads_again
            || (self.has_release_checks && lacks_accounts)
            || (checks_order && comparison.breaks_order(earlier.grounds.as_deref())?);
        let policy = policy_in_force(ledger, namespace)?;
        let has_same_versions =
            policy.version == earlier.policy_version && self.destination == earlier.destination;
        if has_same_versions && !must_judge {
            return Ok(self.refusal());
        }
        let made_for = (policy.version, settings::destinations_version(ledger, namespace)?);
        let Some(facts) = facts.filter(|f| (f.policy_version, f.destinations_version) == made_for)
        else {
            return Ok(Some(Transition::reply(Reply::FactsNeeded { version: policy.version })));
        };
        if let Some(id) = head.step_of() {
            return undo::before_claim(self.context, id, head, facts);
        }
        let has_other_rules = facts.rules_digest != earlier.rules_digest;
        if !has_other_rules && !self.has_unseen_destination() && !must_judge {
            return Ok(self.refusal());
        }
        let mut judged = judge_again(ledger, head.agent, stamp.time, &policy, facts)?;
        let mut has_other_values =
            self.reads_again && comparison.has_new_objection(&policy.set, &judged)?;
        let is_void = if !self.has_release_checks {
            judged.outcome > earlier.outcome || comparison.asks_for_more(&judged)
        } else if self.refusal().is_some() {
            // Nobody could approve the earlier decision, so a new policy or answer replaces it.
            let is_unchecked = comparison.is_unchecked(&policy.set, &judged)?;
            has_other_values = self.reads_again && !is_unchecked && !has_other_rules;
            has_other_rules
        } else {
            has_other_values |= self.reads_again
                && (comparison.has_other_bound_values(&judged)
                    || comparison.leaves_standing_bounds(facts)?);
            // If people must be asked again anyway, they see the new rules and their look-ups.
            let is_outdated = head.phase == Phase::Held && has_other_rules;
            comparison.is_stricter(&judged, has_other_rules)
                || (is_outdated && comparison.has_unseen_hold(&policy.set, &judged)?)
                || (checks_order && comparison.breaks_order(judged.grounds.as_deref())?)
        };
        let has_other_meanings = has_other_rules
            && facts.has_other_meanings
            && (self.involves_people() || comparison.has_other_bookings(&judged));
        if has_other_meanings {
            judged.reasons.push(preview::reason("rules_changed", MEANINGS_CHANGED.into()));
        } else if !is_void && !has_other_values && !self.has_unseen_destination() {
            return Ok(self.refusal().filter(|_| self.has_release_checks));
        }
        if has_other_values {
            let message = if self.has_release_checks { VALUES_CHANGED } else { LOOKUPS_CHANGED };
            judged.reasons.push(preview::reason("lookups_changed", message.into()));
        }
        let decision = self.new_decision(&policy.set, &mut judged, facts)?;
        self.hold_again(decision, judged, facts).map(Some)
    }

    fn involves_people(&self) -> bool {
        self.head.phase == Phase::Held || self.head.is_decided_by_people()
    }

    /// Whether people approved, or are about to, under another document of the destination.
    fn has_unseen_destination(&self) -> bool {
        self.has_new_rows
            || (self.involves_people() && self.destination != self.content.decision.destination)
    }

    /// The refusal of an intent that a rule blocks or may block. It can still be rejected.
    fn refusal(&self) -> Option<Transition> {
        let (intent, decision) = (self.head.id, &self.content.decision);
        let refusal = if decision.outcome == Outcome::Block {
            Refusal::PolicyBlocks { id: intent }
        } else {
            let place = decision.unchecked()?.place.clone();
            let is_rollback = self.has_release_checks && self.content.proposal.undoes.is_some();
            let cause =
                if is_rollback { RuleCause::UncheckedRollback } else { RuleCause::Unchecked };
            Refusal::RuleBlocks(RuleRefusal { intent, place, cause })
        };
        Some(Transition::reply(Reply::Refused(refusal)))
    }

    /// The decision that replaces the earlier one. It has the same rows in view.
    fn new_decision(
        &self,
        set: &PolicySet,
        judged: &mut Judged,
        facts: &Facts,
    ) -> Result<Decision, Fault> {
        let Context { ledger, namespace, stamp } = *self.context;
        let (head, earlier) = (self.head, &self.content.decision);
        verdict::check_again(ledger, (namespace, stamp), (head, earlier), (set, judged))?;
        if self.has_unseen_destination() {
            judged.reasons.push(preview::reason("destination_changed", DESTINATION_CHANGED.into()));
        }
        if self.has_release_checks {
            if judged.reasons.iter().all(|reason| reason.outcome == Outcome::Allow) {
                judged.reasons.insert(0, preview::reason("rules_changed", RULES_CHANGED.into()));
            }
            if let Some(grounds) = &mut judged.grounds {
                grounds.previous_lookups =
                    earlier.lookups().filter(|digest| Some(*digest) != grounds.lookups);
            }
        }
        unknown_time::keep_warning(earlier, judged);
        let is_held = self.has_release_checks
            || self.has_unseen_destination()
            || self.reads_again
            || has_other_groups(judged, head);
        Ok(Decision {
            outcome: if is_held { judged.outcome.max(Outcome::Hold) } else { judged.outcome },
            reasons: core::mem::take(&mut judged.reasons),
            policy_version: judged.policy_version,
            policy_digest: judged.policy_digest,
            rules_digest: facts.rules_digest,
            at: stamp.time,
            destination: self.destination,
            rows: earlier.rows,
            rate_limit_ends_at: None,
            grounds: judged.grounds.take(),
        })
    }

    fn hold_again(
        &self,
        mut decision: Decision,
        judged: Judged,
        facts: &Facts,
    ) -> Result<Transition, Fault> {
        let Context { ledger, namespace, .. } = *self.context;
        let (head, earlier) = (self.head, &self.content.decision);
        let rule =
            replace_rule(ledger, (namespace, head), (earlier, &decision), judged.approvals, None)?;
        let has_other_lookups = decision.lookups() != earlier.lookups();
        let is_unreviewed = head.phase != Phase::Held && !head.is_approved();
        let retry = if is_unreviewed && head.approval.digests < RETRIED_DECISIONS_MAX {
            NewDecision { namespace, intent: head.id, decision: &mut decision, facts }
                .begin_retries(ledger)?
        } else {
            None
        };
        let mut done = verdict::ask_again(namespace, (head, self.content.as_ref()), decision, rule);
        done.events.extend(verdict::evidence(head.id, Some(facts).filter(|_| has_other_lookups)));
        done.events.extend(retry.map(Event::from));
        if self.has_new_rows {
            let may_allow = head.phase != Phase::Held && !head.is_decided_by_people();
            let wanted = RowsWanted { may_allow, is_void: true };
            done.events.push(Event::RowsWanted { intent: head.id, wanted, by: None });
        }
        Ok(done)
    }
}
