//! Which gates, entries and policies of a set judge an intent.
//!
//! A *near miss* has a trigger that the gates of its resource do not list, spells the resource
//! differently, or nearly matches a route of the HTTP proxy. A *twin* is another resource for the
//! same write, such as the REST route of a GraphQL mutation.
//! Invariant: a near miss is judged by all that judges what it resembles.
//! Any agent can name twins, so they only add rules, and never cover an intent.

use payloads::Subject;
use payloads::http::{resembled_routes, twins, why_unmapped};
use policy::coverage::{Coverage, resembled_coverage};
use policy::facts::{Misspelling, ScopeRef};
use serde_json::Value;

use super::Engine;
use crate::near::NearMatch;

/// The part of a set that facts are extracted for.
#[derive(Default)]
pub(super) struct Selection {
    pub(super) coverage: Coverage,
    /// See [`policy::Facts::misspellings`].
    pub(super) misspellings: Vec<Misspelling>,
    /// The resources that it nearly names.
    pub(super) resembles: Vec<String>,
    pub(super) twins: Vec<String>,
    /// The scopes of the coverage that apply only to a twin.
    pub(super) twin_scopes: Vec<ScopeRef>,
    /// See [`policy::Facts::why_unmapped`].
    pub(super) why_unmapped: Option<String>,
}

impl Selection {
    pub(super) fn is_covered(&self) -> bool {
        self.coverage.scopes.len() > self.twin_scopes.len() || self.coverage.policy_missing
    }
}

impl Engine {
    /// The other resources whose rules judge an intent with this resource and metadata.
    #[must_use]
    pub fn resembled(&self, resource: &str, metadata: Option<&Value>) -> Vec<String> {
        self.resembled_with(&self.watched.near(&self.set, resource), metadata)
    }

    pub(super) fn select(&self, subject: &Subject<'_>) -> Selection {
        let (resource, trigger) = (&subject.proposal.destination, &subject.proposal.trigger);
        let near = self.watched.near(&self.set, resource);
        let mut own = self.coverage(subject.proposal);
        if !near.is_empty() {
            // The default is for names that no gate or entry watches.
            own.scopes.retain(|scope| *scope != ScopeRef::Default);
        }

        let resembles = self.resembled_with(&near, subject.metadata);
        for name in own.trigger_unmatched.then_some(resource).into_iter().chain(&resembles) {
            let mut other = resembled_coverage(&self.set, name, trigger.as_deref());
            other.scopes.retain(|scope| !own.scopes.contains(scope));
            own.scopes.extend(other.scopes);
        }
        let twins: Vec<String> = twins(subject.metadata).map(str::to_owned).collect();
        let own_scopes = own.scopes.len();
        for name in &twins {
            let mut other = resembled_coverage(&self.set, name, trigger.as_deref());
            other.scopes.retain(|scope| !own.scopes.contains(scope));
            own.scopes.extend(other.scopes);
        }
        let misspelling = |NearMatch { scope, message, .. }| Misspelling { scope, message };
        Selection {
            twin_scopes: own.scopes[own_scopes..].to_vec(),
            coverage: own,
            misspellings: near.into_iter().map(misspelling).collect(),
            resembles,
            twins,
            why_unmapped: why_unmapped(subject.metadata),
        }
    }

    fn resembled_with(&self, near: &[NearMatch], metadata: Option<&Value>) -> Vec<String> {
        let mut names: Vec<String> = near.iter().map(|one| one.meant.clone()).collect();
        for route in resembled_routes(metadata) {
            names.push(route.to_owned());
            names.extend(self.watched.near(&self.set, route).into_iter().map(|one| one.meant));
        }
        names.sort_unstable();
        names.dedup();
        names
    }
}
