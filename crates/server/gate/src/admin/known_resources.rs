//! Finds the misspelled resource in a channel, a delegation or a freeze, which would cover nothing.
//!
//! A resource is known from a policy, a destination or a stored intent. The ledger does not check
//! this, so what exists stays in force when its resources are no longer known.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use ledger::forms::Fault;
use ledger::forms::audit::Term;
use ledger::query::{self, IntentFilter, Read};
use policy::PolicySet;
use policy::coverage::overlap;
use types::limits::PAGE_LOOKS_MAX;
use types::{LogTime, NamespaceId, glob};

/// The pattern for all resources. It cannot be misspelled, and it makes no name known.
const ALL: &str = "*";

/// The names and patterns that a namespace's policies and destinations have.
#[derive(Debug)]
pub struct KnownResources {
    namespace: NamespaceId,
    names: BTreeSet<String>,
}

/// A name or a pattern that covers no known resource.
#[derive(Debug)]
pub struct UnknownResource {
    name: String,
    nearest: Option<String>,
}

impl KnownResources {
    pub(super) fn new<'n>(
        namespace: NamespaceId,
        set: &'n PolicySet,
        destinations: impl Iterator<Item = &'n str>,
    ) -> Self {
        let judged = set.scopes().chain(set.shadow_scopes()).flat_map(|scope| set.patterns(scope));
        let declared = set.declarations.iter().map(|one| one.resource.as_str());
        let names = judged.chain(declared).chain(destinations).filter(|name| *name != ALL);
        Self { namespace, names: names.map(str::to_owned).collect() }
    }

    /// Reads those of the policies and destinations that are in force.
    ///
    /// # Errors
    /// [`Fault`] if state cannot be read.
    pub fn in_force(state: &dyn Read, namespace: NamespaceId) -> Result<Self, Fault> {
        let set = query::policy_set(state, namespace)?;
        let destinations = match query::settings_head(state, namespace)?.destinations {
            Some(head) => state.destinations(namespace, head.version)?,
            None => Arc::default(),
        };
        Ok(Self::new(namespace, &set, destinations.iter().map(|one| one.name.as_str())))
    }

    /// Returns the first of these names or patterns, if none of them covers a known resource.
    ///
    /// # Errors
    /// [`Fault`] if state cannot be read.
    pub fn find_unknown(
        &self,
        state: &dyn Read,
        wanted: &[String],
    ) -> Result<Option<UnknownResource>, Fault> {
        let Some(first) = wanted.first() else { return Ok(None) };
        for pattern in wanted {
            let is_named = self.names.iter().any(|name| glob::matches(pattern, name));
            if pattern == ALL || is_named || self.has_intent(state, pattern)? {
                return Ok(None);
            }
        }
        let recent = self.recent_resources(state)?;
        let names: Vec<&str> = self.names.union(&recent).map(String::as_str).collect();
        if wanted.iter().any(|pattern| covers_any(pattern, &names)) {
            return Ok(None);
        }
        let nearest = yaml_reader::nearest(first, &names).map(str::to_owned);
        Ok(Some(UnknownResource { name: first.clone(), nearest }))
    }

    /// The index finds a whole name, however many intents have followed it.
    fn has_intent(&self, state: &dyn Read, resource: &str) -> Result<bool, Fault> {
        let first = query::archive::first_live_leaf_since(state, LogTime(0))?;
        let (leaves, terms) = (first..query::tree_size(state)?, [Term::resource(resource)]);
        Ok(!query::submits_with(state, self.namespace, &terms, &[], leaves, 1)?.heads.is_empty())
    }

    fn recent_resources(&self, state: &dyn Read) -> Result<BTreeSet<String>, Fault> {
        let filter = IntentFilter { limit: PAGE_LOOKS_MAX, ..IntentFilter::default() };
        let page = query::intents(state, self.namespace, filter)?;
        page.heads.iter().map(|head| query::resource(state, self.namespace, head)).collect()
    }
}

/// A known `crm.*` vouches for `crm.deals`, but not for `crm.contact` beside `crm.contacts`.
fn covers_any(pattern: &str, names: &[&str]) -> bool {
    let is_meant = |name: &&str| !name.contains('*') && yaml_reader::distance(pattern, name) == 1;
    names.iter().any(|name| glob::matches(pattern, name))
        || (!names.iter().any(is_meant)
            && names.iter().any(|name| *name != ALL && overlap(pattern, name)))
}

impl fmt::Display for UnknownResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "`{}` covers no resource of a gate, a destination or a recent intent",
            self.name
        )?;
        match &self.nearest {
            Some(nearest) => write!(f, "; did you mean `{nearest}`?"),
            None => write!(f, "; correct it, or first add a gate for it"),
        }
    }
}
