//! `rate_limits: {per_agent_per_hour, per_agent_per_day}`: how many intents an agent may submit.
//!
//! A sliding window over the agent's stored intents, whatever became of them, on all nodes; with
//! `of: gate`, over those that the rule's gate covered and that were not blocked.
//! In a gate 0 lets nothing pass; in a named policy 0 means no limit.

use alloc::format;

use minicbor::{Decode, Encode};
use types::Outcome;

use super::result::RuleResult;
use crate::judge::{Evaluation, LedgerView, RulePlace};

const HOUR_MS: u64 = 60 * 60 * 1_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RateLimits {
    /// Intents in any 60 minutes.
    #[n(0)]
    pub per_agent_per_hour: Option<u64>,
    /// Intents in any 24 hours.
    #[n(1)]
    pub per_agent_per_day: Option<u64>,
    /// Present for `of: gate`; from feature level 6 on.
    #[n(2)]
    pub is_of_gate: Option<bool>,
}

impl RateLimits {
    /// The rule's key in a document.
    pub const KEY: &'static str = "rate_limits";

    /// The longest span in which it counts intents.
    pub(crate) fn span_ms(&self) -> u64 {
        if self.per_agent_per_day.is_some() { DAY_MS } else { HOUR_MS }
    }

    pub(super) fn judge<W: LedgerView>(
        &self,
        evaluation: &mut Evaluation<'_, W>,
        rule_place: RulePlace<'_>,
    ) -> Result<Option<RuleResult>, W::Error> {
        let scope = self.is_of_gate.map(|_| evaluation.count_in(rule_place));
        let (now, world) = (evaluation.context.now, evaluation.world);
        // If the n-th last intent lies inside the span, n of them do, until it leaves.
        let full_until = |n, span_ms: u64| {
            let time = match (n, &scope) {
                (0, _) => Some(now),
                (n, Some(scope)) => world.nth_last_in(scope, n)?,
                (n, None) => world.nth_last_submit(n)?,
            };
            Ok(time.map(|time| time.plus_ms(span_ms.saturating_add(1))).filter(|end| now < *end))
        };
        let limits =
            [(self.per_agent_per_hour, HOUR_MS, "hour"), (self.per_agent_per_day, DAY_MS, "day")];
        let limits = limits.into_iter().filter_map(|(limit, span_ms, span)| {
            Some((limit.filter(|limit| *limit > 0 || !rule_place.is_named())?, span_ms, span))
        });
        let mut reached = None;
        for (limit, span_ms, span) in limits.clone() {
            if reached.is_none() && full_until(limit, span_ms)?.is_some() {
                reached = Some((limit, span));
            }
        }
        let Some((limit, span)) = reached else { return Ok(None) };
        if limits.clone().all(|(limit, ..)| limit > 0) {
            for (limit, span_ms, _) in limits {
                // Where everything counts, so does the intent that is blocked now.
                let end = full_until(limit.saturating_sub(scope.is_none().into()), span_ms)?;
                evaluation.rate_limit_ends_at = evaluation.rate_limit_ends_at.max(end);
            }
        }
        let agent = evaluation.context.agent;
        let message = format!("Rate limit exceeded: {limit}/{span} for agent {agent}");
        Ok(Some(RuleResult::new(Outcome::Block, message)))
    }
}
