//! The names that the filter `kind` accepts: the kinds of leaves, and the other names under which
//! trails and notifications show the same events.
//!
//! Invariant: a kind of leaf selects exactly the leaves of that kind, whatever else uses its name.
//! Programs rely on that, so the other events of such a name are in [`api::TRAIL_KINDS`].

use ledger::forms::audit::{Leaf, LeafBody};
use types::Phase;

/// A name for some events.
#[derive(Clone, Copy)]
pub(super) struct EventName {
    pub(super) name: &'static str,
    /// The kinds of their leaves.
    pub(super) kinds: &'static [&'static str],
    /// The test for leaves of those kinds, if the name does not apply to all of them.
    pub(super) only: Option<fn(&Leaf) -> bool>,
}

const SUBMITTED: &str = "intent_submitted";
const VOTE: &str = "approval_vote_recorded";
const CONFIRMATION: &str = "confirmation_recorded";
const RESOLVED: &str = "execution_resolved";

static KINDS: [&str; LeafBody::KINDS.len()] = LeafBody::KINDS;

const ALIASES: [EventName; 13] = [
    EventName { name: "proposed", kinds: &[SUBMITTED], only: None },
    EventName { name: "policy_checked", kinds: &[SUBMITTED], only: None },
    EventName { name: "approval_cancelled", kinds: &["cancelled"], only: None },
    EventName { name: "escalated", kinds: &["approval_escalated"], only: None },
    EventName { name: "in_doubt", kinds: &["execution_in_doubt"], only: None },
    EventName {
        name: "auto_approved",
        kinds: &[SUBMITTED],
        only: Some(|leaf| leaf.body.phase() == Some(Phase::Allowed)),
    },
    EventName {
        name: "auto_claimed",
        kinds: &["execution_requested"],
        only: Some(|leaf| leaf.actor.is_none()),
    },
    EventName {
        name: "blocked",
        kinds: &[SUBMITTED, "intent_blocked"],
        only: Some(|leaf| leaf.body.phase() == Some(Phase::Blocked)),
    },
    EventName {
        name: "held",
        kinds: &[
            SUBMITTED,
            "policy_changed",
            "lookups_retried",
            "preview_read",
            "preview_failed",
            LeafBody::REVISED,
        ],
        only: Some(|leaf| leaf.body.holds_for_review()),
    },
    EventName {
        name: "executed",
        kinds: &["execution_succeeded", RESOLVED],
        only: Some(|leaf| leaf.body.phase() == Some(Phase::Succeeded)),
    },
    EventName {
        name: "failed",
        kinds: &["execution_failed", RESOLVED],
        only: Some(|leaf| leaf.body.phase() == Some(Phase::Failed)),
    },
    EventName {
        name: "approval_quorum_reached",
        kinds: &[VOTE, CONFIRMATION],
        only: Some(|leaf| {
            matches!(&leaf.body, LeafBody::Approved { votes, required, .. }
                if votes >= required && *required > 1)
        }),
    },
    EventName {
        name: "approval_state_changed",
        kinds: &[SUBMITTED, VOTE, CONFIRMATION, "rejected", "cancelled"],
        only: Some(|leaf| match &leaf.body {
            LeafBody::Submitted { phase, .. } => *phase == Phase::Held,
            LeafBody::Approved { votes, required, .. } => votes >= required,
            _ => true,
        }),
    },
];

impl EventName {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        let own = |kind: &'static &'static str| Self {
            name: kind,
            kinds: std::slice::from_ref(kind),
            only: None,
        };
        KINDS.iter().map(own).chain(ALIASES)
    }

    pub(super) fn matches(&self, leaf: &Leaf) -> bool {
        self.kinds.contains(&leaf.body.kind()) && self.only.is_none_or(|test| test(leaf))
    }
}

#[cfg(test)]
mod tests;
