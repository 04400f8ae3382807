//! The counters of a backtest: budgets, order rules, dedup windows and rate limits, in memory.
//!
//! Invariant: they never read or write the real ledger, and what has expired leaves memory.

use alloc::sync::Arc;
use alloc::vec::Vec;

use policy::{Facts, PolicySet, RuleKind};
use tlog::Edge;
use types::codec::encode;
use types::{AgentId, Digest, LogIndex, LogTime, NamespaceId, NodeId, Phase, Stamp};

use crate::decide::intents::expire::tick;
use crate::decide::judgement::history::{ALL_SUBMITS, History};
use crate::decide::judgement::{Occasion, judge};
use crate::decide::release::context::Context;
use crate::forms::intents::Head;
use crate::forms::rules::PolicyHead;
use crate::forms::trial::{Share, TrialVerdict};
use crate::forms::{Fault, Reply, Stop, namespace_of, table};
use crate::query::rules::policies::PolicyInForce;
use crate::query::{Direction, MapState, Overlay, Read, Visit};
use crate::record::Recorder;

/// The counters belong to one policy set, so one namespace is enough.
const NAMESPACE: NamespaceId = NamespaceId::DEFAULT;

/// The counters of one policy set.
pub struct Counters {
    rows: MapState,
    policy: PolicyInForce,
    /// Whether a rate limit counts all submits of an agent.
    counts_submits: bool,
    /// The number of sessions so far, which keeps their rows of the schedule apart.
    sessions: u64,
}

/// A run of changes to the counters.
pub struct CounterSession<'c> {
    recorder: Recorder<&'c Counters>,
    counters: &'c Counters,
    time: LogTime,
}

/// Why a backtest judges an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BacktestStep {
    /// It is submitted.
    Submit,
    /// It is submitted to roll another intent back.
    Rollback,
    /// It is already stored, so dedup windows and rate limits do not stop it.
    Again,
}

impl Counters {
    /// The policy version that facts must be extracted for.
    pub const POLICY_VERSION: u64 = 1;

    /// Empty counters.
    #[must_use]
    pub fn new(set: Arc<PolicySet>) -> Self {
        let (version, digest) = (Self::POLICY_VERSION, set.digest);
        let head =
            PolicyHead { version, digest, applied_at: LogTime(0), by: AgentId(0), origin: None };
        let rows = MapState([(table::policy_head(NAMESPACE), encode(&head))].into());
        let counts_submits = set.scopes().flat_map(|scope| set.rules_of(scope)).any(|rule| {
            matches!(&rule.kind, RuleKind::RateLimits(limits) if limits.is_of_gate.is_none())
        });
        let policy = PolicyInForce { version, digest: Some(digest), set };
        Self { rows, policy, counts_submits, sessions: 0 }
    }

    /// The number of rows in memory.
    #[must_use]
    pub fn rows(&self) -> usize {
        self.rows.0.len()
    }

    /// Makes changes in the order of their times, and then deletes what has expired.
    ///
    /// # Errors
    /// Those of `change`, after which the counters must not be used.
    pub fn update<T, E: From<Fault>>(
        &mut self,
        change: impl FnOnce(&mut CounterSession<'_>) -> Result<T, E>,
    ) -> Result<T, E> {
        let (result, time) =
            self.session(|session| Ok::<_, E>((change(session)?, session.time)))?;
        while self.session(|session| session.expire(time))? {}
        Ok(result)
    }

    fn session<T, E: From<Fault>>(
        &mut self,
        change: impl FnOnce(&mut CounterSession<'_>) -> Result<T, E>,
    ) -> Result<T, E> {
        self.sessions = self.sessions.saturating_add(1);
        let recorder = Recorder::new(Overlay::new(&*self), Edge::new());
        let mut session = CounterSession { recorder, counters: self, time: LogTime(0) };
        let result = change(&mut session)?;
        session.recorder.end_entry(LogIndex(self.sessions))?;
        let writes = session.recorder.into_parts().0.into_writes();
        self.rows.write(&writes);
        Ok(result)
    }
}

impl CounterSession<'_> {
    /// Judges an intent at a time, and changes nothing.
    ///
    /// # Errors
    /// [`Fault`] if a row does not decode; so for every method here.
    pub fn judge(
        &self,
        now: LogTime,
        head: &Head,
        facts: &Facts,
        step: BacktestStep,
    ) -> Result<TrialVerdict, Fault> {
        let history = match step {
            BacktestStep::Submit => History::Backtest(head.id),
            BacktestStep::Rollback | BacktestStep::Again => History::None,
        };
        let context = Context::at(&self.recorder.ledger, NAMESPACE, now);
        let occasion = Occasion::Trial { agent: head.agent, history };
        let judged = judge(&context, &self.counters.policy, facts, occasion)?;
        Ok(TrialVerdict::new(judged, facts, step == BacktestStep::Rollback))
    }

    /// Counts a stored submit in the rate limits of its agent, and in those of these scopes.
    ///
    /// # Errors
    /// See [`Self::judge`].
    pub fn count(&mut self, now: LogTime, agent: AgentId, scopes: &[Digest]) -> Result<(), Fault> {
        self.time = now;
        if self.counters.counts_submits {
            self.recorder.count_trial(NAMESPACE, now, agent, &[ALL_SUBMITS])?;
        }
        self.recorder.count_trial(NAMESPACE, now, agent, scopes)
    }

    /// Follows an intent from the phase in its head to another one. A new intent starts from
    /// `held`.
    ///
    /// # Errors
    /// See [`Self::judge`].
    pub fn follow(
        &mut self,
        now: LogTime,
        head: &Head,
        phase: Phase,
        share: &mut Share,
    ) -> Result<(), Fault> {
        self.time = now;
        self.recorder.follow_trial(NAMESPACE, now, head, phase, share)
    }

    /// Runs one tick, and returns whether more is due.
    fn expire(&mut self, time: LogTime) -> Result<bool, Fault> {
        if time == LogTime(0) {
            return Ok(false);
        }
        let stamp = Stamp { index: LogIndex(0), position: 0, time, proposer: NodeId(0) };
        let done = match tick(self.counters, stamp) {
            Ok(done) => done,
            Err(Stop::Fault(fault)) => return Err(fault),
            Err(Stop::Refused(_)) => unreachable!("a tick is never refused"),
        };
        for event in &done.events {
            self.recorder.record(stamp, namespace_of(event, NAMESPACE), event)?;
        }
        Ok(done.reply == Reply::Ticked { more: true })
    }
}

impl Read for Counters {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        self.rows.get(key)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        self.rows.scan(from, to, direction, visit)
    }

    fn compiled(&self, _: NamespaceId, _: u64) -> Result<Arc<PolicySet>, Fault> {
        Ok(self.policy.set.clone())
    }
}
