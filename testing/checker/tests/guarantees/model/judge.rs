//! What the policy in force says about an intent.
//!
//! A rule is broken, is kept, or cannot be evaluated. `Option<bool>` stands for these three.

use super::people::Quorum;
use super::{Check, Guarantee, Intent, Model, Moment};
use crate::scenario::*;

#[derive(Clone, Default)]
pub(super) struct Verdict {
    pub(super) at: Moment,
    /// All gates that were enforced at that moment, for any resource.
    pub(super) gates: Vec<Gate>,
    has_schema: bool,
    /// The rules that apply, each with its gate.
    pub(super) rules: Vec<(usize, Rule)>,
    pub(super) objections: Vec<Objection>,
    pub(super) quorum: Quorum,
    /// Whether a gate with `visible_to` is known to apply.
    pub(super) is_restricted: bool,
    pub(super) charges: Vec<Charge>,
    /// For each charge, the objection of its budget if it does not fit.
    pub(super) if_exceeded: Vec<Objection>,
    /// `None` if no rule needs the look-up.
    pub(super) lookup: Option<Lookup>,
    pub(super) row: Option<Fields>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Objection {
    pub(super) gate: Option<usize>,
    when: Option<Condition>,
    is_when_known: bool,
    /// `None` if `when` cannot be evaluated, or if the objection is built in.
    pub(super) rule: Option<Rule>,
    /// The name of the reason if there is no gate.
    built_in: &'static str,
    pub(super) cause: Cause,
    pub(super) severity: Severity,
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
}

/// Identifies a total, which lasts across changes of the policy.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Total {
    pub(super) gate: usize,
    measure: Measure,
    per: Per,
    key: usize,
}

impl Model {
    pub(super) fn judge(&self, intent: &Intent, lookup: Lookup) -> Verdict {
        let request = &intent.request;
        let gates = self.policy.gates.iter().filter(|gate| !gate.is_shadow).cloned().collect();
        let mut verdict = Verdict { at: self.now, gates, row: intent.row, ..Verdict::default() };
        verdict.quorum.insiders_only = intent.is_restricted;
        verdict.has_schema = self.policy.has_schema;
        verdict.objections.extend(self.objection_of_declarations(request));
        if verdict.has(Severity::Block) {
            return verdict;
        }
        if self.policy.enforced(request.resource).next().is_none() {
            verdict.objections.push(Objection::NO_POLICY);
        }
        for gate in self.policy.enforced(request.resource) {
            let applies = gate.when.map_or(Some(true), |when| evaluate(when, request, lookup));
            let unknown = Objection {
                gate: Some(gate.id),
                when: gate.when,
                is_when_known: applies.is_some(),
                ..Objection::NO_POLICY
            };
            if gate.when.and_then(Condition::looks_up).is_some() {
                verdict.lookup = Some(lookup);
            }
            match applies {
                Some(false) => continue,
                Some(true) => {}
                None => verdict.objections.push(unknown),
            }
            verdict.quorum.insiders_only |= gate.is_restricted;
            verdict.is_restricted |= gate.is_restricted && applies.is_some();
            let has_lookups = gate.when.and_then(Condition::looks_up).is_some()
                || gate.rules.iter().any(|rule| !rule.looks_up().is_empty());
            // Nobody can supply what a rollback lacks, but a look-up can be read again.
            let people_decide =
                request.is_rollback() && !(has_lookups && matches!(lookup, Lookup::Failed));
            for &rule in &gate.rules {
                verdict.rules.push((gate.id, rule));
                verdict.quorum.add(rule);
                if !rule.looks_up().is_empty() {
                    verdict.lookup = Some(lookup);
                }
                if let Rule::Budget(budget) = rule
                    && let Some(charge) = charge(gate.id, budget, request, lookup)
                {
                    let severity = Severity::new(budget.blocks, applies.is_some());
                    let (rule, cause) = (Some(rule), Cause::Broken);
                    verdict.charges.push(charge);
                    verdict.if_exceeded.push(Objection { rule, cause, severity, ..unknown });
                }
                for cause in self.causes(gate.id, rule, intent, lookup) {
                    let is_certain = applies.is_some() && cause != Cause::Unknown;
                    let is_exempt = people_decide
                        && cause == Cause::Unknown
                        && !matches!(rule, Rule::Budget(_));
                    let severity = Severity::new(rule.blocks() && !is_exempt, is_certain);
                    let rule = Some(rule);
                    verdict.objections.push(Objection { rule, cause, severity, ..unknown });
                }
            }
        }
        verdict
    }

    fn objection_of_declarations(&self, request: &Request) -> Option<Objection> {
        let (built_in, severity) = match (self.policy.declarations, request.fields.amount) {
            (Declarations::Nothing, _) => return None,
            _ if !self.policy.declares(request.resource) => ("undeclared_resource", Severity::Hold),
            _ if request.is_rollback() => return None,
            (_, Some(Amount::Text(_))) if self.policy.has_schema => ("schema", Severity::Block),
            (Declarations::Meanings, None) => ("meaning", Severity::Hold),
            _ => return None,
        };
        Some(Objection { built_in, severity, ..Objection::NO_POLICY })
    }

    /// Judges with a look-up that was read earlier, or with a new one if there is none.
    pub(super) fn judge_with(&self, intent: &Intent, earlier: Option<Lookup>) -> Verdict {
        self.judge(intent, earlier.unwrap_or(self.bank.look_up(intent.request.account)))
    }

    /// Why a rule objects to an intent, if it does.
    fn causes(&self, gate: usize, rule: Rule, intent: &Intent, lookup: Lookup) -> Vec<Cause> {
        let request = &intent.request;
        let Fields { amount, note, to } = request.fields;
        let before = intent.row.or(request.undoes());
        let is_broken = match rule {
            Rule::HoldAlways | Rule::HoldAllWeek => Some(true),
            Rule::HoldWhen(test) | Rule::BlockWhen(test) => evaluate(test, request, lookup),
            Rule::HoldManyRecords | Rule::AllowFewRecords => Some(request.has_many_records()),
            Rule::HoldOrgWide => Some(request.is_org_wide()),
            Rule::HoldPlaceholders => Some(note == Some(Note::Placeholder)),
            Rule::HoldClearing => {
                Some(note == Some(Note::Empty) && before.is_none_or(|old| old.note != note))
            }
            Rule::HoldDoubling => Some(amount.is_some_and(|new| {
                before.and_then(|old| old.amount).is_none_or(|old| new.value() > 2 * old.value())
            })),
            Rule::BlockAmountOver(max) => Some(amount.is_some_and(|amount| amount.value() > max)),
            Rule::BlockTerms => Some(note == Some(Note::BlockedTerm)),
            Rule::BlockCardNumbers => Some(note == Some(Note::CardNumber)),
            Rule::BlockOutsiders => to.map(|to| to == Recipient::Outsider),
            Rule::OnlyResource(resource) => Some(request.resource != resource),
            Rule::RateLimit => Some(self.is_rate_limited(intent)),
            Rule::Budget(budget) => charge(gate, budget, request, lookup)
                .and_then(|charge| self.exceeds_budget(intent, charge)),
            Rule::RequireEarlier(order) => Some(!self.has_earlier_success(intent, order)),
            Rule::HoldAfter(order) => return self.recently_allowed(intent, order),
            Rule::Dedup
            | Rule::Approvers(_)
            | Rule::ExcludeRevisers
            | Rule::RequireDigest
            | Rule::ExpiresSoon => Some(false),
        };
        match is_broken {
            Some(false) => Vec::new(),
            Some(true) => vec![Cause::Broken],
            None => vec![Cause::Unknown],
        }
    }

    /// A rate limit is about the act of submitting, so it plays no part in later judgements.
    fn is_rate_limited(&self, intent: &Intent) -> bool {
        let recent = self.others(intent).filter(|other| {
            other.request.agent == intent.request.agent
                && self.now.time < other.submitted_at.time + 3_600
        });
        let is_new = intent.submitted_at == self.now && !intent.request.is_rollback();
        is_new && recent.count() >= RATE_LIMIT
    }

    pub(super) fn exceeds_budget(&self, intent: &Intent, charge: Charge) -> Option<bool> {
        self.exceeds_with(intent, charge, |_, _| true)
    }

    /// Whether a charge exceeds its budget, together with those of other intents that count.
    pub(super) fn exceeds_with(
        &self,
        intent: &Intent,
        charge: Charge,
        counts: impl Fn(&Intent, &Charge) -> bool,
    ) -> Option<bool> {
        let mut booked: Vec<usize> = self
            .others(intent)
            .filter_map(|other| Some((other, &other.release.as_ref()?.verdict)))
            .filter(|(_, then)| self.is_in_window(then.at))
            .flat_map(|(other, then)| then.charges.iter().map(move |old| (other, old)))
            .filter(|(other, old)| old.total == charge.total && counts(other, old))
            .map(|(_, old)| old.value)
            .collect();
        let max = charge.max?;
        if charge.total.measure != Measure::DistinctAccounts {
            return Some(booked.iter().sum::<usize>() + charge.value > max);
        }
        booked.sort_unstable();
        booked.dedup();
        Some(!booked.contains(&charge.value) && booked.len() >= max)
    }

    fn has_earlier_success(&self, intent: &Intent, order: Order) -> bool {
        self.related(intent, order, Rule::RequireEarlier).any(|(other, _)| {
            other.phase == Phase::Succeeded
                && !other.request.is_rollback()
                && other.ended_at.is_some_and(|at| self.is_in_window(at))
        })
    }

    fn recently_allowed(&self, intent: &Intent, order: Order) -> Vec<Cause> {
        self.related(intent, order, Rule::HoldAfter)
            .filter(|(_, allowed_at)| self.is_in_window(*allowed_at))
            .map(|(other, _)| Cause::After(other.name))
            .collect()
    }

    /// The intents that an order rule looks for, and when each was allowed. They count only if
    /// such a rule was in force then.
    fn related(
        &self,
        intent: &Intent,
        order: Order,
        kind: fn(Order) -> Rule,
    ) -> impl Iterator<Item = (&Intent, Moment)> {
        let alike = [true, false].map(|blocks| kind(Order { blocks, ..order }));
        self.others(intent).filter_map(move |other| {
            let then = &other.release.as_ref()?.verdict;
            let counts = other.request.resource == order.resource
                && other.request.account == intent.request.account
                && then.gates.iter().flat_map(|gate| &gate.rules).any(|rule| alike.contains(rule));
            counts.then_some((other, then.at))
        })
    }
}

fn evaluate(condition: Condition, request: &Request, lookup: Lookup) -> Option<bool> {
    let (amount, account) = (request.fields.amount, lookup.account());
    match condition {
        Condition::UnlessRollback(_) if request.is_rollback() => Some(false),
        Condition::AmountOver(limit) | Condition::UnlessRollback(limit) => {
            is_greater(amount?, Amount::Number(limit))
        }
        Condition::DecimalOver(limit) => Some(amount?.value() > limit),
        Condition::AmountOverBalance => is_greater(amount?, account?.balance),
        Condition::BalanceOver(limit) => is_greater(account?.balance, Amount::Number(limit)),
        Condition::PayeeIs(payee) => Some(account?.payee == payee),
    }
}

fn is_greater(left: Amount, right: Amount) -> Option<bool> {
    match (left, right) {
        (Amount::Number(left), Amount::Number(right)) => Some(left > right),
        (Amount::Text(left), Amount::Text(right)) => {
            let as_text = left.to_string().cmp(&right.to_string());
            (as_text == left.cmp(&right)).then_some(left > right)
        }
        _ => None,
    }
}

fn charge(gate: usize, budget: Budget, request: &Request, lookup: Lookup) -> Option<Charge> {
    let Budget { measure, per, max, .. } = budget;
    let key = match per {
        Per::Everybody => 0,
        Per::Account => request.account,
        Per::Payee => lookup.account()?.payee,
    };
    let value = match measure {
        Measure::Intents => 1,
        Measure::Sum => request.fields.amount?.value() as usize,
        Measure::DistinctAccounts => request.account,
    };
    let max = max.or(lookup.account().map(|account| account.balance.value()));
    Some(Charge {
        total: Total { gate, measure, per, key },
        value,
        max: max.map(|max| max as usize),
        budget,
    })
}

impl Severity {
    fn new(blocks: bool, is_certain: bool) -> Self {
        match (blocks, is_certain) {
            (false, _) => Self::Hold,
            (true, false) => Self::Unchecked,
            (true, true) => Self::Block,
        }
    }
}

impl Verdict {
    pub(super) fn has_same_policy(&self, other: &Self) -> bool {
        self.gates == other.gates && self.has_schema == other.has_schema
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

    /// Whether it has an objection that no standing approval can overrule.
    pub(super) fn needs_people(&self) -> bool {
        self.objections
            .iter()
            .any(|one| one.cause == Cause::Unknown || one.depends_on_other_intents())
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
    const NO_POLICY: Self = Self {
        gate: None,
        when: None,
        is_when_known: true,
        rule: None,
        built_in: "no_policy",
        cause: Cause::Unknown,
        severity: Severity::Hold,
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
