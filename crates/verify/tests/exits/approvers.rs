//! Votes count against the approvers that data has named, and a confirmation stands alone.

use ledger::forms::audit::LeafBody;
use ledger::forms::intents::{VoteChannel, VoteOrigin};
use ledger::forms::people::{LeafApprovers, LeafPeople};
use ledger::forms::rules::NamedApprovers;
use types::{AgentId, Digest, LogTime};

use crate::log::{HELD, Step, allowed, approved, delegated, held, leaves, made, revised};
use crate::{expect, keys, told};

fn named(person: u64, escalates_at: Option<LogTime>) -> Step {
    let approvers = NamedApprovers { people: vec![AgentId(person)], ..NamedApprovers::default() };
    let leaf = LeafPeople::ApproversNamed(LeafApprovers { count: 1, approvers, escalates_at });
    Step { intent: Some(HELD), actor: None, body: LeafBody::People(leaf.into()) }
}

/// An export in which the people 2 and 3 approve after these steps.
fn export(before: Vec<Step>) -> String {
    let votes = [approved(2, 1, 5, None), approved(3, 2, 5, None), allowed()];
    told(&leaves(&[vec![made(), held(2, 0)], before, votes.into()].concat()))
}

#[test]
fn somebody_who_was_not_named_cannot_take_a_named_place() {
    let for_four = delegated(Some(AgentId(2)), Some(AgentId(4)));
    for before in [
        vec![named(2, None), named(3, None)],
        vec![named(4, Some(LogTime(0)))],
        vec![named(4, None), for_four],
        vec![named(4, None), revised(), named(3, None)],
    ] {
        expect(&export(before), &keys(), 0, "ok");
    }
    for before in [
        vec![named(2, None), named(4, None)],
        vec![named(4, Some(LogTime(u64::MAX)))],
        vec![named(3, None), revised(), named(4, None)],
    ] {
        expect(&export(before), &keys(), 4, "without an approver that its data named");
    }
}

#[test]
fn approvals_outlast_a_replacement_of_the_named_people() {
    let body = LeafBody::People(LeafPeople::ApproversReplaced(Digest([6; 32])).into());
    let replaced = Step { intent: Some(HELD), actor: None, body };
    let first = vec![made(), held(2, 0), named(4, None), approved(2, 1, 5, None)];
    for (successor, digest, code, says) in [
        (3, 6, 0, "ok"),
        (3, 5, 4, "an approval of another digest"),
        (7, 6, 4, "without an approver that its data named"),
    ] {
        let rest =
            vec![replaced.clone(), named(successor, None), approved(3, 2, digest, None), allowed()];
        expect(&told(&leaves(&[first.clone(), rest].concat())), &keys(), code, says);
    }
    let late = vec![approved(4, 2, 5, None), replaced, allowed()];
    expect(&told(&leaves(&[first, late].concat())), &keys(), 4, "replaced after it was approved");
}

#[test]
fn a_confirmation_does_not_count_towards_required_approvals() {
    let confirmed = |needed, before: Vec<Step>| {
        let mut vote = approved(2, 1, 5, None);
        if let LeafBody::Approved { required, origin, .. } = &mut vote.body {
            let reviewer = VoteOrigin::new(VoteChannel::Page, true);
            (*required, *origin) = (needed, Some(VoteOrigin { is_confirmation: true, ..reviewer }));
        }
        told(&leaves(&[vec![made(), held(needed, 0)], before, vec![vote]].concat()))
    };
    expect(&confirmed(1, vec![]), &keys(), 0, "ok");
    for export in [confirmed(2, vec![]), confirmed(1, vec![named(2, None)])] {
        expect(&export, &keys(), 4, "confirmed, but it needs a reviewer's approval");
    }
}

#[test]
fn an_arranged_delegation_has_a_start_and_does_not_serve_its_admin() {
    let export = |admin, starts_at, is_revised: bool| {
        let created = LeafPeople::DelegationCreated {
            id: types::DelegationId(1),
            to: AgentId(3),
            resources: Vec::new(),
            until: LogTime(u64::MAX),
            reason: None,
            starts_at,
            from: Some(AgentId(4)),
        };
        let body = LeafBody::People(created.into());
        let mut before = vec![Step { intent: None, actor: Some(AgentId(admin)), body }];
        before.extend(is_revised.then(revised));
        before.push(delegated(Some(AgentId(3)), Some(AgentId(4))));
        export(before)
    };
    for (export, status, said) in [
        (export(9, Some(LogTime(0)), true), 0, "ok"),
        (export(9, Some(LogTime(1 << 60)), false), 4, "used before its start"),
        (export(3, None, false), 4, "arranged by its own delegate"),
        (export(1, None, false), 4, "what its admin submitted or revised"),
        (export(2, None, true), 4, "what its admin submitted or revised"),
    ] {
        expect(&export, &keys(), status, said);
    }
}
