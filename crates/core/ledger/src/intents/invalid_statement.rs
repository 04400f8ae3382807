//! A statement that its preview shows can never run is blocked before anybody is asked.
//!
//! Invariant: an intent that people have seen or revised is left to them.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{Feature, LogTime, Outcome, Phase, Reason, RuleSource};

use crate::command::preview::EndReading;
use crate::event::Event;
use crate::event::intent::Ended;
use crate::event::parts::Judgement;
use crate::event::preview::PreviewEvent;
use crate::intents::judge::by_policy;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::preview::PreviewRow;
use crate::rows::{Decided, Decision, Head};

/// The rule that the reason names.
const RULE: &str = "invalid_statement";

/// Whether the end of this reading blocks its intent.
pub(crate) fn applies(ledger: &impl Read, head: &Head, end: &EndReading) -> Result<bool, Fault> {
    let is_unseen = end.reading.number == 1 && head.revised.is_none() && !head.was_allowed;
    Ok(end.is_invalid && is_unseen && state::has_feature(ledger, Feature::SqlEffects)?)
}

/// Records the failed reading and ends the intent.
pub(crate) fn block(now: LogTime, head: &Head, decision: Decision, row: PreviewRow) -> Vec<Event> {
    let why = row.fault.as_deref().unwrap_or_default();
    let message = alloc::format!("The statement cannot run: {why}");
    let decided = Decided { reason: Some(message.clone()), ..by_policy(now) };
    let reason = Reason {
        source: RuleSource::System,
        rule: RULE.into(),
        outcome: Outcome::Block,
        message,
        place: types::SourceLocation::default(),
        hits: Vec::new(),
        hits_total: 0,
        identity: None,
    };
    let judgement = Judgement {
        decision: Decision { outcome: Outcome::Block, reasons: alloc::vec![reason], ..decision },
        approval: head.approval.clone(),
        revision: head.revision,
    };
    let (intent, judgement) = (head.id, Some(Box::new(judgement)));
    alloc::vec![
        Event::Preview(PreviewEvent::RowsRead { intent, row: Box::new(row), judgement }),
        Event::Ended(Ended { intent, phase: Phase::Blocked, decided }),
    ]
}

/// Whether [`block`] made this decision.
pub(crate) fn is_cause_of(decision: &Decision) -> bool {
    decision.reasons.iter().any(|one| one.source == RuleSource::System && one.rule == RULE)
}
