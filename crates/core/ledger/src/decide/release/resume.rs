//! Whether a write that has started may be attempted again.
//!
//! It keeps its approvals and its bookings, and is never held again. Invariant: a `rest`
//! destination gets no further record of an intent that a new rule blocks or may block.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use types::{Connector, Destination, Feature, LookupResult, Outcome, Phase};

use crate::decide::execution::claim::not_run;
use crate::decide::execution::paused;
use crate::decide::intents::judge::by_policy;
use crate::decide::judgement::{Occasion, judge};
use crate::decide::release::context::{Context, Stored};
use crate::decide::release::{Verdict, undo};
use crate::decide::transition::Transition;
use crate::forms::intents::{Decided, Head};
use crate::forms::{Fault, Refusal, Reply};
use crate::query::rules::policies::policy_in_force;
use crate::query::{Read, paused_order, state};

/// Decides on the next attempt at an intent in doubt.
pub(super) fn decide(
    context: &Context<'_, impl Read>,
    Stored { head, facts }: Stored<'_>,
    destination: &Destination,
) -> Result<Verdict, Fault> {
    let Context { ledger, namespace, .. } = *context;
    let resumes = Verdict::Released(Vec::new());
    // Other destinations only repeat a request that was sent, which finds out what it did.
    let has_unsent_records = matches!(destination.connector, Connector::Rest(_));
    if !has_unsent_records || !state::has_feature(ledger, Feature::PausedWrites)? {
        return Ok(resumes);
    }
    if let Some(id) = head.step_of()
        && state::expect_head(ledger, namespace, id)?.phase != Phase::Allowed
    {
        return stop(context, head, undo::STOPPED.into());
    }
    let content = state::shared_content(ledger, namespace, head)?;
    let policy = policy_in_force(ledger, namespace)?;
    if policy.version == content.decision.policy_version {
        return Ok(resumes);
    }
    let Some(facts) = policy.current(ledger, namespace, facts)? else {
        let needed = Reply::FactsNeeded { version: policy.version };
        return Ok(Verdict::Instead(Transition::reply(needed)));
    };
    if facts.rules_digest == content.decision.rules_digest {
        return Ok(resumes);
    }
    let facts = undo::without_budgets(&policy.set, facts.clone());
    let judged = judge(context, &policy, &facts, Occasion::Claim(head))?;
    let Some(message) = undo::blocking_message(&judged.reasons) else { return Ok(resumes) };
    let has_failed_lookup =
        facts.answers().iter().any(|answer| matches!(answer.result, LookupResult::Failed(_)));
    if judged.outcome != Outcome::Block && has_failed_lookup {
        // The fault may pass, and must not fail the write.
        return Ok(Verdict::Withheld);
    }
    stop(context, head, format!("A new rule blocks the remaining records: {message}"))
}

/// Ends a write that is paused. If it is unknown what the write has sent, a person must find out.
fn stop(context: &Context<'_, impl Read>, head: &Head, reason: String) -> Result<Verdict, Fault> {
    let Some(order) = paused_order(context.ledger, context.namespace, head)? else {
        return Ok(Verdict::Instead(not_run(head)));
    };
    let decided = Decided { reason: Some(reason), ..by_policy(context.stamp.time) };
    let reply = Reply::Refused(Refusal::NotAllowed { id: head.id, phase: Phase::Failed });
    Ok(Verdict::Instead(Transition { reply, ..paused::stop(order, decided) }))
}
