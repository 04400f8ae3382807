//! Warnings about new policies that depend on the cluster: totals that start empty, and look-ups
//! that no destination can answer.

use std::collections::BTreeSet;

use policy::budgets::{AccountGroup, Order};
use policy::declared::Lookup;
use policy::{PolicySet, RuleKind, ScopeRef};
use types::{Connector, Destination, LookupSource, NamespaceId};
use yaml_reader::Problem;

use crate::errors::GateError;
use crate::handle::Gate;

impl Gate {
    /// The warnings for a set that is about to replace the one in force.
    pub(crate) fn rule_warnings(
        &self,
        namespace: NamespaceId,
        set: &PolicySet,
    ) -> Result<Vec<Problem>, GateError> {
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        let before = in_force.engine.set();
        let mut warnings = Vec::new();
        // Nobody expects the first policies of a namespace to know of earlier intents.
        if in_force.engine.version() > 0 {
            warnings.extend(new_budgets(before, set));
            warnings.extend(new_orders(before, set));
        }
        for lookup in &set.lookups {
            let why = unreadable(lookup, in_force.destination(&lookup.destination));
            warnings.extend(why.map(|why| {
                let name = &lookup.name;
                let message = format!("look-up `{name}` will fail and hold its intents: {why}");
                warning(set, (lookup.document, lookup.line), message)
            }));
        }
        Ok(warnings)
    }
}

fn new_budgets(before: &PolicySet, set: &PolicySet) -> Vec<Problem> {
    let (earlier, mut warnings) = (before.budgets(), Vec::new());
    let groups = earlier.iter().map(|(scope, _, old)| old.group(&before.scope_digest(*scope)));
    let groups: BTreeSet<AccountGroup> = groups.collect();
    for (scope, line, budget) in set.budgets() {
        if groups.contains(&budget.group(&set.scope_digest(scope))) {
            continue;
        }
        let name = &budget.name;
        let existed = earlier
            .iter()
            .any(|(of, _, old)| old.name == *name && before.name(*of) == set.name(scope));
        let why = match existed {
            true => "has another measure, currency or calendar than before, so it starts empty",
            false => "is new and starts empty",
        };
        let message = format!("budget `{name}` {why}: it counts only intents allowed from now on");
        warnings.push(warning(set, (document(set, scope), line), message));
    }
    warnings
}

fn new_orders(before: &PolicySet, set: &PolicySet) -> Vec<Problem> {
    let mut known: BTreeSet<AccountGroup> = orders(before).map(|(.., old)| old.group()).collect();
    let new = orders(set).filter(|(.., order)| known.insert(order.group()));
    let warn = |(scope, line, order): (ScopeRef, u32, &Order)| {
        let (key, resource) = (order.key(), &order.resource);
        let message =
            format!("this `{key}` is new: it sees only intents for `{resource}` from now on");
        warning(set, (document(set, scope), line), message)
    };
    new.map(warn).collect()
}

/// Every order rule with its scope and its line.
fn orders(set: &PolicySet) -> impl Iterator<Item = (ScopeRef, u32, &Order)> {
    set.scopes().flat_map(move |scope| {
        set.rules_of(scope).filter_map(move |rule| match &rule.kind {
            RuleKind::Order(order) => Some((scope, rule.line, order)),
            _ => None,
        })
    })
}

/// Why the destination cannot answer the look-up, if its kind shows that.
fn unreadable(lookup: &Lookup, destination: Option<&Destination>) -> Option<String> {
    let name = &lookup.destination;
    let Some(Destination { connector, .. }) = destination else {
        return Some(format!(
            "there is no destination `{name}`; add it with `qgate destination put`"
        ));
    };
    let is_http = matches!(connector, Connector::Http(_) | Connector::Rest(_));
    let is_sql = matches!(connector, Connector::Postgres(_));
    let has_table = matches!(connector, Connector::Postgres(target) if target.has_table());
    let (fits, needs) = match lookup.source {
        LookupSource::Record => {
            (is_http || has_table, "`id` needs http, rest, or postgres with a `table`")
        }
        LookupSource::Path(_) => (is_http, "`path` needs http or rest"),
        LookupSource::Row(_) | LookupSource::Rows(_) => (is_sql, "`query` needs postgres"),
    };
    (!fits).then(|| format!("destination `{name}` is of kind {}, and {needs}", connector.kind()))
}

fn document(set: &PolicySet, scope: ScopeRef) -> u32 {
    set.list(scope).map_or(0, |list| list.document)
}

fn warning(set: &PolicySet, (document, line): (u32, u32), message: String) -> Problem {
    Problem { file: set.place(document, line).file, line, column: 1, message, nearest: None }
}
