//! What a set names and real intents never had: gates, environments, fields and looked-up records.
//!
//! Invariant: a note has names from the policy and counts, but nothing that an agent sent.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use expression::analysis::EACH;
use payloads::reading::{fields, sent};
use payloads::text::{path, selector};
use payloads::{Content, Subject, View, json};
use policy::coverage::shadow_coverage;
use policy::facts::Applies;
use policy::{Facts, PolicySet, ScopeRef};
use serde_json::Value;
use types::LookupResult;
use types::limits::POLICY_PROBLEMS_MAX;
use types::words::counted;
use yaml_reader::Problem;

use super::paths::ANYWHERE;
use super::place::{FieldUse, Place};
use super::rules;
use super::session::Session;

/// Compares a set with intents, one at a time.
pub struct Traffic {
    set: Arc<PolicySet>,
    intents: u64,
    scopes: Vec<ScopeTraffic>,
    lookups: BTreeMap<String, LookupTraffic>,
}

struct ScopeTraffic {
    scope: ScopeRef,
    /// The intents with its resource and trigger.
    matched: u64,
    /// Whether its `when`, if it has one, let any of them reach its rules.
    has_applied: bool,
    environments: BTreeSet<u32>,
    /// The fields that have not been seen, each with the number of times that it was missing.
    unseen: Vec<(FieldUse, u64)>,
}

#[derive(Default)]
struct LookupTraffic {
    reads: u64,
    has_found: bool,
}

impl Traffic {
    /// Begins without any intents.
    #[must_use]
    pub fn new(set: &Arc<PolicySet>) -> Self {
        let mut session = Session::new(set, &[]);
        if !session.is_too_large() {
            rules::check(&mut session);
        }
        let scopes = session.fields.into_iter().map(|(scope, fields)| {
            let mut paths = BTreeSet::new();
            let firsts = fields.into_iter().filter(|field| paths.insert(field.read.path.clone()));
            let (unseen, environments) = (firsts.map(|it| (it, 0)).collect(), BTreeSet::new());
            ScopeTraffic { scope, matched: 0, has_applied: false, environments, unseen }
        });
        Self { set: set.clone(), intents: 0, scopes: scopes.collect(), lookups: BTreeMap::new() }
    }

    /// Makes no notes about a scope, because some of its intents will not be added.
    pub fn leave_out(&mut self, scope: ScopeRef) {
        self.scopes.retain(|own| own.scope != scope);
    }

    /// The number of intents so far.
    #[must_use]
    pub fn intents(&self) -> u64 {
        self.intents
    }

    /// Adds an intent, with its facts under this set.
    pub fn add(&mut self, subject: &Subject<'_>, facts: &Facts) {
        self.intents += 1;
        let mut answers = Vec::new();
        for answer in facts.answers() {
            let lookup = self.lookups.entry(answer.request.name.clone()).or_default();
            lookup.reads += 1;
            if let LookupResult::Found(text) = &answer.result
                && let Ok(value) = json::parse_str(text)
                && !value.is_null()
                && value.as_array().is_none_or(|rows| !rows.is_empty())
            {
                lookup.has_found = true;
                answers.push((answer.request.name.as_str(), value));
            }
        }
        let (set, proposal, view) =
            (&self.set, subject.proposal, LazyCell::new(|| View::of(subject)));
        let shadows = shadow_coverage(set, &proposal.destination, proposal.trigger.as_deref());
        for own in &mut self.scopes {
            let found = facts.findings.iter().find(|it| it.scope == own.scope && !it.is_near_match);
            if found.is_none() && !shadows.scopes.contains(&own.scope) {
                continue;
            }
            own.matched += 1;
            own.has_applied |= found.is_none_or(|found| found.applies != Some(Applies::No));
            own.environments.extend(found.and_then(|found| found.environment));
            own.unseen.retain_mut(|(field, misses)| {
                let Some((variable, steps)) = field.read.path.split_first() else { return false };
                let is_there = match variable.as_str() {
                    "payload" | "record" | ANYWHERE => Some(is_in_payload(&view, variable, steps)),
                    "metadata" => Some(subject.metadata.is_some_and(|all| has(all, steps))),
                    "context" => Some(subject.inputs.context.is_some_and(|all| has(all, steps))),
                    _ => is_in_answers(set, &answers, variable, steps),
                };
                *misses += u64::from(is_there == Some(false));
                is_there != Some(true)
            });
        }
    }

    /// What the intents so far never had, in the order of the files and lines.
    #[must_use]
    pub fn notes(&self) -> Vec<Problem> {
        let mut notes = BTreeSet::new();
        for own in self.scopes.iter().filter(|_| self.intents > 0) {
            notes.extend(own.notes(&self.set));
        }
        for lookup in &self.set.lookups {
            if let Some(LookupTraffic { reads, has_found: false }) = self.lookups.get(&lookup.name)
            {
                let (name, reads) = (&lookup.name, counted(*reads, "read"));
                let place = Place { document: lookup.document, line: lookup.line };
                notes.insert((place, format!("the look-up `{name}` found nothing in {reads}")));
            }
        }
        let notes = notes.into_iter().take(POLICY_PROBLEMS_MAX);
        notes.map(|(place, message)| place.problem(&self.set, message)).collect()
    }
}

impl ScopeTraffic {
    fn notes(&self, set: &PolicySet) -> Vec<(Place, String)> {
        let Some((list, name)) = set.list(self.scope).zip(set.name(self.scope)) else {
            return Vec::new();
        };
        let at = |line| Place { document: list.document, line };
        if self.matched == 0 {
            let message = match self.scope {
                ScopeRef::Default => return Vec::new(),
                ScopeRef::Named(_) => format!("no intent named the policy `{name}`"),
                _ => format!("the gate `{name}` matched no intent"),
            };
            return vec![(at(list.line), message)];
        }
        let mut notes = Vec::new();
        if let Some(when) = set.when(self.scope).filter(|_| !self.has_applied) {
            let intents = counted(self.matched, "intent");
            notes.push((
                at(when.line),
                format!("the `when` of `{name}` was never true in {intents}"),
            ));
        }
        for (index, one) in (0_u32..).zip(&list.environments) {
            if !self.environments.contains(&index) && !matches!(self.scope, ScopeRef::Shadow(_)) {
                notes.push((at(one.line), format!("no intent had the environment `{}`", one.name)));
            }
        }
        let missing = || self.unseen.iter().filter(|(_, misses)| *misses > 0);
        let paths: BTreeSet<&[String]> = missing().map(|(it, _)| it.read.path.as_slice()).collect();
        for (FieldUse { place, read }, misses) in missing() {
            // The fields of a missing field are missing too.
            if (2..read.path.len()).all(|end| !paths.contains(&read.path[..end])) {
                let (path, intents) = (read.path.join("."), counted(*misses, "intent"));
                let path = path.trim_start_matches('.');
                notes.push((*place, format!("the field `{path}` never occurred in {intents}")));
            }
        }
        notes
    }
}

fn is_in_payload(view: &View<'_>, variable: &str, steps: &[String]) -> bool {
    let opened =
        if let Content::Json(value) = &view.content { value.as_ref() } else { &Value::Null };
    match (variable, steps) {
        (ANYWHERE, [dot_path]) => {
            let (selectors, mut found) =
                (selector::parse(dot_path).unwrap_or_default(), Vec::new());
            fields::select(opened, &selectors, &view.originals(), &mut found);
            !found.is_empty()
                || view.metadata.is_some_and(|all| path::lookup(all, dot_path).is_some())
        }
        // `before` comes from a preview.
        ("record", [first, ..]) => first == "before" || has_anywhere(opened, steps),
        _ => has(opened, steps) || sent::literal(view.sent).is_some_and(|sent| has(&sent, steps)),
    }
}

/// `None` unless the variable is a look-up that has found something.
fn is_in_answers(
    set: &PolicySet,
    answers: &[(&str, Value)],
    variable: &str,
    steps: &[String],
) -> Option<bool> {
    let name = variable.strip_prefix("lookup.")?;
    let lookup = set.lookups.iter().find(|lookup| lookup.name == name)?;
    let steps = steps.get(usize::from(lookup.for_each.is_some())..)?;
    answers.iter().filter(|(own, _)| *own == name).map(|(_, answer)| has(answer, steps)).max()
}

fn has(value: &Value, steps: &[String]) -> bool {
    match steps.split_first() {
        None => true,
        Some((step, rest)) if step == EACH => children(value).any(|child| has(child, rest)),
        Some((step, rest)) => value.get(step).is_some_and(|field| has(field, rest)),
    }
}

fn has_anywhere(value: &Value, steps: &[String]) -> bool {
    has(value, steps) || children(value).any(|child| has_anywhere(child, steps))
}

fn children(value: &Value) -> impl Iterator<Item = &Value> {
    let fields = value.as_object().into_iter().flat_map(serde_json::Map::values);
    value.as_array().into_iter().flatten().chain(fields)
}
