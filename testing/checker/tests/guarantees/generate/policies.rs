//! Random policies, and random edits of them.

use types::Feature;

use super::Dice;
use crate::scenario::*;

pub(super) const RESOURCES: [Resource; 3] = [Resource::Payout, Resource::Debit, Resource::Mandate];

/// A policy, and the resource that most of its histories write to.
pub(crate) fn policy(dice: &mut Dice, level: u32) -> (Policy, Resource) {
    let main = dice.pick(&RESOURCES);
    let mut gates: Vec<Gate> =
        (0..dice.pick(&[1, 1, 2, 2, 3])).map(|id| gate(dice, id, main)).collect();
    if dice.percent(35) {
        // Real policies often have such a tier, which only demands more approvers in some cases.
        let when = Some(if dice.percent(50) { Condition::AmountOver(60) } else { condition(dice) });
        let rules = vec![approvers(dice)];
        if dice.percent(40) {
            gates[0].edit(Edit::Put(Rule::HoldAlways));
        }
        gates.push(Gate { id: gates.len(), when, rules, ..gates[0] });
    }
    name_approvers(dice, &mut gates);
    let pin = dice.percent(35).then(|| dice.pick(&[Field::Payee, Field::Balance, Field::All]));
    let mut policy = Policy { gates, pin, is_per_record: dice.percent(50), ..Policy::default() };
    policy.retries = dice.percent(40);
    if main != Resource::Debit && dice.percent(50) {
        policy.gates.iter_mut().for_each(exempt_rollbacks);
    }
    if Feature::Privacy.is_on_at(level) && !needs_security(&policy) && dice.percent(30) {
        let chosen = dice.below(policy.gates.len());
        policy.gates[chosen].is_restricted = true;
    }
    if dice.percent(30) {
        let incomplete = Declarations::AllBut(dice.pick(&RESOURCES));
        policy.declarations = dice.pick(&[Declarations::Meanings, incomplete]);
        policy.has_schema = dice.percent(50);
    }
    policy.lists_triggers = dice.percent(20);
    policy.reads_before = main == Resource::Mandate && dice.percent(40);
    if policy.reads_before && dice.percent(50) {
        let chosen = dice.below(policy.gates.len());
        let rises = Condition::AmountRises;
        let edits = [
            Edit::Put(Rule::HoldWhen(rises)),
            Edit::Put(Rule::BlockWhen(rises)),
            Edit::SetWhen(Some(rises)),
        ];
        policy.gates[chosen].edit(dice.pick(&edits));
    }
    if dice.percent(25) {
        for at in 0..policy.gates.len() {
            policy.gates[at].own_approvers = own_approvers(dice, &policy, &policy.gates[at]);
        }
    }
    (policy.for_before(), main)
}

/// Approvers for one of the rules of a gate, if it has one that holds.
pub(super) fn own_approvers(dice: &mut Dice, policy: &Policy, gate: &Gate) -> Option<OwnApprovers> {
    let rule = dice.pick_from(gate.rules.iter().filter(|rule| rule.can_have_approvers()))?;
    let mut all = vec![Approvers::AnyTwo, Approvers::Finance];
    if policy.gates.iter().all(|gate| !gate.is_restricted) {
        all.extend([Approvers::FinanceOrLaterSecurity, Approvers::FinanceAndSecurity]);
    }
    Some(OwnApprovers { key: rule.key(), who: dice.pick(&all) })
}

/// Gives some policies rules with `from` or `owner_may_confirm`.
fn name_approvers(dice: &mut Dice, gates: &mut [Gate]) {
    if dice.percent(25) {
        let others = [Condition::AmountOver(10), Condition::BalanceOver(50), condition(dice)];
        gates[0].edit(Edit::Put(Rule::ConfirmWhen(dice.pick(&others))));
        if dice.percent(70) {
            // These would leave the owner nothing to confirm.
            gates[0].rules.retain(|rule| {
                !matches!(rule, Rule::HoldAlways | Rule::HoldAllWeek | Rule::Approvers(_))
            });
        }
        for rule in gates.iter_mut().flat_map(|gate| &mut gate.rules) {
            if let Rule::HoldWhen(test) = *rule
                && dice.percent(50)
            {
                *rule = Rule::ConfirmWhen(test);
            }
        }
    }
    for _ in 0..dice.weighted(&[(14, 0), (4, 1), (2, 2)]) {
        gates[dice.below(gates.len())].edit(Edit::Put(named_approvers(dice)));
        if dice.percent(30) {
            gates[0].edit(Edit::Put(Rule::HoldAlways));
        }
    }
}

pub(super) fn named_approvers(dice: &mut Dice) -> Rule {
    let source = dice.pick(&[Source::Lookup, Source::Lookup, Source::Table]);
    let demand = dice.weighted(&[
        (6, Demand::One),
        (1, Demand::Two),
        (1, Demand::OneOrLaterSecurity),
        (1, Demand::OneAndFinance),
        (1, Demand::OneAndTable),
    ]);
    Rule::Approvers(Approvers::From(source, demand))
}

/// The compiler refuses such approvers for intents that only finance can see.
fn needs_security(policy: &Policy) -> bool {
    use Approvers::{FinanceAndSecurity, FinanceOrLaterSecurity, From};
    let mut rules = policy.gates.iter().flat_map(|gate| &gate.rules);
    rules.any(|rule| {
        matches!(
            rule,
            Rule::Approvers(
                FinanceAndSecurity | FinanceOrLaterSecurity | From(_, Demand::OneOrLaterSecurity)
            )
        )
    })
}

fn exempt_rollbacks(gate: &mut Gate) {
    let of_rules = gate.rules.iter_mut().filter_map(|rule| match rule {
        Rule::HoldWhen(test) | Rule::ConfirmWhen(test) | Rule::BlockWhen(test) => Some(test),
        _ => None,
    });
    for test in of_rules.chain(&mut gate.when) {
        if let Condition::AmountOver(limit) = *test {
            // A rollback usually restores 40, which must be over the limit to show the exemption.
            *test = Condition::UnlessRollback(limit / 2);
        }
    }
}

/// The first gate usually applies to everything, and later ones add demands for special cases.
fn gate(dice: &mut Dice, id: usize, main: Resource) -> Gate {
    let is_first = id == 0;
    let mut gate = Gate {
        id,
        resource: dice.percent(40).then_some(main),
        when: dice.percent(if is_first { 15 } else { 60 }).then(|| condition(dice)),
        is_shadow: !is_first && dice.percent(35),
        is_renamed: false,
        is_restricted: false,
        rules: Vec::new(),
        own_approvers: None,
    };
    if is_first && dice.percent(45) {
        let asks = Rule::HoldWhen(condition(dice));
        gate.rules.push(dice.pick(&[asks, Rule::HoldAlways]));
    }
    for _ in gate.rules.len()..dice.pick(&[1, 2, 3, 4, 6]) {
        gate.edit(Edit::Put(rule(dice, main)));
    }
    gate
}

pub(super) fn edit(dice: &mut Dice, gate: &Gate, main: Resource) -> Edit {
    let options = [
        (5, Edit::Put(rule(dice, main))),
        (2, Edit::Remove(dice.pick(&gate.rules))),
        (1, Edit::SetWhen(dice.percent(60).then(|| condition(dice)))),
        (1, Edit::ToggleShadow),
        (1, Edit::ToggleRestriction),
        (3, Edit::Rename),
    ];
    dice.weighted(&options)
}

fn rule(dice: &mut Dice, main: Resource) -> Rule {
    let resource = if dice.percent(60) { main } else { dice.pick(&RESOURCES) };
    let order = Order { resource, blocks: dice.percent(25) };
    let options = [
        (1, Rule::HoldAlways),
        (1, Rule::HoldAllWeek),
        (3, Rule::HoldWhen(condition(dice))),
        (1, Rule::HoldManyRecords),
        (1, Rule::AllowFewRecords),
        (1, Rule::HoldOrgWide),
        (1, Rule::HoldPlaceholders),
        (1, Rule::HoldClearing),
        (1, Rule::HoldDoubling),
        (4, Rule::BlockWhen(condition(dice))),
        (1, Rule::BlockAmountOver(dice.pick(&[100, 500]))),
        (1, Rule::BlockTerms),
        (1, Rule::BlockCardNumbers),
        (1, Rule::BlockOutsiders),
        (1, Rule::OnlyResource(resource)),
        (1, Rule::RateLimit),
        (2, Rule::Dedup),
        (5, Rule::Budget(budget(dice))),
        (2, Rule::RequireEarlier(order)),
        (3, Rule::HoldAfter(order)),
        (3, approvers(dice)),
        (1, Rule::ExcludeRevisers),
        (1, Rule::RequireDigest),
        (1, Rule::ExpiresSoon),
    ];
    dice.weighted(&options)
}

fn condition(dice: &mut Dice) -> Condition {
    let limit = dice.pick(&[50, 60, 500]);
    let options = [
        (3, Condition::AmountOver(limit)),
        (1, Condition::DecimalOver(limit)),
        (3, Condition::AmountOverBalance),
        (1, Condition::BalanceOver(limit)),
        (1, Condition::PayeeIs(dice.below(2))),
    ];
    dice.weighted(&options)
}

pub(super) fn budget(dice: &mut Dice) -> Budget {
    let (measure, max) = dice.pick(&[
        (Measure::Intents, Some(1)),
        (Measure::Intents, Some(2)),
        (Measure::Sum, Some(120)),
        (Measure::Sum, Some(200)),
        (Measure::Sum, None),
        (Measure::DistinctAccounts, Some(1)),
    ]);
    let per = dice.pick(&[Per::Everybody, Per::Account, Per::Payee]);
    Budget { measure, per, max, blocks: dice.percent(40) }
}

fn approvers(dice: &mut Dice) -> Rule {
    Rule::Approvers(dice.weighted(&[
        (2, Approvers::AnyTwo),
        (1, Approvers::Finance),
        (1, Approvers::FinanceOrLaterSecurity),
        (1, Approvers::FinanceAndSecurity),
    ]))
}
