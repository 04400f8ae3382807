//! The engine: a policy set prepared once, and the extraction of facts from intents with it.
//!
//! Facts are a pure function of payload, proposal, metadata, set and version. Patterns and regular
//! expressions are compiled when the engine is made, never per intent.

mod before_fields;
mod hints;
mod prepared;
mod searched;
mod selection;
mod twins;

use std::sync::Arc;

use expression::NamedExpressions;
use payloads::{Subject, View};
use policy::bindings::BoundBy;
use policy::budgets::Mark;
use policy::coverage::{Coverage, coverage, shadow_coverage};
use policy::facts::{Applies, Evidence, Facts, Finding, ScopeFacts, ScopeRef};
use policy::rules::RuleKind;
use policy::set::{PolicySet, Rule, RuleList};
use serde_json::Value;
use types::limits::ENVIRONMENT_CHARS_MAX;
use types::{Digest, Proposal, RuleSource, StandingId};

pub use self::hints::ROLLBACK_HINTS;
use self::prepared::{PreparedList, PreparedRule, PreparedRules, digest_of};
use self::searched::{Copies, Searched};
use self::selection::Selection;
use crate::conditions::{CompiledBounds, Declarations, Evaluator, Expression};
use crate::expressions::Watchers;
use crate::near::{self, WatchedNames};
use crate::resources::Resources;
use crate::rules::RuleScope;
use crate::{profiles, risk};

/// A policy set, prepared for the extraction of facts.
pub struct Engine {
    set: Arc<PolicySet>,
    version: u64,
    gates: Vec<PreparedList>,
    resources: Vec<PreparedList>,
    default_policy: Option<PreparedList>,
    named: Vec<PreparedList>,
    shadow_gates: Vec<PreparedList>,
    watched: WatchedNames,
    /// For standing approvals. The rules have them written out.
    named_expressions: NamedExpressions,
    declarations: Declarations,
    declared_resources: Resources,
    watchers: Watchers,
    shadow_watchers: Watchers,
}

impl Engine {
    /// Prepares a set.
    #[must_use]
    pub fn new(set: Arc<PolicySet>, version: u64) -> Self {
        let declarations = Declarations::new(&set.named_lists, &set.lookups);
        let (mut gates, mut resources, mut named) = (Vec::new(), Vec::new(), Vec::new());
        let (mut default_policy, mut shadow_gates) = (None, Vec::new());
        for scope in set.scopes().chain(set.shadow_scopes()) {
            let list = PreparedList::new(&set, scope, &declarations);
            match scope {
                ScopeRef::Gate(_) => gates.push(list),
                ScopeRef::Resource(_) => resources.push(list),
                ScopeRef::Default => default_policy = Some(list),
                ScopeRef::Named(_) => named.push(list),
                ScopeRef::Shadow(_) => shadow_gates.push(list),
            }
        }
        let watched = WatchedNames::of(&set);
        let sources = set.named_expressions.iter().map(|one| (&*one.name, &*one.source));
        let named_expressions = NamedExpressions::new(sources);
        let watchers = Watchers::new(set.lists().flat_map(RuleList::all), &declarations);
        let shadow_rules = set.shadow_scopes().flat_map(|scope| set.rules_of(scope));
        let shadow_watchers = Watchers::new(shadow_rules, &declarations);
        Self {
            version,
            gates,
            resources,
            default_policy,
            named,
            shadow_gates,
            shadow_watchers,
            watched,
            declared_resources: Resources::new(&set),
            named_expressions,
            declarations,
            watchers,
            set,
        }
    }

    /// The set.
    #[must_use]
    pub fn set(&self) -> &Arc<PolicySet> {
        &self.set
    }

    /// The version that facts are stamped with.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The gates, entries and policies that apply to a proposal by its names.
    #[must_use]
    pub fn coverage(&self, proposal: &Proposal) -> Coverage {
        let (trigger, policy) = (proposal.trigger.as_deref(), proposal.policy.as_deref());
        coverage(&self.set, &proposal.destination, trigger, policy)
    }

    /// Extracts the facts; the environment is the one in the agent's metadata.
    #[must_use]
    pub fn facts(&self, subject: &Subject<'_>) -> Facts {
        self.facts_in(subject, None)
    }

    /// Extracts the facts in the environment that the destination declares, which overrides the
    /// agent's.
    #[must_use]
    pub fn facts_in(&self, subject: &Subject<'_>, declared: Option<&str>) -> Facts {
        self.facts_with_bounds(subject, declared, &[])
    }

    /// Why an expression cannot be compiled with the lists and look-ups of this set.
    #[must_use]
    pub fn expression_fault(&self, source: &str) -> Option<String> {
        let expanded = self.named_expressions.expand(source);
        let has_meanings = !self.set.declarations.is_empty();
        let error =
            expanded.and_then(|it| self.declarations.check(&it.source, has_meanings)).err()?;
        Some(format!("line {}, column {}: {}", error.line, error.column, error.message))
    }

    /// Names a field that an expression reads, but that the schema of a resource forbids.
    #[must_use]
    pub fn forbidden_field(&self, resource: &str, source: &str) -> Option<String> {
        let expanded = self.named_expressions.expand(source).ok()?;
        crate::lint::forbidden_field(&self.set, resource, &expanded.source)
    }

    /// Compiles the condition and the summed amount of a standing approval.
    #[must_use]
    pub fn bounds(&self, id: StandingId, sources: (Option<&str>, Option<&str>)) -> CompiledBounds {
        // A name that cannot be written out does not compile, so nothing is within the bounds.
        let [condition, sum] = [sources.0, sources.1].map(|source| {
            let source = source?;
            Some(self.named_expressions.expand(source).map_or(source.to_owned(), |it| it.source))
        });
        CompiledBounds::new(id, (condition.as_deref(), sum.as_deref()), &self.declarations)
    }

    /// Extracts the facts like [`Self::facts_in`], and checks the bounds of standing approvals.
    #[must_use]
    pub fn facts_with_bounds(
        &self,
        subject: &Subject<'_>,
        declared: Option<&str>,
        bounds: &[&CompiledBounds],
    ) -> Facts {
        self.extract(subject, declared, self.select(subject), &self.watchers, bounds)
    }

    /// Extracts the facts of the gates in shadow mode. There are none unless such a gate matches
    /// the intent, or has an order rule that watches its resource.
    #[must_use]
    pub fn shadow_facts(&self, subject: &Subject<'_>, declared: Option<&str>) -> Option<Facts> {
        let Proposal { destination, trigger, .. } = subject.proposal;
        let coverage = shadow_coverage(&self.set, destination, trigger.as_deref());
        if coverage.scopes.is_empty() && !self.shadow_watchers.watch(destination) {
            return None;
        }
        let selection = Selection { coverage, ..Selection::default() };
        let facts = self.extract(subject, declared, selection, &self.shadow_watchers, &[]);
        // Declarations belong to the real decision.
        (!facts.breaks_schema()).then_some(Facts {
            peer_uncovered: false,
            declaration_fault: None,
            ..facts
        })
    }

    fn extract(
        &self,
        subject: &Subject<'_>,
        declared: Option<&str>,
        selection: Selection,
        watchers: &Watchers,
        bounds: &[&CompiledBounds],
    ) -> Facts {
        let Selection { coverage, resembles, twin_scopes, .. } = &selection;
        let plain = hints::without_hints(subject);
        let payload = plain.as_ref().unwrap_or(subject.payload);
        let subject = &Subject { payload, ..*subject };
        let inspection = self.declared_resources.inspect(&self.set, subject, resembles);
        let (meanings, fits) = (inspection.meanings.as_ref(), !inspection.is_misfit());
        let (view, proposal) = (View::with_meanings(subject, meanings), subject.proposal);
        let (sent, environment_fault) = self.sent_environment(subject, declared, coverage);
        let environment = declared.or(sent);
        let declared =
            |scope: &ScopeRef| Some((*scope, view.as_declared(self.set.records(*scope)?)));
        let declared: Vec<_> = coverage.scopes.iter().filter_map(declared).collect();
        let rules = coverage.scopes.iter().flat_map(|scope| self.set.rules_of(*scope));
        let copies = Copies::new(rules.map(|rule| &rule.kind));
        let searched = copies.views(subject, &view);
        let evaluator = Evaluator::new(&self.declarations, &view, subject.inputs);
        let scopes = coverage.scopes.len();
        let (mut findings, mut digests) = (Vec::with_capacity(scopes), Vec::with_capacity(scopes));
        let (mut needs_evidence, mut uses_before) = (false, false);
        for scope in &coverage.scopes {
            let Some(in_force) = self.in_force(*scope, environment) else { continue };
            digests.push(in_force.ready.digest);
            if !fits {
                continue;
            }
            let own = declared.iter().find(|(gate, _)| gate == scope).map_or(&view, |(_, own)| own);
            evaluator.use_view(own);
            let history_name = self.set.history_name(*scope).unwrap_or_default();
            let resembled = resembles.first().map(String::as_str);
            let place = RuleScope { scope: *scope, history_name, resembled };
            let is_twin = twin_scopes.contains(scope);
            findings.push(self.scope_facts(place, is_twin, &in_force, own, &searched, &evaluator));
            needs_evidence |= in_force.ready.needs_evidence;
            uses_before |= in_force.ready.wants_rows;
        }
        let counting = self.counting_view(&view, &declared, &findings);
        evaluator.use_view(counting);
        let bounds: Vec<_> = bounds.iter().map(|bounds| bounds.check(&evaluator)).collect();
        evaluator.use_view(&view);
        let resembles = [&resembles[..], &selection.twins].concat();
        let marks = watchers.marks(&proposal.destination, &resembles, &evaluator);
        uses_before &= evaluator.needs_preview();
        needs_evidence |= view.overwritten.is_some() && evaluator.has_failed();
        let evidence = evidence(evaluator, marks, needs_evidence).filter(|_| fits);
        let required = self.required_profiles(&findings);
        let wants_rows = !subject.has_rows && (uses_before || self.wants_rows(&findings));
        let rules_digest = self.rules_digest(&selection, digests, environment);
        let rules_digest = inspection.digest.map_or(rules_digest, |declaration| {
            Digest::of_parts(&[&rules_digest.0, &declaration.0])
        });
        let policy_missing = proposal.policy.clone().filter(|_| coverage.policy_missing);
        let is_covered = selection.is_covered();
        Facts {
            policy_version: self.version,
            set_digest: self.set.digest,
            rules_digest,
            record_count: counting.count,
            claimed_count: proposal.record_count_claim,
            // A wide rule must not allow a request that has missed its route in the HTTP proxy.
            covered: is_covered && !subject.is_unmapped_request(),
            peer_uncovered: proposal.peer_spelling && proposal.policy.is_none() && !is_covered,
            trigger_unmatched: coverage.trigger_unmatched,
            policy_missing,
            risk: risk::score(proposal, counting),
            payload_fault: view.texts.fault.clone().or(environment_fault),
            profile_fault: profiles::fault(proposal, subject.metadata, &required),
            wants_rows,
            findings,
            destinations_version: None,
            order_key: None,
            shape: None,
            environment: sent.filter(|name| name.len() <= ENVIRONMENT_CHARS_MAX).map(Into::into),
            evidence,
            counted: counting.counted(),
            bounds: (!bounds.is_empty()).then_some(bounds),
            by_value: None,
            declaration_fault: inspection.fault.clone().map(Box::new),
            has_other_meanings: false,
            has_present_rules: true,
            resembles,
            misspellings: selection.misspellings,
            why_unmapped: selection.why_unmapped,
        }
    }

    /// The environment in the agent's metadata, which a destination without one does not accept.
    /// If it has rules of its own, these may be stricter, so the second value holds the intent.
    fn sent_environment<'a>(
        &self,
        subject: &Subject<'a>,
        declared: Option<&str>,
        coverage: &Coverage,
    ) -> (Option<&'a str>, Option<String>) {
        let sent = subject.metadata.and_then(|metadata| metadata.get("environment"));
        let sent = sent.and_then(Value::as_str);
        if declared.is_some() || !subject.inputs.has_destination {
            return (sent, None);
        }
        let mut in_force = coverage.scopes.iter().filter_map(|scope| self.in_force(*scope, sent));
        let has_rules = in_force.any(|rules| rules.environment.is_some());
        let fault = sent.filter(|_| has_rules).map(|name| {
            format!(
                "its metadata asks for the rules of `{name}`, but its destination names no \
                 environment; set `environment` in the destination"
            )
        });
        (None, fault)
    }

    /// Combines the digests of the scopes that were selected.
    fn rules_digest(
        &self,
        Selection { coverage, misspellings, twin_scopes, .. }: &Selection,
        mut digests: Vec<Digest>,
        environment: Option<&str>,
    ) -> Digest {
        let flags = [coverage.trigger_unmatched, coverage.policy_missing];
        // The same rules decide differently if they are only those of a twin.
        let of_twins = twin_scopes.iter().filter_map(|scope| self.in_force(*scope, environment));
        digests.extend(of_twins.map(|one| Digest::of_parts(&[b"twin", &one.ready.digest.0])));
        if !misspellings.is_empty() {
            digests.push(Digest::of(b"misspelled"));
        } else if let ([only], [false, false]) = (&coverage.scopes[..], flags)
            && twin_scopes.is_empty()
            && let Some(in_force) = self.in_force(*only, environment)
        {
            // The usual case, which is precomputed.
            return in_force.ready.digest_alone;
        }
        digest_of(digests, flags)
    }

    /// The view whose count is that of the intent: the highest among the gates that apply and
    /// declare their records, and among the scopes that limit the count without a declaration.
    /// A twin can only raise the count.
    fn counting_view<'v>(
        &self,
        plain: &'v View<'v>,
        declared: &'v [(ScopeRef, View<'v>)],
        scopes: &[ScopeFacts],
    ) -> &'v View<'v> {
        let applying = scopes.iter().filter(|scope| scope.applies != Some(Applies::No));
        let applying = applying.filter(|_| !declared.is_empty());
        let view = |scope: &ScopeFacts| {
            let own = declared.iter().find(|(gate, _)| *gate == scope.scope).map(|(_, own)| own);
            let mut rules = self.rules(std::slice::from_ref(scope));
            own.or_else(|| rules.any(|rule| rule.kind.count_path() == Some(None)).then_some(plain))
        };
        let count = |view: &&View<'_>| view.count.unwrap_or(u64::MAX);
        let own = applying.clone().filter(|scope| !scope.is_twin).filter_map(view);
        let own = own.max_by_key(count).unwrap_or(plain);
        let of_twins = applying.filter(|scope| scope.is_twin).filter_map(view);
        of_twins.chain([own]).max_by_key(count).unwrap_or(own)
    }

    /// Every rule in force.
    fn rules(&self, scopes: &[ScopeFacts]) -> impl Iterator<Item = &Rule> {
        let applying = scopes.iter().filter(|scope| scope.applies != Some(Applies::No));
        let lists = applying.filter_map(|scope| {
            self.set.list(scope.scope).and_then(|list| list.in_force(scope.environment))
        });
        lists.flatten()
    }

    /// Whether one of them depends on the target's current values.
    fn wants_rows(&self, scopes: &[ScopeFacts]) -> bool {
        self.rules(scopes).any(|rule| rule.kind.wants_rows())
    }

    /// The profiles that rules in force ask for.
    fn required_profiles(&self, scopes: &[ScopeFacts]) -> Vec<&str> {
        let required = self.rules(scopes).filter_map(|rule| match &rule.kind {
            RuleKind::RequireProfile(rule) => Some(rule.profile.as_str()),
            _ => None,
        });
        required.collect()
    }

    fn scope_facts(
        &self,
        place @ RuleScope { scope, .. }: RuleScope<'_>,
        is_twin: bool,
        in_force: &InForce<'_>,
        view: &View<'_>,
        searched: &Searched<'_>,
        evaluator: &Evaluator<'_>,
    ) -> ScopeFacts {
        let empty = ScopeFacts { is_twin, ..ScopeFacts::new(scope, in_force.environment, vec![]) };
        let source = || self.set.source(scope).unwrap_or(RuleSource::System);
        let condition = |when| match evaluator.condition(when) {
            finding if is_twin => twins::finding(finding, [when]),
            finding => finding,
        };
        let when = in_force.when.map(condition).inspect(|finding| {
            evaluator.end_rule(*finding != Finding::Silent, || BoundBy::When(source()));
        });
        let applies = match when {
            Some(Finding::Silent) => return ScopeFacts { applies: Some(Applies::No), ..empty },
            Some(Finding::Failed(why)) => Some(Applies::Unknown(why)),
            _ => None,
        };
        // The look-ups of the rules are not read before it is known that the gate applies.
        let is_waiting = applies.is_some()
            && in_force.when.is_some_and(|when| evaluator.may_look_up(when))
            && evaluator.is_waiting();
        let find = |(rule, ready): (&Rule, &Arc<PreparedRule>)| match ready.as_ref() {
            _ if is_waiting => near::nothing(&rule.kind),
            PreparedRule::Plain(ready) if searched::searches_payload(&rule.kind) => {
                searched.finding(view, |view| ready.facts(&rule.kind, view, place))
            }
            PreparedRule::Plain(ready) => {
                let finding = ready.facts(&rule.kind, view, place);
                // No standing approval covers a statement whose values are unknown.
                let is_about_values = view.overwritten.is_some() && rule.kind.wants_rows();
                if is_about_values && matches!(finding, Finding::Failed(_)) {
                    evaluator.note_failure();
                }
                finding
            }
            PreparedRule::Expressions(ready) => {
                let finding = match ready.facts(&rule.kind, evaluator) {
                    finding if is_twin => twins::finding(finding, ready.all()),
                    finding => finding,
                };
                let (key, line) = (rule.kind.key(), rule.line);
                let by = || BoundBy::Rule { source: source(), key: key.into(), line };
                evaluator.end_rule(finding != Finding::Silent, by);
                finding
            }
        };
        let findings = in_force.rules.iter().zip(&in_force.ready.rules).map(find).collect();
        ScopeFacts { findings, applies, may_lack_values: evaluator.end_scope(), ..empty }
    }

    fn in_force(&self, scope: ScopeRef, environment: Option<&str>) -> Option<InForce<'_>> {
        let list = self.set.list(scope)?;
        let prepared = match scope {
            ScopeRef::Gate(index) => self.gates.get(index as usize)?,
            ScopeRef::Resource(index) => self.resources.get(index as usize)?,
            ScopeRef::Default => self.default_policy.as_ref()?,
            ScopeRef::Named(index) => self.named.get(index as usize)?,
            ScopeRef::Shadow(index) => self.shadow_gates.get(index as usize)?,
        };
        let overlay = environment.and_then(|name| {
            list.environments.iter().position(|environment| environment.name == name)
        });
        let (rules, ready) = match overlay {
            None => (&list.rules, &prepared.base),
            Some(index) => (&list.environments[index].rules, &prepared.environments[index]),
        };
        let environment = overlay.and_then(|index| u32::try_from(index).ok());
        Some(InForce { when: prepared.when.as_ref(), rules, ready, environment })
    }
}

/// The rules in force in a scope, of an environment or of the base.
struct InForce<'a> {
    when: Option<&'a Expression>,
    rules: &'a [Rule],
    ready: &'a PreparedRules,
    environment: Option<u32>,
}

/// What expressions have seen, and the marks that the intent leaves for order rules.
fn evidence(evaluator: Evaluator<'_>, marks: Vec<Mark>, is_needed: bool) -> Option<Box<Evidence>> {
    let evidence = Evidence { marks, ..evaluator.into_evidence() };
    let has_reads = !evidence.wanted.is_empty() || !evidence.answers.is_empty();
    (is_needed || has_reads || evidence.is_volatile || !evidence.marks.is_empty())
        .then(|| Box::new(evidence))
}

#[cfg(test)]
pub(crate) mod tests;
