//! The faults of older feature levels that an upgrade corrects.

use types::Feature;
use types::levels::FEATURE_LEVEL;

use crate::campaign::Campaign;
use crate::regressions::{approve, policy, submit};
use crate::scenario::Operation::{Restore, TakeOver, Upgrade};
use crate::scenario::Step::{ChangeBank, Claim, Operate};
use crate::scenario::*;

#[test]
fn an_intent_that_a_restore_puts_in_doubt_blocks_its_whole_queue() {
    let debit = |name| submit(name, Resource::Debit, Fields::PLAIN);
    // The other intent is earlier, or follows a refused claim of the one in doubt.
    for (in_doubt, other) in [(2, 1), (1, 2)] {
        let steps = vec![
            debit(1),
            debit(2),
            approve(in_doubt),
            Operate(Restore),
            Operate(Upgrade),
            Operate(TakeOver),
            approve(other),
            Claim(in_doubt),
            Claim(other),
            Step::Resolve { intent: in_doubt, succeeded: true },
            Claim(other),
        ];
        let level = Feature::RestoredQueues.level() - 1;
        let history = History { level, policy: policy(None, &[Rule::HoldAlways]), steps };
        let phases = phases_if_corrected(&history, "a write ran before its turn");
        assert_eq!(phases[other - 1], Phase::Claimed);
    }
}

#[test]
fn a_rollback_names_only_approvers_who_may_see_its_original() {
    let mut policy = policy(None, &[Rule::Approvers(Approvers::From(Source::Lookup, Demand::One))]);
    let (when, rules) = (Some(Condition::PayeeIs(0)), vec![Rule::HoldOrgWide]);
    policy.gates.push(Gate { id: 1, when, is_restricted: true, rules, ..policy.gates[0] });
    let steps = vec![
        submit(1, Resource::Payout, Fields::PLAIN),
        Claim(1),
        Step::Report(1, Attempt::Succeeded),
        ChangeBank { account: 0, change: BankChange::Payee },
        Step::EditPolicy { gate: 0, edit: Edit::Put(Rule::HoldAlways) },
        // The account's manager cannot see it, so the fallback group approves.
        Step::RollBack { original: 1, rollback: 2 },
        approve(2),
    ];
    let history = History { level: FEATURE_LEVEL, policy, steps };
    let phases = Campaign::at_level(FEATURE_LEVEL).check(&history);
    assert_eq!(phases, Ok(vec![Phase::Succeeded, Phase::Allowed]));
}

#[test]
fn the_fallback_group_replaces_an_approver_who_has_left_and_other_votes_stay() {
    let rule = Rule::Approvers(Approvers::From(Source::Lookup, Demand::OneAndFinance));
    let steps = vec![
        submit(1, Resource::Payout, Fields::PLAIN),
        approve(1),
        Step::ChangePeople(PeopleChange::Suspend(Reviewer::Cat)),
        Operate(Upgrade),
        Step::Sweep,
        Step::Approve(1, Reviewer::Bob.into(), Channel::Key),
    ];
    let (level, policy) =
        (Feature::FollowedApprovers.level() - 1, policy(None, &[Rule::HoldAlways, rule]));
    let phases = phases_if_corrected(
        &History { level, policy, steps },
        "nobody was told that nobody can approve",
    );
    assert_eq!(phases, [Phase::Allowed]);
}

#[test]
fn a_passing_fault_at_the_submit_is_retried_and_takes_no_vote() {
    let toggle = ChangeBank { account: 0, change: BankChange::FailOrRecover };
    let policy = policy(None, &[Rule::HoldWhen(Condition::BalanceOver(500))]);
    let failed = [toggle.clone(), submit(1, Resource::Payout, Fields::PLAIN)];
    let corrected = Feature::SafeDefaults.level();
    for (rest, before, after) in [
        (vec![approve(1)], Phase::Allowed, Phase::Held),
        (vec![toggle, Step::Retry(1, None)], Phase::Held, Phase::Allowed),
    ] {
        let steps = [failed.to_vec(), rest].concat();
        for (level, phase) in [(corrected - 1, before), (corrected, after)] {
            let history = History { level, policy: policy.clone(), steps: steps.clone() };
            assert_eq!(Campaign::at_level(level).check(&history), Ok(vec![phase]), "{steps:?}");
        }
    }
}

#[test]
fn a_passing_fault_of_a_look_up_costs_no_vote() {
    let toggle = ChangeBank { account: 0, change: BankChange::FailOrRecover };
    let policy = policy(None, &[Rule::HoldWhen(Condition::PayeeIs(0))]);
    let claims = [
        (Resource::Payout, Claim(1)),
        (Resource::Payout, Step::Pull(1)),
        (Resource::Debit, Claim(1)),
    ];
    let corrected = Feature::LookupWaits.level();
    for (resource, claim) in claims {
        let steps = vec![
            submit(1, resource, Fields::PLAIN),
            approve(1),
            toggle.clone(),
            claim.clone(),
            Step::Retry(1, None),
            toggle.clone(),
            Step::Retry(1, None),
            claim,
        ];
        for (level, phase) in [(corrected - 1, Phase::Held), (corrected, Phase::Claimed)] {
            let history = History { level, policy: policy.clone(), steps: steps.clone() };
            assert_eq!(Campaign::at_level(level).check(&history), Ok(vec![phase]), "{resource:?}");
        }
    }
}

#[test]
fn a_paused_write_is_stopped_by_a_new_block_or_a_cancellation() {
    let block = Edit::Put(Rule::BlockWhen(Condition::AmountOver(50)));
    let cases = [
        (
            Step::EditPolicy { gate: 0, edit: block },
            "a paused write resumed although a new rule blocks it",
        ),
        (Step::End(1, Ending::Withdraw { agent: 0 }), "an intent is in the wrong phase"),
    ];
    for (objection, fault) in cases {
        let mut steps = paused_write();
        steps.extend([Operate(Upgrade), objection, Step::Unfreeze, Claim(1)]);
        let level = Feature::PausedWrites.level() - 1;
        let history = History { level, policy: mandate_policy(), steps };
        assert_eq!(phases_if_corrected(&history, fault), [Phase::Failed]);
    }
}

#[test]
fn a_write_that_was_paused_before_a_restore_stays_in_doubt() {
    let mut steps = paused_write();
    steps.extend([
        Step::Unfreeze,
        Operate(Restore),
        Operate(TakeOver),
        Step::End(1, Ending::Withdraw { agent: 0 }),
        Step::EditPolicy { gate: 0, edit: Edit::Put(Rule::BlockWhen(Condition::AmountOver(50))) },
        Claim(1),
    ]);
    let history = History { level: Feature::PausedWrites.level(), policy: mandate_policy(), steps };
    assert_eq!(Campaign::at_level(history.level).check(&history), Ok(vec![Phase::InDoubt]));
}

fn mandate_policy() -> Policy {
    let mut policy = policy(None, &[Rule::Dedup]);
    policy.gates[0].resource = None;
    policy
}

fn paused_write() -> Vec<Step> {
    vec![
        submit(1, Resource::Mandate, Fields::PLAIN),
        Claim(1),
        Step::Freeze(FreezeScope::Everything),
        Step::Report(1, Attempt::Paused),
    ]
}

/// The phases after a history that has this fault if its upgrade is left out.
fn phases_if_corrected(history: &History, fault: &str) -> Vec<Phase> {
    let (mut campaign, mut old) = (Campaign::at_level(history.level), history.clone());
    old.steps.retain(|step| *step != Operate(Upgrade));
    assert_eq!(campaign.check(&old).map_err(|violation| violation.what), Err(fault));
    let checked = campaign.check(history);
    checked.unwrap_or_else(|violation| panic!("{violation}\n{}", campaign.explain(history)))
}
