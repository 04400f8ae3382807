//! A preview that meets a passing fault is retried for as long as its intent is held. People can
//! decide meanwhile.
//!
//! Invariant: such a fault costs no vote, and a retry never replaces rows that were approved.

use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;

use types::{Feature, Outcome, Phase, Reason};

use crate::decide::intents::judge::approval_digest;
use crate::decide::release::context::Context;
use crate::decide::transition::Transition;
use crate::forms::intents::{Content, Decision, Head};
use crate::forms::previews::{EndReading, PREVIEW_FAILED, PreviewEvent, PreviewRetry, PreviewRow};
use crate::forms::{Effect, Event, Fault, Reply};
use crate::query::previews::reason;
use crate::query::{Read, outward, state};

/// How the reason of a failed reading begins.
pub(super) const UNREAD: &str = "What it would change could not be read at its target";

/// The retry that follows this end of a reading, if one does.
pub(super) fn after(
    ledger: &impl Read,
    before: &PreviewRow,
    end: &EndReading,
) -> Result<Option<PreviewRetry>, Fault> {
    let is_retried = end.may_pass && state::has_feature(ledger, Feature::PreviewRetries)?;
    let why = end.fault.clone().filter(|_| is_retried && end.rows.is_none());
    let failures = before.retry.as_ref().map_or(0, |retry| retry.failures).saturating_add(1);
    Ok(why.map(|why| PreviewRetry { wanted: before.wanted.unwrap_or_default(), why, failures }))
}

/// What a passing fault does if people could already decide: their preview and their votes stay.
/// `None` if the fault has to be recorded as a failed reading.
pub(super) fn postpone(
    head: &Head,
    before: &PreviewRow,
    retry: &PreviewRetry,
) -> Option<Transition> {
    // It was approved during the reading, and its claim asks for the rows.
    if head.phase != Phase::Held {
        return Some(Transition::reply(Reply::Done));
    }
    let has_rows = before.rows.is_some() && before.revision == head.revision;
    (before.retry.is_some() || (has_rows && !retry.wanted.is_void)).then(|| Transition {
        reply: Reply::Done,
        events: Vec::from([Event::Preview(PreviewEvent::Postponed {
            intent: head.id,
            retry: retry.clone(),
            reason: Box::new(explain(retry, has_rows)),
        })]),
        effects: Vec::from([Effect::PhaseChanged(head.id)]),
    })
}

/// The reason that names the fault, and says what the gate may still do by itself.
pub(super) fn explain(retry: &PreviewRetry, has_rows: bool) -> Reason {
    let failure = match has_rows {
        true => "Its preview could not be refreshed, and shows the earlier values",
        false => UNREAD,
    };
    let next = match retry.wanted.may_allow {
        true => ", and then allows this without a reviewer if no rule objects",
        false => "",
    };
    let why = &retry.why;
    reason(PREVIEW_FAILED, format!("{failure}: {why}. The gate retries until it can read{next}"))
}

/// Rows that have arrived for an intent, with the judgement on them.
pub(super) struct LateRows<'a> {
    pub(super) before: &'a PreviewRow,
    pub(super) row: &'a PreviewRow,
    pub(super) decision: &'a Decision,
    pub(super) rule: &'a policy::ApprovalRule,
}

impl LateRows<'_> {
    /// Whether votes that were cast without a preview still count. They do if the rows give the
    /// rules nothing new to say. For a statement, such a vote approves no row.
    pub(super) fn keep_votes(
        &self,
        context: &Context<'_, impl Read>,
        head: &Head,
        content: &Content,
    ) -> Result<bool, Fault> {
        let (ledger, namespace, before) = (context.ledger, context.namespace, self.before);
        let Some(rows) = self.row.rows else { return Ok(false) };
        let is_void = before.wanted.is_some_and(|wanted| wanted.is_void);
        let is_unchanged = before.awaits_first_rows() || (before.rows == Some(rows) && !is_void);
        let is_new = |reason: &Reason| {
            reason.outcome > Outcome::Allow
                && !content.decision.reasons.iter().any(|shown| shown.is_same_as(reason))
        };
        if !is_unchanged
            || head.approval.votes.is_empty()
            || self.decision.reasons.iter().any(is_new)
            || !state::has_feature(ledger, Feature::PreviewRetries)?
        {
            return Ok(false);
        }
        let serving = outward::serving(ledger, namespace, &content.proposal.destination)?;
        if rows.counts.records > 0 && serving.is_some_and(|found| found.takes_statements()) {
            return Ok(false);
        }
        let mut same = head.clone();
        same.approval.rule = self.rule.clone();
        let unread = Decision { rows: None, ..self.decision.clone() };
        Ok(approval_digest(namespace, &same, content, &unread) == head.approval.digest)
    }
}
