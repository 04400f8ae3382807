//! Compares the names of the filter with those that a trail shows, for every kind of leaf.

use ledger::forms::audit::LeafDetail;
use ledger::forms::intents::Content;
use types::codec::{decode, encode};
use types::{Digest, IntentId, LogTime, Outcome, Risk, RiskLevel, Salt};

use super::*;
use crate::compat::trail::audit_rows;

#[path = "../../../../../../testing/ledger-tests/tests/suite/audit/longest.rs"]
mod longest;

#[test]
fn aliases_are_new_names_for_known_kinds() {
    for alias in ALIASES {
        assert!(!KINDS.contains(&alias.name), "{}", alias.name);
        assert!(alias.kinds.iter().all(|kind| KINDS.contains(kind)), "{}", alias.name);
    }
}

#[test]
fn every_event_is_found_under_the_name_that_its_trail_shows() {
    let (content, mut missed) = (content(), std::collections::BTreeSet::new());
    for leaf in longest::leaves().iter().flat_map(variants) {
        let name = if leaf.actor.is_some() { "rita" } else { "executor" };
        let detail = LeafDetail { actor_name: Some(name.into()), ..LeafDetail::default() };
        // A cancellation has another name once the intent was allowed.
        let allowed = Leaf { sequence: 0, body: LeafBody::Allowed, ..leaf.clone() };
        let trail = [(allowed, detail.clone()), (leaf.clone(), detail)];
        let rows = [&trail[..], &trail[1..]].map(|part| audit_rows(IntentId(1), &content, part));
        for row in rows.iter().flatten().filter(|row| row.sequence == leaf.sequence) {
            let names = Vec::from_iter(api::kinds_shown_as(&row.event_type));
            if !EventName::all().any(|one| names.contains(&one.name) && one.matches(&leaf)) {
                missed.insert((row.event_type.clone(), leaf.body.kind()));
            }
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}

/// A leaf with each of the values by which a trail chooses its names.
fn variants(leaf: &Leaf) -> Vec<Leaf> {
    let mut all = Vec::new();
    let decisions = [(Phase::Allowed, 1, 1), (Phase::Held, 1, 2), (Phase::Blocked, 2, 2)];
    for (decided, cast, needed) in decisions {
        let mut leaf = Leaf { sequence: 1, time: LogTime(0), ..leaf.clone() };
        match &mut leaf.body {
            LeafBody::Submitted { phase, .. } => *phase = decided,
            LeafBody::Approved { votes, required, .. } => (*votes, *required) = (cast, needed),
            _ => {}
        }
        all.extend([Leaf { actor: None, ..leaf.clone() }, leaf]);
    }
    all
}

fn content() -> Content {
    let none = None::<u8>;
    let proposal = (
        "crm", "write", none, none, 0, none, none, none, none, [0_u8; 0], none, none, 9, none,
        none, false,
    );
    let decision = (Outcome::Allow, [0_u8; 0], 1, none, Digest([1; 32]), LogTime(5));
    let risk = Risk { score_hundredths: 0, level: RiskLevel::Low, factors: Vec::new() };
    decode(&encode(&(proposal, Salt([2; 32]), decision, risk)), "content").unwrap()
}
