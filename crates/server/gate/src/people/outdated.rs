//! Whether a standing approval is outdated: the rules or the destination of its kind differ from
//! those that it was given under, so that it covers nothing. So is one from before feature
//! level 11 whose intent has operations, since it was given without regard to them.
//!
//! Its intent may have been judged again since, so the audit log says which versions were in force.
//! Invariant: this only informs people; the ledger alone decides what is covered.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use ledger::forms::audit::{LeafBody, Term};
use ledger::forms::intents::Content;
use ledger::forms::people::{LeafPeople, StandingRow};
use ledger::query::{self, Direction, LeafSearch, Read};
use payload_views::Outline;
use payloads::Payload;
use payloads::json::parse;
use types::limits::PAGE_LOOKS_MAX;
use types::{Digest, NamespaceId, Proposal};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::engines::InForce;

impl Gate {
    /// Whether an intent was judged by the rules and the destination that are in force now. If it
    /// was not, a standing approval like it would be outdated at once, and the ledger refuses one.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn has_current_rules(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        content: &Content,
    ) -> Result<bool, GateError> {
        let Content { proposal, decision, .. } = content;
        let version = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
        if version == decision.policy_version {
            let serving = query::serving(state, namespace, &proposal.destination)?;
            return Ok(serving.map(|found| found.digest) == decision.destination);
        }
        let now = self.engines.in_view(state, namespace)?;
        Ok(judged_by(&now, namespace, proposal) == (decision.rules_digest, decision.destination))
    }

    /// For each of these whether it is outdated; `None` if that is unknown, since its intent was
    /// erased.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub async fn outdated(
        self: &Arc<Self>,
        namespace: NamespaceId,
        rows: Vec<StandingRow>,
    ) -> Result<Vec<Option<bool>>, GateError> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        let now = self.engines.in_force(self.log.as_ref(), namespace)?;
        let read = self.read_aside((namespace, None), move |_, state, _| {
            let mut earlier = HashMap::new();
            let is_outdated = |row: &StandingRow| {
                if lacks_operations(state, namespace, row)? {
                    return Ok(Some(true));
                }
                let Some(versions) = given_under(state, namespace, row)? else { return Ok(None) };
                if versions == now.versions() {
                    return Ok(Some(false));
                }
                let then = match earlier.entry(versions) {
                    Entry::Occupied(known) => known.into_mut(),
                    Entry::Vacant(new) => new.insert(InForce::of(state, namespace, versions)?),
                };
                let content = query::content(state, namespace, row.like, row.revision)?;
                let judged = |by| judged_by(by, namespace, &content.proposal);
                Ok(content.redacted.is_none().then(|| judged(then) != judged(&now)))
            };
            rows.iter().map(is_outdated).collect()
        });
        read.await
    }
}

/// Whether it was given before operations were part of a kind, from an intent that has some.
fn lacks_operations(
    state: &dyn Read,
    namespace: NamespaceId,
    row: &StandingRow,
) -> Result<bool, GateError> {
    if row.knows_operations {
        return Ok(false);
    }
    let (content, bytes) = query::content_and_payload(state, namespace, row.like, row.revision)?;
    let payload = Payload::of_stored(content.proposal.payload_kind, &bytes.unwrap_or_default());
    let metadata = content.proposal.metadata.and_then(|text| parse(text.as_bytes()).ok());
    Ok(Outline::shape_of(&payload, metadata.as_ref()).operations.is_some())
}

/// The versions of policies and destinations that were in force when it was created.
fn given_under(
    state: &dyn Read,
    namespace: NamespaceId,
    row: &StandingRow,
) -> Result<Option<(u64, Option<u64>)>, GateError> {
    let search = |kind, (from, to), limit| {
        let (namespaces, terms) = (&[namespace], &[Term::kind(kind)]);
        let order = Direction::Descending;
        let search = LeafSearch { namespaces, terms, intent: None, from, to, order, limit };
        query::search(state, search).map(|page| page.entries)
    };
    let from = query::first_leaf_since(state, row.created_at)?;
    let to = query::first_leaf_since(state, row.created_at.plus_ms(1))?;
    let is_creation = |body: &LeafBody| {
        let LeafBody::People(people) = body else { return false };
        matches!(**people, LeafPeople::StandingCreated { id, .. } if id == row.id)
    };
    let created = search("standing_approval_created", (from, to), PAGE_LOOKS_MAX)?;
    let Some(created) = created.iter().find(|one| is_creation(&one.leaf.body)) else {
        return Ok(None);
    };
    let last_version = |kind| -> Result<_, GateError> {
        Ok(match search(kind, (0, created.leaf.sequence), 1)?.pop().map(|one| one.leaf.body) {
            Some(
                LeafBody::PoliciesApplied { version, .. }
                | LeafBody::DestinationsApplied { version, .. },
            ) => Some(version),
            _ => None,
        })
    };
    Ok(Some((
        last_version("policies_applied")?.unwrap_or(0),
        last_version("destinations_applied")?,
    )))
}

/// The digests of the rules and of the destination for a proposal; its payload chooses neither.
fn judged_by(
    in_force: &InForce,
    namespace: NamespaceId,
    proposal: &Proposal,
) -> (Digest, Option<Digest>) {
    let metadata = proposal.metadata.as_ref().and_then(|text| parse(text.as_bytes()).ok());
    let (payload, metadata) = (&Payload::Absent, metadata.as_ref());
    let inputs = payloads::Inputs::default();
    let subject =
        payloads::Subject { namespace, proposal, payload, metadata, has_rows: false, inputs };
    let destination = in_force.serving(&proposal.destination).map(|found| found.digest);
    (in_force.facts(&subject).rules_digest, destination)
}
