//! The result of judging an intent: its objections, the approvers that it needs, and its charges.

use super::named::Nomination;
use super::people::Approval;
use super::quorum::Quorum;
use super::{Check, Guarantee, Moment};
use crate::scenario::*;

#[derive(Clone, Default)]
pub(super) struct Verdict {
    pub(super) at: Moment,
    /// All gates that were enforced at that moment, for any resource.
    pub(super) gates: Vec<Gate>,
    pub(super) has_schema: bool,
    pub(super) declarations: (Declarations, bool),
    /// The amount of the intent, if the policy declares one.
    pub(super) declared_amount: Option<u32>,
    /// The rules that apply, each with its gate.
    pub(super) rules: Vec<(usize, Rule)>,
    pub(super) objections: Vec<Objection>,
    /// What the rules demand whichever of them objects; see [`Self::required`].
    pub(super) quorum: Quorum,
    /// What the rules with `from` have found.
    pub(super) nominations: Vec<Nomination>,
    /// Whether a gate with `visible_to` is known to apply.
    pub(super) is_restricted: bool,
    pub(super) charges: Vec<Charge>,
    /// For each charge, the objection of its budget if it does not fit.
    pub(super) if_exceeded: Vec<Objection>,
    /// The totals that have no room for their charge.
    pub(super) exceeded: Vec<Total>,
    /// `None` if no rule needs the look-up.
    pub(super) lookup: Option<Lookup>,
    pub(super) row: Option<Fields>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Objection {
    pub(super) gate: Option<usize>,
    pub(super) when: Option<Condition>,
    pub(super) is_when_known: bool,
    /// `None` if `when` cannot be evaluated, or if the objection is built in.
    pub(super) rule: Option<Rule>,
    /// The name of the reason if there is no gate.
    pub(super) built_in: &'static str,
    pub(super) cause: Cause,
    pub(super) severity: Severity,
    /// Those whom its rule asks.
    pub(super) approvers: Option<Approvers>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Cause {
    Broken,
    Unknown,
    /// `hold_after` objects once for each earlier intent.
    After(Name),
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Severity {
    Hold,
    /// The rule might block. The intent is held, and nobody can approve it.
    Unchecked,
    Block,
}

/// What an intent adds to one total of a budget.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Charge {
    pub(super) total: Total,
    /// The amount, or the value of which distinct ones are counted.
    pub(super) value: usize,
    /// `None` if the limit cannot be read.
    pub(super) max: Option<usize>,
    pub(super) budget: Budget,
    pub(super) approvers: Option<Approvers>,
}

/// Identifies a total, which lasts across changes of the policy.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Total {
    pub(super) gate: usize,
    pub(super) measure: Measure,
    pub(super) per: Per,
    pub(super) key: usize,
}

impl Severity {
    pub(super) fn new(blocks: bool, is_certain: bool) -> Self {
        match (blocks, is_certain) {
            (false, _) => Self::Hold,
            (true, false) => Self::Unchecked,
            (true, true) => Self::Block,
        }
    }
}

impl Verdict {
    pub(super) fn has_same_policy(&self, other: &Self) -> bool {
        (&self.gates, self.has_schema, self.declarations)
            == (&other.gates, other.has_schema, other.declarations)
    }

    pub(super) fn has(&self, severity: Severity) -> bool {
        self.objections.iter().any(|objection| objection.severity == severity)
    }

    pub(super) fn check_not_blocked(&self) -> Check {
        Guarantee::Blocks.forbids(self.has(Severity::Block), "a blocked intent went ahead")?;
        Guarantee::Blocks.forbids(
            self.has(Severity::Unchecked),
            "an intent went ahead although a blocking rule could not be evaluated",
        )
    }

    /// The approvals that it needs, with those of the rules that object.
    pub(super) fn required(&self) -> Quorum {
        let mut quorum = self.quorum.clone();
        let own = self.objections.iter().filter_map(|one| one.approvers);
        own.for_each(|who| quorum.add(Rule::Approvers(who)));
        quorum
    }

    /// Whether these votes are enough, as approvals or as a confirmation.
    pub(super) fn is_approved_by(&self, approvals: &[Approval]) -> bool {
        let confirms = |one: &Approval| one.is_confirmation && self.quorum.admits(one);
        self.required().is_met_by(approvals)
            || (self.is_confirmable() && approvals.iter().any(confirms))
    }

    /// Whether only rules with `owner_may_confirm` hold the intent, and no rule names approvers.
    pub(super) fn is_confirmable(&self) -> bool {
        let permits =
            |one: &Objection| matches!(one.rule, Some(Rule::ConfirmWhen(_))) && one.is_certain();
        !self.objections.is_empty()
            && self.objections.iter().all(permits)
            && !self.rules.iter().any(|(_, rule)| matches!(rule, Rule::Approvers(_)))
    }

    /// Whether a standing approval cannot overrule it.
    pub(super) fn needs_people(&self, is_for_run: bool) -> bool {
        self.has_unknown_approvers()
            || self.objections.iter().any(|one| match one.guarantee() {
                Guarantee::Budgets => !is_for_run,
                Guarantee::Order => true,
                _ => one.cause == Cause::Unknown,
            })
    }

    pub(super) fn gates_with(&self, wanted: Rule) -> Vec<usize> {
        self.rules.iter().filter(|(_, rule)| *rule == wanted).map(|(gate, _)| *gate).collect()
    }

    /// Whether the rule behind an objection was already in force at this verdict.
    pub(super) fn knew_rule_of(&self, objection: &Objection) -> bool {
        self.gates.iter().any(|gate| {
            Some(gate.id) == objection.gate
                && gate.when == objection.when
                && objection.rule.is_none_or(|rule| gate.rules.contains(&rule))
        })
    }

    /// Whether this verdict has the same objection, perhaps from an edited form of the rule.
    pub(super) fn includes(&self, other: &Objection) -> bool {
        let identity = |one: &Objection| match one.rule {
            // Equal order rules say the same thing, whichever gate they are in.
            Some(Rule::RequireEarlier(order) | Rule::HoldAfter(order)) => {
                (None, Some(order.resource), one.key(), one.cause)
            }
            _ => (one.gate, None, one.key(), one.cause),
        };
        self.objections.iter().any(|own| identity(own) == identity(other))
    }
}

impl Objection {
    pub(super) const NO_POLICY: Self = Self {
        gate: None,
        when: None,
        is_when_known: true,
        rule: None,
        built_in: "no_policy",
        cause: Cause::Unknown,
        severity: Severity::Hold,
        approvers: None,
    };

    pub(super) fn key(&self) -> &'static str {
        self.rule.map_or(if self.gate.is_some() { "when" } else { self.built_in }, Rule::key)
    }

    /// Whether its rule is known to apply and to be broken.
    pub(super) fn is_certain(&self) -> bool {
        self.is_when_known && self.cause != Cause::Unknown
    }

    pub(super) fn is_shown_in(&self, view: &View) -> bool {
        view.reasons.iter().any(|(gate, key)| *gate == self.gate && key == self.key())
    }

    /// The looked-up values that led to it.
    pub(super) fn has_read(&self) -> impl Iterator<Item = Field> + use<> {
        let rule = self.rule.filter(|_| self.cause != Cause::Unknown);
        Self { rule, when: self.when.filter(|_| self.is_when_known), ..*self }.may_have_read()
    }

    /// The same, with the values of expressions that failed, perhaps before they got that far.
    pub(super) fn may_have_read(&self) -> impl Iterator<Item = Field> + use<> {
        let own = self.rule.into_iter().flat_map(Rule::looks_up);
        own.chain(self.when.and_then(Condition::looks_up))
    }

    /// The guarantee that is violated if the gate overlooks it.
    pub(super) fn guarantee(&self) -> Guarantee {
        match self.rule {
            _ if self.cause == Cause::Unknown => Guarantee::FailsClosed,
            Some(Rule::Budget(_)) => Guarantee::Budgets,
            Some(Rule::RequireEarlier(_) | Rule::HoldAfter(_)) => Guarantee::Order,
            _ => Guarantee::FailsClosed,
        }
    }

    pub(super) fn depends_on_other_intents(&self) -> bool {
        self.guarantee() != Guarantee::FailsClosed
    }
}
