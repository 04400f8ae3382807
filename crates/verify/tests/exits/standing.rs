//! The votes of a standing approval count against the rule of each intent that it allows.

use ledger::forms::audit::LeafBody;
use ledger::forms::people::{LeafPeople, StandingLimits};
use types::{AgentId, KeyId, LogTime, Phase, StandingId};

use crate::log::{FREE, HELD, Step, leaves, made, submitted};
use crate::{expect, keys, run, told};

/// An export in which one person's standing approval allows an intent.
fn export(needed: u32, recorded: Option<u32>) -> String {
    let id = StandingId(1);
    let limits = StandingLimits { intents: 1, records: None, until: LogTime(u64::MAX) };
    let step = |intent, leaf: LeafPeople| Step {
        intent,
        actor: Some(AgentId(2)),
        body: LeafBody::People(leaf.into()),
    };
    let created = LeafPeople::StandingCreated {
        id,
        like: HELD,
        limits,
        required: 1,
        reason: None,
        is_for_run: None,
    };
    told(&leaves(&[
        made(),
        step(None, created),
        step(None, LeafPeople::StandingApproved(id, 1, KeyId(2), None)),
        submitted(FREE, Phase::Allowed, needed, 0),
        step(Some(FREE), LeafPeople::StandingApplied(id, 1, 1, recorded)),
    ]))
}

#[test]
fn too_few_votes_are_a_fault_and_in_older_entries_a_warning() {
    for recorded in [None, Some(1)] {
        let output = run(export(1, recorded), &keys(), None);
        assert_eq!((output.code, output.text.contains("warning")), (Some(0), false));
    }
    expect(&export(2, None), &keys(), 0, &format!("warning: {FREE} was allowed by a standing"));
    for (needed, recorded) in [(2, 2), (2, 1), (1, 2)] {
        expect(&export(needed, Some(recorded)), &keys(), 4, "fewer approvals than it requires");
    }
}
