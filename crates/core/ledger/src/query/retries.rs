//! Which intents have their look-ups retried, and whether that may continue.

use alloc::string::String;
use alloc::vec::Vec;

use policy::{Facts, PolicySet};
use types::codec::decode;
use types::{AgentStatus, Feature, LogTime, LookupRequest, LookupResult, NamespaceId, Phase};

use crate::forms::Fault;
use crate::forms::intents::Head;
use crate::forms::retries::LookupRetry;
use crate::forms::table::{self, Table};
use crate::query::read::{Direction, Read};
use crate::query::rules::evidence;
use crate::query::rules::policies::policy_set;
use crate::query::{outward, previews, state};

/// The span of retries that end only when their intent expires.
pub(crate) const UNTIL_EXPIRY_MS: u64 = u64::MAX;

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

/// Whether an intent is approved, and does not start until one of its look-ups answers again.
pub fn waits_for_lookup(ledger: &(impl Read + ?Sized), head: &Head) -> Result<bool, Fault> {
    Ok(may_wait(head) && lookup_retry(ledger, head)?.is_some())
}

/// The look-up that an approved intent has to wait for, according to some new facts. Reviewers who
/// approved it although a look-up had failed did not rely on that one.
pub fn awaited_lookup<'f>(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
    facts: &'f Facts,
) -> Result<Option<&'f LookupRequest>, Fault> {
    if facts.passing_faults().next().is_none() || !may_wait(head) {
        return Ok(None);
    }
    let decision = state::content(ledger, namespace, head.id, head.revision)?.decision;
    // The approvers of an undo have seen no look-up.
    let shown = match decision.lookups().filter(|_| head.undo.is_none()) {
        Some(digest) => evidence::lookups(ledger, namespace, head.id, Some(digest))?,
        None => None,
    };
    let mut failed = shown.map(|row| row.answers).unwrap_or_default();
    failed.retain(|one| matches!(one.result, LookupResult::Failed(_)));
    Ok(facts.passing_faults().find(|request| failed.iter().all(|one| one.request != **request)))
}

/// Whether a listed intent that is held must be left to reviewers now.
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
    let by_default = state::has_feature(ledger, Feature::SafeDefaults)?;
    Ok(now >= retry.until.min(head.expires_at)
        || retry.lookups.iter().any(|name| retry_for_ms(&set, name, by_default).is_none())
        || agent.is_none_or(|agent| agent.status == AgentStatus::Revoked)
        || restored_at.is_some_and(|at| head.submitted_at <= at)
        || has_preview_of_other_destination(ledger, namespace, head)?)
}

/// How long the failed look-ups of some facts are retried. It is `None` if none has failed, or if
/// one of them is not retried. Stored answers do not say whether their faults pass, so those of the
/// look-ups that are `retried` already count as passing.
pub fn retry_span_ms(
    ledger: &(impl Read + ?Sized),
    set: &PolicySet,
    facts: &Facts,
    retried: &[String],
) -> Result<Option<u64>, Fault> {
    let by_default = state::has_feature(ledger, Feature::SafeDefaults)?;
    let span_ms = |request: &LookupRequest| {
        let is_passing =
            retried.contains(&request.name) || facts.passing_faults().any(|one| one == request);
        retry_for_ms(set, &request.name, by_default && is_passing)
    };
    Ok(failed_requests(facts).map(span_ms).min().flatten())
}

pub(crate) fn failed_requests(facts: &Facts) -> impl Iterator<Item = &LookupRequest> {
    let failed = facts.answers().iter().filter(|one| matches!(one.result, LookupResult::Failed(_)));
    failed.map(|answer| &answer.request)
}

/// All namespaces share one audit log, so the first leaf identifies an intent.
pub(crate) fn key(head: &Head) -> Vec<u8> {
    table::with_u64(NamespaceId::CLUSTER, Table::LookupRetries, head.first_leaf)
}

/// Whether people, a standing approval or an undo have allowed it. A requested order is claimed
/// before the executor begins it.
fn may_wait(head: &Head) -> bool {
    matches!(head.phase, Phase::Allowed | Phase::Claimed)
        && (head.is_decided_by_people() || head.step_of().is_some())
}

fn retry_for_ms(set: &PolicySet, name: &str, by_default: bool) -> Option<u64> {
    let lookup = set.lookups.iter().find(|lookup| lookup.name == name)?;
    lookup.retry_for_ms.or(by_default.then_some(UNTIL_EXPIRY_MS))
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
