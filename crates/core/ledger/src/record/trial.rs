//! Recording what rules on trial say, and following their counters as an intent changes its phase.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{AgentId, Digest, LogTime, NamespaceId, Outcome, Phase, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, LeafLists, LeafReason, LeafShadow};
use crate::forms::intents::Head;
use crate::forms::trial::{ShadowJudged, ShadowVerdict, Share};
use crate::forms::{Fault, table};
use crate::query::quotas::Counted;
use crate::query::sameness::windows::Change;
use crate::query::trial::{share, share_key, verdict_key};
use crate::query::{Read, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    /// Updates the counters of rules on trial for an intent that goes from the phase in its head to
    /// another one. A new intent starts from `held`.
    pub(crate) fn follow_trial(
        &mut self,
        namespace: NamespaceId,
        now: LogTime,
        head: &Head,
        phase: Phase,
        share: &mut Share,
    ) -> Result<(), Fault> {
        if let Some(grounds) = share.grounds.as_deref() {
            let mut own = Head { booked_at: share.booked_at, ..head.clone() };
            if head.phase == Phase::Held && phase == Phase::Allowed {
                self.book(now, namespace, &mut own, Some(grounds))?;
            }
            self.settle_grounds(namespace, now, &mut own, phase, Some(grounds), share.is_rollback)?;
            share.booked_at = own.booked_at;
        }
        let change = self.window_change(head, phase)?;
        self.change_held_windows(namespace, now, head, &share.windows, change)?;
        if change == Change::Released {
            share.windows.clear();
        }
        Ok(())
    }

    /// Counts a submit in the rate limits of these scopes.
    pub(crate) fn count_trial(
        &mut self,
        namespace: NamespaceId,
        now: LogTime,
        agent: AgentId,
        scopes: &[Digest],
    ) -> Result<(), Fault> {
        let mut add = |scope| self.add_rate(&Counted::of(namespace, scope, agent), now);
        scopes.iter().try_for_each(&mut add)
    }

    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_shadow(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        ShadowJudged { intent, verdict, answers }: &ShadowJudged,
    ) -> Result<(), Fault> {
        let outcome = verdict.outcome;
        let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
        if outcome < Outcome::Duplicate && head.phase != Phase::Blocked {
            self.count_trial(namespace, stamp.time, head.agent, &verdict.counted_in)?;
            if !verdict.share.is_empty() {
                let (mut share, new) =
                    (verdict.share.clone(), Head { phase: Phase::Held, ..head.clone() });
                self.follow_trial(namespace, stamp.time, &new, head.phase, &mut share)?;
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
        namespace: NamespaceId,
        now: LogTime,
        head: &mut Head,
        phase: Phase,
    ) -> Result<(), Fault> {
        let Some(mut share) = share(&self.ledger, namespace, head)? else { return Ok(()) };
        let booked_at = share.booked_at;
        self.follow_trial(namespace, now, head, phase, &mut share)?;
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
