//! An intent that is judged again: the steps that all feature levels share.
//!
//! Invariant: logs of the releases replay through this code, so it keeps its behaviour.

use alloc::boxed::Box;
use alloc::rc::Rc;

use policy::Facts;
use types::{Digest, Outcome, Phase};

use crate::decide::cluster::unknown_time;
use crate::decide::intents::exclusions::replace_rule;
use crate::decide::intents::judge::Judged;
use crate::decide::release::changes::Comparison;
use crate::decide::release::context::Context;
use crate::decide::retries::begin::NewDecision;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::intents::{Content, Decision, Head};
use crate::forms::previews::{PreviewEvent, RowsWanted};
use crate::forms::rules::{Grounds, RuleCause, RuleRefusal, RulesEvent};
use crate::forms::{Event, Fault, Refusal, Reply};
use crate::query::execution::holdups;
use crate::query::rules::policies::{PolicyInForce, policy_in_force};
use crate::query::{Read, outward, previews, state};

/// An intent that runs within this time of its submit does not repeat its look-ups.
const LOOKUPS_FRESH_MS: u64 = 5_000;

/// An intent that has had this many decisions is left to reviewers. Otherwise a target that fails
/// at every claim and answers every retry would fill the audit log.
const RETRIED_DECISIONS_MAX: u32 = 20;

const DESTINATION_CHANGED: &str =
    "The destination's document changed since this was held: look again";

pub(crate) const VALUES_CHANGED: &str = "Looked-up values have changed since this was last judged";

pub(crate) const MEANINGS_CHANGED: &str =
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
pub(crate) struct Review<'r, R> {
    pub(crate) context: &'r Context<'r, R>,
    pub(crate) head: &'r Head,
    pub(crate) content: Rc<Content>,
    /// Whether its look-ups are read again.
    pub(crate) reads_again: bool,
    /// The destination that serves it now.
    destination: Option<Digest>,
    /// Whether the destination has changed, so that nobody has seen its rows.
    has_new_rows: bool,
}

impl<'r, R: Read> Review<'r, R> {
    pub(crate) fn new(context: &'r Context<'r, R>, head: &'r Head) -> Result<Self, Fault> {
        let Context { ledger, namespace, .. } = *context;
        let content = state::shared_content(ledger, namespace, head)?;
        let serving = outward::serving(ledger, namespace, &content.proposal.destination)?;
        let destination = serving.as_ref().map(|serving| serving.digest);
        Ok(Self {
            context,
            head,
            reads_again: false,
            destination,
            has_new_rows: destination != content.decision.destination
                && serving.is_some_and(|serving| serving.reads_rows()),
            content,
        })
    }

    /// Decides whether a claim reads the look-ups again. Returns the transition that takes the
    /// place of the claim if the intent must first take the turn of its ordering key.
    pub(crate) fn plan_lookups(
        &mut self,
        facts: Option<&Facts>,
        by: Claimant,
    ) -> Result<Option<Transition>, Fault> {
        let (context, head) = (self.context, self.head);
        let has_new_answers = facts.is_some_and(|facts| !facts.answers().is_empty());
        if self.content.decision.lookups().is_none() && !has_new_answers {
            return Ok(None);
        }
        let order_key = head.order_key.filter(|_| by == Claimant::Executor);
        if let Some(key) = &order_key
            && holdups::running(context.ledger, context.namespace, key)? != Some(head.id)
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
        let is_reviewed = head.is_approved() || head.step_of().is_some();
        self.reads_again = is_reviewed || is_old || order_key.is_some() || has_new_answers;
        Ok(None)
    }

    pub(crate) fn comparison(&self) -> Comparison<'_, R> {
        Comparison { context: self.context, head: self.head, earlier: &self.content.decision }
    }

    /// Whether the stored decision may be outdated even under the same policy.
    pub(crate) fn must_judge(&self) -> Result<bool, Fault> {
        let grounds = self.content.decision.grounds.as_deref();
        Ok(self.reads_again
            || grounds.is_some_and(Grounds::lacks_accounts)
            || (self.head.phase != Phase::Held && self.comparison().breaks_order(grounds)?))
    }

    pub(crate) fn has_same_versions(&self, policy: &PolicyInForce) -> bool {
        let earlier = &self.content.decision;
        policy.version == earlier.policy_version && self.destination == earlier.destination
    }

    /// Whether a declaration has changed what people saw, or what was booked.
    pub(crate) fn has_other_meanings(
        &self,
        facts: &Facts,
        has_other_bookings: impl FnOnce() -> bool,
    ) -> bool {
        facts.rules_digest != self.content.decision.rules_digest
            && facts.has_other_meanings
            && (self.involves_people() || has_other_bookings())
    }

    fn involves_people(&self) -> bool {
        self.head.phase == Phase::Held || self.head.is_decided_by_people()
    }

    /// Whether people approved, or are about to, under another document of the destination.
    pub(crate) fn has_unseen_destination(&self) -> bool {
        self.has_new_rows
            || (self.involves_people() && self.destination != self.content.decision.destination)
    }

    /// The refusal of an intent that a rule blocks or may block. It can still be rejected.
    pub(crate) fn refusal(&self) -> Option<Transition> {
        let (intent, decision) = (self.head.id, &self.content.decision);
        let refusal = if decision.outcome == Outcome::Block {
            Refusal::PolicyBlocks { id: intent }
        } else {
            let place = decision.unchecked()?.place.clone();
            let is_rollback = self.content.proposal.undoes.is_some();
            let cause =
                if is_rollback { RuleCause::UncheckedRollback } else { RuleCause::Unchecked };
            Refusal::RuleBlocks(RuleRefusal { intent, place, cause })
        };
        Some(Transition::reply(Reply::Refused(refusal)))
    }

    pub(crate) fn explain_destination(&self, judged: &mut Judged) {
        if self.has_unseen_destination() {
            judged
                .reasons
                .push(previews::reason("destination_changed", DESTINATION_CHANGED.into()));
        }
    }

    /// Makes a judgement hold the intent, with a reason, and with the look-ups to compare with.
    pub(crate) fn explain_hold(&self, judged: &mut Judged) {
        let earlier = &self.content.decision;
        self.explain_destination(judged);
        if judged.reasons.iter().all(|reason| reason.outcome == Outcome::Allow) {
            judged.reasons.insert(0, previews::reason("rules_changed", RULES_CHANGED.into()));
        }
        if let Some(grounds) = &mut judged.grounds {
            grounds.previous_lookups =
                earlier.lookups().filter(|digest| Some(*digest) != grounds.lookups);
        }
        judged.outcome = judged.outcome.max(Outcome::Hold);
    }

    pub(crate) fn hold_again(
        &self,
        mut judged: Judged,
        facts: &Facts,
    ) -> Result<Transition, Fault> {
        let Context { ledger, namespace, .. } = *self.context;
        let (head, earlier) = (self.head, &self.content.decision);
        unknown_time::keep_reasons(ledger, earlier, &mut judged)?;
        // The new decision has the same rows in view.
        let mut decision =
            Decision { destination: self.destination, rows: earlier.rows, ..judged.decision(None) };
        let rule =
            replace_rule(ledger, namespace, head, earlier, &decision, judged.approvals, None)?;
        let has_other_lookups = decision.lookups() != earlier.lookups();
        let is_unreviewed = head.phase != Phase::Held && !head.is_approved();
        let retry = if is_unreviewed && head.approval.digests < RETRIED_DECISIONS_MAX {
            NewDecision { namespace, intent: head.id, decision: &mut decision, facts }
                .begin_retries(ledger)?
        } else {
            None
        };
        let mut done = verdict::ask_again(namespace, head, self.content.as_ref(), decision, rule);
        done.events.extend(verdict::evidence(head.id, Some(facts).filter(|_| has_other_lookups)));
        done.events.extend(retry.map(Event::from));
        if self.has_new_rows {
            let may_allow = head.phase != Phase::Held && !head.is_decided_by_people();
            let wanted = RowsWanted { may_allow, is_void: true };
            done.events.push(Event::Preview(PreviewEvent::RowsWanted {
                intent: head.id,
                wanted,
                by: None,
            }));
        }
        Ok(done)
    }
}
