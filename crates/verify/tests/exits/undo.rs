//! The starter of an undo may approve it, and its steps need that approval.

use ledger::forms::audit::LeafBody;
use ledger::forms::undo::LeafUndo;
use types::Phase;

use crate::log::{AGENT, FREE, HELD, Step, allowed, approved, held, leaves, made, submitted};
use crate::{expect, keys, told};

/// An export in which the step is submitted after this many other leaves.
fn export(position: usize) -> String {
    let leaf =
        |intent, leaf| Step { intent: Some(intent), actor: None, body: LeafBody::Undo(leaf) };
    let mut steps = vec![
        made(),
        held(2, 0),
        leaf(HELD, LeafUndo::Started { writes: 1, steps: 1, withdrawn: 0 }),
        approved(AGENT.0, 1, 8, None),
        approved(2, 2, 8, None),
        allowed(),
        leaf(HELD, LeafUndo::Finished(Phase::Succeeded)),
    ];
    steps.insert(position, leaf(FREE, LeafUndo::StepOf(HELD)));
    steps.insert(position, submitted(FREE, Phase::Allowed, 1, 0));
    told(&leaves(&steps))
}

#[test]
fn a_step_lies_between_the_approval_and_the_end_of_its_undo() {
    expect(&export(6), &keys(), 0, "");
    for position in [4, 7] {
        expect(&export(position), &keys(), 4, "a step of an undo that is not allowed");
    }
}
