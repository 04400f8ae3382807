//! Rules on trial: they judge real intents with counters of their own, and decide nothing.
//!
//! `shadow` tries gates as intents arrive, and `counters` serves backtests of past intents. Both
//! use the code that books, settles and expires the real counters. `rehearsal` tries policies on
//! the intents that are still open.
//! Invariant: an intent counts as it really went on, unless the rules on trial would have refused
//! it. So an intent that they would only have held counts as if people had approved it.
//!
//! Gates in shadow mode: they judge each submit, and what they say is only recorded.
//!
//! Their counters are in the same tables as the enforced ones, under digests of their own.
//! Invariant: nothing here changes a decision, a reply or a counter that an enforced rule reads.

use alloc::boxed::Box;
use alloc::string::ToString;
use alloc::vec::Vec;

use policy::Facts;
use types::{Outcome, Reason, RuleSource};

use crate::decide::intents::judge::Judged;
use crate::decide::judgement::history::History;
use crate::decide::judgement::{Occasion, judge};
use crate::decide::release::context::Context;
use crate::decide::sameness::submission::Submission;
use crate::forms::rules::RulesEvent;
use crate::forms::trial::{ShadowJudged, Share, TrialVerdict};
use crate::forms::{Event, Fault, Refusal};
use crate::query::rules::policies::PolicyInForce;
use crate::query::{Read, previews};

impl TrialVerdict {
    /// A request that the ledger would refuse without storing it counts as blocked.
    pub(crate) fn new(judged: Judged, facts: &Facts, is_rollback: bool) -> Self {
        let Judged { mut reasons, windows, approvals, grounds, counted_in, .. } = judged;
        reasons.retain(|reason| reason.outcome > Outcome::Allow);
        let refusal = match &facts.profile_fault {
            _ if facts.peer_uncovered => Some(("no_policy", Refusal::NothingCovers)),
            Some(fault) => Some(("require_profile", Refusal::Profile(fault.clone()))),
            None => None,
        };
        if let Some((rule, refusal)) = refusal {
            let reason = previews::reason(rule, refusal.to_string());
            // The rule that causes the refusal may have a reason too, which knows its place.
            let own = reasons.iter().position(|reason| reason.rule == rule);
            let reason = own.map_or(reason, |at| reasons.remove(at));
            reasons.insert(0, Reason { outcome: Outcome::Block, ..reason });
        }
        let windows = windows.iter().map(|window| (window.fingerprint, window.window_ms));
        let share = Share {
            grounds: grounds.filter(|grounds| grounds.touches_accounts()),
            windows: windows.filter(|_| !is_rollback).collect(),
            booked_at: None,
            is_rollback,
        };
        Self {
            outcome: reasons.first().map_or(Outcome::Allow, |reason| reason.outcome),
            reasons,
            approvals: approvals.count.max(1),
            share,
            counted_in: if is_rollback { Vec::new() } else { counted_in },
        }
    }
}

/// Judges a submit that is about to be stored by the gates in shadow mode.
pub(crate) fn judged(
    context: &Context<'_, impl Read>,
    Submission { command, agent, .. }: &Submission<'_>,
    policy: &PolicyInForce,
) -> Result<Option<Event>, Fault> {
    let facts = command.shadow.as_deref();
    let Some(facts) = facts.filter(|facts| facts.policy_version == policy.version) else {
        return Ok(None);
    };
    let is_rollback = command.proposal.undoes.is_some();
    let (agent, history) = (agent.id, History::for_submit(&command.proposal));
    let mut judged = judge(context, policy, facts, Occasion::Trial { agent, history })?;
    // The built-in rules belong to the real decision.
    judged.reasons.retain(|reason| reason.source != RuleSource::System);
    let judged = ShadowJudged {
        intent: command.intent,
        verdict: TrialVerdict::new(judged, facts, is_rollback),
        answers: (!facts.findings.is_empty()).then(|| facts.answers().to_vec()),
    };
    Ok(Some(Event::Rules(Box::new(RulesEvent::ShadowJudged(judged)))))
}
