//! Idempotency keys for a target that a restored cluster derives again, so that the target
//! recognises the retry of a write that the restore has lost.
//!
//! Invariant: an intent that has skipped the precaution for keys is sent without a review only
//! while its target would recognise the lost write.

use alloc::collections::BTreeMap;
use alloc::format;

use types::limits::{CONNECTOR_TIMEOUT_MS_MAX, IDEMPOTENCY_KEY_KEPT_MS};
use types::{Connector, Destination, Digest, HttpTarget, LogTime, NamespaceId, Outcome};

use crate::decide::cluster::unknown_time::{END_COMMAND, UNKNOWN_WINDOWS};
use crate::decide::release::context::Context;
use crate::decide::rules::verdict;
use crate::decide::sameness::duplicates::bound_key_digest;
use crate::decide::sameness::submission::Submission;
use crate::decide::transition::Transition;
use crate::forms::cluster::{LostPeriod, TargetKey};
use crate::forms::intents::{Decision, Head};
use crate::forms::sameness::{Comparison, Write};
use crate::forms::{Envelope, Fault, RequestKey};
use crate::query::audit::leaves::leaf_at;
use crate::query::cluster::last_restore;
use crate::query::{Read, outward, previews, state};

const UNPROTECTED: &str = "This may repeat a write that a restore has lost, and its target may no \
                           longer recognise its key. Check the target before you decide.";

impl LostPeriod {
    /// The period that a restore loses, given the state before it and its number of leaves.
    pub(crate) fn at_restore(
        ledger: &impl Read,
        now: LogTime,
        leaves: u64,
    ) -> Result<Option<Self>, Fault> {
        // Writes that an earlier restore has lost may still be retried too.
        if is_cautious(ledger, now)? {
            return Ok(last_restore(ledger)?.and_then(|row| row.lost));
        }
        let Some(newest) = leaves.checked_sub(1) else { return Ok(None) };
        let mut destinations = BTreeMap::new();
        for namespace in state::namespaces(ledger)? {
            let version = outward::destinations_version(ledger, namespace.id)?;
            destinations.extend(version.map(|version| (namespace.id, version)));
        }
        Ok(Some(Self { began_at: leaf_at(ledger, newest)?.0.time, destinations }))
    }

    /// Whether the target would recognise a write of this period, if it were sent again now.
    fn is_remembered(
        &self,
        context: &Context<'_, impl Read>,
        resource: &str,
        serving: Option<&Destination>,
    ) -> Result<bool, Fault> {
        let Context { ledger, namespace, stamp } = *context;
        let version = self.destinations.get(&namespace).copied();
        let restored = outward::serving_in(ledger, namespace, version, resource)?;
        let Some((then, now)) = deriving(restored.as_deref()).zip(deriving(serving)) else {
            return Ok(false);
        };
        let answered_by = stamp.time.plus_ms(u64::from(CONNECTOR_TIMEOUT_MS_MAX));
        let level = state::feature_level(ledger)?;
        let mut lifetimes =
            then.key_lifetime_ms(level).into_iter().chain(now.key_lifetime_ms(level));
        Ok(then.url == now.url && lifetimes.all(|ms| answered_by < self.began_at.plus_ms(ms)))
    }
}

/// The key of a submit, if its destination derives keys and its caller has sent one.
pub(crate) fn for_submit(
    context: &Context<'_, impl Read>,
    envelope: &Envelope,
    submission: &Submission<'_>,
    serving: Option<&Destination>,
) -> Result<Option<TargetKey>, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let Submission { command, agent, identity, .. } = *submission;
    let proposal = &command.proposal;
    // The key that lasts longest comes first, because a retry may have new values of the others.
    let Some(callers) = deriving(serving).and_then(|_| {
        let of_headers = |key: RequestKey| match key.call {
            Some(call) => Some(call.digest),
            None => identity?.agent_key,
        };
        bound_key_digest(agent.id, proposal).or_else(|| envelope.request_key.and_then(of_headers))
    }) else {
        return Ok(None);
    };
    let write = Write { agent: agent.id, proposal, by_value: command.facts.by_value, place: None };
    let content = write.sameness(Comparison::Rejection).by_value;
    let parts: [&[u8]; 4] = [b"target key", &namespace.0.to_be_bytes(), &callers.0, &content.0];
    let mut key = TargetKey { digest: Digest::of_parts(&parts), in_use_since: None };
    if is_cautious(ledger, stamp.time)?
        && let Some(lost) = last_restore(ledger)?.and_then(|row| row.lost)
        // An agent that had to be registered again had another id, and so other keys.
        && agent.created_at <= lost.began_at
        && lost.is_remembered(context, &proposal.destination, serving)?
    {
        key.in_use_since = Some(lost.began_at);
    }
    Ok(Some(key))
}

/// Holds an intent that has skipped the precaution, if its key no longer protects it.
pub(crate) fn before_claim(
    context: &Context<'_, impl Read>,
    head: &Head,
    is_by_executor: bool,
) -> Result<Option<Transition>, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let content = state::shared_content(ledger, namespace, head)?;
    let (resource, earlier) = (&content.proposal.destination, &content.decision);
    if content.target_key.is_none_or(|key| key.in_use_since.is_none())
        || earlier.reasons.iter().any(|reason| reason.message.starts_with(UNPROTECTED))
        || state::cluster(ledger)?.is_some_and(|row| row.has_ended_precaution)
    {
        return Ok(None);
    }
    let serving = outward::serving(ledger, namespace, resource)?;
    if is_by_executor
        && let Some(lost) = last_restore(ledger)?.and_then(|row| row.lost)
        && lost.is_remembered(context, resource, serving.as_deref())?
    {
        return Ok(None);
    }
    let message =
        format!("{UNPROTECTED} Such intents are held until an operator runs {END_COMMAND}");
    let destination = serving.map(|found| found.digest);
    let mut decision =
        Decision { outcome: Outcome::Hold, at: stamp.time, destination, ..earlier.clone() };
    decision.reasons.insert(0, previews::reason(UNKNOWN_WINDOWS, message));
    let rule = (head.approval.rule.clone(), head.approval.involved.clone());
    Ok(Some(verdict::ask_again(namespace, head, &content, decision, rule)))
}

/// Whether a lost write may have used an intent's key. A target refuses that key with another body,
/// so its refusal does not show that it lacks the write.
pub(crate) fn may_be_used(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<bool, Fault> {
    let key = state::shared_content(ledger, namespace, head)?.target_key;
    Ok(key.is_some_and(|key| key.in_use_since.is_some()))
}

/// Whether the cluster was restored so recently that the precaution for keys may still apply.
fn is_cautious(ledger: &impl Read, now: LogTime) -> Result<bool, Fault> {
    let cluster = state::cluster(ledger)?.filter(|row| !row.has_ended_precaution);
    let restored_at = cluster.and_then(|row| row.unknown_until);
    Ok(restored_at.is_some_and(|at| now < at.plus_ms(IDEMPOTENCY_KEY_KEPT_MS)))
}

fn deriving(destination: Option<&Destination>) -> Option<&HttpTarget> {
    match destination?.writer() {
        Connector::Http(target) if target.derives_key => Some(target),
        _ => None,
    }
}
