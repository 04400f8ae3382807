//! Replays audit leaves: submits are judged again, and later leaves update the counters.
//!
//! An intent counts as it really went on, with two exceptions. If the candidate refuses it, it
//! counts for nothing, and if the candidate allows what was stopped, it counts from that moment.

use std::collections::HashMap;
use std::ops::Range;

use ledger::decide::needs_preview;
use ledger::forms::audit::{Leaf, LeafBody, LeafReason};
use ledger::forms::intents::Head;
use ledger::forms::trial::{Share, TrialVerdict};
use ledger::query::{self, Read};
use ledger::session::{BacktestStep, CounterSession};
use policy::Facts;
use policy_compiler::Traffic;
use types::{
    Destination, Digest, IntentId, LogIndex, LogTime, NamespaceId, Outcome, Phase, Reason,
};

use super::gaps::Gaps;
use super::past::{Past, Preview};
use super::report::Report;
use crate::errors::GateError;
use crate::intents::engines::InForce;
use crate::intents::stored::{History, Material, Reading};
use crate::people::nominees::{Candidates, Nominator};

/// The state between two leaves.
pub(super) struct Replay {
    namespace: NamespaceId,
    candidate: InForce,
    /// The ledger keeps no earlier state of its people, so today's stand in for them.
    people: Candidates,
    /// The leaves whose submits are compared. Earlier ones only fill the counters.
    pub(super) period: Range<u64>,
    /// Whether the candidate has rules that depend on earlier intents.
    has_counters: bool,
    open: HashMap<IntentId, Box<Open>>,
    gaps: Gaps,
    pub(super) report: Report,
    pub(super) traffic: Traffic,
    /// The bytes of payloads that were read since this was last reset.
    pub(super) payload_bytes: usize,
}

/// An intent that has more leaves to come.
struct Open {
    /// Its head, with the phase that it has for the candidate at this point of the log.
    head: Head,
    /// The phase that it has really reached since, and the log index of that change.
    last: (Phase, LogIndex),
    share: Share,
    /// Whether its share is incomplete, because its payload or a look-up is missing.
    is_gap: bool,
    course: Course,
    /// The revision whose payload counts.
    revision: u32,
    /// The number of the newest reading of its target's rows, and the commitment to them.
    reading: Option<(u32, Digest)>,
    /// The past decision, until the leaf at which the candidate judges with the target's rows.
    waiting: Option<Past>,
}

/// How an intent continues under the candidate.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Course {
    AsRecorded,
    /// It is allowed, although it was really held or blocked.
    Ahead,
    /// Nothing that happens to it changes a counter.
    Over,
}

/// An intent with its facts under the candidate.
struct Examined {
    material: Material,
    facts: Facts,
    /// The reasons that are stored with it.
    reasons: Vec<Reason>,
}

/// Why an intent has no facts.
enum Missing {
    Payload,
    Preview,
}

impl Replay {
    pub(super) fn new(
        namespace: NamespaceId,
        candidate: InForce,
        period: Range<u64>,
        has_counters: bool,
    ) -> Self {
        let (open, gaps, report) = (HashMap::new(), Gaps::default(), Report::default());
        Self {
            namespace,
            traffic: Traffic::new(candidate.engine.set()),
            candidate,
            people: Candidates::new(namespace),
            period,
            has_counters,
            open,
            gaps,
            report,
            payload_bytes: 0,
        }
    }

    /// Notes that the counters lack what happened before this time.
    pub(super) fn begins_at(&mut self, live_since: LogTime) {
        self.gaps.note(live_since);
    }

    pub(super) fn open_intents(&self) -> usize {
        self.open.len()
    }

    /// Replays one leaf.
    pub(super) fn take(
        &mut self,
        state: &dyn Read,
        counters: &mut CounterSession<'_>,
        leaf: &Leaf,
    ) -> Result<(), GateError> {
        if leaf.namespace != self.namespace {
            return Ok(());
        }
        // An undo and its steps use no budget, and no rule holds them.
        if let Some(id) = leaf.intent.filter(|id| !self.open.contains_key(id))
            && leaf.body.phase().is_some()
            && self.head(state, id)?.undo.is_some()
        {
            return Ok(());
        }
        let open = match (&leaf.body, leaf.intent) {
            (LeafBody::DestinationsApplied { version, .. }, _) => {
                let engine = self.candidate.engine.clone();
                self.candidate = InForce::trying(engine, state, self.namespace, Some(*version))?;
                return Ok(());
            }
            (LeafBody::DuplicateRefused { .. }, _) => {
                self.report.refused_duplicates += u64::from(self.period.contains(&leaf.sequence));
                return Ok(());
            }
            (LeafBody::Submitted { phase, reasons, approvals_needed, .. }, Some(id)) => {
                let mut open = self.begin(state, id)?;
                self.submitted(state, counters, (leaf, &mut open), (reasons, *approvals_needed))?;
                open.enter(counters, leaf.time, *phase)?;
                open
            }
            (body, Some(id)) if body.phase().is_some() || matches!(body, LeafBody::RowsRead(_)) => {
                let mut open = match self.open.remove(&id) {
                    Some(open) => open,
                    None if !self.has_counters || body.phase().is_none() => return Ok(()),
                    None => self.adopt(state, counters, leaf, id)?,
                };
                self.went_on(state, counters, leaf, &mut open)?;
                open
            }
            _ => return Ok(()),
        };
        if open.is_gap {
            self.gaps.note(leaf.time);
        }
        let is_last = leaf.body.phase().is_some_and(|phase| (phase, leaf.index) == open.last);
        if open.waiting.is_some() || (self.has_counters && !is_last) {
            self.open.insert(open.head.id, open);
        }
        Ok(())
    }

    /// An intent as it is before its first decision.
    fn begin(&self, state: &dyn Read, id: IntentId) -> Result<Box<Open>, GateError> {
        let head = self.head(state, id)?;
        Ok(Box::new(Open {
            last: (head.phase, head.changed_index),
            head: Head { phase: Phase::Held, was_allowed: false, effect: None, ..head },
            share: Share::default(),
            is_gap: false,
            course: Course::AsRecorded,
            revision: 1,
            reading: None,
            waiting: None,
        }))
    }

    fn head(&self, state: &dyn Read, id: IntentId) -> Result<Head, GateError> {
        // Only the removal of a temporary namespace deletes intents.
        query::head(state, self.namespace, id)?.ok_or(GateError::NotFound("the intent"))
    }

    /// Judges a submit, and compares the verdict with the past one if it lies in the period.
    fn submitted(
        &mut self,
        state: &dyn Read,
        counters: &mut CounterSession<'_>,
        (leaf, open): (&Leaf, &mut Open),
        decided: (&[LeafReason], u32),
    ) -> Result<(), GateError> {
        let (agent, is_compared) = (open.head.agent, self.period.contains(&leaf.sequence));
        let Ok(examined) = self.examine(state, open, leaf.time)? else {
            self.report.not_judged.redacted += u64::from(is_compared);
            return Ok(counters.count(leaf.time, agent, &[])?);
        };
        let is_rollback = examined.material.proposal.undoes.is_some();
        let step = if is_rollback { BacktestStep::Rollback } else { BacktestStep::Submit };
        let mut verdict = counters.judge(leaf.time, &open.head, &examined.facts, step)?;
        let scopes = std::mem::take(&mut verdict.counted_in);
        open.share = std::mem::take(&mut verdict.share);
        let mut outcome = None;
        if is_compared {
            self.traffic.add(&examined.material.subject(&[]), &examined.facts);
            let span = (self.namespace, self.period.end);
            let past = Past::read(state, span, &open.head, decided, &examined.reasons)?;
            outcome = self.compare_or_wait(state, (leaf.time, open), (&examined, verdict), past)?;
        }
        let was_blocked = leaf.body.phase() == Some(Phase::Blocked);
        match outcome {
            Some(Outcome::Duplicate) => {}
            Some(Outcome::Block) => counters.count(leaf.time, agent, &[])?,
            None if was_blocked => counters.count(leaf.time, agent, &[])?,
            _ => counters.count(leaf.time, agent, &scopes)?,
        }
        let was_allowed = leaf.body.phase() == Some(Phase::Allowed);
        outcome.map_or(Ok(()), |outcome| open.decide(counters, leaf.time, outcome, was_allowed))
    }

    /// Compares the verdict on a submit, and returns its outcome. There is none if the candidate
    /// cannot judge, or first needs the target's rows.
    fn compare_or_wait(
        &mut self,
        state: &dyn Read,
        (now, open): (LogTime, &mut Open),
        (examined, mut verdict): (&Examined, TrialVerdict),
        past: Past,
    ) -> Result<Option<Outcome>, GateError> {
        let Examined { material, facts, .. } = examined;
        let serving = self.candidate.serving(&material.proposal.destination);
        let outcome = verdict.outcome.max(past.at_least);
        if outcome != Outcome::Duplicate && needs_preview(serving, outcome, facts) {
            let rows_decide =
                facts.wants_rows || serving.is_some_and(Destination::takes_statements);
            match past.preview {
                Preview::ReadAt(_) => {
                    open.waiting = Some(past);
                    return Ok(None);
                }
                Preview::NotNeeded if rows_decide => {
                    self.report.not_judged.missing_preview += 1;
                    return Ok(None);
                }
                Preview::NotNeeded | Preview::NeverRead => verdict.outcome = Outcome::Hold,
            }
        }
        self.compare(state, (now, open.head.id), (examined, &verdict), &past)
    }

    fn compare(
        &mut self,
        state: &dyn Read,
        (now, id): (LogTime, IntentId),
        (examined, verdict): (&Examined, &TrialVerdict),
        past: &Past,
    ) -> Result<Option<Outcome>, GateError> {
        if !examined.facts.wanted().is_empty() {
            self.report.not_judged.missing_lookup += 1;
            return Ok(None);
        }
        if past.differs_from(verdict) {
            if self.gaps.may_explain((self.candidate.engine.set(), now), past, verdict) {
                self.report.not_judged.incomplete_counters += 1;
                return Ok(None);
            }
            self.report.add_change(&self.head(state, id)?, &examined.material, past, verdict);
        }
        self.report.judged += 1;
        Ok(Some(verdict.outcome.max(past.at_least)))
    }

    /// Begins to follow an intent that was submitted before the counters began.
    fn adopt(
        &mut self,
        state: &dyn Read,
        counters: &CounterSession<'_>,
        leaf: &Leaf,
        id: IntentId,
    ) -> Result<Box<Open>, GateError> {
        let mut open = self.begin(state, id)?;
        open.revision = open.head.revision;
        if let Ok(Examined { facts, material, .. }) = self.examine(state, &mut open, leaf.time)? {
            let is_rollback = material.proposal.undoes.is_some();
            let step = if is_rollback { BacktestStep::Rollback } else { BacktestStep::Again };
            open.share = counters.judge(leaf.time, &open.head, &facts, step)?.share;
        }
        let was_held = matches!(leaf.body, LeafBody::Allowed | LeafBody::Revised(_));
        if !was_held && open.head.allowed_at.is_some_and(|at| at < leaf.time) {
            // Its booking is older than every window, but its success still leaves marks.
            (open.head.phase, open.head.was_allowed) = (Phase::Allowed, true);
            open.share.booked_at = Some(LogTime(0));
        }
        Ok(open)
    }

    /// Replays a later leaf of an intent.
    fn went_on(
        &mut self,
        state: &dyn Read,
        counters: &mut CounterSession<'_>,
        leaf: &Leaf,
        open: &mut Open,
    ) -> Result<(), GateError> {
        let is_as_recorded = open.course == Course::AsRecorded;
        match &leaf.body {
            LeafBody::Reported { effect, .. } | LeafBody::Resolved { effect, .. } => {
                open.head.effect = *effect;
            }
            LeafBody::RowsRead(read) => {
                // A failure that was not judged leaves the earlier rows in place.
                if read.rows.is_some() || read.outcome.is_some() {
                    open.reading = read.rows.map(|rows| (read.number, rows));
                }
                let is_awaited = |past: &mut Past| past.preview == Preview::ReadAt(leaf.sequence);
                if let Some(past) = open.waiting.take_if(is_awaited) {
                    return self.judge_with_rows(state, counters, (leaf, open), &past);
                }
                if is_as_recorded && read.rows.and(read.outcome).is_some() {
                    self.renew_grounds(state, counters, leaf.time, open)?;
                }
            }
            LeafBody::Revised(revised) if is_as_recorded => {
                counters.follow(leaf.time, &open.head, Phase::Cancelled, &mut open.share)?;
                (open.revision, open.reading) = (revised.revision, None);
                if let Some(share) = self.share_now(state, counters, leaf.time, open)? {
                    open.share = share;
                }
            }
            _ => {}
        }
        if let Some(phase) = leaf.body.phase() {
            open.enter(counters, leaf.time, phase)?;
        }
        if is_as_recorded && matches!(leaf.body, LeafBody::PolicyChanged { .. }) {
            // Look-ups that were read again may have changed its amounts.
            self.renew_grounds(state, counters, leaf.time, open)?;
        }
        Ok(())
    }

    fn judge_with_rows(
        &mut self,
        state: &dyn Read,
        counters: &mut CounterSession<'_>,
        (leaf, open): (&Leaf, &mut Open),
        past: &Past,
    ) -> Result<(), GateError> {
        let examined = match self.examine(state, open, leaf.time)? {
            Ok(examined) => examined,
            Err(missing) => {
                *match missing {
                    Missing::Payload => &mut self.report.not_judged.redacted,
                    Missing::Preview => &mut self.report.not_judged.missing_preview,
                } += 1;
                return Ok(());
            }
        };
        let mut verdict =
            counters.judge(leaf.time, &open.head, &examined.facts, BacktestStep::Again)?;
        open.share.grounds = verdict.share.grounds.take();
        match self.compare(state, (leaf.time, open.head.id), (&examined, &verdict), past)? {
            // Where both agree, the next leaves say how it went on.
            Some(outcome) if outcome != past.outcome => {
                open.decide(counters, leaf.time, outcome, false)
            }
            _ => Ok(()),
        }
    }

    fn renew_grounds(
        &mut self,
        state: &dyn Read,
        counters: &CounterSession<'_>,
        now: LogTime,
        open: &mut Open,
    ) -> Result<(), GateError> {
        if let Some(share) = self.share_now(state, counters, now, open)? {
            open.share.grounds = share.grounds;
        }
        Ok(())
    }

    /// What a held intent asks of the counters at this time, if that can be known.
    fn share_now(
        &mut self,
        state: &dyn Read,
        counters: &CounterSession<'_>,
        now: LogTime,
        open: &mut Open,
    ) -> Result<Option<Share>, GateError> {
        let Ok(Examined { facts, .. }) = self.examine(state, open, now)? else { return Ok(None) };
        let step =
            if open.share.is_rollback { BacktestStep::Rollback } else { BacktestStep::Again };
        Ok(Some(counters.judge(now, &open.head, &facts, step)?.share))
    }

    /// Extracts the facts of an intent from what was recorded up to a time.
    fn examine(
        &mut self,
        state: &dyn Read,
        open: &mut Open,
        time: LogTime,
    ) -> Result<Result<Examined, Missing>, GateError> {
        let (namespace, id) = (self.namespace, open.head.id);
        let (mut content, payload) =
            query::content_and_payload(state, namespace, id, open.revision)?;
        if content.redacted.is_some() {
            open.is_gap = true;
            return Ok(Err(Missing::Payload));
        }
        self.payload_bytes += payload.as_ref().map_or(0, Vec::len);
        let (reasons, salt) = (std::mem::take(&mut content.decision.reasons), content.salt);
        let mut material = Material::read(state, namespace, &open.head, content)?;
        material.add_payload(payload.as_deref());
        if let Some((number, commitment)) = open.reading {
            // Below feature level 13, a revision gave the same number to another reading.
            let rows = query::preview_reading(state, namespace, id, number)?;
            let Some(rows) = rows.filter(|rows| salt.commit(&rows.digest.0) == commitment) else {
                return Ok(Err(Missing::Preview));
            };
            material.add_reading(Reading::read(state, namespace, id, (number, rows.chunks))?);
        }
        let mut facts = material.facts(&self.candidate, &[]);
        if !facts.wanted().is_empty() {
            let answers = query::lookups_until(state, namespace, id, time)?;
            facts = material.facts(&self.candidate, &answers);
        }
        let (proposal, history) = (&material.proposal, &History::default());
        let intent = Nominator { agent: open.head.agent, proposal, history };
        self.people.complete(state, self.candidate.engine.set(), intent, &mut facts)?;
        open.is_gap = !facts.wanted().is_empty();
        Ok(Ok(Examined { material, facts, reasons }))
    }
}

impl Open {
    /// Lets the candidate's outcome take effect.
    fn decide(
        &mut self,
        counters: &mut CounterSession<'_>,
        now: LogTime,
        outcome: Outcome,
        was_allowed: bool,
    ) -> Result<(), GateError> {
        match outcome {
            Outcome::Block | Outcome::Duplicate => {
                self.enter(counters, now, Phase::Blocked)?;
                self.course = Course::Over;
            }
            Outcome::Allow if !was_allowed => {
                // It may never have run, so its windows must not wait for that.
                self.head.runs_by = None;
                self.enter(counters, now, Phase::Allowed)?;
                self.course = Course::Ahead;
            }
            Outcome::Allow | Outcome::Hold => {}
        }
        Ok(())
    }

    /// Follows the intent into a phase that it has really entered.
    fn enter(
        &mut self,
        counters: &mut CounterSession<'_>,
        now: LogTime,
        phase: Phase,
    ) -> Result<(), GateError> {
        match self.course {
            Course::AsRecorded => {}
            // Once it really runs, its real outcome counts.
            Course::Ahead if phase == Phase::Claimed => self.course = Course::AsRecorded,
            Course::Ahead | Course::Over => return Ok(()),
        }
        self.head.was_allowed |= phase == Phase::Allowed;
        counters.follow(now, &self.head, phase, &mut self.share)?;
        self.head.phase = phase;
        Ok(())
    }
}
