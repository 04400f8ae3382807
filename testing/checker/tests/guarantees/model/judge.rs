//! What the policy in force says about an intent.
//!
//! A rule is broken, is kept, or cannot be evaluated. `Option<bool>` stands for these three.

use std::collections::BTreeSet;
use std::ops::Add as _;

use super::claim::keeps_place;
use super::verdict::{Cause, Charge, Objection, Severity, Total, Verdict};
use super::{Intent, Model, Moment};
use crate::scenario::*;

impl Model {
    pub(super) fn judge(&self, intent: &Intent, lookup: Lookup) -> Verdict {
        let request = &intent.request;
        let gates = self.policy.gates.iter().filter(|gate| !gate.is_shadow).cloned().collect();
        let mut verdict = Verdict { at: self.now, gates, row: intent.row, ..Verdict::default() };
        verdict.quorum.insiders_only = intent.is_restricted;
        verdict.has_schema = self.policy.has_schema;
        verdict.declarations = (self.policy.declarations, self.policy.doubles_amounts);
        verdict.declared_amount =
            self.policy.decimals(request)[0].filter(|_| self.policy.has_meanings());
        verdict.objections.extend(self.objection_of_declarations(request));
        if verdict.has(Severity::Block) {
            return verdict;
        }
        if self.policy.enforced(request.resource).next().is_none() {
            verdict.objections.push(Objection::NO_POLICY);
        }
        if self.is_near_miss(request) {
            verdict
                .objections
                .push(Objection { built_in: "trigger_unmatched", ..Objection::NO_POLICY });
        }
        for gate in self.policy.enforced(request.resource) {
            let applies = gate.when.map_or(Some(true), |when| self.evaluate(when, intent, lookup));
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
                || gate.rules.iter().copied().any(objects_by_lookup);
            // Nobody can supply what a rollback lacks, but a look-up can be read again.
            let people_decide =
                request.is_rollback() && !(has_lookups && matches!(lookup, Lookup::Failed));
            for &rule in &gate.rules {
                verdict.rules.push((gate.id, rule));
                verdict.quorum.add(rule);
                let unknown = Objection { approvers: gate.approvers_of(rule), ..unknown };
                if !rule.looks_up().is_empty() {
                    verdict.lookup = Some(lookup);
                }
                if let Rule::Budget(budget) = rule
                    && let Some(charge) = self.charge(gate, budget, request, lookup)
                {
                    let severity = Severity::new(budget.blocks, applies.is_some());
                    let (rule, cause) = (Some(rule), Cause::Broken);
                    let is_exceeded = self.exceeds_budget(intent, charge) == Some(true);
                    verdict.exceeded.extend(is_exceeded.then_some(charge.total));
                    verdict.charges.push(charge);
                    verdict.if_exceeded.push(Objection { rule, cause, severity, ..unknown });
                }
                for cause in self.causes(gate, rule, intent, lookup) {
                    let is_certain = applies.is_some() && cause != Cause::Unknown;
                    let is_exempt = people_decide
                        && cause == Cause::Unknown
                        && !matches!(rule, Rule::Budget(_));
                    let blocks = rule.blocks() && !is_exempt && !is_new_order_rule(rule, intent);
                    let severity = Severity::new(blocks, is_certain);
                    let rule = Some(rule);
                    verdict.objections.push(Objection { rule, cause, severity, ..unknown });
                }
            }
        }
        self.name_approvers(&mut verdict, intent);
        verdict
    }

    /// Whether the gates of its resource list only another trigger. They judge it all the same.
    pub(crate) fn is_near_miss(&self, request: &Request) -> bool {
        self.policy.lists_triggers
            && request.has_other_trigger()
            && self.policy.enforced(request.resource).next().is_some()
    }

    pub(super) fn objection_of_declarations(&self, request: &Request) -> Option<Objection> {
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
    pub(super) fn causes(
        &self,
        gate: &Gate,
        rule: Rule,
        intent: &Intent,
        lookup: Lookup,
    ) -> Vec<Cause> {
        let request = &intent.request;
        let Fields { amount, note, to } = request.fields;
        let before = intent.row.or(request.undoes());
        let is_broken = match rule {
            Rule::HoldAlways | Rule::HoldAllWeek => Some(true),
            Rule::HoldWhen(test) | Rule::ConfirmWhen(test) | Rule::BlockWhen(test) => {
                self.evaluate(test, intent, lookup)
            }
            Rule::HoldManyRecords | Rule::AllowFewRecords => Some(request.has_many_records()),
            Rule::HoldOrgWide => Some(request.is_org_wide()),
            Rule::HoldPlaceholders => Some(note == Some(Note::Placeholder)),
            Rule::HoldClearing => {
                Some(note == Some(Note::Empty) && before.is_none_or(|old| old.note != note))
            }
            Rule::HoldDoubling if request.second.is_some() => Some(true),
            Rule::HoldDoubling => Some(amount.is_some_and(|new| {
                before.and_then(|old| old.amount).is_none_or(|old| new.value() > 2 * old.value())
            })),
            Rule::BlockAmountOver(max) => {
                Some(request.amounts().flatten().any(|amount| amount.value() > max))
            }
            Rule::BlockTerms => Some(note == Some(Note::BlockedTerm)),
            Rule::BlockCardNumbers => Some(note == Some(Note::CardNumber)),
            Rule::BlockOutsiders => {
                to.or(request.second.and(Fields::PLAIN.to)).map(|to| to == Recipient::Outsider)
            }
            Rule::OnlyResource(resource) => Some(request.resource != resource),
            Rule::RateLimit => Some(self.is_rate_limited(intent)),
            Rule::Budget(budget) => {
                let charge = self.charge(gate, budget, request, lookup);
                let is_exceeded = charge.and_then(|charge| self.exceeds_budget(intent, charge));
                let is_partial =
                    budget.measure == Measure::Sum && self.policy.decimals(request).contains(&None);
                if is_partial && is_exceeded == Some(true) {
                    return vec![Cause::Unknown, Cause::Broken];
                }
                is_exceeded.filter(|_| !is_partial)
            }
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
        let booked: Vec<_> = self
            .others(intent)
            .filter_map(|other| Some((other, &other.release.as_ref()?.verdict)))
            .filter(|(_, then)| self.is_in_window(then.at))
            .flat_map(|(other, then)| then.charges.iter().map(move |old| (other, old)))
            .filter(|(other, old)| old.total == charge.total && counts(other, old))
            .collect();
        let (values, max) = (booked.iter().map(|(_, old)| old.value), charge.max?);
        if charge.total.measure != Measure::DistinctAccounts {
            return Some(values.sum::<usize>() + charge.value > max);
        }
        let has_place = booked
            .iter()
            .any(|(other, old)| old.value == charge.value && keeps_place(other, old, &charge));
        Some(!has_place && values.chain([charge.value]).collect::<BTreeSet<_>>().len() > max)
    }

    fn has_earlier_success(&self, intent: &Intent, order: Order) -> bool {
        self.related(intent, order, Rule::RequireEarlier).any(|(other, _)| {
            other.phase == Phase::Succeeded
                && !other.request.is_rollback()
                && !self.may_be_undone(other)
                && other.ended_at.is_some_and(|at| self.is_in_window(at))
        })
    }

    fn may_be_undone(&self, write: &Intent) -> bool {
        let mut rollbacks = self.others(write).filter(|one| one.restores.contains(&write.name));
        rollbacks.any(|one| one.phase.is_running() || one.has_written())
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

    /// Whether a lower balance makes a rule object to a record that had passed it.
    pub(super) fn has_new_record_over_balance(&self, intent: &Intent, now: &Verdict) -> bool {
        let compares = |one: &Objection| {
            let test = Condition::AmountOverBalance;
            [Some(Rule::HoldWhen(test)), Some(Rule::ConfirmWhen(test))].contains(&one.rule)
        };
        let is_over = |amount: Option<Amount>, verdict: &Verdict| {
            is_greater(amount?, verdict.lookup?.account()?.balance)
        };
        now.objections.iter().any(compares)
            && self.policy.amounts(&intent.request).any(|amount| {
                (is_over(amount, &intent.shown), is_over(amount, now)) == (Some(false), Some(true))
            })
    }

    /// A condition is true if it is true of any record, even if it fails for another one.
    pub(super) fn evaluate(
        &self,
        condition: Condition,
        intent: &Intent,
        lookup: Lookup,
    ) -> Option<bool> {
        let (request, account) = (&intent.request, lookup.account());
        let is_over = |limit: Option<Amount>| {
            any(self.policy.amounts(request).map(|amount| is_greater(amount?, limit?)))
        };
        match condition {
            Condition::UnlessRollback(_) if request.is_rollback() => Some(false),
            Condition::AmountOver(limit) | Condition::UnlessRollback(limit) => {
                is_over(Some(Amount::Number(limit)))
            }
            Condition::DecimalOver(limit) => {
                any(self.policy.decimals(request).into_iter().map(|value| Some(value? > limit)))
            }
            Condition::AmountOverBalance => is_over(account.map(|account| account.balance)),
            Condition::BalanceOver(limit) => is_greater(account?.balance, Amount::Number(limit)),
            Condition::PayeeIs(payee) => Some(account?.payee == payee),
            Condition::AmountRises => {
                let before = intent.row.or(request.undoes())?.amount?;
                let rises = request.fields.amount?.value() > before.value();
                // The target has no amount for a second record.
                (rises || request.second.is_none()).then_some(rises)
            }
        }
    }

    fn charge(
        &self,
        gate: &Gate,
        budget: Budget,
        request: &Request,
        lookup: Lookup,
    ) -> Option<Charge> {
        let Budget { measure, per, max, .. } = budget;
        let key = match per {
            Per::Everybody => 0,
            Per::Account => request.account,
            Per::Payee => lookup.account()?.payee,
        };
        let value = match measure {
            // A key that reads `record` makes the budget count records.
            Measure::Intents if per != Per::Everybody => self.policy.decimals(request).len(),
            Measure::Intents => 1,
            // The records that have an amount count, even if another one lacks it.
            Measure::Sum => {
                self.policy.decimals(request).into_iter().flatten().reduce(u32::add)? as usize
            }
            Measure::DistinctAccounts => request.account,
        };
        let max = max.or(lookup.account().map(|account| account.balance.value()));
        Some(Charge {
            total: Total { gate: gate.id, measure, per, key },
            value,
            max: max.map(|max| max as usize),
            budget,
            approvers: gate.approvers_of(Rule::Budget(budget)),
        })
    }
}

/// A look-up that only names approvers is never the cause of an objection.
fn objects_by_lookup(rule: Rule) -> bool {
    rule.looks_up().iter().any(|field| *field != Field::Manager)
}

/// An order rule that came after an intent has no history for it, and so only holds it.
fn is_new_order_rule(rule: Rule, intent: &Intent) -> bool {
    let (kind, order): (fn(Order) -> Rule, _) = match rule {
        Rule::RequireEarlier(order) => (Rule::RequireEarlier, order),
        Rule::HoldAfter(order) => (Rule::HoldAfter, order),
        _ => return false,
    };
    let alike = [true, false].map(|blocks| kind(Order { blocks, ..order }));
    intent.first_rules.as_ref().is_some_and(|rules| !rules.iter().any(|rule| alike.contains(rule)))
}

fn any(results: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let results = Vec::from_iter(results);
    if results.contains(&Some(true)) {
        Some(true)
    } else {
        (!results.contains(&None)).then_some(false)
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
