//! Tries other policies on the open intents, with the code that decides their release.
//!
//! Invariant: its writes stay in memory.

use alloc::sync::Arc;
use alloc::vec::Vec;

use policy::{Facts, PolicySet};
use types::{
    AgentId, Destination, IntentId, LogIndex, LogTime, NamespaceId, NodeId, Outcome, Phase, Stamp,
};

use crate::decide::release::context::{Context, Stored};
use crate::decide::release::review::Claimant;
use crate::decide::release::{self, Request, Verdict};
use crate::decide::rules::check::Pending;
use crate::decide::rules::verdict::{LastVote, at_last_vote};
use crate::forms::intents::Head;
use crate::forms::rules::{PolicyHead, RulesEvent};
use crate::forms::{Event, Fault, Reply, Stop, table};
use crate::query::undo::undos::is_under_way;
use crate::query::{Direction, Overlay, Read, Visit, outward, state};
use crate::record::Recorder;

/// A namespace as it would be right after some policies were applied.
pub struct Rehearsal<'s> {
    state: &'s dyn Read,
    recorder: Recorder<WithPolicies<'s>>,
    namespace: NamespaceId,
    version: u64,
    stamp: Stamp,
}

/// State with one more version of the policies.
struct WithPolicies<'s> {
    state: &'s dyn Read,
    version: u64,
    set: Arc<PolicySet>,
}

impl<'s> Rehearsal<'s> {
    /// Applies the policies at a time.
    ///
    /// # Errors
    /// [`Fault`] if state cannot be read; so for every method here.
    pub fn new(
        state: &'s dyn Read,
        namespace: NamespaceId,
        set: Arc<PolicySet>,
        now: LogTime,
    ) -> Result<Self, Fault> {
        let version = state::policy_head(state, namespace)?.map_or(0, |head| head.version) + 1;
        let head = PolicyHead {
            version,
            digest: set.digest,
            applied_at: now,
            by: AgentId(0),
            origin: None,
        };
        let mut ledger = Overlay::new(WithPolicies { state, version, set });
        ledger.put_encoded(table::policy_head(namespace), &head);
        let recorder = Recorder::new(ledger, tlog::Edge::default());
        let stamp = Stamp { index: LogIndex(0), position: 0, time: now, proposer: NodeId(0) };
        Ok(Self { state, recorder, namespace, version, stamp })
    }

    /// The policy version that facts must be extracted for.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Of the oldest intents in a phase, those that could still run; and how many newer ones there
    /// are. Undos and their steps are left out.
    ///
    /// # Errors
    /// See [`Self::new`].
    pub fn open_intents(&self, phase: Phase, limit: usize) -> Result<(Vec<Head>, u64), Fault> {
        let Self { state, namespace, .. } = *self;
        let key = |id| table::intent_by_phase(namespace, table::phase_byte(phase), IntentId(id));
        let (mut ids, mut more) = (Vec::new(), 0);
        state.scan(&key(0), &key(u64::MAX), Direction::Ascending, &mut |key, _| {
            if ids.len() < limit {
                ids.extend(table::last_u64(key).map(IntentId));
            } else {
                more += 1;
            }
            state::go_on(true)
        })?;
        let mut heads = Vec::new();
        for id in ids {
            let head = state::expect_head(state, namespace, id)?;
            let decision = state::content(state, namespace, id, head.revision)?.decision;
            let is_stopped = decision.outcome == Outcome::Block || decision.unchecked().is_some();
            let may_run = phase != Phase::InDoubt || is_under_way(state, namespace, &head)?;
            if head.undo.is_none() && self.stamp.time < head.expires_at && may_run && !is_stopped {
                heads.push(head);
            }
        }
        Ok((heads, more))
    }

    /// Whether the policies stop an intent at its next claim or vote. An intent that they
    /// release uses its room in their budgets.
    ///
    /// # Errors
    /// See [`Self::new`].
    pub fn stops(&mut self, head: &Head, facts: &Facts) -> Result<bool, Fault> {
        let Self { namespace, stamp, .. } = *self;
        let context = Context { ledger: &self.recorder.ledger, namespace, stamp };
        let intent = Stored { head, facts: Some(facts) };
        if head.phase == Phase::Held {
            let instead = release::before_vote(&context, intent)?;
            return Ok(instead
                .is_some_and(|done| matches!(done.reply, Reply::PolicyChanged { .. }))
                || (!self.passes_last_vote(context.ledger, head, Some(facts))?
                    && self.passes_last_vote(&self.state, head, None)?));
        }
        if head.phase == Phase::InDoubt {
            let serving = outward::serving_intent(self.state, namespace, head)?;
            let Some(destination) = serving.as_deref() else { return Ok(false) };
            return Ok(!release::is_released(&context, Request::Resume { intent, destination })?);
        }
        let events =
            match release::decide(&context, Request::Claim { intent, by: Claimant::Caller }) {
                Ok(Verdict::Released(events)) => events,
                Ok(_) | Err(Stop::Refused(_)) => return Ok(true),
                Err(Stop::Fault(fault)) => return Err(fault),
            };
        for event in &events {
            if let Event::Rules(rules) = event
                && matches!(**rules, RulesEvent::Rebooked { .. })
            {
                self.recorder.record(stamp, namespace, event)?;
            }
        }
        Ok(false)
    }

    fn passes_last_vote(
        &self,
        ledger: &impl Read,
        head: &Head,
        facts: Option<&Facts>,
    ) -> Result<bool, Fault> {
        match at_last_vote(
            &Context { ledger, namespace: self.namespace, stamp: self.stamp },
            head,
            facts,
            &mut Pending::default(),
        ) {
            Ok(vote) => Ok(matches!(vote, LastVote::Allows(_))),
            Err(Stop::Refused(_)) => Ok(false),
            Err(Stop::Fault(fault)) => Err(fault),
        }
    }
}

impl Read for WithPolicies<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        self.state.get(key)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        self.state.scan(from, to, direction, visit)
    }

    fn compiled(&self, namespace: NamespaceId, version: u64) -> Result<Arc<PolicySet>, Fault> {
        if version == self.version {
            return Ok(self.set.clone());
        }
        self.state.compiled(namespace, version)
    }

    fn destinations(
        &self,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Destination>>, Fault> {
        self.state.destinations(namespace, version)
    }
}
