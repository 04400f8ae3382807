//! The faults of the released feature level that an upgrade corrects.

use types::Feature;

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
        Operate(Upgrade),
        // The account's manager cannot see it, so the fallback group approves.
        Step::RollBack { original: 1, rollback: 2 },
        approve(2),
    ];
    let history = History { level: Feature::RollbackApprovers.level() - 1, policy, steps };
    let phases = phases_if_corrected(&history, "the audit log does not name the approvers");
    assert_eq!(phases, [Phase::Succeeded, Phase::Allowed]);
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

/// The phases after a history that has this fault if its upgrade is left out.
fn phases_if_corrected(history: &History, fault: &str) -> Vec<Phase> {
    let (mut campaign, mut old) = (Campaign::at_level(history.level), history.clone());
    old.steps.retain(|step| *step != Operate(Upgrade));
    assert_eq!(campaign.check(&old).map_err(|violation| violation.what), Err(fault));
    let checked = campaign.check(history);
    checked.unwrap_or_else(|violation| panic!("{violation}\n{}", campaign.explain(history)))
}
