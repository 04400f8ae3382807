//! Which held intents have their look-ups retried, and what that means for reviewers.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use policy::budgets::shown_time;
use policy::facts::{Applies, ScopeFacts};
use policy::judge::BLOCK_UNCHECKED;
use policy::rules::RateLimits;
use policy::{Facts, Finding, PolicySet};
use types::{Feature, IntentId, LogTime, NamespaceId, Outcome, Reason, RuleSource};

use crate::forms::intents::{Decision, Head};
use crate::forms::retries::{LookupRetry, RETRYING, RetryEvent, UnavailableLookup};
use crate::forms::{Fault, Refusal, Stop};
use crate::query::retries::{
    UNTIL_EXPIRY_MS, failed_requests, is_retry_over, lookup_retry, retry_span_ms,
};
use crate::query::rules::policies::policy_set;
use crate::query::{Read, previews, state};

/// The gate's own reasons that come with a failed look-up. Any other one needs a reviewer.
const REASONS_OF_A_FAILURE: [&str; 3] = [BLOCK_UNCHECKED, "lookups_changed", "preview_pending"];

/// A new decision about an intent on which no reviewer has acted.
pub(crate) struct NewDecision<'d> {
    pub(crate) namespace: NamespaceId,
    pub(crate) intent: IntentId,
    pub(crate) decision: &'d mut Decision,
    pub(crate) facts: &'d Facts,
}

impl NewDecision<'_> {
    /// Begins the retries if the decision calls for them, and adds their reason to it.
    pub(crate) fn begin_retries(self, ledger: &impl Read) -> Result<Option<RetryEvent>, Fault> {
        self.retry_until(ledger, None)
    }

    /// Carries running retries over to the decision that was made with a preview, or ends them.
    pub(crate) fn continue_retries(
        self,
        ledger: &impl Read,
        head: &Head,
    ) -> Result<Option<RetryEvent>, Fault> {
        let Some(retry) = lookup_retry(ledger, head)? else { return Ok(None) };
        Ok(self.retry_until(ledger, Some(&retry))?.or(Some(RetryEvent::Ended(head.id))))
    }

    fn retry_until(
        self,
        ledger: &impl Read,
        running: Option<&LookupRetry>,
    ) -> Result<Option<RetryEvent>, Fault> {
        let Self { namespace, intent, decision, facts } = self;
        let Some(first) = failed_requests(facts).next() else { return Ok(None) };
        let set = policy_set(ledger, namespace)?;
        let retried = running.map(|retry| retry.lookups.as_slice()).unwrap_or_default();
        let Some(span_ms) = retry_span_ms(ledger, &set, facts, retried)? else { return Ok(None) };
        // A temporary namespace has no destinations, so its look-ups never answer.
        let is_temporary =
            state::namespace(ledger, namespace)?.is_some_and(|row| row.expires_at.is_some());
        if is_temporary
            || decision.outcome != Outcome::Hold
            || holding(decision).any(needs_reviewer)
        {
            return Ok(None);
        }
        let may_allow = holding(decision).all(|reason| {
            reason.source == RuleSource::System
                || facts.findings.iter().any(|scope| is_unevaluated(&set, scope, reason))
        });
        let mut lookups: Vec<String> = failed_requests(facts).map(|one| one.name.clone()).collect();
        lookups.dedup();
        let until = running.map_or(decision.at.plus_ms(span_ms), |retry| retry.until);
        let destination = first.destination.clone();
        let retry = LookupRetry {
            namespace,
            intent,
            lookups,
            destination,
            until,
            may_allow,
            is_approved: false,
        };
        let is_of_rule =
            |one: &&Reason| one.outcome > Outcome::Allow && one.source != RuleSource::System;
        let position = decision.reasons.iter().take_while(is_of_rule).count();
        decision.reasons.insert(position, explain(&retry));
        Ok(Some(RetryEvent::Began(retry)))
    }
}

/// Nobody approves an intent that the gate is going to judge again.
///
/// # Errors
/// Refused while its look-ups are retried.
pub(crate) fn check_not_retried(ledger: &impl Read, head: &Head, now: LogTime) -> Result<(), Stop> {
    if state::has_feature(ledger, Feature::SafeDefaults)?
        && let Some(retry) = lookup_retry(ledger, head)?
        && !is_retry_over(ledger, &retry, head, now)?
    {
        let lookup = retry.lookups.join("`, `");
        let unavailable = UnavailableLookup { intent: head.id, lookup, is_held: true };
        return Err(Refusal::LookupUnavailable(unavailable).into());
    }
    Ok(())
}

fn holding(decision: &Decision) -> impl Iterator<Item = &Reason> {
    decision.reasons.iter().filter(|reason| reason.outcome > Outcome::Allow)
}

fn needs_reviewer(reason: &Reason) -> bool {
    match reason.source {
        RuleSource::System => !REASONS_OF_A_FAILURE.contains(&reason.rule.as_str()),
        // An exceeded rate limit only holds while its gate's `when` is unknown. A later judgement
        // does not see it, and would let the intent pass.
        _ => reason.rule == RateLimits::KEY,
    }
}

/// Whether the reason comes from a rule of this scope that could not be evaluated or may not apply.
fn is_unevaluated(set: &PolicySet, scope: &ScopeFacts, reason: &Reason) -> bool {
    if set.source(scope.scope).as_ref() != Some(&reason.source) {
        return false;
    }
    let rules = set.list(scope.scope).and_then(|list| list.in_force(scope.environment));
    matches!(scope.applies, Some(Applies::Unknown(_)))
        || rules.unwrap_or_default().iter().zip(&scope.findings).any(|(rule, finding)| {
            matches!(finding, Finding::Failed(_) | Finding::Charges(_, Some(_)))
                && rule.line == reason.place.line
                && rule.kind.key() == reason.rule
        })
}

fn explain(retry: &LookupRetry) -> Reason {
    let names = retry.lookups.join("`, `");
    let until = match retry.until {
        LogTime(UNTIL_EXPIRY_MS) => String::from("the intent expires"),
        time => shown_time(time),
    };
    let message = format!(
        "Unless a reviewer acts first, the gate judges this again once it can look up `{names}`. \
         It retries until {until}"
    );
    previews::reason(RETRYING, message)
}
