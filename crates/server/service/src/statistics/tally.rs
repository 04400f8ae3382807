//! Counts audit leaves, which it is given newest first.
//!
//! In that order, all that happened to an intent is known when its submission is reached, and the
//! counts are exact for the newest part of a period wherever the reading stops.
//! Invariant: a request counts once, under the first complete judgement of policy, and a held one
//! under the first end of its review.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::ops::ControlFlow;

use ledger::forms::Fault;
use ledger::forms::audit::{Leaf, LeafBody, LeafReason, LeafShadow};
use ledger::forms::people::LeafPeople;
use ledger::query::{self, Read};
use types::limits::{STATISTICS_AGENTS_MAX, STATISTICS_RULES_MAX};
use types::{AgentId, IntentId, LogTime, NamespaceId, Outcome, Phase};

use crate::response::times::iso;
use crate::statistics::catalog::{Catalog, gate_name, unlisted_rule};
use crate::statistics::counts::{
    Decision, Review, add_example, count_shadow, decision_times, requests,
};

/// The kinds of the leaves that are counted, the most frequent first.
#[rustfmt::skip]
pub(super) const KINDS: [&str; 16] = [
    "intent_submitted", "approved", "rejected", "expired", "cancelled", "superseded",
    "duplicate_refused", "preview_read", "preview_failed", LeafBody::STANDING_APPLIED,
    "shadow_objected", LeafBody::REVISED, "submission_continued", "policies_applied",
    "lookups_retried", "confirmation_recorded",
];
/// Policy versions whose rules are kept at a time. Leaves use them nearly in order.
const CATALOGS_MAX: usize = 8;

/// The requested period.
#[derive(Clone, Copy)]
pub(super) struct Period {
    pub(super) since: LogTime,
    pub(super) until: LogTime,
    pub(super) interval_ms: u64,
}

/// The counts so far.
pub(super) struct Tally {
    namespace: NamespaceId,
    period: Period,
    active_version: u64,
    /// The policy version that was in force at the leaf that comes next.
    version: u64,
    catalogs: BTreeMap<u64, Catalog>,
    has_read_catalog: bool,
    later: HashMap<IntentId, LaterEvents>,
    decisions: api::DecisionCounts,
    intervals: BTreeMap<u64, api::DecisionCounts>,
    agents: HashMap<AgentId, api::DecisionCounts>,
    reviews: api::ReviewCounts,
    times_ms: Vec<u64>,
    rules: BTreeMap<String, api::RuleStatistics>,
    shadow: api::ShadowCounts,
}

/// What happened to an intent whose submission has not been reached yet.
#[derive(Default)]
struct LaterEvents {
    /// The earliest end of a hold. It has no review if policy allowed the intent after its preview.
    end: Option<(Option<Review>, LogTime)>,
    /// The outcome of the earliest judgement with a preview before that.
    previewed: Option<Outcome>,
    /// The outcome of the judgement with retried look-ups before that end.
    retried: Option<Outcome>,
    has_standing_approval: bool,
    /// Reasons for which the preceding leaf had no room.
    more_reasons: Vec<LeafReason>,
    shadow: Option<Box<LeafShadow>>,
}

/// The judgement under which an intent is counted.
struct Judgement {
    decision: Decision,
    version: u64,
    reasons: Vec<LeafReason>,
}

impl Tally {
    pub(super) fn new(namespace: NamespaceId, period: Period, active_version: u64) -> Self {
        Self {
            namespace,
            period,
            active_version,
            version: active_version,
            catalogs: BTreeMap::new(),
            has_read_catalog: false,
            later: HashMap::new(),
            decisions: api::DecisionCounts::default(),
            intervals: BTreeMap::new(),
            agents: HashMap::new(),
            reviews: api::ReviewCounts::default(),
            times_ms: Vec::new(),
            rules: BTreeMap::new(),
            shadow: api::ShadowCounts::default(),
        }
    }

    /// Counts the next older leaf. It breaks after reading a policy version, which may be large.
    pub(super) fn add(&mut self, state: &dyn Read, leaf: Leaf) -> Result<ControlFlow<()>, Fault> {
        let Leaf { time, actor, intent, body, .. } = leaf;
        match (body, intent) {
            (LeafBody::PoliciesApplied { version, .. }, _) => {
                self.version = version.saturating_sub(1);
            }
            (LeafBody::DuplicateRefused { gate, .. }, _) => {
                self.count_request(Decision::Duplicate, time, actor);
                let rule = self.catalog(state, self.version)?.duplicate_rule(gate.as_deref());
                let entry = self.rules.entry(rule.id.clone());
                entry.or_insert_with(|| no_counts(rule, self.version)).duplicates += 1;
            }
            (LeafBody::Submitted { phase, policy_version, reasons, .. }, Some(id)) => {
                let mut later = self.later.remove(&id).unwrap_or_default();
                if later.is_undecided(&reasons) {
                    return Ok(ControlFlow::Continue(()));
                }
                let mut submitted = Judgement {
                    decision: later.decision(phase),
                    version: policy_version,
                    reasons: reasons.into_iter().chain(later.more_reasons.drain(..)).collect(),
                };
                self.count_request(submitted.decision, time, actor);
                // Approved repairs must not suggest that a rule is too strict.
                let names_rules = submitted.decision != Decision::Allowed || later.shadow.is_some();
                if names_rules && is_repair(state, self.namespace, id)? {
                    submitted.reasons.clear();
                    self.count_intent(state, id, time, submitted, &later)?;
                    return Ok(ControlFlow::Continue(()));
                }
                if let Some(shadow) = &later.shadow {
                    self.count_shadow(state, id, &submitted, shadow)?;
                }
                let judgement = self.with_preview(state, id, submitted, &later)?;
                self.count_intent(state, id, time, judgement, &later)?;
            }
            (body, Some(id)) => self.later.entry(id).or_default().precede(body, time, actor),
            (_, None) => {}
        }
        let is_costly = std::mem::take(&mut self.has_read_catalog);
        Ok(if is_costly { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    /// The answer. If the reading stopped early, `cut_at` is the time of the oldest leaves read.
    pub(super) fn finish(
        mut self,
        state: &dyn Read,
        cut_at: Option<LogTime>,
    ) -> Result<api::Statistics, Fault> {
        let Period { since, until, interval_ms } = self.period;
        let (rules_total, agents_total) = (self.rules.len(), self.agents.len());
        let rules = self.frequent_rules(state)?;
        let mut agents = Vec::from_iter(self.agents);
        agents.sort_unstable_by_key(|(id, counts)| (Reverse(requests(counts)), *id));
        let agents = agents.into_iter().take(STATISTICS_AGENTS_MAX).map(|(id, decisions)| {
            let name = query::agent(state, self.namespace, id)?.map(|row| row.name);
            Ok(api::AgentStatistics { agent_id: id.to_string(), name, decisions })
        });
        let intervals = self.intervals.into_iter().map(|(index, decisions)| {
            api::IntervalStatistics { start: iso(since.plus_ms(index * interval_ms)), decisions }
        });
        Ok(api::Statistics {
            since: iso(since),
            until: iso(until),
            complete: cut_at.is_none(),
            covered_since: iso(cut_at.unwrap_or(since)),
            policy_version: self.active_version,
            decisions: self.decisions,
            interval_seconds: interval_ms / 1_000,
            intervals: intervals.collect(),
            reviews: self.reviews,
            time_to_decide: decision_times(self.times_ms),
            agents: agents.collect::<Result<_, Fault>>()?,
            agents_total,
            rules,
            rules_total,
            shadow: self.shadow,
            live_since: None,
        })
    }

    fn frequent_rules(&mut self, state: &dyn Read) -> Result<Vec<api::RuleStatistics>, Fault> {
        let (mut rules, version) = (std::mem::take(&mut self.rules), self.active_version);
        let active = self.catalog(state, version)?;
        for rule in active.rules() {
            if let Some(counts) = rules.get_mut(&rule.id) {
                (counts.rule, counts.policy_version, counts.active) = (rule.clone(), version, true);
            }
        }
        let mut rules: Vec<_> = rules.into_values().collect();
        for counts in rules.iter_mut().filter(|counts| counts.rule.file.is_none()) {
            let gate = counts.rule.gate.as_ref();
            counts.active = gate.is_none_or(|name| active.gates.iter().any(|g| g.name == *name));
        }
        rules.sort_by_key(|api::RuleStatistics { held, blocked, duplicates, shadow, .. }| {
            Reverse((held + blocked + duplicates, shadow.held + shadow.blocked + shadow.duplicates))
        });
        rules.truncate(STATISTICS_RULES_MAX);
        Ok(rules)
    }

    fn count_request(&mut self, decision: Decision, time: LogTime, agent: Option<AgentId>) {
        let interval = time.since_ms(self.period.since) / self.period.interval_ms;
        decision.count_in(&mut self.decisions);
        decision.count_in(self.intervals.entry(interval).or_default());
        if let Some(agent) = agent {
            decision.count_in(self.agents.entry(agent).or_default());
        }
    }

    /// Replaces the reasons of a submission with those that policy gave after a preview or a retry.
    /// Those leaves have only the outcome, so they come from the intent's first revision.
    fn with_preview(
        &self,
        state: &dyn Read,
        id: IntentId,
        submitted: Judgement,
        later: &LaterEvents,
    ) -> Result<Judgement, Fault> {
        let needs_preview = submitted.reasons.iter().any(LeafReason::is_preview_pending);
        let is_replaced = later.retried.is_some() || (needs_preview && later.previewed.is_some());
        if !is_replaced || submitted.decision == Decision::Allowed {
            return Ok(submitted);
        }
        let stored = query::content(state, self.namespace, id, 1)?.decision;
        let reasons = stored.reasons.iter().map(LeafReason::from);
        Ok(Judgement { version: stored.policy_version, reasons: reasons.collect(), ..submitted })
    }

    fn count_intent(
        &mut self,
        state: &dyn Read,
        id: IntentId,
        submitted_at: LogTime,
        Judgement { decision, version, mut reasons }: Judgement,
        later: &LaterEvents,
    ) -> Result<(), Fault> {
        let outcome = match decision {
            Decision::Allowed | Decision::Duplicate => return Ok(()),
            Decision::Held | Decision::Standing => Outcome::Hold,
            Decision::Blocked => Outcome::Block,
        };
        let (review, ended_at) = later.end.unwrap_or((None, submitted_at));
        let review = review.unwrap_or(Review::Waiting);
        if decision == Decision::Held {
            review.count_in(&mut self.reviews);
            self.times_ms.extend(review.is_by_people().then(|| ended_at.since_ms(submitted_at)));
        }
        reasons.retain(|reason| reason.outcome == outcome);
        // Waiting for a preview explains a hold only if nothing else does.
        if !reasons.iter().all(LeafReason::is_preview_pending) {
            reasons.retain(|reason| !reason.is_preview_pending());
        }
        let rules = self.rules_named(state, version, &reasons)?;
        let is_alone = rules.len() == 1;
        for rule in rules.into_keys() {
            let Some(counts) = self.rules.get_mut(&rule) else { continue };
            match decision {
                Decision::Standing => {
                    counts.standing += 1;
                    continue;
                }
                Decision::Held => {
                    counts.held += 1;
                    counts.held_alone += u64::from(is_alone);
                    review.count_in(&mut counts.reviews);
                }
                _ => counts.blocked += 1,
            }
            add_example(&mut counts.examples, id);
        }
        Ok(())
    }

    fn count_shadow(
        &mut self,
        state: &dyn Read,
        id: IntentId,
        enforced: &Judgement,
        shadow: &LeafShadow,
    ) -> Result<(), Fault> {
        count_shadow(&mut self.shadow, id, shadow.outcome, enforced.decision);
        for (rule, outcome) in self.rules_named(state, enforced.version, &shadow.reasons)? {
            if let Some(counts) = self.rules.get_mut(&rule) {
                count_shadow(&mut counts.shadow, id, outcome, enforced.decision);
            }
        }
        Ok(())
    }

    /// The ids of the rules that object in some reasons, each with its most severe outcome. All of
    /// them have counters afterwards.
    fn rules_named(
        &mut self,
        state: &dyn Read,
        version: u64,
        reasons: &[LeafReason],
    ) -> Result<BTreeMap<String, Outcome>, Fault> {
        self.catalog(state, version)?;
        let mut named = BTreeMap::new();
        for reason in reasons.iter().filter(|reason| reason.outcome > Outcome::Allow) {
            let unlisted;
            let rule =
                match self.catalogs[&version].find(&reason.source, &reason.rule, &reason.place) {
                    Some(rule) => rule,
                    None => {
                        unlisted = unlisted_rule(gate_name(&reason.source), &reason.rule);
                        &unlisted
                    }
                };
            if !self.rules.contains_key(&rule.id) {
                self.rules.insert(rule.id.clone(), no_counts(rule.clone(), version));
            }
            let outcome = named.entry(rule.id.clone()).or_insert(reason.outcome);
            *outcome = reason.outcome.max(*outcome);
        }
        Ok(named)
    }

    fn catalog(&mut self, state: &dyn Read, version: u64) -> Result<&Catalog, Fault> {
        if !self.catalogs.contains_key(&version) {
            if self.catalogs.len() == CATALOGS_MAX {
                self.catalogs.pop_last();
            }
            self.catalogs.insert(version, Catalog::read(state, self.namespace, version)?);
            self.has_read_catalog = true;
        }
        Ok(&self.catalogs[&version])
    }
}

/// Whether an intent is a rollback or an undo.
fn is_repair(state: &dyn Read, namespace: NamespaceId, id: IntentId) -> Result<bool, Fault> {
    let Some(head) = query::head(state, namespace, id)? else { return Ok(false) };
    Ok(head.is_undo() || query::content(state, namespace, id, 1)?.proposal.undoes.is_some())
}

impl LaterEvents {
    /// Adds an event that came before all that are known. An end of a hold makes those irrelevant.
    fn precede(&mut self, body: LeafBody, time: LogTime, actor: Option<AgentId>) {
        let review = match body {
            LeafBody::Allowed => actor.map(|_| Review::Approved),
            LeafBody::Ended { phase: Phase::Rejected, .. } => Some(Review::Rejected),
            LeafBody::Ended { phase: Phase::Expired, .. } => Some(Review::Expired),
            LeafBody::Ended { .. } => Some(Review::Cancelled),
            other => return self.precede_within_hold(other),
        };
        (self.end, self.previewed, self.retried) = (Some((review, time)), None, None);
    }

    fn precede_within_hold(&mut self, body: LeafBody) {
        match body {
            LeafBody::RowsRead(rows) => self.previewed = rows.outcome.or(self.previewed),
            LeafBody::PolicyChanged { outcome, .. } => self.retried = Some(outcome),
            LeafBody::Revised(_) => {
                // The reasons and previews that follow are about another payload.
                (self.more_reasons, self.previewed) = (Vec::new(), None);
                if let Some((Some(review @ Review::Approved), _)) = &mut self.end {
                    *review = Review::Revised;
                }
            }
            LeafBody::Approved { origin: Some(origin), .. } if origin.is_confirmation => {
                if let Some((Some(review @ Review::Approved), _)) = &mut self.end {
                    *review = Review::Confirmed;
                }
            }
            LeafBody::SubmissionContinued(lists) => self.more_reasons.extend(lists.reasons),
            LeafBody::People(people) if matches!(*people, LeafPeople::StandingApplied(..)) => {
                self.has_standing_approval = true;
            }
            LeafBody::Shadow(shadow) => self.shadow = Some(shadow),
            _ => {}
        }
    }

    /// Whether an intent with these reasons has only ever waited for its preview.
    fn is_undecided(&self, reasons: &[LeafReason]) -> bool {
        let mut objections = reasons.iter().filter(|reason| reason.outcome > Outcome::Allow);
        // The reason for the preview comes last, so no rule has objected if it is the first.
        objections.next().is_some_and(LeafReason::is_preview_pending)
            && self.previewed.is_none()
            && matches!(self.end, None | Some((Some(Review::Expired | Review::Cancelled), _)))
    }

    /// The decision about an intent that entered this phase when it was submitted.
    fn decision(&self, phase: Phase) -> Decision {
        match (phase, self.previewed) {
            _ if self.has_standing_approval => Decision::Standing,
            (Phase::Held, _) if self.retried == Some(Outcome::Block) => Decision::Blocked,
            (Phase::Blocked, _) | (Phase::Held, Some(Outcome::Block)) => Decision::Blocked,
            (Phase::Held, _) if !matches!(self.end, Some((None, _))) => Decision::Held,
            _ => Decision::Allowed,
        }
    }
}

fn no_counts(rule: api::PolicyRule, policy_version: u64) -> api::RuleStatistics {
    api::RuleStatistics {
        rule,
        policy_version,
        active: false,
        held: 0,
        held_alone: 0,
        reviews: api::ReviewCounts::default(),
        standing: 0,
        blocked: 0,
        duplicates: 0,
        examples: Vec::new(),
        shadow: api::ShadowCounts::default(),
    }
}
