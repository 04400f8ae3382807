//! Judging a stored intent again: before a vote or a claim if its rules or its destination have
//! changed, and before it runs if people approved it with look-ups in view.
//!
//! Invariant: this may hold an intent again or ask for more people, but it never allows one.

use policy::{ApprovalRule, Facts};
use types::{NamespaceId, Outcome, Phase, Stamp};

use crate::admin::settings;
use crate::event::Event;
use crate::identities::Vote;
use crate::intents::exclusions::replace_rule;
use crate::intents::judge::{Judged, judge_again, policy_in_force};
use crate::intents::preview;
use crate::query::state;
use crate::read::Read;
use crate::reply::{Refusal, Reply};
use crate::rows::preview::RowsWanted;
use crate::rows::{Decision, Head};
use crate::rules::verdict;
use crate::transition::{Stop, Transition};

const DESTINATION_CHANGED: &str =
    "The destination's document changed since this was held: look again";
const LOOKUPS_CHANGED: &str = "The look-ups were read again before the intent ran, and the \
                               approval does not cover what the rules say now";

/// The transition that takes the place of a vote or a claim; `None` if that may proceed.
pub(crate) fn judged_by_changed_policy(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    head: &Head,
    facts: Option<&Facts>,
) -> Result<Option<Transition>, Stop> {
    let policy = policy_in_force(ledger, namespace)?;
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    let (standing, is_held) = (&content.decision, head.phase == Phase::Held);
    let serving = settings::serving(ledger, namespace, &content.proposal.destination)?;
    let destination = serving.as_ref().map(|destination| destination.digest);
    let moved = destination != standing.destination;
    let has_waited = !is_held && head.decided.as_ref().is_some_and(|decided| decided.by.is_some());
    let has_lookups =
        standing.lookups().is_some() || facts.is_some_and(|f| !f.answers().is_empty());
    let reads_again = has_waited && has_lookups;
    if policy.version == standing.policy_version && !moved && !reads_again {
        return Ok(blocked_by(head, standing));
    }
    let made_for = (policy.version, settings::destinations_version(ledger, namespace)?);
    let Some(facts) = facts.filter(|f| (f.policy_version, f.destinations_version) == made_for)
    else {
        return Ok(Some(Transition::reply(Reply::FactsNeeded { version: policy.version })));
    };
    // People approved, or are about to, under the earlier document. Where rows can be read now,
    // nobody has seen these.
    let reads_rows = moved && serving.is_some_and(|destination| destination.reads_rows());
    let asks_again = moved && (is_held || head.is_decided_by_people() || reads_rows);
    if facts.rules_digest == standing.rules_digest && !asks_again && !reads_again {
        return Ok(blocked_by(head, standing));
    }
    let mut judged = judge_again(head.agent, stamp.time, &policy, facts)?;
    let mut must_ask = asks_again || is_stricter(&judged, head, standing);
    if let Some(grounds) = judged.grounds.as_deref().filter(|_| reads_again)
        && let now = (policy.set.as_ref(), judged.reasons.as_slice(), grounds)
        && verdict::has_changed(ledger, (namespace, stamp), standing, now)?
    {
        must_ask = true;
        judged.reasons.push(preview::reason("lookups_changed", LOOKUPS_CHANGED.into()));
    }
    if !must_ask {
        return Ok(None);
    }
    verdict::check_again(ledger, (namespace, stamp), (head, standing), (&policy.set, &mut judged))?;
    if asks_again {
        judged.reasons.push(preview::reason("destination_changed", DESTINATION_CHANGED.into()));
    }
    if asks_again || reads_again || has_other_groups(&judged, head) {
        judged.outcome = judged.outcome.max(Outcome::Hold);
    }
    let rule = judged.approvals.clone();
    let decision = Decision { destination, ..decision(judged, stamp, facts, standing) };
    let rule = replace_rule(ledger, (namespace, head), (standing, &decision), rule, None)?;
    let has_other_lookups = decision.lookups() != standing.lookups();
    let mut done = verdict::ask_again(namespace, (head, &content), decision, rule);
    done.events.extend(verdict::evidence(head.id, Some(facts).filter(|_| has_other_lookups)));
    if reads_rows {
        let may_allow = !is_held && !head.is_decided_by_people();
        let wanted = RowsWanted { may_allow, is_void: true };
        done.events.push(Event::RowsWanted { intent: head.id, wanted, by: None });
    }
    Ok(Some(done))
}

/// The decision that replaces the standing one. It has the same rows in view.
fn decision(judged: Judged, stamp: Stamp, facts: &Facts, standing: &Decision) -> Decision {
    Decision {
        outcome: judged.outcome,
        reasons: judged.reasons,
        policy_version: judged.policy_version,
        policy_digest: judged.policy_digest,
        rules_digest: facts.rules_digest,
        at: stamp.time,
        destination: standing.destination,
        rows: standing.rows,
        rate_limit_ends_at: None,
        grounds: judged.grounds,
    }
}

/// A more severe outcome, more people, other groups, or new demands on the approvals.
fn is_stricter(judged: &Judged, head: &Head, standing: &Decision) -> bool {
    let (now, before): (&ApprovalRule, _) = (&judged.approvals, &head.approval.rule);
    judged.outcome > standing.outcome
        || now.count > before.count
        || (now.all_of != before.all_of && !now.all_of.is_empty())
        || has_other_groups(judged, head)
        || (now.excludes_revisers && !before.excludes_revisers && head.revised.is_some())
        || (now.requires_digest && !before.requires_digest && may_lack_digest(head))
}

/// Whether an approval without the digest has been given, or could still be given.
fn may_lack_digest(head: &Head) -> bool {
    let is_named = |vote: &Vote| vote.origin.is_some_and(|origin| origin.named_digest);
    head.phase == Phase::Held || !head.approval.votes.iter().all(is_named)
}

/// A group that no rule names any more may be gone, and nobody could approve.
fn has_other_groups(judged: &Judged, head: &Head) -> bool {
    head.phase == Phase::Held && judged.approvals.all_of != head.approval.rule.all_of
}

/// A held intent that the policy in force blocks can be rejected, not approved.
fn blocked_by(head: &Head, standing: &Decision) -> Option<Transition> {
    (standing.outcome == Outcome::Block)
        .then(|| Transition::reply(Reply::Refused(Refusal::PolicyBlocks { id: head.id })))
}
