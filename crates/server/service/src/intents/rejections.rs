//! Earlier rejections of an equal request, in responses and decisions.
//!
//! Invariant: where nobody is shown the rejection, as in Slack or in a list of many intents, such
//! an intent is not approved unless the request says so.

use gate::{Freshness, Gate, GateError};
use ledger::forms::Fault;
use ledger::forms::intents::{Content, Head};
use ledger::query::{self, Read, RequestDigests, Viewer};
use types::{AgentId, IntentId, LogTime, NamespaceId, Outcome, Phase};

use crate::intents::view::changes_requested;
use crate::request::call::bounded;
use crate::response::problem::Problem;
use crate::response::times::iso;

/// The member `rejected_before` of an intent that policy held: the newest rejection of an equal
/// request up to `now`, or up to the intent's own decision. It has the reason only if `reader` can
/// see the rejected intent.
pub(crate) fn rejected_before(
    state: &dyn Read,
    namespace: NamespaceId,
    now: LogTime,
    reader: AgentId,
    head: &Head,
    content: &Content,
) -> Result<Option<api::RejectedBefore>, Fault> {
    if content.decision.outcome != Outcome::Hold || content.redacted.is_some() {
        return Ok(None);
    }
    // The intent's own rejection is not an earlier one.
    let time = head.decided.as_ref().map_or(now, |own| LogTime(own.at.0.saturating_sub(1)));
    let request = RequestDigests::new(head.agent, content);
    let Some(id) = query::rejected_before(state, namespace, &request, time)? else {
        return Ok(None);
    };
    let Some(rejected) = query::head(state, namespace, id)? else { return Ok(None) };
    let changes_requested = changes_requested(&rejected);
    let Some(decided) = rejected.decided else { return Ok(None) };
    // A rejection through an approval link is stored under the link's name.
    let person = decided.by.map(|by| query::agent(state, namespace, by)).transpose()?.flatten();
    let is_visible = match query::agent(state, namespace, reader)? {
        Some(reader) => Viewer::new(state, namespace, &reader, now)?.sees(id)?,
        None => false,
    };
    Ok(Some(api::RejectedBefore {
        intent: id.to_string(),
        by: decided.by.map(|by| by.to_string()),
        by_name: person.map_or(decided.name, |person| person.name),
        at: iso(decided.at),
        reason: decided.reason.filter(|_| is_visible),
        changes_requested,
    }))
}

/// The rejected intent that a held one is equal to.
pub(crate) fn rejected_equal(
    state: &dyn Read,
    namespace: NamespaceId,
    now: LogTime,
    id: IntentId,
) -> Result<Option<IntentId>, GateError> {
    let head = query::head(state, namespace, id)?.filter(|head| head.phase == Phase::Held);
    let Some(head) = head else { return Ok(None) };
    let content = query::content(state, namespace, id, head.revision)?;
    Ok(query::rejected_before(state, namespace, &RequestDigests::new(head.agent, &content), now)?)
}

/// Whether a held intent is equal to a rejected one, for a request that has made a linearizable
/// read.
pub(crate) async fn was_rejected_before(
    gate: &Gate,
    namespace: NamespaceId,
    id: IntentId,
) -> Result<bool, Problem> {
    let read = gate.read(Freshness::LOCAL, |state, progress| {
        rejected_equal(state, namespace, progress.time, id)
    });
    Ok(bounded(read).await?.0.is_some())
}
