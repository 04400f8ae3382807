//! Which intents have their look-ups retried, and whether that may continue.

use alloc::vec::Vec;

use policy::{Facts, PolicySet};
use types::codec::decode;
use types::{AgentStatus, LogTime, LookupRequest, LookupResult, NamespaceId};

use crate::forms::Fault;
use crate::forms::intents::Head;
use crate::forms::retries::LookupRetry;
use crate::forms::table::{self, Table};
use crate::query::read::{Direction, Read};
use crate::query::rules::policies::policy_set;
use crate::query::{outward, previews, state};

/// The first `limit` intents whose look-ups are retried, in the order of their submits.
pub fn lookup_retries(
    ledger: &(impl Read + ?Sized),
    limit: usize,
) -> Result<Vec<LookupRetry>, Fault> {
    let (from, mut rows) = (table::prefix(NamespaceId::CLUSTER, Table::LookupRetries), Vec::new());
    ledger.scan(&from, &table::end_of(&from), Direction::Ascending, &mut |_, bytes| {
        rows.push(decode::<LookupRetry>(bytes, "look-up retry").map_err(Fault::from));
        state::go_on(rows.len() < limit)
    })?;
    rows.into_iter().collect()
}

/// The row of an intent whose look-ups are retried.
pub fn lookup_retry(
    ledger: &(impl Read + ?Sized),
    head: &Head,
) -> Result<Option<LookupRetry>, Fault> {
    state::row(ledger, &key(head), |bytes| decode(bytes, "look-up retry"))
}

/// Whether a listed intent must be left to reviewers now.
pub fn is_retry_over(
    ledger: &(impl Read + ?Sized),
    retry: &LookupRetry,
    head: &Head,
    now: LogTime,
) -> Result<bool, Fault> {
    let namespace = retry.namespace;
    let set = policy_set(ledger, namespace)?;
    let agent = state::agent(ledger, namespace, head.agent)?;
    // The write may have been made or rejected in the time that a restored copy lacks.
    let restored_at = state::cluster(ledger)?.and_then(|row| row.unknown_until);
    Ok(now >= retry.until.min(head.expires_at)
        || retry.lookups.iter().any(|name| retry_for_ms(&set, name).is_none())
        || agent.is_none_or(|agent| agent.status == AgentStatus::Revoked)
        || restored_at.is_some_and(|at| head.submitted_at <= at)
        || has_preview_of_other_destination(ledger, namespace, head)?)
}

/// How long the failed look-ups of some facts are retried. It is `None` if none has failed, or if
/// one of them has no `retry_for`.
#[must_use]
pub fn retry_span_ms(set: &PolicySet, facts: &Facts) -> Option<u64> {
    failed_requests(facts).map(|request| retry_for_ms(set, &request.name)).min().flatten()
}

pub(crate) fn failed_requests(facts: &Facts) -> impl Iterator<Item = &LookupRequest> {
    let failed = facts.answers().iter().filter(|one| matches!(one.result, LookupResult::Failed(_)));
    failed.map(|answer| &answer.request)
}

/// All namespaces share one audit log, so the first leaf identifies an intent.
pub(crate) fn key(head: &Head) -> Vec<u8> {
    table::with_u64(NamespaceId::CLUSTER, Table::LookupRetries, head.first_leaf)
}

fn retry_for_ms(set: &PolicySet, name: &str) -> Option<u64> {
    set.lookups.iter().find(|lookup| lookup.name == name)?.retry_for_ms
}

fn has_preview_of_other_destination(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<bool, Fault> {
    let preview = previews::preview(ledger, namespace, head.id)?;
    if preview.is_none_or(|row| row.standing(head.revision).is_none()) {
        return Ok(false);
    }
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    let serving = outward::serving(ledger, namespace, &content.proposal.destination)?;
    Ok(serving.map(|found| found.digest) != content.decision.destination)
}
