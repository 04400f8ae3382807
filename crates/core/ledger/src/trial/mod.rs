//! Rules on trial: they judge real intents with counters of their own, and decide nothing.
//!
//! `shadow` tries gates as intents arrive, and `counters` serves backtests of past intents. Both
//! use the code that books, settles and expires the real counters. `rehearsal` tries policies on
//! the intents that are still open.
//! Invariant: an intent counts as it really went on, unless the rules on trial would have refused
//! it. So an intent that they would only have held counts as if people had approved it.

pub(crate) mod counters;
pub(crate) mod forms;
pub(crate) mod rehearsal;
pub(crate) mod shadow;

use alloc::string::ToString;
use alloc::vec::Vec;

use policy::Facts;
use types::{AgentId, Digest, LogTime, NamespaceId, Outcome, Phase, Reason};

use crate::intents::judge::Judged;
use crate::intents::preview;
use crate::quota::rates::Counted;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::Refusal;
use crate::rows::Head;
use crate::sameness::windows::Change;
use crate::trial::forms::{Share, TrialVerdict};

impl TrialVerdict {
    /// A request that the ledger would refuse without storing it counts as blocked.
    fn new(judged: Judged, facts: &Facts, is_rollback: bool) -> Self {
        let Judged { mut reasons, windows, approvals, grounds, counted_in, .. } = judged;
        reasons.retain(|reason| reason.outcome > Outcome::Allow);
        let refusal = match &facts.profile_fault {
            _ if facts.peer_uncovered => Some(("no_policy", Refusal::NothingCovers)),
            Some(fault) => Some(("require_profile", Refusal::Profile(fault.clone()))),
            None => None,
        };
        if let Some((rule, refusal)) = refusal {
            let reason = preview::reason(rule, refusal.to_string());
            // The rule that causes the refusal may have a reason too, which knows its place.
            let own = reasons.iter().position(|reason| reason.rule == rule);
            let reason = own.map_or(reason, |at| reasons.remove(at));
            reasons.insert(0, Reason { outcome: Outcome::Block, ..reason });
        }
        let windows = windows.iter().map(|window| (window.fingerprint, window.window_ms));
        let share = Share {
            grounds: grounds.filter(|grounds| grounds.touches_accounts()),
            windows: windows.filter(|_| !is_rollback).collect(),
            booked_at: None,
            is_rollback,
        };
        Self {
            outcome: reasons.first().map_or(Outcome::Allow, |reason| reason.outcome),
            reasons,
            approvals: approvals.count.max(1),
            share,
            counted_in: if is_rollback { Vec::new() } else { counted_in },
        }
    }
}

impl<R: Read> Recorder<R> {
    /// Updates the counters of rules on trial for an intent that goes from the phase in its head to
    /// another one. A new intent starts from `held`.
    fn follow_trial(
        &mut self,
        (namespace, now): (NamespaceId, LogTime),
        head: &Head,
        phase: Phase,
        share: &mut Share,
    ) -> Result<(), Fault> {
        if let Some(grounds) = share.grounds.as_deref() {
            let mut own = Head { booked_at: share.booked_at, ..head.clone() };
            if head.phase == Phase::Held && phase == Phase::Allowed {
                self.book(now, namespace, &mut own, Some(grounds))?;
            }
            let booked = (Some(grounds), share.is_rollback);
            self.settle_grounds((namespace, now), &mut own, phase, booked)?;
            share.booked_at = own.booked_at;
        }
        let change = self.window_change(head, phase)?;
        self.change_held_windows((namespace, now), head, &share.windows, change)?;
        if change == Change::Released {
            share.windows.clear();
        }
        Ok(())
    }

    /// Counts a submit in the rate limits of these scopes.
    fn count_trial(
        &mut self,
        (namespace, now): (NamespaceId, LogTime),
        agent: AgentId,
        scopes: &[Digest],
    ) -> Result<(), Fault> {
        let mut add = |scope| Counted::of(namespace, scope, agent).add(&mut self.ledger, now);
        scopes.iter().try_for_each(&mut add)
    }
}
