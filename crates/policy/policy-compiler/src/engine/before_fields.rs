//! The fields that the rules of a set read at a target, through `before`.

use std::collections::BTreeSet;

use policy::facts::ScopeRef;

use super::Engine;

impl Engine {
    /// The fields that a scope selects of `before`, in any of its environments.
    #[must_use]
    pub fn before_fields(&self, scope: ScopeRef) -> BTreeSet<&str> {
        let overlays = self.set.list(scope).into_iter().flat_map(|list| &list.environments);
        let environments = overlays.map(|one| Some(one.name.as_str())).chain([None]);
        let in_force = environments.filter_map(|name| self.in_force(scope, name));
        in_force.flat_map(|rules| &rules.ready.before_fields).map(String::as_str).collect()
    }
}
