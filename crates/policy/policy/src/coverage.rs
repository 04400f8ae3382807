//! Coverage: which gates, entries and policies of a set judge an intent.
//!
//! Names are case-sensitive; in a pattern `*` matches any characters, dots included.
//! Invariant: the agent does not choose what judges it. A trigger that the resource's own gates
//! do not name is reported, whatever else matches, and judgement holds.

use alloc::string::String;
use alloc::vec::Vec;

use types::glob;

use crate::facts::ScopeRef;
use crate::resources::ResourceDeclaration;
use crate::set::{GateRules, PolicySet};

/// The trigger of a rollback; it matches every gate of the resource.
pub const ROLLBACK_TRIGGER: &str = "rollback";

/// The resource of an undo. Its trigger is that of a rollback, which no agent can send.
pub const UNDO_RESOURCE: &str = "qgate.undo";

/// What applies to an intent.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Coverage {
    /// Named policy, gates, entries and default that apply, in the order of judgement.
    pub scopes: Vec<ScopeRef>,
    /// The narrowest of the gates that have a trigger all have another one.
    pub trigger_unmatched: bool,
    /// A policy was named and is not in the set.
    pub policy_missing: bool,
}

impl Coverage {
    /// A scope applies, or the named policy is missing: some policy judges the intent.
    #[must_use]
    pub fn is_covered(&self) -> bool {
        !self.scopes.is_empty() || self.policy_missing
    }
}

impl GateRules {
    /// Its resources and patterns.
    pub fn resources(&self) -> impl Iterator<Item = &str> {
        core::iter::once(&self.resource).chain(&self.other_resources).map(String::as_str)
    }

    /// The narrowest of them that matches a resource.
    #[must_use]
    pub fn matching(&self, resource: &str) -> Option<&str> {
        let matching = self.resources().filter(|pattern| glob::matches(pattern, resource));
        matching.max_by_key(|pattern| narrowness(pattern))
    }

    /// Whether it matches a resource that this name or pattern matches too.
    #[must_use]
    pub fn overlaps(&self, pattern: &str) -> bool {
        self.resources().any(|own| overlap(own, pattern))
    }
}

impl PolicySet {
    /// Names and patterns that include every resource that a scope can judge.
    #[must_use]
    pub fn resources_of(&self, scope: ScopeRef) -> Vec<&str> {
        let own = self.patterns(scope);
        if own.is_empty() { alloc::vec!["*"] } else { own }
    }

    /// The resources that a scope names. The default and a named policy name none.
    #[must_use]
    pub fn patterns(&self, scope: ScopeRef) -> Vec<&str> {
        match (self.gate(scope), scope) {
            (Some(gate), _) => gate.resources().collect(),
            (None, ScopeRef::Resource(_)) => self.name(scope).into_iter().collect(),
            (None, _) => Vec::new(),
        }
    }
}

/// Whether some name matches both patterns.
#[must_use]
pub fn overlap(one: &str, other: &str) -> bool {
    if !one.contains('*') || !other.contains('*') {
        return glob::matches(one, other) || glob::matches(other, one);
    }
    // The stars of each can match whatever the other has between its ends.
    let is_literal = |pair: &(u8, u8)| pair.0 != b'*' && pair.1 != b'*';
    let starts = one.bytes().zip(other.bytes()).take_while(is_literal);
    let ends = one.bytes().rev().zip(other.bytes().rev()).take_while(is_literal);
    starts.chain(ends).all(|(left, right)| left == right)
}

impl PolicySet {
    /// The narrowest declaration that matches a resource. There is none if several tie.
    #[must_use]
    pub fn declaration(&self, resource: &str) -> Option<&ResourceDeclaration> {
        match self.narrowest_declarations(resource)[..] {
            [only] => Some(only),
            _ => None,
        }
    }

    /// The declarations that match a resource, without those that are wider than another one.
    #[must_use]
    pub fn narrowest_declarations(&self, resource: &str) -> Vec<&ResourceDeclaration> {
        let all = self.declarations.iter();
        let mut found: Vec<_> = all.filter(|one| glob::matches(&one.resource, resource)).collect();
        let narrowest = found.iter().map(|one| narrowness(&one.resource)).max();
        found.retain(|one| Some(narrowness(&one.resource)) == narrowest);
        found
    }
}

/// Finds what applies to a resource, a trigger and a named policy.
#[must_use]
pub fn coverage(
    set: &PolicySet,
    resource: &str,
    trigger: Option<&str>,
    policy: Option<&str>,
) -> Coverage {
    let mut found = Coverage::default();
    if let Some(id) = policy {
        match set.named.binary_search_by(|named| named.id.as_str().cmp(id)) {
            Ok(index) => found.scopes.push(ScopeRef::Named(narrow(index))),
            Err(_) => found.policy_missing = true,
        }
    }
    // Of the gates with a trigger: the narrowest that applies, and the narrowest that does not.
    let (mut matched, mut skipped) = (None, None);
    for (index, gate) in set.gates.iter().enumerate() {
        let Some(pattern) = gate.matching(resource) else { continue };
        let narrowness = gate.trigger.as_ref().map(|_| narrowness(pattern));
        if trigger_matches(gate.trigger.as_deref(), trigger) {
            found.scopes.push(ScopeRef::Gate(narrow(index)));
            matched = matched.max(narrowness);
        } else {
            skipped = skipped.max(narrowness);
        }
    }
    found.trigger_unmatched = skipped > matched;
    for (index, entry) in set.resources.iter().enumerate() {
        if glob::matches(&entry.resource, resource) {
            found.scopes.push(ScopeRef::Resource(narrow(index)));
        }
    }
    let nothing = found.scopes.is_empty() && !found.policy_missing;
    if nothing && set.default_policy.is_some() {
        found.scopes.push(ScopeRef::Default);
    }
    found
}

/// The same without a named policy, where a trigger that the gates do not list matches them all.
#[must_use]
pub fn resembled_coverage(set: &PolicySet, resource: &str, trigger: Option<&str>) -> Coverage {
    let found = coverage(set, resource, trigger, None);
    if found.trigger_unmatched { coverage(set, resource, None, None) } else { found }
}

/// The gates in shadow mode that match a resource and a trigger. They never cover the resource.
#[must_use]
pub fn shadow_coverage(set: &PolicySet, resource: &str, trigger: Option<&str>) -> Coverage {
    let matching = set.shadow_scopes().zip(&set.shadow_gates).filter(|(_, gate)| {
        gate.matching(resource).is_some() && trigger_matches(gate.trigger.as_deref(), trigger)
    });
    Coverage { scopes: matching.map(|(scope, _)| scope).collect(), ..Coverage::default() }
}

/// An exact name is narrower than any pattern, and a pattern is narrower the more it spells out.
pub fn narrowness(pattern: &str) -> (bool, usize) {
    (!pattern.contains('*'), pattern.chars().filter(|letter| *letter != '*').count())
}

fn trigger_matches(watched: Option<&str>, sent: Option<&str>) -> bool {
    match (watched, sent) {
        (None, _) | (_, None | Some(ROLLBACK_TRIGGER)) => true,
        (Some(watched), Some(sent)) => watched == sent,
    }
}

/// Indices are small: a set has at most [`types::limits::POLICY_DOCUMENTS_MAX`] documents of at
/// most [`types::limits::POLICY_NODES_MAX`] nodes.
fn narrow(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(u32::MAX)
}
