//! A statement that its preview shows can never run is blocked before anybody is asked.
//!
//! Invariant: an intent is left to people who have seen its preview, revised it or voted on it.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{Feature, LogTime, Outcome, Phase, Reason};

use crate::decide::intents::judge::by_policy;
use crate::forms::intents::{Decided, Decision, Ended, Head, Judgement};
use crate::forms::previews::{EndReading, PreviewEvent, PreviewRow};
use crate::forms::{Event, Fault};
use crate::query::{Read, previews, state};

/// The rule that the reason names.
const INVALID_STATEMENT: &str = "invalid_statement";

/// Whether the end of this reading blocks its intent.
pub(crate) fn applies(
    ledger: &impl Read,
    head: &Head,
    before: &PreviewRow,
    end: &EndReading,
) -> Result<bool, Fault> {
    let is_first = match end.reading.number {
        2 => before.awaits_first_rows() && head.approval.votes.is_empty(),
        number => number == 1,
    };
    let is_unseen = is_first && head.revised.is_none() && !head.was_allowed;
    Ok(end.is_invalid && is_unseen && state::has_feature(ledger, Feature::SqlEffects)?)
}

/// Records the failed reading and ends the intent.
pub(crate) fn block(now: LogTime, head: &Head, decision: Decision, row: PreviewRow) -> Vec<Event> {
    let why = row.fault.as_deref().unwrap_or_default();
    let message = alloc::format!("The statement cannot run: {why}");
    let decided = Decided { reason: Some(message.clone()), ..by_policy(now) };
    let reason = Reason { outcome: Outcome::Block, ..previews::reason(INVALID_STATEMENT, message) };
    let judgement = Judgement {
        decision: Decision { outcome: Outcome::Block, reasons: alloc::vec![reason], ..decision },
        approval: head.approval.clone(),
        revision: head.revision,
        is_final: true,
    };
    let (intent, judgement) = (head.id, Some(Box::new(judgement)));
    alloc::vec![
        Event::Preview(PreviewEvent::RowsRead { intent, row: Box::new(row), judgement }),
        Event::Ended(Ended { intent, phase: Phase::Blocked, decided }),
    ]
}
