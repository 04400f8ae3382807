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
    pub(super) const KEY: &'static str = "rate_limits";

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

#[cfg(feature = "parse")]
mod parse {
    use types::limits::RATE_LIMIT_MAX;

    use super::RateLimits;
    use crate::compile::node::Node;
    use crate::compile::report::Report;

    impl RateLimits {
        pub(in crate::rules) fn parse(node: &Node, report: &mut Report<'_>) -> Option<Self> {
            let fields = report.fields(node, &["per_agent_per_hour", "per_agent_per_day", "of"])?;
            if fields.get("per_agent_per_hour").or(fields.get("per_agent_per_day")).is_none() {
                report
                    .error(node, "`rate_limits` needs `per_agent_per_hour` or `per_agent_per_day`");
                return None;
            }
            let mut limits = [None, None];
            for (slot, key) in limits.iter_mut().zip(["per_agent_per_hour", "per_agent_per_day"]) {
                if let Some(value) = fields.get(key) {
                    *slot = Some(report.whole_number(value, RATE_LIMIT_MAX)?);
                }
            }
            let [per_agent_per_hour, per_agent_per_day] = limits;
            let of = fields
                .get("of")
                .map_or(Some("all"), |of| report.word(of, "of", &["all", "gate"]))?;
            let is_of_gate = (of == "gate").then_some(true);
            Some(Self { per_agent_per_hour, per_agent_per_day, is_of_gate })
        }
    }
}

#[cfg(all(test, feature = "parse"))]
mod tests {
    use types::LogTime;
    use types::Outcome::{Allow, Block, Hold};

    use super::{DAY_MS, HOUR_MS};
    use crate::common::{AGENT, Ask, MapWorld, NOW, gate, named, refused, says_of_counts, verdict};
    use crate::facts::Finding;

    #[test]
    #[rustfmt::skip]
    fn limits_are_whole_numbers_per_hour_or_day() {
        refused(&[
            ("rate_limits: {}\n",
             "1:14: `rate_limits` needs `per_agent_per_hour` or `per_agent_per_day`"),
            ("rate_limits: {per_agent_per_week: 1}\n",
             "1:15: unknown key `per_agent_per_week` (did you mean `per_agent_per_day`?)"),
            ("rate_limits: {per_agent_per_hour: 1.5}\n",
             "1:35: expected a whole number from 0 up to 1000000, found 1.5"),
            ("rate_limits: {per_agent_per_hour: 1000001}\n",
             "1:35: expected a whole number from 0 up to 1000000, found 1000001"),
            ("rate_limits: 5\n",
             "1:14: expected a mapping with `per_agent_per_hour`, `per_agent_per_day`, `of`, found \
              a number"),
            ("rate_limits: {of: gate}\n",
             "1:14: `rate_limits` needs `per_agent_per_hour` or `per_agent_per_day`"),
            ("rate_limits: {per_agent_per_day: 1, of: resource}\n", "1:41: `of` is all or gate"),
        ]);
    }

    #[test]
    fn limits_slide() {
        let limits = "rate_limits: {per_agent_per_hour: 2, per_agent_per_day: 3}";
        let (in_gate, in_policy) = (gate(limits), named(limits));
        let cases: [(&[u64], Option<&str>); 6] = [
            (&[0], None),
            (&[0, 5], Some("2/hour")),
            (&[0, HOUR_MS], Some("2/hour")),
            (&[0, HOUR_MS + 1], None),
            (&[0, HOUR_MS + 1, DAY_MS], Some("3/day")),
            (&[0, HOUR_MS + 1, DAY_MS + 1], None),
        ];
        for (ago, reached) in cases {
            let submits = ago.iter().map(|ago_ms| LogTime(NOW.0 - ago_ms)).collect();
            let world = MapWorld { submits, ..MapWorld::default() };
            let message =
                reached.map(|limit| format!("Rate limit exceeded: {limit} for agent {AGENT}"));
            let blocked = message.as_deref().map(|message| (Block, message));
            let judgement = Ask::under(&in_gate).judged_in(&in_gate, &world);
            assert_eq!(verdict(&judgement), blocked.unwrap_or((Allow, "")), "{ago:?}");
            let judgement = Ask::under(&in_policy).judged_in(&in_policy, &world);
            let expected = blocked.unwrap_or((Hold, "Awaiting review"));
            assert_eq!(verdict(&judgement), expected, "{ago:?}");
        }
        assert_eq!(Ask::under(&in_gate).finding(&in_gate), Finding::Silent);
    }

    #[test]
    fn zero_is_real_in_a_gate_and_no_limit_in_a_named_policy() {
        let zero = gate("rate_limits: {per_agent_per_day: 0}");
        assert_eq!(Ask::to("r").judged(&zero).outcome, Block);
        let off = named("rate_limits: {per_agent_per_day: 0}\nauto_approve_under: 1");
        let within = "Record count 1 is within auto-approve threshold (1)";
        says_of_counts(&off, &[("x", Some(1), Allow, within)]);
    }
}
