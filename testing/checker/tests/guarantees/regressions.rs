//! Shrunk histories that once failed, and that the fixed seeds may not reach.

use types::levels::FEATURE_LEVEL;

use crate::campaign::Campaign;
use crate::scenario::Step::{ChangeBank, Claim, Preview, Pull, Report, RollBack};
use crate::scenario::*;

#[test]
fn rules_on_content_ignore_the_values_that_a_write_replaces() {
    let with_note = |note| Fields { note: Some(note), ..Fields::PLAIN };
    let cases = [
        (Rule::BlockCardNumbers, with_note(Note::CardNumber)),
        (Rule::BlockTerms, with_note(Note::BlockedTerm)),
        (Rule::HoldPlaceholders, with_note(Note::Placeholder)),
        (Rule::BlockOutsiders, Fields { to: Some(Recipient::Outsider), ..Fields::PLAIN }),
    ];
    for (rule, unwanted) in cases {
        let overwriting = [
            ChangeBank { account: 0, change: BankChange::Mandate(unwanted) },
            submit(1, Resource::Mandate, Fields::PLAIN),
            Preview(1),
            Claim(1),
        ];
        assert_eq!(phases(&[Rule::HoldClearing, rule], &overwriting), [Phase::Claimed]);
        let undoing = [
            submit(1, Resource::Mandate, unwanted),
            Claim(1),
            Report(1, Attempt::Succeeded),
            Step::EditPolicy { gate: 0, edit: Edit::Put(rule) },
            RollBack { original: 1, rollback: 2 },
        ];
        assert_eq!(phases(&[Rule::HoldOrgWide], &undoing), [Phase::Succeeded, Phase::Allowed]);
    }
}

#[test]
fn a_rollback_is_blocked_although_a_later_write_has_set_the_same_value() {
    let with_amount = |amount| Fields { amount: Some(Amount::Number(amount)), ..Fields::PLAIN };
    let write = |name| {
        let submitted = submit(name, Resource::Mandate, with_amount(20));
        [submitted, Preview(name), Claim(name), Report(name, Attempt::Succeeded)]
    };
    let mut steps = vec![ChangeBank { account: 0, change: BankChange::Mandate(with_amount(900)) }];
    steps.extend(write(1).into_iter().chain(write(2)));
    steps.push(RollBack { original: 1, rollback: 3 });
    let found = phases(&[Rule::BlockWhen(Condition::AmountRises)], &steps);
    assert_eq!(found, [Phase::Succeeded, Phase::Succeeded, Phase::Blocked]);
}

#[test]
fn a_restore_opens_the_closed_dedup_window_of_an_allowed_intent_again() {
    for (seconds, intents) in [(WINDOW - 1, 2), (WINDOW, 1), (WINDOW + 1, 1), (2 * WINDOW, 1)] {
        let steps = [
            submit(1, Resource::Payout, Fields::PLAIN),
            Step::Wait(seconds),
            Step::Operate(Operation::Restore),
            Step::Resolve { intent: 1, succeeded: true },
            submit(2, Resource::Payout, Fields::PLAIN),
        ];
        assert_eq!(phases(&[Rule::Dedup], &steps).len(), intents, "after {seconds} seconds");
    }
}

#[test]
fn an_undo_overrules_holds_but_not_blocks_stricter_approvers_or_a_stop() {
    let put = |rule| Step::EditPolicy { gate: 0, edit: Edit::Put(rule) };
    let stop = Step::End(2, Ending::Withdraw { agent: STARTER_AS_AGENT });
    let cases = [
        (put(Rule::HoldAlways), Phase::Claimed),
        (Step::Freeze(FreezeScope::Agent(0)), Phase::Claimed),
        (Step::Freeze(FreezeScope::Resource(Resource::Mandate)), Phase::Allowed),
        (put(Rule::BlockAmountOver(1)), Phase::Blocked),
        (put(Rule::Approvers(Approvers::AnyTwo)), Phase::Blocked),
        (stop, Phase::Cancelled),
    ];
    let wrong = Fields { amount: Some(Amount::Number(900)), ..Fields::PLAIN };
    for (change, expected) in cases {
        let mut steps = [
            submit(1, Resource::Mandate, wrong),
            Claim(1),
            Report(1, Attempt::Succeeded),
            Step::StartUndo(2),
            Step::Approve(2, STARTER.into(), Channel::Key),
            Step::AdvanceUndo { undo: 2, step: 3 },
            change,
            Claim(3),
        ];
        assert_eq!(phases(&[Rule::HoldOrgWide], &steps)[2], expected, "{steps:?}");
        // The same change, before the step is submitted.
        steps.swap(5, 6);
        let step = phases(&[Rule::HoldOrgWide], &steps).get(2).copied();
        assert_eq!(step.unwrap_or(Phase::Cancelled), expected, "{steps:?}");
    }
}

#[test]
fn an_undo_skips_a_step_whose_write_was_erased_with_its_ordering_key() {
    let wrong = Fields { amount: Some(Amount::Number(900)), ..Fields::PLAIN };
    let steps = [
        submit(1, Resource::Mandate, wrong),
        Claim(1),
        Report(1, Attempt::Succeeded),
        Step::StartUndo(2),
        Step::Redact(1),
        Step::Approve(2, STARTER.into(), Channel::Key),
        Step::AdvanceUndo { undo: 2, step: 3 },
        Step::AdvanceUndo { undo: 2, step: 4 },
    ];
    assert_eq!(phases(&[Rule::HoldOrgWide], &steps), [Phase::Succeeded, Phase::Failed]);
}

#[test]
fn an_intent_that_is_allowed_twice_hides_no_other_from_hold_after() {
    let rule = Rule::HoldAfter(Order { resource: Resource::Debit, blocks: false });
    let debit = |name| submit(name, Resource::Debit, Fields::PLAIN);
    let steps = [debit(1), debit(2), debit(3), approve(2), Claim(1), approve(1), approve(3)];
    assert_eq!(phases(&[rule], &steps), [Phase::Allowed, Phase::Allowed, Phase::Held]);
}

#[test]
fn an_earlier_objection_of_hold_after_stays_in_view_beside_a_new_one() {
    let rule = Rule::HoldAfter(Order { resource: Resource::Debit, blocks: false });
    let submits = [1, 2, 3].map(|name| submit(name, Resource::Debit, Fields::PLAIN));
    let steps = [&submits[..], &[approve(3), Claim(1), approve(2), approve(1), approve(2)]];
    assert_eq!(phases(&[rule], &steps.concat()), [Phase::Allowed; 3]);
}

#[test]
fn an_intent_that_lost_its_dedup_window_does_not_run_in_that_of_another() {
    let payout = |name| submit(name, Resource::Payout, Fields::PLAIN);
    let hold_all = Step::EditPolicy { gate: 0, edit: Edit::Put(Rule::HoldAlways) };
    let lost = [payout(1), Step::Wait(65), hold_all, payout(2), Claim(1)];
    let steps = [&lost[..], &[approve(2), approve(1), Claim(2), Claim(1)]];
    assert_eq!(phases(&[Rule::Dedup], &steps.concat()), [Phase::Allowed, Phase::Claimed]);
}

#[test]
fn the_dedup_window_of_an_allowed_payload_outlasts_its_revision() {
    let with_amount = |amount| Fields { amount: Some(Amount::Number(amount)), ..Fields::PLAIN };
    let payout = |name| submit(name, Resource::Payout, with_amount(150));
    let steps = [
        payout(1),
        Step::EditPolicy { gate: 0, edit: Edit::Put(Rule::HoldAlways) },
        Claim(1),
        Step::Revise(1, Reviewer::Ann, with_amount(60)),
        payout(2),
        Step::Wait(65),
        payout(3),
    ];
    let phases = phases_when(Some(Condition::AmountOver(100)), &[Rule::Dedup], &steps);
    assert_eq!(phases, [Phase::Held; 2], "the second payout is a duplicate");
}

#[test]
fn a_call_is_restored_again_only_after_a_rollback_without_effect() {
    let alone = |name| vec![RollBack { original: 1, rollback: name }, Claim(name), Pull(name)];
    let by_undo = |step| {
        let undo = step - 1;
        let start = Step::UndoCall { undo, call: 1 };
        vec![start, approve(undo), Step::AdvanceUndo { undo, step }, Claim(step), Pull(step)]
    };
    for attempt in
        [Attempt::Succeeded, Attempt::FailedWithoutEffect, Attempt::FailedHalfway, Attempt::Unknown]
    {
        for (first, second) in
            [(alone(3), alone(6)), (alone(3), by_undo(6)), (by_undo(3), alone(6))]
        {
            let end = vec![Report(3, attempt), Step::AdvanceUndo { undo: 2, step: 4 }];
            let steps = [paid_out(1), first, end, second].concat();
            let runs_again = phases(&[Rule::HoldOrgWide], &steps).contains(&Phase::Claimed);
            assert_eq!(runs_again, attempt == Attempt::FailedWithoutEffect, "{steps:?}");
        }
    }
}

#[test]
fn calls_are_restored_one_at_a_time() {
    let restore = |original, rollback| vec![RollBack { original, rollback }, Pull(rollback)];
    let mut steps = [paid_out(1), paid_out(2), restore(1, 3), restore(2, 4)].concat();
    assert_eq!(phases(&[Rule::HoldOrgWide], &steps)[2..], [Phase::Claimed, Phase::Allowed]);
    steps.extend([Report(3, Attempt::Succeeded), Pull(4)]);
    assert_eq!(phases(&[Rule::HoldOrgWide], &steps)[2..], [Phase::Succeeded, Phase::Claimed]);
}

#[test]
fn a_withdrawn_step_without_a_destination_still_counts_for_hold_after() {
    let rule = Rule::HoldAfter(Order { resource: Resource::Payout, blocks: false });
    let advance = |step| Step::AdvanceUndo { undo: 2, step };
    for withdrawal in [Pull(3), advance(4)] {
        let mut steps = paid_out(1);
        steps.extend([Step::UndoCall { undo: 2, call: 1 }, approve(2), Step::Wait(60), advance(3)]);
        steps.extend([Step::End(2, Ending::Withdraw { agent: 2 }), withdrawal]);
        steps.push(RollBack { original: 1, rollback: 5 });
        assert_eq!(phases(&[rule], &steps)[2..], [Phase::Cancelled, Phase::Held]);
    }
}

#[test]
fn a_step_that_is_blocked_at_its_claim_does_not_count_for_hold_after() {
    let rule = Rule::HoldAfter(Order { resource: Resource::Payout, blocks: false });
    let put = |limit| Step::EditPolicy { gate: 0, edit: Edit::Put(Rule::BlockAmountOver(limit)) };
    let mut steps = paid_out(1);
    steps.extend([Step::UndoCall { undo: 2, call: 1 }, approve(2), Step::Wait(60)]);
    steps.extend([Step::AdvanceUndo { undo: 2, step: 3 }, put(1), Pull(3), put(1_000)]);
    steps.push(submit(4, Resource::Payout, Fields::PLAIN));
    assert_eq!(phases(&[rule], &steps)[2..], [Phase::Blocked, Phase::Allowed]);
}

#[test]
fn a_step_repeats_its_lookups_even_if_it_is_claimed_at_once() {
    let rule = Rule::BlockWhen(Condition::BalanceOver(500));
    for (change, expected) in [
        (BankChange::Timestamp, Phase::Claimed),
        (BankChange::FailOrRecover, Phase::Allowed),
        (BankChange::Balance(Amount::Number(1_000)), Phase::Blocked),
    ] {
        let mut steps = paid_out(1);
        steps.extend([Step::UndoCall { undo: 2, call: 1 }, approve(2)]);
        steps.push(Step::AdvanceUndo { undo: 2, step: 3 });
        steps.extend([ChangeBank { account: 0, change }, Pull(3)]);
        assert_eq!(phases(&[rule], &steps)[2], expected, "{change:?}");
    }
}

fn paid_out(name: Name) -> Vec<Step> {
    vec![
        submit(name, Resource::Payout, Fields::PLAIN),
        Claim(name),
        Report(name, Attempt::Succeeded),
    ]
}

#[test]
fn a_failed_preview_shows_the_objections_that_the_earlier_rows_had_answered() {
    let steps = [
        submit(1, Resource::Mandate, Fields { amount: Some(Amount::Number(60)), ..Fields::PLAIN }),
        Preview(1),
        ChangeBank { account: 0, change: BankChange::FailOrRecover },
        Preview(1),
        approve(1),
    ];
    assert_eq!(phases(&[Rule::HoldAlways, Rule::HoldDoubling], &steps), [Phase::Allowed]);
}

#[test]
fn a_new_declaration_holds_no_intent_that_a_rule_has_stopped_counting() {
    let order = Order { resource: Resource::Payout, blocks: false };
    let mut policy = policy(None, &[Rule::HoldAfter(order)]);
    policy.declarations = Declarations::Meanings;
    let edit = |edit| Step::EditPolicy { gate: 0, edit };
    let steps = [
        submit(1, Resource::Debit, Fields::PLAIN),
        edit(Edit::ToggleDoubling),
        edit(Edit::SetWhen(Some(Condition::AmountOver(500)))),
        Claim(1),
    ];
    assert_eq!(phases_under(policy, &steps), [Phase::Claimed]);
}

#[test]
fn a_second_hold_does_not_restart_the_timer_of_a_dedup_window() {
    let steps = [
        submit(1, Resource::Payout, Fields::PLAIN),
        approve(1),
        Step::Wait(60),
        Step::EditPolicy { gate: 0, edit: Edit::Put(Rule::HoldWhen(Condition::AmountOver(0))) },
        Claim(1),
        Step::Wait(30),
        submit(2, Resource::Payout, Fields::PLAIN),
    ];
    let rules = [Rule::Dedup, Rule::ExpiresSoon, Rule::HoldAlways];
    assert_eq!(phases(&rules, &steps), [Phase::Expired, Phase::Held]);
}

#[test]
fn an_approval_is_bound_to_the_approvers_that_a_lookup_names() {
    let rules = [Rule::HoldAlways, Rule::Approvers(Approvers::From(Source::Lookup, Demand::One))];
    let at_bank = |change| ChangeBank { account: 0, change };
    for (change, expected) in [
        (at_bank(BankChange::Manager(Names::One(Reviewer::Bob))), Phase::Held),
        (at_bank(BankChange::FailOrRecover), Phase::Allowed),
        (at_bank(BankChange::Payee), Phase::Claimed),
        (Step::ChangePeople(PeopleChange::Suspend(Reviewer::Cat)), Phase::Claimed),
    ] {
        let by_manager = Step::Approve(1, Reviewer::Cat.into(), Channel::Key);
        let steps = [submit(1, Resource::Payout, Fields::PLAIN), by_manager, change, Claim(1)];
        assert_eq!(phases(&rules, &steps), [expected], "{steps:?}");
    }
}

#[test]
fn a_standing_approval_of_the_fallback_group_does_not_cover_a_failed_lookup() {
    let rules = [Rule::HoldAlways, Rule::Approvers(Approvers::From(Source::Lookup, Demand::One))];
    let limits = Limits { intents: 9, amount: None, total: None, records: None, is_for_run: false };
    let payout = |name| submit(name, Resource::Payout, Fields::PLAIN);
    for (change, expected) in [
        (BankChange::Payee, [Phase::Claimed; 2]),
        (BankChange::FailOrRecover, [Phase::Allowed, Phase::Held]),
    ] {
        let steps = [
            ChangeBank { account: 0, change: BankChange::Manager(Names::Empty) },
            payout(1),
            Step::CreateStanding { standing: 2, sample: 1, by: Reviewer::Ann, limits },
            payout(3),
            ChangeBank { account: 0, change },
            Step::Wait(6),
            Claim(3),
            payout(4),
            Claim(4),
        ];
        assert_eq!(phases(&rules, &steps)[1..], expected, "{change:?}");
    }
}

#[test]
fn nobody_is_named_who_cannot_see_an_intent_that_stays_restricted() {
    let rules = [Rule::HoldAlways, Rule::Approvers(Approvers::From(Source::Lookup, Demand::One))];
    let mut policy = policy(None, &rules);
    policy.gates[0].is_restricted = true;
    let manager = BankChange::Manager(Names::One(Reviewer::Bob));
    let without_bob = PeopleChange::SetMembers(Group::Finance, vec![Reviewer::Ann, STARTER]);
    let steps = [
        ChangeBank { account: 0, change: manager },
        Step::ChangePeople(without_bob),
        submit(1, Resource::Payout, Fields::PLAIN),
        Step::EditPolicy { gate: 0, edit: Edit::ToggleRestriction },
        approve(1),
        Claim(1),
        Report(1, Attempt::Succeeded),
        Step::UndoCall { undo: 2, call: 1 },
        approve(2),
    ];
    assert_eq!(phases_under(policy, &steps), [Phase::Succeeded, Phase::Allowed]);
}

#[test]
fn a_revision_names_nobody_whom_a_gate_that_might_have_applied_keeps_out() {
    let rules = [Rule::HoldAlways, Rule::Approvers(Approvers::From(Source::Lookup, Demand::One))];
    let mut policy = policy(None, &rules);
    let when = Some(Condition::AmountOver(100));
    policy.gates.push(Gate { id: 1, when, is_restricted: true, ..policy.gates[0].clone() });
    let steps = [
        submit(1, Resource::Payout, Fields { amount: Some(Amount::Text(60)), ..Fields::PLAIN }),
        Step::Revise(1, Reviewer::Bob, Fields::PLAIN),
        approve(1),
    ];
    assert_eq!(phases_under(policy, &steps), [Phase::Allowed]);
}

#[test]
fn an_owner_confirms_only_while_no_other_rule_asks_for_a_reviewer() {
    let confirmable = Rule::ConfirmWhen(Condition::AmountOver(10));
    for (rule, expected) in [
        (Rule::HoldOrgWide, Phase::Claimed),
        (Rule::HoldAlways, Phase::Held),
        (Rule::HoldWhen(Condition::AmountOver(10)), Phase::Held),
        (Rule::Approvers(Approvers::Finance), Phase::Held),
    ] {
        let mut steps = [
            submit(1, Resource::Payout, Fields::PLAIN),
            Step::Approve(1, Reviewer::Owner.into(), Channel::Key),
            Step::EditPolicy { gate: 0, edit: Edit::Put(rule) },
            Claim(1),
        ];
        assert_eq!(phases(&[confirmable], &steps), [expected], "{steps:?}");
        // The same rule, from before the submit.
        steps[..3].rotate_right(1);
        assert_eq!(phases(&[confirmable], &steps), [expected], "{steps:?}");
    }
}

#[test]
fn a_revision_that_makes_a_confirmable_condition_true_does_not_bar_its_reviser() {
    let with = |amount| Fields { amount: Some(amount), ..Fields::PLAIN };
    let steps = [
        submit(1, Resource::Payout, with(Amount::Text(60))),
        Step::Revise(1, Reviewer::Ann, with(Amount::Number(60))),
        approve(1),
        Claim(1),
    ];
    assert_eq!(phases(&[Rule::ConfirmWhen(Condition::AmountOver(50))], &steps), [Phase::Claimed]);
}

#[test]
fn hold_after_tells_ten_overlapping_intents_apart() {
    let rule = Rule::HoldAfter(Order { resource: Resource::Mandate, blocks: false });
    // The ending approves them all, and the model refuses every needless question.
    let steps = Vec::from_iter((1..=10).map(|name| submit(name, Resource::Mandate, Fields::PLAIN)));
    assert_eq!(phases(&[rule], &steps)[1..], [Phase::Held; 9]);
}

#[test]
fn a_vote_from_before_an_escalation_is_not_counted_on_for_it() {
    let mut policy =
        policy(None, &[Rule::HoldAlways, Rule::Approvers(Approvers::FinanceOrLaterSecurity)]);
    let rules = vec![Rule::Approvers(Approvers::AnyTwo)];
    policy.gates.push(Gate { id: 1, rules, ..policy.gates[0].clone() });
    let only_ann = |group| PeopleChange::SetMembers(group, vec![Reviewer::Ann, Reviewer::AnnAgain]);
    let steps = [
        Step::ChangePeople(PeopleChange::Suspend(Reviewer::Bob)),
        Step::ChangePeople(only_ann(Group::Security)),
        submit(1, Resource::Debit, Fields::PLAIN),
        Step::Approve(1, Reviewer::AnnAgain.into(), Channel::Key),
    ];
    assert_eq!(phases_under(policy, &steps), [Phase::Held]);
}

#[test]
fn a_vote_on_a_blocked_intent_begins_no_new_round() {
    let order = Rule::RequireEarlier(Order { resource: Resource::Debit, blocks: true });
    let mut policy = policy(Some(Condition::AmountOverBalance), &[order]);
    let rules = vec![Rule::BlockWhen(Condition::BalanceOver(50))];
    policy.gates.push(Gate { id: 1, when: None, rules, ..policy.gates[0].clone() });
    let steps = [
        ChangeBank { account: 0, change: BankChange::FailOrRecover },
        submit(1, Resource::Debit, Fields { amount: None, ..Fields::PLAIN }),
    ];
    assert_eq!(phases_under(policy, &steps), [Phase::Held]);
}

pub(crate) fn submit(name: Name, resource: Resource, fields: Fields) -> Step {
    let request =
        Request { agent: 0, resource, account: 0, fields, extra: None, second: None, run: None };
    Step::Submit(name, request, SubmitMode::Plain)
}

pub(crate) fn approve(name: Name) -> Step {
    Step::Approve(name, Reviewer::Ann.into(), Channel::Key)
}

fn phases(rules: &[Rule], steps: &[Step]) -> Vec<Phase> {
    phases_when(None, rules, steps)
}

fn phases_when(when: Option<Condition>, rules: &[Rule], steps: &[Step]) -> Vec<Phase> {
    phases_under(policy(when, rules), steps)
}

pub(crate) fn policy(when: Option<Condition>, rules: &[Rule]) -> Policy {
    let gate = Gate {
        id: 0,
        resource: None,
        when,
        is_shadow: false,
        is_renamed: false,
        is_restricted: false,
        rules: rules.into(),
        own_approvers: None,
    };
    Policy { gates: vec![gate], is_per_record: true, ..Policy::default() }
}

fn phases_under(policy: Policy, steps: &[Step]) -> Vec<Phase> {
    let history = History { level: FEATURE_LEVEL, policy, steps: steps.into() };
    let mut campaign = Campaign::at_level(FEATURE_LEVEL);
    let checked = campaign.check(&history);
    checked.unwrap_or_else(|violation| panic!("{violation}\n{}", campaign.explain(&history)))
}
