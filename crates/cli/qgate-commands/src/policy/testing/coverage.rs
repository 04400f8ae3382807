//! Which rules the tests have reached.
//!
//! A rule is reached when it gave a reason. A rule that never gives one is reached when it took
//! effect: `require_approvals` and `expires_after` on a held intent, and `require_profile` in a
//! refusal.

use std::collections::{BTreeMap, BTreeSet};

use policy::{Applies, Facts, PolicySet, RuleKind};
use types::{Reason, SourceLocation};

/// The file, the line and the key of a rule.
type RuleId = (String, u32, String);

/// The rules that were reached so far.
#[derive(Default)]
pub(super) struct Reached(BTreeSet<RuleId>);

/// A rule that no test reached.
pub(super) struct Unreached {
    pub(super) place: SourceLocation,
    pub(super) gate: String,
    pub(super) rule: String,
}

impl Reached {
    pub(super) fn add_reasons(&mut self, reasons: &[Reason]) {
        let id = |one: &Reason| (one.place.file.clone(), one.place.line, one.rule.clone());
        self.0.extend(reasons.iter().map(id));
    }

    /// Adds the chosen rules among those that apply to an intent.
    pub(super) fn add_applying(
        &mut self,
        set: &PolicySet,
        facts: &Facts,
        is_chosen: impl Fn(&RuleKind) -> bool,
    ) {
        for (_, place, kind) in applying(set, facts).filter(|(_, _, kind)| is_chosen(kind)) {
            self.0.insert((place.file, place.line, kind.key().into()));
        }
    }

    /// The other rules of the set, in the order of files and lines.
    pub(super) fn unreached(&self, set: &PolicySet) -> Vec<Unreached> {
        // An environment repeats the rules that it inherits.
        let mut found = BTreeMap::new();
        for scope in set.scopes() {
            let (Some(list), Some(gate)) = (set.list(scope), set.name(scope)) else { continue };
            for rule in set.rules_of(scope) {
                let (place, key) = (set.place(list.document, rule.line), rule.kind.key());
                let id = (place.file.clone(), place.line, key.to_owned());
                if !self.0.contains(&id) {
                    found.insert(id, Unreached { place, gate: gate.into(), rule: key.into() });
                }
            }
        }
        found.into_values().collect()
    }
}

/// The rules that apply to an intent, each with the name of its gate and its place.
pub(super) fn applying<'a>(
    set: &'a PolicySet,
    facts: &'a Facts,
) -> impl Iterator<Item = (&'a str, SourceLocation, &'a RuleKind)> {
    let scopes = facts.findings.iter().filter(|found| found.applies != Some(Applies::No));
    let lists = scopes.filter_map(move |found| {
        let list = set.list(found.scope)?;
        Some((set.name(found.scope)?, list.document, list.in_force(found.environment)?))
    });
    lists.flat_map(move |(gate, document, rules)| {
        rules.iter().map(move |rule| (gate, set.place(document, rule.line), &rule.kind))
    })
}
