//! Notifications for the tests of every kind of message.

use gate::{Dispatch, NotifiedNeed, TargetChanges};
use ledger::forms::previews::DiffCounts;
use types::{AgentId, Notice, Outcome, Reason, RuleSource, SourceLocation};

use crate::message::sample;

/// A notification about an intent whose 847 records need approval.
pub(crate) fn dispatch(notice: Notice) -> Dispatch {
    let reason = Reason {
        source: RuleSource::Gate("crm".into()),
        rule: "require_approval_over".into(),
        outcome: Outcome::Hold,
        message: "Record count 847 exceeds auto-approve threshold (100)".into(),
        place: SourceLocation::default(),
        hits: vec![],
        hits_total: 0,
        identity: None,
    };
    Dispatch { reasons: vec![reason], ..sample(notice, true) }
}

/// The same, held, with what it would lose.
pub(crate) fn losing(cleared_fields: u64, unknown: u64) -> Dispatch {
    let mut held = dispatch(Notice::Held);
    let counts = DiffCounts { cleared_fields, unknown, ..DiffCounts::default() };
    held.intent.changes = TargetChanges::Read(counts);
    held
}

/// The same, with every text as long as it can be.
pub(crate) fn longest(notice: Notice, sign: &str) -> Dispatch {
    let (mut held, long) = (losing(u64::MAX / 2_000, u64::MAX / 2_000), sign.repeat(4_096));
    (held.destination, held.agent) = (long.clone(), long.clone());
    (held.row.notice, held.row.actor) = (notice, long.clone());
    (held.trigger, held.row.reason) = (Some(long.clone()), Some(long.clone()));
    let names = vec![long.clone()];
    held.intent.needs = vec![NotifiedNeed { count: 1, names, ..NotifiedNeed::default() }; 8];
    held.intent.asked = (0..100).map(|id| (AgentId(id), long.clone())).collect();
    held.intent.approvers = vec![long.clone(); 8];
    held.reasons = vec![held.reasons[0].clone(); 9];
    for (at, reason) in held.reasons.iter_mut().enumerate() {
        reason.message = format!("{at}{long}");
    }
    held
}
