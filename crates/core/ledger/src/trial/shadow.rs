//! Gates in shadow mode: they judge each submit, and what they say is only recorded.
//!
//! Their counters are in the same tables as the enforced ones, under digests of their own.
//! Invariant: nothing here changes a decision, a reply or a counter that an enforced rule reads.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::codec::decode;
use types::{AgentId, IntentId, LogTime, NamespaceId, Outcome, Phase, RuleSource, Stamp};

use crate::audit::LeafBody;
use crate::audit::leaf::{LeafDetail, LeafLists, LeafReason, LeafShadow};
use crate::command::Submit;
use crate::event::Event;
use crate::intents::judge::{LedgerWorld, Nothing, PolicyInForce, run};
use crate::query::state;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::rows::Head;
use crate::rules::events::RulesEvent;
use crate::table::{self, Table};
use crate::trial::forms::{ShadowJudged, ShadowVerdict, Share, TrialVerdict};

/// What the gates in shadow mode said about an intent, if any matched it.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn shadow_verdict(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<Option<ShadowVerdict>, Fault> {
    state::row(ledger, &verdict_key(namespace, intent), |bytes| decode(bytes, "shadow verdict"))
}

/// The intent's share in the counters of those gates.
pub(crate) fn share(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Share>, Fault> {
    if head.counts_in_shadow.is_none() {
        return Ok(None);
    }
    state::row(ledger, &share_key(namespace, head.id), |bytes| decode(bytes, "shadow share"))
}

/// Judges a submit that is about to be stored by the gates in shadow mode.
pub(crate) fn judged(
    ledger: &impl Read,
    (namespace, now): (NamespaceId, LogTime),
    agent: AgentId,
    command: &Submit,
    policy: &PolicyInForce,
) -> Result<Option<Event>, Fault> {
    let facts = command.shadow.as_deref();
    let Some(facts) = facts.filter(|facts| facts.policy_version == policy.version) else {
        return Ok(None);
    };
    let is_rollback = command.proposal.undoes.is_some();
    let mut judged = match is_rollback {
        true => run(&Nothing, agent, now, policy, facts)?,
        false => run(&LedgerWorld { ledger, namespace, agent, now }, agent, now, policy, facts)?,
    };
    judged.check_accounts(ledger, (namespace, now), &policy.set)?;
    // The built-in rules belong to the real decision.
    judged.reasons.retain(|reason| reason.source != RuleSource::System);
    let judged = ShadowJudged {
        intent: command.intent,
        verdict: TrialVerdict::new(judged, facts, is_rollback),
        answers: (!facts.findings.is_empty()).then(|| facts.answers().to_vec()),
    };
    Ok(Some(Event::Rules(Box::new(RulesEvent::ShadowJudged(judged)))))
}

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_shadow(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        ShadowJudged { intent, verdict, answers }: &ShadowJudged,
    ) -> Result<(), Fault> {
        let (at, outcome) = ((namespace, stamp.time), verdict.outcome);
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        if outcome < Outcome::Duplicate && head.phase != Phase::Blocked {
            self.count_trial(at, head.agent, &verdict.counted_in)?;
            if !verdict.share.is_empty() {
                let (mut share, new) =
                    (verdict.share.clone(), Head { phase: Phase::Held, ..head.clone() });
                self.follow_trial(at, &new, head.phase, &mut share)?;
                self.ledger.put_encoded(share_key(namespace, *intent), &share);
                head.counts_in_shadow = Some(true);
                self.ledger.put_encoded(table::intent(namespace, *intent), &head);
            }
        }
        if let Some(answers) = answers.clone() {
            let row = ShadowVerdict { outcome, reasons: verdict.reasons.clone(), answers };
            self.ledger.put_encoded(verdict_key(namespace, *intent), &row);
        }
        if outcome == Outcome::Allow {
            return Ok(());
        }
        let reasons = verdict.reasons.iter().map(LeafReason::from).collect();
        let (LeafLists { reasons, .. }, _) = LeafLists { reasons, windows: Vec::new() }.divided();
        let body = LeafBody::Shadow(Box::new(LeafShadow { outcome, reasons }));
        self.leaf(stamp, namespace, None, Some(*intent), body, &LeafDetail::default())
    }

    /// Updates the counters of gates in shadow mode for an intent that enters another phase.
    pub(crate) fn follow_in_shadow(
        &mut self,
        (namespace, now): (NamespaceId, LogTime),
        head: &mut Head,
        phase: Phase,
    ) -> Result<(), Fault> {
        let Some(mut share) = share(&self.ledger, namespace, head)? else { return Ok(()) };
        let booked_at = share.booked_at;
        self.follow_trial((namespace, now), head, phase, &mut share)?;
        if phase.is_terminal() {
            self.ledger.delete(share_key(namespace, head.id));
            head.counts_in_shadow = None;
        } else if share.booked_at != booked_at {
            self.ledger.put_encoded(share_key(namespace, head.id), &share);
        }
        Ok(())
    }

    /// Deletes what gates in shadow mode have found in an intent.
    pub(crate) fn erase_shadow(
        &mut self,
        namespace: NamespaceId,
        head: &mut Head,
    ) -> Result<(), Fault> {
        if head.counts_in_shadow.take().is_some() {
            self.ledger.delete(share_key(namespace, head.id));
        }
        // Deleting a row that does not exist would change the write hash of older logs.
        if self.ledger.get(&verdict_key(namespace, head.id))?.is_some() {
            self.ledger.delete(verdict_key(namespace, head.id));
        }
        Ok(())
    }
}

fn verdict_key(namespace: NamespaceId, intent: IntentId) -> Vec<u8> {
    table::with_u64(namespace, Table::ShadowVerdicts, intent.0)
}

fn share_key(namespace: NamespaceId, intent: IntentId) -> Vec<u8> {
    table::with_u64(namespace, Table::ShadowShares, intent.0)
}
