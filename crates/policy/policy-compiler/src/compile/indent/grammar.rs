//! Which keys and entries a policy may have at each place, whatever its indentation.
//!
//! Invariant: the compiler accepts every line that fits a place there too, if its value is valid;
//! the compiler has the last word on every reading.

use std::collections::BTreeSet;

use policy::budgets::{BUDGETS, HOLD_AFTER, REQUIRE_EARLIER};
use policy::declared::{BLOCK_WHEN, REQUIRE_APPROVAL_WHEN, WHEN};
use types::Quota;

use super::line::{Content, Line, Value};
use crate::compile::budgets::{BUDGET, ORDER};
use crate::compile::document::{CONFIGURATION, QUOTAS};
use crate::compile::entries::CONDITION_RULE;
use crate::compile::expressions::CONDITION;
use crate::compile::rules::{THRESHOLDS, stands_among_rules};
use crate::rules::{RULE_KEYS, environments, options_of};

// Without the declarations of records, since `records` is also an option of two rules.
const GATE: &[&str] = &["name", "trigger", "resource", "policies", "when"];
const CHECK: &[&str] = &["path", "required", "min", "max", "max_length", "pattern", "message"];
const FREEZE: &[&str] = &["persons_to_unfreeze"];
const RATES: &[&str] = &["per_agent_per_hour", "per_agent_per_day", "of"];
/// Rules that are a list of words.
const WORDS: [&str; 5] =
    ["block_if_terms", "destinations", "allowed_types", "allowed_recipients", "block_if_pii"];
/// Every word that is no rule's: names of resources and environments are none of these.
const OWN: [&[&str]; 6] = [GATE, CHECK, CONFIGURATION, FREEZE, RATES, &["gates", "gate"]];

/// An open mapping or list above a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Document,
    /// Gates; below each, the keys of a gate.
    Gates,
    /// Rules as a list or as a mapping.
    Rules,
    /// One entry of a list of rules.
    Rule,
    /// Rules, or `policies:` and below that the rules.
    Entry,
    Resources,
    Environments,
    /// A list of texts.
    Words,
    Checks,
    Budgets,
    /// A mapping with these keys.
    Keys(&'static [&'static str]),
    /// A threshold's own keys: its limit by this name, and `count`.
    Threshold(&'static str),
    /// Options of a rule, which may all be left out.
    Options(&'static [&'static str]),
}

impl Kind {
    /// One entry of a list, whose keys are aligned with the first one after the dash.
    pub(super) fn is_item(self) -> bool {
        [Self::Rule, Self::Keys(CHECK), Self::Keys(&BUDGET)].contains(&self) || self.is_gate()
    }

    pub(super) fn is_gate(self) -> bool {
        self == Self::Keys(GATE)
    }
}

/// Something that may have more lines below it.
#[derive(Debug, Clone)]
pub(super) struct Open<'s> {
    pub(super) kind: Kind,
    /// The line that opened it.
    pub(super) line: usize,
    /// The column of its contents, once written properly.
    pub(super) column: usize,
    /// Keys and entries so far; keys are unique, and lists have only entries.
    keys: BTreeSet<&'s str>,
    entries: usize,
}

impl<'s> Open<'s> {
    pub(super) fn new(kind: Kind, line: usize, column: usize) -> Self {
        Self { kind, line, column, keys: BTreeSet::new(), entries: 0 }
    }

    /// It is complete without further lines.
    pub(super) fn is_complete(&self) -> bool {
        matches!(self.kind, Kind::Options(_)) || self.entries + self.keys.len() > 0
    }

    /// What a line opens if it is allowed here, outermost first.
    pub(super) fn fits(&self, number: usize, line: &Line<'s>) -> Option<Vec<Open<'s>>> {
        if line.is_entry { self.entry(number, line) } else { self.member(number, line) }
    }

    /// Takes a line that fits.
    pub(super) fn take(&mut self, line: &Line<'s>) {
        match line.content {
            Content::Key(key, _) if !line.is_entry => {
                self.keys.insert(key);
            }
            _ => self.entries += 1,
        }
    }

    fn entry(&self, number: usize, line: &Line<'s>) -> Option<Vec<Open<'s>>> {
        if !self.keys.is_empty() {
            return None;
        }
        let item = match self.kind {
            Kind::Gates => Kind::Keys(GATE),
            Kind::Checks => Kind::Keys(CHECK),
            Kind::Budgets => Kind::Keys(&BUDGET),
            Kind::Rules | Kind::Entry => Kind::Rule,
            Kind::Words => {
                return matches!(line.content, Content::Word(_)).then(Vec::new);
            }
            _ => return None,
        };
        // Two columns for the dash and its space.
        let mut item = Open::new(item, number, self.column + 2);
        match line.content {
            Content::Word(word) => {
                (item.kind == Kind::Rule && RULE_KEYS.contains(&word)).then(Vec::new)
            }
            Content::Braces(key) => item.knows(key).then(Vec::new),
            Content::Key(key, _) => {
                let below = item.member(number, line)?;
                item.keys.insert(key);
                Some([vec![item], below].concat())
            }
        }
    }

    fn member(&self, number: usize, line: &Line<'s>) -> Option<Vec<Open<'s>>> {
        let Content::Key(key, value) = line.content else {
            return None;
        };
        if self.entries > 0 || self.keys.contains(key) || !self.knows(key) {
            return None;
        }
        let names = matches!(self.kind, Kind::Resources | Kind::Environments);
        if names && !matches!(value, Value::Below | Value::Brackets) {
            let is_rule = matches!(value, Value::Word(word) if RULE_KEYS.contains(&word));
            is_rule.then_some(())?;
        }
        let below = (value == Value::Below).then(|| self.below(key)).flatten();
        Some(below.map(|kind| Open::new(kind, number, self.column + 2)).into_iter().collect())
    }

    /// Whether a key is allowed here.
    fn knows(&self, key: &str) -> bool {
        let is_rule = || {
            stands_among_rules(key) || (matches!(key, "count" | "records") && self.has_threshold())
        };
        match self.kind {
            Kind::Document => {
                let is_gates = |key: &str| matches!(key, "gates" | "gate");
                if self.keys.iter().any(|key| is_gates(key)) {
                    is_gates(key)
                } else {
                    is_rule() || (is_gates(key) && self.keys.is_empty())
                }
            }
            Kind::Rules | Kind::Rule => is_rule(),
            Kind::Entry if key == "policies" => self.keys.is_empty(),
            Kind::Entry => is_rule() && !self.keys.contains("policies"),
            Kind::Resources | Kind::Environments => !is_vocabulary(key),
            Kind::Keys(keys) | Kind::Options(keys) => keys.contains(&key),
            Kind::Threshold(limit) => key == limit || matches!(key, "count" | "records" | "within"),
            Kind::Gates | Kind::Words | Kind::Checks | Kind::Budgets => false,
        }
    }

    fn has_threshold(&self) -> bool {
        THRESHOLDS.iter().any(|(rule, _)| self.keys.contains(rule))
    }

    /// What a key without a value on its line holds.
    fn below(&self, key: &str) -> Option<Kind> {
        match (self.kind, key) {
            (Kind::Document, "gates") => return Some(Kind::Gates),
            (Kind::Document, "gate") => return Some(Kind::Keys(CONFIGURATION)),
            (Kind::Keys(_) | Kind::Entry, "policies") => return Some(Kind::Rules),
            (Kind::Keys(_), "default_policy") | (Kind::Resources, _) => return Some(Kind::Entry),
            (Kind::Keys(_), "freeze") => return Some(Kind::Keys(FREEZE)),
            (Kind::Keys(_), "quotas") => return Some(Kind::Keys(&QUOTAS)),
            (Kind::Keys(_), _) if QUOTAS.contains(&key) => return Some(Kind::Keys(&Quota::NAMES)),
            (Kind::Keys(_), "resources") => return Some(Kind::Resources),
            (Kind::Environments, _) => return Some(Kind::Rules),
            (Kind::Options(_), _) => return Some(Kind::Words),
            _ => {}
        }
        if let Some((_, limit)) = THRESHOLDS.iter().find(|(rule, _)| *rule == key) {
            return Some(Kind::Threshold(limit));
        }
        match key {
            environments::KEY => Some(Kind::Environments),
            "field_checks" => Some(Kind::Checks),
            BUDGETS => Some(Kind::Budgets),
            WHEN | BLOCK_WHEN => Some(Kind::Keys(&CONDITION)),
            REQUIRE_APPROVAL_WHEN => Some(Kind::Keys(&CONDITION_RULE)),
            HOLD_AFTER | REQUIRE_EARLIER => Some(Kind::Keys(&ORDER)),
            "hold_during" => Some(Kind::Keys(&["days", "from", "to", "timezone"])),
            "rate_limits" => Some(Kind::Keys(RATES)),
            _ if WORDS.contains(&key) => Some(Kind::Words),
            _ => Some(options_of(key)).filter(|keys| !keys.is_empty()).map(Kind::Options),
        }
    }
}

/// A word of the documents' own, so no name of a resource or an environment.
fn is_vocabulary(key: &str) -> bool {
    let is_option = |rule: &&str| options_of(rule).contains(&key);
    // Resources and environments of released documents may have these names.
    if matches!(key, "quotas" | "of" | "when" | "message" | HOLD_AFTER | REQUIRE_EARLIER) {
        return false;
    }
    stands_among_rules(key)
        || matches!(key, "count" | "records" | "over" | "under")
        || OWN.iter().any(|keys| keys.contains(&key))
        || RULE_KEYS.iter().any(is_option)
}
