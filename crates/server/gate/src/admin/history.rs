//! What a change of policies does to the rules that remember earlier intents: dedup windows,
//! budgets, order rules and rate limits.
//!
//! Promise: there is a warning for each history that an enforced rule reads now, and that no
//! enforced rule would read after the change, or would read with other keys or in another unit.

use std::collections::{BTreeMap, BTreeSet};

use policy::budgets::{AccountGroup, Measure};
use policy::declared::RecordDeclaration;
use policy::set::Rule;
use policy::{PolicySet, RuleKind, ScopeRef};
use types::codec::encode;
use types::limits::POLICY_PROBLEMS_MAX;
use types::{Digest, glob};
use yaml_reader::Problem;

use super::redeclared::Redeclared;

/// A rule that remembers earlier intents.
struct History<'s> {
    set: &'s PolicySet,
    scope: ScopeRef,
    rule: &'s Rule,
    /// The rule as messages name it.
    label: String,
}

/// Two rules read the same history if these are equal.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Accounts(AccountGroup),
    Windows { scope: Digest, settings: Vec<u8> },
    Rate { scope: Digest },
}

/// What a change of policies does to the histories.
#[derive(Default)]
pub(super) struct Edits {
    /// The histories that are lost, in whole or in part.
    pub(super) forgotten: Vec<Problem>,
    /// The limits that start empty, or that keep totals in another unit.
    pub(super) others: Vec<Problem>,
}

/// The edits that replacing `before` with `after` makes.
pub(super) fn edits(before: &PolicySet, after: &PolicySet) -> Edits {
    let (mut added, mut lost, mut edits) = (histories(after), Vec::new(), Edits::default());
    for (identity, old) in histories(before) {
        match added.remove(&identity) {
            Some(new) => {
                edits.forgotten.extend(narrowed(&old, &new).or_else(|| other_keys(&old, &new)));
                edits.others.extend(other_unit(&old, &new));
            }
            None => lost.push(old),
        }
    }
    let mut added: Vec<_> = added.into_values().collect();
    for old in lost.iter().take(POLICY_PROBLEMS_MAX) {
        let successor = added.iter().position(|new| old.is_edited_to(new));
        let successor = successor.or_else(|| added.iter().position(|new| old.is_moved_to(new)));
        edits.forgotten.push(forgotten(old, successor.map(|at| added.remove(at)).as_ref()));
    }
    edits.others.extend(added.iter().filter_map(starts_empty));
    edits
}

fn histories(set: &PolicySet) -> BTreeMap<Identity, History<'_>> {
    let mut found = BTreeMap::new();
    for scope in set.scopes() {
        for rule in set.rules_of(scope) {
            let Some(identity) = identity(set, scope, &rule.kind) else { continue };
            let label = match &rule.kind {
                RuleKind::Budget(budget) => format!("budget `{}`", budget.name),
                other => format!("`{}`", other.key()),
            };
            found.entry(identity).or_insert(History { set, scope, rule, label });
        }
    }
    found
}

fn identity(set: &PolicySet, scope: ScopeRef, rule: &RuleKind) -> Option<Identity> {
    let (records, scope) = (set.records(scope), set.scope_digest(scope));
    Some(match rule {
        RuleKind::Budget(budget) => Identity::Accounts(budget.group(&scope)),
        RuleKind::Order(order) => Identity::Accounts(order.group()),
        // Without `of: gate`, the limit counts the agent's intents whatever the policy was.
        RuleKind::RateLimits(limits) if limits.is_of_gate.is_some() => Identity::Rate { scope },
        RuleKind::IdempotencyKey(key) => {
            let normalize: BTreeSet<u8> = key.normalize.iter().map(|one| *one as u8).collect();
            let records = records.filter(|_| key.per_record);
            let records = records.map(|one| RecordDeclaration { line: 0, ..one.clone() });
            let settings = encode(&(&key.keys, key.per_record, normalize, records));
            Identity::Windows { scope, settings }
        }
        _ => return None,
    })
}

fn forgotten(old: &History<'_>, successor: Option<&History<'_>>) -> Problem {
    let (what, settings) = match old.rule.kind {
        RuleKind::IdempotencyKey(_) => (
            "its open dedup windows, so earlier writes can be repeated",
            "keys, their order, `normalize` or records",
        ),
        RuleKind::Budget(_) => ("its totals", "`per`, measure, currency or calendar"),
        RuleKind::Order(_) => ("the earlier intents that it has seen", "`resource` or key"),
        _ => ("the intents that it has counted", "`of`"),
    };
    let why = match successor {
        None => "the new policies no longer enforce this rule of the active ones".to_owned(),
        Some(new) if old.is_edited_to(new) => format!("you changed its {settings}"),
        Some(new) => match (old.set.gate(old.scope), new.set.gate(new.scope)) {
            (Some(gate), Some(renamed)) => format!(
                "if `{}` is the same gate, give it `formerly: {}` to keep them",
                renamed.name,
                gate.history_name()
            ),
            _ => format!("the rule has moved to `{}`", new.owner()),
        },
    };
    let message = format!("{} of `{}` forgets {what}: {why}", old.label, old.owner());
    successor.unwrap_or(old).warning(message)
}

/// Each resource has its own dedup windows, so they do not follow a gate to another resource.
fn narrowed(old: &History<'_>, new: &History<'_>) -> Option<Problem> {
    let after = new.resources();
    let is_kept = |before: &str| after.iter().any(|pattern| glob::matches(pattern, before));
    let lost: Vec<&str> = old.resources().into_iter().filter(|one| !is_kept(one)).collect();
    let (before, after) = (lost.join("` and `"), after.join("` or `"));
    let has_windows = matches!(old.rule.kind, RuleKind::IdempotencyKey(_));
    (has_windows && !lost.is_empty()).then(|| {
        new.warning(format!(
            "{} of `{}` forgets its open dedup windows for `{before}`, except where `{after}` \
             matches the same resource",
            old.label,
            old.owner()
        ))
    })
}

/// Totals and marks are stored under the values of their keys, which a declaration may compute.
fn other_keys(old: &History<'_>, new: &History<'_>) -> Option<Problem> {
    let edit = Redeclared { before: old.set, after: new.set };
    let (what, changed) = match &new.rule.kind {
        RuleKind::Budget(budget) => ("its totals", edit.read_by(&budget.per, &old.resources())?),
        RuleKind::Order(order) => {
            let earlier = edit.read_by(&order.same_as, &order.resources().collect::<Vec<_>>());
            let changed = earlier.or_else(|| edit.read_by(&order.same, &old.resources()))?;
            ("the earlier intents", changed)
        }
        _ => return None,
    };
    Some(new.warning(format!(
        "{} of `{}` forgets {what} for each key that now has another value: you changed \
         {changed}. To keep them, undo that; you can add a second subject and rule, and remove \
         the old ones after their window",
        new.label,
        new.owner()
    )))
}

/// A budget keeps its totals when it begins to add up something else.
fn other_unit(old: &History<'_>, new: &History<'_>) -> Option<Problem> {
    let (before, after) = (old.measured()?, new.measured()?);
    let changed = if before.split_whitespace().eq(after.split_whitespace()) {
        let edit = Redeclared { before: old.set, after: new.set };
        edit.read_by(std::slice::from_ref(after), &old.resources())?
    } else {
        "what it adds up".to_owned()
    };
    Some(new.warning(format!(
        "{} of `{}` keeps its totals without converting them, but you changed {changed}. If the \
         new values have another unit or form, rename the budget so that it starts empty",
        new.label,
        new.owner()
    )))
}

fn starts_empty(new: &History<'_>) -> Option<Problem> {
    let label = &new.label;
    Some(new.warning(match &new.rule.kind {
        RuleKind::IdempotencyKey(_) => return None,
        RuleKind::Order(order) => {
            let resource = order.shown_resources();
            format!("this {label} is new: it sees only intents for {resource} from now on")
        }
        _ => format!("{label} is new and starts empty: it counts only intents from now on"),
    }))
}

impl History<'_> {
    fn is_edited_to(&self, new: &History<'_>) -> bool {
        self.label == new.label
            && self.scope.kind() == new.scope.kind()
            && self.set.history_name(self.scope) == new.set.history_name(new.scope)
    }

    /// Whether `new` guards one of the same resources, and would have this history in this scope.
    fn is_moved_to(&self, new: &History<'_>) -> bool {
        let here = |rule: &Rule| identity(self.set, self.scope, &rule.kind);
        let (before, after) = (self.resources(), new.resources());
        self.label == new.label
            && (before == after || before.iter().any(|one| after.contains(one)))
            && here(self.rule) == here(new.rule)
    }

    /// The expression of a budget's `sum` or `distinct`.
    fn measured(&self) -> Option<&String> {
        let RuleKind::Budget(budget) = &self.rule.kind else { return None };
        match &budget.measure {
            Measure::Count => None,
            Measure::Sum(source) | Measure::Distinct(source) => Some(source),
        }
    }

    fn owner(&self) -> &str {
        self.set.name(self.scope).unwrap_or_default()
    }

    fn resources(&self) -> Vec<&str> {
        self.set.patterns(self.scope)
    }

    fn warning(&self, message: String) -> Problem {
        let document = self.set.list(self.scope).map_or(0, |list| list.document);
        let place = self.set.place(document, self.rule.line);
        Problem { file: place.file, line: place.line, column: 1, message, nearest: None }
    }
}
