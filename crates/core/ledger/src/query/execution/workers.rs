//! What a worker may claim now.
//!
//! Invariant: one search reads a bounded number of rows. What it skips would be refused; what it
//! finds is still claimed by a command, which judges it again.

use alloc::string::String;
use alloc::vec::Vec;

use types::limits::CLAIM_LOOKS_MAX;
use types::{IntentId, LogTime, NamespaceId, Phase, glob};

use crate::forms::intents::Head;
use crate::forms::table::{self, phase_byte};
use crate::forms::{Fault, Stop};
use crate::query::access::submitter_acts;
use crate::query::freezes;
use crate::query::outward::serving;
use crate::query::read::{Direction, Read};
use crate::query::retries::waits_for_lookup;
use crate::query::sameness::windows::window_holder;
use crate::query::state::{content, go_on, head};
use crate::query::undo::rollbacks;

/// The intents that a worker searches for.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ClaimFilter {
    /// Their namespace.
    pub namespace: NamespaceId,
    /// Names and patterns of destinations; none means all.
    pub destinations: Vec<String>,
    /// Those that the worker is registered for; none means all.
    pub allowed: Vec<String>,
    /// If there are any, it seeks only the rollbacks of these guarded functions.
    pub restores: Vec<String>,
}

/// The result of one search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Offer {
    /// The oldest intent that may be claimed.
    pub intent: Option<IntentId>,
    /// Where the next search begins.
    pub next: IntentId,
    /// It stopped before the end of the list.
    pub more: bool,
    /// The oldest intent that it skipped and that may be claimed later.
    pub held_back: Option<IntentId>,
}

/// Searches for an intent to claim, from one on.
pub fn offer(
    ledger: &(impl Read + ?Sized),
    sought: &ClaimFilter,
    from: IntentId,
    now: LogTime,
) -> Result<Offer, Fault> {
    let namespace = sought.namespace;
    let phase = phase_byte(Phase::Allowed);
    let first = table::intent_by_phase(namespace, phase, from);
    let last = table::intent_by_phase(namespace, phase, IntentId(u64::MAX));
    let mut ids = Vec::new();
    ledger.scan(&first, &last, Direction::Ascending, &mut |key, _| {
        ids.push(IntentId(table::last_u64(key).unwrap_or_default()));
        go_on(ids.len() < CLAIM_LOOKS_MAX)
    })?;
    let more = ids.len() >= CLAIM_LOOKS_MAX;
    let mut found = Offer { intent: None, next: from, more, held_back: None };
    for id in ids {
        found.next = IntentId(id.0.saturating_add(1));
        let Some(head) = head(ledger, namespace, id)? else { continue };
        if head.is_undo() || !is_sought(ledger, sought, &head)? {
            continue;
        }
        let has_turn =
            sought.restores.is_empty() || rollbacks::running(&ledger, namespace, &head)?.is_none();
        if has_turn && may_begin(&ledger, namespace, &head, now)? {
            return Ok(Offer { intent: Some(id), more: true, ..found });
        }
        found.held_back.get_or_insert(id);
    }
    Ok(found)
}

/// Whether it matches this worker, and no connector runs it.
fn is_sought(
    ledger: &(impl Read + ?Sized),
    sought: &ClaimFilter,
    head: &Head,
) -> Result<bool, Fault> {
    let proposal = content(ledger, sought.namespace, head.id, head.revision)?.proposal;
    let destination = &proposal.destination;
    if !is_among(&sought.destinations, destination) || !is_among(&sought.allowed, destination) {
        return Ok(false);
    }
    if let Some(states) = rollbacks::restored_by(ledger, sought.namespace, &proposal)? {
        return Ok(sought.restores.contains(&states.function));
    }
    let serving = serving(ledger, sought.namespace, destination)?;
    Ok(sought.restores.is_empty() && !serving.is_some_and(|found| found.has_connector()))
}

/// Whether the claim would be accepted; the claim itself checks the policies.
fn may_begin(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    now: LogTime,
) -> Result<bool, Fault> {
    let allowed = submitter_acts(ledger, namespace, head)
        .and_then(|()| freezes::not_frozen(ledger, now, namespace, head));
    match allowed {
        Ok(()) => {}
        Err(Stop::Refused(_)) => return Ok(false),
        Err(Stop::Fault(fault)) => return Err(fault),
    }
    Ok(now < head.expires_at
        && !waits_for_lookup(ledger, head)?
        && window_holder(ledger, namespace, head, now)?.is_none())
}

/// Whether a destination matches one of these names and patterns; an empty list matches all.
pub(crate) fn is_among(patterns: &[String], destination: &str) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| glob::matches(pattern, destination))
}
