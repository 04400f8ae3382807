//! What a backtest has found: the decisions that would change, grouped by the rule that causes it.

use std::collections::BTreeMap;

use ledger::forms::audit::LeafReason;
use ledger::forms::intents::Head;
use ledger::forms::trial::TrialVerdict;
use types::limits::BACKTEST_EXAMPLES_MAX;
use types::{IntentId, LogTime, Outcome, Phase, RuleSource};
use yaml_reader::Problem;

use super::past::Past;
use crate::intents::stored::Material;

/// The result of a backtest.
#[derive(Debug, Default)]
pub struct Report {
    /// The intents that the candidate has judged.
    pub judged: u64,
    /// Those that it could not judge.
    pub not_judged: NotJudged,
    /// The repeats that were refused as duplicates. The gate has not stored what they asked for.
    pub refused_duplicates: u64,
    /// The decisions that differ.
    pub changes: BTreeMap<ChangeKind, Change>,
    /// What the candidate names, and no intent of the period had.
    pub unmatched: Vec<Problem>,
}

/// The intents for which something is missing.
#[derive(Debug, Default)]
pub struct NotJudged {
    /// Their payload was erased.
    pub redacted: u64,
    /// The candidate needs a look-up that was not read at the time.
    pub missing_lookup: u64,
    /// It needs the target's rows, which were not read or are no longer stored.
    pub missing_preview: u64,
    /// Their decision would change, but perhaps only because the counters lack an earlier intent.
    pub incomplete_counters: u64,
}

/// What the changes of one group have in common.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChangeKind {
    /// The outcome at the time.
    pub before: Outcome,
    /// The outcome under the candidate.
    pub after: Outcome,
    /// For intents that are held either way: how many approvals they needed, and would need.
    pub approvals: Option<(u32, u32)>,
    /// The gate that has the rule. If the decision gets weaker, this is the rule that objected at
    /// the time, and otherwise it is one of the candidate.
    pub gate: Option<String>,
    /// The named policy that has the rule.
    pub policy: Option<String>,
    /// The rule's key.
    pub rule: String,
    /// Its file and line, unless it is built in.
    pub place: Option<(String, u32)>,
}

/// The changes of one kind.
#[derive(Debug, Default)]
pub struct Change {
    /// How many intents there are.
    pub intents: u64,
    /// What became of those that were held at the time.
    pub people: PeopleDecided,
    /// The first of them; those that people rejected displace others.
    pub examples: Vec<Example>,
}

/// What became of held intents.
#[derive(Debug, Default)]
pub struct PeopleDecided {
    /// People approved them.
    pub approved: u64,
    /// Their agent's owner confirmed them.
    pub confirmed: u64,
    /// A standing approval covered them.
    pub standing_approval: u64,
    /// People rejected them.
    pub rejected: u64,
    /// They expired or were cancelled before anybody decided.
    pub undecided: u64,
    /// They are still held.
    pub waiting: u64,
}

/// One intent whose decision would change.
#[derive(Debug)]
pub struct Example {
    /// Its id.
    pub intent: IntentId,
    /// When it was submitted.
    pub submitted_at: LogTime,
    /// The name of its agent.
    pub agent: Option<String>,
    /// Its resource.
    pub resource: String,
    /// Its phase now.
    pub phase: Phase,
    /// What the rule says about it, if that is known.
    pub message: Option<String>,
}

impl Report {
    /// Notes an intent about which the candidate's verdict differs from the past one.
    pub(super) fn add_change(
        &mut self,
        head: &Head,
        material: &Material,
        past: &Past,
        now: &TrialVerdict,
    ) {
        let (before, after) = (past.outcome, now.outcome.max(past.at_least));
        let cause = match now.reasons.first() {
            Some(reason) if after >= before => Some((reason.into(), Some(reason.message.clone()))),
            _ => past.cause.clone(),
        };
        let (reason, message) = cause.unzip();
        let mut kind = ChangeKind::new((before, after), reason);
        kind.approvals = (before == after).then_some((past.approvals, now.approvals));
        let change = self.changes.entry(kind).or_default();
        change.intents += 1;
        if before == Outcome::Hold {
            change.people.add(head);
        }
        // What people have rejected is what an operator most needs to see.
        let examples = &mut change.examples;
        if examples.len() == BACKTEST_EXAMPLES_MAX
            && head.phase == Phase::Rejected
            && let Some(other) = examples.iter().rposition(|one| one.phase != Phase::Rejected)
        {
            examples.remove(other);
        }
        if examples.len() < BACKTEST_EXAMPLES_MAX {
            examples.push(Example {
                intent: head.id,
                submitted_at: head.submitted_at,
                agent: material.agent_name().map(Into::into),
                resource: material.proposal.destination.clone(),
                phase: head.phase,
                message: message.flatten(),
            });
        }
    }
}

impl ChangeKind {
    fn new((before, after): (Outcome, Outcome), reason: Option<LeafReason>) -> Self {
        let (gate, policy, rule, place) = (None, None, "unknown".into(), None);
        let mut kind = Self { before, after, approvals: None, gate, policy, rule, place };
        let Some(LeafReason { source, rule, place, .. }) = reason else { return kind };
        match source {
            RuleSource::Gate(name) => kind.gate = Some(name),
            RuleSource::Policy(name) => kind.policy = Some(name),
            RuleSource::Default => kind.policy = Some("default_policy".into()),
            RuleSource::System => return Self { rule, ..kind },
        }
        Self { rule, place: Some((place.file, place.line)), ..kind }
    }
}

impl PeopleDecided {
    fn add(&mut self, head: &Head) {
        *match head.phase {
            Phase::Held => &mut self.waiting,
            Phase::Rejected => &mut self.rejected,
            _ if head.standing.is_some() => &mut self.standing_approval,
            _ if head.is_confirmed() => &mut self.confirmed,
            _ if head.was_allowed => &mut self.approved,
            _ => &mut self.undecided,
        } += 1;
    }
}
