//! Resource names that differ only in spelling from those that a set watches.
//!
//! A gate matches a resource by its name, character by character. A name that differs from a
//! watched one only by case, width, Unicode form or separators most likely means that one. Such a
//! name is found here, and the intent is held.
//! Invariant: a name that the set itself spells so is never near another.

use std::collections::{BTreeMap, BTreeSet};

use payloads::text::{case, excerpt};
use policy::facts::{Finding, ScopeRef};
use policy::rules::RuleKind;
use policy::set::PolicySet;
use types::glob;
use unicode_normalization::UnicodeNormalization as _;

/// The resources of a set, normalised for comparison.
pub(crate) struct WatchedNames {
    /// Names without a `*`, as they are spelled.
    exact: BTreeSet<String>,
    /// The same ones, folded, and the gates and entries that watch them.
    folded: BTreeMap<String, Vec<Watched>>,
    /// Patterns.
    patterns: Vec<(String, Watched)>,
}

/// A gate or an entry, and the resource that it names.
#[derive(Clone)]
struct Watched {
    scope: ScopeRef,
    resource: String,
}

/// A gate or an entry that the intent's resource nearly matches.
pub(crate) struct NearMatch {
    pub(crate) scope: ScopeRef,
    /// The name as that scope would match it.
    pub(crate) meant: String,
    /// The reason that people read.
    pub(crate) message: String,
}

impl WatchedNames {
    pub(crate) fn of(set: &PolicySet) -> Self {
        let mut names =
            Self { exact: BTreeSet::new(), folded: BTreeMap::new(), patterns: Vec::new() };
        for (index, gate) in (0..).zip(&set.gates) {
            gate.resources().for_each(|resource| names.add(ScopeRef::Gate(index), resource));
        }
        let entries = set.resources.iter().map(|entry| &entry.resource);
        for (index, resource) in (0..).zip(entries) {
            names.add(ScopeRef::Resource(index), resource);
        }
        names
    }

    fn add(&mut self, scope: ScopeRef, resource: &str) {
        let watched = Watched { scope, resource: resource.into() };
        if !resource.contains('*') {
            self.exact.insert(resource.into());
            self.folded.entry(Aspects::ALL.name(resource)).or_default().push(watched);
        } else if resource.contains(char::is_alphanumeric) {
            // A pattern without letters has but one spelling that matters.
            self.patterns.push((Aspects::ALL.pattern(resource), watched));
        }
    }

    /// The gates and entries that this name nearly matches.
    pub(crate) fn near(&self, set: &PolicySet, resource: &str) -> Vec<NearMatch> {
        if self.exact.contains(resource) || (self.folded.is_empty() && self.patterns.is_empty()) {
            return Vec::new();
        }
        let names = self.folded.get(&Aspects::ALL.name(resource)).into_iter().flatten();
        let folded = (!self.patterns.is_empty()).then(|| Aspects::ALL.pattern(resource));
        let patterns = self.patterns.iter().filter(|(pattern, _)| {
            folded.as_ref().is_some_and(|folded| glob::matches(pattern, folded))
                && !self.is_matched_as_spelled(pattern, resource)
        });
        // A gate with several resources may be near more than once, or apply under another one.
        let mut seen = Vec::new();
        let near = names.chain(patterns.map(|(_, watched)| watched)).filter(|watched| {
            let is_new = !seen.contains(&watched.scope);
            seen.push(watched.scope);
            is_new && set.gate(watched.scope).is_none_or(|gate| gate.matching(resource).is_none())
        });
        near.map(|watched| NearMatch {
            scope: watched.scope,
            meant: meant(resource, &watched.resource),
            message: message(set, resource, watched),
        })
        .collect()
    }

    /// True if a spelling of the pattern that the set has matches the name as it is.
    fn is_matched_as_spelled(&self, pattern: &str, resource: &str) -> bool {
        let mut spellings = self.patterns.iter().filter(|(other, _)| other == pattern);
        spellings.any(|(_, watched)| glob::matches(&watched.resource, resource))
    }
}

/// The form that all spellings of a name share.
#[must_use]
pub fn folded_name(name: &str) -> String {
    Aspects::ALL.name(name)
}

/// The finding of a rule that was not evaluated on the payload.
pub(crate) fn nothing(kind: &RuleKind) -> Finding {
    match kind {
        RuleKind::IdempotencyKey(_) => Finding::Keys(Vec::new(), None),
        RuleKind::Budget(_) | RuleKind::Order(_) => Finding::Charges(Vec::new(), None),
        // Of a count at the rule's own path; without one the record count applies.
        RuleKind::RequireApprovalOver(_) | RuleKind::AutoApproveUnder(_) => Finding::Count(0),
        _ => Finding::Silent,
    }
}

/// A spelling of a name that matches a watched one. A pattern also matches its own text.
fn meant(resource: &str, watched: &str) -> String {
    let spellings = [resource.to_lowercase(), Aspects::ALL.pattern(resource)];
    let matching = spellings.into_iter().find(|name| glob::matches(watched, name));
    matching.unwrap_or_else(|| watched.to_owned())
}

fn message(set: &PolicySet, resource: &str, watched: &Watched) -> String {
    let by = Aspects::between(resource, &watched.resource).words();
    let (shown, named) = (excerpt(resource), excerpt(&watched.resource));
    let guard = match watched.scope {
        ScopeRef::Gate(_) => {
            let gate = excerpt(set.name(watched.scope).unwrap_or_default());
            format!("gate `{gate}` guards")
        }
        _ => "`resources` guards".into(),
    };
    format!("`{shown}` differs from `{named}`, which {guard}, only by {by}")
}

/// The aspects in which two spellings of one name may differ.
#[derive(Clone, Copy)]
struct Aspects {
    case: bool,
    width: bool,
    form: bool,
    separators: bool,
}

impl Aspects {
    const ALL: Self = Self { case: true, width: true, form: true, separators: true };

    /// The smallest set by which a name differs from a watched one that it nearly matches.
    fn between(name: &str, watched: &str) -> Self {
        let mut needed = Self::ALL;
        let removed: [fn(&mut Self); 4] = [
            |aspects| aspects.width = false,
            |aspects| aspects.form = false,
            |aspects| aspects.separators = false,
            |aspects| aspects.case = false,
        ];
        for remove in removed {
            let mut fewer = needed;
            remove(&mut fewer);
            let same = if watched.contains('*') {
                glob::matches(&fewer.pattern(watched), &fewer.pattern(name))
            } else {
                fewer.name(watched) == fewer.name(name)
            };
            if same {
                needed = fewer;
            }
        }
        needed
    }

    fn words(self) -> String {
        let all = [
            (self.case, "case"),
            (self.width, "width"),
            (self.form, "Unicode form"),
            (self.separators, "separators"),
        ];
        let words: Vec<&str> =
            all.into_iter().filter_map(|(differs, word)| differs.then_some(word)).collect();
        words.join(" and ")
    }

    /// A name normalised in these aspects. Separators stay between digits alone: `v1.1` is not
    /// `v11`.
    fn name(self, name: &str) -> String {
        self.fold(name, false)
    }

    /// The same with a mark for each run of separators: what a `*` matches begins at one.
    fn pattern(self, pattern: &str) -> String {
        self.fold(pattern, true)
    }

    fn fold(self, name: &str, marks: bool) -> String {
        let mut folded = String::with_capacity(name.len());
        if name.is_ascii() || !(self.width || self.form) {
            self.fold_letters(name.chars(), marks, &mut folded);
        } else if self.width {
            self.fold_letters(name.nfkc(), marks, &mut folded);
        } else {
            self.fold_letters(name.nfc(), marks, &mut folded);
        }
        folded
    }

    fn fold_letters(self, letters: impl Iterator<Item = char>, marks: bool, folded: &mut String) {
        let (mut gap, mut after_digit) = (false, false);
        for letter in letters {
            if self.separators && is_separator(letter) {
                gap = true;
                continue;
            }
            let is_digit = letter.is_numeric();
            if core::mem::take(&mut gap) && (marks || (after_digit && is_digit)) {
                folded.push('.');
            }
            after_digit = is_digit;
            if self.case {
                case::fold(letter, folded);
            } else {
                folded.push(letter);
            }
        }
        if gap && marks {
            folded.push('.');
        }
    }
}

fn is_separator(letter: char) -> bool {
    matches!(letter, '.' | '_' | '-' | '/' | '\\' | ':' | ' ' | '·' | '‐'..='―' | '−')
        || letter.is_whitespace()
}
