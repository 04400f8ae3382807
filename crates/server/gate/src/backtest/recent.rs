//! Compares a version of the policies with the newest intents, without judging them.

use std::sync::Arc;

use ledger::forms::audit::Term;
use ledger::query::{self, Direction, Read, Viewer};
use policy_compiler::{Engine, Traffic};
use types::limits::{RECENT_BYTES_MAX, RECENT_INTENTS_MAX};
use types::{LogTime, LookupResult, NamespaceId};

use crate::errors::GateError;
use crate::intents::engines::InForce;
use crate::intents::stored::Material;

const LATEST: LogTime = LogTime(u64::MAX);

/// Compares a version of the policies with those of the newest intents that the reader can see.
///
/// # Errors
/// [`GateError::Fault`] if state cannot be read.
pub fn recent_traffic(
    state: &dyn Read,
    namespace: NamespaceId,
    version: u64,
    viewer: &Viewer<'_, impl Read + ?Sized>,
) -> Result<Traffic, GateError> {
    let state = query::live(state);
    let set = state.compiled(namespace, version)?;
    let (mut traffic, mut bytes) = (Traffic::new(&set), 0);
    for scope in set.scopes().chain(set.shadow_scopes()) {
        if !viewer.sees_all_of(&set.resources_of(scope))? {
            traffic.leave_out(scope);
        }
    }
    let end = query::first_leaf_since(state, LATEST)?;
    let destinations = super::destinations_before(state, namespace, end)?;
    let engine = Arc::new(Engine::new(set, version));
    let in_force = InForce::trying(engine, state, namespace, destinations)?;
    let search = query::LeafSearch {
        namespaces: &[namespace],
        terms: &[Term::kind("intent_submitted")],
        intent: None,
        from: 0,
        to: end,
        order: Direction::Descending,
        limit: RECENT_INTENTS_MAX,
    };
    for id in query::search(state, search)?.entries.iter().filter_map(|entry| entry.leaf.intent) {
        if !viewer.sees(id)? {
            continue;
        }
        let Some(head) = query::head(state, namespace, id)? else { continue };
        let (content, payload) = query::content_and_payload(state, namespace, id, 1)?;
        if content.redacted.is_some() {
            continue;
        }
        let mut material = Material::read(state, namespace, &head, content)?;
        material.add_payload(payload.as_deref());
        let answers = query::lookups_until(state, namespace, id, LATEST)?;
        traffic.add(&material.subject(&answers), &material.facts(&in_force, &answers));
        bytes += payload.map_or(0, |payload| payload.len());
        for answer in &answers {
            if let LookupResult::Found(text) = &answer.result {
                bytes += text.len();
            }
        }
        if bytes >= RECENT_BYTES_MAX {
            break;
        }
    }
    Ok(traffic)
}
