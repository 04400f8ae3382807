//! Judgement: facts, the set, log time and the windows so far become a decision.
//!
//! Pure and total: runs inside apply on every node and gives the same bytes there.
//! Invariant: a rule that errs never allows; facts that do not fit the set hold; of all results
//! the most severe wins, block over duplicate over hold over allow.

mod approvals;
mod built_in;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use types::{
    AgentId, Cause, Digest, IntentId, LogTime, Outcome, Reason, ReasonIdentity, RuleSource,
    SourceLocation,
};

use self::approvals::Approvals;
use crate::approvals::ApprovalRule;
use crate::declared::WHEN;
use crate::facts::{Applies, Facts, Finding, ScopeFacts, ScopeRef};
use crate::rules::{ExpiresAfter, RuleKind, RuleResult, environments};
use crate::set::{PolicySet, Rule, RuleList};
use crate::visibility::Restriction;

/// The ledger's state, as far as rules query it.
pub trait LedgerView {
    /// Why a look-up failed.
    type Error;

    /// Time of this agent's n-th last stored intent (1 is the last), if it has that many inside
    /// the look-back.
    ///
    /// # Errors
    /// Whatever the ledger's store reports.
    fn nth_last_submit(&self, n: u64) -> Result<Option<LogTime>, Self::Error>;

    /// The same among those that were counted in a scope ([`Judgement::counted_in`]).
    ///
    /// # Errors
    /// Whatever the ledger's store reports.
    fn nth_last_in(&self, _scope: &Digest, _n: u64) -> Result<Option<LogTime>, Self::Error> {
        Ok(None)
    }

    /// The open dedup window of this fingerprint, if any, already known to be unexpired.
    ///
    /// # Errors
    /// Whatever the ledger's store reports.
    fn window(&self, fingerprint: &Digest) -> Result<Option<OpenWindow>, Self::Error>;
}

/// A dedup window that another intent holds open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpenWindow {
    /// The intent that opened it.
    pub first: IntentId,
    /// When it ends; `None` while it is bound to the first intent's phase.
    pub ends_at: Option<LogTime>,
}

/// Who asks, and when.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Context {
    /// Log time of the entry.
    pub now: LogTime,
    /// The submitting agent.
    pub agent: AgentId,
}

/// A decision and everything it causes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// The most severe result.
    pub outcome: Outcome,
    /// Of every rule with a result: most severe first, then in order of documents and lines, the
    /// gate's own rules last.
    pub reasons: Vec<Reason>,
    /// A [`BLOCK_UNCHECKED`] reason for each blocking rule that could not be evaluated.
    pub unchecked: Vec<Reason>,
    /// Windows to open if the intent is stored; empty for block and duplicate.
    pub windows: Vec<WindowToOpen>,
    /// Whose approval allows it if it is held.
    pub approvals: ApprovalRule,
    /// How long it waits for people if it is held; `None` leaves it to the agent.
    pub expires_after_ms: Option<u64>,
    /// Set exactly if the outcome is [`Outcome::Duplicate`].
    pub duplicate: Option<DuplicateOf>,
    /// Scopes whose rate limits count the intent, if it is stored and not blocked.
    pub counted_in: Vec<Digest>,
    /// When the rate limits that block it end, if the agent submits nothing more.
    pub rate_limit_ends_at: Option<LogTime>,
}

/// One dedup window that the intent opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WindowToOpen {
    /// Identifies the window.
    pub fingerprint: Digest,
    /// How long it stays, in milliseconds.
    pub window_ms: u64,
}

/// Which intent came first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DuplicateOf {
    /// The intent that holds the window open.
    pub first: IntentId,
    /// Gate, resource or policy whose rule found the duplicate.
    pub gate: String,
    /// The rule's key in the document.
    pub rule: String,
    /// When the window ends; `None` while it is bound to the first intent's phase.
    pub window_ends_at: Option<LogTime>,
    /// Identifies the window.
    pub fingerprint: Digest,
}

/// Judges an intent.
///
/// # Errors
/// Only what the [`LedgerView`] reports; every other failure is a reason that holds.
pub fn judge<W: LedgerView>(
    facts: &Facts,
    set: &PolicySet,
    context: &Context,
    world: &W,
) -> Result<Judgement, W::Error> {
    let mut evaluation = Evaluation::new(facts, set, context, world);
    if facts.set_digest == set.digest {
        for scope in &facts.findings {
            evaluation.hear_scope(scope)?;
        }
        evaluation.hear_own_rules();
    } else {
        evaluation.misfit();
    }
    Ok(evaluation.rule())
}

/// A rule's own message, followed by the details that the gate adds.
#[must_use]
pub fn with_message(message: &str, details: &str) -> String {
    format!("{message} ({details})")
}

/// The rule of the reason for which nobody can approve an intent.
pub const BLOCK_UNCHECKED: &str = "block_unchecked";

/// The [`BLOCK_UNCHECKED`] reason for the rule at `place`, whose own reason has the identity `of`.
/// `until` says what would lift it.
#[must_use]
pub fn unchecked_reason(place: SourceLocation, of: Option<ReasonIdentity>, until: &str) -> Reason {
    let identity = of.map(|of| ReasonIdentity {
        rule: Digest::of_parts(&[BLOCK_UNCHECKED.as_bytes(), &of.rule.0]),
        cause: Cause::Unevaluated,
    });
    Reason {
        source: RuleSource::System,
        rule: BLOCK_UNCHECKED.into(),
        outcome: Outcome::Hold,
        message: format!("Nobody can approve this until {until}"),
        place,
        hits: Vec::new(),
        hits_total: 0,
        identity,
    }
}

/// Collects the results of the rules.
pub(crate) struct Evaluation<'a, W> {
    pub(crate) facts: &'a Facts,
    pub(crate) context: &'a Context,
    pub(crate) world: &'a W,
    set: &'a PolicySet,
    /// With the document's index, for the order; `u32::MAX` for the gate's own.
    said: Vec<(u32, Reason)>,
    unchecked: Vec<Reason>,
    windows: Vec<WindowToOpen>,
    /// With document and line of the rule, for the order.
    duplicates: Vec<(u32, u32, DuplicateOf)>,
    approvals: Approvals,
    expires_after_ms: Option<u64>,
    counted_in: Vec<Digest>,
    pub(crate) rate_limit_ends_at: Option<LogTime>,
}

/// The place of a rule while it is evaluated.
#[derive(Clone, Copy)]
pub(crate) struct RulePlace<'a> {
    pub(crate) scope: ScopeRef,
    list: &'a RuleList,
    line: u32,
    /// `None` while the scope speaks as a whole.
    rule: Option<&'a RuleKind>,
    /// False if the gate's `when` could not be evaluated, so that its rules may not apply at all.
    may_block: bool,
    facts: &'a ScopeFacts,
}

impl RulePlace<'_> {
    /// The rule belongs to a policy that the request named.
    pub(crate) fn is_named(&self) -> bool {
        matches!(self.scope, ScopeRef::Named(_))
    }
}

impl<'a, W: LedgerView> Evaluation<'a, W> {
    fn new(facts: &'a Facts, set: &'a PolicySet, context: &'a Context, world: &'a W) -> Self {
        Self {
            facts,
            context,
            world,
            set,
            said: Vec::new(),
            unchecked: Vec::new(),
            windows: Vec::new(),
            duplicates: Vec::new(),
            approvals: Approvals::default(),
            expires_after_ms: None,
            counted_in: Vec::new(),
            rate_limit_ends_at: None,
        }
    }

    fn hear_scope(&mut self, scope: &ScopeFacts) -> Result<(), W::Error> {
        if scope.applies == Some(Applies::No) {
            return Ok(());
        }
        if let Some(restriction) = self.set.gate(scope.scope).and_then(|gate| gate.restriction()) {
            let is_provisional = scope.applies.is_some();
            self.approvals.rule.restrict([Restriction { is_provisional, ..restriction }]);
        }
        let list = self.set.list(scope.scope);
        let rules = list.and_then(|list| list.in_force(scope.environment));
        let (Some(list), Some(rules)) = (list, rules) else {
            self.misfit();
            return Ok(());
        };
        if rules.len() != scope.findings.len() {
            self.misfit();
            return Ok(());
        }
        let may_block = scope.applies.is_none();
        let rule_place = RulePlace {
            scope: scope.scope,
            list,
            line: list.line,
            rule: None,
            may_block,
            facts: scope,
        };
        if let Some(Applies::Unknown(why)) = &scope.applies {
            let line = self.set.when(scope.scope).map_or(list.line, |when| when.line);
            let result = RuleResult::new(Outcome::Hold, why.clone());
            self.say(RulePlace { line, ..rule_place }, WHEN, result, Cause::Unevaluated);
        }
        self.hear_overlay(rule_place, scope.environment);
        if rule_place.is_named() {
            return self.hear_named(rule_place, rules, &scope.findings);
        }
        for (position, (rule, finding)) in (0..).zip(rules.iter().zip(&scope.findings)) {
            self.hear_rule(rule_place, position, rule, finding)?;
        }
        Ok(())
    }

    fn hear_overlay(&mut self, rule_place: RulePlace<'_>, environment: Option<u32>) {
        let overlay =
            environment.and_then(|index| rule_place.list.environments.get(index as usize));
        if let Some(overlay) = overlay {
            let rule_place = RulePlace { line: overlay.line, ..rule_place };
            self.say(rule_place, environments::KEY, environments::judge(overlay), Cause::Applies);
        }
    }

    /// The first step that applies ends the steps of existing clients; newer rules are evaluated in
    /// any case, and a step that could not be evaluated always holds.
    fn hear_named(
        &mut self,
        rule_place: RulePlace<'_>,
        rules: &[Rule],
        findings: &[Finding],
    ) -> Result<(), W::Error> {
        let mut ended = false;
        for (position, (rule, finding)) in (0..).zip(rules.iter().zip(findings)) {
            let step = rule.kind.is_step();
            if step && ended && !matches!(finding, Finding::Failed(_)) {
                continue;
            }
            let spoke = self.hear_rule(rule_place, position, rule, finding)?;
            ended |= step && spoke && !matches!(finding, Finding::Failed(_));
        }
        if !ended {
            let result = RuleResult::new(Outcome::Hold, "Awaiting review".into());
            self.say(rule_place, "awaiting_review", result, Cause::Applies);
        }
        Ok(())
    }

    /// True if the rule had a result.
    fn hear_rule(
        &mut self,
        of_scope: RulePlace<'_>,
        position: u32,
        rule: &Rule,
        finding: &Finding,
    ) -> Result<bool, W::Error> {
        let rule_place = RulePlace { line: rule.line, rule: Some(&rule.kind), ..of_scope };
        match &rule.kind {
            RuleKind::RequireApprovals(needed) => self.approvals.require(needed, finding),
            RuleKind::ReviserMayApprove(may) => self.approvals.rule.excludes_revisers |= !may,
            RuleKind::RequireDigest(must) => self.approvals.rule.requires_digest |= must,
            RuleKind::ExpiresAfter(ExpiresAfter { after_ms }) => {
                let shortest = self.expires_after_ms.map_or(*after_ms, |ms| ms.min(*after_ms));
                self.expires_after_ms = Some(shortest);
            }
            _ => {}
        }
        let saying = match finding {
            Finding::Failed(message) => Some(RuleResult::new(Outcome::Hold, message.clone())),
            _ => rule.kind.judge(self, rule_place, finding)?,
        };
        let spoke = saying.is_some();
        if let Some(mut saying) = saying {
            if let Some(needed) = &rule.approvers {
                self.approvals.require(needed, &Finding::Silent);
            }
            let own = self.set.message(rule_place.scope, rule);
            let is_unchecked = match &rule.kind {
                _ if rule_place.facts.is_twin => false,
                _ if saying.outcome == Outcome::Block => !rule_place.may_block,
                // They found nothing in what the gate can read, and ask a person to read the rest.
                RuleKind::BlockIfPii(_) | RuleKind::BlockIfTerms(_) => false,
                _ if rule_place.facts.is_near_match => false,
                _ if rule_place.facts.new_order_rules.contains(&position) => false,
                kind @ (RuleKind::Budget(_) | RuleKind::Order(_)) => kind.blocks(),
                kind => kind.blocks() && !rule_place.facts.may_lack_values,
            };
            if is_unchecked {
                self.note_unchecked(rule_place, rule.kind.key(), own);
            }
            if let Some(own) = own.filter(|_| saying.outcome > Outcome::Allow) {
                saying.message = match (&rule.kind, finding) {
                    (RuleKind::Condition(_), Finding::Found(_)) => own.into(),
                    // The message is about a broken rule, and these rules were not checked.
                    (RuleKind::Condition(_) | RuleKind::Budget(_) | RuleKind::Order(_), _) => {
                        saying.message
                    }
                    _ => with_message(own, &saying.message),
                };
            }
            self.say(rule_place, rule.kind.key(), saying, self.cause(&rule.kind, finding));
        }
        Ok(spoke)
    }

    /// Why a rule with this finding has a result.
    fn cause(&self, rule: &RuleKind, finding: &Finding) -> Cause {
        match (rule, finding) {
            (RuleKind::Condition(rule), Finding::Found(found)) => {
                let own = if rule.owner_may_confirm { Cause::Confirmable } else { Cause::Applies };
                found.unknown_functions.map_or(own, Cause::UnknownFunctions)
            }
            (RuleKind::Condition(_) | RuleKind::Budget(_) | RuleKind::Order(_), _) => {
                Cause::Unevaluated
            }
            _ if rule.count_path().is_some() => Cause::Count(self.facts.count()),
            _ => Cause::Applies,
        }
    }

    /// Counts the intent in the scope of a rule, and returns what identifies that.
    pub(crate) fn count_in(&mut self, rule_place: RulePlace<'_>) -> Digest {
        let scope = self.set.scope_digest(rule_place.scope);
        if !self.counted_in.contains(&scope) {
            self.counted_in.push(scope);
        }
        scope
    }

    pub(crate) fn open(&mut self, window: WindowToOpen) {
        self.windows.push(window);
    }

    pub(crate) fn duplicate(
        &mut self,
        rule_place: RulePlace<'_>,
        rule: &str,
        open: OpenWindow,
        fingerprint: Digest,
    ) {
        let gate = self.set.name(rule_place.scope).unwrap_or_default().into();
        self.duplicates.push((
            rule_place.list.document,
            rule_place.line,
            DuplicateOf {
                first: open.first,
                gate,
                rule: rule.into(),
                window_ends_at: open.ends_at,
                fingerprint,
            },
        ));
    }

    fn say(&mut self, rule_place: RulePlace<'_>, rule: &str, saying: RuleResult, cause: Cause) {
        let reason = Reason {
            source: self.set.source(rule_place.scope).unwrap_or(RuleSource::System),
            rule: rule.into(),
            outcome: match saying.outcome {
                Outcome::Block if !rule_place.may_block => Outcome::Hold,
                outcome => outcome,
            },
            message: saying.message,
            place: self.set.place(rule_place.list.document, rule_place.line),
            hits: saying.hits,
            hits_total: saying.total,
            identity: self.identity(rule_place, rule, cause),
        };
        self.said.push((rule_place.list.document, reason));
    }

    fn identity(&self, place: RulePlace<'_>, key: &str, cause: Cause) -> Option<ReasonIdentity> {
        let identify = || self.set.reason_identity(place.scope, key, place.rule, cause);
        self.facts.has_present_rules.then(identify)
    }

    fn note_unchecked(&mut self, rule_place: RulePlace<'_>, rule: &str, message: Option<&str>) {
        let says = message.map(|message| format!(". The rule says: {message}")).unwrap_or_default();
        let has_lookups = !self.facts.answers().is_empty();
        let retry = if has_lookups { "; trying to approve repeats the look-ups" } else { "" };
        let place = self.set.place(rule_place.list.document, rule_place.line);
        let until = format!("`{rule}` can be checked{retry}{says}");
        let of = self.identity(rule_place, rule, Cause::Unevaluated);
        self.unchecked.push(unchecked_reason(place, of, &until));
    }

    fn rule(mut self) -> Judgement {
        self.said.sort_by(|(document, reason), (other_document, other)| {
            let place = (*document, reason.place.line);
            let by_place = place.cmp(&(*other_document, other.place.line));
            other.outcome.cmp(&reason.outcome).then(by_place)
        });
        let reasons: Vec<Reason> = self.said.into_iter().map(|(_, reason)| reason).collect();
        let outcome = reasons.first().map_or(Outcome::Allow, |reason| reason.outcome);
        if outcome >= Outcome::Duplicate {
            self.windows.clear();
        }
        self.windows.sort_by(|one, other| {
            let longest_first = other.window_ms.cmp(&one.window_ms);
            one.fingerprint.cmp(&other.fingerprint).then(longest_first)
        });
        self.windows.dedup_by_key(|window| window.fingerprint);
        let first =
            self.duplicates.into_iter().min_by_key(|(document, line, _)| (*document, *line));
        Judgement {
            outcome,
            approvals: self.approvals.finish(outcome, &reasons),
            reasons,
            unchecked: self.unchecked,
            windows: self.windows,
            expires_after_ms: self.expires_after_ms,
            counted_in: self.counted_in,
            rate_limit_ends_at: self.rate_limit_ends_at,
            duplicate: first
                .map(|(_, _, duplicate)| duplicate)
                .filter(|_| outcome == Outcome::Duplicate),
        }
    }
}
