//! Evaluates which gates and rules apply to the intents of an undo, and whom their data names.
//!
//! Each intent is judged by the policy in force, with the look-ups and the preview that are stored
//! with it. Invariant: a gate that cannot be evaluated that way counts, with its fallback groups.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use ledger::decide::UndoScopes;
use ledger::forms::intents::Head;
use ledger::forms::undo::{UndoRow, UndoTarget};
use ledger::query::{self, Read};
use policy::approvers::Nomination;
use policy::rules::RequireApprovals;
use policy::visibility::Restriction;
use policy::{
    Applies, ApprovalRule, Context, Facts, LedgerView, OpenWindow, PolicySet, Rule, RuleKind,
    ScopeRef,
};
use types::{Digest, IntentId, LogTime, NamespaceId, Reason};

use crate::errors::GateError;
use crate::intents::engines::InForce;
use crate::intents::open_intent::standing_chunks;
use crate::intents::stored::{History, Material, Reading};
use crate::people::caller::Caller;
use crate::people::nominees::{Candidates, Nominator, Requirement};

/// For each rule of a scope that has `from`, what the intents nominate.
type Nominated = Vec<Vec<Nomination>>;

/// A ledger without dedup windows and submits, which only rules without `approvers` read.
struct NoHistory;

/// Fills in [`UndoRow::evaluated`] and [`UndoRow::approvers`] for an undo of these intents.
pub(super) fn evaluate(
    state: &dyn Read,
    starter: &Caller,
    in_force: &InForce,
    intents: &[IntentId],
    restrictions: &[Restriction],
    row: &mut UndoRow,
) -> Result<(), GateError> {
    let (namespace, set) = (starter.namespace, in_force.engine.set());
    let scopes: BTreeSet<_> = row.targets.iter().flat_map(|target| target.scopes(set)).collect();
    if !scopes.iter().any(|scope| depends_on_intents(set, *scope)) {
        return Ok(());
    }
    let excludes_starter = row.strictest_rule(set, ApprovalRule::default()).excludes_revisers;
    let history = History {
        // Whoever cannot see one of the intents cannot see the undo.
        restrictions: restrictions.to_vec(),
        revisers: Vec::new(),
        excluded: excludes_starter.then_some(starter.agent.id),
    };
    let mut candidates = Candidates::for_undo(namespace);
    let mut applying = BTreeMap::<ScopeRef, Nominated>::new();
    let (ids, mut holding) = (UndoScopes::new(set), BTreeSet::new());
    for id in intents {
        let Some(head) = query::head(state, namespace, *id)? else { continue };
        let (target, facts) = judge(state, namespace, in_force, &head, &history, &mut candidates)?;
        for scope in target.scopes(set).filter(|scope| may_apply(set, *scope, facts.as_ref())) {
            add_nominations(set, scope, facts.as_ref(), applying.entry(scope).or_default());
            let rules = holding_rules(set, scope, &head, facts.as_ref());
            holding.extend(rules.into_iter().map(|rule| ids.id(scope, Some(&rule.kind))));
        }
    }
    let unmatched =
        scopes.iter().filter(|scope| !applying.contains_key(scope) && set.when(**scope).is_some());
    let mut evaluated: BTreeSet<_> = unmatched.map(|scope| ids.id(*scope, None)).collect();
    let mut required = Vec::new();
    for (&scope, nominated) in &mut applying {
        for ((kind, rule), nominations) in rules_with_from(set, scope).zip(nominated) {
            evaluated.insert(ids.id(scope, Some(kind)));
            required.push(Requirement { rule, nominations });
        }
        let own = rules_with_approvers(set, scope).map(|rule| ids.id(scope, Some(&rule.kind)));
        evaluated.extend(own.filter(|id| !holding.contains(id)));
    }
    row.evaluated = Vec::from_iter(evaluated);
    let hidden = ApprovalRule { restrictions: history.restrictions, ..Default::default() };
    let others = row.strictest_rule(set, hidden);
    candidates.complete_undo(state, starter.agent.id, &row.targets, &others, &mut required)?;
    let mut named = ApprovalRule::default();
    required.iter().for_each(|one| named.add(1, &one.rule.needs(one.nominations)));
    row.approvers = named.all_of;
    Ok(())
}

/// Whether what a scope asks of approvers differs from one intent to another.
fn depends_on_intents(set: &PolicySet, scope: ScopeRef) -> bool {
    set.rules_of(scope).any(|rule| match &rule.kind {
        RuleKind::RequireApprovals(needed) if !needed.from.is_empty() => true,
        RuleKind::RequireApprovals(_)
        | RuleKind::ReviserMayApprove(_)
        | RuleKind::RequireDigest(_) => set.when(scope).is_some(),
        _ => rule.approvers.is_some(),
    })
}

/// The resource of a stored intent, and its facts unless no rule can be evaluated for it.
fn judge(
    state: &dyn Read,
    namespace: NamespaceId,
    in_force: &InForce,
    head: &Head,
    history: &History,
    candidates: &mut Candidates,
) -> Result<(UndoTarget, Option<Facts>), GateError> {
    let (content, payload) = query::content_and_payload(state, namespace, head.id, head.revision)?;
    let (resource, policy) = (&content.proposal.destination, &content.proposal.policy);
    let target =
        UndoTarget { resource: resource.clone(), policy: policy.clone(), destination: None };
    if content.redacted.is_some() {
        return Ok((target, None));
    }
    let answers = match content.decision.lookups() {
        Some(digest) => query::lookups(state, namespace, head.id, Some(digest))?,
        None => None,
    };
    let mut material = Material::read(state, namespace, head, content)?;
    material.add_payload(payload.as_deref());
    if let Some(chunks) = standing_chunks(state, namespace, head)? {
        material.add_reading(Reading::read(state, namespace, head.id, chunks)?);
    }
    let mut facts = material.facts(in_force, &answers.map(|row| row.answers).unwrap_or_default());
    let intent = Nominator { agent: head.agent, proposal: &material.proposal, history };
    candidates.complete(state, in_force.engine.set(), intent, &mut facts)?;
    let is_usable = !facts.breaks_schema() && facts.payload_fault.is_none();
    Ok((target, is_usable.then_some(facts)))
}

/// Whether a scope has no `when`, or has one that is true of an intent or cannot be evaluated.
fn may_apply(set: &PolicySet, scope: ScopeRef, facts: Option<&Facts>) -> bool {
    let Some(facts) = facts.filter(|_| set.when(scope).is_some()) else { return true };
    facts.findings.iter().any(|one| one.scope == scope && one.applies != Some(Applies::No))
}

/// The rules of a scope that have `approvers`, and that hold an intent or may do so. An order rule
/// always may, because the earlier intents that it found are no longer known.
fn holding_rules<'s>(
    set: &'s PolicySet,
    scope: ScopeRef,
    head: &Head,
    facts: Option<&Facts>,
) -> Vec<&'s Rule> {
    let mut rules = Vec::from_iter(rules_with_approvers(set, scope));
    let is_known = |facts: &&Facts| {
        facts.findings.iter().all(|one| one.scope != scope || one.applies.is_none())
    };
    if let Some(facts) = facts.filter(is_known).filter(|_| !rules.is_empty()) {
        let context = Context { now: head.submitted_at, agent: head.agent };
        let Ok(judgement) = policy::judge(facts, set, &context, &NoHistory);
        let source = set.source(scope);
        rules.retain(|rule| {
            let is_own = |reason: &Reason| {
                Some(&reason.source) == source.as_ref()
                    && reason.rule == rule.kind.key()
                    && reason.place.line == rule.line
            };
            matches!(rule.kind, RuleKind::Order(_)) || judgement.reasons.iter().any(is_own)
        });
    }
    rules
}

fn rules_with_approvers(set: &PolicySet, scope: ScopeRef) -> impl Iterator<Item = &Rule> {
    set.rules_of(scope).filter(|rule| rule.approvers.is_some())
}

/// Adds an intent's nominations, so that the intents count like the records of one. A rule of
/// another trigger or environment has no finding, and so requires its fallback groups.
fn add_nominations(set: &PolicySet, scope: ScopeRef, facts: Option<&Facts>, all: &mut Nominated) {
    let own = facts.and_then(|facts| facts.findings.iter().find(|one| one.scope == scope));
    let in_force = own.and_then(|own| set.list(scope)?.in_force(own.environment));
    all.resize(rules_with_from(set, scope).count(), Vec::new());
    for ((kind, rule), known) in rules_with_from(set, scope).zip(all) {
        let position = in_force.unwrap_or_default().iter().position(|one| one.kind == *kind);
        let finding = position.and_then(|position| own?.findings.get(position));
        let found = finding.map_or(&[][..], |finding| finding.nominations());
        let entries = (0..).zip(&rule.from).map(|(entry, _)| entry);
        let unknown = entries
            .filter(|entry| found.iter().all(|one| one.entry != *entry))
            .map(|entry| Nomination { entry, names: Vec::new(), found: None });
        for new in found.iter().cloned().chain(unknown) {
            if !known.iter().any(|old| (old.entry, &old.found) == (new.entry, &new.found)) {
                known.push(new);
            }
        }
    }
}

fn rules_with_from(
    set: &PolicySet,
    scope: ScopeRef,
) -> impl Iterator<Item = (&RuleKind, &RequireApprovals)> {
    set.rules_of(scope).filter_map(|rule| match &rule.kind {
        RuleKind::RequireApprovals(needed) if !needed.from.is_empty() => Some((&rule.kind, needed)),
        _ => None,
    })
}

impl LedgerView for NoHistory {
    type Error = Infallible;

    fn nth_last_submit(&self, _: u64) -> Result<Option<LogTime>, Infallible> {
        Ok(None)
    }

    fn window(&self, _: &Digest) -> Result<Option<OpenWindow>, Infallible> {
        Ok(None)
    }
}
