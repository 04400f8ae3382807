//! Gaps in the counters of a backtest, left by intents whose amounts and keys are unknown.
//!
//! A gap can only make a rule find less than there was. So it can silence a limit, or make
//! `require_earlier` object, and a change of either kind is not reported while the gap is in view.

use ledger::forms::trial::TrialVerdict;
use policy::budgets::REQUIRE_EARLIER;
use policy::{PolicySet, RuleKind};
use types::{LogTime, RuleSource};

use super::past::Past;

/// The time at which such an intent last changed its phase.
#[derive(Default)]
pub(super) struct Gaps(Option<LogTime>);

impl Gaps {
    pub(super) fn note(&mut self, time: LogTime) {
        self.0 = Some(time);
    }

    /// Whether a gap could be why a verdict at this time differs from the past one.
    pub(super) fn may_explain(
        &self,
        (set, now): (&PolicySet, LogTime),
        past: &Past,
        verdict: &TrialVerdict,
    ) -> bool {
        let is_in_view = |gap| set.looks_back_to(now).is_some_and(|since| since <= gap);
        if !self.0.is_some_and(is_in_view) {
            return false;
        }
        if verdict.outcome >= past.outcome {
            let deciding = verdict.reasons.iter().filter(|one| one.outcome == verdict.outcome);
            let mut rules = deciding.map(|reason| &reason.rule).peekable();
            return rules.peek().is_some() && rules.all(|rule| rule == REQUIRE_EARLIER);
        }
        let mut silenced = past.objections.iter().filter(|one| one.outcome > verdict.outcome);
        silenced.any(|reason| has_counter(set, &reason.source, &reason.rule))
    }
}

/// Whether the set has a rule with this key and source that depends on earlier intents.
fn has_counter(set: &PolicySet, source: &RuleSource, key: &str) -> bool {
    let scopes = set.scopes().filter(|scope| set.source(*scope).as_ref() == Some(source));
    let mut rules = scopes.flat_map(|scope| set.rules_of(scope));
    rules.any(|rule| {
        let counts =
            matches!(rule.kind, RuleKind::Budget(_) | RuleKind::Order(_) | RuleKind::RateLimits(_));
        counts && rule.kind.key() == key
    })
}
