//! Names of resources that nothing else in the set knows, and rules that no intent can reach.

use std::collections::BTreeSet;

use expression::analysis::spelling::{is_near, is_slip, nearest};
use policy::rules::RuleKind;
use policy::{PolicySet, ScopeRef};
use types::glob;

use super::place::Place;
use super::session::Session;
use super::variables::overlap;

/// Characters that mean something in lists, regular expressions or the patterns of other tools.
const FOREIGN: [char; 11] = [',', ';', '|', '?', '[', '{', '(', '^', '$', '\\', '%'];

/// The names and patterns that a set has.
struct Names<'s> {
    set: &'s PolicySet,
    /// Those of gates and entries.
    guarded: BTreeSet<&'s str>,
    declared: Vec<&'s str>,
    /// The parts of the declared names.
    words: BTreeSet<&'s str>,
    /// Those for which some rule can hold an intent.
    holding: BTreeSet<&'s str>,
}

pub(super) fn check(session: &mut Session<'_>) {
    let (set, scopes) = (session.set, session.scopes());
    let can_hold = |scope: &ScopeRef| set.rules_of(*scope).any(|rule| rule.kind.holds());
    let names = Names {
        set,
        guarded: scopes.iter().flat_map(|scope| set.patterns(*scope)).collect(),
        declared: set.declarations.iter().map(|one| one.resource.as_str()).collect(),
        words: set.declarations.iter().flat_map(|one| words(&one.resource)).collect(),
        holding: set.scopes().filter(can_hold).flat_map(|scope| set.patterns(scope)).collect(),
    };
    for scope in scopes {
        let Some(list) = set.list(scope) else { continue };
        let (own, at) = (set.patterns(scope), |line| Place { document: list.document, line });
        for pattern in &own {
            names.check(session, at(list.line), pattern);
        }
        // A named policy holds by default, and can be chosen for any resource.
        let is_held = !set.named.is_empty()
            || can_hold(&scope)
            || own.iter().any(|own| names.holding.iter().any(|other| overlap(own, other)));
        for rule in list.all() {
            match &rule.kind {
                RuleKind::RequireApprovals(_) if !is_held => session.warn(
                    at(rule.line),
                    "`require_approvals` only says who approves, and no rule holds these \
                     intents; add one, such as `require_approval: always`",
                ),
                RuleKind::Order(order) => {
                    for name in order.resources() {
                        names.check_earlier(session, at(rule.line), name);
                    }
                }
                RuleKind::Destinations(only) => {
                    for name in &only.allowed {
                        names.check(session, at(rule.line), name);
                    }
                }
                _ => {}
            }
        }
    }
    let covers_all = |scope: ScopeRef| {
        set.patterns(scope).contains(&"*") && set.gate(scope).is_none_or(|it| it.trigger.is_none())
    };
    if let Some(default) = set.default_policy.as_ref().filter(|_| set.scopes().any(covers_all)) {
        let place = Place { document: default.document, line: default.line };
        session.warn(place, "`default_policy` never applies, because there are rules for `*`");
    }
}

impl<'s> Names<'s> {
    /// Returns whether the name is free of mistakes.
    fn check(&self, session: &mut Session<'_>, place: Place, name: &str) -> bool {
        if name == "*" || self.declared.contains(&name) {
            return true;
        }
        let is_declared = self.declared.iter().any(|declared| overlap(name, declared));
        let is_list = name.split(' ').filter(|word| word.contains('.')).count() > 1;
        if is_list || name.contains(FOREIGN) || name.ends_with(['.', '+']) {
            let advice = "write `*` for any characters, and several resources as `[a, b]`";
            session.warn(place, format!("`{name}` is read as the name of one resource; {advice}"));
        } else if let Some(meant) = self.respelled(name) {
            let message = format!("no declared resource is spelled `{name}`");
            session.suggest(place, message, Some(&meant));
        } else if is_declared {
            return true;
        } else if self.set.complete.is_some() || self.meant(name).is_some() {
            let meant = self.meant(name).or_else(|| nearest(name, &self.declared));
            session.suggest(place, format!("no declared resource matches `{name}`"), meant);
        } else if let Some(other) = self.guarded.iter().find(|other| is_slip(name, other)) {
            let advice = "correct one, or declare both under `resources`";
            session.warn(place, format!("`{name}` and `{other}` are nearly the same; {advice}"));
        } else {
            return true;
        }
        false
    }

    /// The resource of an order rule.
    fn check_earlier(&self, session: &mut Session<'_>, place: Place, name: &str) {
        let known = || self.guarded.iter().chain(&self.declared).copied();
        if !self.check(session, place, name) || known().any(|other| other == name) {
            return;
        }
        let has_fallback = self.set.default_policy.is_some() || !self.set.named.is_empty();
        let is_covered = has_fallback || known().any(|other| overlap(name, other));
        if !is_covered || !name.contains('*') && known().any(|other| is_near(name, other)) {
            let message = format!("no gate or declaration names the earlier resource `{name}`");
            session.suggest(place, message, nearest(name, &known().collect::<Vec<_>>()));
        }
    }

    /// The name with one word corrected, if it then matches a declared name that it does not now.
    fn respelled(&self, name: &str) -> Option<String> {
        let unknown = words(name).find(|word| !self.words.contains(word))?;
        let near = self.words.iter().filter(|word| is_near(unknown, word));
        let mut candidates = near.map(|word| name.replacen(unknown, word, 1));
        candidates.find(|meant| {
            self.declared.iter().any(|one| glob::matches(meant, one) && !glob::matches(name, one))
        })
    }

    /// The declared resource that an undeclared name probably stands for. One without a gate of
    /// its own need not be as near.
    fn meant(&self, name: &str) -> Option<&'s str> {
        let core = name.trim_matches(['*', '.']);
        let is_alike = |declared: &str| {
            declared.contains(core)
                || name.contains(declared)
                || core.rsplit('.').next() == declared.rsplit('.').next()
        };
        let mut declared = self.declared.iter().copied();
        declared.find(|one| is_near(name, one) || !self.guarded.contains(one) && is_alike(one))
    }
}

fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split(['.', '*']).filter(|word| !word.is_empty())
}
