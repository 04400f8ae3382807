//! What the rules in force read at destinations, so that it can be tried before an intent needs it.

use std::collections::{BTreeMap, BTreeSet};

use ledger::query::Read;
use policy::coverage::overlap;
use types::{Destination, LookupSource, NamespaceId};

use super::warnings::unreadable;
use crate::errors::GateError;
use crate::handle::Gate;

/// What rules read at one destination.
#[derive(Debug, Clone, Default)]
pub struct RuleReads {
    /// The fields that they select of `before`.
    pub before_fields: BTreeSet<String>,
    /// The look-ups that name it.
    pub lookups: Vec<DeclaredLookup>,
}

/// A look-up of the policies.
#[derive(Debug, Clone)]
pub struct DeclaredLookup {
    /// Its name.
    pub name: String,
    /// How it reads.
    pub source: LookupSource,
    /// The number of its keys.
    pub key_count: usize,
    /// Why its destination cannot answer it, if that is missing or of another kind.
    pub mismatch: Option<String>,
}

impl Gate {
    /// The reads by the name of their destination, which may not be among `destinations`.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn rule_reads(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        destinations: &[Destination],
    ) -> Result<BTreeMap<String, RuleReads>, GateError> {
        let engine = self.engines.in_view(state, namespace)?.engine;
        let (set, mut all) = (engine.set(), BTreeMap::<String, RuleReads>::new());
        for lookup in &set.lookups {
            let destination = destinations.iter().find(|one| one.name == lookup.destination);
            all.entry(lookup.destination.clone()).or_default().lookups.push(DeclaredLookup {
                name: lookup.name.clone(),
                source: lookup.source.clone(),
                key_count: lookup.keys.len(),
                mismatch: unreadable(lookup, destination),
            });
        }
        for scope in set.scopes() {
            let (fields, resources) = (engine.before_fields(scope), set.resources_of(scope));
            let is_read = |one: &&Destination| {
                !fields.is_empty()
                    && one.reads_rows()
                    && resources.iter().any(|resource| overlap(resource, &one.name))
            };
            for destination in destinations.iter().filter(is_read) {
                let reads = all.entry(destination.name.clone()).or_default();
                reads.before_fields.extend(fields.iter().map(|field| (*field).to_owned()));
            }
        }
        Ok(all)
    }
}
